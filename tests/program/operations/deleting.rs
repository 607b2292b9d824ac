//! What prevents a deletion, and what follows an erasure or the removal of a tenant.

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::access::{NO_CONTESTS, Site};
use crate::common::http::Response;
use crate::common::people::{Caller, gavel};
use crate::common::rejudging::{Jury, LUCKY, RIGHT, expect, text};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::until;

/// Whether a file below a directory contains this text.
pub(crate) fn has_text(directory: &Path, text: &str) -> bool {
    let grep = Command::new("grep")
        .args(["-rqsF", text])
        .arg(directory)
        .status();
    grep.unwrap().success()
}

fn delete(who: &Caller, url: &str, path: &str) -> Response {
    who.send(url, &format!("DELETE /api/v1/{path}"), &Value::Null)
}

fn entry(jury: &Jury, source: &str) -> Value {
    json!({"problem": "own", "source": source, "contest": jury.contest, "team": "otters"})
}

fn await_erasures(site: &Site) {
    until("the erasures are finished", || {
        site.admin("retention show")["unfinishedErasures"] == json!([])
    });
}

#[test]
fn a_running_contest_and_an_open_rejudging_keep_what_they_use() {
    let site = Site::open(&[NO_CONTESTS, "retention.every_seconds=1"]).closed();
    let url = site.url();
    let jury = Jury::new(site.who("key add --tenant a --role admin"), url);
    site.admin("retention set a --contests 1s --practice 1s");
    let id = jury.judged(url, "otters", RIGHT);
    let is_stored = |id: &str| jury.who.get(url, &format!("submissions/{id}")).status == 200;
    let outlives_a_cleanup = || {
        let practice = jury.who.submit(url, &json!({}));
        until("a later submission expires", || !is_stored(&practice));
        is_stored(&id)
    };
    assert!(outlives_a_cleanup());

    let rejudging = jury.start(url);
    jury.correct(url);
    jury.end(url);
    assert!(outlives_a_cleanup());
    assert_eq!(jury.get(url, "problems/own/uses")["rejudgings"], 1);
    let version = format!("problems/own/versions/{}", jury.wrong_version);
    delete(&jury.who, url, &version).refused(409, "problem_in_use");
    delete(&jury.who, url, &format!("contests/{}", jury.contest)).refused(409, "conflict");

    expect(200, jury.act(url, &rejudging, "discard"));
    assert_eq!(delete(&jury.who, url, &version).status, 204);
    until("it expires", || !is_stored(&id));
    for (selection, skipped) in [
        (json!({"contest": jury.contest}), 1),
        (json!({"problem": "own"}), 1),
        (json!({"submission": id}), 1),
        (json!({"problem": "own", "verdict": "AC"}), 0),
    ] {
        let found = expect(202, jury.post(url, "rejudgings", &selection));
        assert_eq!(
            [&found["skipped"], &found["withoutSource"]],
            [skipped; 2],
            "{selection}"
        );
    }
}

#[test]
fn overriding_or_ignoring_a_deleted_submission_changes_the_solved_count() {
    let site = Site::open(&[NO_CONTESTS, "retention.every_seconds=1"]).closed();
    let url = site.url();
    let jury = Jury::new(site.who("key add --tenant a --role admin"), url);
    let ada = site.who("user add a/ada --team otters");
    let id = site.judged_for(&ada, &entry(&jury, RIGHT));
    site.admin("retention set a --contests 1s");
    jury.end(url);
    until("it expires", || {
        jury.who.get(url, &format!("submissions/{id}")).status == 404
    });
    let progress = || {
        let all = jury.get(url, "users/ada/progress");
        json!([all["attempts"], all["solved"]])
    };
    for (mut decision, expected) in [
        (json!({"type": "override", "verdict": "AC"}), [1, 1]),
        (json!({"type": "ignore"}), [0, 0]),
    ] {
        (decision["submission"], decision["reason"]) = (json!(id), json!("appeal"));
        let decided = jury.decide(url, decision);
        assert_eq!(progress(), json!(expected));
        jury.undo(url, &decided);
        assert_eq!(progress(), json!([1, 0]));
    }
}

#[test]
fn an_erasure_survives_a_crash_and_the_jury_decides_on_its_results() {
    panic_after_start("erasures");
    let mut site = Site::open(&[NO_CONTESTS]).closed();
    let jury = Jury::new(site.who("key add --tenant a --role admin"), site.url());
    let ada = site.who("user add a/ada --team otters");
    let [wrong, lucky] = [RIGHT, LUCKY].map(|it| site.judged_for(&ada, &entry(&jury, it)));
    let rejudging = jury.start(site.url());
    let compiled = site.server.data().join("compiled");
    jury.awaits(site.url(), &rejudging, "ready");
    assert!(has_text(&compiled, LUCKY));
    let key = site.admin("key add --tenant a --role admin");
    let mut erase = gavel(&format!("user erase ada --yes --url {}", site.url()));
    let mut request = erase.env("GAVEL_KEY", text(&key["token"])).spawn().unwrap();
    until("the account is gone", || {
        ada.role(site.url()) == "unauthorized"
    });
    request.kill().and_then(|()| request.wait()).unwrap();
    site.server.kill();
    site.server.start_again();
    await_erasures(&site);
    assert!(!has_text(&compiled, LUCKY));

    let url = site.url();
    let preview = jury.get(url, &format!("{rejudging}/preview"));
    assert_eq!(preview["deleted"], json!([wrong, lucky]));
    assert_eq!(
        expect(200, jury.act(url, &rejudging, "apply"))["skipped"],
        2
    );
    let ignore = json!({"type": "ignore", "submission": lucky, "reason": "copied"});
    let stranger = site.who("key add --tenant b --role admin");
    assert_eq!(
        stranger.send(url, "POST /api/v1/decisions", &ignore).status,
        404
    );
    let results = |url: &str| results_at(&jury, url);
    assert_eq!(results(url), json!([1, ["WA", "AC"]]));
    let ignored = jury.decide(url, ignore.clone());
    assert_eq!(results(url), json!([0, ["WA"]]));
    jury.post(url, "decisions", &ignore)
        .refused(409, "conflict");
    jury.undo(url, &ignored);
    assert_eq!(results(url), json!([1, ["WA", "AC"]]));
    let ignored = jury.decide(url, ignore);
    jury.decide(
        url,
        json!({"type": "override", "submission": wrong, "verdict": "AC"}),
    );
    assert_eq!(results(url), json!([1, ["AC"]]));
    jury.end(url);
    expect(
        200,
        jury.act(url, &format!("contests/{}", jury.contest), "finalise"),
    );

    site.stop_and_start();
    let url = site.url();
    let undo = format!("decisions/{ignored}/undo");
    assert_eq!(
        jury.post(url, &undo, &json!({"reason": "late"})).status,
        409
    );
    assert_eq!(results(url), json!([1, ["AC"]]));
    let listed = jury.get(url, &format!("decisions?contest={}", jury.contest));
    assert_eq!(listed["decisions"].as_array().unwrap().len(), 3);
}

#[test]
fn a_removed_tenant_is_not_served_and_stops_no_other_contest() {
    panic_after_start("tenant-data");
    let site = Site::open(&[NO_CONTESTS]).closed();
    let url = site.url();
    let key = site.admin("key add --tenant a --role admin");
    let owner = Jury::new(Caller::of(&key), url);
    let operator = site.who("key add --role operator");
    let source = format!("submissions/{}", owner.judged(url, "otters", RIGHT));
    let public = json!({"visibility": "public"});
    assert!(
        owner
            .who
            .send(url, "PATCH /api/v1/problems/own", &public)
            .status
            < 300
    );
    let contest = format!("contests/{}", owner.contest);
    let body = json!({"name": "Secret", "public": false,
        "startTime": owner.get(url, &contest)["startTime"],
        "duration": "5h", "problems": [{"id": "a~own"}], "teams": [{"id": "red"}]});
    let borrower = site.who("key add --tenant b --role admin");
    let other = text(&expect(201, borrower.send(url, "POST /api/v1/contests", &body))["id"]);
    let uses = owner.get(url, "problems/own/uses");
    assert_eq!(uses["contests"][0]["id"], owner.contest);
    assert_eq!(
        [&uses["otherContests"], &uses["otherRunningContests"]],
        [1, 1]
    );
    let refused = delete(&owner.who, url, "problems/own");
    assert!(refused.text.contains("1 other contest"), "{refused:?}");
    assert!(!format!("{uses}{}", refused.text).contains(&other));

    let team = site.who("user add b/red --team red");
    let user = site.who("user add b/bob");
    let served =
        |who: &Caller| [contest.as_str(), "problems/a~own"].map(|it| who.get(url, it).status);
    assert_eq!(served(&user), [200, 200]);
    site.admin(&format!("key revoke {}", text(&key["id"])));
    site.admin("tenant remove a");
    assert_eq!(served(&user), [404, 404]);
    site.judged_for(
        &team,
        &json!({"problem": "a~own", "contest": other, "team": "red"}),
    );
    delete(&operator, url, "admin/tenants/a?deleteData=true").refused(409, "conflict");
    assert_eq!(operator.get(url, &source).status, 200);

    site.admin("tenant remove a --delete-data --force");
    await_erasures(&site);
    assert_eq!(served(&operator), [404, 404]);
    for gone in [source, format!("{contest}/check")] {
        assert_eq!(operator.get(url, &gone).status, 404, "{gone}");
    }
    assert_eq!(
        borrower.get(url, "submissions").json()["submissions"][0]["user"],
        "red"
    );
}

/// Returns the solved problems of a team, and the verdicts in the Contest API.
fn results_at(jury: &Jury, url: &str) -> Value {
    let line = format!("GET /api/contests/{}/judgements", jury.contest);
    let all = expect(200, jury.who.send(url, &line, &Value::Null));
    let verdicts = all
        .as_array()
        .unwrap()
        .iter()
        .map(|it| &it["judgement_type_id"]);
    json!([
        jury.row(url, "otters")["numSolved"],
        Vec::from_iter(verdicts)
    ])
}
