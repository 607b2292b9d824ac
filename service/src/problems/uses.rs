//! Asks [what uses an object](actors::usage), and tells a caller what it may know of that.
//!
//! **Invariant**: a contest or a rejudging that the caller may not see is only counted.

use std::sync::Arc;

use actors::usage::{DeletableObject, ObjectUses, ObjectUsesSnapshot};
use contests::{Contest, Phase};
use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::records::Aggregate;
use serde::Serialize;
use store::records::Transaction;
use utoipa::ToSchema;

use super::ProblemError;
use crate::{Caller, Refusal, Scope, Service};

/// The most contests that a response lists.
const LISTED: usize = 200;
/// The most contests that an error names.
const NAMED: usize = 5;

/// What a change or a deletion of a problem affects.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProblemUses {
    /// Up to 200 contests that list the problem, those that end last first.
    contests: Vec<UsingContest>,
    /// The number of further contests, such as those of other tenants that you may not see.
    other_contests: usize,
    /// How many of those are running.
    other_running_contests: usize,
    /// The number of open rejudgings.
    rejudgings: usize,
    /// The number of submissions that wait for their verdict.
    unjudged_submissions: usize,
}

/// A contest that lists a problem.
#[derive(Serialize, ToSchema)]
struct UsingContest {
    id: String,
    name: String,
    phase: Phase,
    /// Whether its results are final.
    finalised: bool,
}

impl Service {
    /// Returns what uses a problem that the caller manages.
    pub async fn problem_uses(
        &self,
        caller: &Caller,
        name: &ProblemId,
    ) -> Result<ProblemUses, Refusal> {
        let id = self.managed_id(caller, name, Scope::Read)?;
        let uses = self.uses(DeletableObject::Problem(id)).await?;
        let now = self.now();
        let (shown, others) = split(caller, &uses, LISTED, self.now());
        let view = |contest: &Arc<Contest>| UsingContest {
            id: contest.id.to_string(),
            name: contest.settings.name.clone(),
            phase: contest.phase(now),
            finalised: contest.schedule.finalised.is_some(),
        };
        Ok(ProblemUses {
            contests: shown.iter().map(view).collect(),
            other_contests: others.len(),
            other_running_contests: others.iter().filter(|it| it.is_open(now)).count(),
            rejudgings: uses.rejudgings.len(),
            unjudged_submissions: uses.unjudged,
        })
    }

    /// Returns what uses an object, in all tenants.
    pub(crate) async fn uses(&self, object: DeletableObject) -> Result<ObjectUses, Refusal> {
        let library = self.problems.library.clone();
        let contests = self.problems.registry.current();
        self.blocking(move |store| {
            ObjectUsesSnapshot::read(store, contests)?.uses_of(&library, &object)
        })
        .await
    }

    /// Returns what uses a problem or one version. The transaction conflicts with any new use.
    pub(crate) async fn uses_before_deletion(
        &self,
        tx: &mut Transaction,
        id: &ProblemId,
        version: Option<ContentHash>,
    ) -> Result<ObjectUses, Refusal> {
        for aggregate in Aggregate::all_problem_usage_shards(id) {
            tx.add_read_dependency(aggregate)?;
        }
        let object = match version {
            Some(hash) => DeletableObject::Version(id.clone(), hash),
            None => DeletableObject::Problem(id.clone()),
        };
        self.uses(object).await
    }

    /// Fails if an upcoming or running contest relies on a problem. The transaction conflicts with
    /// any new use.
    pub(super) fn check_in_no_unfinished_contest(
        &self,
        tx: &mut Transaction,
        caller: &Caller,
        id: &ProblemId,
    ) -> Result<(), Refusal> {
        for aggregate in Aggregate::all_problem_usage_shards(id) {
            tx.add_read_dependency(aggregate)?;
        }
        let now = self.now();
        let mut contests = self.contests_listing(id);
        // The contest of another tenant may have lost the problem already.
        contests.retain(|it| it.phase(now) != Phase::Over && self.is_guaranteed(it, id));
        if contests.is_empty() {
            return Ok(());
        }
        let uses = ObjectUses {
            contests,
            ..ObjectUses::default()
        };
        Err(ProblemError::InUnfinishedContest(self.describe_uses(caller, &uses)).into())
    }

    /// Lists the uses that prevent a deletion, as the end of a sentence.
    pub(crate) fn describe_uses(&self, caller: &Caller, uses: &ObjectUses) -> String {
        let (shown, others) = split(caller, uses, NAMED, self.now());
        let mut parts = Vec::from_iter(shown.iter().map(|it| format!("the contest {}", it.id)));
        let seen = uses
            .rejudgings
            .iter()
            .filter(|id| self.shows_rejudging(caller, id));
        let seen = Vec::from_iter(seen.take(NAMED));
        parts.extend(seen.iter().map(|id| format!("the open rejudging {id}")));
        for (count, what) in [
            (others.len(), "other contest"),
            (uses.rejudgings.len() - seen.len(), "other open rejudging"),
            (uses.unjudged, "unjudged submission"),
        ] {
            let plural = if count == 1 { "" } else { "s" };
            parts.extend((count > 0).then(|| format!("{count} {what}{plural}")));
        }
        parts.join(", ")
    }
}

/// Returns up to `limit` contests that the caller may be told of, and the others.
fn split(
    caller: &Caller,
    uses: &ObjectUses,
    limit: usize,
    now: Timestamp,
) -> (Vec<Arc<Contest>>, Vec<Arc<Contest>>) {
    // The problems of a contest are secret until it starts, even if the contest is public.
    let is_known = |it: &Arc<Contest>| caller.watches(it) && caller.sees_problems(it, now);
    let (mut shown, mut others): (Vec<_>, Vec<_>) =
        uses.contests.iter().cloned().partition(is_known);
    shown.sort_by_key(|it| std::cmp::Reverse(it.schedule.end));
    others.extend(shown.split_off(limit.min(shown.len())));
    (shown, others)
}
