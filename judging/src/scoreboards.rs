//! The scoreboard of a contest under ICPC rules (CCS Requirements, "Scoring Data Generation"),
//! updated incrementally.
//!
//! There are two boards. The jury's board shows everything. The public board shows submissions
//! received after the freeze as pending until the thaw. [`Scoreboard::changes`] returns the rows
//! that changed since its last call.
//!
//! **Invariant**: In whatever order changes arrive, the boards equal those computed from scratch
//! from the same submissions and final verdicts.
//!
//! These rules are easy to get wrong:
//!
//! - Time is counted in whole minutes, rounded down.
//! - Submissions after the first accepted one are ignored.
//! - CE and JE never add penalty time, and JE counts as pending.
//! - If a rejudge accepts an earlier submission, the solve time moves back and later submissions
//!   are ignored (DOMjudge issue 2883).

mod board;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use self::board::Board;
use crate::contests::Contest;
use crate::events::Event;
use crate::ids::{JudgementId, ProblemId, SubmissionId, TeamId, Timestamp};
use crate::verdicts::Verdict;

/// Both boards of a contest.
#[derive(Clone, Debug)]
pub struct Scoreboard {
    contest: Arc<Contest>,
    jury: Board,
    public: Board,
    thawed: bool,
}

/// Selects the jury's or the public scoreboard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum View {
    /// The jury's scoreboard, which shows all results.
    Jury,
    /// The public scoreboard, which hides results during the freeze.
    Public,
}

/// An event that affects a scoreboard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A submission was received.
    Submitted {
        /// The submission.
        submission: SubmissionId,
        /// The team that submitted it.
        team: TeamId,
        /// The problem.
        problem: ProblemId,
        /// When it was received.
        at: Timestamp,
    },
    /// A judgement finished. It replaces the previous one, unless that has a higher generation.
    Judged {
        /// The judgement.
        judgement: JudgementId,
        /// Its verdict.
        verdict: Verdict,
    },
    /// A submission was cancelled, and is removed as if it had never been received.
    Withdrawn {
        /// The submission.
        submission: SubmissionId,
    },
    /// The public scoreboard was unfrozen.
    Thawed,
}

/// One team's row on a scoreboard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    /// The rank, starting at 1. Tied teams share a rank, and the following ranks are skipped.
    pub rank: u32,
    /// The id of the team.
    #[schema(value_type = String)]
    pub team_id: TeamId,
    /// The name of the team.
    pub team_name: String,
    /// The team's university or other organisation.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub organization: Option<String>,
    /// The number of problems solved.
    pub num_solved: u32,
    /// The total penalty time in minutes.
    pub total_time: u64,
    /// One cell per problem, in contest order.
    pub problems: Vec<Cell>,
}

/// A team's result on one problem.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Cell {
    /// The id of the problem.
    #[schema(value_type = String)]
    pub problem_id: ProblemId,
    /// The label of the problem.
    pub label: String,
    /// The number of judged submissions up to and including the first accepted one. Compile errors
    /// are included, as in `num_judged` of the Contest API.
    pub num_judged: u32,
    /// The number of judged submissions that add penalty time.
    pub num_penalised: u32,
    /// The number of submissions that are not yet judged or are hidden by the freeze. Submissions
    /// after an accepted one are not counted.
    pub num_pending: u32,
    /// Whether the team solved the problem.
    pub solved: bool,
    /// The contest minute in which the problem was solved.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub time: Option<u64>,
    /// Whether this team solved the problem first, and no earlier submission is still pending.
    pub first_to_solve: bool,
}

impl Scoreboard {
    /// An empty board: all teams share rank 1.
    #[must_use]
    pub fn new(contest: Arc<Contest>) -> Self {
        Self {
            jury: Board::new(&contest, None),
            public: Board::new(&contest, contest.freeze_at()),
            thawed: false,
            contest,
        }
    }

    /// The contest.
    #[must_use]
    pub fn contest(&self) -> &Arc<Contest> {
        &self.contest
    }

    /// Returns whether the public board has been thawed.
    #[must_use]
    pub fn is_thawed(&self) -> bool {
        self.thawed
    }

    /// Applies an event from the log. Events that do not concern this contest are ignored.
    pub fn apply_event(&mut self, event: &Event) {
        match event {
            Event::SubmissionAccepted(submission) => {
                if let (Some(contest), Some(team)) = (&submission.contest, &submission.team)
                    && *contest == self.contest.id
                {
                    self.apply(&Change::Submitted {
                        submission: submission.id,
                        team: team.clone(),
                        problem: submission.problem.clone(),
                        at: submission.received_at,
                    });
                }
            }
            Event::Judged(report) if report.cancellation().is_some() => {
                let submission = report.judgement.submission;
                self.apply(&Change::Withdrawn { submission });
            }
            Event::Judged(report) => self.apply(&Change::Judged {
                judgement: report.judgement,
                verdict: report.verdict,
            }),
            Event::JudgingStarted { .. } | Event::Compiled { .. } | Event::RunJudged { .. } => {}
        }
    }

    /// Applies a change. Submissions from unknown teams, for unknown problems or outside the
    /// contest time are ignored, as are judgements of unknown submissions.
    pub fn apply(&mut self, change: &Change) {
        match change {
            Change::Submitted {
                submission,
                team,
                problem,
                at,
            } => {
                if self.contest.is_open(*at) {
                    let problem = &problem.name_for(&self.contest.tenant).into();
                    self.jury.submitted(*submission, team, problem, *at);
                    self.public.submitted(*submission, team, problem, *at);
                }
            }
            Change::Judged { judgement, verdict } => {
                self.jury.judged(*judgement, *verdict);
                self.public.judged(*judgement, *verdict);
            }
            Change::Withdrawn { submission } => {
                self.jury.withdrawn(*submission);
                self.public.withdrawn(*submission);
            }
            Change::Thawed => {
                self.thawed = true;
                self.public.thaw();
            }
        }
    }

    /// Returns whether any row of a board has changed since the last call to
    /// [`Scoreboard::changes`].
    #[must_use]
    pub fn has_changed(&self, view: View) -> bool {
        match view {
            View::Jury => self.jury.has_changed(),
            View::Public => self.public.has_changed(),
        }
    }

    /// Returns the rows whose content or rank changed since the last call, best first. Unlike
    /// applying a change, this takes time linear in the number of teams.
    pub fn changes(&mut self, view: View) -> Vec<Row> {
        match view {
            View::Jury => self.jury.changes(),
            View::Public => self.public.changes(),
        }
    }

    /// Returns all rows of a board, best first. Tied teams are sorted by name.
    #[must_use]
    pub fn rows(&self, view: View) -> Vec<Row> {
        match view {
            View::Jury => self.jury.rows(),
            View::Public => self.public.rows(),
        }
    }

    /// Returns the teams in the order of [`Scoreboard::rows`], as indices into the contest's teams.
    #[must_use]
    pub fn order(&self, view: View) -> &[usize] {
        match view {
            View::Jury => self.jury.order(),
            View::Public => self.public.order(),
        }
    }

    /// Returns the notice that a frozen board must show (CCS Requirements, "Freezing the
    /// Scoreboard"), or `None` if it is not frozen.
    #[must_use]
    pub fn freeze_notice(&self, now: Timestamp) -> Option<String> {
        let freeze = self.contest.freeze?;
        if self.thawed || self.contest.freeze_at().is_none_or(|at| now < at) {
            return None;
        }
        let minutes = freeze.as_secs() / 60;
        Some(format!(
            "The scoreboard was frozen with {minutes} minutes remaining - submissions in the last {minutes} minutes of the \
             contest are still shown as pending."
        ))
    }
}
