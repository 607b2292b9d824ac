//! `gavel verify`: judges every jury submission of the given packages, using the same actors as a
//! server and a temporary store.
//!
//! **Invariants**: a broken package produces one message and never stops other packages. The
//! temporary directory is removed however the command ends, including Ctrl-C.

mod hostile;
mod open;
mod show;

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, bail};
use futures_util::stream::{self, StreamExt};
use judging::expectations::Glob;
use judging::packages::ProblemPackage;
use tempfile::TempDir;
use tokio::sync::Semaphore;

use self::open::{Opened, Opener};
use self::show::Show;
use super::cache::Cache;
use super::commands::{INTERRUPTED, OWN_FAILURE};
use super::importing::Importer;
use super::plain::{OpenError, Opening, PlainArgs, Validating};
use crate::process::logging;
use crate::process::signals::Signals;
use gavel_config::layers;
use gavel_config::layers::ConfigSources;
use gavel_config::model::{Config, Log, LogFormat, is_valid_time_factor};
use gavel_config::pools::BackendKind;
use gavel_config::units::{TimeSpan, parse_span};
use gavel_server::system::{LaunchOptions, Role, System, allow_symlinks_into};
use gavel_server::verify::inputs::{InvalidInput, SkippedValidator};
use gavel_server::verify::ledger::CostTracker;
use gavel_server::verify::options::VerifyOptions;
use gavel_server::verify::outcome::{BrokenPackageResult, Counts, Summary, Verified};
use gavel_server::verify::package::{EXTRA_IN_FLIGHT, PackageVerifier, VerifyContext};

/// Number of packages verified concurrently. While the last submissions of one are judged, the next
/// is loaded and fills the free slots.
const PACKAGES_AT_ONCE: usize = 3;

/// Arguments of `gavel verify`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Problem packages (Kattis, Polygon, CMS, TPS, DMOJ, Hydro) or plain folders of testcases, as
    /// directories or archives (.zip, .kpp), or ids of built-in problems; with --hostile, the
    /// directory of attack programs
    #[arg(required_unless_present = "hostile", value_name = "PROBLEM")]
    problems: Vec<PathBuf>,
    /// Prints one JSON object per submission, then one with the totals
    #[arg(long)]
    json: bool,
    /// Number of submissions to judge in parallel [default: one per CPU]
    #[arg(long, short, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1024))]
    jobs: Option<u32>,
    /// Multiplies the packages' time limits: use 2 on a machine half as fast as the jury's
    #[arg(long, value_name = "F")]
    time_factor: Option<f64>,
    /// Only submissions in this language, by id or alias; may be repeated
    #[arg(long, short, value_name = "LANGUAGE")]
    language: Vec<String>,
    /// Only submissions whose path below submissions/ matches: 'accepted/*.py'; may be repeated
    #[arg(long, short, value_name = "GLOB", value_parser = glob)]
    submission: Vec<Glob>,
    /// Runs every testcase, also those that cannot change the verdict
    #[arg(long)]
    all_testcases: bool,
    /// Does not run the input validators
    #[arg(long)]
    skip_input_validators: bool,
    /// The sandbox backend; may be repeated with --hostile [default: native, or every available
    /// backend with --hostile]
    #[arg(long, value_name = "NAME")]
    backend: Vec<String>,
    /// Cache directory for compiled programs and built tests [default: ~/.cache/gavel]
    #[arg(long, value_name = "DIR")]
    cache: Option<PathBuf>,
    /// Directory outside the package that its symbolic links may point to; may be repeated
    #[arg(long, value_name = "DIR")]
    linked: Vec<PathBuf>,
    /// Tests the sandbox backends with attack programs instead; --submission selects them by name
    /// [default directory: testdata/hostile]
    #[arg(long)]
    hostile: bool,
    /// Runs only the first applicable attack of each category
    #[arg(long, requires = "hostile")]
    brief: bool,
    /// Runs the attacks under the policy for runs instead of the one for judging
    #[arg(long, requires = "hostile")]
    as_runs: bool,
    /// Runs N attacks and N normal submissions in random order on two slots
    #[arg(long, value_name = "N", requires = "hostile", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    mixed: Option<u32>,
    /// Random seed for --mixed
    #[arg(long, value_name = "S", requires = "mixed", default_value_t = 1)]
    seed: u64,
    #[command(flatten)]
    plain: PlainArgs,
    /// CPU time limit per testcase: 1s, 2500ms [default: the problem's; 1s for a plain folder]
    #[arg(long, value_parser = parse_span)]
    time_limit: Option<TimeSpan>,
    /// A source file that must be accepted; may be repeated
    #[arg(long, value_name = "FILE")]
    solution: Vec<PathBuf>,
}

fn glob(text: &str) -> Result<Glob, String> {
    Glob::new(text).ok_or_else(|| "not a glob pattern: * and {a,b} may be used".to_owned())
}

/// Verifies the packages. The exit code is 0 if every submission got its expected verdict, 1 if one
/// did not or an input is invalid, and 2 if a package is broken or Gavel failed.
///
/// # Errors
/// When the sandbox backend fails to start or the supervisor gives up.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let log = Log {
        format: LogFormat::Human,
        filter: "error".to_owned(),
    };
    logging::init(&log)?;
    if args.hostile {
        return hostile::command::run(&hostile::command::AttackOptions {
            directory: args.problems.first().map(PathBuf::as_path),
            backends: &args.backend,
            programs: &args.submission,
            brief: args.brief,
            as_runs: args.as_runs,
            mixed: args.mixed.map(|count| count as usize),
            seed: args.seed,
            json: args.json,
        });
    }
    let scratch = super::data_directory::scratch("gavel-verify-")?;
    let config = config(args, scratch.path())?;
    let cache = Cache::open(args.cache.as_deref(), scratch.path());
    let ended = actix::System::new().block_on(verify(args, &config, &cache, &scratch));
    let path = scratch.path().to_owned();
    scratch
        .close()
        .with_context(|| format!("failed to remove {}", path.display()))?;
    ended
}

fn config(args: &Args, data: &Path) -> anyhow::Result<Config> {
    let backend = match args.backend.as_slice() {
        [] => None,
        [name] => Some(backend(name)?),
        _ => bail!("only one sandbox backend can be given without --hostile"),
    };
    let mut config = layers::load(&ConfigSources {
        environment: std::env::vars().collect(),
        flags: backend.map(BackendKind::as_flag).into_iter().collect(),
        ..ConfigSources::default()
    })?;
    config.use_scratch_data(data.join("data"));
    config.paths.problems = Vec::new();
    config.paths.contests = Vec::new();
    config.paths.linked.extend(args.linked.iter().cloned());
    if let Some(factor) = args.time_factor {
        if !is_valid_time_factor(factor) {
            bail!("--time-factor must be between 0.01 and 1000");
        }
        config.judging.time_factor = factor;
    }
    if let Some(backend) = backend {
        config.pools.use_only(backend);
    }
    if let Some(jobs) = args.jobs {
        let default = config.pools.default_pool();
        config.pools.get_mut(default).max_concurrent = jobs;
    }
    Ok(config)
}

fn backend(name: &str) -> anyhow::Result<BackendKind> {
    <BackendKind as clap::ValueEnum>::from_str(name, false)
        .map_err(|_| anyhow::anyhow!("unknown sandbox backend {name:?}"))
}

async fn verify(
    args: &Args,
    config: &Config,
    cache: &Cache,
    scratch: &TempDir,
) -> anyhow::Result<ExitCode> {
    let mut signals = Signals::new().context("failed to install signal handlers")?;
    let opening = Opening {
        args: args.plain.clone(),
        time_limit: args.time_limit.map(|limit| limit.0),
        solutions: args.solution.clone(),
        linked: allow_symlinks_into(&config.paths.linked)?.linked,
        validating: match args.skip_input_validators {
            true => Validating::Never,
            false => Validating::Always,
        },
    };
    let importer = Importer::new(cache.path(), &args.plain, args.json);
    let opener = Opener::new(scratch.path().join("packages"), opening, importer);
    let launch = LaunchOptions {
        judge0_callback: gavel_api::compat::judge0::callback_body,
        role: Role::Serve,
        cache: scratch.path().to_owned(),
        compiled: cache.path().to_owned(),
        time_limit: None,
        in_background: false,
    };
    let system = System::start(config, launch).await?;
    let ended = tokio::select! {
        biased;
        signal = signals.next() => {
            anstream::eprintln!("gavel: {signal}, stopping");
            Ok(ExitCode::from(INTERRUPTED))
        }
        error = system.wait_for_judging_failure() => Err(error),
        done = cache.preparing(&system, all(&system, args, &opener)) => done,
    };
    let drain = match &ended {
        Ok(code) if *code != ExitCode::from(INTERRUPTED) => config.shutdown.drain.0,
        // The results of running jobs are no longer needed.
        _ => std::time::Duration::ZERO,
    };
    system.stop(drain).await;
    ended
}

/// Verifies all packages, a few at a time.
async fn all(system: &System, args: &Args, opener: &Opener) -> anyhow::Result<ExitCode> {
    let slots = system.expect_judging().pools.max_leases();
    let context = VerifyContext {
        system,
        permits: Semaphore::new(slots + EXTRA_IN_FLIGHT),
        ledger: CostTracker::default(),
        options: verify_options(system, args)?,
    };
    let show = Show::new(args.json);
    let verified = RefCell::new(Vec::new());
    let broken = RefCell::new(Vec::new());
    let failed = RefCell::new(None);
    let refuse = |why: BrokenPackageResult| {
        show.broken(&why);
        broken.borrow_mut().push(why);
    };
    let verifying = stream::iter(&args.problems).for_each_concurrent(
        PACKAGES_AT_ONCE,
        async |path| match opener
            .open(&system.expect_judging().environment, path)
            .await
        {
            Ok(opened) => match one(&context, &show, opened).await {
                Ok(Ok(done)) => {
                    show.inputs(&done);
                    verified.borrow_mut().push(done);
                }
                Ok(Err(why)) => refuse(why),
                Err(error) => *failed.borrow_mut() = Some(error),
            },
            Err(why) => refuse(why),
        },
    );
    verifying.await;
    if let Some(error) = failed.into_inner() {
        return Err(error);
    }
    sum_up(&context, &show, verified.into_inner(), broken.into_inner())
}

/// Verifies a package. The inner error says why a server would refuse it.
async fn one(
    context: &VerifyContext<'_>,
    show: &Show,
    opened: Opened,
) -> anyhow::Result<Result<Verified, BrokenPackageResult>> {
    let Opened {
        package,
        shown,
        unpacked,
        built,
        report,
        tried,
    } = opened;
    show.opened(&package, &context.options);
    context.system.problems.insert(package.clone());
    let notify = |line| show.line(&line);
    let done = PackageVerifier::new(context, package.clone(), shown, &notify)
        .verify()
        .await;
    if context.options.submissions.is_empty() {
        note_statements(context.system, &package).await;
    }
    context.system.problems.remove(&package.id);
    if let Some(dir) = unpacked {
        // The scratch directory is removed at the end anyway, but this frees the space of large
        // packages early.
        let _ = supervision::blocking(move || std::fs::remove_dir_all(dir)).await;
    }
    let mut done = done?;
    match tried {
        Ok(warnings) => done.warnings.extend(warnings),
        // The submissions with unexpected verdicts say more than the trial, so they stay in view.
        Err(OpenError { message, .. }) if !done.is_ok() => {
            done.warnings
                .push(format!("a server would refuse it: {message}"));
        }
        Err(OpenError { code, message }) => {
            return Ok(Err(BrokenPackageResult {
                problem: done.problem,
                code: code.to_owned(),
                message,
            }));
        }
    }
    done.report = Some(report);
    if done.counts.as_promised + done.counts.violated == 0 && !package.kind.submit_answer {
        done.warnings
            .push("no submission with an expected result was judged".to_owned());
    }
    done.warnings.splice(..0, built.warnings);
    let invalid = built.rejected.into_iter().map(InvalidInput::from);
    done.inputs.invalid_inputs.extend(invalid);
    let skipped = built.skipped.into_iter().map(SkippedValidator::from);
    done.inputs.skipped_input_validators.extend(skipped);
    Ok(Ok(done))
}

/// Converts the statements in sandboxes, as a server would, and prints what contestants would miss.
async fn note_statements(system: &System, package: &Arc<ProblemPackage>) {
    // Conversions share the slots with the submissions of other packages.
    let wait = std::time::Duration::from_mins(10);
    let notes = match system
        .service()
        .statements_with_timeout(package, wait)
        .await
    {
        Ok(all) => all.warnings().collect(),
        Err(refusal) => vec![refusal.to_one_line()],
    };
    for note in notes {
        anstream::eprintln!("note: {}: {note}", package.id);
    }
}

fn verify_options(system: &System, args: &Args) -> anyhow::Result<VerifyOptions> {
    let catalogue = &system.catalogue;
    let mut languages = Vec::new();
    for name in &args.language {
        match catalogue.get(name) {
            Some(language) => languages.push(language.id.clone()),
            None => bail!("unknown language {name:?}"),
        }
    }
    Ok(VerifyOptions {
        languages,
        submissions: args.submission.clone(),
        all_testcases: args.all_testcases,
        skip_input_validators: args.skip_input_validators,
    })
}

fn sum_up(
    context: &VerifyContext<'_>,
    show: &Show,
    mut verified: Vec<Verified>,
    broken: Vec<BrokenPackageResult>,
) -> anyhow::Result<ExitCode> {
    verified.sort_by(|a, b| a.problem.cmp(&b.problem));
    let mut counts = Counts::default();
    for done in &verified {
        counts.add_all(&done.counts);
    }
    // If nothing was judged, the exit code must not suggest that the package is valid.
    let is_filtered =
        !context.options.languages.is_empty() || !context.options.submissions.is_empty();
    let untested = verified.iter().find(|it| !is_filtered && it.is_untested());
    let nothing = broken.is_empty() && (counts.submissions == counts.skipped || untested.is_some());
    let all_ok = verified.iter().all(Verified::is_ok);
    let summary = Summary {
        summary: true,
        ok: all_ok && broken.is_empty() && !nothing,
        problems: verified.len(),
        counts,
        cost: context
            .ledger
            .cost(context.system.expect_judging().pools.max_leases()),
        peak_rss_bytes: peak_memory(),
        margins: &verified,
        broken: &broken,
    };
    show.summary(&summary)?;
    Ok(ExitCode::from(match () {
        () if !broken.is_empty() => OWN_FAILURE,
        () if !all_ok => 1,
        () if nothing => {
            anstream::eprintln!(
                "gavel: {}{}",
                untested.map_or_else(String::new, |it| format!("{}: ", it.problem)),
                match counts.submissions {
                    0 => "there is no such submission",
                    _ => "no submission could be judged here",
                }
            );
            OWN_FAILURE
        }
        () => 0,
    }))
}

/// Peak memory of this process (`VmHWM`, proc_pid_status(5)).
fn peak_memory() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}
