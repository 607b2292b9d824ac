//! Knows which configured directories have passed the trial of an upload. The result is a record
//! under the package's hash, so it outlasts a restart and counts at every gateway.
//!
//! **Invariant**: a directory judges nothing before it has passed. The one exception is a package
//! that a running contest had before an upgrade, which goes on unchanged until the contest ends.

use std::collections::BTreeSet;
use std::sync::Arc;

use judging::ids::{ProblemId, Timestamp};
use judging::packages::{Originals, ProblemPackage};
use judging::records::{PROBLEM, RecordType, Write};
use judging::submissions::Submission;
use parking_lot::Mutex;
use sandboxes::sandbox::format_error_chain;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::directories::Directory;
use super::{BrokenPackage, ProblemLibrary};
use crate::contests::Contests;
use crate::judge::preflight::{self, Unjudgeable};

/// No problem's id has a slash.
const TRIALS: RecordType<TrialOutcome, 2> = RecordType::new(PROBLEM, "~trial/{problem}/{hash}");
/// The codes of failed trials. The first stands for any other.
const FAILURE_CODES: [&str; 4] = [
    "package_rule",
    "package_no_time_limit",
    "package_program",
    UNSUPPORTED,
];
/// The code of a trial that no machine could run.
const UNSUPPORTED: &str = "package_unsupported";

/// Whether a version may judge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum TrialState {
    /// It may.
    #[default]
    Passed,
    /// Its submissions must wait.
    Pending,
    /// It never will, for this reason.
    Failed(String),
}

/// The result of a directory's trial.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "result", rename_all = "camelCase")]
pub enum TrialOutcome {
    /// The package may judge.
    Passed,
    /// It may judge with its original test data, because the conversion breaks a solution.
    PassedUnconverted,
    /// An upload of it would be refused.
    Failed {
        /// The code of the refusal.
        code: String,
        /// The cause and the remedy.
        message: String,
    },
}

impl TrialOutcome {
    /// Returns whether it says something about the package, and not only about today's machines.
    #[must_use]
    pub fn is_lasting(&self) -> bool {
        !matches!(self, Self::Failed { code, .. } if code == UNSUPPORTED)
    }

    /// Returns the write that stores it.
    #[must_use]
    pub fn to_write(&self, package: &ProblemPackage) -> Write {
        TRIALS.key([&package.id, &package.hash]).to_write(self)
    }
}

impl From<Unjudgeable> for TrialOutcome {
    fn from(Unjudgeable { code, message }: Unjudgeable) -> Self {
        let code = code.to_owned();
        Self::Failed { code, message }
    }
}

/// The trials for which submissions wait.
#[derive(Default)]
pub(super) struct TrialRequests {
    problems: Mutex<BTreeSet<ProblemId>>,
    added: Notify,
    /// Notified when a trial ends.
    queues: Mutex<Vec<Arc<Notify>>>,
}

impl ProblemLibrary {
    /// Keeps the configured directories from judging until they have passed their trials. A server
    /// calls it once, when it can read its records. Blocks.
    pub fn require_trials(&self, contests: &Contests, now: Timestamp) {
        let directories = Vec::from_iter(self.contents().directories.keys().cloned());
        for id in directories {
            let gated = self.with_directory(&id, |directory| directory.gated.clone());
            if let Some(package) = gated.flatten() {
                self.require_trial(&package);
            }
            if is_in_running_contest(contests, &id, now) && !self.is_uploaded(&id) {
                self.keep_for_contest(&id);
            }
        }
    }

    /// Says whether the version that would judge a submission may do so.
    #[must_use]
    pub fn trial_state(&self, submission: &Submission) -> TrialState {
        let id = &submission.problem;
        let Some((package, state)) = self.unproven_directory(id) else {
            return TrialState::Passed;
        };
        match self.version_for(submission) {
            Some(hash) if package.is_none_or(|package| package.hash != hash) => TrialState::Passed,
            _ => state,
        }
    }

    /// Whether a version is known to judge rightly. Every uploaded one is.
    #[must_use]
    pub fn has_passed_trial(&self, package: &ProblemPackage) -> bool {
        let unproven = self.unproven_directory(&package.id);
        let unproven = unproven.and_then(|(package, _)| package);
        unproven.is_none_or(|unproven| unproven.hash != package.hash)
    }

    /// Whether a problem has a directory whose trial has not ended.
    #[must_use]
    pub fn is_trial_pending(&self, id: &ProblemId) -> bool {
        matches!(self.unproven_directory(id), Some((_, TrialState::Pending)))
    }

    /// Lets the trial of a problem's directory go first. Returns whether it is still pending.
    pub fn request_trial(&self, id: &ProblemId) -> bool {
        let is_pending = self.is_trial_pending(id);
        let requests = &self.shared.trial_requests;
        if is_pending && requests.problems.lock().insert(id.clone()) {
            requests.added.notify_one();
        }
        is_pending
    }

    /// Returns the packages whose pending trials were requested.
    #[must_use]
    pub fn requested_trials(&self) -> Vec<Arc<ProblemPackage>> {
        let requested = self.shared.trial_requests.problems.lock().clone();
        let pending = requested
            .iter()
            .filter_map(|id| match self.unproven_directory(id)? {
                (package, TrialState::Pending) => package,
                _ => None,
            });
        pending.collect()
    }

    /// Returns when a trial is requested, or was requested since the last call.
    pub async fn wait_for_trial_request(&self) {
        self.shared.trial_requests.added.notified().await;
    }

    /// Notifies `wake` whenever a trial has ended.
    pub fn notify_on_trial_end(&self, wake: Arc<Notify>) {
        self.shared.trial_requests.queues.lock().push(wake);
    }

    /// Returns the packages that this process has still to try.
    #[must_use]
    pub fn due_trials(&self) -> Vec<Arc<ProblemPackage>> {
        let contents = self.contents();
        let all = contents.directories.values();
        let due = all.filter(|directory| directory.is_due);
        due.filter_map(|directory| directory.gated.clone())
            .collect()
    }

    /// Whether this process has still to try a problem's directory.
    #[must_use]
    pub fn is_trial_due(&self, id: &ProblemId) -> bool {
        self.with_directory(id, |directory| directory.is_due) == Some(true)
    }

    /// Returns the stored result of a package's trial. An unreadable one only repeats the trial.
    #[must_use]
    pub fn stored_trial(&self, package: &ProblemPackage) -> Option<TrialOutcome> {
        let key = TRIALS.key([&package.id, &package.hash]);
        self.shared.records.get()?.get(&key).ok()?
    }

    /// Applies the result of a trial to the directory that `package` was made of. Blocks.
    pub fn end_trial(&self, package: &ProblemPackage, outcome: &TrialOutcome) {
        let id = &package.id;
        let mut is_due = !outcome.is_lasting();
        let mut unconverted = None;
        let failure = match outcome {
            TrialOutcome::Passed => None,
            TrialOutcome::PassedUnconverted => match self.unconverted(package) {
                Ok(package) => {
                    unconverted = Some(Arc::new(package));
                    None
                }
                Err(error) => {
                    is_due = true;
                    Some((error.code(), format_error_chain(&error)))
                }
            },
            TrialOutcome::Failed { code, message } => {
                let known = FAILURE_CODES.into_iter().find(|known| known == code);
                Some((known.unwrap_or(FAILURE_CODES[0]), message.clone()))
            }
        };
        let mut contents = self.shared.packages.write();
        let Some(directory) = contents.directories.get_mut(id) else {
            return;
        };
        // Of two concurrent trials, the one that has passed counts.
        if directory.trial == TrialState::Passed {
            return;
        }
        let before = std::mem::take(&mut directory.trial);
        if let Some((_, message)) = &failure {
            directory.trial = TrialState::Failed(message.clone());
        }
        let has_changed = directory.trial != before;
        directory.unconverted = unconverted;
        directory.is_due = is_due;
        let root = directory.root.clone();
        if matches!(before, TrialState::Failed(_)) {
            contents.broken.retain(|broken| broken.root != root);
        }
        if let Some((code, message)) = failure {
            if has_changed {
                tracing::warn!(root = %root.display(), code, "{message}");
            }
            contents.broken.push(BrokenPackage {
                root,
                code,
                message,
            });
        }
        contents.offer_directory(id);
        drop(contents);
        self.announce_end_of_trial(id);
    }

    /// Lets the gate and the trial apply to the directories whose contests have ended.
    pub fn release_problems_of_ended_contests(&self, contests: &Contests, now: Timestamp) {
        let kept = self.contents().kept_for_contests.clone();
        for id in kept {
            if is_in_running_contest(contests, &id, now) {
                continue;
            }
            let mut contents = self.shared.packages.write();
            contents.kept_for_contests.remove(&id);
            if let Some(directory) = contents.directories.get_mut(&id) {
                directory.for_contest = None;
            }
            contents.offer_directory(&id);
        }
    }

    fn require_trial(&self, package: &ProblemPackage) {
        let refusal = preflight::check_without_sandbox(package).err();
        let needs_sandbox = || {
            preflight::needs_preflight(self, package) || Originals::beside(&package.root).exist()
        };
        if refusal.is_none() && !needs_sandbox() {
            return;
        }
        self.change_directory(&package.id, |directory| {
            directory.trial = TrialState::Pending;
            directory.is_due = true;
        });
        if let Some(refusal) = refusal {
            return self.end_trial(package, &refusal.into());
        }
        let Some(outcome) = self.stored_trial(package) else {
            return;
        };
        self.end_trial(package, &outcome);
        // The operator may have installed what its programs lacked.
        if matches!(outcome, TrialOutcome::Failed { .. }) {
            self.change_directory(&package.id, |directory| directory.is_due = true);
        }
    }

    /// Goes on serving what a release without this gate or this trial has served. The store has
    /// the scoring rules of those packages, and of no other that has not passed.
    fn keep_for_contest(&self, id: &ProblemId) {
        let was_served = |package: &Arc<ProblemPackage>| self.has_scoring_rules(id, package.hash);
        let forms = self.with_directory(id, |directory| {
            let passed = directory.package();
            let passed = passed.filter(|_| directory.trial == TrialState::Passed);
            let all = directory.gated.iter().chain(&directory.earlier);
            (passed, Vec::from_iter(all.cloned()))
        });
        let (passed, all) = forms.unwrap_or_default();
        if passed.as_ref().is_some_and(was_served) {
            return;
        }
        let Some(package) = all.into_iter().find(was_served) else {
            return;
        };
        tracing::warn!(problem = %id, "its directory is served as before until its contest ends; see gavel lint");
        self.change_directory(id, |directory| directory.for_contest = Some(package));
        let mut contents = self.shared.packages.write();
        contents.kept_for_contests.insert(id.clone());
        contents.offer_directory(id);
    }

    /// Returns the package and the state of a directory that may not judge. An upload of the same
    /// package has had its own trial.
    fn unproven_directory(
        &self,
        id: &ProblemId,
    ) -> Option<(Option<Arc<ProblemPackage>>, TrialState)> {
        let (package, state) = self.with_directory(id, |directory| {
            let may_judge =
                directory.trial == TrialState::Passed || directory.for_contest.is_some();
            (!may_judge).then(|| (directory.gated.clone(), directory.trial.clone()))
        })??;
        let is_uploaded = package.as_ref().is_some_and(|package| {
            self.with_inventory(|known| known.has_version(id, package.hash))
        });
        (!is_uploaded).then_some((package, state))
    }

    fn announce_end_of_trial(&self, id: &ProblemId) {
        let requests = &self.shared.trial_requests;
        requests.problems.lock().remove(id);
        for queue in requests.queues.lock().iter() {
            queue.notify_one();
        }
        self.shared.changed.send_replace(());
    }

    /// `read` must not use the library.
    fn with_directory<T>(&self, id: &ProblemId, read: impl FnOnce(&Directory) -> T) -> Option<T> {
        self.contents().directories.get(id).map(read)
    }

    fn change_directory(&self, id: &ProblemId, change: impl FnOnce(&mut Directory)) {
        if let Some(directory) = self.shared.packages.write().directories.get_mut(id) {
            change(directory);
        }
    }
}

fn is_in_running_contest(contests: &Contests, id: &ProblemId, now: Timestamp) -> bool {
    let mut listing = contests.with_problem_name(id);
    listing.any(|contest| contest.is_open(now) && contest.has_problem(id))
}

#[cfg(test)]
#[path = "trials_tests.rs"]
mod tests;
