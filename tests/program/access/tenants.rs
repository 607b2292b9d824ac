//! Isolation between tenants and between teams.

use serde_json::{Value, json};

use super::Site;
use crate::common::feed::types;
use crate::common::people::{Caller, assert_disconnected};

fn listed(site: &Site, who: &Caller, query: &str) -> Vec<String> {
    let mut ids = Vec::new();
    let mut cursor = String::new();
    loop {
        let page = who
            .get(site.url(), &format!("submissions?limit=1&{query}{cursor}"))
            .json();
        let lines = page["submissions"].as_array().unwrap().iter();
        ids.extend(lines.map(|line| line["id"].as_str().unwrap().to_owned()));
        let Some(next) = page["nextCursor"].as_str() else {
            return ids;
        };
        cursor = format!("&cursor={next}");
    }
}

/// Returns everything that a caller can read about a submission and a contest.
fn feed_messages(site: &Site, who: &Caller, submission: &str, contest: &str) -> Vec<Value> {
    let url = site.url();
    let who = who.with("x-request-id", "same");
    let paths = [
        format!("submissions/{submission}"),
        format!("submissions/{submission}/source"),
        format!("submissions?contest={contest}"),
        format!("contests/{contest}"),
        format!("contests/{contest}/scoreboard"),
        format!("contests/{contest}/scoreboard?view=jury"),
    ];
    let mut feed_messages = paths.map(|path| who.get(url, &path).json()).to_vec();
    feed_messages.push(
        who.send(
            url,
            &format!("POST /api/v1/submissions/{submission}/cancel"),
            &Value::Null,
        )
        .json(),
    );
    feed_messages.push(
        who.offer(url, &json!({"contest": contest, "team": "otters"}))
            .json(),
    );
    let mut feed = who.feed(url).unwrap();
    feed.follow_submission(submission, 0);
    feed.follow_contest(contest, 0);
    for name in [
        json!({"submissionId": submission}),
        json!({"contestId": contest}),
    ] {
        let mut error = feed.next().unwrap()["payload"].take();
        // An error repeats the id that the client sent.
        assert_eq!(error["subscription"].take(), name);
        feed_messages.push(error);
    }
    feed_messages
}

#[test]
fn data_of_one_tenant_is_invisible_to_another() {
    let site = Site::open(&[]).closed();
    let url = site.url();
    let [a, b] = ["a", "b"].map(|it| site.who(&format!("key add --role admin --tenant {it}")));
    // A private contest of `a` has the configured `sum`, so `b` needs its own.
    let sum = json!({"id": "sum", "testcases": [{"input": "1 2\n", "output": "3\n"}]});
    assert_eq!(b.send(url, "POST /api/v1/problems", &sum).status, 201);
    let once = |who: &Caller, user| {
        who.with("x-gavel-user", user)
            .with("idempotency-key", "once")
    };
    let hidden = once(&a, "ada").submit(url, &json!({"contest": "private", "team": "otters"}));
    let own = once(&b, "ada").submit(url, &json!({}));
    let bobs = once(&b, "bob").submit(url, &json!({}));
    assert_eq!(once(&b, "ada").submit(url, &json!({})), own);

    let namesake = site.who("user add b/ada --team otters --judge-of private");
    for who in [&b, &namesake, &Caller::default()] {
        let nothing = feed_messages(&site, who, &uuid::Uuid::now_v7().to_string(), "nowhere");
        assert_eq!(feed_messages(&site, who, &hidden, "private"), nothing);
        assert!(!who.get(url, "contests").text.contains("private"));
        assert!(!who.get(url, "problems").text.contains("\"exam\""));
    }
    assert_eq!(listed(&site, &a, ""), [&*hidden]);
    assert_eq!(
        listed(&site, &site.who("key add --role operator"), "tenant=a"),
        [&*hidden]
    );
    b.get(url, "submissions?tenant=a").refused(403, "forbidden");
    let pupils = ["user add a/otter --team otters", "user add a/pupil"];
    let reads = pupils.map(|it| site.who(it).get(url, "problems/exam").status);
    assert_eq!(reads, [200, 404]);
    assert_eq!(listed(&site, &b, ""), [&*bobs, &own]);
    assert_eq!(listed(&site, &b, "user=ada"), [&*own]);
    assert_eq!(listed(&site, &namesake, ""), [&*own]);
    for list in ["tenants", "users", "keys"] {
        assert!(!a.get(url, &format!("admin/{list}")).text.contains("\"b\""));
    }
    b.offer(url, &json!({"contest": "open", "team": "otters"}))
        .refused(403, "forbidden");
}

#[test]
fn public_team_and_judge_see_different_views_of_a_submission() {
    let site = Site::open(&[]).closed();
    let url = site.url();
    let public = Caller::default();
    let team = site.who("user add a/otter --team otters");
    let other_team = site.who("user add a/newt --team newts");
    let judge = site.who("user add a/judy --judge-of open,frozen");
    let entry = |contest| json!({"contest": contest, "team": "otters"});
    let id = team
        .with("x-gavel-user", "newt")
        .submit(url, &entry("open"));
    for (who, expected) in [
        (&judge, [true; 3]),
        (&team, [true, true, false]),
        (&other_team, [true, false, false]),
        (&public, [true, false, false]),
    ] {
        let events = json!(who.follow(url, &id)).to_string();
        for text in [events, who.get(url, &format!("submissions/{id}")).text] {
            assert_eq!(
                ["WA", "sample/1", "provenance"].map(|it| text.contains(it)),
                expected,
                "{text}"
            );
        }
    }

    let late = team.submit(url, &entry("frozen"));
    team.follow(url, &late);
    for who in [&public, &other_team] {
        let view = who.get(url, &format!("submissions/{late}")).json();
        assert_eq!(
            (&view["status"], &view["verdict"]),
            (&json!("queued"), &Value::Null)
        );
        assert_eq!(listed(&site, who, "contest=frozen"), [&*late]);
        for asking in ["verdict=WA", "status=done", "user=otter"] {
            assert_eq!(
                listed(&site, who, &format!("contest=frozen&{asking}")),
                [""; 0]
            );
        }
        let mut feed = who.feed(url).unwrap();
        feed.follow_submission(&late, 0);
        feed.until("submission_queued");
        feed.send(
            &json!({"type": "subscribe", "payload": {"contestId": "frozen", "view": "jury"}}),
        );
        assert_eq!(types(&feed.until("error")), ["error"]);
    }
    other_team
        .offer(url, &entry("open"))
        .refused(403, "forbidden");
    team.offer(url, &json!({})).refused(403, "forbidden");
    team.offer(url, &json!({"problem": "unseen"}))
        .refused(422, "unknown_problem");
    assert!(!team.get(url, "problems").text.contains("unseen"));
}

#[test]
fn data_from_before_accounts_has_no_tenant_until_one_adopts_it() {
    let site = Site::open(&["http.behind_access_control=true"]);
    let anybody = Caller::bearer("meant for a proxy").with("x-gavel-user", "a");
    let old = anybody.submit(site.url(), &json!({}));
    let seizing = anybody.send(
        site.url(),
        "POST /api/v1/admin/keys",
        &json!({"role": "operator"}),
    );
    seizing.refused(409, "conflict");
    let feed = anybody.feed(site.url()).unwrap();
    let mut site = site.closed();
    assert_disconnected(feed);
    let named = Caller::default().with("x-gavel-user", "a");
    named
        .offer(site.url(), &json!({}))
        .refused(401, "unauthorized");

    let all = ["--tenant a", "--tenant b", "--role operator"]
        .map(|it| site.who(&format!("key add {it}")));
    let see = || all.each_ref().map(|who| listed(&site, who, "") == [&*old]);
    assert_eq!(see(), [false, false, true]);
    site.admin("tenant adopt b");
    assert_eq!(see(), [false, true, true]);

    site.server.kill();
    std::fs::remove_dir_all(site.server.data().join("store")).unwrap();
    site.admin("recover");
    site.server.start_again();
    assert_eq!(
        named.role(site.url()),
        "public",
        "a lost store opens nothing"
    );
    assert_eq!(site.who("init").role(site.url()), "operator");
}
