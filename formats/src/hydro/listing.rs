//! Lists the subtasks and cases in judging order, from `config.yaml` or from the names of files.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use judging::yaml;

use super::config::{self, TestData};
use super::matching;
use crate::model::scoring::Aggregation;
use crate::nodes::{Node, Result};

/// What both a subtask and a case may set.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Settings {
    pub(super) id: Option<u64>,
    /// A score of 0 counts as absent.
    pub(super) score: Option<f64>,
    pub(super) time: Option<Duration>,
    pub(super) memory_bytes: Option<u64>,
}

/// A subtask before its missing ids and scores are filled in.
#[derive(Debug, Default)]
pub(super) struct Group {
    pub(super) settings: Settings,
    pub(super) aggregation: Aggregation,
    pub(super) requires: Vec<u64>,
    pub(super) cases: Vec<Case>,
}

/// A case of a subtask.
#[derive(Debug)]
pub(super) struct Case {
    pub(super) settings: Settings,
    pub(super) input: Option<String>,
    pub(super) output: Option<String>,
}

pub(super) fn read(data: &TestData<'_>, config: &Node<'_>) -> Result<Vec<Group>> {
    let cases = cases(config)?;
    let subtasks = config.children("subtasks")?;
    let mut groups = if cases.is_empty() {
        subtasks.iter().map(group).collect::<Result<Vec<_>>>()?
    } else {
        if !subtasks.is_empty() {
            config.warn_ignored(
                "subtasks",
                "is ignored because of cases, as in Hydro",
                "remove either cases or subtasks",
            );
        }
        vec![Group {
            aggregation: Aggregation::Sum,
            cases,
            ..Group::default()
        }]
    };
    if groups.iter().all(|it| it.cases.is_empty()) {
        groups = with_found_cases(data, config, groups)?;
    }
    data.source.check_test_count(
        data.dir,
        groups.iter().map(|it| it.cases.len().max(1)).sum(),
    )?;
    sort_by_id(&mut groups, |it| it.settings.id);
    for group in &mut groups {
        sort_by_id(&mut group.cases, |it| it.settings.id);
    }
    Ok(groups)
}

fn sort_by_id<T>(items: &mut [T], id: fn(&T) -> Option<u64>) {
    if items.iter().all(|it| id(it).is_some()) {
        items.sort_by_key(id);
    }
}

fn group(node: &Node<'_>) -> Result<Group> {
    let aggregation = node.one("type", "min, sum or max", |value| match value.as_str()? {
        "min" => Some(Aggregation::Min),
        "sum" => Some(Aggregation::Sum),
        "max" => Some(Aggregation::Max),
        _ => None,
    })?;
    Ok(Group {
        settings: settings(node, "type if cases")?,
        aggregation: aggregation.unwrap_or(Aggregation::Min),
        requires: node.many("if", "the ids of subtasks", yaml::whole_number)?,
        cases: cases(node)?,
    })
}

fn cases(node: &Node<'_>) -> Result<Vec<Case>> {
    let case = |node: &Node<'_>| {
        Ok(Case {
            settings: settings(node, "input output")?,
            input: node.text("input")?,
            output: node.text("output")?,
        })
    };
    node.children("cases")?.iter().map(case).collect()
}

fn settings(node: &Node<'_>, other_keys: &str) -> Result<Settings> {
    node.warn_unknown(&["id score time memory", other_keys]);
    Ok(Settings {
        id: node.whole("id")?,
        score: node.amount("score")?.filter(|it| *it > 0.0),
        time: config::time(node)?,
        memory_bytes: config::memory(node)?,
    })
}

/// Puts each pair of files into the subtask of its name, which `declared` may describe.
fn with_found_cases(
    data: &TestData<'_>,
    config: &Node<'_>,
    declared: Vec<Group>,
) -> Result<Vec<Group>> {
    let mut groups = BTreeMap::new();
    for group in declared {
        match group.settings.id {
            Some(id @ 1..) => _ = groups.insert(id, group),
            _ => config.warn_ignored(
                "subtasks",
                "without cases need an id above 0, or they are ignored",
                "give each subtask its cases, or an id above 0",
            ),
        }
    }
    let names = data.names()?;
    let pairs = matching::pairs(&names, config.flag("noOutputFile")? != Some(true));
    if pairs.is_empty() {
        let message = "has no tests: name them like 1.in and 1.out, or list them in config.yaml";
        return Err(data.source.error(data.dir, message));
    }
    let used = BTreeSet::from_iter(pairs.iter().map(|it| &it.input));
    for name in names
        .iter()
        .filter(|it| it.ends_with(".in") && !used.contains(it))
    {
        let message = "is not judged, as in Hydro: it needs a numbered name and an answer";
        data.source.warn(&data.path(name), message);
    }
    let numbered = |id| Settings {
        id: Some(id),
        ..Settings::default()
    };
    for pair in pairs {
        let id = pair.subtask.unwrap_or(1);
        let group = groups.entry(id).or_insert_with(|| Group {
            settings: numbered(id),
            aggregation: pair.subtask.map_or(Aggregation::Sum, |_| Aggregation::Min),
            ..Group::default()
        });
        let settings = numbered(pair.number);
        group.cases.push(Case {
            settings,
            input: Some(pair.input),
            output: pair.output,
        });
    }
    Ok(groups.into_values().collect())
}
