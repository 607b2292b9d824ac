//! The editable resources and their entity tags.

use judging::ids::{ContestId, ProblemId, TeamId};
use judging::records::Aggregate;
use serde_json::{Value, json};
use store::records::Transaction;

use crate::contests::views::ContestForm;
use crate::contests::{Part, version};
use crate::problems::ProblemError;
use crate::{Caller, Refusal, Scope, Service};

/// The length of the entity tags that are hashes of views.
const TAG_DIGITS: usize = 32;

/// What the `If-Match` of a request refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resource {
    Contest(ContestId),
    /// It also matches the tag of its contest.
    Team(ContestId, TeamId),
    Problem(ProblemId),
    Tenant(String),
    /// The retention periods of a tenant.
    Retention(String),
    Account {
        tenant: String,
        name: String,
    },
    /// Anything without an entity tag.
    Other,
}

impl Resource {
    /// Returns the error for a tag that does not match.
    pub(super) fn changed(&self) -> Refusal {
        match self {
            Self::Contest(_) | Self::Team(..) => Refusal::Changed,
            Self::Problem(_) => ProblemError::Changed.into(),
            _ => Refusal::PreconditionFailed,
        }
    }
}

impl Service {
    /// Returns the entity tag of a resource without quotes, if the caller may know it.
    pub fn entity_tag(&self, caller: &Caller, resource: &Resource) -> Result<String, Refusal> {
        let state: Value = match resource {
            Resource::Contest(id) => return self.contest_tag(caller, id, ContestForm::WHOLE),
            Resource::Problem(name) => {
                let managed = self.managed_id(caller, name, Scope::Upload);
                let id = managed.or_else(|_| self.managed_id(caller, name, Scope::Read))?;
                let hash = self
                    .requests
                    .library
                    .in_use(&id)
                    .ok_or(Refusal::NoProblem)?;
                return Ok(hash.to_string());
            }
            Resource::Team(id, team) => json!(self.read_team(caller, id, team)?),
            Resource::Tenant(name) => json!(self.access().read_tenant(caller, name)?),
            Resource::Retention(name) => json!(self.access().read_periods(caller, name)?),
            Resource::Account { tenant, name } => self
                .access()
                .editable_state(caller, &format!("{tenant}/{name}"))?,
            Resource::Other => return Err(Refusal::PreconditionFailed),
        };
        Ok(blake3::hash(state.to_string().as_bytes()).to_hex()[..TAG_DIGITS].to_owned())
    }

    fn contest_tag(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: ContestForm,
    ) -> Result<String, Refusal> {
        let view = self.contest_view(caller, &*self.visible_contest(caller, id)?, form);
        Ok(version(&view).to_hex()[..TAG_DIGITS].to_owned())
    }

    /// Whether a resource has one of these tags. `None` if the caller may not know its tag.
    pub(super) fn has_tag(
        &self,
        caller: &Caller,
        resource: &Resource,
        tags: &[String],
        tx: Option<&Transaction>,
    ) -> Option<bool> {
        let has = |it: &Resource| Some(tags.contains(&self.entity_tag(caller, it).ok()?));
        match resource {
            Resource::Other => Some(false),
            // The tag of a summary cannot protect a change of the teams.
            Resource::Contest(id) if !tx.is_some_and(|tx| edits_teams(tx, id)) => {
                let summary = self
                    .contest_tag(caller, id, ContestForm { summary: true })
                    .ok()?;
                Some(tags.contains(&summary) || has(resource)?)
            }
            Resource::Team(id, _) => has(resource)
                .filter(|it| *it)
                .or_else(|| has(&Resource::Contest(id.clone()))),
            _ => has(resource),
        }
    }

    /// Returns the aggregates whose records make up an entity tag.
    pub(super) fn aggregates_of(&self, caller: &Caller, resource: &Resource) -> Vec<Aggregate> {
        match resource {
            Resource::Contest(id) | Resource::Team(id, _) => {
                vec![Aggregate::contest(id), Part::Teams.of(id)]
            }
            Resource::Problem(name) => vec![Aggregate::problem(self.resolve(caller, name))],
            Resource::Tenant(_) | Resource::Retention(_) => vec![Aggregate::site()],
            Resource::Account { tenant, .. } => vec![Aggregate::accounts_of(tenant)],
            Resource::Other => Vec::new(),
        }
    }
}

/// The deletion of a contest changes its other parts too.
fn edits_teams(tx: &Transaction, id: &ContestId) -> bool {
    tx.changes(&Part::Teams.of(id)) && !tx.changes(&Part::Questions.of(id))
}
