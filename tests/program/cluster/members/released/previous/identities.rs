//! Names that change their meaning before, during and after a rolling upgrade.

use serde_json::{Value, json};

use super::Operator;
use crate::cluster::fixture::WAIT_TIMEOUT;
use crate::common::waiting::within;

/// When names are reused. A contest with each of these ids has two problems.
const TIMES: [&str; 4] = ["before", "at-old", "at-new", "after"];

impl Operator {
    /// Lets a tenant's contest use two problems. After its end, one of them is deleted and created
    /// again, and the tenant's own problem hides the other.
    pub(super) fn reuse_names(&self, when: &str) {
        let (shared, own) = (format!("shared-{when}"), format!("own-{when}"));
        self.upload(&shared, "first");
        self.upload(&format!("acme~{own}"), "first");
        let contest = json!({
            "id": when, "name": when, "tenant": "acme", "startTime": "2047-01-09T09:00:00Z",
            "duration": "5h", "problems": [{"id": shared}, {"id": own}], "teams": [{"id": "red"}],
        });
        self.write("POST", "contests", &contest);
        self.write("POST", &format!("contests/{when}/start"), &Value::Null);
        for problem in [&shared, &own] {
            let body = json!({
                "problem": problem, "language": "bash", "source": "echo first",
                "contest": when, "team": "red",
            });
            let accepted = self.write("POST", "submissions", &body).json();
            self.wait_for_verdict(accepted["id"].as_str().unwrap());
        }
        self.write("POST", &format!("contests/{when}/end"), &Value::Null);
        self.write(
            "DELETE",
            &format!("problems/acme~{own}?force=true"),
            &Value::Null,
        );
        for name in [shared, own] {
            self.upload(&format!("acme~{name}"), "second");
        }
    }

    /// Version 0.2.0 shares its uploads in the background.
    pub(super) fn wait_for_reused_names(&self, when: &str) {
        for name in ["shared", "own"] {
            let path = format!("problems/acme~{name}-{when}/testcases/1");
            within(&path, WAIT_TIMEOUT, || {
                self.read(&path)["output"] == "second\n"
            });
        }
    }

    /// Checks what the reused names mean, and returns the report of the migration.
    pub(super) fn identities(&self) -> Value {
        let report = self.read("admin/identities");
        for when in TIMES {
            let place = format!("{when} at {}: {report}", self.gateway);
            let (shared, own) = (format!("shared-{when}"), format!("own-{when}"));
            let ids = self.read(&format!("contests/{when}"))["problemIds"].take();
            assert_eq!(ids[&shared], format!("operator~{shared}"), "{place}");
            assert_eq!(ids[&own], format!("acme~{own}@deleted"), "{place}");
            let board = self.read(&format!("contests/{when}/scoreboard"));
            assert_eq!(board["rows"][0]["numSolved"], 2, "{place}");
            let inherited = self.read(&format!("submissions?problem=acme~{own}"));
            assert_eq!(inherited["submissions"], json!([]), "{place}");
            // Only one gateway has bound the contest.
            let audit = self.read(&format!("contests/{when}/audit")).to_string();
            let expected: usize = if when == "after" { 0 } else { 2 };
            assert_eq!(audit.matches("problem.bind").count(), expected, "{place}");
        }
        assert_eq!(
            report["differences"].as_array().unwrap().len(),
            6,
            "{report}"
        );
        report
    }

    fn upload(&self, id: &str, answer: &str) {
        let testcases = json!([{"input": "1\n", "output": format!("{answer}\n")}]);
        self.write(
            "POST",
            "problems",
            &json!({"id": id, "timeLimitMs": 10_000, "testcases": testcases}),
        );
    }
}
