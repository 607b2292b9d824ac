//! `gavel lint`: gives the gate's answer for a problem, as an upload would get it. For a package,
//! it also lists the harmless deviations from its format.

mod trial;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use actors::judge::preflight;
use actors::judge::tools::JuryTools;
use anyhow::{Context, anyhow};
use gavel_config::layers::{self, ConfigSources};
use gavel_config::units::{TimeSpan, parse_span};
use gavel_server::system::{allow_symlinks_into, load_languages};
use judging::packages::archives::{ArchiveLimits, is_archive, unpack_file};
use judging::packages::report::{ImportOrigin, ProblemReport};
use judging::packages::{
    AllowedDeviations, Deviation, Passed, ProblemPackage, check_attachments,
    has_problem_config_file, is_package, lint, load_with, plain,
};
use sandboxes::root::HostFs;
use serde::Serialize;
use statements::{ConverterError, ConverterJob, Statements};

use super::plain::{
    Located, OpenError, Opening, PlainArgs, Validating, name_of, only_for_plain_folders, refuse_fps,
};
use super::reporting::{self, PendingReport};
use super::{built_in, table};

/// Arguments of `gavel lint`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Problem packages (Kattis, Polygon, CMS, TPS, DMOJ, Hydro) or plain folders of testcases:
    /// directories, archives (.zip, .kpp) or ids of built-in problems
    #[arg(required = true, value_name = "PROBLEM")]
    problems: Vec<PathBuf>,
    /// Also fails for harmless deviations from the package format
    #[arg(long)]
    strict: bool,
    /// Prints a JSON object per deviation and nothing else
    #[arg(long)]
    json: bool,
    /// Also prints a JSON object with the report of each problem
    #[arg(long, requires = "json")]
    report: bool,
    /// Directory outside the package that its symbolic links may point to; may be repeated
    #[arg(long, value_name = "DIR")]
    linked: Vec<PathBuf>,
    /// CPU time limit for a plain folder or a problem of another system: 1s, 2500ms
    #[arg(long, value_parser = parse_span)]
    time_limit: Option<TimeSpan>,
    #[command(flatten)]
    plain: PlainArgs,
}

/// A deviation as `--json` prints it.
#[derive(Serialize)]
struct Line<'a> {
    problem: String,
    /// Whether the problem is refused for it.
    refused: bool,
    #[serde(flatten)]
    deviation: &'a Deviation,
}

/// What linting a problem has found.
#[derive(Default)]
struct Findings {
    /// Why it is refused. An archive can have several problems.
    refusals: Vec<Deviation>,
    harmless: Vec<Deviation>,
}

impl Findings {
    fn refuse(&mut self, file: PathBuf, refusal: OpenError) {
        self.refusals.push(Deviation {
            file,
            rule: refusal.code,
            message: table::plain(&refusal.message).into_owned(),
        });
    }
}

/// What a package must have besides passing the gate.
#[derive(Clone, Copy)]
struct Demands {
    /// A folder without settings gets a default time limit instead.
    time_limit: bool,
    /// A problem whose tests are not built cannot be tried.
    trial: bool,
}

/// What all problems are linted with.
struct Linter<'a> {
    args: &'a Args,
    leniency: AllowedDeviations,
    tools: JuryTools,
}

/// Lints the packages. The exit code is 0 if all pass, 1 if one is refused and 2 if one cannot be
/// read.
///
/// # Errors
/// When a package cannot be read at all.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let mut clean = true;
    let scratch = super::data_directory::scratch("gavel-lint-")?;
    let linter = Linter::new(args)?;
    for problem in &args.problems {
        refuse_fps(problem).map_err(|refusal| anyhow!(refusal.message))?;
        let Findings { refusals, harmless } =
            linter.findings(&built_in::resolve(problem, scratch.path())?)?;
        clean &= refusals.is_empty() && (harmless.is_empty() || !args.strict);
        let all = harmless.iter().map(|it| (it, false));
        for (deviation, refused) in all.chain(refusals.iter().map(|it| (it, true))) {
            if args.json {
                let line = Line {
                    problem: problem.display().to_string(),
                    refused,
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

        let summary = match (refusals.len(), harmless.len()) {
            (0, 0) => "no deviations".to_owned(),
            (0, count) => format!("accepted; harmless deviations from the format: {count}"),
            _ => "refused".to_owned(),
        };
        if !args.json {
            anstream::println!("{}: {summary}", problem.display());
        }
    }
    Ok(ExitCode::from(u8::from(!clean)))
}

impl<'a> Linter<'a> {
    fn new(args: &'a Args) -> anyhow::Result<Self> {
        let is_about_tools =
            |name: &str| name.starts_with("GAVEL_LANGUAGES_") || name == "GAVEL_JUDGING_TESTLIB";
        let config = layers::load(&ConfigSources {
            environment: std::env::vars()
                .filter(|it| is_about_tools(&it.0))
                .collect(),
            ..ConfigSources::default()
        })?;
        let tools = JuryTools {
            catalogue: load_languages(&config)?,
            host: HostFs::local(),
            testlib: Some(config.judging.testlib.clone()).filter(|it| !it.as_os_str().is_empty()),
        };
        Ok(Self {
            args,
            leniency: allow_symlinks_into(&args.linked)?,
            tools,
        })
    }

    /// Lints a directory or an archive. An archive that cannot be unpacked safely is refused.
    fn findings(&self, problem: &Path) -> anyhow::Result<Findings> {
        let failed = || format!("failed to read {}", problem.display());
        if !is_archive(problem) || problem.is_dir() {
            return self.directory(problem).with_context(failed);
        }
        std::fs::metadata(problem).with_context(failed)?;
        let scratch = super::data_directory::scratch("gavel-lint-")?;
        match unpack_file(problem, scratch.path(), ArchiveLimits::default()) {
            Ok(root) => self.directory(&root).with_context(failed),
            Err(error) => {
                let refusal = Deviation {
                    file: problem.file_name().unwrap_or_default().into(),
                    rule: error.code(),
                    message: error.to_string(),
                };
                Ok(Findings {
                    refusals: vec![refusal],
                    harmless: Vec::new(),
                })
            }
        }
    }

    fn directory(&self, dir: &Path) -> anyhow::Result<Findings> {
        let mut problems = Vec::from_iter(
            formats::find_foreign_problems(dir)
                .into_iter()
                .map(|it| it.0),
        );
        if problems.is_empty() {
            let takes_options = self.args.plain.sets_rules() || self.args.time_limit.is_some();
            let is_completed = takes_options && is_package(dir) && !has_problem_config_file(dir);
            if !is_completed && !plain::is_plain_test_folder(dir) {
                return self.package(dir);
            }
            problems.push(dir.to_owned());
        }
        let mut findings = Findings::default();
        for problem in problems {
            let scratch = super::data_directory::scratch("gavel-lint-")?;
            if let Err(refusal) = self.try_import(&problem, scratch.path()) {
                findings.refuse(name_of(&problem).into(), refusal);
            }
        }
        Ok(findings)
    }

    fn package(&self, dir: &Path) -> anyhow::Result<Findings> {
        anyhow::ensure!(
            !self.args.plain.sets_rules(),
            only_for_plain_folders(dir).message
        );
        let deviations = lint(dir, &self.leniency)?;
        let Ok(package) = load_with(dir, &self.leniency) else {
            return Ok(Findings {
                refusals: deviations,
                harmless: Vec::new(),
            });
        };
        let mut findings = Findings {
            refusals: Vec::new(),
            harmless: deviations,
        };
        let scratch = super::data_directory::scratch("gavel-lint-")?;
        let located = Located {
            root: dir.to_owned(),
            origin: None,
            converted: None,
        };
        let pending = PendingReport::new(self.tools.clone(), &located);
        let has_attachments = check_attachments(dir, &self.leniency).map_err(OpenError::from);
        let demands = Demands {
            time_limit: has_problem_config_file(dir),
            trial: has_attachments.is_ok(),
        };
        let passed = self.pass(package, None, pending, scratch.path(), demands);
        let passed = has_attachments.and(passed);
        if let Err(refusal) = passed {
            findings.refuse(name_of(dir).into(), refusal);
        }
        Ok(findings)
    }

    /// Passes a package through the gate and the trial. Prints its report, also if it is refused.
    fn pass(
        &self,
        package: ProblemPackage,
        origin: Option<&ImportOrigin>,
        pending: PendingReport,
        scratch: &Path,
        demands: Demands,
    ) -> Result<ProblemPackage, OpenError> {
        let (passed, answer) = match self.opening().pass(package.clone(), origin, scratch) {
            Ok(mut passed) => {
                let answer = self.try_programs(&mut passed, scratch, demands);
                (passed, answer)
            }
            Err(refusal) => {
                let origin = ImportOrigin::of_package(&package)?;
                (Passed { package, origin }, Err(refusal))
            }
        };
        self.show(&passed.package, &pending.finish(&passed));
        for warning in answer? {
            note(&warning);
        }
        Ok(passed.package)
    }

    /// Gives the answer of a trial, with its warnings.
    fn try_programs(
        &self,
        passed: &mut Passed,
        scratch: &Path,
        demands: Demands,
    ) -> Result<Vec<String>, OpenError> {
        if demands.time_limit || !passed.package.lacks_time_limit() {
            preflight::check_without_sandbox(&passed.package)?;
        }
        if !demands.trial || !trial::is_needed(&passed.package) {
            return Ok(Vec::new());
        }
        trial::run(passed, &self.args.plain.waiver(), scratch)
    }

    fn opening(&self) -> Opening {
        Opening {
            args: self.args.plain.clone(),
            time_limit: self.args.time_limit.map(|limit| limit.0),
            solutions: Vec::new(),
            linked: self.leniency.linked.clone(),
            validating: Validating::WhileBuilding,
        }
    }

    /// Converts and loads a problem without building its tests, and prints its report.
    fn try_import(&self, problem: &Path, scratch: &Path) -> Result<(), OpenError> {
        let name = name_of(problem);
        let located = self.opening().locate_with_leftovers(problem, scratch)?;
        let pending = PendingReport::new(self.tools.clone(), &located);
        let missing = Vec::from_iter(pending.missing.iter().cloned()).join(", ");
        if let Some(converted) = &located.converted {
            for warning in &converted.warnings {
                note(&warning.to_string());
            }
            if converted.plan.needs_generation() {
                note(&format!(
                    "{name}: building its tests needs a sandbox; gavel verify checks this part"
                ));
            }
            let written = converted.plan.write_placeholders(&located.root);
            written.map_err(|error| OpenError {
                code: "package_unreadable",
                message: error.to_string(),
            })?;
            formats::finish_conversion(&located.root)?;
        }
        let package = load_with(&located.root, &AllowedDeviations::default())?;
        let origin = located.origin.as_ref();
        let waiver = self.args.plain.waiver();
        let is_complete = origin.map_or(Ok(()), |origin| {
            origin.check_no_verdict_affecting_loss(&name, &waiver)
        });
        let has_tests = located.converted.is_none_or(|it| it.plan.is_empty());
        let demands = Demands {
            time_limit: true,
            trial: is_complete.is_ok() && missing.is_empty() && has_tests,
        };
        let passed = self.pass(package, origin, pending, scratch, demands);
        is_complete?;
        let package = passed?;
        if missing.is_empty() {
            if !has_tests && trial::is_needed(&package) {
                note(&format!(
                    "{name}: its programs were not tried, because its tests are not built"
                ));
            }
            return Ok(());
        }
        let message = format!("building its tests needs what is not installed: {missing}");
        Err(OpenError {
            code: "package_unsupported",
            message,
        })
    }

    /// Prints the report, and notes about a statement that does not convert fully to HTML. This
    /// command runs no converter.
    fn show(&self, package: &ProblemPackage, report: &ProblemReport) {
        let id = package.id.as_str();
        if self.args.report {
            anstream::println!("{}", serde_json::json!({"problem": id, "report": report}));
        } else {
            reporting::print(id, report);
        }
        let why = "it needs a sandbox; gavel verify checks this part";
        let mut convert = |_: ConverterJob| Err(ConverterError::Unavailable(why.to_owned()));
        match Statements::render(package, "", &mut convert) {
            Ok(all) => all.warnings().for_each(|it| note(&format!("{id}: {it}"))),
            Err(error) => note(&format!("{id}: {error}")),
        }
        if let Some(missing) =
            actors::judge::missing_testlib_reason(self.tools.testlib.as_deref(), package)
        {
            note(&format!("{id}: {missing}"));
        }
    }
}

fn note(text: &str) {
    anstream::eprintln!("note: {}", table::plain(text));
}
