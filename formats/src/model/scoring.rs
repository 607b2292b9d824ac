//! How the tests of an imported problem are scored and limited. A test is named by its index in
//! the problem's list of tests, which is also the judging order.

use std::collections::BTreeMap;

pub use judging::packages::{Aggregation, LimitFactors, PassRule};

/// The scoring rules. The default, without subtasks, is a pass-fail problem.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Scoring {
    /// The score is the sum of these. Tests that have points but no group form a
    /// [`Aggregation::Sum`] subtask. A test outside all subtasks is judged and earns nothing.
    pub subtasks: Vec<Subtask>,
    /// When a test has passed, for [`Subtask::requires`] and `stop_on_failure`.
    pub pass: PassRule,
    /// Whether a partial score of a test is rounded down to a whole number.
    pub round_down: bool,
    /// Whether a checker may give more points than a test has. Otherwise that is a judge error.
    pub extra_points: bool,
    /// The tests whose failure ends all judging. Points that were earned before are kept.
    pub stop_on_failure: Vec<usize>,
    /// The factors of all time and memory limits, by language id.
    pub language_factors: BTreeMap<String, LimitFactors>,
}

/// A set of tests that is scored together.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Subtask {
    /// A unique name. The writer replaces characters that a package does not allow.
    pub name: String,
    /// The full score. `None` takes it from the tests: their sum for [`Aggregation::Sum`] and
    /// [`Aggregation::PassFail`], and otherwise their maximum.
    pub points: Option<f64>,
    /// How the scores of the tests are combined.
    pub aggregation: Aggregation,
    /// The tests, which may be samples and may belong to other subtasks too. Each runs once.
    pub tests: Vec<SubtaskTest>,
    /// The names of earlier or later subtasks that must pass, or this one scores 0.
    pub requires: Vec<String>,
}

/// A test in a subtask.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SubtaskTest {
    /// The index of the test.
    pub test: usize,
    /// Its full score in this subtask. `None` means an exact, equal share of what the other tests
    /// leave for [`Aggregation::Sum`], and otherwise the points of the subtask.
    pub points: Option<f64>,
}

impl From<usize> for SubtaskTest {
    fn from(test: usize) -> Self {
        Self { test, points: None }
    }
}
