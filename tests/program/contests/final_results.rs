//! Results need no package, follow the contest's points, and stay as they were finalised.

use serde_json::{Value, json};

use super::{ContestFixture, RIGHT, in_minutes};
use crate::common::people::gavel;
use crate::common::waiting::until;

impl ContestFixture {
    /// Creates `final` with `sum` for 20 points, and `parts`, whose 20 and 30 are scaled to 10.
    fn with_parts() -> Self {
        let fixture = Self::open();
        let problem = json!({
            "id": "parts", "timeLimitMs": 10_000,
            "groups": [{"name": "small", "points": 20}, {"name": "big", "points": 30}],
            "testcases": [
                {"input": "1 2\n", "output": "3\n", "group": "small"},
                {"input": "50 60\n", "output": "110\n", "group": "big"},
            ],
        });
        fixture.ok(&fixture.organiser, "POST problems", &problem);
        let problems = json!([{"id": "parts", "points": 10}, {"id": "sum", "points": 20}]);
        fixture.create(&json!({"scoring": "ioi", "problems": problems}));
        fixture
    }

    fn part(&self, team: &str, source: &str) -> String {
        let who = if team == "otters" {
            &self.otters
        } else {
            &self.newts
        };
        let body = json!({"contest": "final", "team": team, "problem": "parts", "source": source});
        let id = who.submit(self.url(), &body);
        self.await_verdict(&id);
        id
    }

    fn totals(&self) -> Value {
        column(
            &self.get(&self.judge, "contests/final/scoreboard")["rows"],
            "score",
        )
    }

    fn has_finding(&self, code: &str) -> bool {
        let check = self.get(&self.judge, "contests/final/check");
        check["findings"]
            .as_array()
            .unwrap()
            .iter()
            .any(|it| it["code"] == code)
    }

    /// Returns the scores of every interface.
    fn all_scores(&self) -> Value {
        let icpc = |name: &str| {
            let line = format!("GET /api/contests/final/{name}");
            self.judge.send(self.url(), &line, &Value::Null).json()
        };
        let export = |name: &str| {
            let response = self
                .judge
                .get(self.url(), &format!("contests/final/exports/{name}"));
            assert_eq!(response.status, 200, "{response:?}");
            response.text
        };
        let feed = self.dir.path().join("feed.ndjson");
        std::fs::write(&feed, export("event-feed.ndjson")).unwrap();
        let replay = gavel(&format!("scoreboard --json {}", feed.display())).output();
        let replay: Value = serde_json::from_slice(&replay.unwrap().stdout).unwrap();
        let replay = column(&replay["rows"], "score");
        json!({
            "rows": self.get(&self.judge, "contests/final/scoreboard")["rows"],
            "full": column(&self.get(&self.judge, "contests/final/problems")["problems"], "maxScore"),
            "icpcFull": column(&icpc("problems"), "max_score"),
            "judgements": column(&icpc("judgements"), "score"),
            // This form has no logins, which an erasure removes.
            "csv": export("results.csv?frozen=true"),
            "replay": column(&replay, "score"),
        })
    }
}

fn column(rows: &Value, name: &str) -> Value {
    rows.as_array()
        .unwrap()
        .iter()
        .map(|it| it[name].clone())
        .collect()
}

#[test]
fn scaled_scores_outlive_their_version_their_problem_and_their_submissions() {
    let mut fixture = ContestFixture::with_parts();
    let first = fixture.part("otters", "echo 3");
    fixture.part("otters", "echo 110");
    let partial = fixture.part("newts", "echo 110");
    let plain = fixture.judged(&fixture.newts, "newts", RIGHT);
    assert_eq!(fixture.totals(), json!([26.0, 10.0]));
    for (id, score, status) in [(&partial, 51, 400), (&plain, 21, 400), (&plain, 20, 201)] {
        let body = json!({"type": "override", "submission": id, "verdict": "AC", "score": score, "reason": "appeal"});
        assert_eq!(
            fixture.send(&fixture.judge, "POST decisions", &body).status,
            status
        );
    }
    fixture.edit(&json!({"problems": [{"id": "parts", "points": 10}, {"id": "sum", "points": 2}]}));
    fixture.act("end");
    assert!(fixture.act("finalise")["warnings"].is_null());
    let before = fixture.all_scores();
    assert_eq!(fixture.totals(), json!([10.0, 8.0]));
    assert_eq!(before["judgements"], json!([4.0, 6.0, 6.0, 2.0]));
    assert_eq!(before["replay"], json!([10.0, 8.0]));
    assert_eq!(
        [&before["full"], &before["icpcFull"]],
        [&json!([10.0, 2.0]); 2]
    );

    let old =
        fixture.get(&fixture.organiser, "problems/parts/versions")["versions"][0]["hash"].take();
    let other =
        json!({"id": "parts", "timeLimitMs": 1000, "testcases": [{"input": "", "output": "1"}]});
    fixture.ok(&fixture.organiser, "POST problems", &other);
    let rejudging = fixture.ok(
        &fixture.organiser,
        "POST rejudgings",
        &json!({"problem": "parts"}),
    );
    assert_eq!([&rejudging["total"], &rejudging["skipped"]], [0, 3]);
    let line = format!("DELETE problems/parts/versions/{}", old.as_str().unwrap());
    fixture.ok(&fixture.organiser, &line, &Value::Null);
    fixture.restart();
    assert_eq!(fixture.all_scores(), before);
    assert_eq!(
        fixture.get(&fixture.organiser, "users/otter/progress")["solved"],
        1
    );
    let shown = fixture.get(&fixture.judge, &format!("submissions/{first}"));
    assert_eq!(shown["subtaskScores"], json!([20.0, 0.0]));

    fixture.ok(
        &fixture.organiser,
        "DELETE problems/parts?force=true",
        &Value::Null,
    );
    for user in ["otter", "newt"] {
        fixture.ok(
            &fixture.organiser,
            &format!("POST users/{user}/erase"),
            &Value::Null,
        );
    }
    until("only the results are left", || {
        let all = fixture.judge.send(
            fixture.url(),
            "GET /api/contests/final/submissions",
            &Value::Null,
        );
        column(&all.json(), "language_id") == Value::from(vec!["unknown"; 4])
    });
    fixture.restart();
    assert_eq!(fixture.all_scores(), before);
    assert!(!fixture.has_finding("scores_estimated"));
}

#[test]
fn outdated_verdicts_are_reported_until_they_are_rejudged() {
    let fixture = ContestFixture::with_parts();
    fixture.part("otters", "echo 4");
    let warns = |view: Value| {
        view["warnings"]
            .to_string()
            .contains("--contest final --problem parts")
    };
    let groups = || fixture.get(&fixture.organiser, "problems/parts/outdated")["groups"].take();
    for (path, body, is_outdated) in [
        ("", json!({"name": "Renamed", "statement": "Add."}), false),
        ("", json!({"timeLimitMs": 9000}), true),
        ("", json!({"timeLimitMs": 10_000}), false),
        ("/testcases/1", json!({"output": "4\n"}), true),
    ] {
        let edited = fixture.ok(
            &fixture.organiser,
            &format!("PATCH problems/parts{path}"),
            &body,
        );
        let told = [
            warns(edited),
            fixture.has_finding("outdated_verdicts"),
            groups() != json!([]),
        ];
        assert_eq!(told, [is_outdated; 3], "{body}");
    }
    fixture.act("end");
    assert!(warns(fixture.act("finalise")));
    assert_eq!(groups(), json!([]));
    fixture.act("reopen");
    let rejudging = fixture.ok(&fixture.judge, "POST rejudgings", &groups()[0]["rejudging"]);
    let path = format!("rejudgings/{}", rejudging["id"].as_str().unwrap());
    until("it is ready", || {
        fixture.get(&fixture.judge, &path)["status"] == "ready"
    });
    fixture.ok(&fixture.judge, &format!("POST {path}/apply"), &Value::Null);
    assert_eq!(fixture.totals(), json!([4.0, 0.0]));
    assert!(!fixture.has_finding("outdated_verdicts") && !warns(fixture.act("finalise")));
}

#[test]
fn an_edited_contest_file_waits_until_final_results_are_reopened() {
    let mut fixture = ContestFixture::open();
    let start = in_minutes(-60);
    let restart_with = |fixture: &mut ContestFixture, problems: &str| {
        let text = format!(
            "id: final\ntenant: a\nstart_time: {start}\nduration: 5h\nscoring: ioi\n\
             problems: [{problems}]\nteams: [{{id: otters}}]\n"
        );
        std::fs::write(fixture.file(), text).unwrap();
        fixture.restart();
    };
    restart_with(&mut fixture, "{id: sum}");
    fixture.judged(&fixture.otters, "otters", RIGHT);
    fixture.act("end");
    fixture.act("finalise");
    restart_with(&mut fixture, "{id: sum, points: 7}, {id: spare}");
    assert_eq!(fixture.totals(), json!([100.0]));
    assert!(fixture.has_finding("file_not_applied") && !fixture.reads(&fixture.otters, "spare"));
    fixture.act("reopen");
    assert_eq!(fixture.totals(), json!([7.0]));
}
