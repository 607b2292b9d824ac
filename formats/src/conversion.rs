//! Converts one problem into an unfinished package.

use std::path::{Path, PathBuf};
use std::time::Duration;

use judging::packages::archives::ArchiveLimits;
use judging::packages::report::ImportOrigin;
use judging::packages::{PackageError, PackageWarning};

use crate::detection::SourceFormat;
use crate::plan::BuildPlan;
use crate::source::ProblemDir;
use crate::{detection, leftovers, limits, pass_fail, writer};

/// The directory of an unfinished package that holds generators and validators.
pub const WORK_DIR: &str = "import_work";

/// The CPU limit if neither the problem nor the request has one.
pub(crate) const DEFAULT_TIME_LIMIT: Duration = Duration::from_secs(2);

/// The settings of a conversion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Sets or replaces the problem's CPU limit. Tests keep their own only if it has none.
    pub time_limit: Option<Duration>,
    /// Sets or replaces the problem's memory limit in the same way.
    pub memory_bytes: Option<u64>,
    /// The maximum size of the package. A file counts each time that it is used.
    pub max_bytes: u64,
    /// The resolved directories outside the problem that its links may point to.
    pub linked: Vec<PathBuf>,
    /// Whether the plan runs the input validators even if the problem contains all its tests.
    pub validates_given_tests: bool,
    /// Whether points are dropped, so that a submission must pass every test.
    pub pass_fail: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            time_limit: None,
            memory_bytes: None,
            max_bytes: ArchiveLimits::default().bytes,
            linked: Vec::new(),
            validates_given_tests: false,
            pass_fail: false,
        }
    }
}

/// The result of [`convert`].
#[derive(Clone, Debug)]
pub struct Converted {
    /// The format that the problem had.
    pub format: SourceFormat,
    /// What must be run before [`crate::finish_conversion`].
    pub plan: BuildPlan,
    /// What was left out or assumed.
    pub warnings: Vec<PackageWarning>,
    /// What was not used. The caller must apply [`ImportOrigin::check_no_verdict_affecting_loss`].
    pub origin: ImportOrigin,
}

/// Writes the problem in `dir` as an unfinished package into `target`, which must be missing or
/// empty. The problem may be in a wrapping folder. `dir` is not changed. Blocks.
///
/// # Errors
/// [`PackageError`] naming the file of the original. The caller must remove `target`.
pub fn convert(dir: &Path, target: &Path, options: &Options) -> Result<Converted, PackageError> {
    let (dir, format) = detection::find_one(dir)?;
    let source = ProblemDir::open(&dir, &options.linked)?;
    let mut problem = format.read(&source)?;
    limits::apply(&source, &mut problem, options);
    if options.pass_fail {
        pass_fail::apply(&source, &mut problem)?;
    }
    if problem.time_limit.is_none() && !problem.output_only {
        let seconds = DEFAULT_TIME_LIMIT.as_secs();
        let message = format!("has no time limit and none was given, so it gets {seconds} s");
        source.warn("", message);
    }
    if problem.memory_bytes.is_none() && !problem.output_only {
        let message = "has no memory limit and none was given, so it gets that of the pool";
        source.warn("", message);
    }
    problem.time_limit.get_or_insert(DEFAULT_TIME_LIMIT);
    let possible = leftovers::possible_losses(&source, format, &problem);
    let mut absent = source.absent.take();
    absent.extend(leftovers::lfs_pointers(&problem));
    let mut plan = writer::write(problem, &source, target, options.max_bytes)?;
    if !plan.needs_generation() && !options.validates_given_tests {
        plan = BuildPlan::default();
    }
    let unused = leftovers::find(&source, format, &possible)?;
    let original_paths = source.original_paths.take();
    let mut warnings = source.into_warnings();
    leftovers::accept_replaced_limits(&mut warnings, options);
    Ok(Converted {
        format,
        plan,
        origin: ImportOrigin {
            absent,
            original_paths,
            ..ImportOrigin::new(format.name(), unused, &warnings)
        },
        warnings,
    })
}
