//! The jury's pauses of judging. Gateways announce them, because a job that is already queued
//! reaches a judgehost first. The judgehost passes it on, and a gateway holds it until the pause
//! ends and gives it the version that is then in use.

use std::cmp::Reverse;
use std::time::Duration;

use judging::ids::{ContentHash, ContestId, ProblemId, Timestamp};
use serde::{Deserialize, Serialize};
use store::Store;
use utoipa::ToSchema;

use crate::messages::Envelope;
use crate::rules::passing::PassingHistory;

/// How long a pause is announced after its end, for the jobs that were queued throughout.
const ANNOUNCED_FOR: Duration = Duration::from_hours(24);
/// The most pauses in an announcement.
const MAX_PAUSES: usize = 256;

/// A current or recent pause of judging.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct AnnouncedPause {
    #[schema(value_type = String)]
    contest: ContestId,
    #[schema(value_type = String)]
    problem: ProblemId,
    /// When it ended, in milliseconds since 1970.
    #[schema(value_type = Option<i64>)]
    ended_ms: Option<Timestamp>,
    /// The version of the problem that is in use.
    #[schema(value_type = Option<String>)]
    version: Option<ContentHash>,
}

impl AnnouncedPause {
    /// Returns the pauses to announce, or `None` if the store cannot be read.
    pub fn current_and_recent(
        store: &Store,
        in_use: impl Fn(&ProblemId) -> Option<ContentHash>,
    ) -> Option<Vec<Self>> {
        let mut all = store.all_problem_pauses().ok()?;
        let now = store.clock().now();
        all.retain(|(_, _, ended)| ended.is_none_or(|end| now.since(end) < ANNOUNCED_FOR));
        // Pauses that still last sort first, then the latest ends, so the limit drops the oldest.
        all.sort_by_key(|(_, _, ended)| ended.map(Reverse));
        all.truncate(MAX_PAUSES);
        let all = all.into_iter().map(|(contest, problem, ended_ms)| Self {
            version: in_use(&problem),
            contest,
            problem,
            ended_ms,
        });
        Some(all.collect())
    }

    /// Whether a job must wait for this pause, or names a version from before its end.
    pub(crate) fn stops(&self, job: &Envelope, passed: &PassingHistory) -> bool {
        let head = job.without_files();
        let is_outdated = |end: Timestamp| {
            head.received_at <= end && job.metadata.package != self.version && !passed.is_resumed
        };
        head.contest.as_ref() == Some(&self.contest)
            && head.problem == self.problem
            && self.ended_ms.is_none_or(is_outdated)
    }
}
