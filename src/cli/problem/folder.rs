//! Finds the problems in a folder and its subfolders, for `gavel problem sync`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use judging::packages::{self, archives, plain};
use serde_json::Value;

use super::local::{default_id, is_json};

/// The most levels of folders between the given one and a problem.
const MAX_DEPTH: usize = 4;
const MAX_PROBLEMS: usize = 100_000;

/// What a folder has.
#[derive(Default)]
pub(super) struct Folder {
    /// The directories, archives and JSON files of the problems, by id.
    pub(super) problems: BTreeMap<String, PathBuf>,
    /// The directories, JSON files and broken links that have no problem.
    pub(super) skipped: Vec<PathBuf>,
    /// What lies in skipped directories, and the directories in plain folders. None is a problem,
    /// but each may have been one.
    pub(super) nested: Vec<PathBuf>,
}

impl Folder {
    /// Fails if two problems have one id, or if there is none.
    pub(super) fn read(dir: &Path) -> anyhow::Result<Self> {
        let shown = dir.display();
        ensure!(
            !packages::is_package(dir) && formats::detect(dir).is_none(),
            "{shown} is one problem; give the folder above it, or use `gavel problem upload`"
        );
        let mut folder = Self::default();
        folder.add_entries(dir, MAX_DEPTH)?;
        ensure!(!folder.problems.is_empty(), "{shown} has no problems");
        Ok(folder)
    }

    /// Returns a skipped directory or broken link, which may stand for any problem.
    pub(super) fn skipped_directory(&self) -> Option<&PathBuf> {
        self.skipped.iter().find(|path| !path.is_file())
    }

    fn add_entries(&mut self, dir: &Path, depth: usize) -> anyhow::Result<()> {
        for path in entries(dir)? {
            if is_json(&path) {
                match id_in_json(&path)? {
                    Some(id) => self.add(id, path)?,
                    None => self.skipped.push(path),
                }
            } else if path.is_dir() && !is_problem(&path, depth)? {
                self.add_subfolder(path, depth)?;
            } else if path.is_dir() || archives::is_archive(&path) {
                if path.is_dir() && is_plain_folder(&path) {
                    self.add_parts_of_plain_folder(&path, depth)?;
                }
                self.add(default_id(&path), path)?;
            } else if !path.exists() {
                // A broken link may have led to a problem.
                self.skipped.push(path);
            }
        }
        Ok(())
    }

    fn add_subfolder(&mut self, dir: PathBuf, depth: usize) -> anyhow::Result<()> {
        let problems = self.problems.len();
        let skipped = self.skipped.len();
        if depth > 0 {
            self.add_entries(&dir, depth - 1)?;
        }
        if self.problems.len() == problems {
            self.nested.extend(self.skipped.drain(skipped..));
            self.skipped.push(dir);
        }
        Ok(())
    }

    /// A subfolder of problems looks like one plain folder once its packages are missing.
    fn add_parts_of_plain_folder(&mut self, dir: &Path, depth: usize) -> anyhow::Result<()> {
        for path in entries(dir)?.into_iter().filter(|path| path.is_dir()) {
            if entries(&path)?.is_empty() {
                self.skipped.push(path);
                continue;
            }
            if depth > 0 {
                self.add_parts_of_plain_folder(&path, depth - 1)?;
            }
            self.nested.push(path);
        }
        Ok(())
    }

    fn add(&mut self, id: String, path: PathBuf) -> anyhow::Result<()> {
        if let Some(other) = self.problems.get(&id) {
            bail!(
                "{} and {} both have the id {id}; rename one",
                other.display(),
                path.display()
            );
        }
        ensure!(
            self.problems.len() < MAX_PROBLEMS,
            "the folder has more than {MAX_PROBLEMS} problems"
        );
        self.problems.insert(id, path);
        Ok(())
    }
}

/// Lists what is not hidden, in order.
fn entries(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let failed = || format!("failed to read {}", dir.display());
    let mut all = Vec::new();
    for entry in std::fs::read_dir(dir).with_context(failed)? {
        let entry = entry.with_context(failed)?;
        if !entry.file_name().as_encoded_bytes().starts_with(b".") {
            all.push(entry.path());
        }
    }
    all.sort();
    Ok(all)
}

fn is_problem(dir: &Path, depth: usize) -> anyhow::Result<bool> {
    if packages::is_package(dir) || formats::detect(dir).is_some() {
        return Ok(true);
    }
    // The tests of the problems in a subfolder can make it look like a plain folder.
    Ok(!has_package(dir, depth)?
        && formats::find_foreign_problems(dir).is_empty()
        && plain::is_plain_test_folder(dir))
}

fn is_plain_folder(path: &Path) -> bool {
    formats::detect(path).is_none() && plain::is_plain_test_folder(path)
}

fn has_package(dir: &Path, depth: usize) -> anyhow::Result<bool> {
    for path in entries(dir)?.into_iter().filter(|it| it.is_dir()) {
        if packages::is_package(&path) || (depth > 0 && has_package(&path, depth - 1)?) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the id of the problem in a JSON file, or `None` for other JSON. A file with a syntax
/// error is a problem if it looks like one, so that the error is reported.
fn id_in_json(path: &Path) -> anyhow::Result<Option<String>> {
    let failed = || format!("failed to read {}", path.display());
    let text = judging::text::read(path).with_context(failed)?;
    let Ok(body) = serde_json::from_str::<Value>(&text) else {
        return Ok(text.contains("\"testcases\"").then(|| default_id(path)));
    };
    let id = body["id"]
        .as_str()
        .map_or_else(|| default_id(path), str::to_owned);
    Ok(body.get("testcases").map(|_| id))
}
