//! Starts, pauses, extends, freezes, ends, thaws and finalises contests.

use contests::{Contest, FinalSubmissionIds, ScheduleAction};
use judging::ids::ContestId;
use judging::times::format_reltime;

use super::aggregates::Part;
use super::editing::{Editing, check_provisional};
use super::views::{ContestForm, ContestView};
use crate::commands::retrying;
use crate::jury::views::rejudgings::OutdatedGroup;
use crate::views::times;
use crate::{Caller, Refusal, Service};

/// The most submissions that a refusal to finalise names.
const NAMED: usize = 5;

impl Service {
    /// Carries out an action now.
    pub async fn apply_schedule_action(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: ContestForm,
        action: ScheduleAction,
    ) -> Result<ContestView, Refusal> {
        retrying(|| async {
            let edit = self.plan_action(caller, id, form, action).await?;
            self.finish_edit(caller, edit, action.name()).await
        })
        .await
    }

    pub(super) async fn plan_action(
        &self,
        caller: &Caller,
        id: &ContestId,
        form: ContestForm,
        action: ScheduleAction,
    ) -> Result<Editing, Refusal> {
        let mut edit = self.begin_any_edit(caller, id, form, &[]).await?;
        // Results are often finalised before they are revealed.
        if !matches!(action, ScheduleAction::Thaw | ScheduleAction::Reopen) {
            check_provisional(&edit.old)?;
        }
        edit.new.schedule.apply_action(action, self.now())?;
        if let (ScheduleAction::Extend(_), Some(window)) = (action, edit.new.schedule.window) {
            edit.warnings.push(format!(
                "every window grows to {}; to keep the contest open without that, edit its end",
                format_reltime(window)
            ));
        }
        if action == ScheduleAction::End
            && edit.new.schedule.cutoff.is_none()
            && !edit.new.schedule.overtime.is_zero()
        {
            edit.warnings.push(format!(
                "extra time runs until {}; end the contest again to stop it",
                times::iso(edit.new.schedule.latest_deadline())
            ));
        }
        if action == ScheduleAction::Finalise {
            for part in [Part::Questions, Part::Decisions] {
                edit.tx.add_read_dependency(part.of(id))?;
            }
            edit.new.schedule.final_entries = Some(self.check_settled(id).await?);
            edit.warnings = self.prepare_final_scores(&edit.old).await?;
            let held = self.held_warning(caller, &edit.old).await?;
            edit.warnings.extend(held);
        }
        Ok(edit)
    }

    /// Makes the scores independent of the packages, and returns warnings about outdated verdicts.
    async fn prepare_final_scores(&self, contest: &Contest) -> Result<Vec<String>, Refusal> {
        let doubts = self.doubts_in(contest).await?;
        let mut warnings = Vec::new();
        for (listed, doubts) in contest.problems.iter().zip(doubts) {
            self.preserve_scores(
                &self
                    .contests
                    .library
                    .problem_id_in_submissions(contest, &listed.id),
            )
            .await?;
            if doubts.outdated > 0 {
                let group =
                    OutdatedGroup::new(Some(&contest.id), listed.id.as_str(), doubts.outdated);
                let label = &listed.label;
                let what = group.warning(false);
                warnings.push(format!(
                    "problem {label} has {what} after you reopen the contest"
                ));
            }
        }
        Ok(warnings)
    }

    /// Fails while a submission is unjudged or a judge error, a question is unanswered, or a
    /// rejudging is open. Returns the submissions that it has checked.
    async fn check_settled(&self, id: &ContestId) -> Result<FinalSubmissionIds, Refusal> {
        let boards = std::sync::Arc::clone(&self.contests.boards);
        let contest = id.clone();
        let found = self.blocking(move |_| {
            Ok(boards.with_scoreboard(&contest, |it| {
                (it.unjudged_submissions(), it.submission_ids_to_finalize())
            }))
        });
        let (unsettled, entries) = found.await?.ok_or_else(|| self.no_board(id))?;
        let mut reasons = Vec::new();
        if !unsettled.is_empty() {
            let named = Vec::from_iter(unsettled.iter().take(NAMED).map(ToString::to_string));
            reasons.push(format!(
                "submissions that are unjudged or have a judge error: {} ({})",
                unsettled.len(),
                named.join(", ")
            ));
        }
        match self.unanswered_questions(id).await? {
            0 => {}
            questions => reasons.push(format!("unanswered questions: {questions}")),
        }
        let open = self.open_rejudgings(id).await?;
        if !open.is_empty() {
            reasons.push(format!("open rejudgings: {}", open.join(", ")));
        }
        match reasons.is_empty() {
            true => Ok(entries),
            false => Err(Refusal::Conflict(format!(
                "the results cannot be final yet; {}",
                reasons.join("; ")
            ))),
        }
    }
}
