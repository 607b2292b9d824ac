//! Distributes the scores, and turns subtasks and cases into the tests of the problem.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::config::TestData;
use super::listing::{Case, Group};
use crate::model::judging::Protocol;
use crate::model::scoring::{Aggregation, PassRule, Subtask, SubtaskTest};
use crate::model::{Answer, Content, Input, Problem, Test};
use crate::nodes::{Node, Result};
use crate::source::base_name;

/// The maximum number of subtasks.
const MAX_SUBTASKS: usize = 1000;

/// Everything that the result of a case depends on. Equal cases of several subtasks run once.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Identity {
    files: [Option<String>; 3],
    time: Option<Duration>,
    memory_bytes: Option<u64>,
    /// The bits of the score, if the checker is told it.
    score: Option<u64>,
}

/// Collects the tests.
struct Tests<'a> {
    data: &'a TestData<'a>,
    config: &'a Node<'a>,
    problem: &'a mut Problem,
    known: BTreeMap<Identity, usize>,
    answer_names: BTreeSet<Option<String>>,
}

/// Adds the tests and their scoring to `problem`, whose checker must be set.
pub(super) fn add(
    data: &TestData<'_>,
    config: &Node<'_>,
    groups: Vec<Group>,
    problem: &mut Problem,
) -> Result<()> {
    if groups.len() > MAX_SUBTASKS {
        return Err(data
            .source
            .limit_error(data.dir, "subtasks", MAX_SUBTASKS as u64));
    }
    let scores = share(100.0, groups.iter().map(|it| it.settings.score));
    let mut tests = Tests {
        data,
        config,
        problem,
        known: BTreeMap::new(),
        answer_names: BTreeSet::new(),
    };
    let mut requirements = BTreeMap::new();
    let mut judged = Vec::new();
    for ((group, score), position) in groups.iter().zip(scores).zip(1..) {
        let id = group.settings.id.unwrap_or(position);
        if requirements.insert(id, group.requires.as_slice()).is_some() {
            return Err(config.error("subtasks", &format!("has the id {id} twice")));
        }
        if is_judged(config, group, id, score)? {
            judged.push((id, tests.subtask(group, id, score)?));
        } else {
            for input in group.cases.iter().filter_map(|it| it.input.as_ref()) {
                data.source.excuse(&data.path(input));
            }
        }
    }
    for id in groups.iter().flat_map(|it| &it.requires) {
        if !requirements.contains_key(id) {
            config.warn_ignored(
                "if",
                &format!("names the unknown subtask {id}, which has no effect"),
                &format!("correct the id {id} in if"),
            );
        }
    }
    let ids = BTreeSet::from_iter(judged.iter().map(|it| it.0));
    for (id, mut subtask) in judged {
        subtask.requires = required(id, &requirements, &ids);
        problem.scoring.subtasks.push(subtask);
    }
    problem.scoring.pass = PassRule::FullScore;
    problem.scoring.round_down = true;
    Ok(())
}

/// Fills in missing scores with whole shares of what the others leave of `total`. The last ones
/// get the remainder.
fn share(total: f64, scores: impl Iterator<Item = Option<f64>> + Clone) -> Vec<f64> {
    let left = (total - scores.clone().flatten().sum::<f64>()).max(0.0);
    let count = scores.clone().filter(Option::is_none).count() as f64;
    let mut waiting = count;
    let mut next = || {
        let extra = if waiting <= left % count { 1.0 } else { 0.0 };
        waiting -= 1.0;
        (left / count).floor() + extra
    };
    scores
        .map(|score| score.unwrap_or_else(&mut next))
        .collect()
}

/// Hydro skips cases as soon as the score of a `min` or `max` subtask is certain. Without points,
/// that is before the first case.
fn is_judged(config: &Node<'_>, group: &Group, id: u64, score: f64) -> Result<bool> {
    let subject = format!("subtask {id}");
    if group.cases.is_empty() && group.aggregation == Aggregation::Min && score > 0.0 {
        return Err(config.unsupported(&subject, "has no cases, so its points would be free"));
    }
    if group.cases.is_empty() {
        config.warn(&subject, "has no cases and is left out");
        if score > 0.0 {
            config.note_unreachable_points(&subject);
        }
    } else if score == 0.0 && group.aggregation != Aggregation::Sum {
        config.warn(
            &subject,
            "is left out: it has no points, so Hydro never runs it",
        );
    } else {
        return Ok(true);
    }
    Ok(false)
}

/// Returns the subtasks that `id` depends on. One that is not judged passes on its own.
fn required(id: u64, requirements: &BTreeMap<u64, &[u64]>, judged: &BTreeSet<u64>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let mut pending = vec![id];
    while let Some(next) = pending.pop() {
        for other in requirements.get(&next).copied().unwrap_or_default() {
            if seen.insert(*other) && !judged.contains(other) {
                pending.push(*other);
            }
        }
    }
    seen.intersection(judged).map(u64::to_string).collect()
}

impl Tests<'_> {
    fn subtask(&mut self, group: &Group, id: u64, score: f64) -> Result<Subtask> {
        let own = group.cases.iter().map(|it| it.settings.score);
        let scores = match group.aggregation {
            Aggregation::Sum => share(score, own),
            _ => own.map(|it| it.unwrap_or(score)).collect(),
        };
        let least = scores.iter().copied().fold(score, f64::min);
        let mut tests: Vec<SubtaskTest> = Vec::new();
        let mut members = BTreeSet::new();
        for ((case, points), position) in group.cases.iter().zip(scores).zip(1..) {
            let test = self.test(group, case, position)?;
            let checker = self.problem.judging.checker.as_ref();
            let identity = Identity {
                files: [
                    case.input.clone(),
                    case.output.clone(),
                    test.answer_name.clone(),
                ],
                time: test.time_limit,
                memory_bytes: test.memory_bytes,
                score: checker
                    .filter(|it| it.protocol == Protocol::Lemon)
                    .map(|_| points.to_bits()),
            };
            let known = self.known.get(&identity).copied();
            let index = match known.filter(|known| !members.contains(known)) {
                Some(index) => index,
                None => self.push(identity, test)?,
            };
            members.insert(index);
            tests.push(SubtaskTest {
                test: index,
                points: Some(points),
            });
        }
        Ok(Subtask {
            name: id.to_string(),
            points: (group.aggregation == Aggregation::Min).then_some(least),
            aggregation: group.aggregation,
            tests,
            requires: Vec::new(),
        })
    }

    fn push(&mut self, identity: Identity, test: Test) -> Result<usize> {
        let all = &mut self.problem.tests;
        if self.problem.output_only && !self.answer_names.insert(test.answer_name.clone()) {
            let reason = "submit_answer checks one submitted file in several cases";
            return Err(self.config.unsupported("type", reason));
        }
        self.known.insert(identity, all.len());
        all.push(test);
        Ok(all.len() - 1)
    }

    fn test(&self, group: &Group, case: &Case, position: u64) -> Result<Test> {
        let input = self.data.file_or_empty(case.input.as_deref())?;
        let answer = self.data.file_or_empty(case.output.as_deref())?;
        let id = case.settings.id.unwrap_or(position);
        let name = match base_name(input.path()) {
            "" => id.to_string(),
            name => name.strip_suffix(".in").unwrap_or(name).to_owned(),
        };
        // Hydro's editor repeats the problem's limits, which a request may replace.
        let time = case.settings.time.or(group.settings.time);
        let memory = case.settings.memory_bytes.or(group.settings.memory_bytes);
        Ok(Test {
            time_limit: time.filter(|_| time != self.problem.time_limit),
            memory_bytes: memory.filter(|_| memory != self.problem.memory_bytes),
            answer_name: self.answer_name(&input, id)?,
            ..Test::new(name, Input::Given(input), Answer::Given(answer))
        })
    }

    /// Returns the name of a case's answer in the archive that contestants submit.
    fn answer_name(&self, input: &Content, id: u64) -> Result<Option<String>> {
        if !self.problem.output_only || self.config.text("subType")?.as_deref() != Some("multi") {
            return Ok(None);
        }
        let mut name = match self.config.text("filename")? {
            Some(pattern) => pattern.replacen('#', &id.to_string(), 1),
            None => self.data.source.searchable_text_of(input)?,
        };
        name.retain(|it| it.is_ascii_alphanumeric() || "_.-".contains(it));
        if !(1..=100).contains(&name.len()) {
            let message = "or the input of each case must give the name of the submitted file";
            return Err(self.config.error("filename", message));
        }
        Ok(Some(name))
    }
}
