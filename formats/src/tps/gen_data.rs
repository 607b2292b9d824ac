//! Parses `gen/data`, which has the command of each test and groups the tests into testsets.

use std::collections::BTreeSet;

use super::outline::{Case, Listing};
use crate::model::MAX_TESTS;
use crate::olympiad::{MAX_NAME_BYTES, MAX_SUBTASKS, Result, each_line, shell_words, split_word};
use crate::source::ProblemDir;

pub(super) const PATH: &str = "gen/data";
/// The maximum number of tests that all `@include` commands add together.
const MAX_INCLUDED: usize = 1_000_000;

#[derive(Default)]
struct Parser {
    is_output_only: bool,
    tests: Vec<Case>,
    testsets: Vec<Testset>,
    included: usize,
}

#[derive(Default)]
struct Testset {
    name: String,
    /// Its position among the subtasks, if it is one.
    subtask: Option<usize>,
    /// The number of tests that it defines itself.
    defined: usize,
    tests: BTreeSet<usize>,
}

pub(super) fn read(source: &ProblemDir, is_output_only: bool) -> Result<Listing> {
    let mut parser = Parser {
        is_output_only,
        ..Parser::default()
    };
    each_line(source, PATH, |line| match split_word(line) {
        _ if line.starts_with('#') => Ok(()),
        ("@subtask", rest) => parser.begin(split_word(rest).0, true),
        ("@testset", rest) => parser.begin(split_word(rest).0, false),
        ("@include", names) => names
            .split_whitespace()
            .try_for_each(|it| parser.include(it)),
        (word, _) if word.starts_with('@') => Err(format!("the command {word} is unknown")),
        _ => parser.add(line),
    })?;
    let subtasks = parser
        .testsets
        .into_iter()
        .filter(|set| set.subtask.is_some());
    Ok(Listing {
        tests: parser.tests,
        members: subtasks.map(|set| (set.name, set.tests)).collect(),
    })
}

impl Parser {
    fn begin(&mut self, name: &str, is_subtask: bool) -> Result<(), String> {
        if name.is_empty() || name.len() > MAX_NAME_BYTES {
            return Err(format!("a name of 1 to {MAX_NAME_BYTES} bytes is needed"));
        }
        if self.testsets.iter().any(|set| set.name == name) {
            return Err(format!("{name} is defined twice"));
        }
        if self.testsets.len() == MAX_SUBTASKS {
            return Err(format!("there are more than {MAX_SUBTASKS} testsets"));
        }
        let earlier = self.testsets.iter().filter_map(|set| set.subtask).count();
        let name = name.to_owned();
        let subtask = is_subtask.then_some(earlier);
        self.testsets.push(Testset {
            name,
            subtask,
            ..Testset::default()
        });
        Ok(())
    }

    fn include(&mut self, name: &str) -> Result<(), String> {
        let found = self.testsets.iter().find(|set| set.name == name);
        let tests = found
            .ok_or_else(|| format!("{name} is not defined above"))?
            .tests
            .clone();
        self.included += tests.len() + 1;
        if self.included > MAX_INCLUDED {
            return Err(format!("more than {MAX_INCLUDED} tests are included"));
        }
        self.current()?.tests.extend(tests);
        Ok(())
    }

    fn add(&mut self, line: &str) -> Result<(), String> {
        let index = self.tests.len();
        let is_output_only = self.is_output_only;
        if index == MAX_TESTS {
            return Err(format!("there are more than {MAX_TESTS} tests"));
        }
        let set = self.current()?;
        set.tests.insert(index);
        set.defined += 1;
        let name = match set.subtask {
            _ if is_output_only => format!("{:02}", index + 1),
            Some(subtask) => format!("{subtask}-{:02}", set.defined),
            None => format!("{}-{:02}", set.name, set.defined),
        };
        self.tests.push(Case {
            name,
            command: shell_words(line)?,
        });
        Ok(())
    }

    fn current(&mut self) -> Result<&mut Testset, String> {
        self.testsets
            .last_mut()
            .ok_or_else(|| "this must follow @subtask or @testset".to_owned())
    }
}
