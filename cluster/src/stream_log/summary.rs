//! What this gateway knows about its place in the history, and announces to the others.

use std::time::{Duration, Instant};

use judging::ids::Timestamp;
use lapin::BasicProperties;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use store::{ApplyResult, HistoryOrigin, Position, ReplicaHistory, ReplicaState};
use tokio::sync::Notify;
use uuid::Uuid;

use super::detached::Detached;
use super::reader::Received;
use super::{Attachment, Shared, StreamLog};
use crate::messages::{HISTORY_HEADER, string_value, with_header};
use crate::rules::agreement::{CheckpointLog, LocalGateway};
use crate::rules::history::{HistoryPhase, Peer, ReplicaSummary, StoreRank};

/// How long the other gateways wait for a handover before they commit again.
const HANDOVER_WAIT: Duration = Duration::from_mins(2);

/// Whether a gateway has the same data as the others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, rename_all = "camelCase")]
pub struct Agreement {
    /// When its digest last matched those of all other ready gateways, in Unix milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<i64>)]
    pub agreed_at: Option<Timestamp>,
    /// The number of its old stores with changes that the cluster did not take.
    pub stores_set_aside: usize,
    /// What gateways compare. Its content is internal.
    #[schema(value_type = Object)]
    pub standing: ReplicaSummary,
}

#[derive(Default)]
pub(super) struct OwnReplicaSummary {
    pub(super) state: Mutex<State>,
    /// Notified when the phase changes.
    pub(super) changed: Notify,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) announced: Agreement,
    trail: CheckpointLog,
    /// Whether the store was empty at the start and has not served since, so that it has nothing
    /// to hand over.
    pub(super) is_blank: Option<bool>,
    /// The gateway to which this one is about to yield.
    yields_to: Option<String>,
    /// Why the replica lacks its history, and since when.
    lacking: Option<(String, Instant)>,
    /// Whether the history probably lacks changes that this gateway has acknowledged.
    pub(super) has_more: bool,
}

impl StreamLog {
    /// Whether the replica is waiting for a history, or has yet to hand its old data over to one.
    #[must_use]
    pub fn lacks_history(&self) -> bool {
        *self.shared.lacks_history.borrow()
    }

    /// Says why [`StreamLog::lacks_history`] holds.
    #[must_use]
    pub fn missing_history_reason(&self) -> Option<String> {
        self.shared
            .standing
            .state
            .lock()
            .lacking
            .clone()
            .map(|lacking| lacking.0)
    }

    /// Waits until the replica lacks its history.
    pub(crate) fn history_lost(&self) -> impl Future<Output = ()> + use<> {
        let mut lacks_history = self.shared.lacks_history.subscribe();
        async move { drop(lacks_history.wait_for(|lacks| *lacks).await) }
    }

    /// Whether the other gateways should wait for changes that only this one has.
    #[must_use]
    pub fn is_handing_over(&self) -> bool {
        let state = self.shared.standing.state.lock();
        state.has_more
            && state
                .lacking
                .as_ref()
                .is_none_or(|lacking| lacking.1.elapsed() < HANDOVER_WAIT)
    }

    /// Returns what this gateway announces about its replica.
    #[must_use]
    pub fn agreement(&self) -> Agreement {
        self.shared.agreement()
    }

    /// Runs a task that depends on the replica. The task is dropped while the replica lacks its
    /// history, so that other gateways take its work, and started again afterwards.
    pub async fn run_while_history_is_complete<F: Future<Output = ()>>(self, task: impl Fn() -> F) {
        let mut lacks_history = self.shared.lacks_history.subscribe();
        while lacks_history.wait_for(|lacks| !lacks).await.is_ok() {
            tokio::select! {
                () = task() => return,
                _ = lacks_history.changed() => {}
            }
        }
    }
}

impl Shared {
    pub(super) fn agreement(&self) -> Agreement {
        let state = self.standing.state.lock();
        let mut announced = state.announced.clone();
        announced.standing.checkpoint = state.trail.last();
        announced
    }

    /// Reads the state of the store, before the replica attaches.
    pub(super) fn load_summary(&self) -> Result<ReplicaState, Detached> {
        let mut stored = self.store.replica_state()?;
        if !self.store.stores_awaiting_handover()?.is_empty() {
            self.lose_history(
                "this gateway is comparing its old store with the cluster's data".to_owned(),
            );
        }
        let mut state = self.standing.state.lock();
        // What it has read of a stream that needs a snapshot is worth nothing.
        stored.is_empty |=
            *state.is_blank.get_or_insert(stored.is_empty) && stored.history.is_none();
        state.has_more |= stored.is_changed;
        (state.trail, state.yields_to) = (CheckpointLog::default(), None);
        state.announced.standing.history.clone_from(&stored.history);
        state.announced.standing.rank = StoreRank::of(&stored);
        state.announced.standing.vote = Default::default();
        Ok(stored)
    }

    pub(super) async fn start_history(
        &self,
        history: ReplicaHistory,
        origin: HistoryOrigin,
        after: Position,
    ) -> Result<(), Detached> {
        self.store
            .start_following_history(history.clone(), origin, after)
            .await?;
        tracing::info!(history = %history.id, predecessor = ?history.earlier.first(), "a history has started");
        let mut state = self.standing.state.lock();
        (state.announced.standing.history, state.trail) = (Some(history), CheckpointLog::default());
        Ok(())
    }

    pub(super) fn set_phase(&self, phase: HistoryPhase) {
        if phase != HistoryPhase::Serving {
            self.attachment.send_replace(None);
        }
        if std::mem::replace(
            &mut self.standing.state.lock().announced.standing.phase,
            phase,
        ) != phase
        {
            self.standing.changed.notify_one();
        }
    }

    /// Stops answering requests and doing the cluster's work.
    pub(super) fn lose_history(&self, reason: String) {
        let lacking = &mut self.standing.state.lock().lacking;
        *lacking = Some((
            reason,
            lacking
                .as_ref()
                .map_or_else(Instant::now, |lacking| lacking.1),
        ));
        self.lacks_history
            .send_if_modified(|lacks| !std::mem::replace(lacks, true));
    }

    /// Returns how long the replica has lacked its history.
    pub(super) fn time_without_history(&self) -> Duration {
        let state = self.standing.state.lock();
        state
            .lacking
            .as_ref()
            .map_or(Duration::ZERO, |lacking| lacking.1.elapsed())
    }

    /// `end` was the last offset when the replica attached.
    pub(super) fn begin_serving(&self, end: u64) {
        let mut state = self.standing.state.lock();
        (state.is_blank, state.has_more, state.lacking) = (Some(false), false, None);
        drop(state);
        if self.lacks_history.send_if_modified(std::mem::take) {
            tracing::info!("this gateway has the cluster's history again");
        }
        self.attachment.send_replace(Some(Attachment {
            since: Instant::now(),
            end: Some(end),
        }));
        self.set_phase(HistoryPhase::Serving);
    }

    /// Returns how many messages at the beginning of a group belong to the replica's history.
    pub(super) fn count_in_history(&self, group: &[Received]) -> usize {
        let state = self.standing.state.lock();
        let own = state.announced.standing.history.as_ref();
        let is_other = |received: &Received| {
            own.is_none() && received.history.is_some()
                || received
                    .start_marker()
                    .is_some_and(|marker| marker.replaces(own))
        };
        group.iter().position(is_other).unwrap_or(group.len())
    }

    /// Returns the history that this gateway names in its messages.
    pub(super) fn named_history(&self) -> Option<Uuid> {
        let summary = &self.standing.state.lock().announced.standing;
        let history = summary.history.as_ref()?;
        (history.generation > 0 && summary.phase == HistoryPhase::Serving).then_some(history.id)
    }

    pub(super) fn name_history(&self, properties: BasicProperties) -> BasicProperties {
        match self.named_history() {
            Some(id) => with_header(
                properties,
                HISTORY_HEADER,
                string_value(&id.simple().to_string()),
            ),
            None => properties,
        }
    }

    pub(super) fn note_folded(&self, group: &[Received], folded: &[ApplyResult]) {
        let trail = &mut self.standing.state.lock().trail;
        for (received, folded) in group.iter().zip(folded) {
            trail.push(&received.position, folded.digest);
        }
    }

    /// Notes messages that change nothing. Returns false if the store must tell the digest first.
    pub(super) fn note_unchanged(&self, group: &[Received]) -> bool {
        let trail = &mut self.standing.state.lock().trail;
        let digest = trail.last().map(|checkpoint| checkpoint.digest);
        group
            .iter()
            .for_each(|received| trail.push(&received.position, digest));
        digest.is_some()
    }

    /// Compares the replica of the process `instance` with those of the serving peers, and has it
    /// yield if it must. Returns whether all agree.
    pub(super) fn compare(&self, instance: Uuid, peers: &[Peer]) -> bool {
        let state = &mut *self.standing.state.lock();
        let summary = &mut state.announced.standing;
        let own = LocalGateway {
            instance,
            history: summary.history.as_ref(),
        };
        let round = state.trail.compare(own, peers);
        summary.vote = round.vote;
        if round.yields_to.is_some() {
            state.yields_to = round.yields_to;
        }
        round.all_agree
    }

    pub(super) fn take_difference(&self) -> Option<String> {
        self.standing.state.lock().yields_to.take()
    }
}
