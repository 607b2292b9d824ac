//! The job that finishes erasures, also after a crash or an outage. Every gateway runs it. It also
//! deletes the files and the compiled programs of withdrawn runs.
//!
//! **Invariant**: an erasure counts as finished only when its records, submissions, files, objects,
//! workspaces and compiled programs are all deleted.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use actors::compile_cache::CompiledProgramEraser;
use cluster::operating::erasures::announced_erasure_rounds;
use cluster::rules::presence::Role;
use judging::erasures::Erasure;
use store::{CleanupStep, ErasureStage};
use tokio::time::Instant;

use super::erasing::{COMMIT_TIME, Extent, FOLLOW_UPS};
use crate::Service;
use crate::commands::retrying;
use supervision::jobs::{Job, Next, PassError, Schedule};

const INTERVAL: Duration = Duration::from_millis(250);
/// A round empties the compile cache, and some clients withdraw every run.
const WITHDRAWAL_ROUND_INTERVAL: Duration = Duration::from_mins(10);

/// The erasures whose submissions are gone, each with the round that deletes its programs.
type Rounds = HashMap<String, (Erasure, i64)>;

/// Finishes erasures and withdrawals.
#[derive(Clone)]
pub struct ErasuresJob {
    service: Arc<Service>,
    programs: Arc<CompiledProgramEraser>,
    begun: Rounds,
    asked: Vec<String>,
    withdrawal_round_at: Instant,
}

impl ErasuresJob {
    pub fn new(service: Arc<Service>, programs: Arc<CompiledProgramEraser>) -> Self {
        Self {
            service,
            programs,
            begun: Rounds::new(),
            asked: Vec::new(),
            withdrawal_round_at: Instant::now(),
        }
    }
}

impl Job for ErasuresJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let erasures = self
            .service
            .advance_erasures(&self.programs, &mut self.begun, &mut self.asked)
            .await;
        let withdrawals = self
            .service
            .finish_withdrawals(&self.programs, &mut self.withdrawal_round_at)
            .await;
        erasures.and(withdrawals).map(|()| Next::Interval)
    }
}

impl Service {
    /// `asked` has the erasures of which the hosts of workspaces were told. The directory of
    /// workspaces repeats an order that has failed.
    async fn advance_erasures(
        &self,
        programs: &Arc<CompiledProgramEraser>,
        begun: &mut Rounds,
        asked: &mut Vec<String>,
    ) -> Result<(), PassError> {
        let store = &self.users.store;
        let records = &self.users.records;
        let unfinished = store.unfinished_erasures()?;
        let follow_ups = FOLLOW_UPS.all();
        if unfinished.is_empty() && records.all_with_prefix(&follow_ups)?.is_empty() {
            asked.clear();
            return Ok(());
        }
        self.access().wait_for_cluster_changes().await?;
        for (record_key, due) in records.all_with_prefix(&follow_ups)? {
            // In a cluster, the gateway that has the request goes first.
            if !self.is_replica() || self.now().since(due.at) > COMMIT_TIME {
                let key = &record_key[follow_ups.text.len()..];
                retrying(|| self.follow_up_erasure(key, Extent::UntilTime)).await?;
            }
        }
        if *asked != unfinished {
            self.workspaces()
                .directory()
                .delete_workspaces_of_erased_users()
                .await?;
            *asked = unfinished;
        }
        *begun = self.begin_rounds(programs, begun).await?;
        if !store.remove_erased_files().await? {
            return Ok(());
        }
        let reached = self.round_of_judgehosts();
        let mut steps = Vec::new();
        for (key, (erasure, round)) in &*begun {
            if *round <= reached
                && !self.has_workspaces(key, *erasure)
                && records.get(&FOLLOW_UPS.key([key]))?.is_none()
            {
                steps.push(CleanupStep::FinishErasure(key.clone(), *erasure));
            }
        }
        store.apply_cleanup(steps).await?;
        Ok(())
    }

    /// Deletes what withdrawn runs have left outside the database. `round_at` is the earliest time
    /// for the next round.
    async fn finish_withdrawals(
        &self,
        programs: &Arc<CompiledProgramEraser>,
        round_at: &mut Instant,
    ) -> Result<(), PassError> {
        let store = &self.users.store;
        if Instant::now() >= *round_at
            && let Some(last) = store.last_withdrawn_program()?
        {
            delete_programs(programs, self.next_round(programs)).await?;
            let step = CleanupStep::ForgetWithdrawnPrograms(last);
            store.apply_cleanup(vec![step]).await?;
            *round_at = Instant::now() + WITHDRAWAL_ROUND_INTERVAL;
        }
        if store.has_erased_files()? {
            self.access().wait_for_cluster_changes().await?;
            store.remove_erased_files().await?;
        }
        Ok(())
    }

    /// Starts one round for all erasures that have lost their last submission since the last call.
    async fn begin_rounds(
        &self,
        programs: &Arc<CompiledProgramEraser>,
        begun: &Rounds,
    ) -> Result<Rounds, PassError> {
        let store = &self.users.store;
        // A record is read before its stage, so that a later erasure never takes an earlier stage.
        let mut erasures = HashMap::new();
        for key in store.unfinished_erasures()? {
            erasures.extend(store.erasure(&key)?.map(|it| (key, it)));
        }
        let ready = store.erasures_in_stage(ErasureStage::Files)?;
        let next = self.next_round(programs);
        let mut all = Rounds::new();
        for (key, erasure) in ready.iter().filter_map(|key| erasures.remove_entry(key)) {
            let known = begun.get(&key).filter(|it| it.0 == erasure);
            all.insert(key, (erasure, known.map_or(next, |it| it.1)));
        }
        let due = all.values().map(|it| it.1).max().unwrap_or(0);
        delete_programs(programs, due).await?;
        Ok(all)
    }

    /// Returns a round that no member has completed.
    fn next_round(&self, programs: &CompiledProgramEraser) -> i64 {
        let members = self.users.members.iter();
        let highest = members
            .flat_map(|it| announced_erasure_rounds(it, Role::Gateway))
            .fold(programs.last_erasure_round(), i64::max);
        self.now().0.max(highest.saturating_add(1))
    }

    /// Returns the round that all live judgehosts have completed.
    fn round_of_judgehosts(&self) -> i64 {
        match &self.users.members {
            Some(members) if !members.is_discovery_complete() => 0,
            Some(members) => announced_erasure_rounds(members, Role::Judgehost)
                .into_iter()
                .fold(i64::MAX, i64::min),
            None => i64::MAX,
        }
    }

    fn has_workspaces(&self, key: &str, erasure: Erasure) -> bool {
        let left = self.workspaces().directory().filter_map_workspaces(|it| {
            let head = &it.head;
            let is_own = Erasure::key(&head.tenant, &head.user) == key;
            (is_own && erasure.covers_time(head.created_at)).then_some(head.id)
        });
        !left.is_empty()
    }
}

async fn delete_programs(
    programs: &Arc<CompiledProgramEraser>,
    round: i64,
) -> Result<(), PassError> {
    let deleted = programs.erase_for_round(round).await;
    deleted.map_err(|error| PassError::in_step("delete compiled programs", &error))
}
