//! The jury's decisions, and undoing them.

use serde_json::{Value, json};

use super::rejudging::{command, contest, seen};
use crate::common::rejudging::{Jury, LUCKY, RIGHT, expect, text};
use crate::common::waiting::until;

/// Adds 7 minutes, and repeats the request with the same idempotency key.
fn penalise_once(url: &str, jury: &Jury) -> Value {
    let once = jury.who.with("idempotency-key", "phone");
    let penalty = |minutes: u32| {
        let body = json!({"type": "penalty", "contest": jury.contest, "team": "otters", "minutes": minutes, "reason": "phone"});
        once.send(url, "POST /api/v1/decisions", &body)
    };
    let made = expect(201, penalty(7));
    assert_eq!(expect(201, penalty(7)), made);
    penalty(8).refused(409, "conflict");
    made
}

#[test]
fn decisions_change_the_scoreboard_until_they_are_undone() {
    let (mut site, jury, key) = contest(&[]);
    let url = site.url();
    let team = site.who("user add a/ada --team otters");
    let ids = [RIGHT, LUCKY].map(|source| jury.judged(url, "otters", source));
    until("the scoreboard has them", || {
        jury.row(url, "otters")["numSolved"] == 1
    });
    let first = jury.row(url, "otters");
    let time = |url: &str| jury.row(url, "otters")["totalTime"].as_i64().unwrap();
    let start = time(url);
    let line = format!("decide ignore {} --reason SECRET-why --json", ids[0]);

    let ignore: Value = serde_json::from_str(&command(&site, &key, &line)).unwrap();
    assert_eq!(time(url), start - 20);
    let set = jury.decide(
        url,
        json!({"type": "override", "submission": ids[1], "verdict": "TLE"}),
    );
    assert_eq!(jury.row(url, "otters")["numSolved"], 0);
    let lines =
        jury.get(url, &format!("submissions?contest={}", jury.contest))["submissions"].take();
    let flags = json!([
        lines[0]["verdict"],
        lines[0]["overridden"],
        lines[1]["ignored"]
    ]);
    assert_eq!(flags, json!(["TLE", true, true]));
    let of_team = json!(seen(url, &jury, &team, &ids)).to_string();
    assert!(
        of_team.contains("TLE") && of_team.contains("\"ignored\":true"),
        "{of_team}"
    );
    assert!(
        !of_team.contains("SECRET") && of_team.contains("\"overridden\":true"),
        "{of_team}"
    );

    // Both decisions outlast a rejudging.
    let path = jury.start(url);
    jury.awaits(url, &path, "ready");
    expect(200, jury.act(url, &path, "apply"));
    assert_eq!(jury.verdicts(url, &ids), ["WA.3", "TLE.3"]);
    assert_eq!(jury.row(url, "otters")["problems"][0]["numJudged"], 1);
    for id in [&set, &set, &text(&ignore["id"])] {
        jury.undo(url, id);
    }
    assert_eq!(jury.verdicts(url, &ids), ["WA.4", "AC.4"]);
    assert_eq!(jury.row(url, "otters"), first);

    let made = penalise_once(url, &jury);
    assert_eq!(time(url), start + 7);
    site.server.kill();
    site.server.start_again();
    let url = site.url();
    assert_eq!(time(url), start + 7);
    jury.undo(url, &text(&made["id"]));
    assert_eq!(jury.row(url, "otters"), first);

    let listed = jury.get(url, &format!("decisions?contest={}", jury.contest))["decisions"].take();
    assert_eq!(
        [0, 1, 2].map(|at| &listed[at]["type"]),
        ["penalty", "override", "ignore"]
    );
    let history = jury.get(url, &format!("submissions/{}/judgements", ids[1]))["judgements"].take();
    assert_eq!(
        [1, 2, 3].map(|at| &history[at]["cause"]),
        ["override", "rejudging", "undo"]
    );
    check_audit(url, &jury);
}

fn check_audit(url: &str, jury: &Jury) {
    let audit = jury
        .get(url, &format!("contests/{}/audit", jury.contest))
        .to_string();
    for (action, count) in [("decision.", 6), ("rejudging.", 2), ("SECRET-appeal", 3)] {
        assert_eq!(audit.matches(action).count(), count, "{action}: {audit}");
    }
}

#[test]
fn a_paused_problem_is_judged_with_its_correction() {
    let (mut site, jury, _) = contest(&[]);
    let url = site.url();
    let pause = jury.decide(
        url,
        json!({"type": "pause", "contest": jury.contest, "problem": "own"}),
    );
    let ids = [RIGHT, LUCKY].map(|source| jury.submit(url, "otters", source));
    let stays_queued = |url: &str| {
        jury.who.follow(
            url,
            &jury
                .who
                .submit(url, &json!({"problem": "own", "priority": "low"})),
        );
        assert_eq!(
            jury.get(url, &format!("submissions/{}", ids[0]))["status"],
            "queued"
        );
    };
    stays_queued(url);
    let ignore = json!({"type": "ignore", "submission": ids[0], "reason": "early"});
    jury.post(url, "decisions", &ignore)
        .refused(409, "conflict");
    site.server.kill();
    site.server.start_again();
    let url = site.url();
    stays_queued(url);
    jury.correct(url);
    jury.undo(url, &pause);
    until("both are judged", || {
        jury.verdicts(url, &ids) == ["AC.1", "WA.1"]
    });
}

#[test]
fn finalising_needs_an_override_for_a_judge_error_and_no_open_rejudging() {
    let (site, jury, _) = contest(&[]);
    let url = site.url();
    let contest = format!("contests/{}", jury.contest);
    // A problem that is deleted while a submission waits gives a judge error.
    let pause = jury.decide(
        url,
        json!({"type": "pause", "contest": jury.contest, "problem": "own"}),
    );
    let id = jury.submit(url, "otters", RIGHT);
    jury.end(url);
    let deleted = jury
        .who
        .send(url, "DELETE /api/v1/problems/own?force=true", &Value::Null);
    assert!(deleted.status < 300, "{deleted:?}");
    jury.undo(url, &pause);
    assert_eq!(
        jury.who.follow(url, &id).pop().unwrap()["payload"]["verdict"],
        "JE"
    );
    jury.correct(url);
    let path = jury.start(url);
    let refusal = || text(&expect(409, jury.act(url, &contest, "finalise"))["message"]);
    assert!(refusal().contains(&id) && refusal().contains("open rejudgings"));

    for mut bad in [
        json!({"type": "override", "submission": id, "verdict": "JE"}),
        json!({"type": "override", "submission": id, "verdict": "WA", "score": 3}),
        json!({"type": "override", "submission": id}),
        json!({"type": "ignore", "submission": id, "minutes": 3}),
        json!({"type": "ignore", "submission": id, "reason": " "}),
        json!({"type": "penalty", "contest": jury.contest, "team": "otters", "minutes": 0}),
    ] {
        bad.as_object_mut()
            .unwrap()
            .entry("reason")
            .or_insert(json!("why"));
        jury.post(url, "decisions", &bad)
            .refused(400, "invalid_request");
    }
    let set = jury.decide(
        url,
        json!({"type": "override", "submission": id, "verdict": "AC"}),
    );
    assert!(!refusal().contains(&id));
    expect(200, jury.act(url, &path, "discard"));
    expect(200, jury.act(url, &contest, "finalise"));
    assert_eq!(jury.row(url, "otters")["numSolved"], 1);
    jury.post(
        url,
        &format!("decisions/{set}/undo"),
        &json!({"reason": "late"}),
    )
    .refused(409, "conflict");
    jury.post(url, "rejudgings", &json!({"contest": jury.contest}))
        .refused(409, "conflict");
    let others = expect(
        202,
        jury.post(url, "rejudgings", &json!({"problem": "own"})),
    );
    assert_eq!([&others["total"], &others["skipped"]], [0, 1]);
}

#[test]
fn a_dry_run_names_the_team_and_changes_nothing() {
    let (site, jury, key) = contest(&[]);
    let url = site.url();
    let id = &jury.contest;
    let submission = jury.judged(url, "otters", LUCKY);
    let penalty = penalise_once(url, &jury);
    let before = jury.row(url, "otters");
    for line in [
        format!("decide override {submission} WA --reason r"),
        format!("decide undo {} --reason r", penalty["id"].as_str().unwrap()),
        format!("contest edit {id} --scoring ioi"),
        format!("contest extend {id} 5m"),
        format!("contest team set {id} otters --extra-time 5m"),
        format!("contest team remove {id} otters"),
    ] {
        let printed = command(&site, &key, &format!("{line} --dry-run"));
        assert!(
            printed.to_lowercase().contains("otters") && printed.contains("dry run"),
            "{printed}"
        );
        assert_eq!(jury.row(url, "otters"), before);
    }
}
