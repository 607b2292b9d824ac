//! Completes a converted package once all its tests exist.
//!
//! **Invariant**: finishing may be repeated, also after an interruption, with the same result.

use std::path::Path;
use std::{fs, io};

use judging::packages::plain::copying::create_parent;
use judging::packages::{
    MAX_IO_FILES_BYTES, MAX_SUBMISSION_BYTES, Originals, PackageError, output_mib_for_answer,
};
use judging::yaml;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::WORK_DIR;
use super::source::ProblemDir;
use super::writer::is_path;
use super::writer::yaml::document;

pub(crate) const MIB: u64 = 1 << 20;
/// The file with [`Pending`]. Only an unfinished package has it.
pub(crate) const PENDING_FILE: &str = "import_pending.json";
/// The directory in [`WORK_DIR`] with the originals of the test data that was converted.
pub(crate) const ORIGINALS_DIR: &str = "originals";
/// The output limit if the format has none. A checker may accept outputs that are much longer than
/// the jury's answer.
const DEFAULT_OUTPUT_BYTES: u64 = 64 * MIB;

/// The work that has to wait for generated tests.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Pending {
    /// The files to copy within the package, as source and target.
    pub(crate) copies: Vec<(String, String)>,
    /// Whether the solutions only made the answers of an output-only problem.
    pub(crate) removes_solutions: bool,
}

/// Publishes the public inputs, raises the output limit above the largest answer, and removes
/// [`WORK_DIR`]. The [`Originals`] of converted test data go beside the package. Call it after
/// every conversion, once the plan has been run. Blocks.
///
/// # Errors
/// [`PackageError`] if the package cannot be read or written.
pub fn finish_conversion(package: &Path) -> Result<(), PackageError> {
    let source = ProblemDir::open(package, &[])?;
    if !source.is_file(PENDING_FILE) {
        return Ok(());
    }
    let invalid = || source.error(PENDING_FILE, "is damaged; import the problem again");
    let pending: Pending =
        serde_json::from_str(&source.text(PENDING_FILE)?).map_err(|_| invalid())?;
    if !pending
        .copies
        .iter()
        .all(|(from, to)| is_path(from) && is_path(to))
    {
        return Err(invalid());
    }
    let settings = with_output_limit(&source)?;
    apply(package, &pending, &settings).map_err(|cause| PackageError::Read {
        step: "finish",
        path: source.shown(""),
        source: cause,
    })
}

fn apply(package: &Path, pending: &Pending, settings: &str) -> io::Result<()> {
    let solutions = package.join("submissions");
    if pending.removes_solutions && solutions.exists() {
        fs::remove_dir_all(solutions)?;
    }
    for (from, to) in &pending.copies {
        let to = package.join(to);
        create_parent(&to)?;
        if !to.exists() {
            fs::hard_link(package.join(from), to)?;
        }
    }
    let work = package.join(WORK_DIR);
    Originals::beside(package).take_from(&work.join(ORIGINALS_DIR))?;
    fs::create_dir_all(&work)?;
    fs::write(work.join("problem.yaml"), settings)?;
    fs::rename(work.join("problem.yaml"), package.join("problem.yaml"))?;
    fs::remove_dir_all(work)?;
    fs::remove_file(package.join(PENDING_FILE))
}

/// Returns the text of `problem.yaml` with the final output limit.
fn with_output_limit(source: &ProblemDir) -> Result<String, PackageError> {
    let mut settings = yaml::parse_typed(&source.text("problem.yaml")?)
        .map_err(|reason| source.error("problem.yaml", reason))?;
    let files = source.files_below("data")?;
    let largest = |ending: &str| {
        let files = files.iter().filter(|file| file.name.ends_with(ending));
        files.map(|file| file.content.size()).max().unwrap_or(0)
    };
    let types = settings.get("type").and_then(Value::as_array);
    let max = if types.is_some_and(|types| types.contains(&json!("submit-answer"))) {
        MAX_SUBMISSION_BYTES
    } else if settings.contains_key("output_file") {
        let input = settings.get("input_file").map_or(0, |_| largest(".in"));
        MAX_IO_FILES_BYTES.saturating_sub(input)
    } else {
        u64::MAX
    };
    let answer = largest(".ans");
    if answer > max {
        let reason = format!("an answer has {answer} bytes, but this kind of problem allows {max}");
        return Err(source.unsupported_error("", reason));
    }
    let limits = settings.get_mut("limits").and_then(Value::as_object_mut);
    let limits = limits.ok_or_else(|| source.error("problem.yaml", "has no limits"))?;
    let given = limits.get("output").and_then(yaml::number);
    let given = given.map(|mib| (mib * MIB as f64) as u64);
    if !given.is_some_and(|given| (answer.max(1)..=max).contains(&given)) {
        let wanted = (output_mib_for_answer(answer) * MIB).max(DEFAULT_OUTPUT_BYTES);
        let mib = (wanted.min(max) / MIB).max(1);
        limits.insert("output".to_owned(), json!(mib));
    }
    Ok(document(&settings))
}
