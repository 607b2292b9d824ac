//! Resolves the names of problems, and decides who sees and manages them.
//!
//! A name means the tenant's own problem if it has one with that name, and otherwise the
//! operator's. `TENANT~NAME` means the same problem to everyone, and so does `operator~NAME`.

use std::sync::Arc;

use judging::audiences::Audience;
use judging::contests::Contest;
use judging::definitions::Visibility;
use judging::ids::{ContestId, ProblemId};
use judging::packages::ProblemPackage;
use judging::records::PROBLEM;
use judging::submissions::Submission;
use judging::tenants::OPERATOR;
use serde::{Deserialize, Serialize};

use crate::views::times;
use crate::{Caller, Refusal, Role, Scope, Service};

/// The record of a problem. A tenant's problem gets one before its first version, and keeps it
/// after its deletion.
#[derive(Serialize, Deserialize)]
struct ProblemRecord {
    visibility: Visibility,
}

impl Service {
    /// Returns a problem if it is visible to the caller.
    pub fn problem(
        &self,
        caller: &Caller,
        name: &ProblemId,
    ) -> Result<Arc<ProblemPackage>, Refusal> {
        caller.needs(Scope::Read)?;
        let package = self.package(caller, &self.resolve(caller, name));
        package.ok_or(Refusal::NoProblem)
    }

    /// Returns a problem if the caller manages it and has `scope`.
    pub fn managed_problem(
        &self,
        caller: &Caller,
        name: &ProblemId,
        scope: Scope,
    ) -> Result<Arc<ProblemPackage>, Refusal> {
        if !caller.is_operator() {
            caller.needs(Scope::Upload)?;
        }
        caller.needs(scope)?;
        let id = self.resolve(caller, name);
        let package = self.package(caller, &id).ok_or(Refusal::NoProblem)?;
        if !self.manages(caller, self.owner_of(&id)) {
            return Err(caller.may_not("manage the problem of another owner"));
        }
        Ok(package)
    }

    /// Returns the id of the problem that the caller means by a name.
    pub(crate) fn resolve(&self, caller: &Caller, name: &ProblemId) -> ProblemId {
        self.resolve_for(caller.tenant.owner(), name)
    }

    /// Returns the id of the problem that a tenant means by a name.
    pub(crate) fn resolve_for(&self, tenant: &str, name: &ProblemId) -> ProblemId {
        let problems = &self.parts.problems;
        match name.split() {
            Some((OPERATOR, name)) => name.into(),
            None if tenant != OPERATOR => {
                let own = ProblemId::of_tenant(tenant, name.as_str());
                let exists = problems.is_uploaded(&own) || problems.expects(&own);
                if exists { own } else { name.clone() }
            }
            _ => name.clone(),
        }
    }

    /// Returns the tenant whose names apply to a request that may name a contest.
    pub(crate) fn namespace<'a>(
        &'a self,
        caller: &'a Caller,
        contest: Option<&ContestId>,
    ) -> &'a str {
        let contest = contest.and_then(|id| self.parts.contests.by_id.get(id));
        let contest = contest.filter(|contest| caller.watches(contest));
        contest.map_or(caller.tenant.owner(), |contest| &contest.tenant)
    }

    /// Resolves the problem of a list filter, which may have been deleted since.
    pub(crate) fn filtered_problem(
        &self,
        caller: &Caller,
        contest: Option<&ContestId>,
        name: &ProblemId,
    ) -> ProblemId {
        let tenant = self.namespace(caller, contest);
        let (id, own) = (
            self.resolve_for(tenant, name),
            ProblemId::of_tenant(tenant, name.as_str()),
        );
        let is_deleted = self.parts.problems.get(&id).is_none() && name.split().is_none();
        if is_deleted && self.decided_visibility(&own).is_some() {
            own
        } else {
            id
        }
    }

    /// Returns the id that means this problem to every tenant.
    pub(crate) fn absolute_id(&self, id: &ProblemId) -> String {
        match self.owner_of(id) {
            OPERATOR => format!("{OPERATOR}~{id}"),
            _ => id.to_string(),
        }
    }

    /// Returns the shortest id that means this problem to the caller.
    pub fn id_for(&self, caller: &Caller, id: &ProblemId) -> String {
        let short = ProblemId::from(id.name_for(caller.tenant.owner()));
        if self.resolve(caller, &short) == *id {
            short.0
        } else {
            self.absolute_id(id)
        }
    }

    /// Returns the name of the tenant that owns a problem.
    pub(crate) fn owner_of<'a>(&self, id: &'a ProblemId) -> &'a str {
        let problems = &self.parts.problems;
        // The name of a configured directory may have the form of a tenant's id.
        let is_configured = || !problems.is_uploaded(id) && problems.get(id).is_some();
        id.split()
            .filter(|_| !is_configured())
            .map_or(OPERATOR, |(owner, _)| owner)
    }

    /// Returns the contests that list a problem. A contest file counts as the owner's permission.
    pub(crate) fn contests_with<'a>(
        &'a self,
        problem: &'a ProblemId,
    ) -> impl Iterator<Item = &'a Contest> {
        let all = self.parts.contests.by_id.values().map(AsRef::as_ref);
        all.filter(move |contest: &&Contest| {
            let name = || problem.name_for(&contest.tenant).into();
            contest.lists(problem) && self.resolve_for(&contest.tenant, &name()) == *problem
        })
    }

    /// Whether the caller may change the problems of an owner, given the scope `upload`.
    pub(super) fn manages(&self, caller: &Caller, owner: &str) -> bool {
        caller.is_operator() || (owner != OPERATOR && is_staff_of_owner(caller, owner))
    }

    /// Returns the visibility that was decided. Without one, a tenant's problem is private, and one
    /// of the operator's is public unless a contest hides it.
    pub(super) fn decided_visibility(&self, id: &ProblemId) -> Option<Visibility> {
        match self
            .parts
            .records
            .get::<ProblemRecord>(PROBLEM, id.as_str())
        {
            Ok(record) => record.map(|it| it.visibility),
            Err(_) => Some(Visibility::Private),
        }
    }

    pub(super) async fn set_visibility(
        &self,
        id: &ProblemId,
        visibility: Visibility,
    ) -> Result<(), Refusal> {
        if self.decided_visibility(id) != Some(visibility) {
            let record = ProblemRecord { visibility };
            self.parts
                .records
                .set(PROBLEM, id.as_str(), &record)
                .await?;
        }
        Ok(())
    }

    /// Whether the caller may read a problem and submit to it.
    pub(crate) fn shows(&self, caller: &Caller, id: &ProblemId) -> bool {
        if caller.is_operator() {
            return true;
        }
        let (owner, now, anonymous_too) =
            (self.owner_of(id), times::now(), self.parts.public_problems);
        let visibility = match self.decided_visibility(id) {
            None if owner == OPERATOR => {
                return caller.knows_problem(self.contests_with(id), anonymous_too, now);
            }
            decided => decided.unwrap_or(Visibility::Private),
        };
        if self.is_problem_staff(caller, id) {
            return true;
        }
        let contests = || self.contests_with(id);
        if contests().any(|it| now < it.start) {
            return false;
        }
        if contests().any(|it| it.is_open(now)) {
            return contests().any(|it| it.is_open(now) && caller.watches(it));
        }
        let is_decided = match visibility {
            Visibility::Private => false,
            Visibility::Tenant => caller.is_of(owner),
            Visibility::Public => caller.rights.role != Role::Public || anonymous_too,
        };
        is_decided || contests().any(|it| caller.watches(it))
    }

    /// Whether the caller may see the secrets of a problem.
    pub(crate) fn is_problem_staff(&self, caller: &Caller, id: &ProblemId) -> bool {
        is_staff_of_owner(caller, self.owner_of(id))
            || self.contests_with(id).any(|it| caller.is_staff_of(it))
    }

    /// Returns the audience of a caller who is staff of a submission.
    pub(crate) fn staff_audience(&self, caller: &Caller, submission: &Submission) -> Audience {
        let (id, now) = (&submission.problem, times::now());
        let is_in_no_contest = || self.contests_with(id).all(|it| it.end() <= now);
        let is_shared =
            || self.owner_of(id) == OPERATOR && (caller.is_stray() || is_in_no_contest());
        match submission.is_snippet() || is_shared() || self.is_problem_staff(caller, id) {
            true => Audience::Jury,
            false => Audience::Staff,
        }
    }
}

fn is_staff_of_owner(caller: &Caller, owner: &str) -> bool {
    caller.rights.role >= Role::Service && caller.is_of(owner)
}
