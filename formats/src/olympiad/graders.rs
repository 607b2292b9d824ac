//! Reads the graders and stubs that are compiled with submissions.

use judging::packages::ProcessIo;

use super::programs::{self, LANGUAGES};
use super::{Result, split_extension};
use crate::model::judging::Grader;
use crate::model::{NamedFile, Program};
use crate::source::{ProblemDir, base_name};

/// Reads the graders in `dir` that have one of `stems`. The submission gets the first of `names`
/// that its grader mentions.
pub(crate) fn read(
    source: &ProblemDir,
    dir: &str,
    stems: &[&str],
    names: &[&str],
) -> Result<Vec<Grader>> {
    let files = source.files(dir)?;
    let mut graders: Vec<Grader> = Vec::new();
    for (extension, language) in LANGUAGES {
        let mut paths = stems.iter().map(|stem| format!("{dir}/{stem}.{extension}"));
        let is_new = graders.iter().all(|grader| grader.language != language);
        let Some(path) = paths.find(|path| is_new && source.is_file(path)) else {
            continue;
        };
        let content = programs::source_file(source, &path)?;
        let mut text = source.searchable_text_of(&content)?;
        // A Pascal grader may reach the submission through its library.
        for file in files
            .iter()
            .filter(|it| language == "pascal" && is_library(&it.name, language))
        {
            text = text + "\n" + &source.searchable_text_of(&file.content)?;
        }
        let words = || text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let name = names.iter().find(|name| words().any(|word| word == **name));
        let is_c = matches!(language, "c" | "cpp");
        let submission = format!(
            "{}.{extension}",
            name.or(names.first()).unwrap_or(&"solution")
        );
        if name.is_none() && matches!(language, "python3" | "pascal" | "java") {
            let advice = "set the task's name to the one that it uses";
            source.warn(
                &path,
                format!("does not refer to the submission {submission}; {advice}"),
            );
        }
        // A jury solution beside the grader must never take the place of the submission.
        let mut program = match is_c {
            true => programs::read(source, &path, &[])?,
            false => Program::new(base_name(&path), content),
        };
        let solutions = files
            .iter()
            .filter(|file| programs::language(&file.name).is_some());
        for solution in solutions {
            program
                .files
                .retain(|file| file.name.strip_suffix(".h") != Some(solution.name.as_str()));
        }
        let mut libraries = Vec::new();
        for file in files.iter().filter(|file| is_library(&file.name, language)) {
            let content = programs::source_file(source, file.content.path())?;
            libraries.push(NamedFile::new(&file.name, content));
        }
        let program = program.with_files(&libraries);
        graders.push(Grader {
            language: language.to_owned(),
            files: program.files,
            entry_point: (!is_c).then_some(program.main),
            submission_file: (!is_c).then_some(submission),
            ..Grader::default()
        });
    }
    Ok(graders)
}

/// Returns whether CMS gives a file to the compiler of `language` together with the grader.
fn is_library(name: &str, language: &str) -> bool {
    match language {
        "c" | "cpp" => name != "testlib.h" && matches!(split_extension(name).1, "h" | "hpp"),
        "pascal" => name.ends_with("lib.pas"),
        _ => false,
    }
}

/// Reads the jury solution `path`. Returns `None` with a warning if it cannot be submitted.
pub(crate) fn solution(
    source: &ProblemDir,
    path: &str,
    graders: &[Grader],
) -> Result<Option<Program>> {
    let language = programs::language(path);
    let grader = graders
        .iter()
        .find(|grader| Some(grader.language.as_str()) == language);
    if grader.is_none() && !graders.is_empty() {
        source.warn(path, "is left out, because its language has no grader");
        return Ok(None);
    }
    let provided = grader.map_or(&[][..], |grader| &grader.files);
    programs::read(source, path, provided).map(Some)
}

/// Returns how the first stub reaches the manager, and whether it reads an index after its FIFOs.
/// On standard streams a stub has at most one argument, so one that reads a second expects FIFOs.
pub(crate) fn stub_io(source: &ProblemDir, stubs: &[Grader]) -> Result<(ProcessIo, bool)> {
    let Some(stub) = stubs.first().and_then(|stub| stub.files.first()) else {
        return Ok((ProcessIo::Stdio, false));
    };
    let code = programs::bare_code(source, stub)?;
    let reads = |position: usize| {
        let shifted = position - usize::from(stub.name.ends_with(".java"));
        let forms = [
            format!("argv[{shifted}]"),
            format!("args[{shifted}]"),
            format!("paramstr({position})"),
        ];
        forms.iter().any(|form| code.contains(form))
    };
    Ok(match reads(2) {
        true => (ProcessIo::Fifos, reads(3)),
        false => (ProcessIo::Stdio, false),
    })
}
