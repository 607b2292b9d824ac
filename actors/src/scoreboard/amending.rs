//! Turns amendments and penalties into changes of a scoreboard. A preview uses the same changes as
//! applying does.

use contests::decisions::{PENALTY_RECORDS, penalty_minutes};
use contests::scoreboards::ScoreboardEvent;
use judging::amendments::{Amendment, CurrentJudgement};
use judging::events::Event;
use judging::ids::{ContestId, SubmissionId};
use store::{OutputDownloadScope, Store, StoreError};

use super::outcomes::OutcomeReader;

/// Returns the contest of a submission, and the changes that give its board the current judgement.
/// `considered` is an amendment that counts as if it were stored.
pub(super) fn changes(
    store: &Store,
    outcomes: &mut OutcomeReader<'_>,
    submission: SubmissionId,
    considered: Option<&Amendment>,
) -> Result<Option<(ContestId, Vec<ScoreboardEvent>)>, StoreError> {
    let Some(head) = store.submission_view(submission)?.map(|it| it.submission) else {
        return Ok(None);
    };
    let mut amendments = store.amendments(submission)?;
    amendments.extend(considered.cloned());
    let current = CurrentJudgement::of(submission, &amendments);
    let (Some(contest), Some(team), Some(summary)) =
        (head.contest, head.team, store.verdict_summary_of(&current)?)
    else {
        return Ok(None);
    };
    if let Some(decided) = store
        .kept_results_with_decisions(&contest, Some(submission))?
        .pop()
    {
        return Ok(Some((contest, decided.scoreboard_changes().into())));
    }
    if current.ignored {
        return Ok(Some((
            contest,
            vec![ScoreboardEvent::Withdrawn { submission }],
        )));
    }
    let report = (summary.score.is_some() || summary.overridden)
        .then(|| store.report_with_outputs(&current, OutputDownloadScope::Nothing));
    let outcome = match report.transpose()?.flatten() {
        Some(report) => outcomes
            .outcome_of(&head.problem, &report)
            .amended(&amendments),
        None => summary.verdict.into(),
    };
    // The board lacks the submission if it was ignored until now.
    let submitted = ScoreboardEvent::Submitted {
        submission,
        team,
        problem: head.problem,
        at: head.received_at,
    };
    let judgement = current.judgement;
    let judged = ScoreboardEvent::Judged { judgement, outcome };
    Ok(Some((contest, vec![submitted, judged])))
}

/// Whether an event would bring back a submission about whose kept result the jury has decided.
/// The boards of a gateway that replays its stream can get the decision first.
pub(super) fn is_superseded(store: &Store, event: &Event) -> bool {
    let Event::SubmissionAccepted(accepted) = event else {
        return false;
    };
    accepted.contest.as_ref().is_some_and(|contest| {
        let decided = store.kept_results_with_decisions(contest, Some(accepted.id));
        decided.is_ok_and(|it| !it.is_empty())
    })
}

/// Returns the changes that give a board its penalties.
pub(super) fn penalties(
    store: &Store,
    contest: &ContestId,
) -> Result<Vec<ScoreboardEvent>, StoreError> {
    let sums = penalty_minutes(&store.contest_decisions(PENALTY_RECORDS, contest)?).into_iter();
    Ok(sums
        .map(|(team, minutes)| ScoreboardEvent::Penalised { team, minutes })
        .collect())
}
