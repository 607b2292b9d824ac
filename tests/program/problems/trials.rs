//! No version goes live before its programs have passed their trial, whichever way it comes in.

use std::path::Path;

use serde_json::{Value, json};

use crate::common::imports::write;
use crate::common::packages::zipped;
use crate::common::people::{Caller, gavel};
use crate::common::server::{Options, Server};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::until;
use crate::submissions::answers::judged;

const COMPARES: &str = "cmp -s - $2 && exit 42; exit 43";
const ACCEPTS_ALL: &str = "exit 42";

/// Writes a package whose answer is 3.
fn package(root: &Path, checker: &str) {
    let settings = "name: T\nvalidation: custom\nlimits: {time_limit: 5}\n";
    write(root, "problem.yaml", settings);
    write(root, "data/secret/1.in", "1 2\n");
    write(root, "data/secret/1.ans", "3\n");
    write(root, "output_validators/check.sh", checker);
}

fn archive(checker: &str, more: &[(&str, &str)]) -> Vec<u8> {
    let dir = tempfile::tempdir().unwrap();
    package(dir.path(), checker);
    for (name, text) in more {
        write(dir.path(), name, text);
    }
    zipped(dir.path(), "")
}

fn checker(source: &str) -> Value {
    json!({"language": "bash", "convention": "kattis", "source": source})
}

fn verdict(server: &Server, problem: &str, source: &str) -> Value {
    let body = json!({"problem": problem, "language": "bash", "source": source});
    judged(server, &body)["verdict"].take()
}

#[test]
fn failed_checker_is_refused_unless_it_is_waived() {
    let server = Server::start(Options::default());
    let anyone = Caller::default();
    let upload = |query: &str, archive: &[u8]| {
        anyone.post_zip(server.url(), &format!("problems?id=p{query}"), archive)
    };
    let lenient = archive(ACCEPTS_ALL, &[]);
    let refused = upload("", &lenient);
    refused.refused(422, "package_rule");
    assert!(refused.text.contains("--waive output_validators"));
    upload("&waive=data", &lenient).refused(422, "package_rule");
    assert_eq!(anyone.get(server.url(), "problems/p").status, 404);
    let waived = upload("&waive=output_validators", &lenient);
    assert_eq!(waived.status, 201, "{waived:?}");
    assert!(waived.text.contains("accepts an empty output"));

    // Only a change of the programs or the tests is tried again.
    let edit = |body: Value| anyone.send(server.url(), "PATCH /api/v1/problems/p", &body);
    let renamed = edit(json!({"name": "New", "timeLimitMs": 3000}));
    assert_eq!(renamed.status, 200, "{renamed:?}");
    assert!(!renamed.text.contains("accepts an empty output"));

    // A JSON problem keeps its waiver.
    let testcase = json!({"input": "1\n", "output": "1\n"});
    let body = json!({"id": "any", "checker": checker(ACCEPTS_ALL), "waive": ["output_validator"],
        "testcases": [testcase]});
    let made = anyone.send(server.url(), "POST /api/v1/problems", &body);
    assert_eq!(made.status, 201, "{made:?}");
    let added = anyone.send(
        server.url(),
        "POST /api/v1/problems/any/testcases",
        &testcase,
    );
    assert_eq!(added.status, 200, "{added:?}");
    let change = |source: &str| {
        let body = json!({"checker": checker(source), "waive": []});
        anyone.send(server.url(), "PATCH /api/v1/problems/any", &body)
    };
    assert_eq!(change(COMPARES).status, 200);
    change("exit 43").refused(422, "package_rule");
    assert_eq!(verdict(&server, "any", "echo 1"), "AC");

    let dir = tempfile::tempdir().unwrap();
    let contest = "{id: cup, name: Cup, start_time: 2099-01-01T00:00:00Z, duration: '1:00:00'}";
    write(dir.path(), "contest.yaml", contest);
    write(dir.path(), "problems.yaml", "[{id: q, label: A}]");
    package(&dir.path().join("problems/q"), ACCEPTS_ALL);
    let imported = anyone.post_zip(server.url(), "contest-imports", &zipped(dir.path(), ""));
    assert!(imported.status >= 400, "{imported:?}");
    assert!(imported.text.contains("accepts an empty"), "{imported:?}");
    assert_eq!(anyone.get(server.url(), "problems/q").status, 404);
}

#[test]
fn answer_need_not_be_an_output_if_the_checker_accepts_a_solution() {
    let server = Server::start(Options::default());
    let wants_word = "grep -qx three && exit 42; exit 43";
    for (solution, status) in [("echo 3", 422), ("echo three", 201)] {
        let archive = archive(wants_word, &[("submissions/accepted/a.sh", solution)]);
        let made = Caller::default().post_zip(server.url(), "problems?id=p", &archive);
        assert_eq!(made.status, status, "{made:?}");
    }
}

#[test]
fn checker_that_the_server_cannot_run_is_refused() {
    let server = Server::start(Options::default().with("languages.only=python3"));
    let archive = archive(COMPARES, &[]);
    let upload = |path| Caller::default().post_zip(server.url(), path, &archive);
    upload("problems?id=p").refused(422, "package_unsupported");
    assert_eq!(upload("problems?id=p&waive=output_validators").status, 201);
}

#[test]
fn slow_trial_continues_as_a_job_across_a_restart() {
    let mut server = Server::start(Options::default());
    let anyone = Caller::default();
    let hurried = anyone.with("prefer", "wait=0");
    let start = |who: &Caller, server: &Server, line: &str, body: &Value| {
        let response = who.send(server.url(), line, body);
        assert_eq!(response.status, 202, "{response:?}");
        response.header("location").unwrap().replace("/api/v1/", "")
    };
    let slow = |source: &str| checker(&format!("sleep 1; {source}"));
    let body = json!({"id": "p", "checker": slow(COMPARES), "visibility": "public",
        "testcases": [{"input": "1 2\n", "output": "3\n"}]});
    let job = start(&hurried, &server, "POST /api/v1/problems", &body);
    assert_eq!(anyone.get(server.url(), "problems/p").status, 404);
    server.terminate();
    server.start_again();
    let first = anyone.await_import(server.url(), &job, "status", "succeeded");
    assert_eq!(first["result"]["visibility"], "public");

    let change = json!({"checker": slow(ACCEPTS_ALL)});
    let job = start(&hurried, &server, "PATCH /api/v1/problems/p", &change);
    let failed = anyone.await_import(server.url(), &job, "status", "failed");
    assert_eq!(failed["error"]["code"], "package_rule");
    assert_eq!(verdict(&server, "p", "echo 4"), "WA");

    // A repeated edit is applied once.
    let once = hurried.with("idempotency-key", "added");
    let testcase = json!({"input": "2 2\n", "output": "4\n"});
    let add = || {
        start(
            &once,
            &server,
            "POST /api/v1/problems/p/testcases",
            &testcase,
        )
    };
    let job = add();
    let added = anyone.await_import(server.url(), &job, "status", "succeeded");
    assert_eq!(added["result"]["testcases"], 2);
    assert_eq!(add(), job);

    let renamed = hurried.send(
        server.url(),
        "PATCH /api/v1/problems/p",
        &json!({"name": "New"}),
    );
    assert_eq!(renamed.status, 200, "{renamed:?}");
    assert_eq!(renamed.json()["testcases"], 2);
}

#[test]
fn directory_with_a_failed_checker_is_broken_without_any_submission() {
    let problems = tempfile::tempdir().unwrap();
    for (id, checker) in [
        ("a-running", ACCEPTS_ALL),
        ("b-good", COMPARES),
        ("z-lenient", ACCEPTS_ALL),
    ] {
        package(&problems.path().join(id), checker);
    }
    let contests = tempfile::tempdir().unwrap();
    let start = judging::times::format_time(supervision::clock::wall_now());
    let contest = format!(
        "{{id: cup, name: Cup, start_time: '{start}', duration: '5:00:00', \
        teams: [{{id: otters}}], problems: [{{id: a-running, label: A}}]}}"
    );
    write(contests.path(), "cup.yaml", &contest);
    panic_after_start("directory-trials");
    let server = Server::start(Options {
        problems: vec![problems.path().to_owned()],
        contests: vec![contests.path().to_owned()],
        ..Options::default()
    });
    let anyone = Caller::default();
    let broken = || {
        let listed = anyone.get(server.url(), "problems").json();
        let all = listed["broken"].as_array().into_iter().flatten();
        Value::from_iter(all.map(|it| it["package"].clone()))
    };
    // The contest has never had this checker, so it has nothing to keep.
    until("both are broken", || {
        let all = broken();
        all == json!(["a-running", "z-lenient"]) || all == json!(["z-lenient", "a-running"])
    });
    assert_eq!(anyone.get(server.url(), "problems/z-lenient").status, 404);
    assert_eq!(verdict(&server, "b-good", "echo 3"), "AC");
}

#[test]
fn changed_directory_replaces_an_edit_only_after_its_trial() {
    let problems = tempfile::tempdir().unwrap();
    let root = problems.path().join("p");
    package(&root, COMPARES);
    let mut server = Server::start(Options {
        problems: vec![problems.path().to_owned()],
        ..Options::default()
    });
    let anyone = Caller::default();
    let edited = anyone.send(
        server.url(),
        "PATCH /api/v1/problems/p",
        &json!({"name": "Edited"}),
    );
    assert_eq!(edited.status, 200, "{edited:?}");
    let name = |server: &Server| anyone.get(server.url(), "problems/p").json()["name"].take();
    let restart_with = |server: &mut Server, checker: &str| {
        server.terminate();
        package(&root, checker);
        server.start_again();
    };
    restart_with(&mut server, ACCEPTS_ALL);
    until("the directory is broken", || {
        anyone
            .get(server.url(), "problems")
            .text
            .contains("accepts an empty output")
    });
    assert_eq!(name(&server), "Edited");
    restart_with(&mut server, "grep -qx 3 && exit 42; exit 43");
    until("the directory is in use", || name(&server) == "T");
}

#[test]
fn lint_tries_the_checker_or_says_that_it_could_not() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("p");
    for (checker, flags, languages, code, expected) in [
        (COMPARES, "", "bash", 0, "accepted"),
        (ACCEPTS_ALL, "", "bash", 1, "accepts an empty output"),
        (
            ACCEPTS_ALL,
            " --waive output_validators",
            "bash",
            0,
            "accepts an empty output",
        ),
        (ACCEPTS_ALL, "", "python3", 0, "its programs were not tried"),
    ] {
        package(&root, checker);
        let mut command = gavel(&format!("lint {}{flags}", root.display()));
        command.env("GAVEL_LANGUAGES_ONLY", languages);
        command.env("XDG_CACHE_HOME", dir.path().join("cache"));
        let output = command.output().unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.code(), Some(code), "{text}");
        assert!(text.contains(expected), "{text}");
    }
}
