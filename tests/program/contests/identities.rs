//! A new problem, account or contest inherits nothing through its name, and no edit takes a problem
//! from a running contest.

use serde_json::{Value, json};

use super::{Arena, RIGHT, in_minutes};
use crate::common::people::{Caller, admin};
use crate::common::server::Options;
use crate::common::waiting::until;

impl Arena {
    fn upload_sum(&self, who: &Caller, id: &str) {
        let testcases = json!([{"input": "1 2", "output": "3"}]);
        self.ok(
            who,
            "POST problems",
            &json!({"id": id, "timeLimitMs": 5000, "testcases": testcases}),
        );
    }

    fn solved_by_otter(&self) -> Value {
        self.get(&self.organiser, "users/otter/progress")["solved"].take()
    }

    fn finds(&self, who: &Caller, path: &str) -> bool {
        let status = who.get(self.url(), path).status;
        assert!([200, 403, 404].contains(&status), "{status}");
        status == 200
    }
}

#[test]
fn a_new_problem_has_no_contests_and_no_submissions() {
    let mut arena = Arena::with(Options::default().with("retention.every_seconds=1"));
    let boss = arena.organiser.clone();
    arena.upload_sum(&boss, "sum");
    arena.create(&json!({}));
    let old = arena.judged(&arena.otters, "otters", RIGHT);
    arena.ok(&boss, "DELETE problems/sum?force=true", &Value::Null);
    assert_eq!(arena.solved_by_otter(), 1);
    // The operator has a problem with this name too.
    arena
        .offer(&arena.newts, "newts", RIGHT)
        .refused(422, "unknown_problem");

    arena.upload_sum(&boss, "sum");
    arena.restart();
    let edited = arena.edit(&json!({"problems": [{"id": "sum", "label": "Z"}]}));
    assert_eq!(edited["problemIds"]["sum"], "a~sum@deleted");
    assert!(!arena.reads(&arena.otters, "sum") && !arena.reads(&arena.judge, "sum"));
    assert_eq!(arena.standings(&arena.judge, "")[0], "1 otters 1");
    assert_eq!(arena.solved_by_otter(), 0);
    assert_eq!(
        arena.get(&boss, "submissions?problem=sum")["submissions"],
        json!([])
    );
    assert_eq!(
        arena.get(&boss, "submissions?problem=sum&contest=final")["submissions"][0]["id"],
        old
    );
    assert_eq!(
        arena.ok(&boss, "POST rejudgings", &json!({"problem": "sum"}))["total"],
        0
    );

    let otter = boss.with("x-gavel-user", "otter");
    let new = otter.submit(arena.url(), &json!({"source": RIGHT}));
    boss.follow(arena.url(), &new);
    admin(&arena.server.data(), "retention set a --practice 1s");
    until("only a tally is left", || {
        !arena.finds(&boss, &format!("submissions/{new}"))
    });
    assert_eq!(arena.solved_by_otter(), 1);
    arena.ok(&boss, "DELETE problems/sum?force=true", &Value::Null);
    arena.upload_sum(&boss, "sum");
    assert_eq!(arena.solved_by_otter(), 0);
}

#[test]
fn a_new_account_team_or_contest_reads_nothing_of_its_namesake() {
    let mut arena = Arena::open();
    let boss = arena.organiser.clone();
    let data = arena.server.data();
    arena.create(&json!({"startTime": in_minutes(60), "name": "Forgotten"}));
    arena.ok(&boss, "DELETE contests/final", &Value::Null);
    assert_eq!(arena.create(&json!({}))["id"], "final");
    assert_eq!(
        arena.get(&arena.judge, "contests/final")["role"],
        "spectator"
    );
    assert_eq!(
        arena.get(&boss, "contests/final/audit")["entries"]
            .as_array()
            .unwrap()
            .len(),
        1
    );

    let id = arena.judged(&arena.otters, "otters", RIGHT);
    let path = format!("submissions/{id}");
    arena.act("end");
    arena.ok(&boss, "DELETE contests/final", &Value::Null);
    assert!(arena.finds(&arena.otters, &path));
    admin(&data, "user remove a/otter");
    let namesake = Caller::of(&admin(&data, "user add a/otter --team otters"));
    assert!(!arena.finds(&namesake, &path) && arena.finds(&boss, &path));
    assert_eq!(arena.solved_by_otter(), 0);
    let own = namesake.submit(arena.url(), &json!({}));
    for path in ["submissions", "users/otter/export"] {
        let text = namesake.get(arena.url(), path).text;
        assert!(text.contains(&own) && !text.contains(&id), "{text}");
    }

    let file = format!(
        "id: final\nname: Other\nstart_time: {}\nduration: 5h\n",
        in_minutes(-60)
    );
    std::fs::write(
        arena.file(),
        file + "problems: [{id: sum}]\nteams: [{id: otters}]",
    )
    .unwrap();
    arena.restart();
    let list = arena.get(&arena.operator, "contests");
    assert_eq!(list["contests"], json!([]));
    assert!(
        list["broken"].to_string().contains("a deleted contest"),
        "{list}"
    );
}

#[test]
fn a_running_contest_keeps_the_problem_of_another_owner_until_it_ends() {
    let arena = Arena::open();
    let boss = &arena.organiser;
    arena.upload_sum(&arena.operator, "shared");
    let body = json!({"name": "B", "startTime": in_minutes(-60), "duration": "5h",
        "problems": [{"id": "shared"}], "teams": [{"id": "otters"}]});
    let id = arena.ok(boss, "POST contests", &body)["id"]
        .as_str()
        .unwrap()
        .to_owned();
    let entry = json!({"problem": "shared", "contest": id, "team": "otters"});
    let hidden = arena.ok(
        &arena.operator,
        "PATCH problems/shared",
        &json!({"visibility": "private"}),
    );
    assert!(
        hidden["warnings"].to_string().contains("until they end: 1"),
        "{hidden}"
    );
    let planned = json!({"tenant": "operator", "startTime": in_minutes(6000), "problems": [{"id": "shared"}]});
    assert!(arena.create(&planned)["warnings"].to_string().contains(&id));
    for who in [boss, &arena.otters] {
        who.submit(arena.url(), &entry);
        who.offer(arena.url(), &json!({"problem": "shared"}))
            .refused(403, "forbidden");
    }
    assert!(!arena.reads(&arena.newts, "shared"));

    // Neither a second contest nor a later end prolongs the loan.
    arena
        .send(boss, "POST contests", &body)
        .refused(422, "unknown_problem");
    arena.ok(boss, &format!("POST contests/{id}/end"), &Value::Null);
    assert!(
        arena
            .get(&arena.operator, "contests/final/check")
            .to_string()
            .contains("not always private")
    );
    arena.ok(
        boss,
        &format!("PATCH contests/{id}"),
        &json!({"duration": "5h"}),
    );
    assert!(!arena.reads(boss, "shared") && !arena.reads(&arena.otters, "shared"));
}
