//! Creating and running contests over HTTP.

use serde_json::{Value, json};

use super::{Arena, RIGHT, WRONG, in_minutes};
use crate::common::people::{Caller, admin};
use crate::common::server::Options;
use crate::common::waiting::until;

#[test]
fn a_contest_runs_from_its_creation_to_final_results_without_a_restart() {
    let mut arena = Arena::open();
    let public = Caller::default();
    let none = Value::Null;
    arena.create(&json!({"startTime": in_minutes(30), "languages": ["bash"]}));
    let mut feed = public.feed(arena.url()).unwrap();
    feed.follow_contest("final", 0);
    let mut snapshot = || loop {
        let mut message = feed.next().unwrap();
        if message["payload"]["kind"] == "snapshot" {
            break message["payload"]["standings"].take();
        }
    };
    assert_eq!(snapshot()["problems"], json!([]));
    let early = arena.offer(&arena.otters, "otters", RIGHT);
    early.refused(403, "contest_not_started");
    arena.act("start");
    assert_eq!(snapshot()["problems"][0]["id"], "sum");

    arena.judged(&arena.otters, "otters", RIGHT);
    let python = json!({"contest": "final", "team": "otters", "language": "python3"});
    let python = arena.otters.offer(arena.url(), &python);
    python.refused(422, "language_unavailable");
    arena.act("pause");
    assert!(snapshot()["pausedAt"].is_string());
    let paused = arena.offer(&arena.newts, "newts", RIGHT);
    paused.refused(403, "contest_paused");
    assert_eq!(arena.act("resume")["pauses"].as_array().unwrap().len(), 1);
    let freeze = arena.act("freeze")["freezeTime"].take();
    arena.judged(&arena.newts, "newts", WRONG);
    arena.judged(&arena.newts, "newts", RIGHT);
    let longer = arena.edit(&json!({"endTime": in_minutes(600)}));
    assert_eq!(longer["freezeTime"], freeze);
    let moved = json!({"startTime": in_minutes(-5)});
    let moved = arena.send(&arena.organiser, "PATCH contests/final", &moved);
    moved.refused(409, "conflict");
    assert_eq!(arena.standings(&public, ""), ["1 otters 1", "2 newts 0"]);
    let balloons = arena.get(&arena.judge, "contests/final/balloons");
    assert_eq!(balloons["balloons"].as_array().unwrap().len(), 1);
    arena.ok(
        &arena.judge,
        "POST contests/final/balloons/otters/sum",
        &none,
    );

    arena.act("end");
    arena.act("finalise");
    arena.act("thaw");
    arena.restart();
    assert_eq!(arena.standings(&public, ""), ["1 otters 1", "2 newts 1"]);
    let past = format!("?at={}", freeze.as_str().unwrap());
    assert_eq!(arena.standings(&public, &past), ["1 otters 1", "2 newts 0"]);
    let edit = arena.send(
        &arena.organiser,
        "PATCH contests/final",
        &json!({"name": "x"}),
    );
    edit.refused(409, "conflict");
    assert_eq!(
        arena.guest.offer(arena.url(), &json!({})).status,
        202,
        "practice"
    );

    let log = arena.get(&arena.judge, "contests/final/audit");
    let entries = log["entries"].as_array().unwrap().iter().rev();
    let actions = entries.map(|it| it["action"].as_str().unwrap());
    assert_eq!(
        Vec::from_iter(actions).join(" "),
        "create start pause resume freeze edit balloon.deliver end finalise thaw"
    );
}

#[test]
fn results_cannot_be_final_while_a_submission_is_unjudged() {
    let arena = Arena::with(Options::default().with("pools.judging=false"));
    arena.create(&json!({}));
    let waiting = arena.offer(&arena.newts, "newts", RIGHT).json();
    let id = waiting["id"].as_str().unwrap();
    arena.act("end");
    let refused = arena.send(
        &arena.organiser,
        "POST contests/final/finalise",
        &Value::Null,
    );
    refused.refused(409, "conflict");
    assert!(refused.text.contains(id), "{refused:?}");
    arena.ok(
        &arena.judge,
        &format!("POST submissions/{id}/cancel"),
        &Value::Null,
    );
    assert!(arena.act("finalise")["finalisedAt"].is_string());
}

#[test]
fn a_tenant_creates_clones_and_deletes_contests_and_conflicting_edits_get_412() {
    let arena = Arena::open();
    let boss = &arena.organiser;
    let body = json!({
        "id": "round", "name": "Round 1", "startTime": "2047-01-09 09:00 Europe/Berlin", "duration": "5h",
        "freezeDuration": "1h", "problems": [{"id": "sum"}], "teams": [{"id": "otters", "name": "Otters"}],
    });
    let created = arena.send(boss, "POST contests", &body);
    assert_eq!(created.status, 201, "{created:?}");
    let contest = created.json();
    assert_eq!(contest["freezeTime"], "2047-01-09T12:00:00.000Z");
    let id = contest["id"].as_str().unwrap();
    assert!(id.starts_with("round-") && contest["externalId"] == "round");
    arena
        .send(boss, "POST contests", &body)
        .refused(409, "conflict");

    let read = boss.get(arena.url(), &format!("contests/{id}"));
    assert_eq!(read.header("etag"), created.header("etag"));
    let careful = boss.with("if-match", read.header("etag").unwrap());
    let mut statuses = std::thread::scope(|scope| {
        let url = arena.url();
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
    let clone = arena.ok(boss, &format!("POST contests/{id}/clone"), &again);
    assert_eq!(clone["freezeTime"], "2047-02-01T14:00:00.000Z");
    assert_eq!(
        [&clone["problems"], &clone["teams"]],
        [&contest["problems"], &json!([])]
    );

    let mut feed = arena.guest.feed(arena.url()).unwrap();
    feed.follow_contest(id, 0);
    feed.until("scoreboard");
    arena.ok(boss, &format!("DELETE contests/{id}"), &Value::Null);
    let error = feed.until("error").pop().unwrap();
    assert_eq!(error["payload"]["code"], "contest_not_found");
    assert_ne!(arena.ok(boss, "POST contests", &body)["id"], id);
}

#[test]
fn teams_join_late_and_can_be_unranked_hidden_or_disqualified() {
    let arena = Arena::open();
    let public = Caller::default();
    let medals = json!({"gold": 1});
    arena.create(&json!({"openRegistration": true, "teams": [], "medals": medals}));
    let platform = Caller::of(&admin(&arena.server.data(), "key add --tenant a"));
    let id = arena.judged(&arena.otters, "otters", RIGHT);
    arena.judged(&platform, "late", RIGHT);
    let of_jury = arena.judged(&arena.judge, "@jury", RIGHT);
    arena
        .offer(&arena.otters, "@jury", RIGHT)
        .refused(403, "forbidden");
    let listed = || {
        let list = arena.get(&public, "submissions?contest=final");
        list["submissions"].as_array().unwrap().len()
    };
    assert_eq!((arena.standings(&public, "").len(), listed()), (2, 2));
    let status = |id| public.get(arena.url(), &format!("submissions/{id}")).status;
    assert_eq!([status(&id), status(&of_jury)], [200, 404]);

    let set = |body| arena.ok(&arena.organiser, "PATCH contests/final/teams/otters", &body);
    set(json!({"status": "unranked", "groups": ["guests"]}));
    assert_eq!(arena.standings(&public, ""), ["1 late 1", "2 otters 1"]);
    assert_eq!(arena.standings(&public, "?group=guests"), ["2 otters 1"]);
    let first = arena.get(&public, "contests/final/scoreboard")["rows"][0].take();
    assert!(first["medal"] == "gold" && first["problems"][0]["firstToSolve"] == true);
    for (state, may_submit) in [("hidden", 202), ("disqualified", 422)] {
        set(json!({"status": state}));
        assert_eq!(
            arena.offer(&arena.otters, "otters", WRONG).status,
            may_submit
        );
        assert_eq!((status(&id), listed()), (404, 1));
        for path in ["contests", "contests/final", "contests/final/scoreboard"] {
            assert!(!arena.get(&arena.newts, path).to_string().contains("otters"));
        }
        assert_eq!(arena.standings(&arena.judge, "?view=jury").len(), 2);
    }
    arena.ok(
        &arena.organiser,
        "DELETE contests/final/teams/otters",
        &Value::Null,
    );
    assert_eq!(status(&id), 404);
    arena.ok(
        &arena.organiser,
        "POST contests/final/teams",
        &json!({"id": "otters"}),
    );
    assert!(
        arena
            .standings(&public, "")
            .iter()
            .all(|it| it.ends_with(" 1"))
    );
}

#[test]
fn a_rejudging_includes_submissions_that_have_no_verdict_yet() {
    let arena = Arena::open();
    let problem = |answer| {
        let testcases = json!([{"input": "1", "output": answer}]);
        let body = json!({"id": "sum", "name": "Own", "timeLimitMs": 9000, "testcases": testcases});
        arena.ok(&arena.organiser, "POST problems", &body);
    };
    problem("wrong");
    arena.create(&json!({}));
    let slow = arena
        .offer(&arena.otters, "otters", "sleep 2; echo 1")
        .json();
    let mut feed = arena.otters.feed(arena.url()).unwrap();
    feed.follow_submission(slow["id"].as_str().unwrap(), 0);
    feed.until("judging_started");
    problem("1");
    let selection = json!({"contest": "final", "problem": "sum"});
    let made = arena.ok(&arena.organiser, "POST rejudgings", &selection);
    assert_eq!([&made["total"], &made["skipped"]], [1, 0]);
    let path = format!("rejudgings/{}", made["id"].as_str().unwrap());
    until("it is ready", || {
        arena.get(&arena.judge, &path)["status"] == "ready"
    });
    arena.ok(&arena.judge, &format!("POST {path}/apply"), &Value::Null);
    assert_eq!(arena.standings(&arena.guest, "")[0], "1 otters 1");
}

#[test]
fn ioi_rules_add_the_best_score_of_each_subtask() {
    let mut arena = Arena::open();
    let testcase = |group, input, output| json!({"group": group, "input": input, "output": output});
    let problem = json!({
        "id": "sum", "name": "Parts", "timeLimitMs": 2000,
        "groups": [{"name": "small", "points": 30}, {"name": "large", "points": 70}],
        "testcases": [testcase("small", "1 2\n", "3\n"), testcase("large", "20 22\n", "42\n")],
    });
    arena.ok(&arena.organiser, "POST problems", &problem);
    arena.create(&json!({"scoring": "ioi"}));
    let id = arena.judged(&arena.otters, "otters", "echo 3");
    arena.judged(&arena.otters, "otters", "echo 42");
    let own = arena.get(&arena.otters, &format!("submissions/{id}"));
    assert_eq!(own["subtaskScores"], json!([30.0, 0.0]), "{own}");
    let best = |arena: &Arena| {
        let row = arena.get(&arena.guest, "contests/final/scoreboard")["rows"][0].take();
        (row["score"].as_f64().unwrap(), row["numSolved"] == 1)
    };
    assert_eq!(best(&arena), (100.0, true));
    arena.restart();
    assert_eq!(best(&arena), (100.0, true));
    arena.edit(&json!({"scoring": "ioi-best"}));
    assert_eq!(best(&arena), (70.0, false));
}
