//! Example problems and a demo contest embedded in the binary. A server uses them if no problem
//! directory is configured and the default one does not exist. Commands accept their ids in place
//! of a path.
//!
//! **Invariant**: judging reads packages from files, so they are extracted first. A server extracts
//! them into a directory named after their content hash, so it never reads different files that
//! another version wrote.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use anyhow::Context;
use gavel_config::model::Paths;
use judging::ids::ContentHash;
use rust_embed::{EmbeddedFile, RustEmbed};

/// The files of three bundled packages, by path: one pass-fail, one interactive and one multi-pass.
struct Packages;

#[derive(RustEmbed)]
#[folder = "testdata/problems/coins/"]
#[prefix = "coins/"]
struct Coins;

#[derive(RustEmbed)]
#[folder = "testdata/problems/hello/"]
#[prefix = "hello/"]
struct Hello;

#[derive(RustEmbed)]
#[folder = "testdata/problems/pebbles/"]
#[prefix = "pebbles/"]
struct Pebbles;

impl Packages {
    fn iter() -> impl Iterator<Item = Cow<'static, str>> {
        let all = Coins::iter().chain(Hello::iter()).chain(Pebbles::iter());
        all.filter(|path| !path.contains("/__pycache__/"))
    }

    fn get(path: &str) -> Option<EmbeddedFile> {
        let found = Coins::get(path).or_else(|| Hello::get(path));
        found.or_else(|| Pebbles::get(path))
    }
}

const CONTEST: &str = include_str!("built_in/demo.yaml");

/// The extraction directory, inside a server's data directory or a command's temporary directory.
const DIRECTORY: &str = "built-in";

/// Uses the built-in problems and contest in place of default directories that do not exist, and
/// logs that it does.
///
/// # Errors
/// When they cannot be written to the data directory.
pub(crate) fn use_if_unconfigured(paths: &mut Paths) -> anyhow::Result<()> {
    let default = Paths::default();
    let no_contests = is_open(&paths.contests, &default.contests);
    if no_contests {
        paths.contests.clear();
    }
    if !is_open(&paths.problems, &default.problems) {
        return Ok(());
    }
    let root = paths.data.join(DIRECTORY).join(name_of_all());
    let written = write_all(&root);
    written.with_context(|| {
        format!(
            "failed to write the built-in problems to {}",
            root.display()
        )
    })?;
    paths.problems = vec![root.join("problems")];
    if no_contests {
        paths.contests = vec![root.join("contests")];
    }
    tracing::info!(
        "serving the built-in problems {}; set paths.problems or --problems to use your own",
        listed()
    );
    Ok(())
}

/// Drops the default problem directory if it does not exist. A judgehost fetches problems from
/// gateways.
pub(crate) fn drop_missing_default(paths: &mut Paths) {
    if is_open(&paths.problems, &Paths::default().problems) {
        paths.problems.clear();
    }
}

/// Whether a setting has its default value and the default directory does not exist.
fn is_open(given: &[PathBuf], default: &[PathBuf]) -> bool {
    let missing = |path: &PathBuf| matches!(path.try_exists(), Ok(false));
    given == default && default.iter().all(missing)
}

/// Resolves a PROBLEM argument. An existing path takes precedence. The id of a built-in problem is
/// extracted into `scratch`. Any other name is returned unchanged, and [`why_no_package`] explains
/// the error.
///
/// # Errors
/// When the problem cannot be written.
pub(crate) fn resolve(problem: &Path, scratch: &Path) -> anyhow::Result<PathBuf> {
    let Some(id) = id(problem).filter(|_| !problem.exists()) else {
        return Ok(problem.to_owned());
    };
    let root = scratch.join(DIRECTORY).join(&id);
    write_package(&id, &root)
        .with_context(|| format!("failed to write the built-in problem {id}"))?;
    Ok(root)
}

/// Explains why a PROBLEM argument is not a package, as a sentence fragment.
pub(crate) fn why_no_package(problem: &Path) -> String {
    if !problem.exists() {
        format!(
            "there is no such path, and the built-in problems are {}",
            listed()
        )
    } else if id(problem).is_some() {
        "it has no problem.yaml, and it hides the built-in problem of this name".to_owned()
    } else if problem.is_file() {
        "it is a file, but not a .zip or .kpp archive".to_owned()
    } else {
        "it has no problem.yaml, and is not a plain folder of testcases such as 1.in with 1.out"
            .to_owned()
    }
}

/// Returns the id if `problem` names a built-in problem.
fn id(problem: &Path) -> Option<String> {
    ids().into_iter().find(|id| Path::new(id) == problem)
}

fn ids() -> BTreeSet<String> {
    let directory = |path: &str| Some(path.split_once('/')?.0.to_owned());
    Packages::iter()
        .filter_map(|path| directory(&path))
        .collect()
}

fn listed() -> String {
    Vec::from_iter(ids()).join(", ")
}

/// Hashes the names and contents of all built-in files.
fn name_of_all() -> String {
    let mut all = CONTEST.as_bytes().to_vec();
    for path in BTreeSet::from_iter(Packages::iter()) {
        all.extend(path.as_bytes());
        all.extend(
            Packages::get(&path)
                .map(|file| ContentHash::of(&file.data).0)
                .unwrap_or_default(),
        );
    }
    ContentHash::of(&all).to_string()
}

fn write_all(root: &Path) -> io::Result<()> {
    for id in ids() {
        write_package(&id, &root.join("problems").join(&id))?;
    }
    write(&root.join("contests/demo.yaml"), CONTEST.as_bytes())
}

fn write_package(id: &str, root: &Path) -> io::Result<()> {
    for path in Packages::iter() {
        let within = path
            .strip_prefix(id)
            .and_then(|rest| rest.strip_prefix('/'));
        if let (Some(within), Some(file)) = (within, Packages::get(&path)) {
            write(&root.join(within), &file.data)?;
        }
    }
    Ok(())
}

/// Writes a file unless it already has this content. The write is atomic because another server may
/// be starting in the same directory.
fn write(path: &Path, content: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|there| there == content) {
        return Ok(());
    }
    let directory = path.parent().unwrap_or(Path::new("."));
    fs::create_dir_all(directory)?;
    let mut fresh = tempfile::NamedTempFile::new_in(directory)?;
    fresh.write_all(content)?;
    fresh.persist(path)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use judging::packages::content_hash;

    use super::*;

    #[test]
    fn written_problems_match_the_bundled_ones_even_after_an_interrupted_write() {
        let dir = tempfile::tempdir().unwrap();
        write_all(dir.path()).unwrap();
        let statement = dir.path().join("problems/hello/problem.yaml");
        for damage in [None, Some("")] {
            if let Some(left) = damage {
                fs::write(&statement, left).unwrap();
                fs::remove_file(dir.path().join("contests/demo.yaml")).unwrap();
                write_all(dir.path()).unwrap();
            }
            for id in ids() {
                let bundled = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/problems");
                assert_eq!(
                    content_hash(&dir.path().join("problems").join(&id)).unwrap(),
                    content_hash(&bundled.join(&id)).unwrap(),
                    "{id}: `touch src/cli/built_in.rs` when a file was added there"
                );
            }
            assert!(dir.path().join("contests/demo.yaml").is_file());
        }
    }

    #[test]
    fn the_contest_has_the_built_in_problems() {
        let contest = contests::Contest::parse(CONTEST, judging::ids::Timestamp(0)).unwrap();
        let problems = contest
            .problems
            .iter()
            .map(|problem| problem.id.to_string());
        assert_eq!(BTreeSet::from_iter(problems), ids());
    }

    #[test]
    fn existing_path_takes_precedence_over_a_built_in_id() {
        let dir = tempfile::tempdir().unwrap();
        let check = |given: &str, expected: &Path| {
            let resolved = resolve(Path::new(given), dir.path()).unwrap();
            assert_eq!(resolved, expected, "{given}");
        };
        check("hello", &dir.path().join("built-in/hello"));
        check("./hello", Path::new("./hello"));
        check("nowhere", Path::new("nowhere"));
        // Tests run in the directory of `Cargo.toml`.
        check("src", Path::new("src"));
        assert!(why_no_package(Path::new("nowhere")).ends_with("coins, hello, pebbles"));
    }

    #[test]
    fn existing_or_configured_directories_are_not_replaced() {
        let default = Paths::default();
        let check = |change: fn(&mut Paths)| {
            let mut paths = default.clone();
            change(&mut paths);
            let given = paths.clone();
            use_if_unconfigured(&mut paths).unwrap();
            assert_eq!(paths, given);
        };
        // The default directories exist in the repository.
        check(|_| ());
        check(|paths| paths.problems = Vec::new());
        check(|paths| paths.problems = vec!["nowhere".into()]);
    }
}
