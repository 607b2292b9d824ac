//! Results need no package, follow the contest's points, and stay as they were finalised.

use serde_json::{Value, json};

use super::{Arena, RIGHT, in_minutes};
use crate::common::people::gavel;
use crate::common::waiting::until;

impl Arena {
    /// Creates `final` with `sum` for 20 points, and `parts`, whose 20 and 30 are scaled to 10.
    fn with_parts() -> Self {
        let arena = Self::open();
        let problem = json!({
            "id": "parts", "timeLimitMs": 10_000,
            "groups": [{"name": "small", "points": 20}, {"name": "big", "points": 30}],
            "testcases": [
                {"input": "1 2\n", "output": "3\n", "group": "small"},
                {"input": "50 60\n", "output": "110\n", "group": "big"},
            ],
        });
        arena.ok(&arena.organiser, "POST problems", &problem);
        let problems = json!([{"id": "parts", "points": 10}, {"id": "sum", "points": 20}]);
        arena.create(&json!({"scoring": "ioi", "problems": problems}));
        arena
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
    let mut arena = Arena::with_parts();
    let first = arena.part("otters", "echo 3");
    arena.part("otters", "echo 110");
    let partial = arena.part("newts", "echo 110");
    let plain = arena.judged(&arena.newts, "newts", RIGHT);
    assert_eq!(arena.totals(), json!([26.0, 10.0]));
    for (id, score, status) in [(&partial, 51, 400), (&plain, 21, 400), (&plain, 20, 201)] {
        let body = json!({"type": "override", "submission": id, "verdict": "AC", "score": score, "reason": "appeal"});
        assert_eq!(
            arena.send(&arena.judge, "POST decisions", &body).status,
            status
        );
    }
    arena.edit(&json!({"problems": [{"id": "parts", "points": 10}, {"id": "sum", "points": 2}]}));
    arena.act("end");
    assert!(arena.act("finalise")["warnings"].is_null());
    let before = arena.all_scores();
    assert_eq!(arena.totals(), json!([10.0, 8.0]));
    assert_eq!(before["judgements"], json!([4.0, 6.0, 6.0, 2.0]));
    assert_eq!(before["replay"], json!([10.0, 8.0]));
    assert_eq!(
        [&before["full"], &before["icpcFull"]],
        [&json!([10.0, 2.0]); 2]
    );

    let old = arena.get(&arena.organiser, "problems/parts/versions")["versions"][0]["hash"].take();
    let other =
        json!({"id": "parts", "timeLimitMs": 1000, "testcases": [{"input": "", "output": "1"}]});
    arena.ok(&arena.organiser, "POST problems", &other);
    let rejudging = arena.ok(
        &arena.organiser,
        "POST rejudgings",
        &json!({"problem": "parts"}),
    );
    assert_eq!([&rejudging["total"], &rejudging["skipped"]], [0, 3]);
    let line = format!("DELETE problems/parts/versions/{}", old.as_str().unwrap());
    arena.ok(&arena.organiser, &line, &Value::Null);
    arena.restart();
    assert_eq!(arena.all_scores(), before);
    assert_eq!(
        arena.get(&arena.organiser, "users/otter/progress")["solved"],
        1
    );
    let shown = arena.get(&arena.judge, &format!("submissions/{first}"));
    assert_eq!(shown["subtaskScores"], json!([20.0, 0.0]));

    arena.ok(
        &arena.organiser,
        "DELETE problems/parts?force=true",
        &Value::Null,
    );
    for user in ["otter", "newt"] {
        arena.ok(
            &arena.organiser,
            &format!("POST users/{user}/erase"),
            &Value::Null,
        );
    }
    until("only the results are left", || {
        let all = arena.judge.send(
            arena.url(),
            "GET /api/contests/final/submissions",
            &Value::Null,
        );
        column(&all.json(), "language_id") == Value::from(vec!["unknown"; 4])
    });
    arena.restart();
    assert_eq!(arena.all_scores(), before);
    assert!(!arena.has_finding("scores_estimated"));
}

#[test]
fn outdated_verdicts_are_reported_until_they_are_rejudged() {
    let arena = Arena::with_parts();
    arena.part("otters", "echo 4");
    let warns = |view: Value| {
        view["warnings"]
            .to_string()
            .contains("--contest final --problem parts")
    };
    let groups = || arena.get(&arena.organiser, "problems/parts/outdated")["groups"].take();
    for (path, body, is_outdated) in [
        ("", json!({"name": "Renamed", "statement": "Add."}), false),
        ("", json!({"timeLimitMs": 9000}), true),
        ("", json!({"timeLimitMs": 10_000}), false),
        ("/testcases/1", json!({"output": "4\n"}), true),
    ] {
        let edited = arena.ok(
            &arena.organiser,
            &format!("PATCH problems/parts{path}"),
            &body,
        );
        let told = [
            warns(edited),
            arena.has_finding("outdated_verdicts"),
            groups() != json!([]),
        ];
        assert_eq!(told, [is_outdated; 3], "{body}");
    }
    arena.act("end");
    assert!(warns(arena.act("finalise")));
    assert_eq!(groups(), json!([]));
    arena.act("reopen");
    let rejudging = arena.ok(&arena.judge, "POST rejudgings", &groups()[0]["rejudging"]);
    let path = format!("rejudgings/{}", rejudging["id"].as_str().unwrap());
    until("it is ready", || {
        arena.get(&arena.judge, &path)["status"] == "ready"
    });
    arena.ok(&arena.judge, &format!("POST {path}/apply"), &Value::Null);
    assert_eq!(arena.totals(), json!([4.0, 0.0]));
    assert!(!arena.has_finding("outdated_verdicts") && !warns(arena.act("finalise")));
}

#[test]
fn an_edited_contest_file_waits_until_final_results_are_reopened() {
    let mut arena = Arena::open();
    let start = in_minutes(-60);
    let restart_with = |arena: &mut Arena, problems: &str| {
        let text = format!(
            "id: final\ntenant: a\nstart_time: {start}\nduration: 5h\nscoring: ioi\n\
             problems: [{problems}]\nteams: [{{id: otters}}]\n"
        );
        std::fs::write(arena.file(), text).unwrap();
        arena.restart();
    };
    restart_with(&mut arena, "{id: sum}");
    arena.judged(&arena.otters, "otters", RIGHT);
    arena.act("end");
    arena.act("finalise");
    restart_with(&mut arena, "{id: sum, points: 7}, {id: spare}");
    assert_eq!(arena.totals(), json!([100.0]));
    assert!(arena.has_finding("file_not_applied") && !arena.reads(&arena.otters, "spare"));
    arena.act("reopen");
    assert_eq!(arena.totals(), json!([7.0]));
}
