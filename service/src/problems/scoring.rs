//! Stores the scoring rules of the versions that no commit has described: those of configured
//! directories, and those in stores without rules.
//!
//! **Invariant**: every write stands for itself, and all gateways derive the same rules. The work
//! therefore needs no leader, and is simply repeated after a crash.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use actors::problems::{ScoringRuleWrites, UnknownVersionPolicy};
use judging::ids::{ContentHash, ProblemId};

use super::{ProblemError, blocking};
use crate::{Refusal, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The interval of checks for new versions.
const INTERVAL: Duration = Duration::from_secs(1);
/// The number of problems whose rules are written together.
const BATCH: usize = 64;

/// Stores the rules of each version that comes into use.
#[derive(Clone)]
pub struct ScoringRulesJob {
    service: Arc<Service>,
    /// The problems whose rules may be incomplete.
    due: BTreeSet<ProblemId>,
    seen: HashMap<ProblemId, ContentHash>,
    /// The last revision of the library in which all versions had passed their trial.
    settled_revision: Option<u64>,
}

impl ScoringRulesJob {
    pub fn new(service: Arc<Service>) -> Self {
        Self {
            service,
            due: BTreeSet::new(),
            seen: HashMap::new(),
            settled_revision: None,
        }
    }

    /// Returns false if a new version has not passed its trial yet.
    fn queue_new_versions(&mut self) -> bool {
        let library = &self.service.problems.library;
        let mut have_all_passed = true;
        for package in library.list() {
            if self.seen.get(&package.id) == Some(&package.hash) {
                continue;
            }
            if library.has_passed_trial(&package) {
                self.seen.insert(package.id.clone(), package.hash);
                self.due.insert(package.id.clone());
            } else {
                have_all_passed = false;
            }
        }
        have_all_passed
    }
}

impl Job for ScoringRulesJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let revision = Some(self.service.problems.library.list_revision());
        if revision != self.settled_revision && self.queue_new_versions() {
            self.settled_revision = revision;
        }
        self.service.store_due_rules(&mut self.due).await?;
        Ok(Next::Interval)
    }
}

impl Service {
    /// Makes the scores of a problem independent of its versions. Call it before the problem
    /// changes or loses a version. It usually writes nothing. For a version without stored rules,
    /// it may wait briefly for the files.
    pub(crate) async fn preserve_scores(&self, problem: &ProblemId) -> Result<(), Refusal> {
        self.repeat_while_arriving(|| async {
            let storing = self.store_rules(vec![problem.clone()], UnknownVersionPolicy::IsGone);
            if storing.await?.is_empty() {
                return Err(ProblemError::Arriving.into());
            }
            Ok(())
        })
        .await
    }

    /// Covers the problems that are gone. [`ScoringRulesJob`] completes the others when their
    /// files have arrived.
    pub(crate) async fn store_rules_of_submitted_problems(&self) -> Result<(), Refusal> {
        let submitted = self.blocking(store::Store::submitted_problems).await?;
        self.store_due_rules(&mut BTreeSet::from_iter(submitted))
            .await
    }

    /// Removes the problems from `due` whose rules are complete.
    async fn store_due_rules(&self, due: &mut BTreeSet<ProblemId>) -> Result<(), Refusal> {
        if due.is_empty() {
            return Ok(());
        }
        // A gateway that is behind would take a new version for one that is gone.
        self.problems.records.catch_up().await?;
        let all = Vec::from_iter(due.iter().cloned());
        for batch in all.chunks(BATCH) {
            for problem in self
                .store_rules(batch.to_vec(), UnknownVersionPolicy::IsGoneIfReplaced)
                .await?
            {
                due.remove(&problem);
            }
        }
        Ok(())
    }

    /// Returns the problems that wait for no more files.
    async fn store_rules(
        &self,
        problems: Vec<ProblemId>,
        unknown: UnknownVersionPolicy,
    ) -> Result<Vec<ProblemId>, Refusal> {
        let library = self.problems.library.clone();
        let records = self.problems.records.clone();
        let (writes, complete) = blocking(move || {
            let mut writes = ScoringRuleWrites::default();
            let mut complete = Vec::new();
            for problem in problems {
                if library.add_missing_scoring_rules(&records, &problem, unknown, &mut writes)? {
                    complete.push(problem);
                }
            }
            Ok((writes, complete))
        })
        .await?;
        for step in writes.steps.into_iter().filter(|it| !it.is_empty()) {
            self.problems.records.write_all(step).await?;
            self.problems
                .records
                .store()
                .faults()
                .crash_point("migration.rules");
        }
        Ok(complete)
    }
}
