//! No score solves a problem without a full score, and ICPC rules refuse such a problem.

use std::path::Path;

use serde_json::{Value, json};

use super::ContestFixture;
use crate::common::http::Response;
use crate::common::imports::write;
use crate::common::packages::zipped;
use crate::common::people::Caller;
use crate::common::server::{Options, Server};
use crate::common::waiting::until;

const CONTEST: &str = "id: cup\nname: Cup\nstart_time: now\nduration: 1:00:00
problems: [{id: sum}]\nteams: [{id: otters, name: Otters}]\n";

/// Writes a problem whose checker gives every output 5 points.
fn write_problem(root: &Path, max_score: &str) {
    let settings = "problem_format_version: 2025-09\nname: Five\ntype: scoring
limits: {time_limit: 5, memory: 64}\n";
    let checker = "#!/bin/sh\nread x\n[ \"$x\" = 1 ] || exit 43\necho 5 > $3/score.txt\nexit 42\n";
    write(root, "problem.yaml", settings);
    write(root, "output_validator/check.sh", checker);
    write(root, "data/secret/1.in", "1\n");
    write(root, "data/secret/1.ans", "1\n");
    let group = format!("max_score: {max_score}\n");
    write(root, "data/secret/test_group.yaml", &group);
}

fn upload(fixture: &ContestFixture, max_score: &str) -> Response {
    let dir = tempfile::tempdir().unwrap();
    write_problem(dir.path(), max_score);
    let archive = zipped(dir.path(), "");
    fixture
        .organiser
        .post_zip(fixture.url(), "problems?id=sum", &archive)
}

#[track_caller]
fn check_refusal(response: &Response, status: u16) {
    assert_eq!(response.status, status, "{response:?}");
    assert!(response.text.contains("has no full score"), "{response:?}");
}

#[test]
fn unbounded_score_gives_points_but_solves_nothing() {
    let fixture = ContestFixture::open();
    assert_eq!(upload(&fixture, "unbounded").status, 201);
    let practice = fixture
        .organiser
        .submit(fixture.url(), &json!({"source": "echo 1"}));
    let verdict = fixture
        .organiser
        .follow(fixture.url(), &practice)
        .pop()
        .unwrap();
    assert_eq!(verdict["payload"]["solved"], false, "{verdict}");
    let statistics = || fixture.get(&fixture.organiser, "problems/sum/statistics");
    until("the statistics have the attempt", || {
        statistics()["attempts"] == 1
    });
    assert_eq!(statistics()["solvers"], 0);

    fixture.create(&json!({"scoring": "ioi"}));
    let id = fixture.judged(&fixture.otters, "otters", "echo 1");
    let view = fixture.get(&fixture.otters, &format!("submissions/{id}"));
    let shown = json!([view["score"], view["solved"], view["message"]]);
    assert_eq!(shown, json!([5.0, false, "score: 5"]));
    let board = fixture.get(&fixture.organiser, "contests/final/scoreboard");
    let cell = &board["rows"][0]["problems"][0];
    let shown = json!([cell["score"], cell["solved"], cell["firstToSolve"]]);
    assert_eq!(shown, json!([5.0, false, false]));
}

#[test]
fn icpc_rules_refuse_whichever_change_comes_second() {
    let fixture = ContestFixture::open();
    let send = |line, body: Value| fixture.send(&fixture.organiser, line, &body);
    assert_eq!(upload(&fixture, "unbounded").status, 201);
    let listing = json!([{"id": "sum"}]);
    let contest = json!({"name": "C", "startTime": "2090-01-01T10:00:00Z", "duration": "1h",
        "problems": listing});
    check_refusal(&send("POST contests", contest), 400);
    fixture.create(&json!({"problems": []}));
    check_refusal(
        &send("PATCH contests/final", json!({"problems": listing})),
        400,
    );
    fixture.edit(&json!({"problems": listing, "scoring": "ioi"}));
    check_refusal(
        &send("PATCH contests/final", json!({"scoring": "icpc"})),
        400,
    );

    assert_eq!(upload(&fixture, "5").status, 201);
    fixture.edit(&json!({"scoring": "icpc"}));
    check_refusal(&upload(&fixture, "unbounded"), 409);
}

#[test]
fn import_is_judged_by_the_version_that_it_brings() {
    let fixture = ContestFixture::open();
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "contest.yaml", CONTEST);
    let import = |query: &str| {
        let path = format!("contest-imports?replaceProblems=true{query}");
        fixture
            .organiser
            .post_zip(fixture.url(), &path, &zipped(dir.path(), ""))
    };
    assert_eq!(upload(&fixture, "unbounded").status, 201);
    check_refusal(&import("&dryRun=true"), 400);
    assert_eq!(upload(&fixture, "7").status, 201);
    write_problem(&dir.path().join("problems/sum"), "unbounded");
    check_refusal(&import("&dryRun=true"), 400);
    check_refusal(&import(""), 400);

    assert!(upload(&fixture, "unbounded").status < 300);
    write_problem(&dir.path().join("problems/sum"), "5");
    let imported = import("");
    assert_eq!(imported.status, 200, "{imported:?}");
}

#[test]
fn contest_file_with_such_a_problem_fails_its_check_and_takes_no_submission() {
    let dir = tempfile::tempdir().unwrap();
    write_problem(&dir.path().join("problems/sum"), "unbounded");
    write(dir.path(), "contests/cup.yaml", CONTEST);
    let server = Server::start(Options {
        problems: vec![dir.path().join("problems")],
        contests: vec![dir.path().join("contests")],
        ..Options::default()
    });
    let anyone = Caller::default();
    until("the check reports the problem", || {
        let check = anyone.get(server.url(), "contests/cup/check");
        check.text.contains("no_full_score")
    });
    let entry = json!({"contest": "cup", "team": "otters", "source": "echo 1"});
    check_refusal(&anyone.offer(server.url(), &entry), 409);
}
