//! Simultaneous requests about a contest at two gateways have the results that one server gives.
//! No read waits for a change to arrive.

use std::assert_matches;
use std::sync::Barrier;

use serde_json::{Value, json};

use super::feeds::tenants;
use crate::cluster::fixture::Fixture;
use crate::common::people::Caller;
use crate::common::rejudging::{Jury, LUCKY, expect, text};
use crate::common::rosters::{read_during, roster};

/// The organiser of a running contest, and two gateways.
struct Pair<'a> {
    jury: Jury,
    urls: [&'a str; 2],
}

fn upcoming(id: &str) -> Value {
    json!({"id": id, "name": id, "startTime": "2099-01-01T09:00:00Z", "duration": "5h"})
}

#[track_caller]
fn assert_one_wins(statuses: [u16; 2], won: u16, lost: u16) {
    assert!(
        statuses == [won, lost] || statuses == [lost, won],
        "{statuses:?}"
    );
}

impl Pair<'_> {
    /// Sends one request such as `POST contests` to each gateway, at the same moment.
    fn race(&self, who: &Caller, requests: [(&str, Value); 2]) -> [u16; 2] {
        let start = &Barrier::new(2);
        std::thread::scope(|scope| {
            let both = [0, 1].map(|n| {
                let line = requests[n].0.replacen(' ', " /api/v1/", 1);
                let body = &requests[n].1;
                scope.spawn(move || {
                    start.wait();
                    who.send(self.urls[n], &line, body).status
                })
            });
            both.map(|it| it.join().unwrap())
        })
    }

    /// Returns what both gateways have at a path.
    fn read(&self, path: &str) -> Value {
        let [one, other] = self.urls.map(|url| self.jury.get(url, path));
        assert_eq!(one, other, "{path}");
        one
    }

    /// Creates a contest, and returns its path.
    fn create(&self, id: &str) -> String {
        let created = expect(201, self.jury.post(self.urls[0], "contests", &upcoming(id)));
        format!("contests/{}", text(&created["id"]))
    }

    fn edits(&self, round: usize) {
        let who = &self.jury.who;
        let path = self.create(&format!("edited{round}"));
        let started = expect(200, self.jury.act(self.urls[1], &path, "start"));
        let [freeze, extend] = ["freeze", "extend"].map(|it| format!("POST {path}/{it}"));
        let both = [(&*freeze, Value::Null), (&*extend, json!({"by": "15m"}))];
        assert_eq!(self.race(who, both), [200, 200]);
        let changed = self.read(&path);
        assert_eq!(changed["phase"], "frozen");
        assert!(text(&changed["endTime"]) > text(&started["endTime"]));

        let read = who.get(self.urls[0], &path);
        let careful = who.with("if-match", read.header("etag").unwrap());
        let edit = format!("PATCH {path}");
        let add = format!("POST {path}/teams");
        let both = [
            (&*edit, json!({"name": "New"})),
            (&*add, json!({"id": "late"})),
        ];
        let statuses = self.race(&careful, both);
        let changed = self.read(&path);
        assert_matches!(statuses, [200, 412] | [412, 201]);
        assert_eq!(changed["name"] == "New", statuses[0] == 200);
        assert_eq!(changed["teams"][0]["id"] == "late", statuses[1] == 201);
        let log = self.read(&format!("{path}/audit"));
        assert_eq!(log["entries"].as_array().unwrap().len(), 5, "{log}");

        let same = ("POST contests", upcoming(&format!("twin{round}")));
        assert_one_wins(self.race(who, [same.clone(), same]), 201, 409);
    }

    /// An edit that loses against a deletion finds no contest, and not a changed one.
    fn edit_and_deletion(&self, round: usize) {
        let who = &self.jury.who;
        let path = self.create(&format!("deleted{round}"));
        let read = who.get(self.urls[0], &path);
        let careful = who.with("if-match", read.header("etag").unwrap());
        let [edit, delete] = ["PATCH", "DELETE"].map(|it| format!("{it} {path}"));
        let statuses = self.race(
            &careful,
            [(&*edit, json!({"name": "New"})), (&*delete, Value::Null)],
        );
        assert_matches!(statuses, [200, 412] | [404, 204]);
    }

    /// A question either prevents final results, or comes too late.
    fn question_and_finalising(&self, round: usize) {
        let path = self.create(&format!("ended{round}"));
        expect(
            201,
            self.jury
                .post(self.urls[0], &format!("{path}/teams"), &json!({"id": "t"})),
        );
        for (url, action) in self.urls.into_iter().zip(["start", "end"]) {
            expect(200, self.jury.act(url, &path, action));
        }
        let [ask, finalise] = ["clarifications", "finalise"].map(|it| format!("POST {path}/{it}"));
        let both = [
            (&*ask, json!({"team": "t", "text": "Why?"})),
            (&*finalise, Value::Null),
        ];
        let statuses = self.race(&self.jury.who, both);
        assert_matches!(statuses, [201, 409] | [409, 200]);
    }

    /// A contest never gets a problem that is deleted at the same moment.
    fn listing_and_deleting(&self, round: usize) {
        let id = format!("listed{round}");
        let path = self.create(&id);
        let testcases = json!([{"input": "1", "output": "1"}]);
        let problem = json!({"id": id, "name": id, "timeLimitMs": 1000, "testcases": testcases});
        expect(201, self.jury.post(self.urls[1], "problems", &problem));
        let list = format!("PATCH {path}");
        let delete = format!("DELETE problems/{id}");
        let both = [
            (&*list, json!({"problems": [{"id": id}]})),
            (&*delete, Value::Null),
        ];
        let statuses = self.race(&self.jury.who, both);
        assert_matches!(statuses, [200, 409] | [422, 204]);
    }

    /// Ten questions of a team may wait for an answer.
    fn questions(&self) {
        let path = format!("contests/{}/clarifications", self.jury.contest);
        let line = format!("POST {path}");
        let body = json!({"team": "newts", "text": "Why?"});
        expect(201, self.jury.post(self.urls[0], &path, &body));
        let ask = || self.race(&self.jury.who, [(); 2].map(|()| (&*line, body.clone())));
        assert_eq!([(); 4].map(|()| ask()), [[201; 2]; 4]);
        assert_one_wins(ask(), 201, 409);
    }

    fn results(&self) {
        let jury = &self.jury;
        let [first, second] = self.urls;
        let solved = || [second, first].map(|url| jury.row(url, "otters")["numSolved"] == 1);
        let id = jury.judged(first, "otters", LUCKY);
        assert_eq!(solved(), [true; 2]);
        let decision = jury.decide(first, json!({"type": "ignore", "submission": id}));
        assert_eq!(solved(), [false; 2]);
        jury.undo(first, &decision);
        assert_eq!(solved(), [true; 2]);

        jury.correct(first);
        let path = jury.start(first);
        jury.awaits(second, &path, "ready");
        let [apply, discard] = ["apply", "discard"].map(|it| format!("POST {path}/{it}"));
        let statuses = self.race(&jury.who, [(&apply, Value::Null), (&discard, Value::Null)]);
        assert_one_wins(statuses, 200, 409);
        let is_applied = statuses[0] == 200;
        assert_eq!(solved(), [!is_applied; 2]);
        assert_eq!(self.read(&path)["status"] == "applied", is_applied);
        let log = self
            .read(&format!("contests/{}/audit", jury.contest))
            .to_string();
        let audited = ["rejudging.apply", "rejudging.discard"].map(|it| log.contains(it));
        assert_eq!(audited, [is_applied, !is_applied]);
    }

    /// The commit travels in parts.
    fn large_edit(&self) {
        let who = &self.jury.who;
        let path = self.create("large");
        let edit = |teams| {
            who.send(
                self.urls[0],
                &format!("PATCH /api/v1/{path}"),
                &roster(teams),
            )
        };
        expect(200, edit(500));
        // On a slow machine, the other gateway refuses requests while it stores the commit.
        let read = || {
            let mut attempts = (0..10).map(|_| who.get(self.urls[1], &path));
            attempts
                .find(|it| it.json()["code"] != "replica_behind")
                .expect("it catches up")
        };
        read_during(|| edit(3000), read);
    }

    fn starts(&self) {
        const TEAMS: usize = 200;
        let jury = &self.jury;
        let path = &self.create("exam");
        let known = Vec::from_iter((0..TEAMS / 2).map(|n| json!({"id": format!("t{n}")})));
        let edit = json!({"window": "1h", "openRegistration": true, "teams": known});
        expect(
            200,
            jury.who
                .send(self.urls[0], &format!("PATCH /api/v1/{path}"), &edit),
        );
        expect(200, jury.act(self.urls[0], path, "start"));
        let barrier = &Barrier::new(TEAMS);
        std::thread::scope(|scope| {
            for n in 0..TEAMS {
                scope.spawn(move || {
                    let body = json!({"team": format!("t{n}")});
                    barrier.wait();
                    expect(
                        200,
                        jury.post(self.urls[n % 2], &format!("{path}/clock"), &body),
                    );
                });
            }
        });
        for (rest, word) in [("", "startedAt"), ("/audit?limit=1000", "team.start")] {
            assert_eq!(
                self.read(&format!("{path}{rest}"))
                    .to_string()
                    .matches(word)
                    .count(),
                TEAMS
            );
        }
    }

    fn last_tries(&self) {
        let Jury { who, contest, .. } = &self.jury;
        let entry = json!({"problem": "own", "language": "bash", "source": LUCKY,
            "contest": contest, "team": "newts"});
        for limit in 1..=3 {
            let edit = format!("PATCH /api/v1/contests/{contest}");
            expect(
                200,
                who.send(self.urls[0], &edit, &json!({"maxTries": limit})),
            );
            let both = [(); 2].map(|()| ("POST submissions", entry.clone()));
            assert_one_wins(self.race(who, both), 202, 403);
        }
    }
}

#[test]
fn concurrent_contest_requests_at_two_gateways_are_serialised() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let [admin, _] = tenants(&fixture, &first);
    let pair = Pair {
        jury: Jury::new(admin, first.url()),
        urls: [first.url(), second.url()],
    };
    for round in 0..6 {
        pair.edits(round);
        pair.edit_and_deletion(round);
        pair.question_and_finalising(round);
    }
    pair.questions();
    pair.results();
    pair.last_tries();
    pair.starts();
    pair.large_edit();
    (0..4).for_each(|round| pair.listing_and_deleting(round));
}
