//! Finds the input, the answer and the limits of each case.

use std::time::Duration;

use judging::packages::LintRule;

use super::init::{self, Levels};
use super::programs::Sources;
use crate::model::{
    Answer, Content, DataKind, GeneratorInvocation, Input, NamedFile, Problem, Test,
};
use crate::nodes::Result;
use crate::source::{Archive, ProblemDir, base_name};

/// The maximum number of different generators.
const MAX_GENERATORS: usize = 256;

/// The data files of a problem. One in the directory hides one in the archive.
pub(super) struct Files<'a> {
    pub(super) source: &'a ProblemDir,
    pub(super) archive: Option<Archive>,
}

impl Files<'_> {
    pub(super) fn named(&self, path: &str) -> Result<NamedFile> {
        Ok(NamedFile::new(base_name(path), self.file(path)?))
    }

    fn find(&self, path: &str) -> Result<Option<Content>> {
        let member = self.archive.as_ref().and_then(|it| it.find(path));
        if let Some(member) = &member {
            self.source.excuse(member.path());
        }
        Ok(self.source.find(path)?.or(member))
    }

    fn file(&self, path: &str) -> Result<Content> {
        let message = match self.archive {
            Some(_) => "the file is missing from both the directory and the archive",
            None => "the file is missing",
        };
        self.find(path)?
            .ok_or_else(|| self.source.error(path, message))
    }

    fn file_or_empty(&self, path: Option<&str>) -> Result<Content> {
        path.map_or_else(|| Ok(Content::empty()), |path| self.file(path))
    }
}

/// Adds a test for each case, and the generators that they use.
pub(super) fn read(files: &Files<'_>, cases: &[Levels<'_>], problem: &mut Problem) -> Result<()> {
    let mut generators = Vec::new();
    for (index, case) in cases.iter().enumerate() {
        let (input, answer) = origins(files, case, &mut generators)?;
        let own = |key| case.below_root(key).map_or(Ok(None), |it| it.amount(key));
        problem.tests.push(Test {
            data: match case.of("binary_data").flag("binary_data")? {
                Some(true) => DataKind::Binary,
                _ => DataKind::Lines,
            },
            time_limit: own("time_limit")?
                .map(|seconds| Duration::from_secs_f64(seconds.max(1e-3))),
            memory_bytes: own("memory_limit")?.map(|kib| (kib.max(1024.0) * 1024.0) as u64),
            ..Test::new((index + 1).to_string(), input, answer)
        });
    }
    for generator in generators {
        problem.generators.push(generator.load(files.source)?);
    }
    Ok(())
}

fn origins(
    files: &Files<'_>,
    case: &Levels<'_>,
    generators: &mut Vec<Sources>,
) -> Result<(Input, Answer)> {
    let input = case.of("in").text("in")?;
    let output = case.of("out").text("out")?;
    let is_complete = input.is_some() && output.is_some();
    if is_complete || case.of("generator").value("generator").is_none() {
        return Ok((
            Input::Given(files.file_or_empty(input.as_deref())?),
            Answer::Given(files.file_or_empty(output.as_deref())?),
        ));
    }
    let (sources, args) = command(case)?;
    let known = generators.iter().position(|it| *it == sources);
    let generator = known.unwrap_or_else(|| {
        generators.push(sources);
        generators.len() - 1
    });
    if generator >= MAX_GENERATORS {
        return Err(files
            .source
            .limit_error(init::PATH, "generators", MAX_GENERATORS as u64));
    }
    let level = case.of("generator_in");
    let (input, is_legacy) = match (input, level.text("generator_in")?) {
        (Some(_), Some(_)) => return Err(level.error("generator_in", "cannot be combined with in")),
        (Some(path), None) => {
            let message = "in is given to the generator, as before DMOJ had generator_in";
            files.source.warn(init::PATH, message);
            (Some(path), true)
        }
        (None, path) => (path, false),
    };
    let stdin = input.as_ref().map_or(Ok(None), |path| files.find(path))?;
    if let (Some(path), None) = (&input, &stdin) {
        files.source.warn_as(
            path,
            LintRule::Missing,
            "the file is missing, so the generator gets no input",
        );
    }
    let generation = GeneratorInvocation {
        generator,
        args,
        falls_back_to_stdin: is_legacy && stdin.is_some(),
        stdin,
        ..GeneratorInvocation::default()
    };
    let answer = match output {
        Some(path) => Answer::Given(files.file(&path)?),
        None => Answer::GeneratorStderr,
    };
    Ok((Input::Generated(generation), answer))
}

/// Returns the generator of a case and its arguments.
fn command(case: &Levels<'_>) -> Result<(Sources, Vec<String>)> {
    const LIST: &str = "a list of arguments";
    let mut args = case
        .of("generator_args")
        .many("generator_args", LIST, init::argument)?;
    let level = case.of("generator");
    let Some(settings) = level.long_form("generator") else {
        return Ok((Sources::listed(level, "generator")?, args));
    };
    if args.is_empty() {
        args = settings.many("args", LIST, init::argument)?;
    }
    Ok((Sources::described(&settings, "source", "language")?, args))
}
