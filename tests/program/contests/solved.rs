//! Partial scores: exact totals, and one meaning of "solved" in progress, lists and exports.

use serde_json::{Value, json};

use super::Arena;
use super::results::{check_feed, export_command, exported, unzipped};
use crate::common::people::{Caller, admin};

/// Creates a problem whose subtasks a program passes by printing their numbers.
fn create_problem(arena: &Arena, id: &str, points: &[f64]) {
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
    arena.ok(&arena.organiser, "POST problems", &problem);
}

fn submit(arena: &Arena, who: &Caller, team: &str, problem: &str, source: &str) -> String {
    let entry = json!({"contest": "final", "team": team, "problem": problem, "source": source});
    let id = who.submit(arena.url(), &entry);
    arena.await_verdict(&id);
    id
}

fn progress(arena: &Arena, user: &str) -> Value {
    let all = arena.get(&arena.organiser, &format!("users/{user}/progress"));
    assert_eq!(all["incomplete"], false);
    json!(["solved", "bestScore", "pending"].map(|field| &all["problems"][0][field]))
}

fn listed(arena: &Arena, who: &Caller, query: &str) -> Vec<String> {
    let page = arena.get(who, &format!("submissions?contest=final&{query}"));
    let lines = page["submissions"].as_array().unwrap().iter();
    lines
        .map(|line| line["id"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn equal_totals_of_thirds_share_a_rank_also_in_a_replayed_feed() {
    let arena = Arena::open();
    for id in ["first", "second"] {
        create_problem(&arena, id, &[1.0, 2.0]);
    }
    let problems = ["first", "second"].map(|id| json!({"id": id, "points": 100}));
    let teams = ["otters", "newts", "idle"].map(|id| json!({"id": id}));
    arena.create(&json!({"scoring": "ioi-best", "problems": problems, "teams": teams}));
    submit(&arena, &arena.otters, "otters", "first", "echo 2");
    submit(&arena, &arena.newts, "newts", "first", "echo 1");
    submit(&arena, &arena.newts, "newts", "second", "echo 1");
    assert_eq!(
        arena.standings(&arena.guest, ""),
        ["1 newts 0", "1 otters 0", "3 idle 0"]
    );
    check_feed(&arena, exported(&arena, "event-feed.ndjson").as_bytes());
}

#[test]
fn subtasks_of_a_team_solve_a_problem_in_progress_once_they_are_public() {
    let arena = Arena::open();
    let teammate = Caller::of(&admin(&arena.server.data(), "user add a/pup --team otters"));
    create_problem(&arena, "parts", &[20.0, 30.0, 50.0]);
    arena.create(&json!({"scoring": "ioi", "problems": [{"id": "parts", "points": 10}]}));
    submit(&arena, &arena.otters, "otters", "parts", "echo 1");
    submit(&arena, &teammate, "otters", "parts", "echo 2");
    assert_eq!(progress(&arena, "otter"), json!([false, 50.0, 0]));

    arena.act("freeze");
    let last = submit(&arena, &teammate, "otters", "parts", "echo 3");
    assert_eq!(progress(&arena, "otter"), json!([false, 50.0, 0]));
    assert_eq!(progress(&arena, "pup"), json!([false, 50.0, 1]));
    arena.act("end");
    arena.act("thaw");
    assert_eq!(progress(&arena, "otter"), json!([true, 100.0, 0]));
    let view = arena.get(&arena.organiser, &format!("submissions/{last}"));
    let all = arena.get(&arena.otters, "users/otter/progress");
    assert_eq!(all["problems"][0]["solvedAt"], view["receivedAt"]);
    assert_eq!(view["subtasks"][1]["name"], "02-n ≤ 2");

    let correction = json!({"type": "override", "submission": last, "verdict": "AC",
        "subtasks": {"n ≤ 2": 0, "any": 40}, "reason": "Appeal"});
    arena.ok(&arena.organiser, "POST decisions", &correction);
    assert_eq!(progress(&arena, "otter"), json!([false, 90.0, 0]));
    arena.edit(&json!({"scoring": "ioi-best"}));
    assert_eq!(progress(&arena, "otter"), json!([false, 20.0, 0]));
}

#[test]
fn a_partial_score_is_not_solved_in_lists_and_in_the_sources() {
    let arena = Arena::open();
    create_problem(&arena, "parts", &[20.0, 80.0]);
    arena.create(&json!({"problems": [{"id": "parts"}]}));
    let partial = submit(&arena, &arena.otters, "otters", "parts", "echo 1");
    arena.act("freeze");
    let full = submit(&arena, &arena.otters, "otters", "parts", "cat");
    assert_eq!(
        listed(&arena, &arena.judge, "verdict=AC"),
        [&*full, &*partial]
    );
    assert_eq!(listed(&arena, &arena.judge, "solved=true"), [&*full]);
    assert_eq!(listed(&arena, &arena.judge, "solved=false"), [&*partial]);
    assert!(listed(&arena, &arena.newts, "solved=true").is_empty());
    assert_eq!(listed(&arena, &arena.newts, "solved=false"), [&*partial]);

    let export = export_command(&arena, "--tenant a --role admin", "sources.zip -o -");
    let files = unzipped(&export.stdout);
    let index = csv::Reader::from_reader(&files["submissions.csv"][..]).into_records();
    let rows = Vec::from_iter(index.map(Result::unwrap));
    for (row, name, solved) in [(&rows[0], "-partial-", "0"), (&rows[1], "-AC-", "1")] {
        assert_eq!((&row[8], &row[11]), ("AC", solved));
        assert!(row[10].contains(name) && files.keys().any(|path| path.starts_with(&row[10])));
    }
}
