//! Recognises the format of a problem by its settings file, and chooses the importer.
//!
//! **Invariant**: a Kattis package that can be judged is never taken for another format, whatever
//! other files it has.

use std::fmt;
use std::path::{Path, PathBuf};

use judging::packages::archives::foreign::FOREIGN_SETTINGS_FILES;
use judging::packages::{
    PackageError, has_problem_config_file, has_test_group_dirs, is_package, plain,
};

use super::model::Problem;
use super::olympiad::programs;
use super::source::ProblemDir;

/// The reason why an FPS file is refused.
pub const FPS_UNSUPPORTED_MESSAGE: &str = "FPS (FreeProblemSet XML, from HUSTOJ) is not \
    supported; import the test data as a plain folder instead";
const QDUOJ_REFUSAL: &str =
    "QDUOJ exports are not supported; import the directory testcase as a plain folder instead";
const PCMS_REFUSAL: &str =
    "PCMS problems are not supported; import the Polygon package of the problem instead";
const MISSING_TASK: &str = "is missing, but the directory has the files of a CMS task; move the \
    task's settings, such as ../NAME.yaml, to task.yaml";
const TOML_REFUSAL: &str = "task-maker's task.toml is not supported; build the task with \
    task-maker, and import it with the task.yaml, input/ and output/ that this writes";

/// The number of bytes at the start of a file by which it is recognised.
const SNIFFED_BYTES: u64 = 64 << 10;
/// The number of directory levels that [`find_foreign_problems`] descends.
const MAX_DEPTH: usize = 4;
/// The number of directories of one level below which [`find_foreign_problems`] still descends.
const MAX_DIRS: usize = 5000;

/// The format of another system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SourceFormat {
    /// A full or standard package of Codeforces Polygon.
    Polygon,
    /// A task of CMS (`italy_yaml`) or task-maker.
    Cms,
    /// A task of the IOI's Task Preparation System, or its export for CMS.
    Tps,
    /// A DMOJ problem.
    Dmoj,
    /// A Hydro problem, or its test data with `config.yaml`.
    Hydro,
    /// FreeProblemSet XML, which is refused.
    Fps,
    /// A QDUOJ export, which is refused.
    Qduoj,
    /// A PCMS problem, which is refused.
    Pcms,
}

impl SourceFormat {
    /// Returns a stable name for clients.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.names().0
    }

    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Polygon => ("polygon", "Polygon"),
            Self::Cms => ("cms", "CMS"),
            Self::Tps => ("tps", "TPS"),
            Self::Dmoj => ("dmoj", "DMOJ"),
            Self::Hydro => ("hydro", "Hydro"),
            Self::Fps => ("fps", "FPS"),
            Self::Qduoj => ("qduoj", "QDUOJ"),
            Self::Pcms => ("pcms", "PCMS"),
        }
    }

    /// Runs the importer of this format.
    pub(crate) fn read(self, source: &ProblemDir) -> Result<Problem, PackageError> {
        match self {
            Self::Polygon => super::polygon::read(source),
            Self::Cms if !source.is_file("task.yaml") && !source.is_file("task.yaml.orig") => {
                Err(match source.is_file("task.toml") {
                    true => source.unsupported_error("task.toml", TOML_REFUSAL),
                    false => source.error("task.yaml", MISSING_TASK),
                })
            }
            Self::Cms => super::cms::read(source),
            Self::Tps => super::tps::read(source),
            Self::Dmoj => super::dmoj::read(source),
            Self::Hydro => super::hydro::read(source),
            Self::Fps => Err(source.unsupported_error("", FPS_UNSUPPORTED_MESSAGE)),
            Self::Qduoj => Err(source.unsupported_error("problem.json", QDUOJ_REFUSAL)),
            Self::Pcms => Err(source.unsupported_error("problem.xml", PCMS_REFUSAL)),
        }
    }
}

impl fmt::Display for SourceFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.names().1)
    }
}

/// Returns the format if `dir` itself is a problem of another system. Ask this before
/// [`is_package`], because Hydro has a `problem.yaml` too.
#[must_use]
pub fn detect(dir: &Path) -> Option<SourceFormat> {
    if is_kattis(dir) {
        return None;
    }
    let source = ProblemDir::open(dir, &[]).ok()?;
    let has = |name: &str| dir.join(name).is_file();
    if has("problem.xml") {
        let text = start_of(&source, "problem.xml");
        Some(if has(super::polygon::RENAMED_DESCRIPTOR) {
            SourceFormat::Polygon
        } else if is_fps(text.as_bytes()) {
            SourceFormat::Fps
        } else if text.contains("<script") && !text.contains("short-name") {
            SourceFormat::Pcms
        } else {
            SourceFormat::Polygon
        })
    } else if has("task.yaml")
        || has("task.yaml.orig")
        || has("task.toml") && !plain::is_plain_test_folder(dir)
    {
        Some(SourceFormat::Cms)
    } else if has("init.yml") {
        Some(SourceFormat::Dmoj)
    } else if has("problem.json") && !has("testdata/config.yaml") {
        let text = start_of(&source, "problem.json");
        let keys = ["\"display_id\"", "\"test_case_score\"", "\"rule_type\""];
        Some(match keys.iter().any(|key| text.contains(key)) {
            true => SourceFormat::Qduoj,
            false => SourceFormat::Tps,
        })
    } else if is_hydro(&source) {
        Some(SourceFormat::Hydro)
    } else if has_cms_rules(dir) {
        Some(SourceFormat::Cms)
    } else {
        // A directory of problems may hold an FPS file beside them.
        let files = source.files("").ok()?;
        let mut xml = files.iter().filter(|file| file.name.ends_with(".xml"));
        let found = xml.any(|file| is_fps(start_of(&source, &file.name).as_bytes()));
        let is_alone =
            found && source.dirs("").ok()?.is_empty() && !plain::is_plain_test_folder(dir);
        is_alone.then_some(SourceFormat::Fps)
    }
}

/// Returns the problems of other systems in `dir`, sorted by path: `dir` itself, or those on the
/// first level below it that has any. It is empty for a Kattis package and a plain folder.
#[must_use]
pub fn find_foreign_problems(dir: &Path) -> Vec<(PathBuf, SourceFormat)> {
    let mut level = vec![dir.to_owned()];
    for _ in 0..=MAX_DEPTH {
        let detected = |dir: &PathBuf| Some((dir.clone(), detect(dir)?));
        let mut found: Vec<_> = level.iter().filter_map(detected).collect();
        // A plain folder may have an XML or TOML file anywhere.
        let is_weak = |(dir, format): &(PathBuf, SourceFormat)| {
            *format != SourceFormat::Hydro
                && !FOREIGN_SETTINGS_FILES
                    .iter()
                    .any(|it| dir.join(it).is_file())
                && !has_cms_rules(dir)
        };
        if found.iter().any(is_weak) && plain::is_plain_test_folder(dir) {
            found.retain(|it| !is_weak(it));
        }
        if !found.is_empty() || level.len() > MAX_DIRS {
            return found;
        }
        level.retain(|dir| !is_package(dir));
        level = level.iter().flat_map(|dir| subdirectories(dir)).collect();
        level.sort();
    }
    Vec::new()
}

/// Returns the only problem in `dir`.
pub(crate) fn find_one(dir: &Path) -> Result<(PathBuf, SourceFormat), PackageError> {
    use SourceFormat::{Fps, Pcms, Qduoj};
    let message = match &find_foreign_problems(dir)[..] {
        [only] | [only @ (_, Fps | Pcms | Qduoj), ..] => return Ok(only.clone()),
        [] => "is not a Polygon, CMS, TPS, DMOJ or Hydro problem".to_owned(),
        all @ [(first, format), ..] => format!(
            "contains {} problems, such as the {format} problem {}; choose one of them",
            all.len(),
            first.strip_prefix(dir).unwrap_or(first).display()
        ),
    };
    Err(ProblemDir::open(dir, &[])?.error("", message))
}

/// Returns whether a file that begins with `start` is FreeProblemSet XML.
#[must_use]
pub fn is_fps(start: &[u8]) -> bool {
    let (text, _) = judging::text::decode_lossy(&start[..start.len().min(4096)]);
    let mut tags = text.split('<').skip(1);
    let root = tags.find(|tag| !tag.starts_with(['?', '!']));
    let name = root.and_then(|tag| tag.split([' ', '\t', '\r', '\n', '>']).next());
    text.trim_start().starts_with('<') && name == Some("fps")
}

/// A legacy package needs no `problem.yaml`, but it needs a source for its time limit.
fn is_kattis(dir: &Path) -> bool {
    let has = |name: &str| dir.join(name).exists();
    has_test_group_dirs(dir)
        && (has_problem_config_file(dir) || has(".timelimit") || has("submissions/accepted"))
}

/// Old CMS tasks keep their settings outside their directory. As a plain folder, such a task would
/// lose its subtasks, checker or grader.
fn has_cms_rules(dir: &Path) -> bool {
    const PROGRAMS: [&str; 5] = [
        "check/checker",
        "check/manager",
        "cor/correttore",
        "cor/manager",
        "sol/grader",
    ];
    let has = |name: &str| dir.join(name).is_file();
    let has_program =
        || ProblemDir::open(dir, &[]).is_ok_and(|it| programs::find(&it, &PROGRAMS).is_some());
    let has_rules =
        has("gen/GEN") || has("gen/cases.gen") || has("input/input0.txt") && has_program();
    has_rules && !is_package(dir)
}

fn is_hydro(source: &ProblemDir) -> bool {
    const CONFIG: &str = "time memory type subtasks cases checker checker_type filename score";
    let has_key = |path, keys: &str| {
        let text = start_of(source, path);
        let mut found = text.lines().filter_map(|line| line.split_once(':'));
        found.any(|(key, _)| keys.split(' ').any(|known| known == key))
    };
    if source.is_file("problem.yaml") {
        source.is_dir("testdata") || has_key("problem.yaml", "pid nSubmit")
    } else {
        ["config.yaml", "config.yml", "Config.yaml", "Config.yml"]
            .into_iter()
            .any(|name| {
                matches!(source.find(&format!("testdata/{name}")), Ok(Some(_)))
                    || has_key(name, CONFIG)
            })
    }
}

fn start_of(source: &ProblemDir, path: &str) -> String {
    let file = source.find(path).ok().flatten();
    let bytes = file.and_then(|file| file.read_prefix(SNIFFED_BYTES).ok());
    judging::text::decode_lossy(&bytes.unwrap_or_default()).0
}

/// Lists the directories that may hold a problem. Links are not followed.
fn subdirectories(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let dirs = entries.filter(|entry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_ignored = name.starts_with(['.', '-']) || name == "__MACOSX";
        let is_dir = entry.file_type().is_ok_and(|kind| kind.is_dir());
        is_dir && !is_ignored && !plain::COPIED_DIRECTORIES.contains(&name.as_str())
    });
    dirs.map(|entry| entry.path()).collect()
}
