//! A rolling upgrade under load from 0.2.0, the last version without commits.

mod identities;
mod rosters;
mod scores;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::JoinHandle;

use serde_json::{Value, json};

use super::upgrade;
use crate::cluster::fixture::member::{Directory, Member};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::{Client, Response};
use crate::common::people::{Caller, admin};
use crate::common::waiting::within;

#[test]
fn commits_start_after_the_last_gateway_and_nothing_is_lost() {
    let fixture = Fixture::new();
    let [mut first, mut last, mut away] =
        ["g1", "g2", "g3"].map(|name| previous(&fixture, "gateway", name));
    let mut host = previous(&fixture, "judgehost", "j1");
    let [at_first, at_last, at_away] = operators(&fixture, [&first, &last, &away]);
    // This gateway leaves before any upgraded one can know of it.
    let early = at_away.write_round("early");
    for operator in [&at_first, &at_last] {
        within("the early round is shared", WAIT_TIMEOUT, || {
            operator.state(&early) == complete()
        });
    }
    assert!(away.terminate(WAIT_TIMEOUT).success());

    at_first.reuse_names("before");
    at_last.wait_for_reused_names("before");
    let loads = [&at_first, &at_last].map(Load::start);
    let progress = || loads.iter().for_each(Load::wait_for_rounds);
    progress();
    upgrade(&mut first);
    at_last.reuse_names("at-old");
    at_first.reuse_names("at-new");
    at_first.wait_for_reused_names("at-old");
    assert!(at_first.imports_tenant_wide("at-new", &at_last));
    refuses_hidden_scoreboard(&first, &at_first);
    progress();
    assert!(last.terminate(WAIT_TIMEOUT).success());
    loads[0].wait_for_rounds();
    assert!(!at_first.has_commits(), "the stopped gateway is still old");
    last.start.program = first.start.program.clone();
    last.start_again();
    within("commits start", WAIT_TIMEOUT, || {
        at_first.has_commits() && at_last.has_commits()
    });
    // The old judgehost also judges the versions that commits have made.
    let mixed = at_last.write_round("mixed");
    at_first.has(&mixed);
    at_last.reuse_names("after");
    assert!(!at_last.imports_tenant_wide("after", &at_first));
    let identities = at_first.identities();
    assert_eq!(at_last.identities(), identities);
    progress();
    upgrade(&mut host);
    progress();
    let mut rounds: Vec<Round> = loads.into_iter().flat_map(Load::stop).collect();
    rounds.extend([early, mixed]);
    for round in &rounds {
        at_first.has(round);
        at_last.has(round);
    }
    eprintln!("both gateways have all {} rounds", rounds.len());

    old_gateway_overwrites_nothing(&mut away, [&at_first, &at_last, &at_away]);
    for operator in [&at_first, &at_last, &at_away] {
        assert_eq!(operator.identities(), identities);
    }
}

/// The old gateway would show it to everybody.
fn refuses_hidden_scoreboard(gateway: &Member, operator: &Operator) {
    let body = json!({"name": "Exam", "startTime": "2099-01-01T09:00:00Z", "duration": "1h",
        "scoreboardVisibility": "staff"});
    let who = Caller::default().with("authorization", &operator.bearer);
    within("the setting is refused", WAIT_TIMEOUT, || {
        let response = who.send(gateway.url(), "POST /api/v1/contests", &body);
        assert!(response.status >= 400, "{response:?}");
        response.json()["code"] == "upgrade_unfinished"
    });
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

/// The old gateway returns and changes what commits have changed. It is then upgraded too.
fn old_gateway_overwrites_nothing(away: &mut Member, all: [&Operator; 3]) {
    let [at_first, at_last, at_away] = all;
    let paths = ["problems/early", "contests/early"];
    for path in paths {
        at_first.write("PATCH", path, &json!({"name": "committed"}));
    }
    away.start_again();
    away.ready();
    within("the old gateway is reported", WAIT_TIMEOUT, || {
        at_first.read("system")["cluster"]["warnings"]
            .to_string()
            .contains("g3")
    });
    for path in paths {
        at_away.write("PATCH", path, &json!({"name": "overwritten"}));
    }
    // The old gateway publishes packages in the background. Judging takes longer than that.
    let source = "read -r a b; sleep 0.7; echo $((a + b))";
    let id = at_away.submit("sum", source);
    let is_unchanged = |operator: &Operator| {
        operator.wait_for_verdict(&id);
        for path in paths {
            assert_eq!(
                operator.read(path)["name"],
                "committed",
                "{path} at {}",
                operator.gateway
            );
        }
    };
    is_unchanged(at_first);
    is_unchanged(at_last);
    // It has skipped the start of the history.
    away.may_differ = true;
    upgrade(away);
    all.into_iter().for_each(is_unchanged);
}

fn previous(fixture: &Fixture, role: &'static str, name: &str) -> Member {
    let mut start = fixture.member(role, name).set("languages.only=bash");
    let program = std::env::var_os("GAVEL_TEST_PREVIOUS");
    start.program = program
        .expect("GAVEL_TEST_PREVIOUS is what deploy/released 0e0a293 prints")
        .into();
    let member = fixture.start(start.set("admission.address_bucket.burst=1000000"));
    member.ready();
    member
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

/// A client that stays with one gateway, as 0.2.0 requires for edits.
#[derive(Clone)]
struct Operator {
    directory: Directory,
    gateway: String,
    bearer: String,
}

impl Operator {
    /// Repeats a request until the gateway decides it. Also returns whether it was repeated.
    fn send(&self, method: &str, path: &str, body: &Value) -> (Response, bool) {
        let line = format!("{method} /api/v1/{path}");
        let (mut response, mut tries) = (None, 0);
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

    fn has_commits(&self) -> bool {
        self.read("system")["cluster"]["commits"]["started"]
            .as_bool()
            .unwrap()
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

/// An operator who writes one round after another, until this is stopped or dropped.
struct Load {
    stopped: Arc<AtomicBool>,
    count: Arc<AtomicUsize>,
    thread: Option<JoinHandle<Vec<Round>>>,
}

impl Load {
    fn start(operator: &Operator) -> Self {
        let (stopped, count) = (Arc::<AtomicBool>::default(), Arc::<AtomicUsize>::default());
        let operator = operator.clone();
        Self {
            stopped: Arc::clone(&stopped),
            count: Arc::clone(&count),
            thread: Some(std::thread::spawn(move || {
                let mut rounds = Vec::new();
                while !stopped.load(Ordering::Relaxed) {
                    let id = format!("{}-{}", operator.gateway, rounds.len());
                    rounds.push(operator.write_round(&id));
                    count.store(rounds.len(), Ordering::Relaxed);
                }
                rounds
            })),
        }
    }

    fn wait_for_rounds(&self) {
        let wanted = self.count.load(Ordering::Relaxed) + 4;
        within("more rounds are written", 2 * WAIT_TIMEOUT, || {
            assert!(
                !self.thread.as_ref().unwrap().is_finished(),
                "a write failed"
            );
            self.count.load(Ordering::Relaxed) >= wanted
        });
    }

    fn stop(mut self) -> Vec<Round> {
        self.stopped.store(true, Ordering::Relaxed);
        self.thread.take().unwrap().join().unwrap()
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.stopped.store(true, Ordering::Relaxed);
    }
}
