//! A gateway's publishing of client requests and of verdicts for dead letters, and its handling of
//! confirms.

use cluster::rules::passing::Passed;
use judging::ids::JudgementId;

use crate::asks::Ask;
use crate::broker::{Op, Route};
use crate::client::Request;
use crate::core::Core;
use crate::gateway::{Gateway, Purpose};
use crate::mutation::Mutation;
use crate::stream_events::{
    Body, EventId, Job, Message, Shared, StreamEvent, internal_error, priority,
};

impl Gateway {
    pub(crate) fn request(&mut self, client: usize, request: Request, core: &mut Core) {
        match request {
            Request::Submit {
                submission,
                payload,
            } => {
                let stream_event = StreamEvent::Accepted {
                    submission,
                    payload,
                };
                self.asked(client, stream_event, core);
            }
            Request::Rejudge(submission) => {
                let Some(entry) = self.replica.state.submissions.get(&submission) else {
                    return self.asks.refuse(self.index, client, core);
                };
                let open = entry.verdicts.values().any(Option::is_none);
                let last = entry.verdicts.keys().next_back().copied().unwrap_or(0);
                if open {
                    return self.asks.refuse(self.index, client, core);
                }
                let stream_event = StreamEvent::Rejudge {
                    judgement: JudgementId {
                        submission,
                        generation: last + 1,
                    },
                    payload: entry.payload,
                };
                self.asked(client, stream_event, core);
            }
            Request::Watch(watch) => {
                let index = self.index;
                self.watchers
                    .begin(index, client, watch, &self.replica, core);
            }
        }
    }

    fn asked(&mut self, client: usize, stream_event: StreamEvent, core: &mut Core) {
        let id = EventId::of(&stream_event);
        if self.replica.state.has(&stream_event) {
            let ask = Ask::new(stream_event, client, false, core.now);
            return ask.reply(self.index, &self.replica, core);
        }
        if self.session.is_none() || !self.asks.begin(stream_event, client, core.now) {
            return self.asks.refuse(self.index, client, core);
        }
        self.publish_ask(id, core);
    }

    pub(crate) fn publish_ask(&mut self, id: EventId, core: &mut Core) {
        let Some(ask) = self.asks.get_mut(id) else {
            return;
        };
        ask.sent = Some(core.now);
        let (route, body) = match ask.stream_event.clone() {
            StreamEvent::Accepted {
                submission,
                payload,
            } => {
                let judgement = crate::stream_events::first(submission);
                (
                    Route::Submit(priority(payload)),
                    Body::Job(Job { judgement, payload }),
                )
            }
            stream_event => (Route::Event, Body::StreamEvent(stream_event)),
        };
        self.publish(route, body, Some(Purpose::Ask(id)), core);
    }

    pub(crate) fn publish(
        &mut self,
        route: Route,
        body: Body,
        purpose: Option<Purpose>,
        core: &mut Core,
    ) {
        self.publish_passed(route, body, None, purpose, core);
    }

    /// Publishes a job with its history.
    pub(crate) fn publish_passed(
        &mut self,
        route: Route,
        body: Body,
        history: Option<Passed>,
        purpose: Option<Purpose>,
        core: &mut Core,
    ) {
        let Some(session) = self.session else {
            return;
        };
        let nonce = core.nonce();
        if let Some(purpose) = purpose {
            self.publishing.insert(nonce, (core.now, purpose));
        }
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
        core.ask(self.who(), session, op);
    }

    pub(crate) fn answered(&mut self, token: u64, confirmed: bool, core: &mut Core) {
        let purpose = self.publishing.remove(&token);
        match purpose.map(|(_, purpose)| purpose) {
            Some(Purpose::Ask(id)) => {
                let Some(ask) = self.asks.get_mut(id) else {
                    return;
                };
                ask.confirmed |= confirmed;
                if !confirmed {
                    ask.sent = None; // unknown: the same id once more
                }
                let echoed = self.replica.state.has(&ask.stream_event);
                if ask.confirmed && (echoed || core.broken(Mutation::AnswerBeforeEcho)) {
                    self.settle_ask(id, core);
                }
            }
            Some(Purpose::Burial { session, tag }) if self.session == Some(session) => {
                let op = if confirmed {
                    Op::Ack(tag)
                } else {
                    Op::Requeue(tag)
                };
                core.ask(self.who(), session, op);
            }
            Some(Purpose::Burial { .. }) | None => {}
        }
    }

    pub(crate) fn settle_ask(&mut self, id: EventId, core: &mut Core) {
        let Some(ask) = self.asks.remove(id) else {
            return;
        };
        if let StreamEvent::Rejudge { judgement, payload } = ask.stream_event {
            let job = Body::Job(Job { judgement, payload });
            self.publish(Route::JobOnly(priority(payload)), job, None, core);
        }
        ask.reply(self.index, &self.replica, core);
    }

    pub(crate) fn bury(&mut self, tag: u64, message: &Message, core: &mut Core) {
        let (Body::Job(job), Some(session)) = (&message.body, self.session) else {
            return;
        };
        if core.broken(Mutation::DeadLettersIgnored) {
            return;
        }
        let verdict = internal_error(job.judgement, job.payload);
        let purpose = Purpose::Burial { session, tag };
        self.publish(
            Route::Event,
            Body::StreamEvent(verdict),
            Some(purpose),
            core,
        );
    }
}
