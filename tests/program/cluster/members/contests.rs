//! A whole contest over two gateways, one of which is killed.

use judging::ids::Timestamp;
use serde_json::{Value, json};

use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::people::{Caller, admin};
use crate::common::waiting::within;

const RIGHT: &str = "read a b; echo $((a + b))";

/// A contest and its organiser, who also submits for the teams.
struct Play {
    organiser: Caller,
    id: String,
}

impl Play {
    fn send(&self, at: &Member, method: &str, rest: &str, body: &Value) -> Value {
        let line = format!("{method} /api/v1/contests/{}{rest}", self.id);
        let response = self.organiser.send(at.url(), &line, body);
        assert!(response.status < 300, "{line}: {response:?}");
        response.json()
    }

    /// Changes the contest at one gateway, and waits until the others have the change.
    fn change(&self, gateways: &[&Member], rest: &str, body: &Value) {
        let changed = self.send(gateways[0], "POST", rest, body);
        for other in &gateways[1..] {
            within("the change arrives", WAIT_TIMEOUT, || {
                self.read(other, "") == changed
            });
        }
    }

    fn read(&self, at: &Member, rest: &str) -> Value {
        let path = format!("contests/{}{rest}", self.id);
        self.organiser.get(at.url(), &path).json()
    }

    fn submit(&self, at: &Member, team: &str, source: &str) {
        let entry = json!({"contest": self.id, "team": team, "source": source});
        self.organiser.submit(at.url(), &entry);
    }

    /// Returns the lines of the event feed, after the line `since` if there is one.
    fn events(&self, at: &Member, since: Option<&Value>) -> Vec<Value> {
        let mut line = format!("GET /api/contests/{}/event-feed?stream=false", self.id);
        line.extend(since.map(|it| format!("&since_token={}", it["token"].as_str().unwrap())));
        let response = self.organiser.send(at.url(), &line, &Value::Null);
        assert_eq!(response.status, 200, "{response:?}");
        response
            .text
            .lines()
            .map(|it| serde_json::from_str(it).unwrap())
            .collect()
    }

    /// Checks that a gateway continues another one's feed without gaps or repeated results.
    fn resumes(&self, at: &Member, received: &[Value]) {
        let results = |lines: Vec<Value>| {
            let kinds = ["submissions", "judgements", "runs"];
            let results = lines
                .iter()
                .filter(|line| kinds.iter().any(|it| line["type"] == *it));
            Vec::from_iter(results.map(|line| line["data"].clone()))
        };
        let resumed = [received, &self.events(at, received.last())].concat();
        let fresh = self.events(at, None);
        let is_new = |line: &Value| resumed.iter().all(|it| it["token"] != line["token"]);
        assert!(fresh.iter().all(is_new), "no gateway repeats a token");
        assert_eq!(results(resumed), results(fresh));
    }

    /// Waits until a view shows each team with these numbers of solved and pending problems.
    fn shows(&self, at: &Member, view: &str, expected: &str) {
        within(expected, WAIT_TIMEOUT, || {
            let board = self.read(at, &format!("/scoreboard?view={view}"));
            let rows = board["rows"].as_array().into_iter().flatten().map(|row| {
                let team = row["teamId"].as_str().unwrap();
                let pending = &row["problems"][0]["numPending"];
                format!("{team} {} {pending}", row["numSolved"])
            });
            Vec::from_iter(rows).join(", ") == expected
        });
    }
}

#[test]
fn a_contest_goes_on_when_a_gateway_is_killed() {
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let data = first.start.data.clone();
    let none = Value::Null;
    admin(&data, "init");
    admin(&data, "tenant add a");
    let organiser = Caller::of(&admin(&data, "key add --tenant a"));
    let start =
        judging::times::format_time(Timestamp(supervision::clock::wall_now().0 + 3_600_000));
    let body = json!({
        "name": "Final", "startTime": start, "duration": "5h", "public": true,
        "problems": [{"id": "sum"}], "teams": [{"id": "otters"}, {"id": "newts"}],
    });
    let created = organiser.send(first.url(), "POST /api/v1/contests", &body);
    assert_eq!(created.status, 201, "{created:?}");
    let id = created.json()["id"].as_str().unwrap().to_owned();
    let play = Play { organiser, id };
    play.shows(&second, "jury", "newts 0 0, otters 0 0");
    let mut spectator = Caller::default().feed(second.url()).unwrap();
    spectator
        .send(&json!({"type": "subscribe", "payload": {"contestId": play.id, "updates": true}}));
    spectator.send(&json!({"type": "ping"}));
    spectator.until("pong");

    play.change(&[&first, &second], "/start", &none);
    spectator.until("contest_changed");
    play.submit(&first, "otters", RIGHT);
    play.submit(&second, "newts", "echo 0");
    play.send(&first, "POST", "/announcements", &json!({"text": "Lunch"}));
    spectator.until("clarification");
    play.change(&[&second, &first], "/freeze", &none);
    play.change(&[&first, &second], "/teams", &json!({"id": "late"}));
    play.submit(&first, "newts", RIGHT);
    let received = play.events(&first, None);
    first.kill();

    play.change(&[&second], "/extend", &json!({"by": "15m"}));
    play.submit(&second, "late", "echo 0");
    play.shows(&second, "jury", "otters 1 0, newts 1 0, late 0 0");
    play.shows(&second, "public", "otters 1 0, late 0 1, newts 0 1");
    play.resumes(&second, &received);
    play.change(&[&second], "/end", &none);
    play.change(&[&second], "/finalise", &none);

    first.start_again();
    first.ready();
    within("it catches up", WAIT_TIMEOUT, || {
        play.read(&first, "") == play.read(&second, "")
    });
    play.shows(&first, "public", "otters 1 0, late 0 1, newts 0 1");
    play.change(&[&first, &second], "/thaw", &none);
    for gateway in [&first, &second] {
        play.shows(gateway, "public", "otters 1 0, newts 1 0, late 0 0");
    }
    for part in ["/audit", "/clarifications"] {
        assert_eq!(play.read(&first, part), play.read(&second, part));
    }
}

#[test]
fn a_correction_reaches_the_subscribers_of_another_gateway() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let send = |line: &str, body: Value| {
        let response = Caller::default().send(first.url(), line, &body);
        assert!(response.status < 300, "{line}: {response:?}");
    };
    let limit = || Caller::default().get(second.url(), "problems/own").json()["timeLimitMs"].take();
    let testcases = json!([{"input": "", "output": ""}]);
    let problem = json!({"id": "own", "name": "Own", "timeLimitMs": 1000, "testcases": testcases});
    send("POST /api/v1/problems", problem);
    let contest = json!({
        "id": "final", "name": "Final", "startTime": "2099-01-01T09:00:00Z", "duration": "5h",
        "problems": [{"id": "own"}],
    });
    send("POST /api/v1/contests", contest);
    within("the problem arrives", WAIT_TIMEOUT, || limit() == 1000.0);
    let mut feed = Caller::default().feed(second.url()).unwrap();
    feed.send(&json!({"type": "subscribe", "payload": {"contestId": "final", "updates": true}}));
    feed.send(&json!({"type": "ping"}));
    feed.until("pong");

    send("PATCH /api/v1/problems/own", json!({"timeLimitMs": 2000}));
    while feed.next().unwrap()["payload"]["parts"] != json!(["problems"]) {}
    assert_eq!(limit(), 2000.0);
}
