//! A gateway's pending client requests. A submission or amendment is republished until it is
//! confirmed and read back.

use std::collections::BTreeMap;

use cluster::rules::Millis;

use crate::simulation::client::Response;
use crate::simulation::core::Core;
use crate::simulation::replica::Replica;
use crate::simulation::stream_events::{EventId, StreamEvent};

/// How long a gateway tries before it responds with 503.
const DEADLINE: Millis = 4000;

/// How long a gateway waits for a confirm before it republishes with the same id.
const CONFIRM_WITHIN: Millis = 2000;

/// A pending request.
#[derive(Clone, Debug)]
pub(crate) struct Ask {
    pub(crate) stream_event: StreamEvent,
    pub(crate) confirmed: bool,
    /// The time of the publish that is waiting for a confirm.
    pub(crate) sent: Option<Millis>,
    begun: Millis,
    /// Whether this gateway published it.
    own: bool,
    clients: Vec<usize>,
}

impl Ask {
    pub(crate) fn new(stream_event: StreamEvent, client: usize, own: bool, now: Millis) -> Self {
        Self {
            stream_event,
            confirmed: false,
            sent: None,
            begun: now,
            own,
            clients: vec![client],
        }
    }

    /// Responds to all waiting clients, based on the replica's state.
    pub(crate) fn reply(self, gateway: usize, replica: &Replica, core: &mut Core) {
        let there = replica.payload(self.stream_event.submission());
        let reply = match &self.stream_event {
            StreamEvent::Accepted {
                submission,
                payload,
            } => match there {
                Some(other) if other != *payload => Response::Conflict,
                there => {
                    core.check.answered(*submission, *payload, there, self.own);
                    Response::Accepted
                }
            },
            StreamEvent::Amended(amendment) if replica.state.has(&self.stream_event) => {
                core.check.amendments.push(amendment.clone());
                Response::Applied
            }
            StreamEvent::Judged { .. } | StreamEvent::Amended(_) => Response::Unavailable,
        };
        for client in self.clients {
            core.reply(gateway, client, reply.clone());
        }
    }
}

/// All pending requests of a gateway.
#[derive(Debug, Default)]
pub(crate) struct Asks(BTreeMap<EventId, Ask>);

impl Asks {
    /// Starts a request or joins an identical pending one. Returns `false` if a pending request has
    /// the same id but different content.
    pub(crate) fn begin(&mut self, stream_event: StreamEvent, client: usize, now: Millis) -> bool {
        let id = EventId::of(&stream_event);
        match self.0.get_mut(&id) {
            None => {
                self.0.insert(id, Ask::new(stream_event, client, true, now));
                true
            }
            Some(ask) if ask.stream_event == stream_event => {
                ask.clients.push(client);
                true
            }
            Some(_) => false,
        }
    }

    pub(crate) fn refuse(&self, gateway: usize, client: usize, core: &mut Core) {
        core.reply(gateway, client, Response::Unavailable);
    }

    pub(crate) fn get_mut(&mut self, id: EventId) -> Option<&mut Ask> {
        self.0.get_mut(&id)
    }

    pub(crate) fn remove(&mut self, id: EventId) -> Option<Ask> {
        self.0.remove(&id)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Responds with 503 to requests that timed out, and returns those to republish.
    pub(crate) fn due(&mut self, gateway: usize, core: &mut Core) -> Vec<EventId> {
        let now = core.now;
        let late = |ask: &Ask| now.saturating_sub(ask.begun) >= DEADLINE;
        for (_, ask) in self.0.extract_if(.., |_, ask| late(ask)) {
            for client in ask.clients {
                core.reply(gateway, client, Response::Unavailable);
            }
        }
        let unknown = |ask: &Ask| {
            let silent = |sent: Millis| now.saturating_sub(sent) >= CONFIRM_WITHIN;
            !ask.confirmed && ask.sent.is_none_or(silent)
        };
        let due = self.0.iter().filter(|(_, ask)| unknown(ask));
        due.map(|(id, _)| *id).collect()
    }
}
