//! Converting test data to plain text never breaks an accepted solution, whichever way it comes in.

use std::path::Path;

use serde_json::{Value, json};

use crate::common::imports::write;
use crate::common::packages::zipped;
use crate::common::people::{Caller, gavel};
use crate::common::server::{Options, Server};
use crate::submissions::answers::judged;

/// A last line break changes its output.
const COUNTS_BYTES: &str = "wc -c";
/// It needs LF at the end of the line.
const READS_LINE: &str = "read -r line && echo ${#line}";
const KEPT: &str = "keeps its original bytes";
const CONVERTED: &str = "converted to plain text: data/";

fn serve() -> Server {
    Server::start(Options::default().with("languages.only=bash"))
}

/// Writes a package whose input lacks the last line break.
fn package(root: &Path, solutions: &[&str]) {
    write(root, "problem.yaml", "name: T\n");
    write(root, "data/secret/1.in", "abc");
    write(root, "data/secret/1.ans", "3\n");
    for (number, source) in solutions.iter().enumerate() {
        write(root, &format!("submissions/accepted/{number}.sh"), source);
    }
}

fn archive(solutions: &[&str]) -> Vec<u8> {
    let dir = tempfile::tempdir().unwrap();
    package(dir.path(), solutions);
    zipped(dir.path(), "")
}

fn input(server: &Server, problem: &str, number: usize) -> Value {
    let path = format!("problems/{problem}/testcases/{number}");
    Caller::default().get(server.url(), &path).json()["input"].take()
}

/// Checks that a response says this about the test data, and not the opposite.
fn assert_tells(version: &Value, expected: &str) {
    let warnings = version["warnings"].to_string();
    for text in [KEPT, CONVERTED] {
        assert_eq!(warnings.contains(text), text == expected, "{version}");
    }
}

#[test]
fn package_keeps_its_bytes_only_if_an_accepted_solution_needs_them() {
    let server = serve();
    let upload = |id: &str, archive: &[u8]| {
        let path = format!("problems?id={id}");
        let response = Caller::default().post_zip(server.url(), &path, archive);
        assert!(response.status < 300, "{response:?}");
        response.json()
    };
    let gains = upload("gains", &archive(&[READS_LINE]));
    assert_tells(&gains, CONVERTED);
    assert_eq!(input(&server, "gains", 1), "abc\n");

    let mislabelled = upload("mislabelled", &archive(&["echo 3", "echo 7"]));
    assert_tells(&mislabelled, CONVERTED);
    assert!(mislabelled.to_string().contains("1.sh gets WA on secret/1"));

    let needs = archive(&["echo 3", COUNTS_BYTES]);
    let kept = upload("p", &needs);
    assert_tells(&kept, KEPT);
    assert_eq!(kept["report"]["normalisedCount"], 0);
    let body = json!({"problem": "p", "language": "bash", "source": COUNTS_BYTES});
    assert_eq!(judged(&server, &body)["verdict"], "AC");
    assert_eq!(upload("p", &needs)["changed"], false);

    let download = ureq::get(format!("{}/api/v1/problems/p/package", server.url())).call();
    let download = download.unwrap().into_body().read_to_vec().unwrap();
    let copy = upload("copy", &download);
    assert_eq!(copy["hash"], kept["hash"]);
    assert_tells(&copy, "");
}

#[test]
fn json_and_its_edits_keep_their_bytes_also_in_a_job() {
    let server = serve();
    let anyone = Caller::default();
    let mut body = json!({"id": "plain", "testcases": [{"input": "abc", "output": "3\n"}]});
    let plain = anyone.send(server.url(), "POST /api/v1/problems", &body);
    assert_tells(&plain.json(), CONVERTED);

    body["id"] = json!("p");
    let source = format!("sleep 0.2; {COUNTS_BYTES}");
    body["solutions"] = json!([{"language": "bash", "source": source}]);
    let hurried = anyone.with("prefer", "wait=0");
    let started = hurried.send(server.url(), "POST /api/v1/problems", &body);
    assert_eq!(started.status, 202, "{started:?}");
    let job = started.header("location").unwrap().replace("/api/v1/", "");
    let job = anyone.await_import(server.url(), &job, "status", "succeeded");
    assert_tells(&job["result"], KEPT);

    let edit = |line: &str, body: Value| anyone.send(server.url(), line, &body).json();
    let added = json!({"input": "ab", "output": "2\n"});
    assert_tells(&edit("POST /api/v1/problems/p/testcases", added), KEPT);
    let renamed = edit("PATCH /api/v1/problems/p", json!({"name": "New"}));
    assert_tells(&renamed, "");
    assert_eq!([1, 2].map(|at| input(&server, "p", at)), ["abc", "ab"]);
}

#[test]
fn polygon_problem_reports_its_conversion_or_keeps_its_bytes() {
    let server = Server::start(Options::default().with("languages.only=python3"));
    let xml = r#"<problem short-name="p"><judging><testset name="tests">
        <time-limit>2000</time-limit><memory-limit>134217728</memory-limit>
        <test-count>1</test-count><input-path-pattern>tests/%02d</input-path-pattern>
        <answer-path-pattern>tests/%02d.a</answer-path-pattern>
        <tests><test method="manual"/></tests></testset></judging>
        <assets><checker type="testlib"><source path="check.py" type="python.3"/></checker>
        <solutions><solution tag="main"><source path="a.py" type="python.3"/></solution>
        </solutions></assets></problem>"#;
    let checker = "import sys\nsys.exit(open(sys.argv[2]).read() != open(sys.argv[3]).read())\n";
    for (solution, told, stored) in [
        ("print(len(input()))", CONVERTED, "abc\n"),
        ("print(len(open(0).read()))", KEPT, "abc"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), "problem.xml", xml);
        write(dir.path(), "check.py", checker);
        write(dir.path(), "a.py", solution);
        write(dir.path(), "tests/01", "abc");
        write(dir.path(), "tests/01.a", "3\n");
        let archive = zipped(dir.path(), "");
        let made = Caller::default().post_zip(server.url(), "problems?id=p", &archive);
        assert_tells(&made.json(), told);
        assert_eq!(input(&server, "p", 1), stored);
    }
}

#[test]
fn contest_import_keeps_the_bytes_and_can_be_repeated() {
    let server = serve();
    let dir = tempfile::tempdir().unwrap();
    let contest = "{id: cup, name: Cup, start_time: 2099-01-01T00:00:00Z, duration: '1:00:00'}";
    write(dir.path(), "contest.yaml", contest);
    write(dir.path(), "problems.yaml", "[{id: p, label: A}]");
    package(&dir.path().join("problems/p"), &[COUNTS_BYTES]);
    let archive = zipped(dir.path(), "");
    for told in [KEPT, ""] {
        let imported = Caller::default().post_zip(server.url(), "contest-imports", &archive);
        assert!(imported.status < 300, "{imported:?}");
        assert_tells(&imported.json(), told);
        assert_eq!(input(&server, "p", 1), "abc");
    }
}

#[test]
fn commands_keep_the_bytes_and_write_nothing_beside_the_package() {
    let dir = tempfile::tempdir().unwrap();
    let cache = tempfile::tempdir().unwrap();
    package(&dir.path().join("p"), &[COUNTS_BYTES]);
    for line in ["lint p", "verify p", "judge p p/submissions/accepted/0.sh"] {
        let mut command = gavel(line);
        command.current_dir(dir.path());
        command.env("GAVEL_LANGUAGES_ONLY", "bash");
        let output = command
            .env("XDG_CACHE_HOME", cache.path())
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(output.status.success(), "{line}: {text}");
        assert!(text.contains(KEPT), "{line}: {text}");
        assert!(!text.contains(CONVERTED), "{line}: {text}");
    }
    assert_eq!(dir.path().read_dir().unwrap().count(), 1);
    assert!(!dir.path().join("p/gavel.yaml").exists());
}
