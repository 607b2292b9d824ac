//! Converts a plain folder of testcases, such as `1.in` with `1.out`, into a 2025-09 package. A
//! flat DOMjudge problem is such a folder with a `domjudge-problem.ini`.
//!
//! **Invariants**: the package depends only on the names and contents of the files and on the
//! [`PlainConversionOptions`]. Its lexicographic order is the natural order of the original names.
//! A file that is named like an input or an answer is either judged or reported as an error. The
//! [`ImportOrigin`] names the other files that are not used.

pub mod copying;
mod domjudge;
mod names;
mod pairing;
mod scanning;
mod stems;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use serde_json::json;

use self::copying::Writer;
use self::domjudge::FlatProblem;
pub(super) use self::names::is_input;
use self::pairing::Pair;
pub use self::scanning::COPIED_DIRECTORIES;
use self::scanning::Folder;
use super::error::PackageError;
use super::extended::EXTENDED_FORMAT_VERSION;
use super::limits::STDERR_KEY;
use super::load::has_test_group_dirs;
use super::report::ImportOrigin;
use super::tree::{AllowedDeviations, PackageTree};

/// The time limit of a plain folder if none is given.
pub const DEFAULT_TIME_LIMIT: Duration = Duration::from_secs(1);

const MIB: u64 = 1 << 20;
/// The flags of the comparison if none is chosen.
const DEFAULT_FLAGS: [&str; 1] = ["case_sensitive"];
/// The directory in which [`convert_to_package`] builds the package. Names with a leading dot are
/// never read.
const STAGING: &str = ".converting";

/// The settings that a plain folder does not contain. They are checked when the package is loaded.
#[derive(Clone, Debug, PartialEq)]
pub struct PlainConversionOptions {
    /// The problem's name. Without one, it is named after its directory.
    pub name: Option<String>,
    /// The CPU limit of a run.
    pub time_limit: Option<Duration>,
    /// That limit if none is given. It does not apply to a folder with a settings file.
    pub default_time_limit: Option<Duration>,
    /// The memory limit of a run. It is rounded up to whole MiB.
    pub memory_bytes: Option<u64>,
    /// The output limit of a run, if it is to be higher than the answers need.
    pub output_bytes: Option<u64>,
    /// The flags of the default output validator.
    pub validator_flags: Vec<String>,
    /// The file that programs read instead of standard input.
    pub input_file: Option<String>,
    /// The file that programs write instead of standard output.
    pub output_file: Option<String>,
}

impl PlainConversionOptions {
    /// Returns the defaults: standard streams, and a case-sensitive comparison of tokens.
    #[must_use]
    pub fn new(default_time_limit: Duration) -> Self {
        Self {
            name: None,
            time_limit: None,
            default_time_limit: Some(default_time_limit),
            memory_bytes: None,
            output_bytes: None,
            validator_flags: DEFAULT_FLAGS.map(str::to_owned).into(),
            input_file: None,
            output_file: None,
        }
    }

    fn chooses_comparison(&self) -> bool {
        self.validator_flags != DEFAULT_FLAGS
    }
}

/// Returns whether `dir` is a plain folder: it has files that are named like inputs or answers, and
/// neither is nor contains a package. A folder that cannot be listed counts as plain, so that its
/// conversion reports the cause.
#[must_use]
pub fn is_plain_test_folder(dir: &Path) -> bool {
    if !dir.is_dir() || dir.join("problem.yaml").is_file() || has_test_group_dirs(dir) {
        return false;
    }
    let folder = PackageTree::open(dir, &AllowedDeviations::for_imported())
        .and_then(|tree| Folder::scan(&tree));
    folder.map_or(true, |folder| folder.is_plain())
}

/// Replaces the contents of the plain folder `dir` by a package with the default
/// [`PlainConversionOptions`]. Blocks while it copies every testcase.
///
/// # Errors
/// [`PackageError`] naming the file. The folder is unchanged unless the disk failed.
pub fn convert_to_package(dir: &Path, time_limit: Duration) -> Result<ImportOrigin, PackageError> {
    convert_to_package_with(dir, &PlainConversionOptions::new(time_limit))
}

/// Like [`convert_to_package`], with all settings.
///
/// # Errors
/// [`PackageError`] naming the file. The folder is unchanged unless the disk failed.
pub fn convert_to_package_with(
    dir: &Path,
    options: &PlainConversionOptions,
) -> Result<ImportOrigin, PackageError> {
    let staging = dir.join(STAGING);
    let origin = write_package(dir, &[], &staging, options).inspect_err(|_| {
        // It does not exist if the folder was refused before anything was written.
        let _ = fs::remove_dir_all(&staging);
    })?;
    replace_contents(dir, &staging).map_err(|source| PackageError::Read {
        step: "rearrange",
        path: dir.file_name().unwrap_or_default().into(),
        source,
    })?;
    Ok(origin)
}

/// Writes the package for the plain folder `dir` into the new directory `target`, and leaves `dir`
/// unchanged. Links may point into the resolved directories `linked`.
///
/// # Errors
/// [`PackageError`] naming the file. The caller must remove `target`.
pub fn write_package(
    dir: &Path,
    linked: &[std::path::PathBuf],
    target: &Path,
    options: &PlainConversionOptions,
) -> Result<ImportOrigin, PackageError> {
    let leniency = AllowedDeviations {
        linked: linked.to_vec(),
        ..AllowedDeviations::for_imported()
    };
    let tree = PackageTree::open(dir, &leniency)?;
    let folder = Folder::scan(&tree)?;
    let pairs = folder.pairs(&tree)?;
    let flat = match folder.ini {
        Some(_) => Some(FlatProblem::read(dir, &leniency, &folder)?),
        None => None,
    };
    let options = &match &flat {
        Some(flat) => flat.complete(&tree, options)?,
        None => options.clone(),
    };
    let mut origin = folder.origin(&tree, linked, &pairs, flat.as_ref())?;
    let mut writer = Writer::new(&tree, target);
    let (samples, secret): (Vec<_>, Vec<_>) =
        pairs.iter().partition(|pair| names::is_sample(&pair.key));
    let mut largest_answer = 0;
    for (group, pairs) in [("sample", samples), ("secret", secret)] {
        let largest = write_group(&mut writer, group, &pairs, options)?;
        largest_answer = largest_answer.max(largest);
    }
    for (path, file) in folder.kept() {
        writer.copy(file, path)?;
    }
    if let Some(flat) = &flat {
        flat.write_checker(&mut writer)?;
    }
    writer.text("problem.yaml", &problem_yaml(options, largest_answer))?;
    origin.original_paths = writer.original_paths;
    Ok(origin)
}

/// Writes `data/GROUP`, and returns the size of its largest answer.
fn write_group(
    writer: &mut Writer<'_>,
    group: &str,
    pairs: &[&Pair<'_>],
    options: &PlainConversionOptions,
) -> Result<u64, PackageError> {
    if pairs.is_empty() {
        return Ok(0);
    }
    let settings = format!(
        "output_validator_args: {}\n",
        json!(options.validator_flags)
    );
    writer.text(&format!("data/{group}/test_group.yaml"), &settings)?;
    let keys: Vec<&str> = pairs.iter().map(|pair| pair.key.as_str()).collect();
    let mut largest = 0;
    for (pair, name) in pairs.iter().zip(names::in_order(&keys)) {
        writer.test_data(pair.input, &format!("data/{group}/{name}.in"))?;
        let bytes = writer.test_data(pair.answer, &format!("data/{group}/{name}.ans"))?;
        largest = largest.max(bytes);
    }
    Ok(largest)
}

fn problem_yaml(options: &PlainConversionOptions, largest_answer: u64) -> String {
    let mut yaml = format!("problem_format_version: {EXTENDED_FORMAT_VERSION}\n");
    for (key, text) in [
        ("name", &options.name),
        ("input_file", &options.input_file),
        ("output_file", &options.output_file),
    ] {
        if let Some(text) = text {
            yaml += &format!("{key}: {}\n", json!(text));
        }
    }
    yaml += "limits:\n";
    if let Some(limit) = options.time_limit.or(options.default_time_limit) {
        yaml += &format!("  time_limit: {}\n", limit.as_secs_f64());
    }
    let given_output = options.output_bytes.unwrap_or_default().div_ceil(MIB);
    let output = super::output_mib_for_answer(largest_answer).max(given_output);
    yaml += &format!("  output: {output}\n  {STDERR_KEY}: false\n");
    if let Some(bytes) = options.memory_bytes {
        yaml += &format!("  memory: {}\n", bytes.div_ceil(MIB));
    }
    yaml
}

/// Replaces everything in `dir` by the contents of its subdirectory `staging`.
fn replace_contents(dir: &Path, staging: &Path) -> io::Result<()> {
    let entries = |dir| fs::read_dir(dir)?.collect::<io::Result<Vec<_>>>();
    for entry in entries(dir)? {
        if !entry.file_type()?.is_dir() {
            fs::remove_file(entry.path())?;
        } else if entry.file_name() != STAGING {
            fs::remove_dir_all(entry.path())?;
        }
    }
    for entry in entries(staging)? {
        fs::rename(entry.path(), dir.join(entry.file_name()))?;
    }
    fs::remove_dir(staging)
}
