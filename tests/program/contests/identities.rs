//! A new problem, account or contest inherits nothing through its name, and no edit takes a problem
//! from a running contest.

use serde_json::{Value, json};

use super::{ContestFixture, RIGHT, in_minutes};
use crate::common::people::{Caller, admin};
use crate::common::server::Options;
use crate::common::waiting::until;

impl ContestFixture {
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
    let mut fixture = ContestFixture::with(Options::default().with("retention.every_seconds=1"));
    let boss = fixture.organiser.clone();
    fixture.upload_sum(&boss, "sum");
    fixture.create(&json!({}));
    let old = fixture.judged(&fixture.otters, "otters", RIGHT);
    let refused = fixture.send(&boss, "DELETE problems/sum?force=true", &Value::Null);
    refused.refused(409, "problem_in_use");
    assert!(refused.text.contains("the contest final"), "{refused:?}");
    fixture.act("end");
    fixture.ok(&boss, "DELETE problems/sum?force=true", &Value::Null);
    assert_eq!(fixture.solved_by_otter(), 1);
    let next = json!({"name": "Next", "startTime": in_minutes(600)});
    let clone = fixture.ok(&boss, "POST contests/final/clone", &next);
    assert_eq!(clone["problems"], json!([]));
    assert!(clone["warnings"].to_string().contains("(sum) was deleted"));
    fixture.edit(&json!({"duration": "5h"}));
    // The operator has a problem with this name too.
    fixture
        .offer(&fixture.newts, "newts", RIGHT)
        .refused(422, "unknown_problem");

    fixture.upload_sum(&boss, "sum");
    fixture.restart();
    let edited = fixture.edit(&json!({"problems": [{"id": "sum", "label": "Z"}]}));
    assert_eq!(edited["problemIds"]["sum"], "a~sum@deleted");
    assert!(!fixture.reads(&fixture.otters, "sum") && !fixture.reads(&fixture.judge, "sum"));
    assert_eq!(fixture.standings(&fixture.judge, "")[0], "1 otters 1");
    assert_eq!(fixture.solved_by_otter(), 0);
    assert_eq!(
        fixture.get(&boss, "submissions?problem=sum")["submissions"],
        json!([])
    );
    assert_eq!(
        fixture.get(&boss, "submissions?problem=sum&contest=final")["submissions"][0]["id"],
        old
    );
    assert_eq!(
        fixture.ok(&boss, "POST rejudgings", &json!({"problem": "sum"}))["total"],
        0
    );

    let otter = boss.with("x-gavel-user", "otter");
    let new = otter.submit(fixture.url(), &json!({"source": RIGHT}));
    boss.follow(fixture.url(), &new);
    admin(&fixture.server.data(), "retention set a --practice 1s");
    until("only a tally is left", || {
        !fixture.finds(&boss, &format!("submissions/{new}"))
    });
    assert_eq!(fixture.solved_by_otter(), 1);
    fixture.ok(&boss, "DELETE problems/sum?force=true", &Value::Null);
    fixture.upload_sum(&boss, "sum");
    assert_eq!(fixture.solved_by_otter(), 0);
}

#[test]
fn reusing_a_deleted_account_or_contest_name_inherits_no_data() {
    let mut fixture = ContestFixture::open();
    let boss = fixture.organiser.clone();
    let data = fixture.server.data();
    fixture.create(&json!({"startTime": in_minutes(60), "name": "Forgotten"}));
    fixture.ok(&boss, "DELETE contests/final", &Value::Null);
    assert_eq!(fixture.create(&json!({}))["id"], "final");
    assert_eq!(
        fixture.get(&fixture.judge, "contests/final")["role"],
        "spectator"
    );
    assert_eq!(
        fixture.get(&boss, "contests/final/audit")["entries"]
            .as_array()
            .unwrap()
            .len(),
        1
    );

    let id = fixture.judged(&fixture.otters, "otters", RIGHT);
    let path = format!("submissions/{id}");
    fixture.act("end");
    fixture.ok(&boss, "DELETE contests/final", &Value::Null);
    assert!(fixture.finds(&fixture.otters, &path));
    admin(&data, "user remove a/otter");
    let namesake = Caller::of(&admin(&data, "user add a/otter --team otters"));
    assert!(!fixture.finds(&namesake, &path) && fixture.finds(&boss, &path));
    assert_eq!(fixture.solved_by_otter(), 0);
    let own = namesake.submit(fixture.url(), &json!({}));
    for path in ["submissions", "users/otter/export"] {
        let text = namesake.get(fixture.url(), path).text;
        assert!(text.contains(&own) && !text.contains(&id), "{text}");
    }

    let file = format!(
        "id: final\nname: Other\nstart_time: {}\nduration: 5h\n",
        in_minutes(-60)
    );
    std::fs::write(
        fixture.file(),
        file + "problems: [{id: sum}]\nteams: [{id: otters}]",
    )
    .unwrap();
    fixture.restart();
    let list = fixture.get(&fixture.operator, "contests");
    assert_eq!(list["contests"], json!([]));
    assert!(
        list["broken"].to_string().contains("a deleted contest"),
        "{list}"
    );
}

#[test]
fn a_running_contest_keeps_the_problem_of_another_owner_until_it_ends() {
    let fixture = ContestFixture::open();
    let boss = &fixture.organiser;
    fixture.upload_sum(&fixture.operator, "shared");
    let public = json!({"visibility": "public"});
    fixture.ok(&fixture.operator, "PATCH problems/shared", &public);
    let body = json!({"name": "B", "startTime": in_minutes(-60), "duration": "5h",
        "problems": [{"id": "shared"}], "teams": [{"id": "otters"}]});
    let id = fixture.ok(boss, "POST contests", &body)["id"]
        .as_str()
        .unwrap()
        .to_owned();
    let entry = json!({"problem": "shared", "contest": id, "team": "otters"});
    let hidden = fixture.ok(
        &fixture.operator,
        "PATCH problems/shared",
        &json!({"visibility": "private"}),
    );
    assert!(
        hidden["warnings"].to_string().contains("until they end: 1"),
        "{hidden}"
    );
    let planned = json!({"tenant": "operator", "startTime": in_minutes(6000), "problems": [{"id": "shared"}]});
    assert!(
        fixture.create(&planned)["warnings"]
            .to_string()
            .contains(&id)
    );
    for who in [boss, &fixture.otters] {
        who.submit(fixture.url(), &entry);
        who.offer(fixture.url(), &json!({"problem": "shared"}))
            .refused(403, "forbidden");
    }
    assert!(!fixture.reads(&fixture.newts, "shared"));

    // Neither a second contest nor a later end prolongs the loan.
    fixture
        .send(boss, "POST contests", &body)
        .refused(422, "unknown_problem");
    fixture.ok(boss, &format!("POST contests/{id}/end"), &Value::Null);
    assert!(
        fixture
            .get(&fixture.operator, "contests/final/check")
            .to_string()
            .contains("not always private")
    );
    fixture.ok(
        boss,
        &format!("PATCH contests/{id}"),
        &json!({"duration": "5h"}),
    );
    assert!(!fixture.reads(boss, "shared") && !fixture.reads(&fixture.otters, "shared"));
}
