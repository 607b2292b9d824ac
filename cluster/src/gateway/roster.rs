//! The known gateways: all that were ever heard and that the operator has not removed. Unlike the
//! live members, they are stored, so a gateway that is down or cut off still counts.
//!
//! A gateway that shuts down records that, so the others need not ask it during a broker outage.
//! When it starts again, it tells them directly before it answers a request, because one that is
//! cut off from the broker would not learn of it. One that falls silent is marked by the others, so
//! that nobody waits for it after the loss of the stream.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use judging::records::{CLUSTER, RecordType};
use serde::{Deserialize, Serialize};
use store::event_log::LogError;
use store::records::{RecordError, Records};
use uuid::Uuid;

use super::{Members, PeerChecks, ReadBarrier};
use crate::rules::presence::{MAX_MEMBERS, Role};
use crate::rules::reception::SILENCE_THRESHOLD_MS;
use crate::stream_log::PUBLISH_TIMEOUT;
use supervision::jobs::{Job, Next, PassError, Schedule};

const GATEWAYS: RecordType<KnownGateway, 1> = RecordType::new(CLUSTER, "gateway/{name}");

/// The interval between comparisons of the live gateways with the known ones.
const INTERVAL: Duration = Duration::from_secs(1);

/// What a gateway last announced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KnownGateway {
    /// The URL of its cluster listener.
    pub url: Option<String>,
    /// The fingerprint of that listener's certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
    /// The id of its last process, if that has shut down cleanly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped: Option<Uuid>,
    /// Whether a gateway that was up to date has missed its announcements.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub silent: bool,
}

impl KnownGateway {
    /// Whether it may have acknowledged changes after this record was read.
    #[must_use]
    pub fn may_have_newer_changes(&self) -> bool {
        self.stopped.is_none() && !self.silent
    }
}

/// Returns the known gateways by name.
///
/// # Errors
/// [`RecordError`] when the records cannot be read.
pub fn known_gateways(records: &Records) -> Result<Vec<(String, KnownGateway)>, RecordError> {
    let prefix = GATEWAYS.all();
    let all = records.all_with_prefix(&prefix)?.into_iter();
    Ok(all
        .map(|(mut key, gateway)| (key.split_off(prefix.text.len()), gateway))
        .collect())
}

/// Removes a gateway that is gone. It becomes known again if it returns.
///
/// # Errors
/// As [`Records::delete`].
pub async fn forget_gateway(records: &Records, name: &str) -> Result<(), RecordError> {
    records.delete(&GATEWAYS.key([&name])).await
}

/// Records that this gateway has stopped. It must not acknowledge any change afterwards.
///
/// # Errors
/// [`RecordError`] when the gateway is not up to date, or the record cannot be written.
pub async fn record_own_gateway_stop(
    records: &Records,
    members: &Members,
    name: &str,
) -> Result<(), RecordError> {
    records.catch_up().await?;
    let all = with_live(known_gateways(records)?, members);
    let Some((_, mut own)) = all.into_iter().find(|gateway| gateway.0 == name) else {
        return Ok(());
    };
    own.stopped = Some(members.process_instance_id());
    records.set(&GATEWAYS.key([&name]), &own).await
}

/// Notes that a gateway has told this one directly of its start.
pub fn record_peer_gateway_start(members: &Members, name: String, instance: Uuid) {
    let mut started = members.started.lock();
    if started.len() >= MAX_MEMBERS {
        started.pop_first();
    }
    started.insert(name, instance);
}

impl PeerChecks {
    /// Whether a gateway has shut down cleanly, and there is no sign of a later start.
    pub(super) fn has_stopped(&self, name: &str) -> bool {
        let started = self.members.started.lock().get(name).copied();
        let known = self.roster().into_iter().find(|gateway| gateway.0 == name);
        let stopped = known.and_then(|gateway| gateway.1.stopped);
        stopped.is_some() && (started.is_none() || started == stopped)
    }

    /// Tells the reachable gateways that this one has started.
    pub(super) async fn report_start(&self) {
        let Some(client) = &self.client else { return };
        let name = &self.log.shared.name;
        let mut requests = Vec::new();
        for (other, peer) in self.roster() {
            if other != *name
                && let Some(url) = peer.url
            {
                requests.push(client.report_start(url, name, self.members.process_instance_id()));
            }
        }
        join_all(requests).await;
    }

    fn roster(&self) -> Vec<(String, KnownGateway)> {
        let store = &self.log.shared.store;
        let known = known_gateways(&Records::new(store, store.clone()));
        self.with_live_and_trusted(known.unwrap_or_default())
    }

    /// Adds the live gateways to the stored ones, and trusts their listeners. A gateway that has
    /// started without a broker has heard no announcement.
    pub(super) fn with_live_and_trusted(
        &self,
        known: Vec<(String, KnownGateway)>,
    ) -> Vec<(String, KnownGateway)> {
        for (name, gateway) in &known {
            if let Some(fingerprint) = &gateway.fingerprint {
                self.members.listeners.set_if_unknown(name, fingerprint);
            }
        }
        with_live(known, &self.members)
    }
}

/// Waits until this process has heard from all live members.
pub(super) async fn await_members(members: &Members) -> Result<(), RecordError> {
    let known = tokio::time::timeout(PUBLISH_TIMEOUT, members.wait_for_discovery());
    known.await.map_err(|_| RecordError::Write(LogError::Busy))
}

/// Adds the live gateways to the known ones, and marks the silent ones.
#[derive(Clone)]
pub struct KnownGatewaysJob {
    /// The records of the cluster.
    pub records: Records,
    /// The live processes of the cluster.
    pub members: Arc<Members>,
    /// The read barrier of this gateway.
    pub barrier: Arc<ReadBarrier>,
}

impl Job for KnownGatewaysJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        if self.barrier.check_freshness().is_ok() {
            update(&self.records, &self.members).await?;
        }
        Ok(Next::Interval)
    }
}

async fn update(records: &Records, members: &Members) -> Result<(), RecordError> {
    let known = known_gateways(records)?;
    let mut received = BTreeSet::new();
    members.for_each_member(|member| {
        if member.role == Role::Gateway && member.silent_ms < SILENCE_THRESHOLD_MS {
            received.insert(member.name.to_owned());
        }
    });
    let can_hear = members.is_discovery_complete();
    for (name, mut gateway) in with_live(known.clone(), members) {
        if can_hear && gateway.stopped.is_none() {
            gateway.silent = !received.contains(&name);
        }
        let key = GATEWAYS.key([&name]);
        if !known.contains(&(name, gateway.clone())) {
            records.set(&key, &gateway).await?;
        }
    }
    Ok(())
}

/// Updates a list of gateways with the current announcements.
pub(super) fn with_live(
    known: Vec<(String, KnownGateway)>,
    members: &Members,
) -> Vec<(String, KnownGateway)> {
    let mut all = BTreeMap::from_iter(known);
    members.for_each_member(|member| {
        if member.role == Role::Gateway {
            // A gateway announces no URL while it starts or stops.
            let before = all.remove(member.name);
            let instance = member.state.status.instance;
            let stopped = before.as_ref().and_then(|before| before.stopped);
            let url = member.state.url.clone();
            let gateway = KnownGateway {
                silent: before.as_ref().is_some_and(|before| before.silent),
                url: url.or(before.and_then(|before| before.url)),
                fingerprint: member.state.status.certificate_fingerprint.clone(),
                stopped: stopped.filter(|stopped| *stopped == instance),
            };
            all.insert(member.name.to_owned(), gateway);
        }
    });
    Vec::from_iter(all)
}
