//! The rules of `scoring.yaml`, which replace those of the test groups. Subtasks are sets of
//! testcases, so they may overlap and may contain samples.

mod reading;
mod selection;
mod subtasks;

use bincode::{Decode, Encode};

pub(super) use self::reading::read;
use crate::grading::sum_of_points;

/// The name of the file, at the top of a package.
pub const SCORING_FILE: &str = "scoring.yaml";

/// The scoring rules of a package. Testcases and subtasks are named by index.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct Scoring {
    /// The score is the sum of these. Empty in a pass-fail problem.
    pub subtasks: Vec<Subtask>,
    /// When a testcase has passed.
    pub pass: PassRule,
    /// Whether a partial score of a testcase is rounded down to a whole number.
    pub round_down: bool,
    /// Whether a validator may give more points than a testcase has.
    pub extra_points: bool,
    /// The sum of the points of the subtasks.
    pub points: f64,
    /// The role of each testcase of the package.
    pub testcases: Vec<TestcaseScoring>,
    /// For each subtask, those that require it.
    pub dependents: Vec<Vec<usize>>,
}

/// The part that a testcase has in scoring.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct TestcaseScoring {
    /// Its subtasks, each with the points that it has there.
    pub subtasks: Vec<(usize, f64)>,
    /// Whether its failure ends the judging.
    pub stop_on_failure: bool,
}

/// A set of testcases that is scored together.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub struct Subtask {
    /// Its unique name.
    pub name: String,
    /// The full score.
    pub points: f64,
    /// How the scores of the testcases are combined.
    pub aggregation: Aggregation,
    /// Each testcase, with its points in this subtask, in judging order.
    pub testcases: Vec<(usize, f64)>,
    /// The subtasks that must pass, or this one scores 0. They form no cycle.
    pub requires: Vec<usize>,
}

/// How the scores of testcases are combined into that of a subtask.
#[derive(Clone, Copy, Debug, Default, PartialEq, Encode, Decode)]
pub enum Aggregation {
    /// The sum.
    Sum,
    /// The lowest score, and at most the points of the subtask.
    #[default]
    Min,
    /// The highest score.
    Max,
    /// The points of the subtask times the fraction that each testcase earned.
    Product,
    /// The points of the subtask if each fraction is above 0 and at most this, and otherwise 0.
    Threshold(f64),
    /// The points of the subtask if each testcase earned its full score, and otherwise 0.
    PassFail,
}

/// When a testcase has passed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub enum PassRule {
    /// It is accepted with its full score.
    #[default]
    FullScore,
    /// It is accepted with any score.
    Accepted,
    /// It is accepted, and its fraction is the most that a testcase earns in a dependent subtask.
    Capped,
}

impl Scoring {
    /// Creates the default rules for these subtasks and this number of testcases.
    pub(crate) fn new(subtasks: Vec<Subtask>, testcases: usize) -> Self {
        let mut testcases = vec![TestcaseScoring::default(); testcases];
        let mut dependents = vec![Vec::new(); subtasks.len()];
        for (index, subtask) in subtasks.iter().enumerate() {
            for &(testcase, points) in &subtask.testcases {
                testcases[testcase].subtasks.push((index, points));
            }
            for &required in &subtask.requires {
                dependents[required].push(index);
            }
        }
        Self {
            points: sum_of_points(subtasks.iter().map(|it| it.points)),
            subtasks,
            testcases,
            dependents,
            ..Self::default()
        }
    }

    /// Returns the full score, or `None` if the package states no points.
    #[must_use]
    pub fn max_score(&self) -> Option<f64> {
        (self.points > 0.0).then_some(self.points)
    }
}

impl Subtask {
    /// The start of the path of every subtask, and of no group.
    pub const PATH_PREFIX: &str = "subtasks/";

    /// Returns the path by which `submissions.yaml` and scoreboards name it.
    #[must_use]
    pub fn path(&self) -> String {
        format!("{}{}", Self::PATH_PREFIX, self.name)
    }
}

impl Aggregation {
    /// Returns its name in `scoring.yaml`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Sum => "sum",
            Self::Min => "min",
            Self::Max => "max",
            Self::Product => "product",
            Self::Threshold(_) => "threshold",
            Self::PassFail => "pass-fail",
        }
    }
}

fn is_subtask_name(name: &str) -> bool {
    let is_allowed = |it: char| it.is_alphanumeric() || "_.-".contains(it);
    (1..=64).contains(&name.chars().count()) && name.chars().all(is_allowed)
}
