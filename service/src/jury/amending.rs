//! What rejudgings and decisions share, and reading the generations that they create.

use std::sync::Arc;

use contests::Contest;
use contests::scoreboards::ScoreboardEvent;
use judging::amendments::{Action, Amendment, CurrentJudgement};
use judging::audiences::Audience;
use judging::ids::{JudgementId, ProblemId, SubmissionId};
use judging::records::Aggregate;
use judging::tenants::OPERATOR_TENANT;
use judging::verdicts::Verdict;
use store::{SubmissionState, SubmissionView as Stored};

use super::views::rejudgings::{GenerationView, Generations};
use crate::paging::PageQuery;
use crate::submissions::views::achieved;
use crate::submissions::views::shapes::SubmissionView;
use crate::views::{AudienceView, times};
use crate::{Caller, Refusal, Role, Scope, Service};

const MAX_REASON_CHARS: usize = 500;

/// Returns the aggregate of a tenant's rejudgings, and of its decisions outside of contests.
pub(super) fn jury_of(tenant: Option<&str>) -> Aggregate {
    Aggregate::new("jury", tenant.unwrap_or(OPERATOR_TENANT))
}

/// Returns a reason without the space around it.
pub(crate) fn checked_reason(reason: &str) -> Result<String, Refusal> {
    let reason = reason.trim();
    if !(1..=MAX_REASON_CHARS).contains(&reason.chars().count()) {
        let message = format!("reason must have 1 to {MAX_REASON_CHARS} characters");
        return Err(Refusal::invalid(message));
    }
    Ok(reason.to_owned())
}

pub(crate) fn parse_verdict(text: &str) -> Result<Verdict, Refusal> {
    serde_json::from_value(text.to_ascii_uppercase().into()).map_err(|_| {
        Refusal::invalid("a verdict must be one of AC, WA, TLE, MLE, OLE, RTE, CE and JE")
    })
}

impl Service {
    /// Fails unless the caller can be the staff of any submission, and has `scope`.
    pub fn require_staff(&self, caller: &Caller, scope: Scope) -> Result<(), Refusal> {
        if caller.rights.role < Role::Judge {
            return Err(caller.may_not("do this: it is for judges, services and admins"));
        }
        caller.require_scope(scope)
    }

    /// Returns a submission to a problem if the caller is its staff.
    pub(crate) fn amendable(&self, caller: &Caller, id: SubmissionId) -> Result<Stored, Refusal> {
        let (found, visibility) = self.find(caller, id)?;
        if visibility.audience < Audience::Staff {
            return Err(caller.may_not("do this: it is for the staff of the submission"));
        }
        if found.submission.is_standalone_run() || found.submission.extras.samples_only {
            return Err(Refusal::invalid(format!(
                "{id} is a run or a samples-only submission, whose result cannot be changed"
            )));
        }
        Ok(found)
    }

    /// Returns the changes that a scoreboard would get from amendments.
    pub(super) async fn changes_by(
        &self,
        amendments: Vec<Amendment>,
    ) -> Result<Vec<ScoreboardEvent>, Refusal> {
        let boards = Arc::clone(&self.jury.boards);
        self.blocking(move |_| boards.changes_from_amendments(&amendments))
            .await
    }

    /// Fails if an override would give more than the problem is worth. `max_score` is that of the
    /// judgement. Without one, the score counts as the points of the contest.
    pub(crate) fn check_override_score(
        &self,
        contest: Option<&Contest>,
        problem: &ProblemId,
        max_score: Option<f64>,
        score: f64,
    ) -> Result<(), Refusal> {
        let listed = contest.and_then(|it| it.problem_entry(problem));
        let current = self
            .jury
            .library
            .get(problem)
            .map(|it| it.score_scale())
            .unwrap_or_default();
        let points = match (current.is_scored, current.minimises) {
            // Such a score never counts as points.
            (true, true) => None,
            (true, false) => listed
                .and_then(|it| it.points)
                .map(f64::from)
                .or(current.max_score),
            (false, _) => listed.map(|it| f64::from(it.full_points())),
        };
        match max_score.or(points) {
            Some(max) if score > max => Err(Refusal::invalid(format!(
                "score may be at most {max}, which is the full score of this problem"
            ))),
            _ => Ok(()),
        }
    }

    /// Lists the generations of a submission. A frozen one has none.
    pub async fn list_judgement_generations(
        &self,
        caller: &Caller,
        id: SubmissionId,
        page: &PageQuery,
    ) -> Result<Generations, Refusal> {
        caller.require_scope(Scope::Read)?;
        let (found, visibility) = self.find(caller, id)?;
        let pager = page.to_pager::<usize>("judgements")?;
        let mut judgements = Vec::new();
        if !matches!(found.state, SubmissionState::Judged(_))
            || found.submission.is_standalone_run()
        {
            return Ok(Generations {
                judgements,
                next_cursor: None,
            });
        }
        let library = self.jury.library.clone();
        self.blocking(move |store| {
            let amendments = store.amendments(id)?;
            let page = pager.page_by_position(0..=amendments.len());
            for count in page.items {
                let current = CurrentJudgement::of(id, &amendments[..count]);
                let Some(summary) = store.verdict_summary_of(&current)? else {
                    continue;
                };
                let cause = amendments[..count].last();
                let at = cause.map_or(summary.ended_at, |it| it.at);
                let achieved = achieved::of_summary(&library, &found.submission, &summary);
                judgements.push(GenerationView {
                    generation: current.judgement.generation,
                    current: count == amendments.len(),
                    verdict: summary.verdict.code(),
                    score: summary.score,
                    max_score: achieved.max_score,
                    solved: achieved.solved,
                    ignored: summary.ignored,
                    at: (visibility.audience >= Audience::Owner).then(|| times::iso(at)),
                    ..cause
                        .filter(|_| visibility.audience >= Audience::Staff)
                        .map_or_else(GenerationView::default, for_staff)
                });
            }
            Ok(Generations {
                judgements,
                next_cursor: page.next_cursor,
            })
        })
        .await
    }

    /// Returns a submission as it was in one generation.
    pub async fn read_generation(
        &self,
        caller: &Caller,
        judgement: JudgementId,
    ) -> Result<AudienceView<SubmissionView>, Refusal> {
        caller.require_scope(Scope::Read)?;
        let (found, visibility) = self.find(caller, judgement.submission)?;
        let found = match found.state {
            SubmissionState::Judged(_) => self.jury.store.submission_view_at(judgement)?,
            SubmissionState::Queued | SubmissionState::Judging { .. } => None,
        };
        let found = found.ok_or(Refusal::NoSuch("judgement"))?;
        let view = self.shown(found, visibility.audience).await?;
        Ok(AudienceView::by(visibility.audience, view))
    }
}

/// Returns the fields that say why a generation began.
fn for_staff(amendment: &Amendment) -> GenerationView {
    let (rejudging, decision) = match &amendment.action {
        Action::Rejudging => (Some(amendment.id.clone()), None),
        Action::Undo { of } => (None, Some(of.clone())),
        Action::Override { .. } | Action::Ignore => (None, Some(amendment.id.clone())),
    };
    GenerationView {
        cause: Some(amendment.action.name()),
        by: Some(amendment.by.to_string()),
        rejudging,
        decision,
        reason: amendment.reason.clone(),
        ..GenerationView::default()
    }
}
