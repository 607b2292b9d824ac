//! Rejudgings: the preview, applying, discarding, and who learns what.

use std::time::Duration;

use serde_json::{Value, json};

use crate::access::Site;
use crate::common::feed::types;
use crate::common::http::Client;
use crate::common::people::{Caller, gavel};
use crate::common::random::Random;
use crate::common::receiver::{OK, Receiver};
use crate::common::rejudging::{Jury, LUCKY, RIGHT, expect, text};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::until;

/// Starts a server with a contest. Also returns the key of its organiser.
pub(crate) fn contest(set: &[&str]) -> (Site, Jury, String) {
    let site = Site::open(set).closed();
    let key = site.admin("key add --tenant a --role admin");
    let jury = Jury::new(Caller::of(&key), site.url());
    (site, jury, text(&key["token"]))
}

/// Runs a command against the server, and returns what it prints.
pub(crate) fn command(site: &Site, key: &str, line: &str) -> String {
    let mut command = gavel(&format!("{line} --url {}", site.url()));
    let output = command.env("GAVEL_KEY", key).output().unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Returns all that a caller can read about submissions, and the rows of the public scoreboard.
pub(crate) fn seen(url: &str, jury: &Jury, who: &Caller, ids: &[String]) -> Vec<Value> {
    let mut paths = vec![format!("submissions?contest={}", jury.contest)];
    for id in ids {
        let parts = [
            "",
            "/judgements",
            "/judgements/1",
            "/judgements/2",
            "/runs/2?generation=2",
        ];
        paths.extend(parts.map(|part| format!("submissions/{id}{part}")));
    }
    let read = |path: &String| match who.get(url, path) {
        response if response.status == 200 => response.json(),
        response => json!(response.status),
    };
    let board = read(&format!("contests/{}/scoreboard", jury.contest));
    paths
        .iter()
        .map(read)
        .chain([board["rows"].clone()])
        .collect()
}

fn three_submissions(url: &str, jury: &Jury) -> [String; 3] {
    let ids = [("newts", LUCKY), ("otters", RIGHT), ("otters", LUCKY)];
    let ids = ids.map(|(team, source)| jury.judged(url, team, source));
    until("the scoreboard has them", || {
        jury.row(url, "otters")["numSolved"] == 1
    });
    ids
}

#[test]
fn the_preview_is_what_applying_does() {
    panic_after_start("rejudgings");
    let (mut site, jury, _) = contest(&[]);
    let url = site.url();
    let team = site.who("user add a/ada --team otters");
    let ids = three_submissions(url, &jury);
    let totals = |team| {
        let row = jury.row(url, team);
        json!({"rank": row["rank"], "numSolved": row["numSolved"], "totalTime": row["totalTime"]})
    };
    let before = ["otters", "newts"].map(totals);
    let seen_before = seen(url, &jury, &team, &ids);
    jury.correct(url);
    let path = jury.start(url);
    let ready = jury.awaits(url, &path, "ready");
    assert_eq!(
        [&ready["total"], &ready["done"], &ready["skipped"]],
        [3, 3, 0]
    );
    let preview = jury.get(url, &format!("{path}/preview"));
    let changes = preview["changes"].as_array().unwrap().iter();
    let changes = changes.map(|it| {
        let [before, after] = ["before", "after"].map(|side| &it[side]["verdict"]);
        json!([it["submission"], before, after])
    });
    assert_eq!(
        json!(Vec::from_iter(changes)),
        json!([
            [ids[0], "AC", "WA"],
            [ids[1], "WA", "AC"],
            [ids[2], "AC", "WA"]
        ])
    );
    let previewed = jury.get(url, &format!("{path}/submissions/{}", ids[1]));
    assert_eq!(previewed["runs"][1]["verdict"], "AC");
    assert_eq!(jury.verdicts(url, &ids), ["AC.1", "WA.1", "AC.1"]);
    assert_eq!(seen(url, &jury, &team, &ids), seen_before);
    team.get(url, &format!("{path}/preview"))
        .refused(403, "forbidden");
    let listed = jury.get(url, "submissions")["submissions"].take();
    assert_eq!(listed.as_array().unwrap().len(), 3);

    for _ in 0..2 {
        assert_eq!(
            expect(200, jury.act(url, &path, "apply"))["status"],
            "applied"
        );
    }
    jury.act(url, &path, "discard").refused(409, "conflict");
    for (place, team) in ["otters", "newts"].into_iter().enumerate() {
        let change = &preview["ranks"][place];
        assert_eq!(
            [&change["team"], &change["before"], &change["after"]],
            [&json!(team), &before[place], &totals(team)]
        );
    }
    // The earlier submission is the solve now, and the later one no longer counts.
    let row = jury.row(url, "otters");
    let cell = ["numJudged", "numPenalised"].map(|name| &row["problems"][0][name]);
    assert_eq!(json!([row["rank"], cell]), json!([1, [1, 0]]));
    assert_eq!(
        jury.get(url, &format!("{path}/preview"))["changes"],
        preview["changes"]
    );
    check_generations(url, &jury, &team, &ids, &seen_before[6]);

    site.server.terminate();
    // This fails if it finds rows that do not fit together.
    site.admin("check");
    site.server.start_again();
    assert_eq!(jury.verdicts(site.url(), &ids), ["WA.2", "AC.2", "WA.2"]);
    assert_eq!(jury.row(site.url(), "otters"), row);
}

/// Both judgements can be read after applying, each with its own evidence.
fn check_generations(url: &str, jury: &Jury, team: &Caller, ids: &[String], first: &Value) {
    let old = team
        .get(url, &format!("submissions/{}/judgements/1", ids[1]))
        .json();
    assert_eq!(&old, first);
    let new = team.get(url, &format!("submissions/{}", ids[2])).json();
    assert_eq!(
        json!([new["message"], new["runs"][1]]),
        json!(["wrong answer", null])
    );
    let evidence = |generation| {
        let path = format!("submissions/{}/runs/2?generation={generation}", ids[1]);
        jury.get(url, &path)["answer"]["text"].take()
    };
    assert_eq!([1, 2].map(evidence), ["41\n", "42\n"]);
}

#[test]
fn an_applied_rejudging_is_announced_with_types_of_its_own() {
    let (site, jury, _) = contest(&["webhooks.allow=127.0.0.1"]);
    let url = site.url();
    let team = site.who("user add a/ada --team otters");
    let [old, new] = [json!([]), json!(["accepted", "finished", "rejudged"])].map(|events| {
        let receiver = Receiver::with(OK);
        let made = jury.post(
            url,
            "webhooks",
            &json!({"url": receiver.url(), "events": events}),
        );
        assert!(made.status < 300, "{made:?}");
        receiver
    });
    let ids = three_submissions(url, &jury);
    let mut own = team.feed(url).unwrap();
    let mut board = team.feed(url).unwrap();
    own.follow_submission(&ids[2], 0);
    own.until("verdict");
    board.follow_contest(&jury.contest, 0);
    board.until("scoreboard");
    jury.correct(url);
    let path = jury.start(url);
    jury.awaits(url, &path, "ready");
    expect(200, jury.act(url, &path, "apply"));

    let event = own.next().unwrap();
    let payload = json!({"submissionId": ids[2], "generation": 2, "verdict": "WA", "score": null,
        "maxScore": null, "solved": false,
        "previousVerdict": "AC", "ignored": false, "message": "wrong answer"});
    assert_eq!(
        [&event["type"], &event["payload"]],
        [&json!("rejudged"), &payload]
    );
    own.follow_submission(&ids[2], 0);
    let replayed = own.until("rejudged");
    assert_eq!(
        types(&replayed)
            .iter()
            .filter(|it| **it == "verdict")
            .count(),
        1
    );
    assert_eq!(replayed.last(), Some(&event));
    let delta = board.until("scoreboard").pop().unwrap();
    assert_eq!(
        delta["payload"]["rows"].as_array().unwrap().len(),
        2,
        "in one step: {delta}"
    );

    let received = new.wait_for_requests(OK, 9);
    let of_first = received.iter().filter(|it| it.body["data"]["id"] == ids[0]);
    let of_first = of_first.map(|it| json!([it.body["type"], it.body["data"]["verdict"]]));
    assert_eq!(
        json!(Vec::from_iter(of_first)),
        json!([
            ["submission.accepted", null],
            ["submission.finished", "AC"],
            ["submission.rejudged", "WA"]
        ])
    );
    let names = std::collections::HashSet::<_>::from_iter(
        received.iter().map(|it| &it.headers["webhook-id"]),
    );
    assert_eq!((names.len(), old.wait_for_requests(OK, 3).len()), (9, 3));
}

#[test]
fn discarding_changes_nothing_and_applying_reveals_no_frozen_result() {
    let (site, jury, key) = contest(&[]);
    let url = site.url();
    let contest = format!("contests/{}", jury.contest);
    let teams =
        ["ada --team otters", "bob --team newts"].map(|it| site.who(&format!("user add a/{it}")));
    let viewers = [&teams[0], &teams[1], &Caller::default()];
    expect(200, jury.act(url, &contest, "freeze"));
    let ids = [RIGHT, LUCKY].map(|source| jury.judged(url, "otters", source));
    until("the scoreboard has them", || {
        jury.row(url, "otters")["numSolved"] == 1
    });
    let all_seen = || viewers.map(|who| seen(url, &jury, who, &ids));
    let before = all_seen();
    let mut feed = teams[1].feed(url).unwrap();
    feed.follow_submission(&ids[0], 0);
    feed.follow_contest(&jury.contest, 0);
    for _ in 0..2 {
        feed.next();
    }
    jury.correct(url);

    let cancelled = jury.start(url);
    assert_eq!(
        expect(200, jury.act(url, &cancelled, "discard"))["status"],
        "discarded"
    );
    let printed = command(
        &site,
        &key,
        &format!("rejudge start --contest {}", jury.contest),
    );
    assert!(
        printed.contains("2 changed, 0 unchanged, 0 failed"),
        "{printed}"
    );
    let id = printed.split_whitespace().last().unwrap();
    assert!(command(&site, &key, &format!("rejudge discard {id}")).contains("is discarded"));
    for path in [cancelled, format!("rejudgings/{id}")] {
        jury.act(url, &path, "apply").refused(409, "conflict");
    }
    assert_eq!(all_seen(), before);

    let path = jury.start(url);
    jury.awaits(url, &path, "ready");
    expect(200, jury.act(url, &path, "apply"));
    jury.decide(
        url,
        json!({"type": "override", "submission": ids[1], "verdict": "TLE"}),
    );
    let after = all_seen();
    assert!(after[0] != before[0] && after[1..] == before[1..]);
    assert_eq!(feed.next_within(Duration::from_millis(300)), None);
    let listed = command(
        &site,
        &key,
        &format!("rejudge list --contest {} --json", jury.contest),
    );
    let listed: Value = serde_json::from_str(&listed).unwrap();
    let statuses = [0, 1, 2].map(|at| &listed["rejudgings"][at]["status"]);
    assert_eq!(statuses, ["applied", "discarded", "discarded"]);
}

#[test]
fn a_selection_matches_every_field_and_stays_within_the_callers_reach() {
    let (site, jury, _) = contest(&[]);
    let url = site.url();
    let contest = &jury.contest;
    let ids = three_submissions(url, &jury);
    let practice = jury.who.submit(url, &json!({"problem": "own"}));
    let samples = jury
        .who
        .submit(url, &json!({"problem": "own", "samplesOnly": true}));
    for id in [&practice, &samples] {
        jury.who.follow(url, id);
    }
    let second = jury.get(url, &format!("submissions/{}", ids[1]));
    let judge = site.who(&format!("user add a/judge --judge-of {contest}"));
    let other = site.who("user add a/other --judge-of open");
    let stranger = site.who("key add --tenant b");
    let start = |who: &Caller, body: &Value| who.send(url, "POST /api/v1/rejudgings", body);
    for (who, body, total) in [
        (&jury.who, json!({"problem": "own"}), 4),
        (&judge, json!({"problem": "own"}), 3),
        (&other, json!({"language": "bash"}), 0),
        (&stranger, json!({"language": "bash"}), 0),
        (
            &judge,
            json!({"contest": contest, "team": "otters", "verdict": "AC"}),
            1,
        ),
        (
            &judge,
            json!({"verdicts": ["WA", "TLE"], "language": "bash"}),
            1,
        ),
        (
            &judge,
            json!({"submissions": ids, "until": second["receivedAt"]}),
            1,
        ),
        (&judge, json!({"from": second["receivedAt"]}), 2),
        (
            &judge,
            json!({"judgehost": second["provenance"]["judgehost"]}),
            3,
        ),
        (&judge, json!({"judgehost": "another"}), 0),
    ] {
        let created = expect(202, start(who, &body));
        assert_eq!(created["total"], total, "{body}");
        let path = format!("rejudgings/{}", text(&created["id"]));
        let sees = |who: &Caller| who.get(url, &path).status == 200;
        assert!(
            sees(who) && (total == 0 || !sees(&other) && !sees(&stranger)),
            "{body}"
        );
        assert!(total < 4 || !sees(&judge));
    }
    check_refusals(url, &jury, [&other, &stranger], [&ids[0], &samples]);
}

fn check_refusals(url: &str, jury: &Jury, [other, stranger]: [&Caller; 2], ids: [&str; 2]) {
    let contest = &jury.contest;
    let samples = ids[1];
    let start = |who: &Caller, body: &Value| who.send(url, "POST /api/v1/rejudgings", body);
    for (who, body, status) in [
        (&jury.who, json!({}), 400),
        (&jury.who, json!({"contst": contest}), 400),
        (&jury.who, json!({"submissions": []}), 400),
        (&jury.who, json!({"submission": samples}), 400),
        (&jury.who, json!({"team": "otters"}), 400),
        (&jury.who, json!({"verdict": "OK"}), 400),
        (&jury.who, json!({"from": "noon"}), 400),
        (
            &jury.who,
            json!({"contest": contest, "problem": "sum"}),
            422,
        ),
        (&jury.who, json!({"language": "klingon"}), 422),
        (
            &jury.who,
            json!({"problem": "own", "version": "0".repeat(64)}),
            404,
        ),
        (other, json!({"contest": contest}), 403),
        (other, json!({"submission": ids[0]}), 403),
        (stranger, json!({"submission": ids[0]}), 404),
    ] {
        assert_eq!(start(who, &body).status, status, "{body}");
    }
}

#[test]
fn a_paused_rejudging_waits_and_a_judge_error_is_not_applied() {
    let (mut site, jury, _) = contest(&["pools.container.max_concurrent=1"]);
    let url = site.url();
    let ids = [(); 6].map(|()| jury.judged(url, "otters", &format!("sleep 0.15; {RIGHT}")));
    jury.correct(url);
    let body = json!({"problem": "own", "version": jury.wrong_version});
    let path = format!(
        "rejudgings/{}",
        text(&expect(202, jury.post(url, "rejudgings", &body))["id"])
    );
    assert_eq!(
        expect(200, jury.act(url, &path, "pause"))["status"],
        "paused"
    );
    jury.act(url, &path, "apply").refused(409, "conflict");
    // These pass the copies that were queued before the pause.
    for _ in 0..3 {
        let low = json!({"problem": "own", "priority": "low"});
        jury.who.follow(url, &jury.who.submit(url, &low));
    }
    let done = jury.get(url, &path)["done"].as_u64().unwrap() as usize;
    assert!((1..6).contains(&done), "{done}");
    let version = format!(
        "DELETE /api/v1/problems/own/versions/{}",
        jury.wrong_version
    );
    let forced = format!("{version}?force=true");
    assert!(jury.who.send(url, &forced, &Value::Null).status < 300);
    // The deleted version stays in memory until a restart.
    site.server.kill();
    site.server.start_again();
    let url = site.url();
    expect(200, jury.act(url, &path, "resume"));
    jury.awaits(url, &path, "ready");
    let preview = jury.get(url, &format!("{path}/preview"));
    let failed = preview["failures"].as_array().unwrap().len();
    assert_eq!(
        json!([preview["unchanged"], preview["changes"]]),
        json!([6 - failed, []])
    );
    expect(200, jury.act(url, &path, "apply"));
    let expected = [vec!["WA.2"; 6 - failed], vec!["WA.1"; failed]].concat();
    assert_eq!(jury.verdicts(url, &ids), expected);
    assert_eq!(
        failed,
        6 - done,
        "the deleted version is not used: {preview}"
    );
}

#[test]
fn kills_at_each_stage_lose_nothing_and_apply_nothing_twice() {
    let seed = std::env::var("CHAOS_SEED").map_or(1, |seed| seed.parse().unwrap());
    eprintln!("CHAOS_SEED={seed}");
    let mut random = Random::new(seed);
    let (mut site, jury, key) = contest(&[]);
    let source = format!("sleep 0.02; {RIGHT}");
    let ids = [(); 12].map(|()| jury.submit(site.url(), "otters", &source));
    until("all are judged", || {
        jury.verdicts(site.url(), &ids) == ["WA.1"; 12]
    });
    jury.correct(site.url());
    let mut kill = |site: &mut Site, within_ms: usize| {
        std::thread::sleep(Duration::from_micros(random.below(within_ms * 1000) as u64));
        site.server.kill();
        site.server.start_again();
    };
    let path = jury.start(site.url());
    kill(&mut site, 20);
    kill(&mut site, 500);
    jury.awaits(site.url(), &path, "ready");
    kill(&mut site, 1);
    assert_eq!(jury.verdicts(site.url(), &ids), ["WA.1"; 12]);
    for within_ms in [5, 15, 50] {
        let client = Client::new(site.url());
        let apply = format!("/api/v1/{path}/apply");
        let bearer = format!("Bearer {key}");
        let response = std::thread::scope(|scope| {
            let sent =
                scope.spawn(|| client.try_post(&apply, &json!({}), &[("authorization", &bearer)]));
            kill(&mut site, within_ms);
            sent.join().unwrap()
        });
        let is_applied = jury.get(site.url(), &path)["status"] == "applied";
        assert!(is_applied || response.is_none(), "{response:?}");
        let expected = if is_applied { "AC.2" } else { "WA.1" };
        assert_eq!(jury.verdicts(site.url(), &ids), [expected; 12]);
    }
    expect(200, jury.act(site.url(), &path, "apply"));
    kill(&mut site, 1);
    assert_eq!(jury.verdicts(site.url(), &ids), ["AC.2"; 12]);
    assert_eq!(jury.row(site.url(), "otters")["numSolved"], 1);
    until("it has its end", || {
        jury.get(site.url(), &path)["endedBy"].is_string()
    });
}
