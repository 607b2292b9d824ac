//! Says which problem a name means: to a tenant, in a contest and in a submission.
//!
//! To a tenant, a name means its own problem if it has one, and otherwise the operator's.
//! `TENANT~NAME` means the same problem to everyone, and so does `operator~NAME`. Contests and
//! submissions keep the meaning that the name had when they first used it.

use std::cell::LazyCell;
use std::sync::Arc;

use contests::Contest;
use judging::identities::NameHolder;
use judging::ids::ProblemId;
use judging::submissions::Submission;
use judging::tenants::OPERATOR_TENANT;

use super::ProblemLibrary;
use crate::contests::Contests;

impl ProblemLibrary {
    /// Returns the id of the problem that a tenant means by a name now.
    #[must_use]
    pub fn resolve_name_for_tenant(&self, tenant: &str, name: &ProblemId) -> ProblemId {
        match name.split_tenant_and_name() {
            Some((OPERATOR_TENANT, name)) => name.into(),
            None if tenant != OPERATOR_TENANT => {
                let own = ProblemId::of_tenant(tenant, name.as_str());
                let exists = self.is_uploaded(&own);
                if exists { own } else { name.clone() }
            }
            _ => name.clone(),
        }
    }

    /// Returns the id that the submissions to a contest's problem have. A different problem may
    /// have that id now, so use [`ProblemLibrary::contest_problem_id_unless_deleted`] to find a
    /// package.
    #[must_use]
    pub fn problem_id_in_submissions(&self, contest: &Contest, name: &ProblemId) -> ProblemId {
        match contest.bindings.get(name) {
            Some(binding) => binding.problem.clone(),
            None => self.resolve_name_for_tenant(&contest.tenant, name),
        }
    }

    /// Returns the id of a contest's problem, unless that problem was deleted.
    #[must_use]
    pub fn contest_problem_id_unless_deleted(
        &self,
        contest: &Contest,
        name: &ProblemId,
    ) -> Option<ProblemId> {
        let id = self.problem_id_in_submissions(contest, name);
        let bound = contest.bindings.get(name).and_then(|it| it.incarnation);
        bound
            .is_none_or(|it| it == self.holder_of_id(&id).incarnation)
            .then_some(id)
    }

    /// Returns the contests of all tenants that list the problem that has this id now.
    #[must_use]
    pub fn contests_with_problem(&self, all: &Contests, id: &ProblemId) -> Vec<Arc<Contest>> {
        let holder = LazyCell::new(|| self.holder_of_id(id));
        let lists = |contest: &&Arc<Contest>| {
            contest.problem_entry(id).is_some_and(|listed| {
                let bound = contest
                    .bindings
                    .get(&listed.id)
                    .and_then(|it| it.incarnation);
                self.problem_id_in_submissions(contest, &listed.id) == *id
                    && bound.is_none_or(|it| it == holder.incarnation)
            })
        };
        all.with_problem_name(id).filter(lists).cloned().collect()
    }

    /// Whether a submission is for the problem that has its id now, and not for a deleted one.
    #[must_use]
    pub fn is_for_current_problem_with_id(&self, submission: &Submission) -> bool {
        let incarnation = submission.extras.incarnations.problem;
        // A judgehost has no records. Its gateway has checked the submission.
        self.shared.records.get().is_none()
            || self
                .holder_of_id(&submission.problem)
                .matches_incarnation(incarnation, submission.received_at)
    }

    /// Whether a configured directory has this problem, which then outlives its uploaded versions.
    #[must_use]
    pub fn is_in_configured_directory(&self, id: &ProblemId) -> bool {
        self.is_served_from_configured_directory(id) || self.contents().covered.contains_key(id)
    }

    /// Returns the holder of an id. While the store is restarting, it is the last known one.
    #[must_use]
    pub fn holder_of_id(&self, id: &ProblemId) -> NameHolder {
        let stored = self
            .shared
            .records
            .get()
            .and_then(|it| it.store().problem_id_holder(id).ok());
        let mut known = self.shared.holders.lock();
        match stored {
            Some(holder) if holder == NameHolder::default() => known.remove(id),
            Some(holder) => known.insert(id.clone(), holder),
            None => return known.get(id).copied().unwrap_or_default(),
        };
        stored.unwrap_or_default()
    }
}
