//! An upgrade between rounds in which operators change problems, contests and keys.

mod scores;

use std::sync::Arc;

use serde_json::{Value, json};

use super::{released, upgrade};
use crate::cluster::fixture::member::{Directory, Member};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::{Client, Response};
use crate::common::people::{Caller, admin};
use crate::common::waiting::within;

#[test]
fn no_change_is_lost_and_a_gateway_that_was_away_catches_up() {
    let fixture = Fixture::new();
    let [mut first, mut last, mut away] =
        ["g1", "g2", "g3"].map(|name| released(&fixture, "gateway", name));
    let mut host = released(&fixture, "judgehost", "j1");
    let [at_first, at_last, at_away] = operators(&fixture, [&first, &last, &away]);
    let early = at_away.write_round("early");
    assert!(away.terminate(WAIT_TIMEOUT).success());

    let mut rounds = vec![early, at_first.write_round("before")];
    upgrade(&mut [&mut first, &mut last, &mut host]);
    rounds.push(at_last.write_round("after"));
    away.start.program = crate::common::server::GAVEL.into();
    away.start_again();
    away.ready();
    for round in &rounds {
        for operator in [&at_first, &at_last, &at_away] {
            operator.has(round);
        }
    }
}

/// Creates the first account and a tenant, and returns a client for each gateway.
fn operators(fixture: &Fixture, gateways: [&Member; 3]) -> [Operator; 3] {
    admin(&gateways[0].start.data, "init");
    admin(&gateways[0].start.data, "tenant add acme");
    let key = admin(&gateways[0].start.data, "key add --role operator");
    gateways.map(|gateway| {
        within("the key is known", WAIT_TIMEOUT, || {
            let keys = Caller::of(&key).get(gateway.url(), "admin/keys");
            keys.text.contains(key["id"].as_str().unwrap())
        });
        Operator {
            directory: Arc::clone(&fixture.directory),
            gateway: gateway.start.name.clone(),
            bearer: format!("Bearer {}", key["token"].as_str().unwrap()),
        }
    })
}

/// The acknowledged writes of [`Operator::write_round`].
struct Round {
    /// The id of the problem and of the contest.
    id: String,
    submission: String,
    /// A valid key and a revoked one.
    keys: [Caller; 2],
}

/// The [`Operator::state`] of a round that has lost nothing.
fn complete() -> Value {
    json!({
        "answer": "right\n", "contest": "edited", "team": "otters", "verdict": "AC",
        "keys": ["service", "unauthorized"],
    })
}

/// A client that stays with one gateway.
struct Operator {
    directory: Directory,
    gateway: String,
    bearer: String,
}

impl Operator {
    /// Repeats a request until the gateway decides it. Also returns whether it was repeated.
    fn send(&self, method: &str, path: &str, body: &Value) -> (Response, bool) {
        let line = format!("{method} /api/v1/{path}");
        let mut response = None;
        let mut tries = 0;
        within(&line, 2 * WAIT_TIMEOUT, || {
            let url = self.directory.lock().get(&self.gateway).cloned();
            let headers = [("authorization", self.bearer.as_str())];
            response = url.and_then(|url| Client::new(&url).ask(&line, &headers, body).ok());
            tries += 1;
            response
                .as_ref()
                .is_some_and(|it| !matches!(it.status, 429 | 503))
        });
        (response.unwrap(), tries > 1)
    }

    fn write(&self, method: &str, path: &str, body: &Value) -> Response {
        let (response, is_repeated) = self.send(method, path, body);
        let was_done =
            is_repeated && matches!((method, response.status), ("POST", 409) | ("DELETE", 404));
        assert!(
            response.status < 300 || was_done,
            "{method} {path} at {}: {response:?}",
            self.gateway
        );
        response
    }

    fn read(&self, path: &str) -> Value {
        self.send("GET", path, &Value::Null).0.json()
    }

    fn submit(&self, problem: &str, source: &str) -> String {
        let body = json!({"problem": problem, "language": "bash", "source": source});
        let accepted = self.write("POST", "submissions", &body).json();
        accepted["id"].as_str().unwrap().to_owned()
    }

    fn wait_for_verdict(&self, id: &str) {
        let path = format!("submissions/{id}");
        within(&path, 3 * WAIT_TIMEOUT, || {
            self.read(&path)["status"] == "done"
        });
    }

    /// Creates and edits a problem, a contest and keys, and submits to the corrected problem.
    fn write_round(&self, id: &str) -> Round {
        let testcases = json!([{"input": "1\n", "output": "wrong\n"}]);
        self.write(
            "POST",
            "problems",
            &json!({"id": id, "timeLimitMs": 10_000, "testcases": testcases}),
        );
        self.write(
            "PATCH",
            &format!("problems/{id}/testcases/1"),
            &json!({"output": "right\n"}),
        );
        let submission = self.submit(id, "echo right");
        let contest =
            json!({"id": id, "name": id, "startTime": "2047-01-09T09:00:00Z", "duration": "5h"});
        self.write("POST", "contests", &contest);
        self.write(
            "PATCH",
            &format!("contests/{id}"),
            &json!({"name": "edited"}),
        );
        self.write(
            "POST",
            &format!("contests/{id}/teams"),
            &json!({"id": "otters"}),
        );
        let keys = [(); 2].map(|()| self.write("POST", "admin/keys", &json!({})).json());
        let revoked = format!("admin/keys/{}", keys[1]["id"].as_str().unwrap());
        self.write("DELETE", &revoked, &Value::Null);
        Round {
            id: id.to_owned(),
            submission,
            keys: keys.each_ref().map(Caller::of),
        }
    }

    fn state(&self, round: &Round) -> Value {
        let contest = self.read(&format!("contests/{}", round.id));
        let url = self.directory.lock()[&self.gateway].clone();
        json!({
            "answer": self.read(&format!("problems/{}/testcases/1", round.id))["output"],
            "contest": contest["name"],
            "team": contest["teams"][0]["id"],
            "verdict": self.read(&format!("submissions/{}", round.submission))["verdict"],
            "keys": round.keys.each_ref().map(|key| key.role(&url)),
        })
    }

    fn has(&self, round: &Round) {
        self.wait_for_verdict(&round.submission);
        assert_eq!(
            self.state(round),
            complete(),
            "{} at {}",
            round.id,
            self.gateway
        );
    }
}
