//! Simulates jobs that a judgehost cannot start. It passes them on, and a gateway finds another
//! judgehost or retries later. The decisions come from `cluster::rules`.

use std::collections::BTreeMap;

use cluster::rules::Millis;
use cluster::rules::delivery::SourceQueue;
use cluster::rules::passing::{
    DeadLetterAction, HeldDeadLetter, HostAvailability as Judges, MissingResource, PassingHistory,
};
use cluster::rules::presence::Role;

use crate::simulation::broker::{Op, Route};
use crate::simulation::core::{Core, Who};
use crate::simulation::gateway::{Gateway, Purpose};
use crate::simulation::judgehost::Judgehost;
use crate::simulation::mutation::Mutation;
use crate::simulation::stream_events::{
    Body, Job, Message, Shared, can_judge, internal_error, priority,
};

/// A publish that is not confirmed within this time is repeated.
const CONFIRM_WITHIN: Millis = 2_000;

/// A job that a judgehost is publishing to the dead-letter queue.
#[derive(Debug)]
pub(crate) struct OnItsWay {
    sent: Millis,
    tag: u64,
    job: Job,
    passed: PassingHistory,
}

impl Judgehost {
    /// Returns what this host lacks for a job, if anything.
    pub(crate) fn lacks(&self, job: Job, core: &Core) -> Option<MissingResource> {
        if !can_judge(self.index, job.payload) {
            return Some(MissingResource::Ability);
        }
        // Half of the packages are already cached.
        let is_here = job.payload >> 10 & 1 == 0;
        (core.now < core.no_packages_until && !is_here).then_some(MissingResource::Content)
    }

    pub(crate) fn pass_on(&mut self, tag: u64, job: Job, passed: PassingHistory, core: &mut Core) {
        core.check.counts.passed += 1;
        if core.broken(Mutation::UnableGivesUp) {
            let verdict = Body::StreamEvent(internal_error(job.judgement, job.payload));
            self.publish_once(Route::Event, verdict, None, core);
            return self.ask(Op::Ack(tag), core);
        }
        let body = Body::Job(job);
        let nonce = self.publish_once(Route::Passed, body, Some(passed.clone()), core);
        if core.broken(Mutation::AckBeforePassed) {
            return self.ask(Op::Ack(tag), core);
        }
        let on_its_way = OnItsWay {
            sent: core.now,
            tag,
            job,
            passed,
        };
        self.passing.insert(nonce, on_its_way);
    }

    fn publish_once(
        &self,
        route: Route,
        body: Body,
        history: Option<PassingHistory>,
        core: &mut Core,
    ) -> u64 {
        let nonce = core.nonce();
        let message = Shared::new(Message {
            nonce,
            body,
            history,
        });
        let op = Op::Publish {
            token: nonce,
            route,
            message,
        };
        self.ask(op, core);
        nonce
    }

    /// Handles a confirm or nack. Returns whether it referred to a job that is being passed on.
    pub(crate) fn passed_on(&mut self, token: u64, confirmed: bool, core: &mut Core) -> bool {
        let Some(passing) = self.passing.get_mut(&token) else {
            return false;
        };
        if confirmed {
            let tag = passing.tag;
            self.passing.remove(&token);
            self.ask(Op::Ack(tag), core);
        } else {
            passing.sent = 0;
        }
        true
    }

    /// Republishes the jobs that were not confirmed in time.
    pub(crate) fn pass_on_again(&mut self, core: &mut Core) {
        let now = core.now;
        let late = |passing: &OnItsWay| now.saturating_sub(passing.sent) >= CONFIRM_WITHIN;
        let late: BTreeMap<u64, OnItsWay> = self
            .passing
            .extract_if(.., |_, passing| late(passing))
            .collect();
        for passing in late.into_values() {
            self.pass_on(passing.tag, passing.job, passing.passed, core);
        }
    }
}

impl Gateway {
    /// Holds a job that a judgehost could not start.
    pub(crate) fn take_over(&mut self, tag: u64, message: &Message, core: &mut Core) {
        let Body::Job(job) = &message.body else {
            return;
        };
        let mut passed = message.history.clone().unwrap_or_default();
        if core.broken(Mutation::HistoryForgotten) {
            passed = PassingHistory::default();
            passed.record_missing_resource("", MissingResource::Ability, "");
        }
        let resting = HeldDeadLetter::new(passed, core.now);
        self.resting.insert(tag, (*job, resting));
        self.look_after(core);
    }

    /// Decides the next step for each held job.
    pub(crate) fn look_after(&mut self, core: &mut Core) {
        let Some(session) = self
            .session
            .filter(|_| !core.broken(Mutation::DeadLettersIgnored))
        else {
            return;
        };
        for (tag, (job, mut resting)) in std::mem::take(&mut self.resting) {
            let purpose = Some(Purpose::Burial { session, tag });
            let who = self.who_judges(job.payload, &resting.passed, core.now);
            match resting.next_action(who, core.now) {
                DeadLetterAction::Rest(_) => {
                    self.resting.insert(tag, (job, resting));
                }
                DeadLetterAction::HandOver => {
                    let mut passed = resting.passed;
                    let route = match passed.next_queue() {
                        SourceQueue::Job => Route::JobOnly(priority(job.payload)),
                        SourceQueue::Quarantine => Route::Quarantine,
                    };
                    self.publish_passed(route, Body::Job(job), Some(passed), purpose, core);
                }
                DeadLetterAction::End => {
                    let verdict = internal_error(job.judgement, job.payload);
                    self.publish(Route::Event, Body::StreamEvent(verdict), purpose, core);
                }
            }
        }
    }

    fn who_judges(&self, payload: u64, passed: &PassingHistory, now: Millis) -> Judges {
        let is_there = |host: &usize| {
            let name = format!("{:?}", Who::Host(*host));
            self.presence.is_live(Role::Judgehost, &name, now) && !passed.missed_by.contains(&name)
        };
        let mut hosts = (0..3).filter(|host| can_judge(*host, payload));
        match hosts.any(|host| is_there(&host)) {
            true => Judges::Now,
            false => Judges::Nobody,
        }
    }
}
