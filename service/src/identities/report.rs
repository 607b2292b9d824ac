//! Reports what the migration to identities has found.

use judging::identities::PROBLEM_ID_HOLDER_RECORDS;
use judging::records::{CONTEST, RecordType};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::views::times::iso;
use crate::{Caller, Refusal, Scope, Service};

pub(super) const DIFFERENCES: RecordType<IdentityDifference, 2> =
    RecordType::new(CONTEST, "{contest}/difference/{name}");

/// Where the names in older data had changed their meaning.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct IdentityReport {
    /// Always true, because the report waits for the migration.
    bound: bool,
    differences: Vec<IdentityDifference>,
    reused_ids: Vec<ReusedId>,
}

/// A problem of a contest whose name meant a different problem at the time of the migration. The
/// id of a deleted problem ends with `@deleted`.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct IdentityDifference {
    pub(super) contest: String,
    /// The name in the contest.
    pub(super) problem: String,
    pub(super) judged_against: String,
    pub(super) meant_today: String,
    pub(super) bound_to: String,
}

/// A problem that has the id of a deleted one. Earlier submissions no longer count for it.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct ReusedId {
    problem: String,
    deleted_at: String,
}

impl Service {
    /// Returns the report for the tenants that the caller manages.
    pub async fn identity_report(&self, caller: &Caller) -> Result<IdentityReport, Refusal> {
        caller.require_scope(Scope::Admin)?;
        self.prepare_identities().await?;
        let mut differences = Vec::new();
        let mut reused_ids = Vec::new();
        let all = self.identities.registry.current();
        for contest in all.by_id.values() {
            if caller.is_of(&contest.tenant) {
                let found = self
                    .records_below(DIFFERENCES.with_prefix([&contest.id]))
                    .await?;
                differences.extend(found.into_iter().map(|it| it.1));
            }
        }
        for (id, holder) in self.records_below(PROBLEM_ID_HOLDER_RECORDS.all()).await? {
            let id = id.as_str().into();
            if holder.migrated && caller.is_of(self.owner_of(&id)) {
                reused_ids.push(ReusedId {
                    problem: self.absolute_id(&id),
                    deleted_at: iso(holder.since),
                });
            }
        }
        Ok(IdentityReport {
            bound: true,
            differences,
            reused_ids,
        })
    }
}
