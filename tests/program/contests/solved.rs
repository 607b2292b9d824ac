//! Partial scores: exact totals, and one meaning of "solved" in progress, lists and exports.

use serde_json::{Value, json};

use super::ContestFixture;
use super::results::{check_feed, export_command, exported, unzipped};
use crate::common::people::{Caller, admin};

/// Creates a problem whose subtasks a program passes by printing their numbers.
fn create_problem(fixture: &ContestFixture, id: &str, points: &[f64]) {
    let names = ["n = 1", "n ≤ 2", "any"];
    let subtasks = || (1..).zip(names).zip(points);
    let groups = subtasks().map(|((_, name), points)| json!({"name": name, "points": points}));
    let testcases = subtasks().map(|((number, name), _)| {
        json!({"input": format!("{number}\n"), "output": format!("{number}\n"), "group": name})
    });
    let problem = json!({
        "id": id, "timeLimitMs": 5000,
        "groups": Vec::from_iter(groups), "testcases": Vec::from_iter(testcases),
    });
    fixture.ok(&fixture.organiser, "POST problems", &problem);
}

fn submit(
    fixture: &ContestFixture,
    who: &Caller,
    team: &str,
    problem: &str,
    source: &str,
) -> String {
    let entry = json!({"contest": "final", "team": team, "problem": problem, "source": source});
    let id = who.submit(fixture.url(), &entry);
    fixture.await_verdict(&id);
    id
}

fn progress(fixture: &ContestFixture, user: &str) -> Value {
    let all = fixture.get(&fixture.organiser, &format!("users/{user}/progress"));
    assert_eq!(all["incomplete"], false);
    json!(["solved", "bestScore", "pending"].map(|field| &all["problems"][0][field]))
}

fn listed(fixture: &ContestFixture, who: &Caller, query: &str) -> Vec<String> {
    let page = fixture.get(who, &format!("submissions?contest=final&{query}"));
    let lines = page["submissions"].as_array().unwrap().iter();
    lines
        .map(|line| line["id"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn equal_totals_of_thirds_share_a_rank_also_in_a_replayed_feed() {
    let fixture = ContestFixture::open();
    for id in ["first", "second"] {
        create_problem(&fixture, id, &[1.0, 2.0]);
    }
    let problems = ["first", "second"].map(|id| json!({"id": id, "points": 100}));
    let teams = ["otters", "newts", "idle"].map(|id| json!({"id": id}));
    fixture.create(&json!({"scoring": "ioi-best", "problems": problems, "teams": teams}));
    submit(&fixture, &fixture.otters, "otters", "first", "echo 2");
    submit(&fixture, &fixture.newts, "newts", "first", "echo 1");
    submit(&fixture, &fixture.newts, "newts", "second", "echo 1");
    assert_eq!(
        fixture.standings(&fixture.guest, ""),
        ["1 newts 0", "1 otters 0", "3 idle 0"]
    );
    check_feed(&fixture, exported(&fixture, "event-feed.ndjson").as_bytes());
}

#[test]
fn combined_team_subtasks_count_as_solved_in_user_progress_only_after_the_thaw() {
    let fixture = ContestFixture::open();
    let teammate = Caller::of(&admin(
        &fixture.server.data(),
        "user add a/pup --team otters",
    ));
    create_problem(&fixture, "parts", &[20.0, 30.0, 50.0]);
    fixture.create(&json!({"scoring": "ioi", "problems": [{"id": "parts", "points": 10}]}));
    submit(&fixture, &fixture.otters, "otters", "parts", "echo 1");
    submit(&fixture, &teammate, "otters", "parts", "echo 2");
    assert_eq!(progress(&fixture, "otter"), json!([false, 50.0, 0]));

    fixture.act("freeze");
    let last = submit(&fixture, &teammate, "otters", "parts", "echo 3");
    assert_eq!(progress(&fixture, "otter"), json!([false, 50.0, 0]));
    assert_eq!(progress(&fixture, "pup"), json!([false, 50.0, 1]));
    fixture.act("end");
    fixture.act("thaw");
    assert_eq!(progress(&fixture, "otter"), json!([true, 100.0, 0]));
    let view = fixture.get(&fixture.organiser, &format!("submissions/{last}"));
    let all = fixture.get(&fixture.otters, "users/otter/progress");
    assert_eq!(all["problems"][0]["solvedAt"], view["receivedAt"]);
    assert_eq!(view["subtasks"][1]["name"], "02-n ≤ 2");

    let correction = json!({"type": "override", "submission": last, "verdict": "AC",
        "subtasks": {"n ≤ 2": 0, "any": 40}, "reason": "Appeal"});
    fixture.ok(&fixture.organiser, "POST decisions", &correction);
    assert_eq!(progress(&fixture, "otter"), json!([false, 90.0, 0]));
    fixture.edit(&json!({"scoring": "ioi-best"}));
    assert_eq!(progress(&fixture, "otter"), json!([false, 20.0, 0]));
}

#[test]
fn a_partial_score_is_unsolved_in_submission_lists_and_the_source_export() {
    let fixture = ContestFixture::open();
    create_problem(&fixture, "parts", &[20.0, 80.0]);
    fixture.create(&json!({"problems": [{"id": "parts"}]}));
    let partial = submit(&fixture, &fixture.otters, "otters", "parts", "echo 1");
    fixture.act("freeze");
    let full = submit(&fixture, &fixture.otters, "otters", "parts", "cat");
    assert_eq!(
        listed(&fixture, &fixture.judge, "verdict=AC"),
        [&*full, &*partial]
    );
    assert_eq!(listed(&fixture, &fixture.judge, "solved=true"), [&*full]);
    assert_eq!(
        listed(&fixture, &fixture.judge, "solved=false"),
        [&*partial]
    );
    assert!(listed(&fixture, &fixture.newts, "solved=true").is_empty());
    assert_eq!(
        listed(&fixture, &fixture.newts, "solved=false"),
        [&*partial]
    );

    let export = export_command(&fixture, "--tenant a --role admin", "sources.zip -o -");
    let files = unzipped(&export.stdout);
    let index = csv::Reader::from_reader(&files["submissions.csv"][..]).into_records();
    let rows = Vec::from_iter(index.map(Result::unwrap));
    for (row, name, solved) in [(&rows[0], "-partial-", "0"), (&rows[1], "-AC-", "1")] {
        assert_eq!((&row[8], &row[11]), ("AC", solved));
        assert!(row[10].contains(name) && files.keys().any(|path| path.starts_with(&row[10])));
    }
}
