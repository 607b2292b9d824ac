//! A gateway's steps on the modelled stream, as `apply.rs` takes them.

use std::fs::File;
use std::sync::Arc;

use judging::records::{CLUSTER, RecordType};
use store::Store;
use store::event_log::EventLog;
use uuid::Uuid;

use super::World;
use super::process::{Link, Process, Setup};
use crate::gateway::roster::KnownGateway;
use crate::messages::StreamMessage;
use crate::rules::history::{HistoryPhase, Peer, RecoveryPlan, StartMarker, UnappliedStreamScan};
use crate::stream_log::detached::Detached;
use crate::stream_log::{Shared, comparing, joining};

const ROSTER: RecordType<KnownGateway, 1> = RecordType::new(CLUSTER, "gateway/{name}");

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Mode {
    Stopped,
    Alone,
    Gateway,
}

pub(super) struct Gateway {
    // It must close its store before the directory is deleted.
    process: Option<Process>,
    pub(super) dir: tempfile::TempDir,
    pub(super) mode: Mode,
    /// Whether it fails to read the next change.
    pub(super) misses_next: bool,
    /// Whether the cluster has refused its store.
    pub(super) is_refused: bool,
    setup: Setup,
    instance: Uuid,
    is_joining: bool,
    /// A marker that it has decided on, and that is on its way to the stream.
    marker: Option<StartMarker>,
}

impl Gateway {
    pub(super) fn new(setup: Setup) -> Self {
        Self {
            process: None,
            dir: tempfile::tempdir().unwrap(),
            mode: Mode::Stopped,
            misses_next: false,
            is_refused: false,
            setup,
            instance: Uuid::nil(),
            is_joining: false,
            marker: None,
        }
    }

    pub(super) fn start(&mut self, mode: Mode) {
        self.process = None;
        self.process = Some(Process::start(
            self.dir.path(),
            &self.setup,
            mode == Mode::Alone,
        ));
        self.mode = mode;
        self.instance = Uuid::now_v7();
        self.detach();
        if mode == Mode::Alone && self.store().replica_position().unwrap().is_some() {
            drop(self.store().mark_diverged_from_history());
        } else if mode == Mode::Gateway {
            self.shared().load_summary().unwrap();
        }
    }

    pub(super) fn wipe(&mut self) {
        *self = Self::new(self.setup.clone());
    }

    pub(super) fn detach(&mut self) {
        self.is_joining = false;
        self.marker = None;
        if let Some(process) = &self.process {
            *process.link.next.lock() = None;
            process.link.shared.set_phase(HistoryPhase::Attaching);
        }
    }

    pub(super) fn process(&self) -> &Process {
        self.process.as_ref().unwrap()
    }

    pub(super) fn link(&self) -> &Link {
        &self.process().link
    }

    pub(super) fn shared(&self) -> &Arc<Shared> {
        &self.link().shared
    }

    pub(super) fn store(&self) -> &Store {
        self.process().store()
    }

    pub(super) fn is_serving(&self) -> bool {
        self.mode == Mode::Gateway && self.peer().standing.phase == HistoryPhase::Serving
    }

    /// Whether its store has belonged to the cluster, so that it may return after a time alone.
    pub(super) fn is_member(&self) -> bool {
        let state = self.store().replica_state().unwrap();
        state.history.is_some()
    }

    pub(super) fn peer(&self) -> Peer {
        Peer {
            name: self.setup.name.clone(),
            instance: self.instance,
            seq: self.store().event_log().last_seq(),
            standing: self.shared().agreement().standing,
            ..Peer::default()
        }
    }
}

impl World {
    pub(super) fn publish(&self, at: usize, message: StreamMessage) {
        self.gateways[at].link().publish_only(message);
    }

    fn peers(&self, at: usize) -> Vec<Peer> {
        let others = self.gateways.iter().enumerate();
        others
            .filter(|(index, other)| *index != at && other.mode == Mode::Gateway)
            .map(|(_, other)| other.peer())
            .collect()
    }

    /// Takes the next step, with up to `max` messages.
    pub(super) async fn step(&mut self, at: usize, max: usize) {
        let gateway = &self.gateways[at];
        if gateway.mode != Mode::Gateway {
            return;
        }
        if gateway.link().next.lock().is_none() {
            return self.attach(at).await;
        }
        if !self.read(at, max).await {
            return;
        }
        let gateway = &self.gateways[at];
        if gateway.is_serving() {
            self.update_roster(at).await;
            self.follow_up_erasures(at).await;
            self.compare(at).await;
        } else if gateway.process().hand_over(max).await.is_ok() {
            gateway.shared().begin_serving(0);
        } else {
            self.note("interrupted handover", at);
            self.gateways[at].start(Mode::Gateway);
        }
    }

    /// Returns whether the gateway is at the end of the stream.
    pub(super) async fn read(&mut self, at: usize, max: usize) -> bool {
        let gateway = &mut self.gateways[at];
        match gateway.link().read(max, gateway.misses_next).await {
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
        *gateway.link().next.lock() > self.stream.end()
    }

    async fn attach(&mut self, at: usize) {
        if let Some(marker) = self.gateways[at].marker.take() {
            self.note("marker", at);
            return self.publish(at, StreamMessage::Start(marker));
        }
        self.publish(at, StreamMessage::Released(Vec::new()));
        let peers = self.peers(at);
        let gateway = &mut self.gateways[at];
        let own = gateway.shared().load_summary().unwrap();
        let resumed = self.stream.resume(own.position.as_ref());
        if resumed.is_some() && !own.is_changed && !gateway.is_joining {
            *gateway.link().next.lock() = resumed;
            return;
        }
        let mut survey = UnappliedStreamScan {
            first: self.stream.read(0, 1)[0].position.offset,
            end: self.stream.end().unwrap(),
            has_position: resumed.is_some() && own.position.is_some(),
            running: joining::running_gateways(gateway.store()).unwrap(),
            ..UnappliedStreamScan::default()
        };
        for received in self.stream.read(resumed.unwrap_or(0), usize::MAX) {
            joining::note(&mut survey, &own, &received);
        }
        let plan = survey.plan(&gateway.setup.name, &own, &peers);
        gateway.shared().set_phase(joining::phase_of(&plan));
        match plan {
            RecoveryPlan::Adopt(marker) => {
                joining::adopt(gateway.shared(), marker).await.unwrap();
                gateway.detach();
                self.note("adoption", at);
            }
            RecoveryPlan::Fetch(names) => self.fetch(at, &names[0]).await,
            RecoveryPlan::Start => gateway.marker = survey.start_marker(&own),
            RecoveryPlan::Await(_) if self.random.permille(500) => {
                gateway.marker = survey.start_marker(&own);
                self.note("accepted absence", at);
            }
            RecoveryPlan::Refused => gateway.is_refused = true,
            RecoveryPlan::Await(_)
            | RecoveryPlan::Defer(_)
            | RecoveryPlan::Read
            | RecoveryPlan::Blocked => {}
        }
    }

    /// Records which gateways are running, as `roster::keep` does.
    async fn update_roster(&self, at: usize) {
        let records = &self.gateways[at].process().records;
        for other in &self.gateways {
            let known = KnownGateway {
                url: None,
                fingerprint: None,
                stopped: None,
                silent: other.mode != Mode::Gateway,
            };
            let key = ROSTER.key([&other.setup.name]);
            if records.get(&key).unwrap().as_ref() != Some(&known) {
                records.set(&key, &known).await.unwrap();
            }
        }
    }

    async fn compare(&mut self, at: usize) {
        let gateway = &self.gateways[at];
        let peers = self.peers(at);
        let mut serving = peers.clone();
        serving.retain(|peer| peer.standing.phase == HistoryPhase::Serving);
        gateway.shared().compare(gateway.instance, &serving);
        let own = gateway.peer().standing.history;
        if let Some(name) = gateway.shared().take_difference() {
            let is_same_history = |peer: &Peer| peer.name == name && peer.standing.history == own;
            assert!(
                self.ledger.has_missed || !peers.iter().any(is_same_history),
                "g{at} reports a false difference"
            );
            self.note("difference", at);
            self.fetch(at, &name).await;
        } else if own.is_none() && peers.iter().all(|peer| peer.standing.history.is_none()) {
            self.publish(at, comparing::first_marker(gateway.store()).unwrap());
        }
    }

    async fn fetch(&mut self, at: usize, from: &str) {
        self.note("snapshot", at);
        let peer = self.gateways.iter().find(|peer| peer.setup.name == from);
        let file = self.gateways[at].dir.path().join("snapshot");
        let mut snapshot = File::create(&file).unwrap();
        peer.unwrap().store().write_snapshot(&mut snapshot).unwrap();
        let gateway = &mut self.gateways[at];
        joining::import(gateway.shared(), &file).await.unwrap();
        gateway.detach();
    }
}
