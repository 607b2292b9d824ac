//! Lists the run times of a contest's submissions to one problem.

use judging::ids::{ContestId, ProblemId};
use store::{SubmissionFilter, SubmissionState, SubmissionView as Stored};

use crate::jury::views::evidence::{RunTime, RunTimes};
use crate::views::times;
use crate::{Caller, Refusal, Scope, Service};

/// The maximum number of submissions in a response.
const MAX_SUBMISSIONS: usize = 10_000;
/// The number of submissions per read of the store.
const PAGE: usize = 1000;

impl Service {
    /// Returns the slowest run of each submission. For the staff of the contest.
    pub async fn run_times(
        &self,
        caller: &Caller,
        id: &ContestId,
        name: &ProblemId,
    ) -> Result<RunTimes, Refusal> {
        let contest = self.staffed(caller, id, Scope::Read)?;
        let problem = self.jury.library.problem_id_in_submissions(&contest, name);
        if !contest.has_problem(&problem) {
            return Err(Refusal::NoProblem);
        }
        let library = &self.jury.library;
        let limit = library
            .get(&self.listed_problem(
                &contest,
                &problem.name_seen_by_tenant(&contest.tenant).into(),
            ))
            .and_then(|it| library.time_limit(&it));
        let filter = SubmissionFilter {
            contest: Some(id.clone()),
            problem: Some(problem),
            ..SubmissionFilter::default()
        };
        let mut submissions = Vec::new();
        let mut before = None;
        loop {
            let filter = filter.clone();
            let page = self
                .blocking(move |store| store.list_submissions(&filter, before, PAGE))
                .await?;
            let visible = page
                .items
                .into_iter()
                .filter_map(|it| self.seen(caller, it));
            submissions.extend(visible.filter_map(|(found, _)| run_time(found)));
            before = page.next;
            if before.is_none() || submissions.len() > MAX_SUBMISSIONS {
                break;
            }
        }
        let truncated = submissions.len() > MAX_SUBMISSIONS;
        submissions.truncate(MAX_SUBMISSIONS);
        Ok(RunTimes {
            problem: name.to_string(),
            time_limit_ms: limit.map(times::millis),
            submissions,
            truncated,
        })
    }
}

fn run_time(
    Stored {
        submission, state, ..
    }: Stored,
) -> Option<RunTime> {
    let SubmissionState::Judged(summary) = state else {
        return None;
    };
    (summary.run_count > 0).then(|| RunTime {
        id: submission.id.to_string(),
        team: submission.team.map(|it| it.0),
        language: submission.language.0,
        verdict: summary.verdict.code(),
        cpu_ms: times::millis(summary.longest_cpu),
        time_limit_ms: times::millis(summary.time_limit),
        received_at: times::iso(submission.received_at),
    })
}
