//! An edit or an upload keeps what it does not name, and says what it changed.

use std::path::Path;

use serde_json::{Value, json};

use super::versions::{in_use, read};
use crate::common::http::{Response, ask, post};
use crate::common::imports::write;
use crate::common::packages::{self, zipped};
use crate::common::people::{Caller, gavel};
use crate::common::server::{Options, Server};

fn start() -> Server {
    Server::start(Options::default().with("languages.only=bash"))
}

fn patch(url: &str, path: &str, body: &Value) -> Value {
    let response = ask(url, &format!("PATCH /api/v1/problems/{path}"), &[], body);
    assert_eq!(response.status, 200, "{response:?}");
    response.json()
}

/// Uploads these files as the problem `sum`.
fn upload(url: &str, files: &[(&str, &str)]) -> Response {
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in files {
        write(dir.path(), name, text);
    }
    Caller::default().post_zip(url, "problems?id=sum", &zipped(dir.path(), ""))
}

/// Returns the definition of `sum` without the parts that depend on its tests.
fn settings(url: &str) -> Value {
    let mut definition = read(url, "/sum/definition").json();
    definition["hash"].take();
    definition["testcases"].take();
    definition
}

/// Returns each testcase of `sum` as its place and its answer.
fn answers(url: &str) -> Vec<String> {
    let responses = (1..).map(|number| read(url, &format!("/sum/testcases/{number}")));
    let testcases = responses.take_while(|it| it.status == 200);
    let describe = |testcase: Value| {
        let kind = if testcase["sample"] == true {
            "sample"
        } else {
            "secret"
        };
        let place = testcase["group"].as_str().unwrap_or(kind);
        format!("{place} {}", testcase["output"].as_str().unwrap().trim())
    };
    testcases.map(|it| describe(it.json())).collect()
}

#[test]
fn uploading_only_tests_keeps_what_the_form_stored() {
    for (dir, answer) in [("", "out"), ("data/secret/", "ans")] {
        let server = start();
        let url = server.url();
        let tests = |first: &str| {
            let names = [(1, "in"), (1, answer), (2, "in"), (2, answer)];
            let names = names.map(|(number, extension)| format!("{dir}{number}.{extension}"));
            let texts = ["1 2\r\n", first, "2 2\n", "4\n"];
            let files = names.iter().map(String::as_str).zip(texts);
            upload(url, &Vec::from_iter(files)).json()
        };
        tests("0\n");
        let mut form = json!({"name": "Sum", "statement": "Add.", "timeLimitMs": 3000,
            "memoryLimitBytes": 64 << 20, "translations": {"de": "Addiere."}, "languages": ["bash"],
            "statementPdf": "JVBERg==", "solutions": [{"language": "bash", "source": "echo 3"}]});
        // A legacy package with settings takes no comparison.
        if dir.is_empty() {
            form["tolerance"] = json!(0.01);
        }
        patch(url, "sum", &form);
        patch(url, "sum/testcases/1", &json!({"sample": true}));
        let before = settings(url);

        let corrected = tests("3\n");
        assert_eq!(corrected["created"], true, "{corrected}");
        let warnings = corrected["warnings"].to_string();
        assert!(
            warnings.contains("the statements, the samples, the solutions"),
            "{warnings}"
        );
        assert!(!warnings.contains("time limit"), "{warnings}");
        assert_eq!(settings(url), before);
        assert_eq!(answers(url), ["sample 3", "secret 4"]);
        assert_eq!(tests("3\n")["changed"], false);
    }
}

#[test]
fn first_sample_of_a_folder_gets_the_comparison_of_the_problem() {
    let server = start();
    let url = server.url();
    let secret = [("1.in", "1\n"), ("1.out", "1\n")];
    upload(url, &secret);
    let sample = [("sample1.in", "2\n"), ("sample1.out", "2\n")];
    let both = upload(url, &[secret, sample].concat()).json();
    assert_eq!(both["report"]["comparisons"], json!(["tokens"]), "{both}");
    assert_eq!(answers(url), ["sample 2", "secret 1"]);
}

#[test]
fn folder_corrects_the_answers_of_subtasks_or_is_refused() {
    let server = start();
    let url = server.url();
    let problem = json!({"id": "sum",
        "groups": [{"name": "small", "points": 30}, {"name": "large", "points": 70}],
        "testcases": [{"input": "1 2\n", "output": "0\n", "group": "small"},
            {"input": "50 50\n", "output": "100\n", "group": "large"}]});
    assert_eq!(post(url, "/api/v1/problems", &problem, &[]).status, 201);
    let before = settings(url);
    let large = [("a.in", "50 50"), ("a.out", "100")];
    let small = [("b.in", "1 2\r\n"), ("b.out", "3\r\n")];
    let other = [("c.in", "7 7\n"), ("c.out", "14\n")];
    for (files, cause) in [
        (large.to_vec(), "is missing"),
        ([large, small, other].concat(), "is new"),
    ] {
        let refused = upload(url, &files);
        refused.refused(400, "invalid_request");
        assert!(refused.text.contains(cause), "{refused:?}");
    }
    assert_eq!(upload(url, &[large, small].concat()).status, 201);
    assert_eq!(settings(url), before);
    assert_eq!(answers(url), ["small 3", "large 100"]);
}

#[test]
fn problem_of_another_system_keeps_what_its_format_lacks() {
    let server = start();
    let url = server.url();
    let dmoj = |answer| {
        let init = ("init.yml", "test_cases: [{in: 1.in, out: 1.out}]\n");
        upload(url, &[init, ("1.in", "1 2\n"), ("1.out", answer)]).json()
    };
    dmoj("0\n");
    assert_eq!(dmoj("0\n")["changed"], false);
    let form = json!({"name": "Adding", "statement": "Add.", "timeLimitMs": 3000,
        "memoryLimitBytes": 64 << 20});
    patch(url, "sum", &form);
    let before = settings(url);
    assert_eq!(dmoj("3\n")["created"], true);
    assert_eq!(settings(url), before);
    assert_eq!(dmoj("3\n")["changed"], false);
}

#[test]
fn upload_says_what_it_changed_and_writes_nothing_else() {
    let server = start();
    let url = server.url();
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    let root = dir.path().join("sum");
    let run = |answer: &str| {
        write(&root, "data/secret/01.ans", answer);
        let mut command = gavel(&format!("problem upload --url {url}"));
        let output = command.arg(&root).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    assert!(run("42\n").contains("new version"));
    assert!(run("41\n").contains("new version"));
    let wrong = in_use(url, "sum");
    assert!(run("42\n").contains(&format!("returned from version {wrong:.12} to the older")));

    let contest = json!({"id": "cup", "name": "Cup", "startTime": "3000-01-01T09:00:00Z",
        "duration": "2h", "problems": [{"id": "sum"}]});
    assert_eq!(post(url, "/api/v1/contests", &contest, &[]).status, 201);
    let history = || {
        let paths = ["problems/sum/versions", "contests/cup/audit"];
        paths.map(|path| Caller::default().get(url, path).json())
    };
    let before = history();
    assert!(run("42\n").contains("nothing changed"));
    let same = json!({"name": "sum", "timeLimitMs": 1000, "memoryLimitBytes": 64 << 20,
        "showFailedTestcase": false});
    let edited = patch(url, "sum", &same);
    assert_eq!(edited["changed"], false, "{edited}");
    assert_eq!(edited["previousHash"], edited["hash"]);
    assert_eq!(history(), before);

    let shown = patch(url, "sum", &json!({"showFailedTestcase": true}));
    assert_eq!([&shown["changed"], &shown["created"]], [true, false]);
    assert_eq!(history()[0], before[0]);
    assert_ne!(history()[1], before[1]);
}

#[test]
fn unchanged_upload_cancels_an_earlier_import_job() {
    let server = Server::start(Options::default());
    let url = server.url();
    let files = [("1.in", "1 2\n"), ("1.out", "3\n")];
    upload(url, &files);
    let job = Caller::default().start_import(url, "sum", &["25"]);
    assert_eq!(upload(url, &files).json()["changed"], false);
    Caller::default().await_import(url, &job, "status", "cancelled");
}

fn serve(problems: &Path) -> Server {
    let options = Options {
        problems: vec![problems.to_owned()],
        ..Options::default()
    };
    Server::start(options.with("languages.only=bash"))
}

fn restart(server: &mut Server) {
    assert!(server.terminate().success());
    server.start_again();
}

#[test]
fn later_change_wins_between_a_directory_and_an_edit() {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    let mut server = serve(dir.path());
    let name = |server: &Server| settings(server.url())["name"].take();
    let unchanged = patch(server.url(), "sum", &json!({"name": "sum"}));
    assert_eq!(unchanged["changed"], false);
    assert_eq!(read(server.url(), "/sum").json()["uploaded"], false);

    // The second change returns the directory to its first content.
    for answer in ["41", "42"] {
        patch(server.url(), "sum", &json!({"name": "Edited"}));
        let edited = in_use(server.url(), "sum");
        restart(&mut server);
        assert_eq!(name(&server), "Edited");

        write(dir.path(), "sum/data/secret/01.ans", &format!("{answer}\n"));
        restart(&mut server);
        assert_eq!(answers(server.url())[1], format!("secret {answer}"));
        assert_eq!(name(&server), "sum");
        assert!(read(server.url(), "/sum/versions").text.contains(&edited));
    }
}

#[test]
fn repaired_directory_replaces_the_upload_that_stood_in_for_it() {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    std::fs::remove_file(dir.path().join("sum/data/secret/02.ans")).unwrap();
    let mut server = serve(dir.path());
    upload(server.url(), &[("1.in", "1 1\n"), ("1.out", "2\n")]);
    restart(&mut server);
    assert_eq!(answers(server.url()), ["secret 2"]);
    packages::sum(dir.path());
    restart(&mut server);
    assert_eq!(answers(server.url()).len(), 3);
}

#[test]
fn directory_without_a_record_is_only_recorded() {
    let mut old = start();
    upload(old.url(), &[("1.in", "1 1\n"), ("1.out", "2\n")]);
    assert!(old.terminate().success());
    // A new store adopts the versions on disk, and knows nothing of their directories.
    let data = tempfile::tempdir().unwrap();
    std::fs::rename(old.data().join("packages"), data.path().join("packages")).unwrap();
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    let mut server = Server::start(Options {
        problems: vec![dir.path().to_owned()],
        data: Some(data.path().to_owned()),
        ..Options::default()
    });
    restart(&mut server);
    assert_eq!(answers(server.url()), ["secret 2"]);
    write(dir.path(), "sum/data/secret/01.ans", "41\n");
    restart(&mut server);
    assert_eq!(answers(server.url())[1], "secret 41");
}

#[test]
fn json_problem_ignores_case_and_scales_its_limits_also_after_an_edit() {
    let server = start();
    let send = |line: &str, body| {
        let response = Caller::default().send(server.url(), line, &body);
        assert!(response.status < 300, "{response:?}");
    };
    let judged = || {
        let submission = json!({"problem": "p", "language": "bash", "source": "echo Yes"});
        crate::submissions::answers::judged(&server, &submission)
    };
    let problem = json!({"id": "p", "timeLimitMs": 2000, "ignoreCase": true,
        "languageFactors": {"bash": {"time": 3}}, "testcases": [{"input": "", "output": "YES"}]});
    send("POST /api/v1/problems", problem);
    send("PATCH /api/v1/problems/p", json!({"comparison": "lines"}));
    let view = judged();
    assert_eq!(view["verdict"], "AC");
    assert_eq!(view["timeLimitMs"], 6000.0, "{view}");
    send("PATCH /api/v1/problems/p", json!({"ignoreCase": false}));
    assert_eq!(judged()["verdict"], "WA");
}
