//! Three gateways and a judgehost, and the faults that a seed chooses for them.

use std::sync::Arc;
use std::time::Duration;

use rustix::process::Signal;

use super::requests::{Api, GATEWAYS};
use crate::cluster::fixture::Fixture;
use crate::cluster::fixture::clock::Clock;
use crate::cluster::fixture::member::{Member, Start};
use crate::common::people::{Caller, admin};
use crate::common::random::Random;
use crate::common::waiting::until;

/// The model has no rate limits.
const SETTINGS: [&str; 3] = [
    "admission.address_bucket.burst=1000000",
    "admission.user_bucket.burst=1000000",
    "languages.only=bash",
];
const MAX_SKEW_SECONDS: f64 = 600.0;

/// A fault. The first field is the index of a gateway.
#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    /// `kill -9`, and a restart after this time.
    Kill(usize, Duration),
    Pause(usize, Duration),
    /// The wall clock jumps to this many seconds from the real time, and keeps that offset.
    Skew(usize, i64),
    /// The broker ends with this command of `deploy/rabbitmq`, and starts again.
    RestartBroker(&'static str),
}

impl Fault {
    /// Returns faults of every kind in a random order. One clock is slow from the beginning.
    pub(super) fn plan(random: &mut Random) -> Vec<Self> {
        let mut draw = |max: f64| (random.below(GATEWAYS.len()), max * random.share());
        let kill = |(gateway, seconds)| Self::Kill(gateway, Duration::from_secs_f64(seconds));
        let pause = |(gateway, seconds)| Self::Pause(gateway, Duration::from_secs_f64(seconds));
        let skew = |(gateway, seconds): (usize, f64)| Self::Skew(gateway, seconds as i64);
        let mut plan = vec![skew(draw(-MAX_SKEW_SECONDS))];
        let others = [
            skew(draw(-MAX_SKEW_SECONDS)),
            skew(draw(MAX_SKEW_SECONDS)),
            kill(draw(1.0)),
            kill(draw(3.0)),
            pause(draw(2.0)),
            pause(draw(14.0)),
            Self::RestartBroker(["kill", "halt"][random.below(2)]),
        ];
        for fault in others {
            plan.insert(1 + random.below(plan.len()), fault);
        }
        plan
    }
}

pub(super) struct Cluster<'a> {
    fixture: &'a Fixture,
    gateways: [(Member, Clock); 3],
    token: String,
    _judgehost: Member,
}

impl<'a> Cluster<'a> {
    /// Starts the members, with the gateways' options from `adjust`, and creates an operator.
    pub(super) fn start(fixture: &'a Fixture, mut adjust: impl FnMut(Start) -> Start) -> Self {
        let gateways = GATEWAYS.map(|name| {
            let start = adjust(fixture.member("gateway", name));
            let mut start = SETTINGS.iter().fold(start, |start, it| start.set(it));
            let clock = Clock::install(&mut start);
            (fixture.start(start), clock)
        });
        let judgehost = fixture.start(fixture.member("judgehost", "j1").set("languages.only=bash"));
        judgehost.ready();
        gateways.iter().for_each(|(gateway, _)| gateway.ready());
        let data = &gateways[0].0.start.data;
        admin(data, "init");
        let key = admin(data, "key add --role operator");
        // Without the read barrier, the others learn of the key a little later.
        for (gateway, _) in &gateways {
            until("the key is known", || {
                Caller::of(&key)
                    .get(gateway.url(), "admin/keys")
                    .text
                    .contains(key["id"].as_str().unwrap())
            });
        }
        Self {
            fixture,
            gateways,
            token: key["token"].as_str().unwrap().to_owned(),
            _judgehost: judgehost,
        }
    }

    pub(super) fn api(&self) -> Api {
        Api {
            directory: Arc::clone(&self.fixture.directory),
            token: self.token.clone(),
        }
    }

    /// Injects a fault, and returns when all processes run again. They need not be ready yet.
    pub(super) fn inject(&mut self, fault: Fault) {
        match fault {
            Fault::Kill(index, time) => {
                let (gateway, _) = &mut self.gateways[index];
                gateway.kill();
                std::thread::sleep(time);
                gateway.start_again();
            }
            Fault::Pause(index, time) => {
                let (gateway, _) = &self.gateways[index];
                gateway.signal(Signal::STOP);
                std::thread::sleep(time);
                gateway.signal(Signal::CONT);
            }
            Fault::Skew(index, seconds) => {
                let (gateway, clock) = &self.gateways[index];
                clock.skew(gateway, seconds);
            }
            Fault::RestartBroker(command) => {
                self.fixture.broker.run(command, &["1"]);
                self.fixture.broker.run("resume", &["1"]);
            }
        }
    }
}
