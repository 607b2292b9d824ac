//! Turns the points and groups of a testset into subtasks.

use judging::packages::PackageError;

use super::Package;
use super::xml::Element;
use crate::model::judging::Judging;
use crate::model::scoring::{Aggregation, PassRule, Scoring, Subtask, SubtaskTest};

/// The maximum number of groups.
const MAX_GROUPS: usize = 1000;
/// Polygon's own limit on points.
const MAX_POINTS: f64 = 1e9;

/// Returns the default for a problem without points, whose groups decide nothing.
pub(super) fn read(
    package: &Package<'_>,
    testset: &Element,
    judging: &Judging,
) -> Result<Scoring, PackageError> {
    let mut subtasks = subtasks(package, testset)?;
    let is_percent = package.has_percent_points();
    let gives_points = !is_percent && gives_points(package, testset, judging)?;
    if !gives_points && subtasks.iter().all(|it| total(it) == 0.0) {
        return Ok(Scoring::default());
    }
    for subtask in subtasks
        .iter_mut()
        .filter(|it| it.aggregation == Aggregation::PassFail)
    {
        subtask.points = Some(total(subtask));
        if is_percent {
            // The lowest percentage counts, even that of a test without points.
            subtask.aggregation = Aggregation::Min;
            subtask.tests.iter_mut().for_each(|it| it.points = None);
        } else if gives_points {
            package.warn(
                "a complete-group earns all or none of its points, even if the checker \
                gives other points",
            );
        }
    }
    let mut groups = testset.all("groups/group").into_iter();
    if groups.any(|it| it.get("feedback-policy").is_some_and(|it| it != "complete")) {
        package.warn("feedback-policy is not imported; a contest's own feedback setting applies");
    }
    Ok(Scoring {
        subtasks,
        pass: if is_percent {
            PassRule::Capped
        } else {
            PassRule::FullScore
        },
        extra_points: !is_percent,
        ..Scoring::default()
    })
}

/// Returns the groups that have tests, in the order of their first tests.
fn subtasks(package: &Package<'_>, testset: &Element) -> Result<Vec<Subtask>, PackageError> {
    let mut subtasks: Vec<Subtask> = Vec::new();
    let groups = testset.all("groups/group");
    for (test, element) in testset.all("tests/test").into_iter().enumerate() {
        let name = element.get("group").unwrap_or_default();
        let points = Some(points(package, element)?.unwrap_or(0.0));
        match subtasks.iter_mut().find(|it| it.name == name) {
            Some(subtask) => subtask.tests.push(SubtaskTest { test, points }),
            None => subtasks.push(Subtask {
                name: name.to_owned(),
                aggregation: Aggregation::Sum,
                tests: vec![SubtaskTest { test, points }],
                ..Subtask::default()
            }),
        }
        if subtasks.len().max(groups.len()) > MAX_GROUPS {
            return Err(package.error(format!("has more than {MAX_GROUPS} groups")));
        }
    }
    let used = Vec::from_iter(subtasks.iter().map(|it| it.name.clone()));
    for (index, group) in groups.iter().enumerate() {
        let name = package.required(group, "name")?;
        if groups[..index]
            .iter()
            .any(|it| it.get("name") == Some(name))
        {
            return Err(package.error(format!("group {name} is defined twice")));
        }
        let Some(subtask) = subtasks.iter_mut().find(|it| it.name == name) else {
            package.warn(format!("group {name} has no tests and is left out"));
            if points(package, group)?.is_some_and(|it| it > 0.0) {
                let subtask = format!("group {name}");
                let source = package.source;
                source.note_unreachable_points(package.descriptor, &subtask);
            }
            continue;
        };
        apply_policy(package, group, subtask)?;
        for dependency in group.all("dependencies/dependency") {
            let other = package.required(dependency, "group")?;
            if used.iter().any(|it| it == other) {
                subtask.requires.push(other.to_owned());
            } else if groups.iter().all(|it| it.get("name") != Some(other)) {
                let message = format!("group {name} depends on the unknown group {other}");
                return Err(package.error(message));
            }
        }
    }
    if let Some(ungrouped) = subtasks.iter_mut().find(|it| it.name.is_empty()) {
        ungrouped.name = "tests".to_owned();
        while used.contains(&ungrouped.name) {
            ungrouped.name.push('_');
        }
    }
    Ok(subtasks)
}

fn apply_policy(
    package: &Package<'_>,
    group: &Element,
    subtask: &mut Subtask,
) -> Result<(), PackageError> {
    match group.get("points-policy") {
        None | Some("each-test") => {}
        Some("complete-group") => {
            subtask.aggregation = Aggregation::PassFail;
            subtask.points = points(package, group)?;
        }
        Some(other) => {
            return Err(package.unsupported(format!("the points-policy {other} is unknown")));
        }
    }
    Ok(())
}

fn points(package: &Package<'_>, element: &Element) -> Result<Option<f64>, PackageError> {
    let parse = |text: &str| {
        let points = text
            .trim()
            .parse()
            .ok()
            .filter(|it| (0.0..=MAX_POINTS).contains(it));
        let invalid = || format!("points must be a number from 0 to {MAX_POINTS}, not {text:?}");
        points.ok_or_else(|| package.error(invalid()))
    };
    element.get("points").map(parse).transpose()
}

/// Points have few decimals, so rounding removes only the error of adding floats.
fn total(subtask: &Subtask) -> f64 {
    let sum: f64 = subtask.tests.iter().filter_map(|it| it.points).sum();
    subtask.points.unwrap_or((sum * 1e6).round() / 1e6)
}

/// Returns whether the checker or interactor may give points that the tests do not declare. It
/// tells a scored problem from a pass-fail one when all tests have 0 points.
fn gives_points(
    package: &Package<'_>,
    testset: &Element,
    judging: &Judging,
) -> Result<bool, PackageError> {
    let are_enabled = testset
        .all("tests/test")
        .iter()
        .any(|it| it.get("points").is_some());
    let words: &[&str] = if are_enabled {
        &["quitp", "_points", "\"points", "'points", "_pc("]
    } else {
        &["quitp("]
    };
    for checker in judging.checker.iter().chain(&judging.interactor) {
        let program = &checker.program;
        for file in program.files.iter().filter(|it| it.name == program.main) {
            let text = package.source.searchable_text_of(&file.content)?;
            let is_testlib = !are_enabled && text.contains("_TESTLIB_H_");
            if !is_testlib && words.iter().any(|word| uses(&text, word)) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns whether `word` occurs outside comment lines, and not as the end of a longer name.
fn uses(text: &str, word: &str) -> bool {
    let is_name = |it: char| it.is_alphanumeric() || it == '_';
    let mut lines = text.lines().filter(|it| !it.trim_start().starts_with("//"));
    lines.any(|line| {
        let mut found = line.match_indices(word);
        found.any(|(at, _)| !word.starts_with('_') || !line[..at].ends_with(is_name))
    })
}
