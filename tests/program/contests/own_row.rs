//! A team's own row: its true results, and nothing about other teams.

use serde_json::{Value, json};

use super::{ContestFixture, RIGHT, WRONG, in_minutes};
use crate::common::packages::Package;
use crate::common::people::Caller;

fn path(team: &str) -> String {
    format!("contests/final/teams/{team}/row")
}

/// Submits, and requests the row as soon as the verdict event arrives.
fn row_after(
    fixture: &ContestFixture,
    who: &Caller,
    team: &str,
    problem: &str,
    source: &str,
) -> Value {
    let entry = json!({"contest": "final", "team": team, "problem": problem, "source": source});
    let id = who.submit(fixture.url(), &entry);
    who.follow(fixture.url(), &id);
    fixture.get(who, &path(team))
}

#[test]
fn problem_with_objective_min_gives_full_points_under_ioi_rules() {
    let mut fixture = ContestFixture::open();
    let problems = fixture.dir.path().join("problems");
    Package::new(&problems, "tour", 64).testcase("secret/1", "1 2\n", "3\n");
    let settings = "name: Tour\ntype: scoring\ngrading: {objective: min}\nlimits: {memory: 64}\n";
    std::fs::write(problems.join("tour/problem.yaml"), settings).unwrap();
    let grading = "accept_score: 7\nrange: 0 50\n";
    std::fs::write(problems.join("tour/data/testdata.yaml"), grading).unwrap();
    fixture.restart();
    fixture.create(&json!({"scoring": "ioi", "problems": [{"id": "tour"}]}));
    fixture.act("freeze");

    let row = row_after(&fixture, &fixture.otters, "otters", "tour", RIGHT);
    let list = fixture.get(&fixture.otters, "submissions?contest=final");
    assert_eq!(list["submissions"][0]["score"], 7.0);
    assert_eq!(row["score"], 100.0);
    assert_eq!(row["problems"][0]["score"], 100.0);
    assert_eq!(row["problems"][0]["solved"], true);
    assert_eq!(
        fixture.standings(&fixture.otters, ""),
        ["1 newts 0", "1 otters 0"]
    );
}

#[test]
fn frozen_row_has_each_verdict_and_nothing_about_other_teams() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({"medals": {"gold": 1}}));
    fixture.act("freeze");
    let other_team = row_after(&fixture, &fixture.newts, "newts", "sum", WRONG);
    assert_eq!(other_team["problems"][0]["numJudged"], 1);

    row_after(&fixture, &fixture.otters, "otters", "sum", WRONG);
    let row = row_after(&fixture, &fixture.otters, "otters", "sum", RIGHT);
    let minute = row["problems"][0]["time"].as_u64().unwrap();
    let expected = json!({
        "teamId": "otters", "numSolved": 1, "totalTime": minute + 20,
        "problems": [{
            "problemId": "sum", "label": "A", "numJudged": 2, "numPenalised": 1, "numPending": 0,
            "solved": true, "time": minute, "firstToSolve": false,
        }],
    });
    assert_eq!(row, expected);
    assert_eq!(fixture.get(&fixture.newts, &path("newts")), other_team);
    for team in ["otters", "@jury", "unknown"] {
        let response = fixture.newts.get(fixture.url(), &path(team));
        response.refused(403, "forbidden");
    }
    let response = fixture.judge.get(fixture.url(), &path("unknown"));
    response.refused(404, "not_found");
}

#[test]
fn only_staff_get_cells_before_the_start() {
    let fixture = ContestFixture::open();
    fixture.create(&json!({"startTime": in_minutes(60)}));
    let row = fixture.get(&fixture.otters, &path("otters"));
    assert_eq!(row["problems"], json!([]));
    let row = row_after(&fixture, &fixture.judge, "@jury", "sum", RIGHT);
    assert_eq!(row["problems"][0]["solved"], true);
}

#[test]
fn subtask_results_follow_the_scoring_points_and_feedback_settings() {
    let fixture = ContestFixture::open();
    let groups = [("1", 20), ("2", 30), ("3", 50)];
    let problem = json!({
        "id": "echo", "timeLimitMs": 5000,
        "groups": groups.map(|(n, points)| json!({"name": format!("trap{n}"), "points": points})),
        "testcases": groups.map(|(n, _)| json!({"input": n, "output": n, "group": format!("trap{n}")})),
    });
    let send = |line: &str, body: &Value| {
        let response = fixture.organiser.send(fixture.url(), line, body);
        assert!(response.status < 300, "{}", response.json());
    };
    send("POST /api/v1/problems", &problem);
    fixture.create(&json!({"scoring": "ioi", "problems": [{"id": "echo", "points": 10}]}));
    for source in ["echo 3", "echo 0", "echo 1"] {
        row_after(&fixture, &fixture.otters, "otters", "echo", source);
    }
    let row = || fixture.get(&fixture.otters, &(path("otters") + "?problem=echo"));
    for (scoring, expected) in [
        ("ioi-best", [0.0, 0.0, 5.0]),
        ("ioi-last", [2.0, 0.0, 0.0]),
        ("ioi", [2.0, 0.0, 5.0]),
    ] {
        send("PATCH /api/v1/contests/final", &json!({"scoring": scoring}));
        let row = row();
        assert_eq!(
            [0, 1, 2].map(|at| row["subtasks"][at]["score"].clone()),
            expected,
            "{scoring}"
        );
        assert_eq!(row["score"], expected.iter().sum::<f64>());
    }
    let failed =
        || json!(["name", "maxScore", "message"].map(|it| row()["subtasks"][1][it].clone()));
    assert_eq!(failed(), json!(["2", 3.0, null]));
    send(
        "PATCH /api/v1/contests/final",
        &json!({"feedback": "testcase"}),
    );
    assert_eq!(failed(), json!(["2", 3.0, "secret/2: wrong answer"]));

    let scores_of_newts = || {
        let sheet = fixture
            .organiser
            .get(fixture.url(), "contests/final/exports/results.csv")
            .text;
        let mut rows = csv::Reader::from_reader(sheet.as_bytes())
            .into_records()
            .map(Result::unwrap);
        let row = rows.find(|it| &it[1] == "newts").unwrap();
        [6, 7].map(|at| row[at].to_owned())
    };
    assert_eq!(scores_of_newts(), ["", ""]);
    row_after(&fixture, &fixture.newts, "newts", "echo", "echo 0");
    assert_eq!(scores_of_newts(), ["0", "0"]);
}
