//! Binds the references that have only a name: those of contest files, and those in stores without
//! identities.
//!
//! Each problem and each contest takes one commit, so interrupted work simply continues. No name
//! changes its meaning before it has finished. Gateways that do it at the same time therefore read
//! the same state, and the second one finds nothing to do.

use std::collections::BTreeMap;

use actors::problems::VersionState;
use contests::records::PROBLEM_BINDING_RECORDS;
use contests::{Contest, Phase};
use judging::definitions::Visibility;
use judging::identities::{NameHolder, PROBLEM_ID_HOLDER_RECORDS, ProblemBinding};
use judging::ids::{ContestId, ProblemId, SubmissionId, Timestamp};
use judging::records::Aggregate;
use store::records::without_hook;
use store::{Migration, SubmissionFilter};

use super::listing::{Attempt, last_attempts};
use crate::commands::retrying;
use crate::operations::audit::{self, Subject};
use crate::{Caller, Refusal, Service};

/// Submissions per read of the store.
const PAGE: usize = 200;

impl Service {
    /// Binds the contests that this process has found at its start. Call it before a transaction
    /// that creates or deletes a problem, or creates a contest.
    pub async fn prepare_identities(&self) -> Result<(), Refusal> {
        let bind = || without_hook(Box::pin(self.bind_contests()));
        self.identities.bound.get_or_try_init(bind).await?;
        Ok(())
    }

    async fn bind_contests(&self) -> Result<(), Refusal> {
        self.migrate_through(Migration::ProblemIdentities).await?;
        self.access().wait_for_cluster_changes().await?;
        let all = self.identities.registry.current();
        let ids = Vec::from_iter(all.by_id.keys().chain(all.withheld.keys()).cloned());
        for id in &ids {
            retrying(|| self.bind_contest(id)).await?;
        }
        Ok(())
    }

    /// Gives each id that has a deleted version a record of its holder.
    pub(crate) async fn record_reused_problem_ids(&self) -> Result<(), Refusal> {
        let parts = &self.identities;
        let mut ids = parts.library.with_inventory(|all| {
            let deleted = all
                .entries()
                .filter(|it| it.mark.fate == VersionState::Deleted);
            Vec::from_iter(deleted.map(|it| it.problem))
        });
        ids.dedup();
        let mut deletions = BTreeMap::new();
        for id in &ids {
            if parts
                .records
                .get(&PROBLEM_ID_HOLDER_RECORDS.key([id]))?
                .is_some()
            {
                continue;
            }
            let owner = self.owner_of(id);
            if !deletions.contains_key(owner) {
                deletions.insert(owner, self.last_actions(owner, "problem.delete").await?);
            }
            let deleted_at = deletions[owner]
                .get(&format!("{} all versions", id.name_seen_by_tenant(owner)))
                .copied();
            retrying(|| self.migrate_problem(id, deleted_at)).await?;
        }
        Ok(())
    }

    /// Records whether an id has passed on. `deleted_at` is when all its versions were deleted.
    async fn migrate_problem(
        &self,
        id: &ProblemId,
        deleted_at: Option<Timestamp>,
    ) -> Result<(), Refusal> {
        let parts = &self.identities;
        let key = PROBLEM_ID_HOLDER_RECORDS.key([id]);
        let mut tx = parts.records.begin([Aggregate::problem(id)]).await?;
        if parts.records.get(&key)?.is_some() {
            return Ok(());
        }
        let mut holder = NameHolder::default();
        if parts.library.active_version(id).is_none() {
            holder = holder.successor(self.now());
        } else if let Some(at) =
            deleted_at.filter(|_| !parts.library.is_in_configured_directory(id))
            && !self.was_uploaded_again(id, at).await?
        {
            tracing::warn!(problem = %id, "earlier submissions with this id were for a deleted problem");
            holder = NameHolder {
                migrated: true,
                ..holder.successor(at)
            };
        }
        tx.set(&key, &holder);
        tx.commit().await?;
        parts.store.faults().crash_point("migration.identity");
        Ok(())
    }

    /// Whether the last submission before a problem's deletion was judged with a version that it
    /// has today.
    async fn was_uploaded_again(
        &self,
        id: &ProblemId,
        deleted_at: Timestamp,
    ) -> Result<bool, Refusal> {
        let filter = SubmissionFilter {
            problem: Some(id.clone()),
            ..SubmissionFilter::default()
        };
        let last = self.blocking(move |store| {
            let mut before = None;
            loop {
                let page = store.list_submissions(&filter, before, PAGE)?;
                let found = page
                    .items
                    .iter()
                    .find(|it| it.submission.received_at < deleted_at);
                before = page.next;
                if found.is_some() || before.is_none() {
                    return Ok(found.map(|it| it.submission.id));
                }
            }
        });
        last.await?
            .map_or(Ok(false), |it| self.has_version_of(id, it))
    }

    fn has_version_of(&self, id: &ProblemId, submission: SubmissionId) -> Result<bool, Refusal> {
        let used = self
            .identities
            .store
            .submission_head(submission)?
            .and_then(|it| it.result?.package);
        Ok(used.is_some_and(|hash| {
            self.identities
                .library
                .with_inventory(|it| it.has_version(id, hash))
        }))
    }

    async fn bind_contest(&self, id: &ContestId) -> Result<(), Refusal> {
        let parts = &self.identities;
        let mut tx = parts.records.begin([Aggregate::contest(id)]).await?;
        let all = parts.registry.current();
        let Some(contest) = all.get(id).or(all.withheld.get(id)) else {
            return Ok(());
        };
        let mut names = Vec::from_iter(contest.problems.iter().map(|it| it.id.clone()));
        if names.iter().all(|it| contest.bindings.contains_key(it)) {
            return Ok(());
        }
        let key = id.clone();
        let tenant = contest.tenant.clone();
        let attempts = self
            .blocking(move |store| last_attempts(store, &key, &tenant))
            .await?;
        names.extend(
            attempts
                .keys()
                .filter(|it| !contest.has_problem(it))
                .cloned(),
        );
        for name in names
            .iter()
            .filter(|it| !contest.bindings.contains_key(*it))
        {
            let today = self.binding_of(
                contest,
                &parts.library.resolve_name_for_tenant(&contest.tenant, name),
            )?;
            let judged = attempts
                .get(name)
                .map(|it| self.judged_against(contest, it))
                .transpose()?;
            let differs = |it: &&ProblemBinding| {
                today.incarnation.is_some()
                    && (&it.problem, it.incarnation) != (&today.problem, today.incarnation)
            };
            let binding = self.choose(contest, &today, judged.as_ref());
            if let Some(judged) = judged.as_ref().filter(differs) {
                let [judged_against, meant_today, bound_to] =
                    [judged, &today, &binding].map(|it| self.describe_binding(it));
                let detail = format!(
                    "{name} was judged against {judged_against}, means {meant_today} today, and is bound to {bound_to}"
                );
                tracing::warn!(contest = %id, detail, "the name of a problem has changed its meaning");
                audit::add(
                    &mut tx,
                    &Caller::local_operator("server"),
                    Subject::Contest(id),
                    "problem.bind",
                    &detail,
                );
            }
            if binding.incarnation.is_some() {
                tx.set(&PROBLEM_BINDING_RECORDS.key([id, name]), &binding);
            }
        }
        tx.commit().await?;
        parts.store.faults().crash_point("migration.identity");
        Ok(())
    }

    /// Returns the problem against which a submission was judged.
    fn judged_against(
        &self,
        contest: &Contest,
        (at, submission, id): &Attempt,
    ) -> Result<ProblemBinding, Refusal> {
        let store = &self.identities.store;
        let holder = store.problem_id_holder(id)?;
        let today = self.binding_of(contest, id)?;
        let own = store
            .submission_head(*submission)?
            .map_or(0, |it| it.submission.extras.incarnations.problem);
        Ok(ProblemBinding {
            incarnation: Some(if holder.matches_incarnation(own, *at) {
                holder.incarnation
            } else {
                own
            }),
            // A later contest may be hiding the problem from this one.
            lent: today.lent
                || self.owner_of(id) != contest.tenant
                    && self.shown_visibility(id) == Visibility::Public,
            ..today
        })
    }

    /// Prefers what the submissions were judged against, unless that would stop a contest.
    fn choose(
        &self,
        contest: &Contest,
        today: &ProblemBinding,
        judged: Option<&ProblemBinding>,
    ) -> ProblemBinding {
        let is_over = contest.phase(self.now()) == Phase::Over;
        match judged {
            Some(judged) if is_over || !self.is_deleted(judged) => judged.clone(),
            None if is_over && today.incarnation.is_none() => {
                // The problem was deleted, unless it has yet to be uploaded.
                let own = ProblemId::of_tenant(&contest.tenant, today.problem.as_str());
                let first = |problem| ProblemBinding {
                    problem,
                    incarnation: Some(0),
                    lent: false,
                };
                let mut both = [own, today.problem.clone()].into_iter().map(first);
                both.find(|it| self.is_deleted(it))
                    .unwrap_or_else(|| today.clone())
            }
            _ => today.clone(),
        }
    }

    fn is_deleted(&self, binding: &ProblemBinding) -> bool {
        binding.incarnation
            != Some(
                self.identities
                    .library
                    .holder_of_id(&binding.problem)
                    .incarnation,
            )
    }

    fn describe_binding(&self, binding: &ProblemBinding) -> String {
        let suffix = if self.is_deleted(binding) {
            "@deleted"
        } else {
            ""
        };
        self.absolute_id(&binding.problem) + suffix
    }
}
