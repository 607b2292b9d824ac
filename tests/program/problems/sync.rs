//! `gavel problem sync` with the key of a tenant's service.

mod conflicts;

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::common::imports::{polygon, write};
use crate::common::packages::{Package, sum, zipped};
use crate::common::people::{Caller, admin, gavel};
use crate::common::server::{Options, Server};
use crate::runs::has;

struct Site {
    server: Server,
    folder: tempfile::TempDir,
    token: String,
    operator: Caller,
}

impl Site {
    fn start() -> Self {
        let server = Server::start(Options::default().with("languages.only=bash,python3"));
        let data = server.data();
        for line in ["init", "tenant add site", "tenant add rival"] {
            admin(&data, line);
        }
        let key = admin(&data, "key add --tenant site --scopes read,submit,upload");
        Self {
            token: key["token"].as_str().unwrap().to_owned(),
            operator: Caller::of(&admin(&data, "key add --role operator")),
            folder: tempfile::tempdir().unwrap(),
            server,
        }
    }

    fn dir(&self) -> PathBuf {
        self.folder.path().to_owned()
    }

    fn send(&self, line: &str, body: &Value) -> Value {
        let line = line.replace(' ', " /api/v1/");
        Caller::bearer(&self.token)
            .send(self.server.url(), &line, body)
            .json()
    }

    /// Runs `gavel problem` on a path, and returns all its output.
    #[track_caller]
    fn run(&self, line: &str, path: &Path, code: i32) -> [String; 2] {
        let mut command = gavel(&format!("problem {line} --url {}", self.server.url()));
        let output = command
            .arg(path)
            .env("GAVEL_KEY", &self.token)
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        [output.stdout, output.stderr].map(|it| String::from_utf8(it).unwrap())
    }

    /// Checks the status of each problem that is not simply unchanged. `*` means that it is sent.
    #[track_caller]
    fn sync(&self, flags: &str, expected: &str) -> Value {
        let code = i32::from(expected.contains("failed"));
        let [json, log] = self.run(format!("sync --json {flags}").trim(), &self.dir(), code);
        let report: Value = serde_json::from_str(&json).unwrap();
        let all = report["problems"].as_array().unwrap().iter().map(|it| {
            let [id, status] = ["id", "status"].map(|name| it[name].as_str().unwrap());
            format!("{id}:{status}{}", if it["sent"] == true { "*" } else { "" })
        });
        let notable = Vec::from_iter(all.filter(|it| !it.ends_with(":unchanged")));
        assert_eq!(notable.join(" "), expected, "{json}\n{log}");
        report
    }

    fn ids(&self) -> String {
        let list = self.send("GET problems?owner=site", &Value::Null);
        let all = list["problems"].as_array().unwrap().iter();
        Vec::from_iter(all.map(|it| it["id"].as_str().unwrap())).join(" ")
    }

    fn requests(&self) -> u64 {
        let metrics = self
            .operator
            .send(self.server.url(), "GET /metrics", &Value::Null)
            .text;
        let lines = metrics
            .lines()
            .filter(|it| it.starts_with("gavel_http_requests_total{"));
        lines
            .map(|it| it.rsplit(' ').next().unwrap().parse::<u64>().unwrap())
            .sum()
    }
}

fn json_problem(id: &str) -> Value {
    json!({"id": id, "timeLimitMs": 5000, "testcases": [{"input": "1", "output": "1"}]})
}

#[test]
fn three_hundred_unchanged_problems_send_no_package() {
    let mut site = Site::start();
    for number in 0..300 {
        // Each is converted by the server, so its version has another hash than its files.
        let dir = site.dir().join(format!("p{number}"));
        write(&dir, "1.in", &format!("{number}\r\n"));
        write(&dir, "1.out", "1");
    }
    let [text, _] = site.run("sync", &site.dir(), 0);
    assert!(text.contains("300 new, 0 changed, 0 unchanged"), "{text}");
    site.server.kill();
    site.server.start_again();
    let before = site.requests();
    site.sync("", "");
    // These are `whoami`, the list of problems, and the reading of the counter.
    assert_eq!(site.requests() - before, 3);
    write(&site.dir(), "p7/1.out", "2");
    site.sync("", "p7:changed*");
}

#[test]
fn every_form_of_a_problem_is_sent_once_and_again_when_forced() {
    let site = Site::start();
    let dir = site.dir();
    let elsewhere = tempfile::tempdir().unwrap();
    sum(&dir.join("week1"));
    sum(elsewhere.path());
    fs::write(
        dir.join("packed.zip"),
        zipped(&elsewhere.path().join("sum"), ""),
    )
    .unwrap();
    polygon(&dir.join("week1/built"), &["0"]);
    write(&dir, "week1/plain/tests/1.in", "1\r\n");
    write(&dir, "week1/plain/tests/1.out", "1");
    write(&dir, "file.json", &json_problem("typed").to_string());
    for other in [
        "README.md",
        "package.json",
        "scripts/build.sh",
        ".git/x/problem.yaml",
    ] {
        write(&dir, other, "{}");
    }
    let all = "built:new* packed:new* plain:new* sum:new* typed:new*";
    site.sync("--dry-run", all);
    assert_eq!(site.ids(), "");
    site.sync("", all);
    site.sync("", "");

    // A version that has come another way has no source hash.
    site.send("PATCH problems/sum", &json!({"name": "Edited"}));
    site.send("PATCH problems/typed", &json!({"visibility": "tenant"}));
    site.sync("", "sum:failed");
    site.sync("--force", "sum:changed*");
    assert_eq!(site.send("GET problems/sum", &Value::Null)["name"], "sum");
    let others = "built:changed packed:changed plain:changed sum:changed";
    site.sync("--visibility tenant", others);
    site.sync("--visibility tenant", "");
    let pupil = Caller::of(&admin(&site.server.data(), "user add site/pupil"));
    let seen = pupil.get(site.server.url(), "problems/sum").json();
    has(
        &seen,
        &json!({"id": "sum", "sourceHash": null, "syncedSourceHash": null}),
    );

    Package::new(&dir, "same", 64).testcase("secret/1", "1\n", "1\n");
    Package::new(&dir, "converted", 64).testcase("secret/1", "1\r\n", "1\r\n");
    for id in ["same", "converted"] {
        site.run("upload", &dir.join(id), 0);
    }
    site.sync("", "converted:unchanged* same:unchanged*");
    site.sync("", "");
}

#[test]
fn a_sync_names_outdated_verdicts_and_the_scope_that_corrects_them() {
    let site = Site::start();
    sum(&site.dir());
    site.sync("", "sum:new*");
    let body = json!({"problem": "sum", "language": "bash", "source": "echo 3"});
    assert_eq!(
        site.send("POST submissions?wait=60", &body)["verdict"],
        "WA"
    );
    write(&site.dir(), "sum/data/secret/01.ans", "3\n");
    let report = site.sync("", "sum:changed*");
    has(
        &report["problems"][0]["outdated"],
        &json!({"groups": [{"submissions": 1}]}),
    );
    write(&site.dir(), "sum/data/secret/02.ans", "3\n");
    let [text, warnings] = site.run("sync", &site.dir(), 0);
    assert!(text.contains("outdated verdicts of sum: 1;"), "{text}");
    assert!(
        warnings.contains("--problem sum` with a key that has the scope judge"),
        "{warnings}"
    );
}

#[test]
fn only_own_problems_are_deleted_and_only_when_asked_and_nothing_has_failed() {
    let site = Site::start();
    let dir = site.dir();
    for id in ["rival~theirs", "operators"] {
        let mut problem = json_problem(id);
        problem["visibility"] = json!("public");
        let made = site
            .operator
            .send(site.server.url(), "POST /api/v1/problems", &problem);
        assert_eq!(made.status, 201, "{made:?}");
    }
    let store = |id: &str| write(&dir, &format!("{id}.json"), &json_problem(id).to_string());
    let remove = |name: &str| fs::remove_file(dir.join(name)).unwrap();
    ["kept", "old", "used"].into_iter().for_each(store);
    site.sync("", "kept:new* old:new* used:new*");
    remove("old.json");
    site.sync("", "old:extra");
    site.sync("--delete --dry-run", "old:deleted");

    write(&dir, "renamed.json", r#"{"testcases": ["#);
    site.sync("--delete", "renamed:failed old:extra");
    remove("renamed.json");
    write(&dir, "old/statement.md", "Its tests are missing.");
    site.sync("--delete", "old:failed");
    fs::remove_dir_all(dir.join("old")).unwrap();
    let set = tempfile::tempdir().unwrap();
    ["a", "b"]
        .iter()
        .for_each(|it| polygon(&set.path().join(it), &["0"]));
    fs::write(dir.join("set.zip"), zipped(set.path(), "")).unwrap();
    let report = site.sync("--delete", "set:failed old:extra");
    has(
        &report["problems"][1],
        &json!({"error": "~several problems"}),
    );
    remove("set.zip");
    write(&dir, "more/kept.json", &json_problem("kept").to_string());
    assert!(site.run("sync --delete", &dir, 2)[1].contains("both have the id kept"));
    assert!(site.run("sync --delete", &set.path().join("a"), 2)[1].contains("is one problem"));
    remove("more/kept.json");
    assert!(site.run("sync --delete", &dir.join("more"), 2)[1].contains("has no problems"));
    assert_eq!(site.ids(), "kept old used");
    fs::remove_dir(dir.join("more")).unwrap();

    let contest = json!({"name": "C", "startTime": "2047-01-09T09:00:00Z", "duration": "1h",
        "problems": [{"id": "used"}]});
    assert!(site.send("POST contests", &contest)["id"].is_string());
    remove("used.json");
    site.sync("--delete --dry-run", "old:deleted used:failed");
    assert_eq!(site.ids(), "kept old used");
    site.sync("--delete", "old:deleted used:failed");
    assert_eq!(site.ids(), "kept used");
    store("old");
    site.sync("", "old:new* used:extra");
}

#[test]
fn nothing_is_deleted_while_a_directory_is_skipped() {
    let site = Site::start();
    let dir = site.dir();
    let empty = |name: &str| {
        fs::remove_dir_all(dir.join(name)).unwrap();
        fs::create_dir(dir.join(name)).unwrap();
    };
    write(&dir, "kept.json", &json_problem("kept").to_string());
    sum(&dir.join("week1"));
    write(&dir, "week1/echo/1.in", "1\n");
    write(&dir, "week1/echo/1.out", "1\n");
    site.sync("", "echo:new* kept:new* sum:new*");

    // Without its package, the subfolder looks like one plain folder.
    empty("week1/sum");
    site.sync("--delete --dry-run", "week1:new* sum:failed echo:failed");
    empty("week1/echo");
    site.sync("--delete", "echo:failed sum:failed");
    empty("week1");
    for flags in ["--delete", "--delete --force"] {
        let [_, log] = site.run(&format!("sync {flags}"), &dir, 1);
        assert!(log.contains("week1 was skipped"), "{log}");
    }
    site.sync("", "echo:extra sum:extra");
    assert_eq!(site.ids(), "echo kept sum");

    fs::remove_dir(dir.join("week1")).unwrap();
    write(&dir, "package.json", "{}");
    site.sync("--delete", "echo:deleted sum:deleted");
}
