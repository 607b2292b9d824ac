//! Writes the comparison, the checker, the interactor, and what is compiled with submissions.

use judging::packages::{PROGRAM_SETTINGS_FILE, PackageError};
use serde_json::{Value, json};

use super::Output;
use super::scoring::Layout;
use crate::model::judging::{ComparisonPreset, Grader};
use crate::model::{Problem, Program};

pub(super) fn write(
    problem: &Problem,
    layout: &Layout,
    out: &mut Output<'_>,
) -> Result<(), PackageError> {
    let judging = &problem.judging;
    for (role, checker) in [
        ("checker", &judging.checker),
        ("interactor", &judging.interactor),
    ] {
        let Some(checker) = checker else {
            continue;
        };
        let dir = format!("output_validator/{role}");
        program(&dir, &checker.program, out)?;
        set(out, &dir, "convention", json!(checker.protocol.name()));
        set(out, &dir, "role", json!(role));
        if let Some(arguments) = &checker.arguments {
            out.set(
                &format!("{dir}/{PROGRAM_SETTINGS_FILE}"),
                "arguments",
                json!(arguments),
            );
        }
    }
    if judging.interactor.is_some() {
        out.add_type("interactive");
        // An interactor may log the whole dialogue for the checker.
        out.set("problem.yaml", "limits", json!({"validation_output": 64}));
    }
    if let Some(manager) = &problem.manager {
        program("output_validator/manager", &manager.program, out)?;
        out.set("problem.yaml", "communication", manager.settings.to_yaml());
        out.add_type("interactive");
    }
    validator_args(problem, layout, out);
    out.set(
        "problem.yaml",
        "limits",
        json!({"output_includes_stderr": false}),
    );
    let mut languages = graders(problem, out)?;
    if judging.requires_grader && !problem.output_only && !languages.contains(&"default") {
        languages.retain(|it| {
            problem.languages.is_empty() || problem.languages.iter().any(|own| own == it)
        });
        if languages.is_empty() {
            return Err(out.error("needs a grader, but has none for any allowed language"));
        }
        out.set("problem.yaml", "languages", json!(languages));
    }
    Ok(())
}

/// Writes a jury program and the settings for compiling it into `dir`.
pub(super) fn program(
    dir: &str,
    program: &Program,
    out: &mut Output<'_>,
) -> Result<(), PackageError> {
    out.program(dir, program)?;
    let names = program.files.iter().map(|it| &it.name);
    let support = names.filter(|it| **it != program.main && !program.other_sources.contains(it));
    set(out, dir, "support", json!(Vec::from_iter(support)));
    set(out, dir, "language", json!(program.language));
    if !program.other_sources.is_empty() {
        set(out, dir, "entry_point", json!(program.main));
    }
    let delphi = program.main.ends_with(".dpr").then_some("-Mdelphi");
    let args = delphi
        .into_iter()
        .chain(program.compiler_args.iter().map(String::as_str));
    set(out, dir, "compiler_args", json!(Vec::from_iter(args)));
    Ok(())
}

fn validator_args(problem: &Problem, layout: &Layout, out: &mut Output<'_>) {
    const KEY: &str = "output_validator_args";
    let judging = &problem.judging;
    let mut default = Vec::new();
    if judging.checker.is_none() && judging.interactor.is_none() && problem.manager.is_none() {
        let by_tokens = || vec!["case_sensitive".to_owned()];
        default = judging
            .comparison
            .as_ref()
            .map_or_else(by_tokens, ComparisonPreset::to_validator_args);
        for group in ["sample", "secret"] {
            out.set(
                &format!("data/{group}/test_group.yaml"),
                KEY,
                json!(default),
            );
        }
    }
    for (test, stem) in problem.tests.iter().zip(&layout.tests) {
        if !test.checker_args.is_empty() && test.checker_args != default {
            out.set(&format!("data/{stem}.yaml"), KEY, json!(test.checker_args));
        }
    }
}

/// Writes the graders and macros, and returns the languages that have a grader.
fn graders<'a>(problem: &'a Problem, out: &mut Output<'_>) -> Result<Vec<&'a str>, PackageError> {
    let graders = &problem.judging.graders;
    let defines = &problem.judging.defines;
    if !defines.is_empty() {
        let with = |flag| Vec::from_iter(defines.iter().map(|name| format!("{flag}{name}")));
        let args = json!({"c": with("-D"), "cpp": with("-D"), "pascal": with("-d")});
        out.set("problem.yaml", "compiler_args", args);
    }
    let mut languages = Vec::new();
    for one in graders {
        // Other judges choose the grader by the extension, which both versions of Python share.
        let is_shared = one.language == "python3"
            && problem.judging.requires_grader
            && graders.iter().all(|it| it.language != "python2");
        for language in [one.language.as_str()]
            .into_iter()
            .chain(is_shared.then_some("python2"))
        {
            grader(&format!("include/{language}"), one, out)?;
            languages.push(language);
        }
    }
    Ok(languages)
}

fn grader(dir: &str, grader: &Grader, out: &mut Output<'_>) -> Result<(), PackageError> {
    let mut support = Vec::new();
    for (index, file) in grader.files.iter().chain(&grader.support).enumerate() {
        // A file with the name of the submission is a template or a solution.
        if Some(&file.name) != grader.submission_file.as_ref() {
            out.copy(&format!("{dir}/{}", file.name), &file.content)?;
            support.extend((index >= grader.files.len()).then_some(&file.name));
        }
    }
    set(out, dir, "support", json!(support));
    set(out, dir, "entry_point", json!(grader.entry_point));
    set(out, dir, "submission_file", json!(submission_file(grader)));
    set(
        out,
        dir,
        "submission_prefix",
        json!(grader.submission_prefix),
    );
    Ok(())
}

/// Returns the name for the submitted source. An included file replaces a submitted one of the same
/// name, and most submissions are called `main`.
fn submission_file(grader: &Grader) -> Option<String> {
    let all = || grader.files.iter().chain(&grader.support);
    let extensions = all().filter_map(|it| it.name.strip_prefix("main."));
    // The toolchain corrects the extension of a lone source in another language.
    let free = extensions
        .filter(|it| grader.language == *it || grader.language == "default")
        .map(|extension| format!("submission.{extension}"))
        .find(|name| all().all(|it| it.name != *name));
    grader.submission_file.clone().or(free)
}

/// Sets a setting of the program in `dir`, unless it is empty.
fn set(out: &mut Output<'_>, dir: &str, key: &str, value: Value) {
    if !value.is_null() && value != json!([]) {
        out.set(&format!("{dir}/{PROGRAM_SETTINGS_FILE}"), key, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Content, NamedFile};

    #[test]
    fn a_grader_called_main_does_not_replace_the_submission() {
        for (language, file, expected) in [
            ("cpp", "main.cpp", Some("submission.cpp")),
            ("default", "main.py", Some("submission.py")),
            ("cpp", "main.h", None),
            ("cpp", "grader.cpp", None),
        ] {
            let grader = Grader {
                language: language.to_owned(),
                files: vec![NamedFile::new(
                    file.to_owned(),
                    Content::from_bytes(String::new()),
                )],
                ..Grader::default()
            };
            assert_eq!(submission_file(&grader).as_deref(), expected);
        }
    }
}
