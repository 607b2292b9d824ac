//! Checks whether the results of a contest may be wrong or incomplete.

use contests::scoreboards::ProblemValuation;
use contests::{Scoring, Settings};

use super::Severity::{Error, Warning};
use super::{Check, Finding};
use crate::contests::previews::edit_warnings;
use crate::jury::outdated::OutdatedCounts;
use crate::jury::views::rejudgings::OutdatedGroup;

impl Check<'_> {
    /// Reports the results that the newest scoring rules would change.
    pub(super) fn scoring_version(&mut self) {
        let mut upgraded = self.contest.clone();
        let newest = Settings::SCORING_VERSION;
        upgraded.settings.scoring_version = newest;
        let changes = edit_warnings(
            &self.service.contests.boards,
            self.caller,
            self.contest,
            &upgraded,
        );
        if !changes.is_empty() {
            let message = format!(
                "the contest keeps older scoring rules; if you set scoringVersion to {newest}, {}",
                changes.join("; ")
            );
            self.add(Warning, "older_scoring", message);
        }
    }

    /// `doubts` has an entry for each problem.
    pub(super) fn results(&mut self, doubts: &[OutdatedCounts]) {
        let service = self.service;
        let contest = self.contest;
        let reopen = contest
            .schedule
            .finalised
            .map_or("", |_| " after you reopen the contest");
        for (listed, doubts) in contest.problems.iter().zip(doubts) {
            let mut add = |severity, code, what: &str| {
                self.findings.push(Finding {
                    severity,
                    code,
                    problem: Some(listed.id.to_string()),
                    message: format!("problem {} ({}) has {what}", listed.label, listed.id),
                });
            };
            if doubts.outdated > 0 {
                let group =
                    OutdatedGroup::new(Some(&contest.id), listed.id.as_str(), doubts.outdated);
                add(
                    Warning,
                    "outdated_verdicts",
                    &(group.warning(false) + reopen),
                );
            }
            if doubts.estimated > 0 {
                let what = format!(
                    "scores from a version that was deleted without its scoring rules: {}; they \
                     are kept as they were, and their subtasks may be wrong until a rejudging",
                    doubts.estimated
                );
                add(Warning, "scores_estimated", &what);
            }
            let package = service.listed_package(self.caller, contest, &listed.id);
            let scale = package.map(|it| it.score_scale()).unwrap_or_default();
            let scale = ProblemValuation::of(contest, listed).scale(scale);
            let is_unbounded = scale.is_scored && !scale.minimises && scale.max_score <= Some(0.0);
            if is_unbounded && listed.points.is_some() && contest.settings.scoring != Scoring::Icpc
            {
                add(
                    Error,
                    "points_ignored",
                    "no full score, so its points cannot scale its scores; state the full score \
                     in the package, or remove the points",
                );
            }
        }
        let excluded = service.contests.boards.with_scoreboard(&contest.id, |it| {
            it.submissions_excluded_from_final_results()
        });
        let excluded = Vec::from_iter(excluded.iter().flatten().map(ToString::to_string));
        let what = "these submissions were stored after the results became final, and count only \
                    if you reopen the contest";
        self.add_list(Warning, "stored_after_final", what, &excluded);
        if service
            .contests
            .registry
            .file_changes_wait_for_reopening(contest)
        {
            let message =
                "the contest's file has changed, and applies only if you reopen the contest";
            self.add(Warning, "file_not_applied", message);
        }
    }
}
