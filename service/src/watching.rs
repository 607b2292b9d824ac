//! Subscriptions to submissions and scoreboards. Authorises each subscription and encodes frames
//! for the caller's audience.

use std::collections::HashMap;
use std::sync::Arc;

use actors::sessions::{Content, Frame, Inbox, Session, SubscribeError, Topic};
use actors::store::State;
use bytestring::ByteString;
use judging::audiences::Audience;
use judging::events::Event;
use judging::ids::{ContestId, SubmissionId};
use judging::judgements::VerdictReport;
use judging::scoreboards::View;

use super::rights::Visibility;
use super::scoreboards::{BoardFeed, BoardOptions};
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
    boards: HashMap<(ContestId, View), BoardFeed>,
}

impl Service {
    /// Opens a watch without subscriptions. Use [`Watch::messages`] to encode the frames from its
    /// inbox.
    pub fn watch(self: &Arc<Self>, caller: Caller) -> (Watch, Inbox) {
        let (session, inbox) = self.parts.hub.open();
        let watch = Watch {
            service: Arc::clone(self),
            caller,
            session,
            visibilities: HashMap::new(),
            positions: HashMap::new(),
            boards: HashMap::new(),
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
        match &frame.content {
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
                feed::event(one, audience, self.is_replica(), snippet)
            }
            Content::Change(found) => {
                let line = Seen::by(audience, lists::line(found.as_ref().clone()));
                let at = times::now();
                Some(feed::envelope("submission_changed", frame.seq, at, line))
            }
            Content::Board { .. } => None,
        }
    }
}

impl Watch {
    pub fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Subscribes to a topic. A submission is replayed from its start unless `since` is given, and
    /// a scoreboard starts with a snapshot unless `board` has a cursor that is still valid.
    ///
    /// Returns the submission's id if it is unknown here but may just have been accepted by another
    /// gateway. See [`Watch::give_up`].
    pub fn subscribe(
        &mut self,
        topic: Topic,
        since: Option<u64>,
        board: &BoardOptions,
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
                let found = self.service.watched(&self.caller, contest, *view)?;
                let feed = BoardFeed::new(board, &self.caller, Arc::clone(found))?;
                self.session.subscribe(topic.clone(), None)?;
                self.boards.insert((contest.clone(), *view), feed);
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
        match topic {
            Topic::Submission(id) => {
                self.visibilities.remove(id);
                self.positions.remove(id);
            }
            Topic::Board(contest, view) => drop(self.boards.remove(&(contest.clone(), *view))),
            Topic::Submissions(_) => {}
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

    /// Encodes a frame for this caller. A hidden frame gives no message, and a scoreboard in pieces
    /// gives several.
    pub fn messages(&mut self, frame: &Frame) -> Vec<ByteString> {
        // A new replica may read the first account, and many later events, before this
        // unauthenticated connection is closed.
        let came_when_open = self.caller.is_operator() && self.caller.tenant.name().is_none();
        if came_when_open && !self.service.access().is_open().unwrap_or(true) {
            return Vec::new();
        }
        let Content::Board { table, after } = &frame.content else {
            return Vec::from_iter(self.text(frame));
        };
        let notice = || self.service.parts.boards.freeze_notice(&table.contest_id);
        let feed = self.boards.get_mut(&(table.contest_id.clone(), table.view));
        feed.map(|feed| feed.shared_messages(frame, (table, *after), notice))
            .unwrap_or_default()
    }

    /// Encodes a frame about a submission, once per audience.
    fn text(&mut self, frame: &Frame) -> Option<ByteString> {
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
            Content::Board { .. } => return None,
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
