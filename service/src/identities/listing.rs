//! Binds the problems that an edit adds to a contest, and finds them again.

use std::collections::BTreeMap;
use std::sync::Arc;

use contests::scoreboards::ScoreboardEvent;
use contests::{Contest, ContestBody, Phase};
use judging::codes::Code;
use judging::definitions::Visibility;
use judging::drafts::DraftError;
use judging::identities::ProblemBinding;
use judging::ids::{ContestId, ProblemId, SubmissionId, TenantId, Timestamp};
use judging::packages::ProblemPackage;
use judging::records::Aggregate;
use judging::tenants::OPERATOR_TENANT;
use store::records::Transaction;
use store::{Store, StoreError};

use crate::{Caller, Refusal, Role, Service};

/// What a request says about the problems of a contest, beyond their names.
pub(crate) struct Requested {
    /// Whether it has a list of problems.
    pub(crate) has_list: bool,
    /// The problems that it names with their owner, or whose packages it brings.
    pub(crate) exact: Vec<ProblemId>,
    /// Whether it may list problems that do not exist yet, as an import may.
    pub(crate) may_await: bool,
}

/// The time, id and problem of a submission.
pub(super) type Attempt = (Timestamp, SubmissionId, ProblemId);

impl Requested {
    pub(crate) fn by(body: &ContestBody, tenant: &str) -> Self {
        let exact = body.problems.iter().flatten().filter_map(|entry| {
            let id = ProblemId::from(entry.id.trim());
            let (owner, name) = id.split_tenant_and_name()?;
            [OPERATOR_TENANT, tenant]
                .contains(&owner)
                .then(|| ProblemId::of_tenant(owner, name))
        });
        Self {
            has_list: body.problems.is_some(),
            exact: exact.collect(),
            may_await: false,
        }
    }
}

impl Service {
    /// Returns the id of a contest's problem. For a deleted one, it is an id that no problem has.
    pub(crate) fn listed_problem(&self, contest: &Contest, name: &ProblemId) -> ProblemId {
        let library = &self.identities.library;
        let deleted = || {
            ProblemId(format!(
                "{}@deleted",
                library.problem_id_in_submissions(contest, name)
            ))
        };
        library
            .contest_problem_id_unless_deleted(contest, name)
            .unwrap_or_else(deleted)
    }

    /// Returns the package of a contest's problem, if the caller may see it and its files are here.
    pub(crate) fn listed_package(
        &self,
        caller: &Caller,
        contest: &Contest,
        name: &ProblemId,
    ) -> Option<Arc<ProblemPackage>> {
        self.package(
            caller,
            &self
                .identities
                .library
                .contest_problem_id_unless_deleted(contest, name)?,
        )
    }

    /// Binds the problems that are new in a contest, and makes the transaction conflict with their
    /// deletion. A clone has no `old`, and comes with the bindings of its original.
    pub(crate) fn bind_problems(
        &self,
        tx: &mut Transaction,
        caller: &Caller,
        (old, new): (Option<&Contest>, &mut Contest),
        requested: &Requested,
    ) -> Result<(), Refusal> {
        for index in 0..new.problems.len() {
            let name = new.problems[index].id.clone();
            let Some(id) = self.newly_listed((old, new), &name, requested) else {
                continue;
            };
            // A hidden problem must not take the place of a deleted one.
            let is_replacement = old.is_some_and(|it| it.has_problem(&name));
            if is_replacement && !requested.exact.contains(&id) && !self.is_released(caller, &id) {
                continue;
            }
            tx.add_read_dependency(Aggregate::problem(&id))?;
            tx.add_write_dependency(Aggregate::problem_usage_shard(&id, &new.tenant))?;
            if let Some(old) = old {
                self.check_has_no_history(old, &name, &id)?;
            }
            let binding = self.binding_of(new, &id)?;
            if binding.incarnation.is_none() && !requested.may_await {
                let message = format!("problems[{index}].id: there is no problem {id}");
                return Err(DraftError::new(Code::UnknownProblem, message).into());
            }
            new.problems[index].is_granted = caller.is_operator();
            if binding.incarnation.is_some() || requested.exact.contains(&id) {
                new.bindings.insert(name, binding);
            } else {
                new.bindings.remove(&name);
            }
        }
        Ok(())
    }

    /// Ends the loans that a finished contest could no longer get, if an edit lets it run again.
    pub(crate) fn renew_loans(&self, old: &Contest, new: &mut Contest) {
        let now = self.now();
        if old.phase(now) == Phase::Over && new.phase(now) != Phase::Over {
            for binding in new.bindings.values_mut() {
                // A contest that the owner has planned meanwhile must not prevent an extension.
                let is_public = self.shown_visibility(&binding.problem) == Visibility::Public;
                binding.lent =
                    binding.lent && is_public || self.is_offered_to(&old.tenant, &binding.problem);
            }
        }
    }

    /// Returns the binding to the problem that has this id now, or will get it next.
    pub(super) fn binding_of(
        &self,
        contest: &Contest,
        id: &ProblemId,
    ) -> Result<ProblemBinding, Refusal> {
        let exists = self.identities.library.active_version(id).is_some();
        let holder = self.identities.store.problem_id_holder(id)?;
        Ok(ProblemBinding {
            problem: id.clone(),
            incarnation: exists.then_some(holder.incarnation),
            lent: exists && self.is_offered_to(&contest.tenant, id),
        })
    }

    /// Whether another owner shows a problem to a tenant. One loan does not lead to the next.
    pub(super) fn is_offered_to(&self, tenant: &str, id: &ProblemId) -> bool {
        let admin = Caller::new(TenantId::named(tenant), "".into(), Role::Admin.into());
        self.owner_of(id) != tenant && self.is_released(&admin, id)
    }

    /// Returns the problem to which an edit binds a name, or `None` if the name keeps its meaning.
    fn newly_listed(
        &self,
        (old, new): (Option<&Contest>, &Contest),
        name: &ProblemId,
        requested: &Requested,
    ) -> Option<ProblemId> {
        let library = &self.identities.library;
        let exact = requested
            .exact
            .iter()
            .find(|it| it.name_seen_by_tenant(&new.tenant) == name.as_str())
            .cloned();
        let Some(old) = old else {
            return exact.or_else(|| library.contest_problem_id_unless_deleted(new, name));
        };
        let default = library.resolve_name_for_tenant(&new.tenant, name);
        if !old.has_problem(name) {
            return exact.or(Some(default));
        }
        match library.contest_problem_id_unless_deleted(old, name) {
            Some(current) => exact.filter(|it| *it != current),
            // Clients repeat the whole list to change a label. After the start, that must not
            // publish the next problem with a deleted one's id.
            None if requested.has_list && old.phase(self.now()) == Phase::Before => {
                exact.or(library.active_version(&default).map(|_| default))
            }
            None => exact,
        }
    }

    /// Fails if a contest has submissions to a different problem with this name. They would share
    /// a column of the scoreboard.
    fn check_has_no_history(
        &self,
        contest: &Contest,
        name: &ProblemId,
        id: &ProblemId,
    ) -> Result<(), Refusal> {
        let parts = &self.identities;
        let is_same = parts
            .library
            .contest_problem_id_unless_deleted(contest, name)
            .as_ref()
            == Some(id);
        if is_same || !last_attempts(&parts.store, &contest.id, &contest.tenant)?.contains_key(name)
        {
            return Ok(());
        }
        Err(Refusal::Conflict(format!(
            "the contest has submissions to a different problem {name}; give this one another id"
        )))
    }
}

/// Returns the last submission of a team for each name of a problem, even if only its result is
/// kept. Blocks.
pub(super) fn last_attempts(
    store: &Store,
    contest: &ContestId,
    tenant: &str,
) -> Result<BTreeMap<ProblemId, Attempt>, StoreError> {
    let mut all = Vec::new();
    for entry in store.contest_submission_summaries(contest)? {
        all.push((
            entry.team,
            (entry.received_at, entry.submission, entry.problem),
        ));
    }
    for change in store.scoreboard_changes_of_deleted_submissions(contest)? {
        if let ScoreboardEvent::Submitted {
            submission,
            team,
            problem,
            at,
            ..
        } = change
        {
            all.push((team, (at, submission, problem)));
        }
    }
    all.retain(|(team, _)| team.as_str() != contests::JURY_TEAM);
    all.sort_unstable_by_key(|(_, it)| (it.0, it.1));
    let mut last = BTreeMap::new();
    for (_, attempt) in all {
        last.insert(
            ProblemId::from(attempt.2.name_seen_by_tenant(tenant)),
            attempt,
        );
    }
    Ok(last)
}
