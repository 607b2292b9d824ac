//! Reads the list `subtasks` of `scoring.yaml`, and fills in the points that it leaves out.

use std::collections::BTreeMap;

use super::super::error::PackageError;
use super::super::fields::Fields;
use super::selection::Names;
use super::{Aggregation, Subtask, is_subtask_name};
use crate::grading::{equal_share_of_remainder, sum_of_points};
use crate::yaml;

const MAX_SUBTASKS: usize = 2000;
const MAX_POINTS: f64 = 1e9;

/// The testcases of a subtask, with their points if those are given.
type Members = BTreeMap<usize, Option<f64>>;

pub(super) fn read(fields: &Fields<'_>, names: &mut Names) -> Result<Vec<Subtask>, PackageError> {
    let entries = fields.maps("subtasks")?;
    if entries.len() > MAX_SUBTASKS {
        return Err(fields.rule(format!("there can be at most {MAX_SUBTASKS} subtasks")));
    }
    let mut subtasks = Vec::new();
    let mut indexes = BTreeMap::new();
    for entry in &entries {
        let subtask = subtask(entry, names)?;
        if indexes
            .insert(subtask.name.clone(), subtasks.len())
            .is_some()
        {
            return Err(fields.rule(format!("two subtasks are named {}", subtask.name)));
        }
        subtasks.push(subtask);
    }
    for (subtask, entry) in subtasks.iter_mut().zip(&entries) {
        for name in entry.words("requires")?.unwrap_or_default() {
            let Some(required) = indexes.get(&name) else {
                return Err(fields.rule(format!(
                    "subtask {} requires \"{name:.64}\", which is not a subtask",
                    subtask.name
                )));
            };
            subtask.requires.push(*required);
        }
    }
    match in_cycle(&subtasks) {
        Some(name) => Err(fields.rule(format!(
            "subtask {name} requires itself through a cycle of dependencies"
        ))),
        None => Ok(subtasks),
    }
}

fn subtask(entry: &Fields<'_>, names: &mut Names) -> Result<Subtask, PackageError> {
    let name = entry.text("name")?.filter(|it| is_subtask_name(it));
    let name =
        name.ok_or_else(|| entry.wrong("name", "1 to 64 letters, digits, '_', '.' and '-'"))?;
    let aggregation = aggregation(entry)?;
    let listed = names.select(entry, "testcases")?;
    let mut members: Members = listed.into_iter().map(|index| (index, None)).collect();
    if let Some(own) = entry.map("testcase_points")? {
        for pattern in own.keys() {
            let points = points(&own, &pattern)?;
            for index in names.matching(entry, &pattern)? {
                if members.insert(index, points).flatten().is_some() {
                    let rule = format!("subtask {name} gives points twice to \"{pattern}\"");
                    return Err(entry.rule(rule));
                }
            }
        }
    }
    entry.know(&["points", "requires"]);
    entry.refuse_unknown()?;
    let mut subtask = Subtask {
        name,
        aggregation,
        ..Subtask::default()
    };
    let filled = fill(&mut subtask, points(entry, "points")?, &members);
    filled.map_err(|rule| entry.rule(format!("subtask {} {rule}", subtask.name)))?;
    Ok(subtask)
}

fn aggregation(entry: &Fields<'_>) -> Result<Aggregation, PackageError> {
    Ok(match entry.choice("aggregation")?.as_deref() {
        None | Some("min") => Aggregation::Min,
        Some("sum") => Aggregation::Sum,
        Some("max") => Aggregation::Max,
        Some("product") => Aggregation::Product,
        Some("pass-fail") => Aggregation::PassFail,
        Some("threshold") => {
            let threshold = entry.positive("threshold", f64::MAX)?;
            Aggregation::Threshold(threshold.ok_or_else(|| entry.wrong("threshold", "a number"))?)
        }
        Some(_) => {
            let expected = "min, sum, max, product, threshold or pass-fail";
            return Err(entry.wrong("aggregation", expected));
        }
    })
}

fn points(fields: &Fields<'_>, key: &str) -> Result<Option<f64>, PackageError> {
    let read = |value| {
        let number = yaml::number(value).filter(|it| (0.0..=MAX_POINTS).contains(it));
        number.ok_or_else(|| fields.wrong(key, "a number from 0 to 1000000000"))
    };
    fields.any(key).map(read).transpose()
}

/// Sets the points of the subtask and of each of its testcases.
fn fill(subtask: &mut Subtask, given: Option<f64>, members: &Members) -> Result<(), String> {
    let stated = || members.values().flatten().copied();
    let unstated = members.len() - stated().count();
    let total = sum_of_points(stated());
    let points = match (given, subtask.aggregation) {
        (Some(points), _) => points,
        (None, _) if unstated > 0 => {
            return Err("needs points, or testcase_points for each testcase".to_owned());
        }
        (None, Aggregation::Sum | Aggregation::PassFail) => total,
        (None, _) => stated().fold(0.0, f64::max),
    };
    if members.is_empty() && points > 0.0 {
        return Err("has points but no testcases".to_owned());
    }
    let mut default = points;
    if subtask.aggregation == Aggregation::Sum {
        let slack = points * 1e-9;
        if total > points + slack || (unstated == 0 && total < points - slack) {
            return Err(format!(
                "has {points} points, but its testcases have {total}"
            ));
        }
        default = equal_share_of_remainder(points, total, unstated);
    }
    let filled = members
        .iter()
        .map(|(at, own)| (*at, own.unwrap_or(default)));
    subtask.testcases = filled.collect();
    let each = subtask.testcases.iter().map(|(_, points)| *points);
    subtask.points = match subtask.aggregation {
        Aggregation::Min => each.fold(points, f64::min),
        Aggregation::Max => each.fold(0.0, f64::max),
        _ => points,
    };
    Ok(())
}

/// Returns the name of a subtask that depends on itself, by a depth-first search.
fn in_cycle(subtasks: &[Subtask]) -> Option<String> {
    let mut unvisited = Vec::from_iter(subtasks.iter().map(|it| it.requires.iter()));
    let mut is_on_path = vec![false; subtasks.len()];
    for start in 0..subtasks.len() {
        let mut path = vec![start];
        while let Some(&current) = path.last() {
            is_on_path[current] = true;
            match unvisited[current].next() {
                Some(&next) if is_on_path[next] => return Some(subtasks[next].name.clone()),
                Some(&next) => path.push(next),
                None => {
                    is_on_path[current] = false;
                    path.pop();
                }
            }
        }
    }
    None
}
