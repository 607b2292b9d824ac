//! Reads the tests. A file that the package contains is used as it is, and the others are built.

use judging::packages::{LintRule, PackageError, is_valid_io_file_name};

use super::Package;
use super::programs::Resources;
use super::xml::Element;
use crate::model::{
    Answer, GeneratorInvocation, Input, Problem, Program, Sample, Test, ValidatorInvocation,
};
use crate::source::base_name;

/// The maximum number of validators, each of which runs on every test.
const MAX_VALIDATORS: usize = 16;

pub(super) fn read(
    package: &Package<'_>,
    resources: &Resources<'_>,
    testset: &Element,
    problem: &mut Problem,
) -> Result<(), PackageError> {
    let elements = testset.all("tests/test");
    let listed = elements.len() as u64;
    if let Some(count) = package
        .whole(testset, "test-count")?
        .filter(|it| *it != listed)
    {
        return Err(package.error(format!(
            "<test-count> is {count}, but {listed} tests follow"
        )));
    }
    let inputs = Pattern::read(package, testset, "input-path-pattern")?;
    let answers = Pattern::read(package, testset, "answer-path-pattern")?;
    let mut generators = Generators {
        package,
        resources,
        executables: executables(package),
        used: Vec::new(),
    };
    let source = package.source;
    let has_main = problem.solutions.iter().any(|it| it.is_main);
    for (element, number) in elements.iter().zip(1..) {
        let input = inputs.path(number);
        let answer = answers.path(number);
        let input = match element.get("cmd") {
            Some(command) if !source.is_file(&input) => {
                Input::Generated(generators.call(command, element.get("from-file"), number)?)
            }
            _ => Input::Given(source.file(&input)?),
        };
        let answer = match source.find(&answer)? {
            Some(content) => Answer::Given(content),
            None if has_main => Answer::Solved,
            None => {
                let message = "the file is missing, and there is no main solution to produce it";
                return Err(source.error(&answer, message));
            }
        };
        problem.tests.push(Test {
            is_sample: element.get("sample") == Some("true"),
            ..Test::new(number.to_string(), input, answer)
        });
    }
    problem.generators = generators.used.into_iter().map(|it| it.1).collect();
    add_validations(package, resources, &elements, problem)
}

/// Returns the samples of the first testset that has any, such as `preliminary`.
pub(super) fn samples(package: &Package<'_>) -> Result<Vec<Sample>, PackageError> {
    let mut samples = Vec::new();
    for testset in package.root.all("judging/testset") {
        let patterns = ["input-path-pattern", "answer-path-pattern"];
        let [Ok(inputs), Ok(answers)] = patterns.map(|it| Pattern::read(package, testset, it))
        else {
            continue;
        };
        let tests = testset.all("tests/test").into_iter().zip(1..);
        for (_, number) in tests.filter(|(test, _)| test.get("sample") == Some("true")) {
            let input = package.source.find(&inputs.path(number))?;
            let files = input.zip(package.source.find(&answers.path(number))?);
            samples.extend(files.map(|(input, answer)| Sample { input, answer }));
        }
        if !samples.is_empty() {
            break;
        }
    }
    Ok(samples)
}

/// Validates the tests that are built here. Polygon has validated the complete ones.
fn add_validations(
    package: &Package<'_>,
    resources: &Resources<'_>,
    elements: &[&Element],
    problem: &mut Problem,
) -> Result<(), PackageError> {
    let is_built =
        |it: &Test| !matches!((&it.input, &it.answer), (Input::Given(_), Answer::Given(_)));
    if !problem.tests.iter().any(is_built) {
        return Ok(());
    }
    let paths = ["assets/validators/validator", "assets/validator"];
    let validators = paths.map(|path| package.root.all(path)).concat();
    if validators.len() > MAX_VALIDATORS {
        return Err(package.error(format!("has more than {MAX_VALIDATORS} validators")));
    }
    for element in validators {
        if resources.path(element).is_none() {
            package.source.warn_as(
                package.descriptor,
                LintRule::Missing,
                "the source of a validator is missing, so it does not check the tests",
            );
            continue;
        }
        let validator = problem.validators.len();
        match resources.tool(element) {
            Ok(program) => problem.validators.push(program),
            Err(PackageError::Unsupported { reason, .. }) => {
                package.warn(format!("a validator does not check the tests: {reason}"));
                continue;
            }
            Err(error) => return Err(error),
        }
        let tests = problem.tests.iter_mut().zip(elements);
        for (test, element) in tests.filter(|(test, _)| is_built(test)) {
            let group = element.get("group").unwrap_or_default();
            test.validations.push(ValidatorInvocation {
                validator,
                args: ["--testset", "tests", "--group", group]
                    .map(str::to_owned)
                    .into(),
                ..ValidatorInvocation::default()
            });
        }
    }
    Ok(())
}

/// A path with the number of a test, such as `tests/%02d.a`. The width is a minimum.
struct Pattern<'a> {
    before: &'a str,
    width: usize,
    after: &'a str,
}

impl<'a> Pattern<'a> {
    fn read(package: &Package<'_>, testset: &'a Element, name: &str) -> Result<Self, PackageError> {
        let text = testset.first(name).map_or("", |it| it.text.trim());
        let invalid = || format!("<{name}> must be a path like tests/%02d, not {text:?}");
        Self::parse(text).ok_or_else(|| package.error(invalid()))
    }

    fn parse(text: &'a str) -> Option<Self> {
        let (before, rest) = text.split_once('%')?;
        let (width, after) = rest.split_once('d')?;
        let width = match width.as_bytes() {
            [] => 0,
            [b'0', digit @ b'1'..=b'9'] => usize::from(digit - b'0'),
            _ => return None,
        };
        (!after.contains('%')).then_some(Self {
            before,
            width,
            after,
        })
    }

    fn path(&self, number: usize) -> String {
        let before = self.before;
        let width = self.width;
        let after = self.after;
        format!("{before}{number:0width$}{after}")
    }
}

/// Returns the executables with the file names of their sources.
fn executables<'a>(package: &'a Package<'_>) -> Vec<(&'a str, &'a Element)> {
    let all = package.root.all("files/executables/executable").into_iter();
    let named = all.filter_map(|it| Some((base_name(it.first("source")?.get("path")?), it)));
    named.filter(|(name, _)| name.len() <= 255).collect()
}

/// Collects the generators that tests call.
struct Generators<'a> {
    package: &'a Package<'a>,
    resources: &'a Resources<'a>,
    executables: Vec<(&'a str, &'a Element)>,
    /// The programs, with their indexes among `executables`.
    used: Vec<(usize, Program)>,
}

impl Generators<'_> {
    fn call(
        &mut self,
        command: &str,
        from_file: Option<&str>,
        number: usize,
    ) -> Result<GeneratorInvocation, PackageError> {
        let package = self.package;
        let broken = |why: &str| package.error(format!("test {number} ({command:.200}): {why}"));
        let mut calls = Vec::new();
        for mut words in pipeline(command).map_err(broken)? {
            let name = words.remove(0);
            let unknown = || {
                broken(&format!(
                    "the generator {name} is not among the executables"
                ))
            };
            calls.push((self.index(&name)?.ok_or_else(unknown)?, words));
        }
        let files = match from_file {
            None => Vec::new(),
            Some(name) if !is_valid_io_file_name(name) => {
                return Err(broken("from-file is not a file name"));
            }
            Some(name) => match name.parse::<u32>() {
                Ok(number) => ["", "0", "00"]
                    .map(|zeros| format!("{zeros}{number}"))
                    .into(),
                Err(_) => vec![name.to_owned()],
            },
        };
        let (generator, args) = calls.remove(0);
        Ok(GeneratorInvocation {
            generator,
            args,
            files,
            filters: calls,
            ..GeneratorInvocation::default()
        })
    }

    /// Returns the index of the generator `name`. Polygon runs on Windows, which ignores case.
    fn index(&mut self, name: &str) -> Result<Option<usize>, PackageError> {
        let name = name.strip_suffix(".exe").unwrap_or(name);
        let find = |same: fn(&str, &str) -> bool| {
            self.executables.iter().position(|(file, _)| {
                same(file, name) || file.rsplit_once('.').is_some_and(|it| same(it.0, name))
            })
        };
        let Some(found) = find(|a, b| a == b).or_else(|| find(str::eq_ignore_ascii_case)) else {
            return Ok(None);
        };
        if self.used.iter().all(|it| it.0 != found) {
            self.used
                .push((found, self.resources.tool(self.executables[found].1)?));
        }
        Ok(self.used.iter().position(|it| it.0 == found))
    }
}

/// Splits a command into at least one call, each with at least one word. Arguments seed the random
/// numbers, so only double quotes and a separate `|` are special.
pub(super) fn pipeline(command: &str) -> Result<Vec<Vec<String>>, &'static str> {
    /// The maximum number of programs in a pipeline.
    const MAX_CALLS: usize = 8;
    let mut is_quoted = false;
    let words = command.split(|letter: char| {
        is_quoted ^= letter == '"';
        letter.is_ascii_whitespace() && !is_quoted
    });
    let mut words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    if is_quoted {
        return Err("a quotation mark is not closed");
    }
    // A line of Polygon's test script ends with its target, as in `gen 5 > $`.
    if let [_, .., ">", _] = words[..] {
        words.truncate(words.len() - 2);
    }
    let unquoted = |call: &[&str]| call.iter().map(|word| word.replace('"', "")).collect();
    let calls: Vec<Vec<String>> = words.split(|word| *word == "|").map(unquoted).collect();
    if calls.len() > MAX_CALLS || calls.iter().any(Vec::is_empty) {
        return Err("the command must name between 1 and 8 generators");
    }
    Ok(calls)
}
