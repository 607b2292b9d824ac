//! The scoreboard of a contest by ICPC rules (CCS Requirements, "Scoring Data Generation"), kept up to date change by change.
//!
//! There are two boards: the jury's shows everything; on the public one, submissions received after the freeze are pending
//! until the thaw. [`Scoreboard::changes`] gives the rows that look different since it was asked last. **Invariant**: whatever the order of changes, the
//! boards are those that the same submissions and final verdicts give from scratch.
//!
//! Rules that are easily got wrong: time counts in whole minutes, rounded down; submissions after the first accepted one
//! count for nothing; CE and JE never cost penalty; JE counts as pending; a rejudge that makes an earlier submission accepted
//! moves the solve back and drops what came after it (DOMjudge issue 2883).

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

/// Who looks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum View {
    /// Everything.
    Jury,
    /// What is not hidden by the freeze.
    Public,
}

/// One thing that happened, as far as a scoreboard is concerned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// A submission was received.
    Submitted {
        /// Which.
        submission: SubmissionId,
        /// Of which team.
        team: TeamId,
        /// For which problem.
        problem: ProblemId,
        /// When it was received.
        at: Timestamp,
    },
    /// A judgement ended. It replaces the one before, unless that has a higher generation.
    Judged {
        /// Which judging.
        judgement: JudgementId,
        /// What it ended in.
        verdict: Verdict,
    },
    /// A submission was cancelled: it is as if it had never come.
    Withdrawn {
        /// Which.
        submission: SubmissionId,
    },
    /// The public may see everything.
    Thawed,
}

/// A line of a scoreboard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    /// 1 for the best; teams that are equal share a rank and the ranks after it stay empty.
    pub rank: u32,
    /// The team.
    #[schema(value_type = String)]
    pub team_id: TeamId,
    /// Its name.
    pub team_name: String,
    /// Its university.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub organization: Option<String>,
    /// Problems solved.
    pub num_solved: u32,
    /// Penalty time, minutes.
    pub total_time: u64,
    /// A cell per problem, in the order of the contest.
    pub problems: Vec<Cell>,
}

/// What a team did on a problem.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Cell {
    /// The problem.
    #[schema(value_type = String)]
    pub problem_id: ProblemId,
    /// Its label.
    pub label: String,
    /// Judged submissions up to and including the first accepted one, CE included (Contest API, `num_judged`).
    pub num_judged: u32,
    /// Those of them that cost penalty time.
    pub num_penalised: u32,
    /// Submissions that are not judged or hidden by the freeze, unless an earlier one is accepted.
    pub num_pending: u32,
    /// Whether it is solved.
    pub solved: bool,
    /// Minute of the contest at which it was solved.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub time: Option<u64>,
    /// Whether nobody solved it earlier, with no earlier submission still pending.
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

    /// Whether the public board shows everything although the contest froze.
    #[must_use]
    pub fn is_thawed(&self) -> bool {
        self.thawed
    }

    /// Applies what an event of the log means for this contest, which may be nothing.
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

    /// Applies a change. Submissions of other teams, for other problems or outside the contest's time, and judgements of
    /// submissions it does not know, change nothing.
    pub fn apply(&mut self, change: &Change) {
        match change {
            Change::Submitted {
                submission,
                team,
                problem,
                at,
            } => {
                if self.contest.is_open(*at) {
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

    /// Whether a row of a board looks different since its changes were asked for last.
    #[must_use]
    pub fn has_changed(&self, view: View) -> bool {
        match view {
            View::Jury => self.jury.has_changed(),
            View::Public => self.public.has_changed(),
        }
    }

    /// The rows of a board that look different since this was asked last, ranks included, best first. It costs as much as there are
    /// teams, a change does not.
    pub fn changes(&mut self, view: View) -> Vec<Row> {
        match view {
            View::Jury => self.jury.changes(),
            View::Public => self.public.changes(),
        }
    }

    /// All rows of a board, best first; equal teams in alphabetical order of their names.
    #[must_use]
    pub fn rows(&self, view: View) -> Vec<Row> {
        match view {
            View::Jury => self.jury.rows(),
            View::Public => self.public.rows(),
        }
    }

    /// The sentence a frozen board must show (CCS Requirements, "Freezing the Scoreboard"); `None` when it is not frozen.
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
