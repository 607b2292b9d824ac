//! Gets a history for a replica that cannot continue the stream, as [`crate::rules::history`]
//! decides. This one path serves a trimmed, truncated or recreated stream, a restored store, the
//! store of a single server, and a replica that differs.
//!
//! **Invariant**: a replica does not read past a gap unless the operator accepts the loss.

use std::path::Path;
use std::sync::Arc;

use std::time::{Duration, Instant};

use judging::records::{AUDIT, RecordSet};
use lapin::Connection;
use store::records::Records;
use store::{HistoryOrigin, ReplicaState, Store};
use tokio::sync::Notify;
use tokio::time::sleep;

use super::Shared;
use super::attach::{first_offset, last_offset, read_since, resume};
use super::detached::Detached;
use super::handover::{RevocationReplayer, blocking};
use super::reader::{Reader, Received};
use crate::gateway::{Members, roster};
use crate::messages::{CommitMessage, StreamMessage};
use crate::rules::history::{
    HistoryBase, HistoryPhase, Peer, RecoveryPlan, StartMarker, UnappliedStreamScan,
};
use crate::rules::presence::Role;
use crate::transfer::TransferClient;

/// The shortest and the longest delay between two decisions.
const DELAYS: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(3));
/// How long the stream is surveyed before the peers are considered again.
const READING: Duration = Duration::from_secs(2);
/// How long absent gateways get to start before `cluster.accept_missing_history` applies. It is
/// also the interval at which the reason for waiting is logged.
const ROUND: Duration = Duration::from_secs(30);
/// How long a live gateway gets to attach to the stream.
const ATTACH_WAIT: Duration = Duration::from_mins(2);
/// An announcement of this age says nothing any more.
const OUTDATED: Duration = Duration::from_secs(6);

/// How a replica reaches the other gateways.
#[derive(Clone, Default)]
pub struct PeerHistoryAccess {
    /// Their announcements.
    pub members: Option<Arc<Members>>,
    /// Has this gateway announce itself at once.
    pub announce: Arc<Notify>,
    /// Fetches a snapshot from another gateway.
    pub peers: Option<TransferClient>,
    /// Whether to continue without the missing events if no peer provides a snapshot.
    pub accept_missing: bool,
    /// Repeats the restrictions of a store that a snapshot has replaced. Without it, the replica
    /// cannot hand a store over.
    pub restrictions: Option<RevocationReplayer>,
}

impl PeerHistoryAccess {
    /// Returns the live gateways other than `own`.
    pub(super) fn live_peers(&self, own: &str) -> Vec<Peer> {
        let Some(members) = &self.members else {
            return Vec::new();
        };
        let mut peers = Vec::new();
        let is_recent = |ms| Duration::from_millis(ms) < OUTDATED;
        members.for_each_member(|member| {
            if member.role != Role::Gateway || member.name == own || !is_recent(member.silent_ms) {
                return;
            }
            let says = member.state;
            if let Some(agreement) = &says.status.agreement {
                peers.push(Peer {
                    name: says.name.clone(),
                    url: says.url.clone(),
                    instance: says.status.instance,
                    seq: says.seq.unwrap_or(0),
                    standing: agreement.standing.clone(),
                });
            }
        });
        peers
    }

    /// Returns the peers that count for a replica that has been waiting for this long.
    fn peers_after(&self, own: &str, waited: Duration) -> Vec<Peer> {
        let mut peers = self.live_peers(own);
        peers.retain(|peer| peer.standing.phase != HistoryPhase::Attaching || waited < ATTACH_WAIT);
        peers
    }
}

/// Keeps an empty gateway from starting a cluster of its own beside one that has data.
pub(super) async fn await_peers_with_data(shared: &Shared, source: &PeerHistoryAccess) {
    if !shared.load_summary().is_ok_and(|state| state.is_empty) || source.members.is_none() {
        return;
    }
    let began = Instant::now();
    while began.elapsed() < ROUND {
        sleep(DELAYS.0).await;
        let peers = source.live_peers(&shared.name);
        if peers
            .iter()
            .any(|peer| peer.standing.phase == HistoryPhase::Serving)
            || began.elapsed() > 4 * DELAYS.0
                && peers.iter().all(|peer| peer.standing.rank.is_none())
        {
            return;
        }
    }
}

/// Returns once the store has a position in the stream again.
pub(super) async fn join(
    shared: &Shared,
    connection: &Connection,
    source: &PeerHistoryAccess,
) -> Result<(), Detached> {
    tracing::warn!("the stream is not the one this replica knows; looking for its history");
    let own = shared.load_summary()?;
    shared.lose_history("this gateway is looking for the stream's history".to_owned());
    shared.set_phase(HistoryPhase::Attaching);

    let (mut survey, mut reader) = begin_survey(shared, connection, &own).await?;
    let mut waiting = Waiting::new();
    let mut plan = RecoveryPlan::Read;
    let mut is_accepted = false;
    loop {
        let are_known = source
            .members
            .as_ref()
            .is_none_or(|members| members.is_discovery_complete());
        let peers = source.peers_after(&shared.name, waiting.since.elapsed());
        let all_wait = peers
            .iter()
            .all(|peer| peer.standing.phase == HistoryPhase::Waiting);
        // Each search for the end adds a marker, and a gateway may wait for days.
        let waits_for_operator = |plan: &RecoveryPlan| match plan {
            RecoveryPlan::Blocked | RecoveryPlan::Await(_) => all_wait,
            _ => false,
        };
        if !waits_for_operator(&plan) {
            survey.end = last_offset(shared, connection).await?;
        }
        read_on(&mut survey, &mut reader, &own).await?;
        plan = survey.plan(&shared.name, &own, &peers);
        shared.standing.state.lock().has_more =
            plan != RecoveryPlan::Refused && survey.stream_may_lack_changes(&own);
        // A full stream may drop the message that a marker continues. The next attempt then does
        // not wait again.
        let may_accept = source.accept_missing && shared.time_without_history() >= ROUND;
        match plan {
            RecoveryPlan::Blocked if may_accept && all_wait => {
                (plan, is_accepted) = (RecoveryPlan::Start, true)
            }
            RecoveryPlan::Await(_) if may_accept => plan = RecoveryPlan::Start,
            _ => {}
        }
        shared.set_phase(phase_of(&plan));
        let reason = match &plan {
            RecoveryPlan::Adopt(marker) => {
                if is_accepted {
                    tracing::error!(
                        "no gateway provided a snapshot: older submissions are unknown here"
                    );
                    metrics::counter!("gavel_stream_gaps_total").increment(1);
                }
                return adopt(shared, marker.clone()).await;
            }
            RecoveryPlan::Fetch(names) => match fetch(shared, source, names).await {
                Ok(()) => return Ok(()),
                Err(error) => format!("it is waiting for a snapshot: {error}"),
            },
            RecoveryPlan::Start if are_known => {
                let marker =
                    StreamMessage::Start(survey.start_marker(&own).ok_or(Detached::Silent)?);
                let published = shared.publish_to_stream(&marker).await;
                published.map_err(|error| Detached::Publish(error.to_string()))?;
                continue;
            }
            RecoveryPlan::Read => continue,
            RecoveryPlan::Start => "it is listening for other gateways".to_owned(),
            RecoveryPlan::Defer(name) => format!("it is waiting for gateway {name}"),
            RecoveryPlan::Blocked => {
                "it is waiting for a snapshot: start a gateway that has the older \
                              events, or set cluster.accept_missing_history"
                    .to_owned()
            }
            RecoveryPlan::Await(names) => format!(
                "it is waiting for gateways that may have later changes ({}): start them, or set \
                 cluster.accept_missing_history",
                names.join(", ")
            ),
            RecoveryPlan::Refused => return refuse(shared).await,
        };
        waiting
            .pause(
                shared,
                format!("the stream does not continue this gateway's data, and {reason}"),
            )
            .await;
    }
}

/// Keeps a store that never belonged to the cluster out of it, until the operator acts.
async fn refuse(shared: &Shared) -> Result<(), Detached> {
    const REASON: &str = "this data directory never belonged to the cluster, which has data of its \
        own: start this gateway with an empty data directory, run this one with gavel serve, or \
        grow it into a new cluster with an empty broker or another amqp.prefix";
    let mut waiting = Waiting::new();
    loop {
        waiting.pause(shared, REASON.to_owned()).await;
    }
}

/// Returns the phase that a gateway with this plan announces.
pub(super) fn phase_of(plan: &RecoveryPlan) -> HistoryPhase {
    match plan {
        RecoveryPlan::Start | RecoveryPlan::Defer(_) | RecoveryPlan::Await(_) => {
            HistoryPhase::Candidate
        }
        RecoveryPlan::Blocked | RecoveryPlan::Fetch(_) | RecoveryPlan::Refused => {
            HistoryPhase::Waiting
        }
        RecoveryPlan::Adopt(_) | RecoveryPlan::Read => HistoryPhase::Attaching,
    }
}

/// Takes the snapshot of a gateway from which this one differs. If that gateway stops serving, this
/// one goes on with its own data, so that a difference never leaves the cluster without a gateway.
pub(super) async fn yield_to(shared: &Shared, source: &PeerHistoryAccess, peer: &str) {
    tracing::error!(
        peer,
        "this gateway differs from another one, and takes its snapshot"
    );
    metrics::counter!("gavel_gateway_differences_total").increment(1);
    let reason = format!("this gateway differs from gateway {peer}, and needs its snapshot");
    shared.lose_history(reason.clone());
    shared.set_phase(HistoryPhase::Waiting);
    let mut waiting = Waiting::new();
    let names = [peer.to_owned()];
    let serves = |candidate: &Peer| {
        candidate.name == peer && candidate.standing.phase == HistoryPhase::Serving
    };
    while source.live_peers(&shared.name).iter().any(serves)
        && let Err(error) = fetch(shared, source, &names).await
    {
        waiting.pause(shared, format!("{reason}: {error}")).await;
    }
}

/// Slows the attempts down, and reports why they fail.
struct Waiting {
    since: Instant,
    next_log: Duration,
}

impl Waiting {
    fn new() -> Self {
        Self {
            since: Instant::now(),
            next_log: OUTDATED,
        }
    }

    async fn pause(&mut self, shared: &Shared, reason: String) {
        let waited = self.since.elapsed();
        if waited >= self.next_log {
            tracing::error!("{reason}");
            self.next_log = waited + ROUND;
        }
        shared.lose_history(reason);
        sleep((waited / 10).clamp(DELAYS.0, DELAYS.1)).await;
    }
}

async fn begin_survey(
    shared: &Shared,
    connection: &Connection,
    own: &ReplicaState,
) -> Result<(UnappliedStreamScan, Reader), Detached> {
    let end = last_offset(shared, connection).await?;
    let resumed = resume(shared, connection, own, end).await?;
    let survey = UnappliedStreamScan {
        first: first_offset(shared, connection).await?,
        has_position: resumed.is_some() && own.position.is_some(),
        running: running_gateways(&shared.store)?,
        ..UnappliedStreamScan::default()
    };
    match resumed {
        Some(reader) => Ok((survey, reader)),
        None => Ok((survey, read_since(shared, connection, own.read_at).await?)),
    }
}

/// Returns the gateways that were running when a replica last read its stream.
pub(super) fn running_gateways(store: &Store) -> Result<Vec<String>, Detached> {
    let known = roster::known_gateways(&Records::new(store, store.clone()));
    let known = known.map_err(|error| Detached::Store(actors::format_error_chain(&error)))?;
    let running = known
        .into_iter()
        .filter(|(_, gateway)| gateway.may_have_newer_changes());
    Ok(running.map(|(name, _)| name).collect())
}

async fn read_on(
    survey: &mut UnappliedStreamScan,
    reader: &mut Reader,
    own: &ReplicaState,
) -> Result<(), Detached> {
    let began = Instant::now();
    let before = survey.reached;
    loop {
        let group = reader.group().await?;
        group
            .iter()
            .for_each(|received| note(survey, own, received));
        if !group.is_empty() {
            reader.done_with(group).await?;
        }
        if survey.reached >= Some(survey.end)
            || began.elapsed() > READING && survey.reached > before
        {
            return reader.acknowledge().await;
        }
        if began.elapsed() > 5 * READING {
            return Err(Detached::Silent);
        }
    }
}

pub(super) fn note(survey: &mut UnappliedStreamScan, own: &ReplicaState, received: &Received) {
    survey.named.extend(received.history);
    survey.has_client_writes |= received.message.as_ref().is_some_and(is_client_write);
    survey.record_message(own, &received.position, received.start_marker());
}

/// A gateway that merely starts writes records, and commits only its contest files.
fn is_client_write(message: &StreamMessage) -> bool {
    let applies_file = |write: &RecordSet| {
        write.kind == AUDIT
            && serde_json::from_str::<serde_json::Value>(&write.value)
                .is_ok_and(|entry| entry["action"] == "file")
    };
    match message {
        StreamMessage::Commit(CommitMessage::Whole(commit)) => {
            !commit.writes.iter().any(applies_file)
        }
        StreamMessage::Accepted(_) | StreamMessage::Commit(_) => true,
        _ => false,
    }
}

/// Starts the history whose snapshot this store is.
pub(super) async fn adopt(shared: &Shared, marker: StartMarker) -> Result<(), Detached> {
    let HistoryBase::Snapshot { digest, after } = marker.base else {
        return Err(Detached::OtherHistory);
    };
    shared
        .start_history(marker.history, HistoryOrigin::Snapshot(digest), after)
        .await
}

/// Replaces the store with the snapshot of one of these gateways.
async fn fetch(
    shared: &Shared,
    source: &PeerHistoryAccess,
    names: &[String],
) -> Result<(), String> {
    let transfer = source
        .peers
        .as_ref()
        .ok_or("cluster.secret_file is not set")?;
    let peers = source.live_peers(&shared.name).into_iter();
    let urls = Vec::from_iter(
        peers
            .filter(|peer| names.contains(&peer.name))
            .filter_map(|peer| peer.url),
    );
    if urls.is_empty() {
        return Err(format!("{} announces no cluster.listen", names.join(", ")));
    }
    let token = source.members.as_deref().map(Members::own_token);
    let file = shared.store.directory().join("snapshot.fetched");
    // Remove leftovers of an earlier attempt.
    let _ = std::fs::remove_file(&file);
    transfer
        .download_snapshot(urls, token.unwrap_or_default(), &file)
        .await
        .map_err(|error| error.to_string())?;
    let imported = import(shared, &file).await;
    let _ = std::fs::remove_file(&file);
    imported.map_err(|error| error.to_string())
}

pub(super) async fn import(shared: &Shared, file: &Path) -> Result<(), Detached> {
    shared.store.import_snapshot(file).await?;
    tracing::info!("a peer's snapshot was taken over");
    let is_blank = shared.standing.state.lock().is_blank.replace(false);
    if is_blank == Some(true)
        && let Some(newest) = shared.store.stores_awaiting_handover()?.pop()
    {
        blocking(&shared.store, move |store| {
            store.discard_previous_store(&newest)
        })
        .await?;
    }
    Ok(())
}
