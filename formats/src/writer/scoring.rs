//! Names the testcases of an imported problem, and writes their limits and `scoring.yaml`.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use judging::grading::{equal_share_of_remainder, sum_of_points};
use judging::packages::{PackageError, SCORING_FILE};
use serde_json::{Map, Value, json};

use super::names::{self, Paths};
use super::output::Output;
use crate::finishing::MIB;
use crate::model::Problem;
use crate::model::scoring::{Aggregation, PassRule, Subtask};

/// The number of characters that are kept of a subtask's name.
const MAX_NAME_CHARS: usize = 48;

/// The names that tests and subtasks have in the package.
pub(super) struct Layout {
    /// The path of each test below `data/`, without an extension.
    pub(super) tests: Vec<String>,
    /// The name of each subtask, by its original name.
    subtasks: BTreeMap<String, String>,
}

impl Layout {
    /// Returns the key of `submissions.yaml` for a subtask, or `None` if there is no such subtask.
    pub(super) fn scope(&self, subtask: &str) -> Option<String> {
        Some(format!("subtasks/{}", self.subtasks.get(subtask)?))
    }

    /// Lists tests in one string, because a YAML file may have only a limited number of nodes.
    fn list(&self, tests: impl Iterator<Item = usize>) -> Value {
        Vec::from_iter(tests.map(|at| self.tests[at].as_str()))
            .join(" ")
            .into()
    }
}

pub(super) fn write(problem: &Problem, out: &mut Output<'_>) -> Result<Layout, PackageError> {
    let scoring = &problem.scoring;
    let members = scoring.subtasks.iter().flat_map(|it| &it.tests);
    let mut used = members.map(|it| &it.test).chain(&scoring.stop_on_failure);
    if used.any(|test| *test >= problem.tests.len()) {
        return Err(out.error("a subtask has a test that does not exist"));
    }
    let layout = Layout {
        tests: test_paths(problem),
        subtasks: subtask_names(problem, out)?,
    };
    limits(problem, &layout, out);
    if !layout.tests.is_sorted() {
        out.set(SCORING_FILE, "order", layout.list(0..layout.tests.len()));
    }
    if scoring.subtasks.is_empty() {
        return Ok(layout);
    }
    out.add_type("scoring");
    let subtasks = scoring.subtasks.iter().map(|it| subtask(it, &layout, out));
    let subtasks = subtasks.collect::<Result<Value, _>>()?;
    let stops = &scoring.stop_on_failure;
    for (is_used, key, value) in [
        (true, "subtasks", subtasks),
        (
            scoring.pass == PassRule::Accepted,
            "pass",
            json!("accepted"),
        ),
        (scoring.pass == PassRule::Capped, "pass", json!("capped")),
        (scoring.round_down, "round_down", json!(true)),
        (scoring.extra_points, "extra_points", json!(true)),
        (
            !stops.is_empty(),
            "stop_on_failure",
            layout.list(stops.iter().copied()),
        ),
    ] {
        if is_used {
            out.set(SCORING_FILE, key, value);
        }
    }
    Ok(layout)
}

/// Keeps the original names if they sort in judging order, and otherwise pads or numbers them. The
/// answers to an output-only problem are matched by name, so its names always stay.
fn test_paths(problem: &Problem) -> Vec<String> {
    let mut names = Vec::from_iter(problem.tests.iter().map(|it| names::valid(&it.name)));
    let is_ordered = |names: &[String]| names.is_sorted_by(|a, b| a < b);
    // The settings of a testcase with such a name would be taken for those of its group.
    let is_reserved = |name: &String| name == "test_group" || name == "testdata";
    if !problem.output_only && (!is_ordered(&names) || names.iter().any(is_reserved)) {
        let longest = names.iter().map(String::len).max().unwrap_or(0);
        let padded = Vec::from_iter(names.iter().map(|name| format!("{name:0>longest$}")));
        let are_numbers = names.iter().all(|name| name.parse::<u64>().is_ok());
        let width = names.len().to_string().len();
        let numbered = |(name, number): (&String, usize)| format!("{number:0width$}-{name}");
        names = match are_numbers && is_ordered(&padded) {
            true => padded,
            false => names.iter().zip(1..).map(numbered).collect(),
        };
    }
    let mut paths = Paths::default();
    let dirs = problem
        .tests
        .iter()
        .map(|it| if it.is_sample { "sample" } else { "secret" });
    dirs.zip(names)
        .map(|(dir, name)| paths.claim(&format!("{dir}/{name}")))
        .collect()
}

fn subtask_names(
    problem: &Problem,
    out: &Output<'_>,
) -> Result<BTreeMap<String, String>, PackageError> {
    let mut names = BTreeMap::new();
    let mut taken = BTreeSet::new();
    let allowed = |it: char| {
        if it.is_alphanumeric() || ".-".contains(it) {
            it
        } else {
            '_'
        }
    };
    for Subtask { name: original, .. } in &problem.scoring.subtasks {
        let mut name: String = original.chars().take(MAX_NAME_CHARS).map(allowed).collect();
        while name.is_empty() || !taken.insert(name.clone()) {
            name = format!("{name}_{}", names.len() + 1);
        }
        if names.insert(original.clone(), name).is_some() {
            return Err(out.error(format!("two subtasks are named {original:.64}")));
        }
    }
    Ok(names)
}

fn subtask(subtask: &Subtask, layout: &Layout, out: &Output<'_>) -> Result<Value, PackageError> {
    let broken = |rule: &str| out.error(format!("subtask {:.64} {rule}", subtask.name));
    let mut entry = json!({
        "name": layout.subtasks[&subtask.name],
        "aggregation": subtask.aggregation.name(),
    });
    if let Aggregation::Threshold(threshold) = subtask.aggregation {
        entry["threshold"] = json!(threshold);
    }
    let members = members(subtask).map_err(broken)?;
    let unstated = members.iter().filter(|(_, points)| points.is_none());
    let unstated = Vec::from_iter(unstated.map(|(test, _)| *test));
    // The points of the tests decide a sum, even where the original states another total.
    let is_derived = subtask.aggregation == Aggregation::Sum && unstated.is_empty();
    if let Some(points) = subtask.points.filter(|_| !is_derived) {
        entry["points"] = json!(points);
    }
    if !unstated.is_empty() {
        entry["testcases"] = layout.list(unstated.into_iter());
    }
    for (test, points) in members.iter().filter(|(_, points)| points.is_some()) {
        entry["testcase_points"][&layout.tests[*test]] = json!(points);
    }
    let mut required = Vec::new();
    for name in &subtask.requires {
        let unknown = || broken(&format!("depends on {name:.64}, which does not exist"));
        required.push(layout.subtasks.get(name).ok_or_else(unknown)?.as_str());
    }
    if !required.is_empty() {
        entry["requires"] = json!(required.join(" "));
    }
    Ok(entry)
}

/// Returns the points of each test. A test that is listed again counts again.
fn members(subtask: &Subtask) -> Result<BTreeMap<usize, Option<f64>>, &'static str> {
    let once = BTreeMap::from_iter(subtask.tests.iter().map(|it| (it.test, it.points)));
    let stated = || subtask.tests.iter().filter_map(|it| it.points);
    if !stated()
        .chain(subtask.points)
        .all(|it| (0.0..=1e9).contains(&it))
    {
        return Err("has points that are not between 0 and 1000000000");
    }
    if once.len() == subtask.tests.len() {
        return Ok(once);
    }
    let full = subtask.points.unwrap_or(0.0);
    let unstated = subtask.tests.len() - stated().count();
    let add = |a, b| sum_of_points([a, b].into_iter());
    let (default, combine): (f64, fn(f64, f64) -> f64) = match subtask.aggregation {
        Aggregation::Sum | Aggregation::PassFail => (
            equal_share_of_remainder(full, sum_of_points(stated()), unstated),
            add,
        ),
        Aggregation::Min | Aggregation::Threshold(_) => (full, f64::min),
        Aggregation::Max => (full, f64::max),
        Aggregation::Product => return Err("multiplies the result of one test several times"),
    };
    let mut merged = BTreeMap::<usize, Option<f64>>::new();
    for member in &subtask.tests {
        let points = member.points.unwrap_or(default);
        let sum = merged.entry(member.test).or_default();
        *sum = Some(sum.map_or(points, |before| combine(before, points)));
    }
    Ok(merged)
}

fn limits(problem: &Problem, layout: &Layout, out: &mut Output<'_>) {
    for (test, stem) in problem.tests.iter().zip(&layout.tests) {
        let time = test.time_limit.filter(|it| Some(*it) != problem.time_limit);
        let memory = test
            .memory_bytes
            .filter(|it| Some(*it) != problem.memory_bytes);
        let limits = numbers([
            ("time_limit", time.map(|it| it.as_secs_f64())),
            ("memory", memory.map(|it| it as f64 / MIB as f64)),
        ]);
        if !limits.is_empty() {
            out.set(&format!("data/{stem}.yaml"), "limits", limits.into());
        }
    }
    for (language, factors) in &problem.scoring.language_factors {
        let factors = numbers([("time", factors.time), ("memory", factors.memory)]);
        out.set(
            "problem.yaml",
            "language_factors",
            json!({language: factors}),
        );
    }
}

/// Returns a map of the numbers that are given.
fn numbers(entries: [(&str, Option<f64>); 2]) -> Map<String, Value> {
    let entry = |(key, number): (&str, Option<f64>)| Some((key.to_owned(), number?.into()));
    entries.into_iter().filter_map(entry).collect()
}
