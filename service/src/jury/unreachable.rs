//! Counts the attempts that count in their users' progress, but that no rejudging can reach because
//! retention has deleted their submissions.

use std::ops::Range;

use actors::problems::ProblemLibrary;
use judging::ids::{ContestId, Timestamp};
use store::DeletedAttempts;

use crate::{Caller, Role, Service};

/// Returns how many of these attempts were received within `times`, are for the problem that has
/// their id now, and could have been rejudged by the caller outside of a contest.
pub(super) fn count_for_tenant_staff(
    library: &ProblemLibrary,
    caller: &Caller,
    attempts: &DeletedAttempts,
    times: &Range<Timestamp>,
) -> u64 {
    let last_at = Timestamp(attempts.tally.last_at);
    let is_inside = match attempts.tenant.name() {
        Some(tenant) => caller.is_of(tenant),
        None => caller.is_operator() || caller.inherits.is_some_and(|until| last_at < until),
    };
    if !is_inside || caller.rights.role < Role::Service {
        return 0;
    }
    let holder = library.holder_of_id(&attempts.tally.problem.as_str().into());
    match holder.matches_incarnation(attempts.incarnations.problem, last_at) {
        true => attempts.tally.attempts_within(times),
        false => 0,
    }
}

impl Service {
    /// Whether these attempts are outside of contests, or in one whose results are not final.
    pub(super) fn are_provisional(&self, attempts: &DeletedAttempts) -> bool {
        let contest = attempts.tally.contest.as_deref().map(ContestId::from);
        let contest = contest.and_then(|id| self.find_contest(&id));
        contest.is_none_or(|it| it.schedule.finalised.is_none())
    }
}
