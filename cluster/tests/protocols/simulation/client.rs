//! Simulated clients: submitters that retry with the same id until they get a response, rivals that
//! submit different content with that id, and watchers that move between gateways with the last
//! sequence number that they saw.

use std::collections::BTreeSet;

use judging::ids::SubmissionId;

use crate::simulation::core::{Core, Event};
use crate::simulation::stream_events::EventId;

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
    /// Takes the next step of the rejudging with this number.
    Rejudge(SubmissionId, u32),
    Watch(Watch),
}

/// A gateway's response.
#[derive(Clone, Debug)]
pub(crate) enum Response {
    /// 202.
    Accepted,
    /// 200 for applying a rejudging.
    Applied,
    /// 409.
    Conflict,
    /// 503, or the gateway is down.
    Unavailable,
    /// The watcher's connection, the events, and the sequence number of the last one.
    Events(u64, Vec<EventId>, u64),
    /// The watcher's connection broke.
    Dropped(u64),
}

/// A client's task.
#[derive(Clone, Debug)]
pub(crate) enum ClientTask {
    Submit {
        submission: SubmissionId,
        payload: u64,
        then_rejudge: bool,
    },
    /// Applies this many rejudgings, the newest first.
    Rejudge(SubmissionId, u32),
    Watch,
}

/// One client.
#[derive(Debug)]
pub(crate) struct Client {
    index: usize,
    errand: ClientTask,
    attempt: u64,
    pub(crate) done: bool,
    since: u64,
    /// The events that a watcher has received.
    pub(crate) seen: BTreeSet<EventId>,
}

impl Client {
    pub(crate) fn new(index: usize, errand: ClientTask) -> Self {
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
        matches!(self.errand, ClientTask::Watch)
    }

    /// Sends the request, or resends it because the previous attempt got no response.
    pub(crate) fn wake(&mut self, attempt: u64, gateways: usize, core: &mut Core) {
        if self.done || attempt != self.attempt {
            return;
        }
        self.attempt += 1;
        let gateway = core.random.below(gateways);
        let request = match &self.errand {
            ClientTask::Submit {
                submission,
                payload,
                ..
            } => Request::Submit {
                submission: *submission,
                payload: *payload,
            },
            ClientTask::Rejudge(submission, number) => Request::Rejudge(*submission, *number),
            ClientTask::Watch => Request::Watch(Watch {
                since: self.since,
                connection: self.attempt,
            }),
        };
        core.request(self.index, gateway, request);
        // A watcher also reconnects after this time, possibly to another gateway.
        let max_wait = core.random.between(3000, 9000);
        core.after(max_wait, Event::ClientWakes(self.index, self.attempt));
    }

    fn retry(&mut self, core: &mut Core) {
        self.attempt += 1;
        let pause = core.random.between(100, 1500);
        core.after(pause, Event::ClientWakes(self.index, self.attempt));
    }

    pub(crate) fn receive_message(&mut self, reply: Response, core: &mut Core) {
        if self.done {
            return;
        }
        match (reply, &self.errand) {
            (Response::Events(connection, events, last), ClientTask::Watch) => {
                if connection == self.attempt {
                    self.seen.extend(events);
                    self.since = self.since.max(last);
                }
            }
            (Response::Dropped(connection), _) if connection != self.attempt => {}
            (Response::Dropped(_) | Response::Unavailable, _) => self.retry(core),
            (
                Response::Accepted,
                ClientTask::Submit {
                    submission,
                    then_rejudge: true,
                    ..
                },
            ) => {
                self.errand = ClientTask::Rejudge(*submission, 2);
                self.retry(core);
            }
            // The copy was accepted.
            (Response::Accepted, ClientTask::Rejudge(..)) => self.retry(core),
            (Response::Applied, ClientTask::Rejudge(submission, 2)) => {
                self.errand = ClientTask::Rejudge(*submission, 1);
                self.retry(core);
            }
            (
                Response::Accepted | Response::Applied | Response::Conflict,
                ClientTask::Submit { .. } | ClientTask::Rejudge(..),
            ) => {
                self.done = true;
            }
            (
                Response::Accepted | Response::Applied | Response::Conflict | Response::Events(..),
                _,
            ) => {}
        }
    }
}
