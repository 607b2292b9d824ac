//! Subscriptions to submissions and scoreboards. Authorises each subscription and encodes frames
//! for the caller's audience.

use std::collections::HashMap;
use std::sync::Arc;

use actors::sessions::{Content, Frame, Inbox, Session, SubscribeError, Topic};
use actors::store::State;
use bytestring::ByteString;
use judging::audiences::Audience;
use judging::events::Event;
use judging::ids::SubmissionId;
use judging::judgements::VerdictReport;
use judging::scoreboards::View;

use super::rights::Visibility;
use super::views::standings::ScoreboardMessage;
use super::views::{Seen, feed, lists, sees, times};
use super::{Caller, Refusal, Scope, Service};

/// The number of a submission's events read per batch.
const PIECE: usize = 1000;

/// The subscriptions of one caller.
pub struct Watch {
    service: Arc<Service>,
    caller: Caller,
    session: Session,
    /// The visibility of each subscribed submission, or `None` if it has not reached this replica
    /// yet.
    visibilities: HashMap<SubmissionId, Option<Visibility>>,
    /// The submissions whose queue position is followed, with the last position sent.
    positions: HashMap<SubmissionId, usize>,
}

impl Service {
    /// Opens a watch without subscriptions. Use [`Watch::text`] to encode the frames from its
    /// inbox.
    pub fn watch(self: &Arc<Self>, caller: Caller) -> (Watch, Inbox) {
        let (session, inbox) = self.parts.hub.open();
        let watch = Watch {
            service: Arc::clone(self),
            caller,
            session,
            visibilities: HashMap::new(),
            positions: HashMap::new(),
        };
        (watch, inbox)
    }

    /// Waits for the full verdict of a submission and calls `step` for each earlier event. Staff
    /// only.
    pub async fn verdict(
        &self,
        caller: &Caller,
        id: SubmissionId,
        mut step: impl FnMut(&Event),
    ) -> Result<VerdictReport, Refusal> {
        if self.find(caller, id)?.1.audience != Audience::Jury {
            return Err(caller.may_not("see all of a verdict"));
        }
        let (mut grown, mut since) = (self.parts.log.watch(), 0);
        loop {
            grown.borrow_and_update();
            let events = self.parts.store.events_of(id, since, PIECE)?;
            for one in &events {
                since = one.seq;
                match &one.event {
                    Event::Judged(report) => return Ok(report.as_ref().clone()),
                    event => step(event),
                }
            }
            if events.len() < PIECE {
                grown.changed().await.map_err(|_| Refusal::StoreAway)?;
            }
        }
    }

    fn encode(&self, frame: &Frame, audience: Audience) -> Option<String> {
        let message = match &frame.content {
            Content::Event(one) => {
                let head = || {
                    self.parts
                        .store
                        .view(one.event.submission())
                        .ok()??
                        .submission
                        .extras
                        .snippet
                };
                let snippet = matches!(one.event, Event::Judged(_)).then(head).flatten();
                return feed::event(one, audience, self.is_replica(), snippet);
            }
            Content::Change(found) => {
                let line = Seen::by(audience, lists::line(found.as_ref().clone()));
                return Some(feed::envelope(
                    "submission_changed",
                    frame.seq,
                    times::now(),
                    line,
                ));
            }
            Content::BoardSnapshot(snapshot) => ScoreboardMessage::Snapshot {
                standings: self.standings(snapshot)?,
            },
            Content::BoardDelta(delta) => ScoreboardMessage::Delta {
                contest_id: delta.contest_id.to_string(),
                view: delta.view,
                rows: delta.rows.clone(),
            },
        };
        Some(feed::envelope(
            "scoreboard",
            frame.seq,
            times::now(),
            message,
        ))
    }
}

impl Watch {
    pub fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Subscribes to a topic. A submission is replayed from its start unless `since` is given, and
    /// a scoreboard starts with a snapshot.
    ///
    /// Returns the submission's id if it is unknown here but may just have been accepted by another
    /// gateway. See [`Watch::give_up`].
    pub fn subscribe(
        &mut self,
        topic: Topic,
        since: Option<u64>,
    ) -> Result<Option<SubmissionId>, Refusal> {
        self.caller.needs(Scope::Read)?;
        let id = match &topic {
            Topic::Submission(id) => *id,
            Topic::Submissions(contest) => {
                self.service.watched(&self.caller, contest, View::Public)?;
                self.session.subscribe(topic, None)?;
                return Ok(None);
            }
            Topic::Board(contest, view) => {
                self.service.watched(&self.caller, contest, *view)?;
                self.session
                    .subscribe(topic, since.filter(|since| *since > 0))?;
                return Ok(None);
            }
        };
        let visibility = match self.service.find(&self.caller, id) {
            Ok((_, visibility)) => Some(visibility),
            Err(Refusal::NoSubmission) if self.service.is_replica() => None,
            Err(refusal) => return Err(refusal),
        };
        self.session.subscribe(topic, Some(since.unwrap_or(0)))?;
        self.visibilities.insert(id, visibility);
        Ok(visibility.is_none().then_some(id))
    }

    /// Unsubscribes from a topic.
    pub fn unsubscribe(&mut self, topic: &Topic) {
        self.session.unsubscribe(topic);
        if let Topic::Submission(id) = topic {
            self.visibilities.remove(id);
            self.positions.remove(id);
        }
    }

    /// Ends the subscription and returns an error if the submission has still not arrived.
    pub fn give_up(&mut self, id: SubmissionId) -> Result<(), Refusal> {
        if self.visibilities.contains_key(&id)
            && let Err(Refusal::NoSubmission) = self.service.find(&self.caller, id)
        {
            self.unsubscribe(&Topic::Submission(id));
            return Err(Refusal::NoSubmission);
        }
        Ok(())
    }

    /// Encodes a frame for this caller, or returns `None` if it is hidden. Each frame is encoded
    /// once per audience.
    pub fn text(&mut self, frame: &Frame) -> Option<ByteString> {
        // A new replica may read the first account, and many later events, before this
        // unauthenticated connection is closed.
        let came_when_open = self.caller.is_operator() && self.caller.tenant.name().is_none();
        if came_when_open && !self.service.access().is_open().unwrap_or(true) {
            return None;
        }
        let audience = match &frame.content {
            Content::Event(one) => {
                let visibility = self.visibility(one.event.submission())?;
                let is_shown =
                    !visibility.frozen || matches!(one.event, Event::SubmissionAccepted(_));
                is_shown.then_some(visibility.audience)?
            }
            Content::Change(found) => {
                let (_, visibility) = self.service.seen(&self.caller, found.as_ref().clone())?;
                Some(visibility.audience).filter(|it| *it != Audience::Public)?
            }
            // Each scoreboard view has its own frames.
            Content::BoardSnapshot(_) | Content::BoardDelta(_) => Audience::Public,
        };
        frame.encoded(audience, |frame| {
            self.service.encode(frame, audience).map(ByteString::from)
        })
    }

    /// Makes [`Watch::moves`] report the queue position of a subscribed submission.
    pub fn follow_position(&mut self, id: SubmissionId) {
        self.positions.insert(id, 0);
    }

    /// Returns a message for each submission whose queue position changed, or `None` if none is
    /// queued any more.
    pub fn moves(&mut self) -> Option<Vec<String>> {
        let (service, mut messages) = (&self.service, Vec::new());
        self.positions.retain(|id, last_position| {
            // An unknown submission either arrives later or is unsubscribed.
            let Ok((found, visibility)) = service.find(&self.caller, *id) else {
                return true;
            };
            let waits = found.state == State::Queued && sees(visibility.audience, "", "queue");
            if waits
                && let Some(place) = service.parts.reception.gate().place(*id)
                && std::mem::replace(last_position, place.position) != place.position
            {
                messages.push(feed::position(*id, place.into()));
            }
            waits
        });
        (!self.positions.is_empty()).then_some(messages)
    }

    /// Returns the sequence number from which the client can resume at another gateway.
    pub fn resumable(&self) -> u64 {
        self.session.resumable()
    }

    fn visibility(&mut self, id: SubmissionId) -> Option<Visibility> {
        let visibility = self.visibilities.get_mut(&id)?;
        if visibility.is_none() {
            *visibility = Some(self.service.find(&self.caller, id).ok()?.1);
        }
        *visibility
    }
}

impl From<SubscribeError> for Refusal {
    fn from(error: SubscribeError) -> Self {
        match error {
            SubscribeError::UnknownContest => Self::NoContest,
            SubscribeError::TooManyTopics => Self::TooManyTopics,
        }
    }
}
