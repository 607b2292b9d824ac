//! Lists the tests of a task and the subtasks that they belong to.

use std::collections::{BTreeMap, BTreeSet};

use judging::packages::report::Resemblance;
use judging::sorting::natural_key;

use super::gen_data;
use super::task::{Kind, Task};
use crate::model::scoring::Subtask;
use crate::olympiad::settings::Settings;
use crate::olympiad::{
    MAX_SUBTASKS, Result, each_line, even_shares, remove_empty, split_word, subtask,
};
use crate::source::ProblemDir;

pub(super) const SUBTASKS: &str = "subtasks.json";
const MAPPING: &str = "tests/mapping";

/// The tests and subtasks, in order.
pub(super) struct Outline {
    pub(super) tests: Vec<Case>,
    pub(super) subtasks: Vec<Subtask>,
}

/// A test.
pub(super) struct Case {
    pub(super) name: String,
    /// Its line of `gen/data`, or nothing if it is in `tests/`.
    pub(super) command: Vec<String>,
}

/// The tests, and the indexes of those in each subtask.
pub(super) struct Listing {
    pub(super) tests: Vec<Case>,
    pub(super) members: BTreeMap<String, BTreeSet<usize>>,
}

pub(super) fn read(task: &Task<'_>) -> Result<Outline> {
    let source = task.settings.source;
    let (path, mut outline) = match task.is_export {
        true => ("subtasks", exported(source)?),
        false => (SUBTASKS, scored(source, listing(task)?)?),
    };
    if !task.is_export {
        // A repository lists its tests. It may also keep the settings for another judge.
        source.explicit.borrow_mut().push(Resemblance::Settings);
    }
    remove_empty(source, path, &mut outline.subtasks)?;
    remove_unused_tests(source, &mut outline);
    Ok(outline)
}

/// Prefers the tests in `tests/` if they are complete.
fn listing(task: &Task<'_>) -> Result<Listing> {
    let source = task.settings.source;
    let is_complete = |listing: &Listing| {
        listing
            .tests
            .iter()
            .all(|test| source.is_file(&format!("tests/{}.in", test.name)))
    };
    let can_build = source.is_file(gen_data::PATH);
    if source.is_file(MAPPING) {
        let listing = mapping(source)?;
        if !can_build || (!listing.tests.is_empty() && is_complete(&listing)) {
            excuse_old_tests(task, &listing)?;
            return Ok(listing);
        }
    }
    if !can_build && source.is_file("gen/data.py") {
        let reason = "the list of tests is a program; run python3 gen/data.py > gen/data first";
        return Err(source.unsupported_error("gen/data.py", reason));
    }
    if !can_build {
        return Err(source.error("", "has neither tests/mapping nor gen/data"));
    }
    let mut listing = gen_data::read(source, task.kind == Kind::OutputOnly)?;
    if is_complete(&listing) {
        listing
            .tests
            .iter_mut()
            .for_each(|test| test.command.clear());
    }
    Ok(listing)
}

/// `tps gen` can leave the tests of an earlier run in `tests/`. They are no loss if `gen/data`
/// confirms the size of every subtask in the mapping.
fn excuse_old_tests(task: &Task<'_>, mapped: &Listing) -> Result<()> {
    let source = task.settings.source;
    let is_output_only = task.kind == Kind::OutputOnly;
    // The mapping decides, so a list that is missing or invalid only confirms nothing.
    let generated = gen_data::read(source, is_output_only);
    if generated.is_ok_and(|generated| subtask_sizes(&generated) == subtask_sizes(mapped)) {
        for file in source.files("tests")? {
            if file.name.ends_with(".in") || file.name.ends_with(".out") {
                source.excuse(&format!("tests/{}", file.name));
            }
        }
    }
    Ok(())
}

fn subtask_sizes(listing: &Listing) -> Vec<(&str, usize)> {
    let filled = listing
        .members
        .iter()
        .filter(|(_, tests)| !tests.is_empty());
    filled
        .map(|(name, tests)| (name.as_str(), tests.len()))
        .collect()
}

fn mapping(source: &ProblemDir) -> Result<Listing> {
    let mut listing = Listing {
        tests: Vec::new(),
        members: BTreeMap::new(),
    };
    let mut indexes = BTreeMap::new();
    each_line(source, MAPPING, |line| {
        let (subtask, name) = split_word(line);
        if name.is_empty() {
            return Err("a subtask and a test are needed".to_owned());
        }
        let index = *indexes.entry(name.to_owned()).or_insert_with(|| {
            listing.tests.push(shipped(name));
            listing.tests.len() - 1
        });
        listing
            .members
            .entry(subtask.to_owned())
            .or_default()
            .insert(index);
        Ok(())
    })?;
    source.check_test_count(MAPPING, listing.tests.len())?;
    Ok(listing)
}

fn shipped(name: &str) -> Case {
    Case {
        name: name.to_owned(),
        command: Vec::new(),
    }
}

/// Gives the subtasks their scores and their order.
fn scored(source: &ProblemDir, mut listing: Listing) -> Result<Outline> {
    let all = Settings::json(source, SUBTASKS)?.nested("subtasks")?;
    if all.map.len() > MAX_SUBTASKS {
        return Err(source.limit_error(SUBTASKS, "subtasks", MAX_SUBTASKS as u64));
    }
    let mut subtasks = Vec::new();
    for name in all.map.keys() {
        let entry = all.nested(name)?;
        let tests = listing.members.remove(name).unwrap_or_default();
        subtasks.push((
            entry.count("index")?,
            subtask(name, score(&entry, name)?, tests),
        ));
    }
    if let Some(name) = listing.members.keys().next() {
        return Err(all.error(format!(
            "the subtask {name} has tests but is not defined here"
        )));
    }
    subtasks.sort_by_key(|(index, _)| *index);
    let subtasks = subtasks.into_iter().map(|(_, subtask)| subtask).collect();
    Ok(Outline {
        tests: listing.tests,
        subtasks,
    })
}

fn score(entry: &Settings<'_>, name: &str) -> Result<f64> {
    entry
        .points("score")?
        .ok_or_else(|| entry.error(format!("the subtask {name} has no score")))
}

fn exported(source: &ProblemDir) -> Result<Outline> {
    let inputs = source.files("tests")?;
    let mut names: Vec<_> = inputs
        .iter()
        .filter_map(|it| it.name.strip_suffix(".in"))
        .collect();
    source.check_test_count("tests", names.len())?;
    names.sort_by_cached_key(|name| natural_key(name));
    let indexes: BTreeMap<_, usize> = names.iter().copied().zip(0..).collect();
    let mut files = source.files("subtasks")?;
    if files.len() > MAX_SUBTASKS {
        return Err(source.limit_error("subtasks", "files", MAX_SUBTASKS as u64));
    }
    files.sort_by_cached_key(|file| natural_key(&file.name));
    let mut subtasks = Vec::new();
    for file in &files {
        let entry = Settings::json(source, file.content.path())?;
        let mut tests = BTreeSet::new();
        for test in entry.texts("testcases")? {
            let missing = || entry.error(format!("tests/{test}.in is missing"));
            tests.insert(*indexes.get(test.as_str()).ok_or_else(missing)?);
        }
        let name = file.name.strip_suffix(".json").unwrap_or(&file.name);
        subtasks.push(subtask(name, score(&entry, name)?, tests));
    }
    if subtasks.is_empty() && !names.is_empty() {
        subtasks.push(even_shares(100.0, names.len()));
    }
    Ok(Outline {
        tests: names.into_iter().map(shipped).collect(),
        subtasks,
    })
}

/// Removes the tests that are in no subtask, because they cannot change a score.
fn remove_unused_tests(source: &ProblemDir, outline: &mut Outline) {
    let members = outline.subtasks.iter().flat_map(|subtask| &subtask.tests);
    let used: BTreeSet<_> = members.map(|member| member.test).collect();
    let mut positions = Vec::new();
    let mut unused = Vec::new();
    for (index, test) in std::mem::take(&mut outline.tests).into_iter().enumerate() {
        positions.push(outline.tests.len());
        match used.contains(&index) {
            true => outline.tests.push(test),
            false => unused.push(test.name),
        }
    }
    for member in outline
        .subtasks
        .iter_mut()
        .flat_map(|subtask| &mut subtask.tests)
    {
        member.test = positions[member.test];
    }
    for name in &unused {
        source.excuse(&format!("tests/{name}.in"));
    }
    if !unused.is_empty() {
        source.warn(
            "",
            format!("tests in no subtask are left out: {}", unused.join(", ")),
        );
    }
}
