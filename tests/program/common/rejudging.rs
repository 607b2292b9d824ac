//! A contest whose problem has a wrong answer file, and the requests of its jury.

use std::time::{Duration, Instant, SystemTime};

use judging::ids::Timestamp;
use judging::times::format_time;
use serde_json::{Value, json};

use super::http::Response;
use super::people::Caller;

/// Solves the problem, so it fails until the answer file is corrected.
pub(crate) const RIGHT: &str = "read -r a b; echo $((a + b))";
/// Prints what the wrong answer file has.
pub(crate) const LUCKY: &str = "read -r a b; [ $a = 1 ] && echo 3 || echo 41";

/// An organiser of a running contest with the teams `otters` and `newts`, and the problem `own`.
pub(crate) struct Jury {
    pub(crate) who: Caller,
    pub(crate) contest: String,
    /// The version of the problem with the wrong answer.
    pub(crate) wrong_version: String,
}

impl Jury {
    /// Creates the problem and the contest as `who`.
    pub(crate) fn new(who: Caller, url: &str) -> Self {
        let wrong_version = upload(&who, url, "41\n");
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
        let now = now.unwrap().as_millis() as i64;
        let [start, end] = [-1, 4].map(|hours| format_time(Timestamp(now + hours * 3_600_000)));
        let teams = json!([{"id": "otters", "name": "Otters"}, {"id": "newts", "name": "Newts"}]);
        let body = json!({"name": "Round 1", "startTime": start, "endTime": end, "public": true,
            "problems": [{"id": "own"}], "teams": teams});
        let created = expect(201, who.send(url, "POST /api/v1/contests", &body));
        Self {
            contest: text(&created["id"]),
            wrong_version,
            who,
        }
    }

    /// Corrects the answer file.
    pub(crate) fn correct(&self, url: &str) {
        upload(&self.who, url, "42\n");
    }

    /// Ends the contest.
    pub(crate) fn end(&self, url: &str) {
        expect(
            200,
            self.act(url, &format!("contests/{}", self.contest), "end"),
        );
    }

    /// Submits for a team, as a user of its own.
    pub(crate) fn submit(&self, url: &str, team: &str, source: &str) -> String {
        let who = self
            .who
            .with("x-gavel-user", &uuid::Uuid::now_v7().to_string());
        let body =
            json!({"problem": "own", "source": source, "contest": self.contest, "team": team});
        who.submit(url, &body)
    }

    /// Submits for a team and waits for the verdict.
    pub(crate) fn judged(&self, url: &str, team: &str, source: &str) -> String {
        let id = self.submit(url, team, source);
        self.who.follow(url, &id);
        id
    }

    /// Posts to a path below `/api/v1/`.
    pub(crate) fn post(&self, url: &str, path: &str, body: &Value) -> Response {
        self.who.send(url, &format!("POST /api/v1/{path}"), body)
    }

    /// Reads a path below `/api/v1/`.
    pub(crate) fn get(&self, url: &str, path: &str) -> Value {
        expect(200, self.who.get(url, path))
    }

    /// Starts a rejudging of the problem, and returns its path.
    pub(crate) fn start(&self, url: &str) -> String {
        let body = json!({"contest": self.contest, "problem": "own"});
        format!(
            "rejudgings/{}",
            text(&expect(202, self.post(url, "rejudgings", &body))["id"])
        )
    }

    /// Waits until a rejudging has this status, and returns it.
    pub(crate) fn awaits(&self, url: &str, path: &str, status: &str) -> Value {
        let began = Instant::now();
        loop {
            let found = self.who.get(url, path).json();
            if found["status"] == status {
                return found;
            }
            assert!(began.elapsed().as_secs() < 120, "not {status}: {found}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Pauses, resumes, applies or discards a rejudging.
    pub(crate) fn act(&self, url: &str, path: &str, action: &str) -> Response {
        self.post(url, &format!("{path}/{action}"), &Value::Null)
    }

    /// Makes a decision, and returns its id.
    pub(crate) fn decide(&self, url: &str, mut body: Value) -> String {
        body["reason"] = json!("SECRET-reason");
        text(&expect(201, self.post(url, "decisions", &body))["id"])
    }

    pub(crate) fn undo(&self, url: &str, id: &str) {
        let body = json!({"reason": "SECRET-appeal"});
        let undone = expect(200, self.post(url, &format!("decisions/{id}/undo"), &body));
        assert_eq!(undone["undone"]["reason"], "SECRET-appeal");
    }

    /// Returns the verdict and the generation of each submission, as in `AC.2`.
    pub(crate) fn verdicts(&self, url: &str, ids: &[String]) -> Vec<String> {
        let one = |id| {
            let found = self.who.get(url, &format!("submissions/{id}")).json();
            format!(
                "{}.{}",
                found["verdict"].as_str().unwrap_or("-"),
                found["generation"]
            )
        };
        ids.iter().map(one).collect()
    }

    /// Returns a team's row on the jury's scoreboard.
    pub(crate) fn row(&self, url: &str, team: &str) -> Value {
        let board = self.get(
            url,
            &format!("contests/{}/scoreboard?view=jury", self.contest),
        );
        let mut rows = board["rows"].as_array().unwrap().iter();
        rows.find(|row| row["teamId"] == team).unwrap().clone()
    }
}

fn upload(who: &Caller, url: &str, answer: &str) -> String {
    let testcases = json!([{"input": "1 2\n", "output": "3\n", "sample": true},
        {"input": "20 22\n", "output": answer}]);
    let body = json!({"id": "own", "name": "Own", "timeLimitMs": 5000, "testcases": testcases});
    expect(201, who.send(url, "POST /api/v1/problems", &body));
    text(&expect(200, who.get(url, "problems/own/versions"))["versions"][0]["hash"])
}

/// Returns the body of a response that must have this status.
pub(crate) fn expect(status: u16, response: Response) -> Value {
    assert_eq!(response.status, status, "{response:?}");
    response.json()
}

pub(crate) fn text(value: &Value) -> String {
    value
        .as_str()
        .unwrap_or_else(|| panic!("not a text: {value}"))
        .to_owned()
}
