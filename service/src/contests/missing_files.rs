//! Ends the contest of a removed file in a cluster, once every known gateway reports that it does
//! not have the file. One gateway with a missing mount therefore ends nothing.
//!
//! A gateway reports the files that it has lost. The others add their own report if they lack that
//! file too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cluster::gateway::roster::known_gateways;
use judging::ids::ContestId;
use judging::records::{CLUSTER, RecordType};
use store::records::{RecordError, Records};

use crate::{Refusal, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

const MISSING_FILES: RecordType<bool, 2> =
    RecordType::new(CLUSTER, "missing-file/{contest}/{gateway}");
const INTERVAL: Duration = Duration::from_secs(1);

/// Returns the gateways that report a missing file, by its contest.
pub(crate) fn missing_files(
    records: &Records,
) -> Result<BTreeMap<ContestId, BTreeSet<String>>, RecordError> {
    let prefix = MISSING_FILES.all();
    let mut reports = BTreeMap::<_, BTreeSet<_>>::new();
    for (key, _) in records.all_with_prefix(&prefix)? {
        if let Some((contest, gateway)) = key[prefix.text.len()..].split_once('/') {
            let gateways = reports.entry(ContestId::from(contest)).or_default();
            gateways.insert(gateway.to_owned());
        }
    }
    Ok(reports)
}

/// Writes the reports of one gateway.
#[derive(Clone)]
pub struct MissingFilesJob {
    service: Arc<Service>,
    gateway: String,
    unreported: BTreeSet<ContestId>,
    last_seen: Option<Reports>,
}

impl MissingFilesJob {
    pub fn new(service: Arc<Service>, gateway: String) -> Self {
        Self {
            unreported: service.contests.registry.files().removed.clone(),
            service,
            gateway,
            last_seen: None,
        }
    }
}

impl Job for MissingFilesJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let service = &self.service;
        // Passing the read barrier adds a message to the stream, so an idle gateway does not.
        let seen = Some(service.reports_and_gateways()?);
        if seen != self.last_seen {
            service
                .update_reports(&self.gateway, &mut self.unreported)
                .await?;
            self.last_seen = seen;
        }
        Ok(Next::Interval)
    }
}

impl Service {
    fn reports_and_gateways(&self) -> Result<Reports, RecordError> {
        let records = &self.contests.records;
        let known = known_gateways(records)?.into_iter();
        Ok(Reports {
            by_contest: missing_files(records)?,
            gateways: known.map(|(name, _)| name).collect(),
        })
    }

    async fn update_reports(
        &self,
        gateway: &str,
        unreported: &mut BTreeSet<ContestId>,
    ) -> Result<(), Refusal> {
        self.access().wait_for_cluster_changes().await?;
        let records = &self.contests.records;
        let files = self.contests.registry.files();
        for id in &*unreported {
            records
                .set(&MISSING_FILES.key([id, &gateway]), &true)
                .await?;
        }
        unreported.clear();
        let reports = self.reports_and_gateways()?;
        for (id, reporters) in reports.by_contest {
            let own_report = MISSING_FILES.key([&id, &gateway]);
            let may_have_file = files.valid.contains_key(&id)
                || files.uncertain.contains(&id)
                || !files.broken.is_empty();
            match (may_have_file, reporters.contains(gateway)) {
                (true, true) => records.delete(&own_report).await?,
                (true, false) => {}
                (false, false) => records.set(&own_report, &true).await?,
                (false, true) if reports.gateways.is_subset(&reporters) => {
                    self.contests.registry.note_removed_file(id.clone());
                    self.store_file(&id).await?;
                    let all = records.deletion_writes(&MISSING_FILES.with_prefix([&id]))?;
                    records.write_all(all).await?;
                }
                (false, true) => {}
            }
        }
        Ok(())
    }
}

/// What the decision depends on.
#[derive(Clone, PartialEq)]
struct Reports {
    by_contest: BTreeMap<ContestId, BTreeSet<String>>,
    /// The names of the known gateways.
    gateways: BTreeSet<String>,
}
