//! Derives the subtasks from `score_type_parameters`, or else from the list of tests.

use fancy_regex::RegexBuilder;
use judging::packages::leftovers::keys::MapContent;
use judging::yaml;
use serde_json::Value;

use super::TASK_MAKER;
use super::outline::Outline;
use crate::model::scoring::{Aggregation, Subtask};
use crate::olympiad::settings::Settings;
use crate::olympiad::{MAX_SUBTASKS, Result, even_shares, is_points, remove_empty, subtask};

const PARAMETERS: &str = "score_type_parameters";
/// The keys of a subtask that is a map, in the order of one that is a list.
const FIELDS: [&str; 4] = [
    "max_score",
    "testcases",
    "threshold",
    "always_show_testcases",
];
/// The limits of a pattern. It is matched against names of three or four digits.
const MAX_PATTERN_BYTES: usize = 16 << 10;
const MAX_COMPILED_BYTES: usize = 1 << 20;
const MAX_BACKTRACKS: usize = 100;

/// Returns whether the settings replace the subtasks of `gen/GEN`.
pub(super) fn is_declared(task: &Settings<'_>) -> bool {
    ["score_type", PARAMETERS, "n_input"]
        .iter()
        .all(|key| task.get(key).is_some())
}

pub(super) fn subtasks(task: &Settings<'_>, outline: &Outline) -> Result<Vec<Subtask>> {
    let kind = task.text("score_type")?;
    let (path, mut subtasks) = match kind.as_deref() {
        Some(kind) if is_declared(task) => (task.path, declared(task, kind, outline)?),
        kind => (outline.path, listed(task, kind, outline)?),
    };
    remove_empty(task.source, path, &mut subtasks)?;
    Ok(subtasks)
}

fn listed(task: &Settings<'_>, kind: Option<&str>, outline: &Outline) -> Result<Vec<Subtask>> {
    let is_task_maker = task.path == TASK_MAKER;
    let aggregation = match (kind, is_task_maker) {
        (Some("sum"), _) | (Some("Sum"), true) => Aggregation::Sum,
        (Some("min"), _) | (Some("Min" | "GroupMin"), true) => Aggregation::Min,
        (Some(kind), true) => return unknown_type(task, kind),
        _ => {
            if kind.is_some() || task.get(PARAMETERS).is_some() {
                task.warn_ignored(
                    "score_type",
                    &format!("score_type counts only together with {PARAMETERS} and n_input"),
                    &format!("give all of score_type, {PARAMETERS} and n_input, or remove it"),
                );
            }
            match (outline.groups.len(), is_task_maker) {
                (0, _) | (1, true) => Aggregation::Sum,
                _ => Aggregation::Min,
            }
        }
    };
    if outline.groups.is_empty() {
        let total = task.points("total_value")?.unwrap_or(100.0);
        return Ok(vec![Subtask {
            aggregation,
            ..even_shares(total, outline.tests.len())
        }]);
    }
    let edges = dependencies(outline).map_err(|why| task.source.error(outline.path, why))?;
    let one = |(index, name): (usize, &String)| {
        let included = reachable(&edges, index);
        let tests = (0..outline.tests.len()).filter(|test| included[outline.tests[*test].group]);
        Subtask {
            aggregation,
            ..subtask(name, outline.groups[index].points, tests)
        }
    };
    Ok(names(outline, outline.groups.len())
        .iter()
        .enumerate()
        .map(one)
        .collect())
}

/// Returns `count` distinct names: those of the outline if it has as many subtasks, or numbers.
fn names(outline: &Outline, count: usize) -> Vec<String> {
    let mut names = Vec::new();
    for index in 0..count {
        let group = outline
            .groups
            .get(index)
            .filter(|_| outline.groups.len() == count);
        let number = index + 1;
        let mut name = group
            .and_then(|it| it.name.clone())
            .unwrap_or_else(|| number.to_string());
        while names.contains(&name) {
            name = format!("{name}-{number}");
        }
        names.push(name);
    }
    names
}

/// Returns the subtasks that each one includes directly.
fn dependencies(outline: &Outline) -> Result<Vec<Vec<usize>>, String> {
    let mut edges = Vec::new();
    for group in &outline.groups {
        let mut targets = Vec::new();
        if group.includes.iter().any(|name| name == "*") {
            targets.extend(0..outline.groups.len());
        }
        for name in group.includes.iter().filter(|name| *name != "*") {
            let found = outline
                .groups
                .iter()
                .position(|it| it.name.as_ref() == Some(name));
            targets.push(found.ok_or_else(|| format!("STDEP names the unknown subtask {name}"))?);
        }
        edges.push(targets);
    }
    Ok(edges)
}

/// Marks the nodes that can be reached from `start`. The graph may have cycles.
fn reachable(edges: &[Vec<usize>], start: usize) -> Vec<bool> {
    let mut seen = vec![false; edges.len()];
    let mut pending = vec![start];
    while let Some(node) = pending.pop() {
        if !std::mem::replace(&mut seen[node], true) {
            pending.extend(&edges[node]);
        }
    }
    seen
}

fn unknown_type<T>(task: &Settings<'_>, kind: &str) -> Result<T> {
    Err(task
        .source
        .unsupported_error(task.path, format!("the score_type {kind} is not supported")))
}

fn declared(task: &Settings<'_>, kind: &str, outline: &Outline) -> Result<Vec<Subtask>> {
    let count = outline.tests.len();
    let rows = match task.get(PARAMETERS) {
        Some(Value::String(json)) => serde_json::from_str(json).ok(),
        value => value.and_then(Value::as_array).cloned(),
    };
    let aggregation = match kind {
        "Sum" if rows.is_none() => {
            let each = task.points(PARAMETERS)?.unwrap_or_default();
            let mut all = Subtask {
                points: None,
                ..even_shares(0.0, count)
            };
            all.tests
                .iter_mut()
                .for_each(|test| test.points = Some(each));
            return Ok(vec![all]);
        }
        // task-maker writes a list for a sum too.
        "Sum" => Aggregation::Sum,
        "GroupMin" | "GroupThreshold" => Aggregation::Min,
        "GroupMul" => Aggregation::Product,
        _ => return unknown_type(task, kind),
    };
    let rows = rows.filter(|rows: &Vec<Value>| (1..=MAX_SUBTASKS).contains(&rows.len()));
    let rows = rows.ok_or_else(|| {
        task.error(format!(
            "{PARAMETERS} must list 1 to {MAX_SUBTASKS} subtasks"
        ))
    })?;
    let mut subtasks = Vec::new();
    let mut next = 0;
    for (row, name) in rows.iter().zip(names(outline, rows.len())) {
        let wrong = |why: &str| {
            task.error(format!(
                "{} in {PARAMETERS} {why}",
                yaml::display_value(row)
            ))
        };
        // A row is a list or a map.
        let field = |index: usize| row.get(FIELDS[index]).unwrap_or(&row[index]);
        let keys = row
            .as_object()
            .into_iter()
            .flatten()
            .map(|(key, _)| key.as_str());
        task.source
            .warn_unknown(task.path, keys, &FIELDS, MapContent::Rules);
        let number = |index: usize| yaml::number(field(index)).filter(is_points);
        let points =
            number(0).ok_or_else(|| wrong("must begin with its points, or have max_score"))?;
        let tests = members(field(1), &mut next, count).map_err(wrong)?;
        let aggregation = match kind {
            "GroupThreshold" => {
                Aggregation::Threshold(number(2).ok_or_else(|| wrong("has no threshold"))?)
            }
            _ => aggregation,
        };
        subtasks.push(Subtask {
            aggregation,
            ..subtask(&name, points, tests)
        });
    }
    Ok(subtasks)
}

/// Selects tests by a count from `next`, by a pattern for the start of their names, or by a list.
fn members(selector: &Value, next: &mut usize, count: usize) -> Result<Vec<usize>, &'static str> {
    const TOO_MANY: &str = "has more tests than n_input";
    const PATTERN: &str = "has a pattern that is invalid or too complex";
    let number = |value| usize::try_from(yaml::whole_number(value)?).ok();
    let mut tests = Vec::new();
    match selector {
        Value::Number(_) => {
            let size = number(selector)
                .filter(|size| *size <= count - *next)
                .ok_or(TOO_MANY)?;
            tests.extend(*next..*next + size);
            *next += size;
        }
        Value::String(pattern) if pattern.len() > MAX_PATTERN_BYTES => return Err(PATTERN),
        Value::String(pattern) => {
            let mut builder = RegexBuilder::new(&format!("^(?:{pattern})"));
            builder
                .backtrack_limit(MAX_BACKTRACKS)
                .delegate_size_limit(MAX_COMPILED_BYTES);
            let pattern = builder.build().map_err(|_| PATTERN)?;
            for test in 0..count {
                if pattern
                    .is_match(format!("{test:03}").as_str())
                    .map_err(|_| PATTERN)?
                {
                    tests.push(test);
                }
            }
        }
        Value::Array(names) => {
            for name in names {
                tests.push(
                    number(name)
                        .filter(|it| *it < count)
                        .ok_or("names an unknown test")?,
                );
            }
            tests.sort_unstable();
            tests.dedup();
        }
        _ => return Err("needs a number of tests or a pattern"),
    }
    Ok(tests)
}
