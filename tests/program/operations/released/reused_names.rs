//! The migration of data in which version 0.2.0 has deleted objects and reused their names.
//! `testdata/released/make-reused` creates it.

use std::collections::BTreeSet;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use super::{keeping_everything, keeps, read_noted, unpack};
use crate::common::http::Response;
use crate::common::people::{Caller, admin};
use crate::common::server::Server;

const ARCHIVE: &str = "0e0a293-reused";
const CORRECTIONS: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/testdata/released/0e0a293-reused.txt"
);

#[test]
fn migration_changes_only_wrong_results_and_reused_names_inherit_nothing() {
    let dir = unpack(ARCHIVE);
    let mut site = Migrated::check(dir.path(), "data");
    let version =
        site.get("acme submissions/ada-kept-40-kept").json()["provenance"]["package"].take();
    for path in [
        format!("kept/versions/{}", version.as_str().unwrap()),
        "pruned?force=true".to_owned(),
    ] {
        site.change(
            &format!("DELETE /api/v1/problems/acme~{path}"),
            &Value::Null,
        );
    }
    site.server.kill();
    site.server.start_again();
    for (contest, score) in [("kept", 100.0), ("pruned", 60.0)] {
        let line = format!("acme contests/{contest}/scoreboard");
        let rows = site.get(&line).json()["rows"].take();
        assert_eq!(rows[0]["score"], score);
        assert!(
            keeps(&site.noted["responses"][&line]["body"]["rows"], &rows),
            "{rows}"
        );
    }

    let carol = Caller::of(&admin(&site.server.data(), "user add acme/carol"));
    assert_eq!(
        carol.get(site.server.url(), "submissions").json()["submissions"],
        json!([])
    );
    assert_eq!(site.get("acme users/carol/progress").json()["tried"], 0);
    let contest = json!({
        "id": "cancelled", "name": "New", "tenant": "birch",
        "startTime": "2047-01-09T09:00:00Z", "duration": "5h",
    });
    site.change("POST /api/v1/contests", &contest);
    let audit = site.get("birch contests/cancelled/audit").json();
    assert_eq!(audit["entries"].as_array().unwrap().len(), 1, "{audit}");
}

#[test]
fn a_backup_migrates_like_its_store() {
    let dir = unpack(ARCHIVE);
    let backup = dir.path().join("released.backup");
    admin(
        &dir.path().join("restored"),
        &format!("restore {}", backup.display()),
    );
    Migrated::check(dir.path(), "restored");
}

/// Starts a server that is killed at each of these points in turn, and then one that finishes.
fn migrate_with_kills(points: impl IntoIterator<Item = &'static str>) {
    let dir = unpack(ARCHIVE);
    for point in points {
        let options = keeping_everything(&dir.path().join("data"))
            .with("debug.faults=true")
            .with(&format!("debug.die_at=migration.{point}"));
        let status = match Server::try_start(options) {
            Ok(mut server) => server.wait(Duration::from_secs(30)),
            Err((status, _)) => status,
        };
        assert_eq!(status.signal(), Some(9), "{point}");
    }
    Migrated::check(dir.path(), "data");
}

#[test]
fn a_migration_that_is_killed_after_each_commit_ends_the_same() {
    // One commit for each of three problems with deleted versions, and of seven contests.
    migrate_with_kills(["identity"; 10].into_iter().chain(["rules"]));
}

#[test]
fn a_migration_that_is_killed_after_each_step_ends_the_same() {
    // The store takes the first step when it opens.
    migrate_with_kills(["step"; store::Migration::ALL.len() - 1]);
}

struct Migrated {
    server: Server,
    noted: Value,
}

impl Migrated {
    /// Starts a server and compares its responses with those of 0.2.0.
    fn check(dir: &Path, data: &str) -> Self {
        let site = Self {
            server: Server::start(keeping_everything(&dir.join(data))),
            noted: read_noted(dir),
        };
        let mut found = BTreeSet::new();
        for (line, old) in site.noted["responses"].as_object().unwrap() {
            let new = site.get(line);
            if old["status"] == new.status {
                let body =
                    serde_json::from_str::<Value>(&new.text).unwrap_or_else(|_| json!(new.text));
                add_differences(&mut found, &format!("{line} "), &old["body"], &body);
            } else {
                found.insert(format!("{line} gets {}", new.status));
            }
        }
        let text = std::fs::read_to_string(CORRECTIONS).unwrap();
        let lines = text
            .lines()
            .filter(|it| !it.is_empty() && !it.starts_with('#'));
        let expected = BTreeSet::from_iter(lines.map(str::to_owned));
        assert!(
            found == expected,
            "unexpected: {:#?}\nmissing: {:#?}",
            &found - &expected,
            &expected - &found
        );
        site.check_reports();
        admin(&site.server.data(), "check");
        site
    }

    fn check_reports(&self) {
        for (contest, binding) in [
            ("replaced", "is bound to acme~replaced@deleted"),
            (
                "shadowed",
                "means acme~sum today, and is bound to operator~sum",
            ),
        ] {
            let audit = self.get(&format!("acme contests/{contest}/audit")).text;
            assert!(audit.contains(binding), "{audit}");
        }
        for id in ["kept", "pruned"] {
            let submission = self
                .get(&format!("acme submissions/ada-{id}-40-{id}"))
                .json();
            assert_eq!(
                submission["scoreEstimated"] == true,
                id == "pruned",
                "{submission}"
            );
            let check = self.get(&format!("acme contests/{id}/check")).text;
            assert_eq!(
                check.contains("scores_estimated"),
                id == "pruned",
                "{check}"
            );
        }
    }

    fn caller(&self, name: &str) -> Caller {
        self.noted["keys"][name]
            .as_str()
            .map(Caller::bearer)
            .unwrap_or_default()
    }

    /// Sends `CALLER PATH`, in which the name of a submission stands for its id.
    fn get(&self, line: &str) -> Response {
        let (who, path) = line.split_once(' ').unwrap();
        let parts = path
            .split('/')
            .map(|it| self.noted["submissions"][it].as_str().unwrap_or(it));
        self.caller(who)
            .get(self.server.url(), &parts.collect::<Vec<_>>().join("/"))
    }

    fn change(&self, line: &str, body: &Value) {
        let response = self.caller("operator").send(self.server.url(), line, body);
        assert!(response.status < 300, "{line}: {response:?}");
    }
}

/// Whether a CSV file has only gained last columns.
fn keeps_columns(old: &str, new: &str) -> bool {
    let mut rows = old.lines().zip(new.lines());
    old.lines().count() == new.lines().count()
        && rows.all(|(old, new)| new.starts_with(&format!("{old},")))
}

/// Describes what `new` has changed, except for added fields and columns.
fn add_differences(found: &mut BTreeSet<String>, at: &str, old: &Value, new: &Value) {
    match (old, new) {
        _ if keeps(old, new) => {}
        (Value::String(old), Value::String(new))
            if at.ends_with(".csv ") && keeps_columns(old, new) => {}
        (Value::Object(fields), Value::Object(_)) => {
            for (name, old) in fields {
                match new.get(name) {
                    Some(new) => add_differences(found, &format!("{at}/{name}"), old, new),
                    None => found.extend([format!("{at}/{name} is absent")]),
                }
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            for (index, (old, new)) in old.iter().zip(new).enumerate() {
                add_differences(found, &format!("{at}/{index}"), old, new);
            }
        }
        (Value::Array(old), Value::Array(new)) => {
            let lost = (0..old.len()).filter(|index| !new.iter().any(|it| keeps(&old[*index], it)));
            let lost: Vec<usize> = lost.collect();
            let gained = new.len() + lost.len() - old.len();
            found.insert(format!("{at} loses {lost:?} and gains {gained}"));
        }
        _ => found.extend([format!("{at} is {new}")]),
    }
}
