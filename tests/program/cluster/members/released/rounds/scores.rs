//! The scores that the last release has finalised, at two gateways.

use std::sync::Arc;

use judging::ids::Timestamp;
use judging::times::format_time;
use serde_json::{Value, json};

use super::{Operator, released, upgrade};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::cluster::members::replies::{delayed_order, producer, wait_for_reply};
use crate::common::people::admin;
use crate::common::waiting::within;

#[test]
fn final_scores_survive_the_upgrade_and_the_deletion_of_their_versions() {
    let fixture = Fixture::new();
    let mut first = released(&fixture, "gateway", "g1");
    let mut host = released(&fixture, "judgehost", "j1");
    admin(&first.start.data, "init");
    admin(
        &first.start.data,
        &format!("tenant add a --broker-user {}", producer(&fixture)),
    );
    let key = admin(&first.start.data, "key add --role operator");
    let [one, other] = ["g1", "g2"].map(|name| Operator {
        directory: Arc::clone(&fixture.directory),
        gateway: name.to_owned(),
        bearer: format!("Bearer {}", key["token"].as_str().unwrap()),
    });
    let version = one.play("final");
    upgrade(&mut [&mut first, &mut host]);
    one.write("DELETE", &version, &Value::Null);
    let _last = fixture.gateway("g2");
    for operator in [&one, &other] {
        assert_eq!(operator.total("final"), 10.0, "at {}", operator.gateway);
    }
    delayed_submissions_change_nothing(&fixture, [&one, &other]);
}

fn delayed_submissions_change_nothing(fixture: &Fixture, both: [&Operator; 2]) {
    let wire = fixture.wire();
    let send = |id: &str, status| {
        let body = json!({"problem": id, "language": "bash", "source": "echo 0", "contest": id, "team": "red"});
        wait_for_reply(&wire, &delayed_order(&wire, fixture, &body), status)
    };
    let tries = |at: &Operator| {
        at.read("contests/final/scoreboard")["rows"][0]["problems"][0]["numJudged"].take()
    };
    send("final", "done");
    assert_eq!(both.map(tries), [2, 2]);
    assert!(
        both[1]
            .read("contests/final/check")
            .to_string()
            .contains("stored_after_final")
    );
    both[0].write("POST", "contests/final/reopen", &Value::Null);
    assert_eq!(both.map(tries), [3, 3]);
}

fn problem(id: &str) -> Value {
    json!({
        "id": id, "timeLimitMs": 10_000,
        "groups": [{"name": "small", "points": 40}, {"name": "big", "points": 60}],
        "testcases": [
            {"input": "1 2\n", "output": "3\n", "group": "small"},
            {"input": "50 60\n", "output": "110\n", "group": "big"},
        ],
    })
}

impl Operator {
    /// Finalises a contest in which a team solves each subtask once, and then edits its problem.
    /// Returns the path of the version that judged.
    fn play(&self, id: &str) -> String {
        let version = self.write("POST", "problems", &problem(id)).json();
        let start = format_time(Timestamp(supervision::clock::wall_now().0 - 3_600_000));
        let contest = json!({
            "id": id, "name": id, "tenant": "a", "startTime": start, "duration": "5h",
            "scoring": "ioi", "problems": [{"id": id, "points": 10}], "teams": [{"id": "red"}],
        });
        self.write("POST", "contests", &contest);
        let act = |action: &str| {
            self.send("POST", &format!("contests/{id}/{action}"), &Value::Null)
                .0
                .status
        };
        for source in ["echo 3", "echo 110"] {
            let body = json!({"problem": id, "language": "bash", "source": source, "contest": id, "team": "red"});
            let accepted = self.write("POST", "submissions", &body).json();
            self.wait_for_verdict(accepted["id"].as_str().unwrap());
        }
        assert_eq!(act("end"), 200);
        within("it is final", WAIT_TIMEOUT, || act("finalise") == 200);
        let testcase = json!({"input": "2 2\n", "output": "4\n", "group": "small"});
        self.write("POST", &format!("problems/{id}/testcases"), &testcase);
        format!(
            "problems/{id}/versions/{}",
            version["hash"].as_str().unwrap()
        )
    }

    fn total(&self, id: &str) -> Value {
        self.read(&format!("contests/{id}/scoreboard"))["rows"][0]["score"].take()
    }
}
