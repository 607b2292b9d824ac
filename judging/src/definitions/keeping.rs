//! Completes an upload that is only a part of a problem with the other parts of the version in use.
//! Such an upload is a folder of tests, or another system's problem without a title or a statement.
//!
//! **Invariant**: a part that the folder has replaces that part as a whole. Uploading the same
//! folder twice gives the same version.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::editor::{Editor, METADATA, read_yaml};
use super::error::{DefinitionError, invalid};
use super::testcases::{SAMPLE, SECRET, SETTINGS};
use crate::packages::normalising::copy_test_data;
use crate::packages::plain::copying::create_parent;
use crate::packages::{PackageEntry, PackageEntryKind, ProblemPackage};
use crate::reserve;

/// The settings files of a group, each with its key for the flags of the validator.
const GROUP_SETTINGS: [(&str, &str); 2] = [
    (SETTINGS, "output_validator_args"),
    ("testdata.yaml", "output_validator_flags"),
];
/// The parts that an uploader is told about when they are kept.
const NAMED_PARTS: [(&str, &str); 5] = [
    ("statement", "the statements"),
    (SAMPLE, "the samples"),
    ("output_validator", "the checker"),
    ("submissions", "the solutions"),
    ("attachments", "the attachments"),
];

/// The files and directories of a package, by their paths in it.
type Entries = BTreeMap<PathBuf, PackageEntryKind>;

/// A folder without settings, and the version that it replaces.
pub struct NewTests<'a> {
    /// The members of the folder.
    pub folder: Vec<PackageEntry>,
    /// Whether it was a plain folder, whose conversion has added default settings.
    pub is_plain: bool,
    /// The version in use.
    pub current: &'a ProblemPackage,
    /// The members of that version.
    pub current_members: Vec<PackageEntry>,
}

impl NewTests<'_> {
    /// Writes the complete problem into the new directory `root`, with `links` as in
    /// [`Editor::copy`]. Returns a warning that names the parts that were kept. Blocks.
    ///
    /// # Errors
    /// [`DefinitionError`] if the problem has subtasks, and the inputs do not show which of them a
    /// test belongs to.
    pub fn write(self, root: &Path, links: bool) -> Result<Option<String>, DefinitionError> {
        let old = by_path(self.current_members);
        let mut new = by_path(self.folder);
        if self.is_plain {
            new.retain(|path, _| path != Path::new(METADATA) && !is_group_settings(path));
        }
        let states_time_limit = new.contains_key(Path::new(".timelimit"));
        let has_subtasks = self.current.scoring.is_some() || has_groups(&old);
        let mut kept = BTreeSet::new();
        if self.current.kind.scoring && has_subtasks && !has_groups(&new) {
            replace_answers(&old, &mut new)?;
        } else {
            if inputs(&new, SAMPLE).is_empty() && !inputs(&old, SAMPLE).is_empty() {
                keep_samples(&old, &mut new)?;
                kept.insert(PathBuf::from(SAMPLE));
            }
            // An edit cannot have written the group settings of a legacy package.
            if self.is_plain || !self.current.format.is_legacy() {
                keep_group_settings(&old, &mut new);
            }
        }
        kept.extend(keep_missing_parts(&old, &mut new));

        let answers = inputs(&new, "data").into_iter().map(answer_of);
        let largest_answer = answers.map(|path| size(&new, &path)).max();
        let members = new.into_iter();
        let members = members.map(|(path, kind)| PackageEntry { path, kind });
        Editor::copy(&Vec::from_iter(members), root, links)?;
        let mut editor = Editor::open(root, self.current.format.is_legacy(), &|_| None)?;
        if self.is_plain {
            editor.largest_answer = largest_answer.unwrap_or(0);
            editor.extend_comparison(&old)?;
        }
        if states_time_limit && let Some(Value::Object(limits)) = editor.metadata.get_mut("limits")
        {
            limits.remove("time_limit");
        }
        editor.finish()?;
        Ok(warning(&kept))
    }
}

impl Editor<'_> {
    /// Gives the converted problem in `root` the title and the statements of the `current` version,
    /// unless it has its own. Returns a warning. Blocks.
    ///
    /// # Errors
    /// If a file cannot be read or written.
    pub fn keep_description(
        root: &Path,
        current: &ProblemPackage,
        current_members: &[PackageEntry],
    ) -> Result<Option<String>, DefinitionError> {
        let mut editor = Editor::open(root, false, &|_| None)?;
        let id = current.id.as_str();
        let short_id = current.id.split_tenant_and_name().map_or(id, |it| it.1);
        let is_id = |name: &str| name == id || name == short_id;
        let title = editor.metadata.get("name");
        if title.is_none_or(|it| it.as_str().is_some_and(is_id)) && !is_id(&current.name) {
            editor.metadata.insert("name".into(), json!(current.name));
        }
        let statement = Path::new("statement");
        let mut kept = BTreeSet::new();
        let files = editor.names("statement")?;
        if !files.iter().any(|name| name.starts_with("problem.")) {
            for member in current_members {
                if let PackageEntryKind::File { real, bytes, .. } = &member.kind
                    && part_of(&member.path) == statement
                    && !root.join(&member.path).exists()
                {
                    let target = root.join(&member.path);
                    reserve::require_disk_space(root, *bytes)?;
                    create_parent(&target)?;
                    std::fs::copy(real, target)?;
                    kept.insert(statement.to_owned());
                }
            }
        }
        editor.finish()?;
        Ok(warning(&kept))
    }

    /// Gives the first samples of a problem the comparison of its other testcases, or the reverse.
    fn extend_comparison(&self, old: &Entries) -> io::Result<()> {
        for (dir, other) in [(SAMPLE, SECRET), (SECRET, SAMPLE)] {
            if !inputs(old, dir).is_empty() || !self.path(dir).is_dir() {
                continue;
            }
            for (file, key) in GROUP_SETTINGS {
                let flags = read_yaml(&self.path(other).join(file))?.remove(key);
                let Some(flags) = flags else { continue };
                self.update_yaml(&format!("{dir}/{file}"), |settings| {
                    settings.entry(key).or_insert(flags);
                })?;
            }
        }
        Ok(())
    }
}

/// Gives the problem's own testcases the folder's answers, so that each stays in its subtask.
fn replace_answers(old: &Entries, new: &mut Entries) -> Result<(), DefinitionError> {
    let refuse = |what: String| {
        let reason = format!(
            "the problem has subtasks, so a folder of tests must have the same inputs, but {what}; \
             change single testcases instead, or upload a package with the subtasks"
        );
        Err(invalid("testcases", reason))
    };
    let known = fingerprints(old, "data", u64::MAX)?;
    let uploaded = fingerprints(new, "data", u64::MAX)?;
    let known_contents = HashSet::<_>::from_iter(known.values());
    if let Some((path, _)) = uploaded.iter().find(|it| !known_contents.contains(it.1)) {
        return refuse(format!("the input {} is new", name_of(path)));
    }
    let by_content = HashMap::<_, _>::from_iter(uploaded.iter().map(|(path, hash)| (hash, path)));
    let mut tests = old.clone();
    tests.retain(|path, _| is_test_data(path));
    for (path, hash) in &known {
        match by_content.get(hash) {
            Some(input) => {
                let answer = new.get(&answer_of(input)).cloned();
                tests.extend(answer.map(|answer| (answer_of(path), answer)));
            }
            None if path.starts_with(SAMPLE) => {}
            None => return refuse(format!("the input {} is missing", name_of(path))),
        }
    }
    new.retain(|path, _| !is_test_data(path));
    new.extend(tests);
    Ok(())
}

/// Keeps the samples. One whose input is in the folder takes its answer from there.
fn keep_samples(old: &Entries, new: &mut Entries) -> io::Result<()> {
    let samples = fingerprints(old, SAMPLE, u64::MAX)?;
    let largest = samples.keys().map(|path| size(old, path)).max();
    // The same text has at most four times the size as UTF-16 with CRLF, and a byte-order mark.
    let max_bytes = largest.unwrap_or(0) * 4 + 4;
    let secret_before = fingerprints(old, SECRET, max_bytes)?;
    let secret_before = HashSet::<_>::from_iter(secret_before.into_values());
    let uploaded = fingerprints(new, SECRET, max_bytes)?;
    let by_content = HashMap::<_, _>::from_iter(uploaded.iter().map(|(path, hash)| (hash, path)));
    let entries = old.iter().filter(|(path, _)| path.starts_with(SAMPLE));
    new.extend(entries.map(|(path, kind)| (path.clone(), kind.clone())));
    for (sample, hash) in &samples {
        let Some(input) = by_content.get(hash) else {
            continue;
        };
        let answer = new.get(&answer_of(input)).cloned();
        new.extend(answer.map(|answer| (answer_of(sample), answer)));
        // An edit has made this test a sample.
        if !secret_before.contains(hash) {
            new.remove(*input);
            new.remove(&answer_of(input));
        }
    }
    Ok(())
}

/// Keeps the settings of the groups that the folder has without settings.
fn keep_group_settings(old: &Entries, new: &mut Entries) {
    let own = new.keys().filter(|path| is_group_settings(path));
    let configured = BTreeSet::from_iter(own.filter_map(|path| Some(path.parent()?.to_owned())));
    for (path, kind) in old.iter().filter(|(path, _)| is_group_settings(path)) {
        let dir = path.parent().unwrap_or(path);
        // The settings of the samples may wait for the first one.
        if dir == Path::new(SAMPLE) {
            new.insert(dir.to_owned(), PackageEntryKind::Directory);
        }
        if new.contains_key(dir) && !configured.contains(dir) {
            new.insert(path.clone(), kind.clone());
        }
    }
}

/// Keeps the parts beside the tests that the folder lacks, and returns them.
fn keep_missing_parts(old: &Entries, new: &mut Entries) -> BTreeSet<PathBuf> {
    let files = new.iter().filter(|(_, kind)| is_file(kind));
    let uploaded = BTreeSet::from_iter(files.map(|(path, _)| part_of(path)));
    let mut kept = BTreeSet::new();
    for (path, kind) in old {
        let part = part_of(path);
        // The generators describe the tests that are replaced.
        if is_test_data(path) || uploaded.contains(&part) || part == Path::new("generators") {
            continue;
        }
        new.insert(path.clone(), kind.clone());
        kept.extend(is_file(kind).then_some(part));
    }
    kept
}

/// Returns the part of a package that a path belongs to, under the name of the format 2025-09.
pub(super) fn part_of(path: &Path) -> PathBuf {
    match path.iter().next().and_then(|top| top.to_str()) {
        Some("problem_statement" | "problem.pdf" | "statement.pdf") => "statement".into(),
        Some("output_validators") => "output_validator".into(),
        Some("input_format_validators") => "input_validators".into(),
        Some("data") => path.iter().take(2).collect(),
        _ => path.iter().take(1).collect(),
    }
}

fn warning(kept: &BTreeSet<PathBuf>) -> Option<String> {
    let parts = NAMED_PARTS.into_iter();
    let parts = parts.filter(|(part, _)| kept.contains(Path::new(part)));
    let names = Vec::from_iter(parts.map(|(_, name)| name)).join(", ");
    (!names.is_empty()).then(|| format!("kept from the previous version: {names}"))
}

fn by_path(members: Vec<PackageEntry>) -> Entries {
    members.into_iter().map(|it| (it.path, it.kind)).collect()
}

fn is_file(kind: &PackageEntryKind) -> bool {
    matches!(kind, PackageEntryKind::File { .. })
}

fn is_test_data(path: &Path) -> bool {
    path.starts_with(SAMPLE) || path.starts_with(SECRET)
}

fn is_group_settings(path: &Path) -> bool {
    is_test_data(path) && GROUP_SETTINGS.iter().any(|(file, _)| path.ends_with(file))
}

fn has_groups(entries: &Entries) -> bool {
    let mut secret = inputs(entries, SECRET).into_iter();
    secret.any(|path| path.parent() != Some(Path::new(SECRET)))
}

/// Returns the inputs of the testcases below `dir`.
fn inputs<'a>(entries: &'a Entries, dir: &str) -> Vec<&'a Path> {
    let has = |path: &Path, extension: &str| path.extension().is_some_and(|it| it == extension);
    let is_input = |path: &Path| has(path, "in") && !path.ancestors().any(|it| has(it, "files"));
    let files = entries.iter().filter(|(_, kind)| is_file(kind));
    let paths = files.map(|(path, _)| path.as_path());
    paths
        .filter(|path| path.starts_with(dir) && is_test_data(path) && is_input(path))
        .collect()
}

fn answer_of(input: &Path) -> PathBuf {
    input.with_extension("ans")
}

fn name_of(input: &Path) -> String {
    let name = input.strip_prefix("data").unwrap_or(input);
    name.with_extension("").display().to_string()
}

fn size(entries: &Entries, path: &Path) -> u64 {
    match entries.get(path) {
        Some(PackageEntryKind::File { bytes, .. }) => *bytes,
        _ => 0,
    }
}

/// Hashes the inputs below `dir` that have at most `max_bytes`, however their text was saved.
fn fingerprints(
    entries: &Entries,
    dir: &str,
    max_bytes: u64,
) -> io::Result<BTreeMap<PathBuf, blake3::Hash>> {
    let mut all = BTreeMap::new();
    for path in inputs(entries, dir) {
        if let Some(PackageEntryKind::File { real, bytes, .. }) = entries.get(path)
            && *bytes <= max_bytes
        {
            let mut text = blake3::Hasher::new();
            copy_test_data(File::open(real)?, &mut text)?;
            all.insert(path.to_owned(), text.finalize());
        }
    }
    Ok(all)
}
