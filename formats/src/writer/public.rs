//! Writes what contestants see: statements, samples and attachments.

use judging::packages::PackageError;

use super::names::{self, Paths};
use super::output::{Output, is_path};
use super::scoring::Layout;
use crate::finishing::Pending;
use crate::model::{DataKind, Problem};

pub(super) fn statements(problem: &Problem, out: &mut Output<'_>) -> Result<(), PackageError> {
    let mut written = std::collections::HashSet::new();
    for statement in &problem.statements {
        let language = names::valid(&statement.language).replace(['.', '_'], "-");
        let path = format!("statement/problem.{language}.{}", statement.extension);
        if written.insert(path.clone()) {
            out.copy(&path, &statement.content)?;
        } else {
            out.warn(format!("a second statement for {path} is left out"));
        }
    }
    for file in &problem.statement_files {
        let path = format!("statement/{}", file.name);
        if !is_path(&path) {
            let name = &file.name;
            out.warn(format!(
                "the statement's file \"{name}\" is left out because of its name"
            ));
        } else if written.insert(path.clone()) {
            out.copy(&path, &file.content)?;
        }
    }
    Ok(())
}

/// Writes the examples that are only shown. They take the place of the judged samples, in order.
pub(super) fn samples(
    problem: &Problem,
    layout: &Layout,
    out: &mut Output<'_>,
) -> Result<(), PackageError> {
    let mut judged = layout.tests.iter().filter(|it| it.starts_with("sample/"));
    let width = problem.samples.len().to_string().len();
    for (index, sample) in problem.samples.iter().enumerate() {
        let own = format!("sample/example-{:0width$}", index + 1);
        let stem = judged.next().unwrap_or(&own);
        for (ending, content) in [("in", &sample.input), ("ans", &sample.answer)] {
            let path = format!("data/{stem}.{ending}.statement");
            out.data(&path, content, DataKind::Text)?;
        }
    }
    Ok(())
}

/// Writes the attachments. Public inputs may not exist yet, so they are left for finishing.
pub(super) fn attachments(
    problem: &Problem,
    layout: &Layout,
    out: &mut Output<'_>,
) -> Result<Pending, PackageError> {
    let mut paths = Paths::default();
    let mut pending = Pending::default();
    for file in &problem.attachments {
        let path = paths.claim(&format!("attachments/{}", file.name));
        out.copy(&path, &file.content)?;
    }
    for (test, stem) in problem.tests.iter().zip(&layout.tests) {
        if let Some(name) = &test.public_input {
            let path = paths.claim(&format!("attachments/{name}"));
            pending.copies.push((format!("data/{stem}.in"), path));
        }
    }
    Ok(pending)
}
