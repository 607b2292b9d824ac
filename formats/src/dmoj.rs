//! Imports a DMOJ problem: a directory with `init.yml`, and usually an archive of test data.

mod cases;
mod checkers;
mod data;
mod init;
mod launchers;
mod linecount;
mod patterns;
mod programs;
mod solutions;
mod statements;
#[cfg(test)]
mod tests;

use judging::packages::report::Resemblance;
use serde_json::Value;

use self::data::Files;
use self::init::Levels;
use super::model::Problem;
use super::model::judging::Grader;
use super::nodes::{Document, Node, Result};
use super::source::ProblemDir;

/// DMOJ's default of `output_limit_length`.
const OUTPUT_BYTES: u64 = 24 << 20;

pub(crate) fn read(source: &ProblemDir) -> Result<Problem> {
    let document = init::read(source)?;
    let root = document.root();
    // Old problems have the key `grader`.
    for key in ["custom_judge", "grader"] {
        if root.mentions(key) {
            return Err(root.unsupported(key, "is a Python grader for DMOJ's own judge"));
        }
    }
    init::check_keys(&root, init::ROOT_KEYS)?;
    // A refusal is more useful than a complaint about missing data.
    checkers::refuse_module(&root)?;
    if root.mentions("checker") {
        source.explicit.borrow_mut().push(Resemblance::Checker);
    }
    let archive = root
        .text("archive")?
        .map(|path| source.data_archive(&path))
        .transpose()?;
    let found = match root.value("test_cases") {
        Some(Value::Array(_)) => None,
        _ => Some(patterns::find_cases(&root, archive.as_ref())?),
    };
    let found = found.map(|map| Document::new(source, init::PATH, map));
    let cases = cases::read(&root, &found.as_ref().unwrap_or(&document).root())?;
    let files = Files { source, archive };
    let mut problem = Problem {
        output_bytes: Some(output_limit(&cases.all)?),
        scoring: cases.scoring,
        ..Problem::default()
    };
    data::read(&files, &cases.all, &mut problem)?;
    signature_grader(&root, &files, &mut problem)?;
    checkers::read(&root, &cases.all, &mut problem)?;
    launchers::read(&root, &cases.all, &mut problem)?;
    if let Some(names) = root.child("file_io")? {
        problem.input_file = names.text("input")?;
        problem.output_file = names.text("output")?;
    }
    problem.solutions = solutions::read(source, &problem)?;
    linecount::adapt(source, &mut problem);
    statements::read(source, &mut problem)?;
    warn_about_omissions(&root)?;
    Ok(problem)
}

fn signature_grader(root: &Node<'_>, files: &Files<'_>, problem: &mut Problem) -> Result<()> {
    let Some(settings) = root.child("signature_grader")? else {
        return Ok(());
    };
    let known = ["entry", "header", "allow_main"];
    if let Some(key) = settings.keys().find(|key| !known.contains(key)) {
        return Err(settings.unsupported(key, "belongs to a fork of DMOJ"));
    }
    if root.mentions("interactive") {
        return Err(root.unsupported("interactive", "is combined with signature_grader"));
    }
    let entry = files.named(&settings.required("entry")?)?;
    let header = files.named(&settings.required("header")?)?;
    let keeps_main = settings.flag("allow_main")?.unwrap_or(false);
    problem.judging.graders = Grader::with_forced_header(&entry, &header, keeps_main).into();
    problem.judging.requires_grader = true;
    problem.judging.defines = vec!["SIGNATURE_GRADER".to_owned()];
    Ok(())
}

fn output_limit(cases: &[Levels<'_>]) -> Result<u64> {
    const KEY: &str = "output_limit_length";
    let mut largest = None;
    for case in cases {
        let bytes = case.of(KEY).whole(KEY)?.unwrap_or(OUTPUT_BYTES);
        if largest.is_some_and(|it| it != bytes) {
            let message = format!("{KEY} differs between cases, and the largest applies to all");
            case.of(KEY).source().warn(init::PATH, message);
        }
        largest = largest.max(Some(bytes));
    }
    Ok(largest.unwrap_or(OUTPUT_BYTES))
}

fn warn_about_omissions(root: &Node<'_>) -> Result<()> {
    for key in ["time_limit", "memory_limit"] {
        if root.mentions(key) {
            root.warn_ignored(
                key,
                "is ignored, as in DMOJ; give the limit when you import the problem",
                "give the limits when you import the problem",
            );
        }
    }
    if root.texts("hints")?.iter().any(|it| it == "nobigmath") {
        root.warn(
            "hints",
            "has nobigmath, but Java programs may use BigInteger and BigDecimal",
        );
    }
    Ok(())
}
