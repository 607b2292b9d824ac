//! `gavel lint`: lists deviations from the problem package format. For a problem of another
//! system, it lists what prevents the import.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, anyhow};
use gavel_config::units::{Span, parse_span};
use gavel_server::system::linking_to;
use judging::packages::archives::{Bounds, is_archive, unpack_file};
use judging::packages::{Deviation, Leniency, PackageError, lint, load_with};
use serde::Serialize;
use statements::{ConverterError, Job, Statements};

use super::plain::{memory_limit, name_of, refuse_fps};
use super::{built_in, table};

/// Arguments of `gavel lint`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Problem packages (Kattis, Polygon, CMS, TPS, DMOJ, Hydro): directories, archives (.zip,
    /// .kpp) or ids of built-in problems
    #[arg(required = true, value_name = "PROBLEM")]
    problems: Vec<PathBuf>,
    /// Prints a JSON object per deviation and nothing else
    #[arg(long)]
    json: bool,
    /// Directory outside the package that its symbolic links may point to; may be repeated
    #[arg(long, value_name = "DIR")]
    linked: Vec<PathBuf>,
    /// CPU time limit for a problem of another system: 1s, 2500ms
    #[arg(long, value_parser = parse_span)]
    time_limit: Option<Span>,
    /// Memory limit for a problem of another system: 256MiB
    #[arg(long, value_name = "SIZE", value_parser = memory_limit)]
    memory_limit: Option<u64>,
}

/// A deviation as `--json` prints it.
#[derive(Serialize)]
struct Line<'a> {
    problem: String,
    #[serde(flatten)]
    deviation: &'a Deviation,
}

/// Lints the packages. The exit code is 0 if all conform, 1 if there are deviations and 2 if one
/// cannot be read.
///
/// # Errors
/// When a package cannot be read at all.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let mut clean = true;
    let scratch = tempfile::tempdir().context("failed to create a temporary directory")?;
    let leniency = linking_to(&args.linked)?;
    for problem in &args.problems {
        refuse_fps(problem).map_err(|refusal| anyhow!(refusal.message))?;
        let deviations = deviations(
            args,
            &built_in::resolve(problem, scratch.path())?,
            &leniency,
        )?;
        clean &= deviations.is_empty();
        for deviation in &deviations {
            if args.json {
                let line = Line {
                    problem: problem.display().to_string(),
                    deviation,
                };
                anstream::println!("{}", serde_json::to_string(&line)?);
            } else {
                let Deviation {
                    file,
                    rule,
                    message,
                } = deviation;
                anstream::println!("{}: {message} [{rule}]", file.display());
            }
        }

        if deviations.is_empty() && !args.json {
            anstream::println!("{}: no deviations", problem.display());
        }
    }
    Ok(ExitCode::from(u8::from(!clean)))
}

/// Prints notes about issues that are not format deviations: a statement that does not convert
/// fully to HTML, or a testlib that is not installed. This command has no sandbox, so it runs no
/// converter.
fn say_what_is_missing_here(problem: &Path, leniency: &Leniency) {
    let Ok(package) = load_with(problem, leniency) else {
        return;
    };
    let why = "it needs a sandbox; gavel verify checks this part";
    let mut convert = |_: Job| Err(ConverterError::Unavailable(why.to_owned()));
    match Statements::of(&package, "", &mut convert) {
        Ok(all) => all
            .warnings()
            .for_each(|it| anstream::eprintln!("note: {}: {it}", package.id)),
        Err(error) => anstream::eprintln!("note: {}: {error}", package.id),
    }
    let configured = std::env::var_os("GAVEL_JUDGING_TESTLIB").map(PathBuf::from);
    if let Some(missing) = actors::judge::misses_testlib(configured.as_deref(), &package) {
        anstream::eprintln!("note: {}: {missing}", package.id);
    }
}

/// Lints a directory or an archive. An archive that cannot be unpacked safely is a deviation too.
fn deviations(args: &Args, problem: &Path, leniency: &Leniency) -> anyhow::Result<Vec<Deviation>> {
    if !is_archive(problem) || problem.is_dir() {
        return lint_directory(args, problem, leniency)
            .with_context(|| format!("failed to read {}", problem.display()));
    }
    std::fs::metadata(problem).with_context(|| format!("failed to read {}", problem.display()))?;
    let scratch = tempfile::tempdir().context("failed to create a temporary directory")?;
    match unpack_file(problem, scratch.path(), Bounds::default()) {
        Ok(root) => lint_directory(args, &root, leniency)
            .with_context(|| format!("failed to read {}", problem.display())),
        Err(error) => Ok(vec![Deviation {
            file: problem.file_name().unwrap_or_default().into(),
            rule: error.code(),
            message: error.to_string(),
        }]),
    }
}

fn lint_directory(args: &Args, dir: &Path, leniency: &Leniency) -> anyhow::Result<Vec<Deviation>> {
    let found = formats::find(dir);
    if found.is_empty() {
        say_what_is_missing_here(dir, leniency);
        return Ok(lint(dir, leniency)?);
    }
    let options = formats::Options {
        time_limit: args.time_limit.map(|limit| limit.0),
        memory_bytes: args.memory_limit,
        linked: leniency.linked.clone(),
        ..formats::Options::default()
    };
    let mut deviations = Vec::new();
    for (problem, _) in found {
        if let Err(error) = try_import(&problem, &options) {
            let error: PackageError = error.downcast()?;
            deviations.push(Deviation {
                file: name_of(&problem).into(),
                rule: error.code(),
                message: table::plain(&actors::in_full(&error)).into_owned(),
            });
        }
    }
    Ok(deviations)
}

/// Converts and loads a problem of another system without building its tests, and prints notes.
fn try_import(problem: &Path, options: &formats::Options) -> anyhow::Result<()> {
    let scratch = tempfile::tempdir().context("failed to create a temporary directory")?;
    let name = name_of(problem);
    let root = scratch
        .path()
        .join(judging::packages::archives::foreign::id_from_name(&name));
    let converted = formats::convert(problem, &root, options)?;
    let note = |text: String| anstream::eprintln!("note: {}", table::plain(&text));
    converted
        .warnings
        .iter()
        .for_each(|it| note(it.to_string()));
    if converted.plan.makes_files() {
        note(format!(
            "{name}: building its tests needs a sandbox; gavel verify checks this part"
        ));
    }
    converted.plan.write_placeholders(&root)?;
    formats::finish(&root)?;
    load_with(&root, &Leniency::default())?;
    say_what_is_missing_here(&root, &Leniency::default());
    Ok(())
}
