//! A gateway's publishing of client requests and of verdicts for dead letters, and its handling of
//! confirms.

use cluster::rules::passing::PassingHistory;
use judging::amendments::rejudging_copy_id;
use judging::ids::SubmissionId;

use crate::model::rejudging;
use crate::simulation::asks::Ask;
use crate::simulation::broker::{Op, Route};
use crate::simulation::client::Request;
use crate::simulation::core::Core;
use crate::simulation::gateway::{Gateway, Purpose};
use crate::simulation::mutation::Mutation;
use crate::simulation::stream_events::{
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
            Request::Rejudge(submission, number) => match self.next_step(submission, number) {
                Some(stream_event) => self.asked(client, stream_event, core),
                None => self.asks.refuse(self.index, client, core),
            },
            Request::Watch(watch) => {
                let index = self.index;
                self.watchers
                    .begin(index, client, watch, &self.replica, core);
            }
        }
    }

    /// Returns what a rejudging publishes next: the copy, and after its verdict the amendment.
    fn next_step(&self, submission: SubmissionId, number: u32) -> Option<StreamEvent> {
        let amendment = rejudging(submission, number);
        let state = &self.replica.state;
        let copy = rejudging_copy_id(&amendment.id, submission);
        state.current(submission)?;
        match self.replica.payload(copy) {
            Some(_) => state.current(copy).map(|_| StreamEvent::Amended(amendment)),
            None => Some(StreamEvent::Accepted {
                submission: copy,
                payload: self.replica.payload(submission)?,
            }),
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
                let judgement = crate::simulation::stream_events::first(submission);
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
        history: Option<PassingHistory>,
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
