//! Loads contests from `*.yaml` in the configured directories and `contest.yaml` in their
//! subdirectories. Files that look like contests but are not loaded are reported.
//!
//! A start time relative to `now` refers to the moment when this server first saw a contest with
//! that id and start. That moment is stored in the data directory, so that restarts and other edits
//! do not move the contest. So is a summary of each file, which tells the next start what changed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use actors::checksummed;
use actors::contests::{BrokenFile, LoadedContestFiles};
use contests::{Contest, ContestFile, FileChangeSinceLastStart, guess_problem_and_tenant_ids};
use judging::ids::{ContentHash, ContestId, Timestamp};
use judging::spelling::is_near_file_name;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The file that stores when each contest was first seen.
pub(crate) const FIRST_SEEN: &str = "contests-first-seen.json";
/// The file that stores a [`Summary`] of each contest's file.
pub(crate) const LAST_READ: &str = "contests-last-read.json";

/// The last valid version of a contest's file on this server.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Summary {
    path: PathBuf,
    /// The configured directory in which it was found.
    directory: PathBuf,
    hash: String,
    /// The names of its tenant and its problems.
    words: BTreeSet<String>,
    /// The first start at which the file was broken, while it is.
    broken_since: Option<Timestamp>,
}

/// Loads all contests. An invalid file is reported and does not affect the others.
pub fn load(directories: &[PathBuf], data: &Path, now: Timestamp) -> LoadedContestFiles {
    let mut seen: BTreeMap<String, i64> = recall(&data.join(FIRST_SEEN));
    let before: BTreeMap<ContestId, Summary> = recall(&data.join(LAST_READ));
    let known = seen.len();
    let mut summaries = before.clone();
    let mut found = LoadedContestFiles {
        read_at: now,
        ..LoadedContestFiles::default()
    };
    let mut invalid = Vec::new();
    for directory in directories {
        for path in files(directory, &mut invalid) {
            match read(&path, &mut seen, now) {
                Ok((file, _)) if found.valid.contains_key(&file.contest.id) => {
                    invalid.push((
                        path,
                        format!("there is another contest {}", file.contest.id),
                    ));
                }
                Ok((mut file, remarks)) => {
                    let id = file.contest.id.clone();
                    file.sighting = match before.get(&id) {
                        None => FileChangeSinceLastStart::New,
                        Some(last) if last.hash == file.hash() => {
                            FileChangeSinceLastStart::Unchanged
                        }
                        Some(_) => FileChangeSinceLastStart::Changed,
                    };
                    found.paths.insert(id.clone(), path.clone());
                    summaries.insert(id.clone(), Summary::of(&file, path, directory));
                    found
                        .remarks
                        .extend(remarks.into_iter().map(|it| (id.clone(), it)));
                    found.valid.insert(id, file);
                }
                Err(reason) => invalid.push((path, reason)),
            }
        }
    }
    let missing = || {
        before
            .iter()
            .filter(|(id, _)| !found.valid.contains_key(*id))
    };
    let broken = invalid.into_iter().map(|(path, reason)| {
        tracing::warn!(file = %path.display(), reason, "not a contest");
        let last = missing().find(|(_, last)| last.path == path);
        let mut file = broken(path, reason, last, now);
        if let Some(summary) = file.contest.as_ref().and_then(|id| summaries.get_mut(id)) {
            file.since = *summary.broken_since.get_or_insert(now);
        }
        file
    });
    found.broken = broken.collect();
    // With any broken file, a missing one may have been renamed and spoilt in one edit.
    let is_removed = |last: &Summary| {
        found.broken.is_empty()
            && directories.contains(&last.directory)
            && listed(&last.directory).is_some()
    };
    let removed = missing().filter(|(_, last)| is_removed(last));
    found.removed = removed.map(|(id, _)| id.clone()).collect();
    let uncertain = missing().filter(|(id, _)| !found.removed.contains(*id));
    found.uncertain = uncertain.map(|(id, _)| id.clone()).collect();
    summaries.retain(|id, _| !found.removed.contains(id));
    if seen.len() > known {
        remember(&data.join(FIRST_SEEN), &seen);
    }
    if summaries != before {
        remember(&data.join(LAST_READ), &summaries);
    }
    found
}

impl Summary {
    fn of(file: &ContestFile, path: PathBuf, directory: &Path) -> Self {
        let problems = file.contest.problems.iter().map(|it| it.id.0.clone());
        Self {
            path,
            directory: directory.to_owned(),
            hash: file.hash().to_owned(),
            words: problems.chain([file.contest.tenant.clone()]).collect(),
            broken_since: None,
        }
    }
}

/// Reads a file, and returns it with its warnings.
fn read(
    path: &Path,
    seen: &mut BTreeMap<String, i64>,
    now: Timestamp,
) -> Result<(ContestFile, Vec<String>), String> {
    let bytes = std::fs::read(path).map_err(|error| error.to_string())?;
    let text = judging::text::decode(&bytes).map_err(|error| format!("the file {error}"))?;
    // Parsing at time 0 yields the offset of a relative start. Only a different id or start
    // restarts the contest.
    let plain = Contest::parse(&text, Timestamp(0)).map_err(|errors| errors.to_string())?;
    // A text that was applied earlier is parsed again without this rule.
    if let Some(key) = Contest::replaced_rules(&text).first() {
        return Err(format!("{key:.60} or one of its keys is given twice"));
    }
    let name = format!("{} {}", plain.id, plain.schedule.start.0);
    // A stored entry can have the hash of the whole file as its key.
    let hash = ContentHash::of(text.as_bytes()).to_string();
    let known = seen.get(&hash).copied().unwrap_or(now.0);
    let anchor = Timestamp(*seen.entry(name).or_insert(known));
    let remarks = Contest::diagnostics(&text);
    let file = ContestFile::parse(text, anchor);
    Ok((file.map_err(|errors| errors.to_string())?, remarks))
}

fn broken(
    path: PathBuf,
    reason: String,
    last: Option<(&ContestId, &Summary)>,
    now: Timestamp,
) -> BrokenFile {
    let bytes = std::fs::read(&path).unwrap_or_default();
    let (text, _) = judging::text::decode_lossy(&bytes);
    // The words of a broken file protect its problems, so NUL bytes must not split them.
    let mut words = guess_problem_and_tenant_ids(&text.replace('\0', ""));
    words.extend(last.into_iter().flat_map(|(_, it)| it.words.clone()));
    BrokenFile {
        path,
        reason,
        since: now,
        contest: last.map(|(id, _)| id.clone()),
        words,
    }
}

/// Lists the contest files in a directory. Files that only resemble one are added to `passed_over`.
fn files(directory: &Path, passed_over: &mut Vec<(PathBuf, String)>) -> Vec<PathBuf> {
    let Some(paths) = listed(directory) else {
        tracing::warn!(directory = %directory.display(), "no contests: the directory cannot be read");
        return Vec::new();
    };
    let mut files = Vec::new();
    for path in paths {
        if path.is_dir() {
            let inside = listed(&path).unwrap_or_default().into_iter();
            let contest = |path: &PathBuf| {
                is_yaml(path)
                    && path
                        .file_stem()
                        .is_some_and(|stem| stem.eq_ignore_ascii_case("contest"))
            };
            let (found, others): (Vec<_>, Vec<_>) = inside.partition(contest);
            let misnamed = others.into_iter().filter(|path| {
                let name = path.file_name().unwrap_or_default().to_string_lossy();
                found.is_empty() && is_near_file_name(&name, "contest.yaml")
            });
            let reason = "is not read: rename it to contest.yaml";
            passed_over.extend(misnamed.map(|path| (path, reason.to_owned())));
            files.extend(found.into_iter().take(1));
        } else if is_yaml(&path) {
            files.push(path);
        } else if looks_like_one(&path) {
            let reason = "is not read: the name of a contest file must end in .yaml".to_owned();
            passed_over.push((path, reason));
        }
    }
    files
}

fn listed(directory: &Path) -> Option<Vec<PathBuf>> {
    let entries = std::fs::read_dir(directory).ok()?;
    let mut paths: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    paths.sort();
    Some(paths)
}

fn is_yaml(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default();
    ["yaml", "yml"]
        .iter()
        .any(|yaml| extension.eq_ignore_ascii_case(yaml))
}

/// Detects probable contest files with the wrong name or format, such as `final.yaml.txt`, which
/// some systems display as `final.yaml`.
fn looks_like_one(path: &Path) -> bool {
    let name = path
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .to_lowercase();
    let is_hidden = name.starts_with('.') || name.ends_with('~');
    !is_hidden
        && ([".yaml", ".yml"].iter().any(|yaml| name.contains(yaml)) || name.ends_with(".json"))
}

fn recall<T: DeserializeOwned + Default>(path: &Path) -> T {
    checksummed::verify(path);
    let text = std::fs::read_to_string(path).unwrap_or_default();
    serde_json::from_str(&text).unwrap_or_default()
}

fn remember(path: &Path, value: &impl Serialize) {
    let written = serde_json::to_vec_pretty(value)
        .map_err(std::io::Error::other)
        .and_then(|text| checksummed::write(path, &text));
    if let Err(error) = written {
        tracing::error!(file = %path.display(), %error, "failed to remember the contest files");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEMO: &str = "id: demo\nstart_time: now\nduration: 1:00:00\nproblems: [{id: sum}]\nteams: [{id: a, name: A}]\n";

    #[test]
    fn a_relative_start_survives_a_restart_and_broken_files_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let contests = dir.path().join("contests");
        let data = dir.path().join("data");
        std::fs::create_dir_all(contests.join("nested")).unwrap();
        std::fs::create_dir_all(&data).unwrap();
        std::fs::write(contests.join("demo.yaml"), DEMO).unwrap();
        std::fs::write(
            contests.join("nested/contest.yaml"),
            DEMO.replace("demo", "other"),
        )
        .unwrap();
        std::fs::write(contests.join("twice.yaml"), format!("# again\n{DEMO}")).unwrap();
        std::fs::write(contests.join("wrong.yaml"), "id: [").unwrap();
        for now in [1_000_000, 2_000_000] {
            // Other edits do not move the start.
            let text = format!("{DEMO}name: at {now}\n");
            std::fs::write(contests.join("demo.yaml"), text).unwrap();
            let found = load(std::slice::from_ref(&contests), &data, Timestamp(now));
            let starts: Vec<(&str, i64)> = found
                .valid
                .iter()
                .map(|(id, file)| (id.as_str(), file.contest.schedule.start.0))
                .collect();
            assert_eq!(starts, [("demo", 1_000_000), ("other", 1_000_000)]);
            let broken: Vec<&str> = found
                .broken
                .iter()
                .filter_map(|it| it.path.file_name()?.to_str())
                .collect();
            assert_eq!(broken, ["twice.yaml", "wrong.yaml"]);
        }
    }

    #[test]
    fn a_file_counts_as_broken_from_the_first_start_that_found_it_so() {
        let dir = tempfile::tempdir().unwrap();
        let contests = [dir.path().join("contests")];
        std::fs::create_dir(&contests[0]).unwrap();
        let since = [(DEMO, 1), ("[", 2), ("[[", 3), (DEMO, 4), ("[", 5)].map(|(text, now)| {
            std::fs::write(contests[0].join("demo.yaml"), text).unwrap();
            let found = load(&contests, dir.path(), Timestamp(now));
            found.broken.first().map(|it| it.since.0)
        });
        assert_eq!(since, [None, Some(2), Some(2), None, Some(5)]);
    }

    #[test]
    fn common_encodings_and_extensions_load_and_others_are_reported() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, bytes: &[u8]| {
            let path = dir.path().join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, bytes).unwrap();
        };
        let named = |id: &str| DEMO.replace("demo", id);
        let utf16: Vec<u8> = "\u{feff}"
            .encode_utf16()
            .chain(named("utf16").encode_utf16())
            .flat_map(u16::to_le_bytes)
            .collect();
        write("a.YAML", named("loud").as_bytes());
        write(
            "b.yml",
            format!("\u{feff}{}", named("marked"))
                .replace('\n', "\r\n")
                .as_bytes(),
        );
        write("c.yaml", &utf16);
        write("d/Contest.yml", named("nested").as_bytes());
        write(
            "e.yaml",
            format!("{}name: one\nname: two\n", named("twice")).as_bytes(),
        );
        write("f/contest.yaml.txt", named("misnamed").as_bytes());
        let replaced = format!("{}teams: [{{id: b}}]\n", named("replaced"));
        write("g.yaml", replaced.as_bytes());
        write("final.yaml.txt", named("hidden").as_bytes());
        write("latin.yaml", b"id: latin\nname: M\xfcller\n");
        write("notes.txt", b"nothing");
        let found = load(&[dir.path().to_owned()], dir.path(), Timestamp(1));
        let ids: Vec<&str> = found.valid.keys().map(ContestId::as_str).collect();
        assert_eq!(ids, ["loud", "marked", "nested", "twice", "utf16"]);
        assert_eq!(found.valid[&"twice".into()].contest.settings.name, "two");
        let broken: Vec<String> = found
            .broken
            .iter()
            .map(|it| format!("{}: {}", it.path.file_name().unwrap().display(), it.reason))
            .collect();
        assert_eq!(
            broken,
            [
                "contest.yaml.txt: is not read: rename it to contest.yaml",
                "final.yaml.txt: is not read: the name of a contest file must end in .yaml",
                "g.yaml: teams or one of its keys is given twice",
                "latin.yaml: the file is not UTF-8 in line 2: save it as UTF-8",
            ]
        );
        assert!(found.remarks[0].1.contains("given twice"));
    }
}
