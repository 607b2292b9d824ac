//! The modelled stream, and a gateway's steps on it.

use std::collections::BTreeSet;
use std::fs::File;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use judging::ids::{SubmissionId, Timestamp};
use parking_lot::Mutex;
use store::event_log::EventLog;
use store::{Position, Store};
use supervision::clock::{Clock, ManualClock};
use uuid::Uuid;

use super::World;
use crate::messages::StreamMessage;
use crate::rules::history::{Peer, Phase, Plan, StartMarker, Survey};
use crate::stream_log::detached::Detached;
use crate::stream_log::handover::{self, Outlet};
use crate::stream_log::reader::Received;
use crate::stream_log::{Shared, comparing, folding, joining, tests};

#[derive(Default)]
pub(super) struct Stream(Mutex<Vec<Entry>>);

struct Entry {
    position: Position,
    at: Timestamp,
    history: Option<Uuid>,
    message: StreamMessage,
}

impl Stream {
    pub(super) fn push(&self, message: StreamMessage, at: Timestamp, history: Option<Uuid>) {
        let position = Position {
            offset: self.end().map_or(0, |it| it + 1),
            anchor: Uuid::new_v4().to_string(),
        };
        self.0.lock().push(Entry {
            position,
            at,
            history,
            message,
        });
    }

    pub(super) fn len(&self) -> usize {
        self.0.lock().len()
    }

    pub(super) fn end(&self) -> Option<u64> {
        self.0.lock().last().map(|it| it.position.offset)
    }

    pub(super) fn truncate(&self, kept: usize) {
        self.0.lock().truncate(kept);
    }

    pub(super) fn trim(&self, first: u64) {
        self.0.lock().retain(|it| it.position.offset >= first);
    }

    fn read(&self, from: u64, most: usize) -> Vec<Received> {
        let entries = self.0.lock();
        let next = entries
            .iter()
            .filter(|it| it.position.offset >= from)
            .take(most);
        Vec::from_iter(next.map(|entry| {
            let mut it = Received::at(0, entry.message.clone());
            (it.position, it.at, it.history) =
                (entry.position.clone(), Some(entry.at), entry.history);
            it
        }))
    }

    /// Returns the offset at which a replica resumes, if it can.
    fn resume(&self, position: Option<&Position>) -> Option<u64> {
        let offset = position.map_or(0, |it| it.offset);
        let found = self.read(offset, 1).pop()?.position;
        position
            .map_or(found.offset == 0, |it| *it == found)
            .then_some(offset)
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Mode {
    Stopped,
    Alone,
    Gateway,
}

pub(super) struct Gateway {
    pub(super) dir: tempfile::TempDir,
    pub(super) mode: Mode,
    /// Whether it fails to read the next change.
    pub(super) misses_next: bool,
    /// What its store, or the store that it was copied from, has deleted by age.
    pub(super) purged: BTreeSet<SubmissionId>,
    name: String,
    clock: Arc<ManualClock>,
    instance: Uuid,
    shared: Option<Arc<Shared>>,
    /// The next offset, while it is attached.
    next: tokio::sync::Mutex<Option<u64>>,
    is_joining: bool,
    /// A marker that it has decided on, and that is on its way to the stream.
    marker: Option<StartMarker>,
}

impl Gateway {
    pub(super) fn new(name: String, clock: Arc<ManualClock>) -> Self {
        Self {
            dir: tempfile::tempdir().unwrap(),
            mode: Mode::Stopped,
            misses_next: false,
            purged: BTreeSet::new(),
            name,
            clock,
            instance: Uuid::nil(),
            shared: None,
            next: tokio::sync::Mutex::default(),
            is_joining: false,
            marker: None,
        }
    }

    pub(super) fn start(&mut self, mode: Mode) {
        self.shared.iter().for_each(|it| it.store.close());
        self.shared =
            Some(tests::named_log(self.dir.path(), &self.name, self.clock.clone()).shared);
        (self.mode, self.instance) = (mode, Uuid::now_v7());
        self.detach();
        if mode == Mode::Alone && self.store().position().unwrap().is_some() {
            drop(self.store().leave_history());
        } else if mode == Mode::Gateway {
            self.shared().load_standing().unwrap();
        }
    }

    pub(super) fn wipe(&mut self) {
        *self = Self::new(self.name.clone(), Arc::clone(&self.clock));
    }

    pub(super) fn detach(&mut self) {
        (*self.next.get_mut(), self.is_joining, self.marker) = (None, false, None);
        self.shared
            .iter()
            .for_each(|it| it.set_phase(Phase::Attaching));
    }

    pub(super) fn shared(&self) -> &Arc<Shared> {
        self.shared.as_ref().unwrap()
    }

    pub(super) fn store(&self) -> &Store {
        &self.shared().store
    }

    pub(super) fn is_serving(&self) -> bool {
        self.mode == Mode::Gateway && self.peer().standing.phase == Phase::Serving
    }

    pub(super) fn peer(&self) -> Peer {
        Peer {
            name: self.name.clone(),
            instance: self.instance,
            seq: self.store().log().last_seq(),
            standing: self.shared().agreement().standing,
            ..Peer::default()
        }
    }

    /// Applies up to `most` messages. Returns whether it has missed one on purpose.
    async fn read(&self, stream: &Stream, most: usize, misses: bool) -> Result<bool, Detached> {
        let mut next = self.next.lock().await;
        let mut group = stream.read(next.unwrap(), most);
        let Some(last) = group.last() else {
            return Ok(false);
        };
        *next = Some(last.position.offset + 1);
        let is_change = |it: &&mut Received| {
            misses
                && matches!(
                    it.message,
                    Some(
                        StreamMessage::Accepted(_)
                            | StreamMessage::Judged(_)
                            | StreamMessage::Commit(_)
                    )
                )
        };
        let missed = group.iter_mut().find(is_change).map(|it| it.message.take());
        folding::fold(self.shared(), group).await?;
        Ok(missed.is_some())
    }
}

impl Drop for Gateway {
    fn drop(&mut self) {
        self.shared.iter().for_each(|it| it.store.close());
    }
}

/// Publishes a handover, and fails after some messages.
struct Publishing<'a> {
    gateway: &'a Gateway,
    stream: &'a Stream,
    left: Mutex<usize>,
}

impl Outlet for Publishing<'_> {
    fn send(&self, message: StreamMessage, at: Timestamp) -> BoxFuture<'_, Result<(), Detached>> {
        Box::pin(async move {
            if let StreamMessage::Judged(it) = &message {
                assert!(
                    !self.gateway.purged.contains(&it.of.id()),
                    "a purged submission is handed over"
                );
            }
            let left = self.left.lock().checked_sub(1).ok_or(Detached::Silent)?;
            *self.left.lock() = left;
            self.stream.push(message, at, None);
            self.gateway
                .read(self.stream, usize::MAX, false)
                .await
                .map(drop)
        })
    }
}

impl World {
    pub(super) fn publish(&self, at: usize, message: StreamMessage) {
        self.stream.push(
            message,
            self.clock.now(),
            self.gateways[at].shared().named_history(),
        );
    }

    fn peers(&self, at: usize) -> Vec<Peer> {
        let others = self
            .gateways
            .iter()
            .filter(|it| it.mode == Mode::Gateway && it.name != self.gateways[at].name);
        others.map(Gateway::peer).collect()
    }

    /// Takes the next step of `apply.rs`, with up to `most` messages.
    pub(super) async fn step(&mut self, at: usize, most: usize) {
        let gateway = &mut self.gateways[at];
        if gateway.mode != Mode::Gateway {
            return;
        }
        if gateway.next.get_mut().is_none() {
            return self.attach(at).await;
        }
        if !self.read(at, most).await {
            return;
        }
        let gateway = &self.gateways[at];
        if gateway.is_serving() {
            return self.compare(at).await;
        }
        match handover::run(
            gateway.shared(),
            &Publishing {
                gateway,
                stream: &self.stream,
                left: Mutex::new(most),
            },
        )
        .await
        {
            Ok(()) => gateway.shared().begin_serving(0),
            Err(Detached::Silent) => {
                self.note("interrupted handover", at);
                self.gateways[at].start(Mode::Gateway);
            }
            Err(error) => panic!("{error}"),
        }
    }

    /// Returns whether the gateway is at the end of the stream.
    pub(super) async fn read(&mut self, at: usize, most: usize) -> bool {
        let gateway = &mut self.gateways[at];
        match gateway.read(&self.stream, most, gateway.misses_next).await {
            Ok(has_missed) => {
                gateway.misses_next &= !has_missed;
                self.ledger.has_missed |= has_missed;
            }
            Err(Detached::OtherHistory) => {
                gateway.detach();
                gateway.is_joining = true;
            }
            Err(error) => panic!("{error}"),
        }
        *gateway.next.get_mut() > self.stream.end()
    }

    async fn attach(&mut self, at: usize) {
        if let Some(marker) = self.gateways[at].marker.take() {
            self.note("marker", at);
            return self.publish(at, StreamMessage::Start(marker));
        }
        self.publish(at, StreamMessage::Released(Vec::new()));
        let (peers, gateway) = (self.peers(at), &mut self.gateways[at]);
        let own = gateway.shared().load_standing().unwrap();
        let resumed = self.stream.resume(own.position.as_ref());
        if resumed.is_some() && !own.is_changed && !gateway.is_joining {
            *gateway.next.get_mut() = resumed;
            return;
        }
        let mut survey = Survey {
            first: self.stream.read(0, 1)[0].position.offset,
            end: self.stream.end().unwrap(),
            has_position: resumed.is_some() && own.position.is_some(),
            ..Survey::default()
        };
        for received in self.stream.read(resumed.unwrap_or(0), usize::MAX) {
            joining::note(&mut survey, &own, &received);
        }
        let plan = survey.plan(&gateway.name, &own, &peers);
        gateway.shared().set_phase(joining::phase_of(&plan));
        match plan {
            Plan::Adopt(marker) => {
                joining::adopt(gateway.shared(), marker).await.unwrap();
                gateway.detach();
                self.note("adoption", at);
            }
            Plan::Fetch(names) => self.fetch(at, &names[0]).await,
            Plan::Start => gateway.marker = survey.marker(&own),
            Plan::Defer(_) | Plan::Read | Plan::Blocked => {}
        }
    }

    async fn compare(&mut self, at: usize) {
        let gateway = &self.gateways[at];
        for peer in self
            .peers(at)
            .iter()
            .filter(|it| it.standing.phase == Phase::Serving)
        {
            gateway.shared().compare(gateway.instance, peer);
        }
        let own = gateway.peer().standing.history;
        if let Some(name) = gateway.shared().take_difference() {
            let is_same_history = self
                .peers(at)
                .iter()
                .any(|it| it.name == name && it.standing.history == own);
            assert!(
                self.ledger.has_missed || !is_same_history,
                "g{at} reports a false difference"
            );
            self.note("difference", at);
            self.fetch(at, &name).await;
        } else if own.is_none()
            && self
                .peers(at)
                .iter()
                .all(|it| it.standing.history.is_none())
        {
            self.publish(at, comparing::first_marker(gateway.store()).unwrap());
        }
    }

    async fn fetch(&mut self, at: usize, from: &str) {
        self.note("snapshot", at);
        let peer = self.gateways.iter().find(|it| it.name == from).unwrap();
        let (file, purged) = (
            self.gateways[at].dir.path().join("snapshot"),
            peer.purged.clone(),
        );
        peer.store()
            .write_snapshot(&mut File::create(&file).unwrap())
            .unwrap();
        let gateway = &mut self.gateways[at];
        joining::import(gateway.shared(), &file).await.unwrap();
        gateway.purged = purged;
        gateway.detach();
    }
}
