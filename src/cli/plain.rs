//! Turns the PROBLEM argument of `gavel judge` and `gavel verify` into the directory of a package.
//! Archives are unpacked, and plain folders and the problems of other systems are converted.
//!
//! **Invariant**: files are written only below the given temporary directory.

use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use actors::format_error_chain;
use formats::Converted;
use gavel_config::units::{Size, parse_size, parse_span};
use judging::definitions::Editor;
use judging::packages::plain::{self, PlainConversionOptions};
use judging::packages::report::{ImportOrigin, WaivedImportFindings};
use judging::packages::{
    self, AllowedDeviations, Gate, IO_FILE_NAME_RULE, PackageError, Passed, ProblemPackage,
    archives, has_problem_config_file, is_package, is_valid_io_file_name,
};
use judging::validation::Tolerance;
use serde_json::json;

use super::built_in;

/// The settings that a plain folder or the problem of another system does not contain.
#[derive(Clone, Debug, Default, PartialEq, clap::Args)]
#[command(next_help_heading = "Plain folders and problems of other systems")]
pub(super) struct PlainArgs {
    /// Memory limit per testcase: 256MiB [default: the problem's, or that of the pool]
    #[arg(long, value_name = "SIZE", value_parser = memory_limit)]
    memory_limit: Option<u64>,
    /// CPU time of one run of a generator, validator or main solution while tests are built
    /// [default: 30s]
    #[arg(long, value_name = "TIME", value_parser = build_time_limit)]
    pub(super) build_time_limit: Option<Duration>,
    /// How output is compared with the answer [default: tokens]
    #[arg(long, value_enum, value_name = "MODE")]
    compare: Option<Compare>,
    /// Ignores letter case in the comparison
    #[arg(long)]
    ignore_case: bool,
    /// Allows this absolute or relative error in numbers: 1e-6
    #[arg(long, value_name = "E", value_parser = tolerance)]
    tolerance: Option<String>,
    /// The file that programs read instead of standard input
    #[arg(long, value_name = "NAME", value_parser = file_name)]
    input_file: Option<String>,
    /// The file that programs write instead of standard output
    #[arg(long, value_name = "NAME", value_parser = file_name)]
    output_file: Option<String>,
    /// Drops the points of a scored problem, so that a submission must pass every test
    #[arg(long)]
    pass_fail: bool,
    /// Accepts all unused and missing files of a problem, and joins folders of tests
    #[arg(long)]
    ignore_leftovers: bool,
    /// Accepts this unused or missing file or directory of a problem; may be repeated
    #[arg(long, value_name = "PATH")]
    waive: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Compare {
    /// Word by word
    Tokens,
    /// Word by word within each line
    Lines,
    /// White space must match too
    Exact,
}

/// The options for opening a problem.
#[derive(Clone, Debug)]
pub(super) struct Opening {
    pub(super) args: PlainArgs,
    /// The time limit of a converted problem.
    pub(super) time_limit: Option<Duration>,
    /// Source files that become accepted submissions of a converted problem.
    pub(super) solutions: Vec<PathBuf>,
    /// The resolved directories that links may point to.
    pub(super) linked: Vec<PathBuf>,
    /// Which inputs of another system's problem are validated.
    pub(super) validating: Validating,
}

/// When input validators are run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Validating {
    Never,
    /// If the problem lacks any input or answer.
    WhileBuilding,
    Always,
}

/// The reason why a problem cannot be opened.
#[derive(Debug)]
pub(super) struct OpenError {
    pub(super) code: &'static str,
    pub(super) message: String,
}

impl From<PackageError> for OpenError {
    fn from(error: PackageError) -> Self {
        refusal(error.code(), format_error_chain(&error))
    }
}

/// The directory of a package.
pub(super) struct Located {
    pub(super) root: PathBuf,
    /// Set if it was converted, from a folder without settings or from another system.
    pub(super) origin: Option<ImportOrigin>,
    /// Set if it came from another system. The package is then unfinished.
    pub(super) converted: Option<Converted>,
}

impl Opening {
    /// Returns the package for `problem`, which is written below `scratch` if necessary. Blocks.
    pub(super) fn locate(&self, problem: &Path, scratch: &Path) -> Result<Located, OpenError> {
        let located = self.locate_with_leftovers(problem, scratch)?;
        if let Some(origin) = &located.origin {
            origin.check_no_verdict_affecting_loss(&name_of(problem), &self.args.waiver())?;
        }
        Ok(located)
    }

    /// Like [`Self::locate`], but accepts all leftovers.
    pub(super) fn locate_with_leftovers(
        &self,
        problem: &Path,
        scratch: &Path,
    ) -> Result<Located, OpenError> {
        refuse_fps(problem)?;
        let is_packed = problem.is_file() && archives::is_archive(problem);
        let (dir, linked) = if is_packed {
            let into = scratch.join("unpacked");
            let unpacked =
                archives::unpack_file(problem, &into, archives::ArchiveLimits::default());
            let dir =
                unpacked.map_err(|error| refusal(error.code(), format_error_chain(&error)))?;
            (dir, &[][..])
        } else {
            let dir = built_in::resolve(problem, scratch)
                .map_err(|error| refusal("package_unreadable", format!("{error:#}")))?;
            (dir, &self.linked[..])
        };
        if !formats::find_foreign_problems(&dir).is_empty() {
            return self.import(&dir, linked, scratch);
        }
        if plain::is_plain_test_folder(&dir) {
            return self.convert(&dir, linked, scratch);
        }
        let shown = problem.display();
        if !is_packed && !is_package(&dir) {
            let why = built_in::why_no_package(problem);
            let message = format!("{shown} is not a problem package: {why}");
            return Err(refusal("package_not_found", message));
        }
        if !has_problem_config_file(&dir) {
            return self.add_settings(&dir, linked, scratch);
        }
        if self.args.sets_rules()
            || self.args.pass_fail
            || self.args.memory_limit.is_some()
            || !self.solutions.is_empty()
        {
            return Err(only_for_plain_folders(problem));
        }
        Ok(Located {
            root: dir,
            origin: None,
            converted: None,
        })
    }

    /// Passes a located package through the gate. A copy is written below `scratch` if necessary.
    /// Blocks.
    pub(super) fn pass(
        &self,
        package: ProblemPackage,
        origin: Option<&ImportOrigin>,
        scratch: &Path,
    ) -> Result<Passed, OpenError> {
        let gate = Gate::waiving(self.args.waiver(), origin);
        Ok(
            match package
                .root
                .starts_with(scratch.canonicalize().as_deref().unwrap_or(scratch))
            {
                true => gate.pass(package)?,
                false => gate.pass_unchanged(package, &scratch.join("converted"))?,
            },
        )
    }

    /// Returns how the package that was located for `problem` is loaded.
    pub(super) fn leniency(&self, problem: &Path, located: &Located) -> AllowedDeviations {
        let mut leniency = AllowedDeviations::default();
        // Archives must be self-contained.
        if located.root == problem {
            leniency.linked.clone_from(&self.linked);
        }
        leniency
    }

    fn import(&self, dir: &Path, linked: &[PathBuf], scratch: &Path) -> Result<Located, OpenError> {
        let name = name_of(dir);
        if self.args.sets_rules() {
            let message =
                format!("{name} has its own comparison and file names: omit the options for them");
            return Err(refusal("package_rule", message));
        }
        let root = scratch
            .join("imported")
            .join(archives::foreign::problem_id_from_base_name(&name));
        let options = formats::Options {
            time_limit: self.time_limit,
            memory_bytes: self.args.memory_limit,
            linked: linked.to_vec(),
            validates_given_tests: self.validating == Validating::Always,
            pass_fail: self.args.pass_fail,
            ..formats::Options::default()
        };
        let mut converted = formats::convert(dir, &root, &options)?;
        if self.validating == Validating::Never {
            converted
                .plan
                .tests
                .iter_mut()
                .for_each(|it| it.checks.clear());
        }
        self.add_solutions(&root)?;
        Ok(Located {
            root,
            origin: Some(converted.origin.clone()),
            converted: Some(converted),
        })
    }

    fn convert(
        &self,
        dir: &Path,
        linked: &[PathBuf],
        scratch: &Path,
    ) -> Result<Located, OpenError> {
        let root = scratch.join("plain").join(name_of(dir));
        let options = PlainConversionOptions {
            memory_bytes: self.args.memory_limit,
            validator_flags: self.args.validator_flags(),
            input_file: self.args.input_file.clone(),
            output_file: self.args.output_file.clone(),
            time_limit: self.time_limit,
            ..PlainConversionOptions::new(plain::DEFAULT_TIME_LIMIT)
        };
        let origin = plain::write_package(dir, linked, &root, &options)?;
        self.add_solutions(&root)?;
        Ok(Located {
            root,
            origin: Some(origin),
            converted: None,
        })
    }

    /// Copies a package without settings, and gives it the options of a plain folder.
    fn add_settings(
        &self,
        dir: &Path,
        linked: &[PathBuf],
        scratch: &Path,
    ) -> Result<Located, OpenError> {
        let leniency = AllowedDeviations {
            linked: linked.to_vec(),
            ..AllowedDeviations::default()
        };
        let package = packages::load_with(dir, &leniency)?;
        let args = &self.args;
        let default = package
            .lacks_time_limit()
            .then_some(plain::DEFAULT_TIME_LIMIT);
        let compares = args.compare.is_some() || args.tolerance.is_some();
        let settings = json!({
            "limits": {
                "time_limit": self.time_limit.or(default).map(|it| it.as_secs_f64()),
                "memory": args.memory_limit.map(|it| it.div_ceil(1 << 20)),
            },
            "validator_flags": compares.then(|| args.validator_flags().join(" ")),
            "input_file": args.input_file,
            "output_file": args.output_file,
        });
        let members = packages::list_package_entries(dir, &leniency)?;
        let parent = scratch.join("completed");
        let root = parent.join(name_of(dir));
        fs::create_dir_all(parent)
            .and_then(|()| Editor::copy(&members, &root, false))
            .and_then(|()| fs::write(root.join("problem.yaml"), settings.to_string()))
            .map_err(|error| {
                refusal(
                    "package_unreadable",
                    format!("failed to copy {}: {error}", dir.display()),
                )
            })?;
        self.add_solutions(&root)?;
        Ok(Located {
            root,
            origin: Some(ImportOrigin::of_package(&package)?),
            converted: None,
        })
    }

    fn add_solutions(&self, root: &Path) -> Result<(), OpenError> {
        for solution in &self.solutions {
            add_solution(root, solution).map_err(|error| {
                let message = format!("failed to add {}: {error}", solution.display());
                refusal("package_unreadable", message)
            })?;
        }
        Ok(())
    }
}

impl PlainArgs {
    pub(super) fn waiver(&self) -> WaivedImportFindings {
        WaivedImportFindings::new(self.ignore_leftovers, &self.waive.join(","))
    }

    /// Whether an option is given that only a plain folder takes.
    pub(super) fn sets_rules(&self) -> bool {
        let limits = Self {
            memory_limit: self.memory_limit,
            build_time_limit: self.build_time_limit,
            pass_fail: self.pass_fail,
            ignore_leftovers: self.ignore_leftovers,
            waive: self.waive.clone(),
            ..Self::default()
        };
        *self != limits
    }

    fn validator_flags(&self) -> Vec<String> {
        let mut flags = Vec::new();
        flags.extend((!self.ignore_case).then_some("case_sensitive"));
        match self.compare {
            None | Some(Compare::Tokens) => {}
            Some(Compare::Lines) => flags.push("line_sensitive"),
            Some(Compare::Exact) => flags.push("space_change_sensitive"),
        }
        if let Some(tolerance) = &self.tolerance {
            flags.extend(["float_tolerance", tolerance.as_str()]);
        }
        flags.into_iter().map(str::to_owned).collect()
    }
}

/// Refuses options for a package that has its own settings.
pub(super) fn only_for_plain_folders(problem: &Path) -> OpenError {
    let message = format!(
        "{} is a package with its own settings: omit the options for plain folders",
        problem.display()
    );
    refusal("package_rule", message)
}

/// Runs `work` on a blocking thread. A panic in it refuses only this problem.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, OpenError> + Send + 'static,
) -> Result<T, OpenError> {
    let joined = supervision::blocking(work).await;
    joined.map_err(|panic| refusal("package_unreadable", panic.to_string()))?
}

/// Refuses an FPS export, which is a single XML file.
pub(super) fn refuse_fps(problem: &Path) -> Result<(), OpenError> {
    let mut start = Vec::new();
    if problem.is_file() {
        // A file that cannot be read is reported when it is opened as a problem.
        let _ = fs::File::open(problem).and_then(|it| it.take(4096).read_to_end(&mut start));
    }
    if formats::is_fps(&start) {
        let message = format!(
            "{}: {}",
            problem.display(),
            formats::FPS_UNSUPPORTED_MESSAGE
        );
        return Err(refusal("package_unsupported", message));
    }
    Ok(())
}

/// Returns the name of a directory, also if it is given as `.`.
pub(super) fn name_of(dir: &Path) -> String {
    let real = dir.canonicalize().unwrap_or_default();
    let name = dir.file_name().or(real.file_name());
    name.map_or("problem".into(), |it| it.to_string_lossy().into_owned())
}

fn add_solution(root: &Path, solution: &Path) -> std::io::Result<()> {
    let name = solution.file_name().and_then(|name| name.to_str());
    let name = name.filter(|name| is_valid_io_file_name(name) && name.contains('.'));
    let invalid = || format!("it needs an extension and {IO_FILE_NAME_RULE}");
    let name = name.ok_or_else(|| std::io::Error::other(invalid()))?;
    let accepted = root.join("submissions/accepted");
    fs::create_dir_all(&accepted)?;
    let mut source = fs::File::open(solution)?;
    std::io::copy(&mut source, &mut fs::File::create_new(accepted.join(name))?).map(drop)
}

fn refusal(code: &'static str, message: String) -> OpenError {
    OpenError { code, message }
}

fn build_time_limit(text: &str) -> Result<Duration, String> {
    let time = parse_span(text)?.0;
    let is_valid = !time.is_zero() && time <= Duration::from_hours(1);
    let invalid = || "expected a time of at most one hour, such as 120s".to_owned();
    is_valid.then_some(time).ok_or_else(invalid)
}

fn memory_limit(text: &str) -> Result<u64, String> {
    let Size(bytes) = parse_size(text)?;
    let is_valid = (1 << 20..=1 << 40).contains(&bytes);
    let invalid = || "expected a size from 1MiB to 1024GiB, such as 256MiB".to_owned();
    is_valid.then_some(bytes).ok_or_else(invalid)
}

fn tolerance(text: &str) -> Result<String, &'static str> {
    let parsed = text.parse::<Tolerance>().map(|_| text.to_owned());
    parsed.map_err(|()| "expected a number of at least 0, such as 1e-6")
}

fn file_name(text: &str) -> Result<String, String> {
    let valid = is_valid_io_file_name(text).then(|| text.to_owned());
    valid.ok_or_else(|| format!("expected {IO_FILE_NAME_RULE}"))
}
