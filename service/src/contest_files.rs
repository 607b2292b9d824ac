//! Loads contests from `*.yaml` in the configured directories and `contest.yaml` in their
//! subdirectories. Files that look like contests but are not loaded are reported.
//!
//! A start time relative to `now` refers to the moment when this server first saw a contest with
//! that id and start. That moment is stored in the data directory, so that restarts and other edits
//! do not move the contest.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use actors::checksummed;
use judging::contests::Contest;
use judging::ids::{ContentHash, ContestId, ProblemId, Timestamp};

/// The file that stores when each contest was first seen.
pub(crate) const FIRST_SEEN: &str = "contests-first-seen.json";

/// The loaded contests and any errors.
#[derive(Clone, Debug, Default)]
pub struct Contests {
    /// The contests by id.
    pub by_id: BTreeMap<ContestId, Arc<Contest>>,
    /// Files that could not be loaded, each with the reason.
    pub broken: Vec<(PathBuf, String)>,
    /// Warnings about files that were loaded.
    remarks: Vec<(ContestId, String)>,
}

impl Contests {
    /// Returns warnings about the loaded contests. A missing problem is only a warning, because it
    /// may be uploaded later.
    pub fn warnings(&self, is_here: impl Fn(&ProblemId) -> bool) -> Vec<(ContestId, String)> {
        let mut warnings = self.remarks.clone();
        for contest in self.by_id.values() {
            let exists = |id: &ProblemId| {
                let (owner, name) = id.split().unwrap_or((&contest.tenant, id.as_str()));
                is_here(id) || is_here(&ProblemId::of_tenant(owner, name))
            };
            let missing = contest.problems.iter().filter(|it| !exists(&it.id));
            warnings.extend(missing.map(|problem| {
                let sentence = format!("there is no problem {:?}", problem.id.as_str());
                (contest.id.clone(), sentence)
            }));
        }
        warnings
    }
}

/// Loads all contests. An invalid file is reported and does not affect the others.
pub fn load(directories: &[PathBuf], data: &Path, now: Timestamp) -> Contests {
    let memory = data.join(FIRST_SEEN);
    checksummed::verify(&memory);
    let mut seen = recall(&memory);
    let known = seen.len();
    let mut contests = Contests::default();
    let mut paths = Vec::new();
    for directory in directories {
        paths.extend(files(directory, &mut contests.broken));
    }
    for path in paths {
        let mut remark = None;
        let outcome = std::fs::read(&path)
            .map_err(|error| error.to_string())
            .and_then(|bytes| {
                let (text, _) =
                    judging::text::decode(&bytes).map_err(|error| format!("the file {error}"))?;
                remark = Contest::remark(&text);
                let parse = |now| {
                    let parsed = Contest::parse(&text, Timestamp(now));
                    parsed.map_err(|errors| errors.to_string())
                };
                // Parsing at time 0 yields the offset of a relative start. Only a different id or
                // start restarts the contest.
                let plain = parse(0)?;
                let name = format!("{} {}", plain.id, plain.start.0);
                // Older versions used the hash of the whole file as the key.
                let hash = ContentHash::of(text.as_bytes()).to_string();
                let known = seen.get(&hash).copied().unwrap_or(now.0);
                parse(*seen.entry(name).or_insert(known))
            });
        match outcome {
            Ok(contest) if contests.by_id.contains_key(&contest.id) => {
                let reason = format!("there is another contest {}", contest.id);
                contests.broken.push((path, reason));
            }
            Ok(mut contest) => {
                for problem in &mut contest.problems {
                    problem.id = problem.id.name_for(&contest.tenant).into();
                }
                contests
                    .remarks
                    .extend(remark.map(|remark| (contest.id.clone(), remark)));
                contests.by_id.insert(contest.id.clone(), Arc::new(contest));
            }
            Err(reason) => contests.broken.push((path, reason)),
        }
    }
    for (path, reason) in &contests.broken {
        tracing::warn!(file = %path.display(), reason, "not a contest");
    }
    if seen.len() > known {
        remember(&memory, &seen);
    }
    contests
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
            files.extend(inside.filter(contest).take(1));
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

fn recall(path: &Path) -> BTreeMap<String, i64> {
    let text = std::fs::read_to_string(path).unwrap_or_default();
    serde_json::from_str(&text).unwrap_or_default()
}

fn remember(path: &Path, seen: &BTreeMap<String, i64>) {
    let written = serde_json::to_vec_pretty(seen)
        .map_err(std::io::Error::other)
        .and_then(|text| checksummed::write(path, &text));
    if let Err(error) = written {
        tracing::error!(file = %path.display(), %error, "failed to store contest start times; relative starts will reset after a restart");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEMO: &str = "id: demo\nstart_time: now\nduration: 1:00:00\nproblems: [{id: sum}]\nteams: [{id: a, name: A}]\n";

    #[test]
    fn a_relative_start_survives_a_restart_and_broken_files_are_named() {
        let dir = tempfile::tempdir().unwrap();
        let (contests, data) = (dir.path().join("contests"), dir.path().join("data"));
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
                .by_id
                .values()
                .map(|contest| (contest.id.as_str(), contest.start.0))
                .collect();
            assert_eq!(starts, [("demo", 1_000_000), ("other", 1_000_000)]);
            let broken: Vec<&str> = found
                .broken
                .iter()
                .filter_map(|(path, _)| path.file_name()?.to_str())
                .collect();
            assert_eq!(broken, ["twice.yaml", "wrong.yaml"]);
        }
    }

    #[test]
    fn files_are_read_as_people_save_them_or_named() {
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
        write("final.yaml.txt", named("hidden").as_bytes());
        write("latin.yaml", b"id: latin\nname: M\xfcller\n");
        write("notes.txt", b"nothing");
        let found = load(&[dir.path().to_owned()], dir.path(), Timestamp(1));
        let ids: Vec<&str> = found.by_id.keys().map(ContestId::as_str).collect();
        assert_eq!(ids, ["loud", "marked", "nested", "twice", "utf16"]);
        assert_eq!(found.by_id[&"twice".into()].name, "two");
        let broken: Vec<String> = found
            .broken
            .iter()
            .map(|(path, why)| format!("{}: {why}", path.file_name().unwrap().display()))
            .collect();
        assert_eq!(
            broken,
            [
                "final.yaml.txt: is not read: the name of a contest file must end in .yaml",
                "latin.yaml: the file is not UTF-8 in line 2: save it as UTF-8",
            ]
        );
        let warnings = found.warnings(|problem| problem.as_str() != "sum");
        assert_eq!(warnings.len(), 6);
        assert!(
            warnings[0].1.contains("given twice") && warnings[1].1.contains("no problem \"sum\""),
            "{warnings:?}"
        );
    }
}
