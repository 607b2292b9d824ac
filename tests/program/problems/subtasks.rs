//! Packages with `scoring.yaml` and with limits per testcase, in real sandboxes.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::formats::gavel;
use crate::common::http::post_bytes;
use crate::common::packages::zipped;
use crate::common::waiting::until;
use crate::contests::ContestFixture;

const PROBLEM: &str = "problem_format_version: 2025-09-gavel.1\nname: Parts\ntype: scoring
limits: {time_limit: 5, memory: 256}\n";
const SCORING: &str = "order: [secret/1, sample]
subtasks:
- {name: small, points: 20, testcases: [sample, secret/1]}
- {name: each, points: 10, aggregation: sum, testcases: secret}
- {name: large, points: 70, testcases: [secret/1, secret/3], requires: last}
- {name: last, points: 0, testcases: secret/3}\n";
/// Takes the output as the fraction that the testcase earns.
const CHECKER: &str = "#!/bin/sh\nread x\ncase $x in '' | 0 | *[!0-9.]*) exit 43 ;; esac
echo $x > $3/score_multiplier.txt\nexit 42\n";

fn write(root: &Path, path: &str, text: &str) {
    fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
    fs::write(root.join(path), text).unwrap();
}

/// The input of each testcase is its number, and its answer is 1.
fn package(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::Builder::new().prefix("parts").tempdir().unwrap();
    write(dir.path(), "problem.yaml", PROBLEM);
    for number in 0..4 {
        let group = if number == 0 { "sample" } else { "secret" };
        let stem = format!("data/{group}/{number}");
        write(dir.path(), &format!("{stem}.in"), &format!("{number}\n"));
        write(dir.path(), &format!("{stem}.ans"), "1\n");
    }
    for (path, text) in files {
        write(dir.path(), path, text);
    }
    dir
}

fn scored_package() -> TempDir {
    package(&[
        ("scoring.yaml", SCORING),
        ("output_validator/check.sh", CHECKER),
    ])
}

/// Returns a program that earns these fractions on the four testcases.
fn earning(fractions: &str) -> String {
    format!("read n; all=({fractions}); echo ${{all[n]}}\n")
}

fn column(list: &Value, field: &str) -> Value {
    let rows = list.as_array().unwrap().iter();
    rows.map(|it| it[field].clone()).collect()
}

fn upload(fixture: &ContestFixture, root: &Path, status: u16) {
    let headers = [("authorization", &*fixture.organiser.0[0].1)];
    let path = "/api/v1/problems?id=sum";
    let zip = zipped(root, "");
    let response = post_bytes(fixture.url(), path, &zip, "application/zip", &headers);
    assert_eq!(response.status, status, "{}", response.json());
}

#[test]
fn points_that_cannot_scale_a_problem_are_an_error_of_the_contest() {
    let fixture = ContestFixture::open();
    let checker = "#!/bin/sh\nread x\n[ \"$x\" = 1 ] || exit 43\necho 5 > $3/score.txt\nexit 42\n";
    let unbounded = package(&[
        ("data/secret/test_group.yaml", "max_score: unbounded\n"),
        ("output_validator/check.sh", checker),
    ]);
    upload(&fixture, unbounded.path(), 201);
    fixture.create(&json!({"scoring": "ioi", "problems": [{"id": "sum", "points": 10}]}));
    let check = fixture.get(&fixture.organiser, "contests/final/check");
    let mut findings = check["findings"].as_array().unwrap().iter();
    let ignored = findings.find(|it| it["code"] == "points_ignored");
    assert_eq!(ignored.unwrap()["severity"], "error", "{check}");
}

#[test]
fn shared_testcases_count_in_views_scoreboards_and_rejudgings() {
    let fixture = ContestFixture::open();
    let dir = scored_package();
    upload(&fixture, dir.path(), 201);
    fixture.create(&json!({"scoring": "ioi"}));
    let first = fixture.judged(&fixture.otters, "otters", &earning("1 1 0.3 0.5"));
    fixture.judged(&fixture.otters, "otters", &earning("0 0.5 0 1"));
    let view = |who| fixture.get(who, &format!("submissions/{first}"));
    let own = view(&fixture.otters);
    let staff = view(&fixture.organiser);
    assert_eq!(
        own["subtaskScores"],
        json!([20.0, 6.0, 0.0, 0.0]),
        "{staff}"
    );
    assert_eq!(
        column(&own["subtasks"], "name"),
        json!(["1", "2", "3", "4"])
    );
    assert_eq!(column(&own["runs"], "testcase"), json!(["sample/0"]));
    assert_eq!(
        staff["subtasks"][1],
        json!({"name": "each", "score": 6.0, "maxScore": 10.0,
            "message": "an output earned only a part of its points"})
    );
    assert_eq!(
        staff["subtasks"][2]["message"],
        "a subtask that it requires did not pass"
    );
    assert_eq!(staff["runs"][2]["message"], "partially correct");
    let partial = column(&staff["runs"], "partial");
    assert_eq!(partial, json!([null, null, true, true]));
    assert_eq!(own["message"], "partial score: 26 / 100");
    assert!(!own["subtasks"].to_string().contains("message"));
    let order = json!(["secret/1", "sample/0", "secret/2", "secret/3"]);
    assert_eq!(column(&staff["runs"], "testcase"), order);
    let total =
        || fixture.get(&fixture.guest, "contests/final/scoreboard")["rows"][0]["score"].take();
    assert_eq!(total(), 20.0 + 6.0 + 35.0);

    // The first submission's half of `last` now opens `large`.
    let changed = SCORING.replace("70", "80") + "pass: accepted";
    write(dir.path(), "scoring.yaml", &changed);
    upload(&fixture, dir.path(), 201);
    check_edits(&fixture);
    assert_eq!(view(&fixture.otters)["subtasks"], own["subtasks"]);
    let made = fixture.ok(
        &fixture.organiser,
        "POST rejudgings",
        &json!({"contest": "final"}),
    );
    let path = format!("rejudgings/{}", made["id"].as_str().unwrap());
    until("it is ready", || {
        fixture.get(&fixture.judge, &path)["status"] == "ready"
    });
    fixture.ok(&fixture.judge, &format!("POST {path}/apply"), &Value::Null);
    assert_eq!(
        view(&fixture.otters)["subtaskScores"],
        json!([20.0, 6.0, 40.0, 0.0])
    );
    assert_eq!(total(), 66.0);

    write(
        dir.path(),
        "data/secret/1.yaml",
        "limits: {time_limit: 9999}",
    );
    upload(&fixture, dir.path(), 422);
}

#[test]
fn only_the_full_score_solves_under_icpc_rules() {
    let fixture = ContestFixture::open();
    let dir = scored_package();
    upload(&fixture, dir.path(), 201);
    fixture.create(&json!({"scoring": "icpc"}));
    let get = |path: &str| fixture.get(&fixture.newts, &format!("contests/final/{path}"));
    for (fractions, is_solved) in [("1 1 0.5 1", false), ("1 1 1 1", true)] {
        fixture.judged(&fixture.otters, "otters", &earning(fractions));
        let board = get("scoreboard");
        let mut rows = board["rows"].as_array().unwrap().iter();
        let row = rows.find(|it| it["problems"][0]["numPenalised"] == 1);
        assert_eq!(row.unwrap()["problems"][0]["solved"], is_solved);
    }
    assert_eq!(get("problems")["problems"][0]["maxScore"], 100.0);

    // A judgement is measured against the version with which it was judged.
    write(dir.path(), "scoring.yaml", &SCORING.replace("70", "80"));
    upload(&fixture, dir.path(), 201);
    let line = "GET /api/contests/final/judgements";
    let judgements = fixture
        .organiser
        .send(fixture.url(), line, &Value::Null)
        .json();
    assert_eq!(
        column(&judgements, "judgement_type_id"),
        json!(["WA", "AC"])
    );
}

fn check_edits(fixture: &ContestFixture) {
    let who = &fixture.organiser;
    let testcase = json!({"input": "1\n", "output": "2\n"});
    for (line, body) in [
        ("POST problems/sum/testcases", &testcase),
        ("DELETE problems/sum/testcases/1", &Value::Null),
        ("PATCH problems/sum", &json!({"testcases": [testcase]})),
        ("PATCH problems/sum", &json!({"groups": []})),
    ] {
        let refusal = fixture.send(who, line, body).json().to_string();
        assert!(refusal.contains("scoring.yaml defines"), "{refusal}");
    }
    fixture.ok(who, "PATCH problems/sum/testcases/1", &testcase);
    fixture.ok(who, "PATCH problems/sum", &json!({"timeLimitMs": 3000}));
    let large = json!({
        "name": "large", "points": 80.0, "aggregation": "min",
        "testcases": [1, 4], "requires": ["last"],
    });
    assert_eq!(
        fixture.get(who, "problems/sum/definition")["subtasks"][2],
        large
    );
}

#[test]
fn verify_checks_the_expectations_of_subtasks() {
    let cases = [
        ("1 1 1 1", "score: full", true),
        ("1 0.5 1 1", "score: full", false),
        ("1 0.5 1 1", "score: partial, required: [WA]", true),
        ("1 0.5 1 1", "subtasks/large: {score: 35}", true),
        ("1 0.5 1 1", "subtasks/small: {score: 35}", false),
        ("0 1 1 1", "subtasks/small: {score: partial}", false),
        ("0 1 1 1", "subtasks/large: {permitted: [AC]}", true),
        ("1 0 1 1", "subtasks/large: {permitted: [AC]}", false),
        // The sample is skipped at first, because its subtask has failed already.
        ("0 0 1 1", "sample: {permitted: [AC]}", false),
    ];
    let dir = scored_package();
    let mut expectations = String::new();
    for (number, (fractions, expected, _)) in cases.iter().enumerate() {
        write(
            dir.path(),
            &format!("submissions/other/{number}.sh"),
            &earning(fractions),
        );
        expectations += &format!("other/{number}.sh: {{{expected}}}\n");
    }
    write(dir.path(), "submissions/submissions.yaml", &expectations);
    let (_, lines, output) = gavel("verify", dir.path(), &[]);
    for (number, (.., is_met)) in cases.iter().enumerate() {
        let name = format!("other/{number}.sh");
        let line = lines
            .iter()
            .find(|it| it["submission"] == name)
            .expect(&output);
        assert!(line["verdict"] == "AC" && line["ok"] == *is_met, "{line}");
    }
}

#[test]
fn each_testcase_runs_under_its_own_limits() {
    const PYTHON: &str = "import time\nn = int(input())\ndata = b'x' * (80 << 20) * (n > 1)
while n < 2 and time.process_time() < 0.4: pass\nprint(1)";
    const HEAP: &str = "process.exit(require('v8').getHeapStatistics().heap_size_limit >> 24)";
    let factors = "language_factors: {python3: {time: 2, memory: 0.5}}";
    let dir = package(&[
        (
            "problem.yaml",
            &format!("{PROBLEM}fork_server: true\n{factors}"),
        ),
        ("data/secret/1.yaml", "limits: {time_limit: 0.1}"),
        ("data/secret/2.yaml", "limits: {memory: 128}"),
        ("data/secret/3.yaml", "limits: {memory: 512, time_limit: 6}"),
        ("a.py", PYTHON),
        ("heap.js", HEAP),
    ]);
    let judge = |file| {
        let file = dir.path().join(file);
        let (_, mut lines, output) = gavel("judge", dir.path(), &[file.to_str().unwrap()]);
        lines.pop().expect(&output)
    };
    let python = judge("a.py");
    let runs = &python["runs"];
    assert_eq!(
        column(runs, "verdict"),
        json!(["AC", "TLE", "MLE", "AC"]),
        "{python}"
    );
    assert_eq!(runs[2]["message"], "used more than 64 MiB of memory");
    assert!(
        runs[1]
            .to_string()
            .contains("200ms of CPU time, 134217728 bytes")
    );
    assert_eq!(python["timeLimitMs"], 12_000.0);
    assert_eq!(python["memoryLimitBytes"], 256 << 20);
    let messages = column(&judge("heap.js")["runs"], "message");
    let heap = |at: usize| {
        messages[at]
            .as_str()?
            .rsplit(' ')
            .next()?
            .parse::<u8>()
            .ok()
    };
    assert!(
        heap(2).is_some() && heap(2) < heap(0) && heap(0) < heap(3),
        "{messages}"
    );
}
