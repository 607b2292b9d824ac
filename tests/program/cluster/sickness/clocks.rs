//! A member's wall clock is wrong by more than the lifetime of a message.

use std::time::{Duration, Instant, UNIX_EPOCH};

use lapin::types::FieldTable;
use serde_json::{Value, json};

use super::site::{Machine, Site};
use crate::cluster::fixture::WAIT_TIMEOUT;
use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::clock::Clock;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::wire::AmqpClient;
use crate::cluster::members::looks::system;
use crate::cluster::members::replies::{next_reply, properties, queue_name, send};
use crate::common::waiting::within;

/// The lifetime of a message, and the errors of the clocks.
const EXPIRATION: Duration = Duration::from_secs(60);
const OFFSETS_SECONDS: [i64; 2] = [120, -120];
/// The gateways take messages in turn, and so do the judgehosts when they are busy.
const MESSAGES: usize = 6;

/// A producer with the right time.
struct Producer<'a> {
    site: &'a Site<'a>,
    wire: AmqpClient,
}

impl<'a> Producer<'a> {
    fn new(site: &'a Site<'a>) -> Self {
        let fixture = site.fixture;
        let wire = site.network.outside(|| fixture.wire());
        Self { site, wire }
    }

    /// Sends a right program that was written `age` ago. Returns the queue of its replies.
    fn send(&self, age: Duration) -> String {
        let fixture = self.site.fixture;
        let queue = queue_name(fixture);
        self.wire.declare(&queue, FieldTable::default());
        let sent_at = UNIX_EPOCH.elapsed().unwrap() - age;
        let properties = properties(fixture, &queue)
            .with_timestamp(sent_at.as_secs())
            .with_expiration(EXPIRATION.as_millis().to_string().into());
        let source = Program::right(&client::random()).source;
        let body = json!({"problem": "sum", "language": "bash", "source": source});
        send(&self.wire, fixture, properties, &body);
        queue
    }

    /// Waits for a verdict or a rejection.
    fn last_reply(&self, queue: &str) -> Value {
        loop {
            let (_, reply) = next_reply(&self.wire, queue);
            if reply["status"] != "queued" {
                self.wire.delete_queue(queue);
                return reply;
            }
        }
    }

    /// Asserts that fresh messages are judged and an old one is not. Returns the longest wait.
    fn check_expiry(&self, after_sending: impl FnOnce()) -> Duration {
        let began = Instant::now();
        let queues = [(); MESSAGES].map(|()| self.send(Duration::ZERO));
        after_sending();
        for queue in queues {
            let reply = self.last_reply(&queue);
            assert_eq!(reply["verdict"], "AC", "{reply}");
        }
        let waited = began.elapsed();
        let reply = self.last_reply(&self.send(10 * EXPIRATION));
        assert!(reply.to_string().contains("expired"), "{reply}");
        waited
    }
}

fn start_with_clock(site: &Site<'_>, name: &str) -> (Machine, Clock) {
    let mut clock = None;
    let machine = site.start_with(name, |mut start| {
        clock = Some(Clock::install(&mut start));
        start
    });
    (machine, clock.unwrap())
}

/// Sets a member's clock, and waits until a gateway warns of it.
fn skew(gateway: &Machine, name: &str, clock: &Clock, offset_seconds: i64) {
    clock.set(offset_seconds);
    let direction = if offset_seconds > 0 {
        "ahead"
    } else {
        "behind"
    };
    let seconds = offset_seconds.abs();
    let warning = format!("{name}: its clock is {seconds} s {direction}");
    within(&warning, WAIT_TIMEOUT, || {
        let warnings = system(gateway)["cluster"]["warnings"].to_string();
        warnings.contains(&warning)
    });
}

#[test]
fn judgehost_with_a_wrong_clock_expires_no_fresh_message() {
    let row = row(42, "a judgehost's clock is wrong: no fresh message expires");
    Site::run(|site| {
        let gateway = site.start("g1");
        let (_victim, clock) = start_with_clock(site, "j1");
        let healthy = site.start("j2");
        let producer = Producer::new(site);
        for offset_seconds in OFFSETS_SECONDS {
            skew(&gateway, "j1", &clock, offset_seconds);
            gateway.drain(&healthy);
            row.record_wait(producer.check_expiry(|| gateway.resume(&healthy)));
        }
    });
}

#[test]
fn gateway_with_a_wrong_clock_expires_no_fresh_message() {
    let row = row(42, "a gateway's clock is wrong: the same");
    Site::run(|site| {
        let healthy = site.start("g1");
        let (_victim, clock) = start_with_clock(site, "g2");
        let _host = site.start("j1");
        let producer = Producer::new(site);
        for offset_seconds in OFFSETS_SECONDS {
            skew(&healthy, "g2", &clock, offset_seconds);
            row.record_wait(producer.check_expiry(|| {}));
        }
    });
}
