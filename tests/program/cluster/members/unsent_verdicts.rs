//! Retention waits a week for replies and feeds. An erasure does not wait.

use std::collections::BTreeSet;

use lapin::types::FieldTable;
use serde_json::{Value, json};

use super::feeds::{add_feed, read_feed, submit, tenants};
use super::replies::{properties, queue_name, send, wait_for_reply};
use crate::cluster::fixture::clock::Clock;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::wire::AmqpClient;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::people::{Caller, admin};
use crate::common::waiting::within;

const DAY_SECONDS: i64 = 86_400;
const LOSS: &str = "retention has waited 7 days for this queue";

/// A cluster that keeps submissions for a day, with the tenants `a` and `b`.
struct Cluster {
    gateway: Member,
    _host: Member,
    clock: Clock,
    a: Caller,
    b: Caller,
    operator: Caller,
    wire: AmqpClient,
    fixture: Fixture,
}

impl Cluster {
    fn start() -> Self {
        let fixture = Fixture::new();
        let mut start = fixture
            .member("gateway", "g1")
            .set("retention.keep_days=1")
            .set("retention.every_seconds=1")
            .set("retention.max_clock_jump_days=0");
        let clock = Clock::install(&mut start);
        let gateway = fixture.start(start);
        gateway.ready();
        let host = fixture.judgehost("j1");
        let [a, b] = tenants(&fixture, &gateway);
        let operator = Caller::of(&admin(&gateway.start.data, "key add --role operator"));
        Self {
            gateway,
            _host: host,
            clock,
            a,
            b,
            operator,
            wire: fixture.wire(),
            fixture,
        }
    }

    fn judged(&self, key: &Caller) -> String {
        let id = submit(&self.gateway, key);
        key.follow(self.gateway.url(), &id);
        id
    }

    /// Has a submission of `a` judged whose reply queue does not exist. Returns its id.
    fn judged_without_queue(&self, queue: &str, user: &str) -> String {
        let id = uuid::Uuid::now_v7().to_string();
        let body =
            json!({"id": id, "user": user, "problem": "sum", "language": "bash", "source": ""});
        let properties = properties(&self.fixture, queue);
        send(&self.wire, &self.fixture, properties, &body);
        within("it is accepted", WAIT_TIMEOUT, || self.has(&self.a, &id));
        self.a.follow(self.gateway.url(), &id);
        id
    }

    fn has(&self, key: &Caller, id: &str) -> bool {
        let response = key.get(self.gateway.url(), &format!("submissions/{id}"));
        assert!([200, 404].contains(&response.status), "{response:?}");
        response.status == 200
    }

    fn await_deletion(&self, key: &Caller, id: &str) {
        within("it is deleted", WAIT_TIMEOUT, || !self.has(key, id));
    }

    /// Moves the clock, and returns when retention has deleted a later submission that nobody
    /// waits for.
    fn go_to_day(&self, day: i64) {
        let control = self.judged(&self.b);
        self.clock.skew(&self.gateway, day * DAY_SECONDS);
        self.await_deletion(&self.b, &control);
    }

    fn lost_verdicts(&self) -> f64 {
        let metrics = self
            .operator
            .send(self.gateway.url(), "GET /metrics", &Value::Null);
        assert_eq!(metrics.status, 200);
        let mut lines = metrics.text.lines();
        let count = lines.find_map(|line| line.strip_prefix("gavel_feed_gaps_total "));
        count.map_or(0.0, |count| count.parse().unwrap())
    }
}

#[test]
fn full_feed_gets_the_verdicts_that_expired_while_it_waited() {
    let cluster = Cluster::start();
    let queue = add_feed(&cluster.gateway, "a --max-messages 1");
    let ids: BTreeSet<String> = (0..8).map(|_| cluster.judged(&cluster.a)).collect();
    cluster.go_to_day(7);

    read_feed(&cluster.wire, &queue, &ids);
    for id in &ids {
        cluster.await_deletion(&cluster.a, id);
    }
    assert_eq!(cluster.lost_verdicts(), 0.0);
    assert!(!cluster.gateway.log().contains(LOSS));
    cluster.wire.delete_queue(&queue);
}

#[test]
fn verdicts_of_an_abandoned_feed_are_deleted_and_reported_after_a_week() {
    let cluster = Cluster::start();
    let queue = add_feed(&cluster.gateway, "a --max-messages 1");
    let ids: Vec<String> = (0..5).map(|_| cluster.judged(&cluster.a)).collect();
    cluster.go_to_day(7);
    let last = ids.last().unwrap();
    assert!(cluster.has(&cluster.a, last));

    cluster.clock.skew(&cluster.gateway, 9 * DAY_SECONDS);
    cluster.await_deletion(&cluster.a, last);
    let lacking = 5 - cluster.wire.ready(&queue).unwrap();
    assert!(lacking > 0);
    within("each loss is counted", WAIT_TIMEOUT, || {
        (f64::from(lacking)..=5.0).contains(&cluster.lost_verdicts())
    });
    let is_report = |line: &str| [LOSS, &queue, last].iter().all(|it| line.contains(it));
    within("the log names the loss", WAIT_TIMEOUT, || {
        cluster.gateway.log().lines().any(is_report)
    });
    cluster.wire.delete_queue(&queue);
}

#[test]
fn reply_waits_for_its_queue_beyond_retention_but_not_beyond_an_erasure() {
    let cluster = Cluster::start();
    let queue = queue_name(&cluster.fixture);
    let erased = cluster.judged_without_queue(&queue, "ada");
    let kept = cluster.judged_without_queue(&queue, "bob");
    cluster.go_to_day(2);
    assert!(cluster.has(&cluster.a, &erased) && cluster.has(&cluster.a, &kept));

    let url = cluster.gateway.url();
    let erase = "POST /api/v1/users/ada/erase";
    within("the erasure is finished", WAIT_TIMEOUT, || {
        cluster.a.send(url, erase, &Value::Null).json()["finished"] == true
    });

    cluster.wire.declare(&queue, FieldTable::default());
    assert_eq!(wait_for_reply(&cluster.wire, &queue, "done")["id"], kept);
    cluster.await_deletion(&cluster.a, &kept);
    assert_eq!(cluster.lost_verdicts(), 0.0);
}
