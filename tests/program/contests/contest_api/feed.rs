//! The event feed gives what the endpoints return, however it is read.

use std::collections::HashSet;
use std::io::{BufRead, Lines};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use super::replica::Replica;
use super::{Client, contest, feed_path};
use crate::common::people::{Caller, admin};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::until;
use crate::contests::{ALMOST, ContestFixture, RIGHT, WRONG, in_minutes};

/// One caller, who reads the feed on one connection and also reconnects after each step.
struct Follower {
    client: Client,
    stream: Lines<Box<dyn BufRead>>,
    streamed: Vec<Value>,
    resumed: Vec<Value>,
    /// The lines of all connections without a token.
    repeated: Vec<Value>,
}

impl Follower {
    /// Connects the public, a team and an admin.
    fn all(fixture: &ContestFixture) -> [Self; 3] {
        let team = Client::new(fixture, &fixture.newts).newest();
        [
            Client::public(fixture),
            team,
            Client::new(fixture, &fixture.organiser),
        ]
        .map(|client| Self {
            stream: client.open("contests/final/event-feed").lines(),
            streamed: Vec::new(),
            resumed: Vec::new(),
            repeated: Vec::new(),
            client,
        })
    }

    fn catch_up(&mut self) {
        let expected = Replica::of_endpoints(&self.client);
        let fresh = self.client.events(None);
        assert_eq!(Replica::of_events(&fresh), expected);
        assert_passes_the_official_check(&fresh);
        self.repeated.extend(fresh);
        self.resumed.extend(self.client.events(self.resumed.last()));
        assert_eq!(Replica::of_events(&self.resumed), expected);
        while Replica::of_events(&self.streamed) != expected {
            let line = self.stream.next().unwrap().unwrap();
            self.streamed
                .extend((!line.is_empty()).then(|| line.parse::<Value>().unwrap()));
        }
    }

    /// Checks what an overlay needs: it skips known tokens, and reconnects without one.
    fn assert_serves_an_overlay(&self) {
        let mut tokens = HashSet::new();
        for line in self
            .streamed
            .iter()
            .chain(&self.resumed)
            .chain(&self.repeated)
        {
            assert!(tokens.insert(line["token"].as_str()), "{line}");
        }
        assert_eq!(
            Replica::of_events(&self.repeated).results(),
            Replica::of_endpoints(&self.client).results()
        );
    }

    fn resume_from_every_token(&self) {
        let expected = Replica::of_endpoints(&self.client);
        for lines in [&self.streamed, &self.resumed] {
            for (index, line) in lines.iter().enumerate() {
                let rest = self.client.events(Some(line));
                let replica = Replica::of_events(lines[..=index].iter().chain(&rest));
                assert_eq!(replica, expected, "after {line}");
            }
        }
    }
}

fn catch_up(followers: &mut [Follower]) {
    for follower in followers {
        follower.catch_up();
        follower.assert_serves_an_overlay();
    }
}

/// The check allows an array only before a deletion, and few deletions of a type.
fn assert_passes_the_official_check(fresh: &[Value]) {
    let others = Vec::from_iter(fresh.iter().filter(|it| !it["data"].is_object()));
    let mut kinds = HashSet::new();
    for pair in others.chunks(2) {
        assert_eq!(json!([pair[0]["data"], pair[1]["data"]]), json!([[], null]));
        assert!(pair[0]["type"] == pair[1]["type"] && kinds.insert(pair[0]["type"].as_str()));
    }
}

/// Returns a new feed, without the random serial number and the checksum of each token.
fn comparable_feed(client: &Client) -> Vec<Value> {
    let mut lines = client.events(None);
    for line in &mut lines {
        let bytes = URL_SAFE_NO_PAD
            .decode(line["token"].as_str().unwrap())
            .unwrap();
        line["token"] = json!([bytes[0] & 7, &bytes[4..40]]);
    }
    lines
}

fn rejudge(fixture: &ContestFixture) {
    let made = fixture.ok(
        &fixture.judge,
        "POST rejudgings",
        &json!({"contest": "final"}),
    );
    let path = format!("rejudgings/{}", made["id"].as_str().unwrap());
    until("it is ready", || {
        fixture.get(&fixture.judge, &path)["status"] == "ready"
    });
    fixture.ok(&fixture.judge, &format!("POST {path}/apply"), &Value::Null);
}

/// Makes a decision, and returns the request that undoes it.
fn decide(fixture: &ContestFixture, mut decision: Value) -> String {
    decision["reason"] = json!("test");
    let made = fixture.ok(&fixture.judge, "POST decisions", &decision);
    format!("POST decisions/{}/undo", made["id"].as_str().unwrap())
}

#[test]
fn replayed_feed_matches_the_endpoints_throughout_a_contest() {
    panic_after_start("event-feeds");
    let mut fixture = contest(&json!({"startTime": in_minutes(60)}));
    let mut followers = Follower::all(&fixture);
    let [public, team, staff] = followers.each_ref().map(|it| it.client.clone());
    staff.expect(
        201,
        "POST clarifications",
        &json!({"text": "Hint", "problem_id": "sum"}),
    );
    catch_up(&mut followers);
    let early = json!([team.events(None), team.get("scoreboard")]).to_string();
    assert!(
        !early.contains("sum\"") && !early.contains("Hint"),
        "{early}"
    );

    fixture.act("start");
    fixture.judged(&fixture.newts, "newts", ALMOST);
    fixture.judged(&fixture.organiser, "moles", WRONG);
    let asked = team.expect(201, "POST clarifications", &json!({"text": "Why?"}));
    let reply = |text| json!({"text": text, "reply_to_id": asked["id"]});
    staff.expect(201, "POST clarifications", &reply("No."));
    catch_up(&mut followers);

    fixture.act("freeze");
    let frozen = fixture.judged(&fixture.otters, "otters", RIGHT);
    fixture.judged(&fixture.newts, "newts", RIGHT);
    staff.expect(201, "POST clarifications", &reply("Yes."));
    catch_up(&mut followers);
    let counts = |path| [&public, &team, &staff].map(|it| it.column(path, "id").len());
    assert_eq!(
        ["teams", "groups", "organizations"].map(counts),
        [[2, 2, 3]; 3]
    );
    assert_eq!(
        ["submissions", "judgements"].map(counts),
        [[3, 3, 4], [1, 2, 4]]
    );
    assert_eq!(
        counts("runs")[..2],
        [0, 2],
        "a team gets its runs on samples"
    );

    let before = [&public, &team].map(comparable_feed);
    decide(
        &fixture,
        json!({"type": "override", "submission": frozen, "verdict": "WA"}),
    );
    assert_eq!(
        [&public, &team].map(comparable_feed),
        before,
        "even the tokens stay"
    );
    rejudge(&fixture);
    catch_up(&mut followers);
    for action in ["end", "finalise", "thaw", "reopen", "finalise"] {
        fixture.act(action);
        catch_up(&mut followers);
    }
    assert_eq!(
        public.column("judgements?judgement_type_id=WA", "submission_id"),
        [frozen]
    );
    assert_eq!(public.get("awards/winner")["team_ids"], json!(["newts"]));
    resume_after_a_restart(&mut fixture, followers);
}

fn resume_after_a_restart(fixture: &mut ContestFixture, followers: [Follower; 3]) {
    let before = followers.each_ref().map(|it| comparable_feed(&it.client));
    fixture.restart();
    for (mut follower, lines) in followers.into_iter().zip(before) {
        follower.client.url = fixture.url().to_owned();
        assert_eq!(comparable_feed(&follower.client), lines);
        assert!(follower.client.events(follower.streamed.last()).is_empty());
        let last = lines
            .iter()
            .position(|it| it["data"]["end_of_updates"].is_string());
        assert_eq!(last, Some(lines.len() - 1));
        follower.resume_from_every_token();
    }
}

#[test]
fn the_feed_follows_edits_that_change_the_past() {
    let fixture = contest(&json!({"freezeDuration": "4h30m"}));
    let mut followers = Follower::all(&fixture);
    let [public, team, staff] = followers.each_ref().map(|it| it.client.clone());
    let solved = fixture.judged(&fixture.otters, "otters", RIGHT);
    fixture.judged(&fixture.newts, "newts", RIGHT);
    catch_up(&mut followers);
    let undo = decide(&fixture, json!({"type": "ignore", "submission": solved}));
    catch_up(&mut followers);
    assert_eq!(public.column("submissions", "team_id"), ["newts"]);
    let pauses = json!([{"from": in_minutes(-59), "until": in_minutes(-40)}]);
    for (line, body) in [
        (&*undo, json!({"reason": "test"})),
        (
            "PATCH contests/final/teams/otters",
            json!({"status": "hidden"}),
        ),
        (
            "PATCH contests/final/teams/otters",
            json!({"status": "ranked"}),
        ),
        ("DELETE contests/final/teams/moles", Value::Null),
        ("POST contests/final/end", Value::Null),
        ("POST contests/final/thaw", Value::Null),
        ("POST contests/final/extend", json!({"by": "1h"})),
        (
            "PATCH contests/final",
            json!({"pauses": pauses, "scoring": "ioi", "feedback": "testcase"}),
        ),
    ] {
        fixture.ok(&fixture.organiser, line, &body);
        catch_up(&mut followers);
    }
    followers[0].resume_from_every_token();
    assert_eq!(public.get("judgements"), json!([]), "it is frozen again");
    assert_eq!(team.column("runs", "run_time")[1..], [0, 0]);
    let submission = format!("submissions/{solved}");
    assert!(
        staff.get(&submission)["contest_time"]
            .as_str()
            .unwrap()
            .starts_with("0:4")
    );
    assert_eq!(staff.get("scoreboard")["rows"][0]["score"]["score"], 100.0);

    fixture.act("end");
    fixture.ok(&fixture.organiser, "POST users/otter/erase", &Value::Null);
    until("the feed has the erasure", || {
        staff.get(&submission)["files"] == json!([])
    });
    assert_eq!(staff.column("judgements", "score"), [100.0, 100.0]);
    assert_eq!(
        Replica::of_events(&staff.events(None)),
        Replica::of_endpoints(&staff)
    );
}

#[test]
fn a_quiet_feed_is_kept_alive_until_its_reader_loses_access() {
    let fixture = contest(&json!({}));
    let key = Caller::of(&admin(
        &fixture.server.data(),
        "user add a/tv --judge-of final",
    ));
    let [mut public, mut judge] =
        [Client::public(&fixture), Client::new(&fixture, &key)].map(|it| {
            it.open("contests/final/event-feed")
                .lines()
                .map(Result::unwrap)
        });
    assert!(public.any(|it| it.is_empty()) && judge.any(|it| it.is_empty()));
    admin(&fixture.server.data(), "user disable a/tv");
    assert!(judge.all(|it| it.is_empty()));
    fixture.edit(&json!({"public": false, "name": "Secret"}));
    assert!(public.all(|it| it.is_empty()));
    Client::public(&fixture).refuses(404, &feed_path(None));
}
