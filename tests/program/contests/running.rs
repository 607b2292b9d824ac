//! Creating and running contests over HTTP.

use serde_json::{Value, json};

use super::{ContestFixture, RIGHT, WRONG, in_minutes};
use crate::common::people::{Caller, admin};
use crate::common::server::Options;
use crate::common::waiting::until;

#[test]
fn a_contest_runs_from_its_creation_to_final_results_without_a_restart() {
    let mut fixture = ContestFixture::open();
    let public = Caller::default();
    let none = Value::Null;
    fixture.create(&json!({"startTime": in_minutes(30), "languages": ["bash"]}));
    let mut feed = public.feed(fixture.url()).unwrap();
    feed.follow_contest("final", 0);
    let mut snapshot = || loop {
        let mut message = feed.next().unwrap();
        if message["payload"]["kind"] == "snapshot" {
            break message["payload"]["standings"].take();
        }
    };
    assert_eq!(snapshot()["problems"], json!([]));
    let early = fixture.offer(&fixture.otters, "otters", RIGHT);
    early.refused(403, "contest_not_started");
    fixture.act("start");
    assert_eq!(snapshot()["problems"][0]["id"], "sum");

    fixture.judged(&fixture.otters, "otters", RIGHT);
    let python = json!({"contest": "final", "team": "otters", "language": "python3"});
    let python = fixture.otters.offer(fixture.url(), &python);
    python.refused(422, "language_unavailable");
    fixture.act("pause");
    assert!(snapshot()["pausedAt"].is_string());
    let paused = fixture.offer(&fixture.newts, "newts", RIGHT);
    paused.refused(403, "contest_paused");
    assert_eq!(fixture.act("resume")["pauses"].as_array().unwrap().len(), 1);
    let freeze = fixture.act("freeze")["freezeTime"].take();
    fixture.judged(&fixture.newts, "newts", WRONG);
    fixture.judged(&fixture.newts, "newts", RIGHT);
    let longer = fixture.edit(&json!({"endTime": in_minutes(600)}));
    assert_eq!(longer["freezeTime"], freeze);
    let moved = json!({"startTime": in_minutes(-5)});
    let moved = fixture.send(&fixture.organiser, "PATCH contests/final", &moved);
    moved.refused(409, "conflict");
    assert_eq!(fixture.standings(&public, ""), ["1 otters 1", "2 newts 0"]);
    let balloons = fixture.get(&fixture.judge, "contests/final/balloons");
    assert_eq!(balloons["balloons"].as_array().unwrap().len(), 1);
    fixture.ok(
        &fixture.judge,
        "POST contests/final/balloons/otters/sum",
        &none,
    );

    fixture.act("end");
    fixture.act("finalise");
    fixture.act("thaw");
    fixture.restart();
    assert_eq!(fixture.standings(&public, ""), ["1 otters 1", "2 newts 1"]);
    let past = format!("?at={}", freeze.as_str().unwrap());
    assert_eq!(
        fixture.standings(&public, &past),
        ["1 otters 1", "2 newts 0"]
    );
    let edit = fixture.send(
        &fixture.organiser,
        "PATCH contests/final",
        &json!({"name": "x"}),
    );
    edit.refused(409, "conflict");
    assert_eq!(
        fixture.guest.offer(fixture.url(), &json!({})).status,
        202,
        "practice"
    );

    let log = fixture.get(&fixture.judge, "contests/final/audit");
    let entries = log["entries"].as_array().unwrap().iter().rev();
    let actions = entries.map(|it| it["action"].as_str().unwrap());
    assert_eq!(
        Vec::from_iter(actions).join(" "),
        "create start pause resume freeze edit balloon.deliver end finalise thaw"
    );
}

#[test]
fn results_cannot_be_final_while_a_submission_is_unjudged() {
    let fixture = ContestFixture::with(Options::default().with("pools.judging=false"));
    fixture.create(&json!({}));
    let waiting = fixture.offer(&fixture.newts, "newts", RIGHT).json();
    let id = waiting["id"].as_str().unwrap();
    fixture.act("end");
    let refused = fixture.send(
        &fixture.organiser,
        "POST contests/final/finalise",
        &Value::Null,
    );
    refused.refused(409, "conflict");
    assert!(refused.text.contains(id), "{refused:?}");
    fixture.ok(
        &fixture.judge,
        &format!("POST submissions/{id}/cancel"),
        &Value::Null,
    );
    assert!(fixture.act("finalise")["finalisedAt"].is_string());
}

#[test]
fn a_tenant_creates_clones_and_deletes_contests_and_conflicting_edits_get_412() {
    let fixture = ContestFixture::open();
    let boss = &fixture.organiser;
    let body = json!({
        "id": "round", "name": "Round 1", "startTime": "2047-01-09 09:00 Europe/Berlin", "duration": "5h",
        "freezeDuration": "1h", "problems": [{"id": "sum"}], "teams": [{"id": "otters", "name": "Otters"}],
        "public": true,
    });
    let created = fixture.send(boss, "POST contests", &body);
    assert_eq!(created.status, 201, "{created:?}");
    let contest = created.json();
    assert_eq!(contest["freezeTime"], "2047-01-09T12:00:00.000Z");
    let id = contest["id"].as_str().unwrap();
    assert!(id.starts_with("round-") && contest["externalId"] == "round");
    fixture
        .send(boss, "POST contests", &body)
        .refused(409, "conflict");

    let read = boss.get(fixture.url(), &format!("contests/{id}"));
    assert_eq!(read.header("etag"), created.header("etag"));
    let careful = boss.with("if-match", read.header("etag").unwrap());
    let mut statuses = std::thread::scope(|scope| {
        let url = fixture.url();
        let line = format!("PATCH /api/v1/contests/{id}");
        let careful = &careful;
        let edits = ["A", "B", "C", "D"].map(|name| {
            let line = line.clone();
            scope.spawn(move || careful.send(url, &line, &json!({"name": name})).status)
        });
        edits.map(|edit| edit.join().unwrap())
    });
    statuses.sort_unstable();
    assert_eq!(statuses, [200, 412, 412, 412]);

    let again = json!({"name": "Round 2", "startTime": "2047-02-01T10:00:00Z"});
    let clone = fixture.ok(boss, &format!("POST contests/{id}/clone"), &again);
    assert_eq!(clone["freezeTime"], "2047-02-01T14:00:00.000Z");
    assert_eq!(
        [&clone["problems"], &clone["teams"]],
        [&contest["problems"], &json!([])]
    );

    let mut feed = fixture.guest.feed(fixture.url()).unwrap();
    feed.follow_contest(id, 0);
    feed.until("scoreboard");
    fixture.ok(boss, &format!("DELETE contests/{id}"), &Value::Null);
    let error = feed.until("error").pop().unwrap();
    assert_eq!(error["payload"]["code"], "contest_not_found");
    assert_ne!(fixture.ok(boss, "POST contests", &body)["id"], id);
}

#[test]
fn teams_join_late_and_can_be_unranked_hidden_or_disqualified() {
    let fixture = ContestFixture::open();
    let public = Caller::default();
    let medals = json!({"gold": 1});
    fixture.create(&json!({"openRegistration": true, "teams": [], "medals": medals}));
    let platform = Caller::of(&admin(&fixture.server.data(), "key add --tenant a"));
    let id = fixture.judged(&fixture.otters, "otters", RIGHT);
    fixture.judged(&platform, "late", RIGHT);
    let of_jury = fixture.judged(&fixture.judge, "@jury", RIGHT);
    fixture
        .offer(&fixture.otters, "@jury", RIGHT)
        .refused(403, "forbidden");
    let listed = || {
        let list = fixture.get(&public, "submissions?contest=final");
        list["submissions"].as_array().unwrap().len()
    };
    assert_eq!((fixture.standings(&public, "").len(), listed()), (2, 2));
    let status = |id| {
        public
            .get(fixture.url(), &format!("submissions/{id}"))
            .status
    };
    assert_eq!([status(&id), status(&of_jury)], [200, 404]);

    let set = |body| {
        fixture.ok(
            &fixture.organiser,
            "PATCH contests/final/teams/otters",
            &body,
        )
    };
    set(json!({"status": "unranked", "groups": ["guests"]}));
    assert_eq!(fixture.standings(&public, ""), ["1 late 1", "2 otters 1"]);
    assert_eq!(fixture.standings(&public, "?group=guests"), ["2 otters 1"]);
    let first = fixture.get(&public, "contests/final/scoreboard")["rows"][0].take();
    assert!(first["medal"] == "gold" && first["problems"][0]["firstToSolve"] == true);
    for (state, may_submit) in [("hidden", 202), ("disqualified", 422)] {
        set(json!({"status": state}));
        assert_eq!(
            fixture.offer(&fixture.otters, "otters", WRONG).status,
            may_submit
        );
        assert_eq!((status(&id), listed()), (404, 1));
        for path in ["contests", "contests/final", "contests/final/scoreboard"] {
            assert!(
                !fixture
                    .get(&fixture.newts, path)
                    .to_string()
                    .contains("otters")
            );
        }
        assert_eq!(fixture.standings(&fixture.judge, "?view=jury").len(), 2);
    }
    fixture.ok(
        &fixture.organiser,
        "DELETE contests/final/teams/otters",
        &Value::Null,
    );
    assert_eq!(status(&id), 404);
    fixture.ok(
        &fixture.organiser,
        "POST contests/final/teams",
        &json!({"id": "otters"}),
    );
    assert!(
        fixture
            .standings(&public, "")
            .iter()
            .all(|it| it.ends_with(" 1"))
    );
}

#[test]
fn a_rejudging_includes_submissions_that_have_no_verdict_yet() {
    let fixture = ContestFixture::open();
    let problem = |answer| {
        let testcases = json!([{"input": "1", "output": answer}]);
        let body = json!({"id": "sum", "name": "Own", "timeLimitMs": 9000, "testcases": testcases});
        fixture.ok(&fixture.organiser, "POST problems", &body);
    };
    problem("wrong");
    fixture.create(&json!({}));
    let slow = fixture
        .offer(&fixture.otters, "otters", "sleep 2; echo 1")
        .json();
    let mut feed = fixture.otters.feed(fixture.url()).unwrap();
    feed.follow_submission(slow["id"].as_str().unwrap(), 0);
    feed.until("judging_started");
    problem("1");
    let selection = json!({"contest": "final", "problem": "sum"});
    let made = fixture.ok(&fixture.organiser, "POST rejudgings", &selection);
    assert_eq!([&made["total"], &made["skipped"]], [1, 0]);
    let path = format!("rejudgings/{}", made["id"].as_str().unwrap());
    until("it is ready", || {
        fixture.get(&fixture.judge, &path)["status"] == "ready"
    });
    fixture.ok(&fixture.judge, &format!("POST {path}/apply"), &Value::Null);
    assert_eq!(fixture.standings(&fixture.guest, "")[0], "1 otters 1");
}

#[test]
fn ioi_rules_add_the_best_score_of_each_subtask() {
    let mut fixture = ContestFixture::open();
    let testcase = |group, input, output| json!({"group": group, "input": input, "output": output});
    let problem = json!({
        "id": "sum", "name": "Parts", "timeLimitMs": 2000,
        "groups": [{"name": "small", "points": 30}, {"name": "large", "points": 70}],
        "testcases": [testcase("small", "1 2\n", "3\n"), testcase("large", "20 22\n", "42\n")],
    });
    fixture.ok(&fixture.organiser, "POST problems", &problem);
    fixture.create(&json!({"scoring": "ioi"}));
    let id = fixture.judged(&fixture.otters, "otters", "echo 3");
    fixture.judged(&fixture.otters, "otters", "echo 42");
    let own = fixture.get(&fixture.otters, &format!("submissions/{id}"));
    assert_eq!(own["subtaskScores"], json!([30.0, 0.0]), "{own}");
    let best = |fixture: &ContestFixture| {
        let row = fixture.get(&fixture.guest, "contests/final/scoreboard")["rows"][0].take();
        (row["score"].as_f64().unwrap(), row["numSolved"] == 1)
    };
    assert_eq!(best(&fixture), (100.0, true));
    fixture.restart();
    assert_eq!(best(&fixture), (100.0, true));
    fixture.edit(&json!({"scoring": "ioi-best"}));
    assert_eq!(best(&fixture), (70.0, false));
}
