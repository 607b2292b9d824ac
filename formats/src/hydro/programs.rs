//! Reads the checker, interactor or manager, and the files that are added to submissions.

use judging::packages::{Communication, ProcessIo};

use super::config::{Kind, TestData};
use super::languages;
use crate::model::judging::{
    Checker, ComparisonPreset, Grader, Judging, Protocol, StandardChecker,
};
use crate::model::{ManagerProgram, NamedFile, Problem, Program};
use crate::nodes::{Node, Result};
use crate::source::base_name;

/// The maximum length of a list of extra files.
const MAX_EXTRA_FILES: usize = 256;

pub(super) fn read(
    data: &TestData<'_>,
    config: &Node<'_>,
    kind: Kind,
    problem: &mut Problem,
) -> Result<()> {
    let judging = &mut problem.judging;
    let support = extra_files(data, config, "user_extra_files")?;
    if !support.is_empty() && kind != Kind::SubmitAnswer {
        let language = "default".to_owned();
        judging.graders.push(Grader {
            language,
            support,
            ..Grader::default()
        });
    }
    match kind {
        Kind::Default | Kind::SubmitAnswer => return checker(data, config, judging),
        Kind::Interactive => {
            let program = program(data, config, "interactor")?;
            judging.interactor = Some(Checker::new(program, Protocol::HydroTestlib));
        }
        Kind::Communication => {
            let program = program(data, config, "manager")?;
            let settings = communication(config)?;
            problem.manager = Some(ManagerProgram { program, settings });
        }
    }
    if file_name(config, "checker")?.is_some() {
        config.warn(
            "checker",
            "is ignored in a problem of this type, as in Hydro",
        );
    }
    Ok(())
}

fn communication(config: &Node<'_>) -> Result<Communication> {
    let max = Communication::MAX_PROCESSES;
    let processes = u32::try_from(config.whole("num_processes")?.unwrap_or(2)).ok();
    let processes = processes
        .filter(|it| (1..=max).contains(it))
        .ok_or_else(|| config.unsupported("num_processes", &format!("must be 1 to {max}")))?;
    Ok(Communication {
        index_argument: true,
        time_per_process: true,
        manager_may_fail: true,
        ..Communication::new(processes, ProcessIo::Stdio)
    })
}

fn checker(data: &TestData<'_>, config: &Node<'_>, judging: &mut Judging) -> Result<()> {
    let name = file_name(config, "checker")?;
    let protocol = match config.text("checker_type")?.as_deref().unwrap_or("default") {
        built_in @ ("default" | "strict") => {
            if name.is_some() {
                let message = format!("is ignored, as in Hydro: checker_type is {built_in}");
                match config.value("checker_type") {
                    Some(_) => config.warn("checker", &message),
                    None => config.warn_ignored("checker", &message, "set checker_type"),
                }
            }
            let is_strict = built_in == "strict";
            judging.comparison = Some(if is_strict {
                ComparisonPreset::HydroStrict
            } else {
                ComparisonPreset::Hydro
            });
            return Ok(());
        }
        "testlib" => Protocol::HydroTestlib,
        "hustoj" => Protocol::Hustoj,
        "qduoj" => Protocol::Qduoj,
        "syzoj" => Protocol::Syzoj,
        "lemon" => Protocol::Lemon,
        "kattis" => Protocol::HydroKattis,
        other => return Err(config.unsupported("checker_type", &format!("\"{other}\" is unknown"))),
    };
    if let Some(name) = name.filter(|it| protocol == Protocol::HydroTestlib && !it.contains('.')) {
        if let Some(standard) = StandardChecker::named(&name) {
            judging.comparison = Some(ComparisonPreset::Testlib(standard));
            return Ok(());
        }
        if !data.source.is_file(&data.path(&name)) {
            let reason = format!("\"{name}\" is not a standard checker that Gavel has");
            return Err(config.unsupported("checker", &reason));
        }
    }
    judging.checker = Some(Checker::new(program(data, config, "checker")?, protocol));
    Ok(())
}

/// Returns the file of a program that is given as `NAME` or as `{file: NAME, lang: LANGUAGE}`.
fn file_name(config: &Node<'_>, key: &str) -> Result<Option<String>> {
    config
        .long_form(key)
        .map_or_else(|| config.text(key), |it| it.text("file"))
}

fn program(data: &TestData<'_>, config: &Node<'_>, key: &str) -> Result<Program> {
    let name = file_name(config, key)?.ok_or_else(|| config.error(key, "is missing"))?;
    let file = data.named(&name)?;
    let declared = config
        .long_form(key)
        .map_or(Ok(None), |it| it.text("lang"))?;
    let language = match declared.as_deref() {
        None | Some("auto") => languages::of_file(&file.name),
        Some(declared) => languages::named(declared),
    };
    let language = language
        .ok_or_else(|| config.unsupported(key, &format!("\"{name}\" is in an unknown language")))?;
    let text = data.source.searchable_text_of(&file.content)?;
    let quotes = |start: &str| {
        ['"', '\'']
            .iter()
            .any(|it| text.contains(&format!("{it}{start}")))
    };
    if quotes("HYDRO_") {
        return Err(config.unsupported(key, "reads Hydro's environment variables HYDRO_*"));
    }
    let gets_source =
        key == "checker" && config.text("checker_type")?.as_deref() == Some("testlib");
    if quotes("/w/user_code") || (quotes("user_code") && !gets_source) {
        let reason = "reads user_code, which only a testlib checker gets, in its working directory";
        return Err(config.unsupported(key, reason));
    }
    let mut others = extra_files(data, config, "judge_extra_files")?;
    others.retain(|it| it.name != file.name);
    if text.contains("testlib.h") && data.source.is_file(&data.path("testlib.h")) {
        others.push(data.named("testlib.h")?);
    }
    Ok(language.program(file).with_files(&others))
}

fn extra_files(data: &TestData<'_>, config: &Node<'_>, key: &str) -> Result<Vec<NamedFile>> {
    let mut names = config.texts(key)?;
    names.sort();
    names.dedup();
    if names.len() > MAX_EXTRA_FILES {
        return Err(config.error(key, &format!("has more than {MAX_EXTRA_FILES} files")));
    }
    let file = |name: &String| match base_name(name) {
        script @ ("compile.sh" | "execute.sh") => {
            let reason = format!("has {script}, a script for Hydro's own judge");
            Err(config.unsupported(key, &reason))
        }
        _ => data.named(name),
    };
    names.iter().map(file).collect()
}
