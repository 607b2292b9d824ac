//! Simulated clients: submitters that retry with the same id until they get a response, rivals that
//! submit different content with that id, and watchers that move between gateways with the last
//! sequence number that they saw.

use std::collections::BTreeSet;

use judging::ids::SubmissionId;

use crate::core::{Core, Event};
use crate::facts::FactId;

/// A watcher's request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Watch {
    /// The highest sequence number that it saw at any gateway.
    pub(crate) since: u64,
    pub(crate) connection: u64,
}

/// A client's request to a gateway.
#[derive(Clone, Debug)]
pub(crate) enum Request {
    Submit {
        submission: SubmissionId,
        payload: u64,
    },
    Rejudge(SubmissionId),
    Watch(Watch),
}

/// A gateway's response.
#[derive(Clone, Debug)]
pub(crate) enum Answer {
    /// 202.
    Accepted,
    /// 409.
    Conflict,
    /// 503, or the gateway is down.
    Unavailable,
    /// The watcher's connection, the events, and the sequence number of the last one.
    Events(u64, Vec<FactId>, u64),
    /// The watcher's connection broke.
    Dropped(u64),
}

/// A client's task.
#[derive(Clone, Debug)]
pub(crate) enum Errand {
    Submit {
        submission: SubmissionId,
        payload: u64,
        then_rejudge: bool,
    },
    Rejudge(SubmissionId),
    Watch,
}

/// One client.
#[derive(Debug)]
pub(crate) struct Client {
    index: usize,
    errand: Errand,
    attempt: u64,
    pub(crate) done: bool,
    since: u64,
    /// The events that a watcher has received.
    pub(crate) seen: BTreeSet<FactId>,
}

impl Client {
    pub(crate) fn new(index: usize, errand: Errand) -> Self {
        Self {
            index,
            errand,
            attempt: 0,
            done: false,
            since: 0,
            seen: BTreeSet::new(),
        }
    }

    pub(crate) fn watches(&self) -> bool {
        matches!(self.errand, Errand::Watch)
    }

    /// Sends the request, or resends it because the previous attempt got no response.
    pub(crate) fn wake(&mut self, attempt: u64, gateways: usize, core: &mut Core) {
        if self.done || attempt != self.attempt {
            return;
        }
        self.attempt += 1;
        let gateway = core.random.below(gateways);
        let request = match &self.errand {
            Errand::Submit {
                submission,
                payload,
                ..
            } => Request::Submit {
                submission: *submission,
                payload: *payload,
            },
            Errand::Rejudge(submission) => Request::Rejudge(*submission),
            Errand::Watch => Request::Watch(Watch {
                since: self.since,
                connection: self.attempt,
            }),
        };
        core.request(self.index, gateway, request);
        // A watcher also reconnects after this time, possibly to another gateway.
        let patience = core.random.between(3000, 9000);
        core.after(patience, Event::ClientWakes(self.index, self.attempt));
    }

    fn retry(&mut self, core: &mut Core) {
        self.attempt += 1;
        let pause = core.random.between(100, 1500);
        core.after(pause, Event::ClientWakes(self.index, self.attempt));
    }

    pub(crate) fn hear(&mut self, answer: Answer, core: &mut Core) {
        if self.done {
            return;
        }
        match (answer, &self.errand) {
            (Answer::Events(connection, events, last), Errand::Watch) => {
                if connection == self.attempt {
                    self.seen.extend(events);
                    self.since = self.since.max(last);
                }
            }
            (Answer::Dropped(connection), _) if connection != self.attempt => {}
            (Answer::Dropped(_) | Answer::Unavailable, _) => self.retry(core),
            (
                Answer::Accepted,
                Errand::Submit {
                    submission,
                    then_rejudge: true,
                    ..
                },
            ) => {
                self.errand = Errand::Rejudge(*submission);
                self.retry(core);
            }
            (Answer::Accepted | Answer::Conflict, Errand::Submit { .. } | Errand::Rejudge(_)) => {
                self.done = true;
            }
            (Answer::Accepted | Answer::Conflict | Answer::Events(..), _) => {}
        }
    }
}
