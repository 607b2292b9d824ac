//! Translates the model's requests into HTTP, and the responses into its outcomes. A response that
//! the model does not know fails the test.

use std::time::Duration;

use serde_json::{Value, json};

use super::model::{Kind, Object, Outcome, Request};
use crate::cluster::fixture::member::Directory;
use crate::common::http::{Client, Response};

pub(super) const GATEWAYS: [&str; 3] = ["g1", "g2", "g3"];
/// Shorter than the longest pause, so that a gateway also executes requests that were given up.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The gateways, and an operator's API key.
pub(super) struct Api {
    pub(super) directory: Directory,
    pub(super) token: String,
}

impl Api {
    /// Sends a request once. A tag is what a later request needs: the value for `If-Match`, or the
    /// id of a key or a submission. `tag` comes from the read that `request` relies on.
    pub(super) fn send(
        &self,
        gateway: &str,
        object: &Object,
        request: Request,
        tag: &str,
    ) -> (Outcome, String) {
        let (line, body) = encode(object, request, tag);
        let token = match request {
            Request::Use => token_of(object),
            _ => self.token.clone(),
        };
        let condition = matches!(request, Request::EditIf(..)).then_some(tag);
        let Some(response) = self.ask(gateway, &line, &token, condition, &body) else {
            return (Outcome::Unknown, String::new());
        };
        let outcome = match (request, response.status) {
            (Request::Read, 200) => return decode(object, &response),
            (Request::Submit(_), 202) => return (Outcome::Done, text(&response.json()["id"])),
            (Request::Submit(_), 422) if response.json()["code"] == "unknown_problem" => {
                Outcome::Absent
            }
            (Request::Use, 200) => Outcome::Found([number(&response.json()["user"]); 2]),
            (Request::Use, 401) | (_, 404) => Outcome::Absent,
            (Request::Create(_), 409) | (Request::EditIf(..), 412) => Outcome::Refused,
            (_, 200 | 201 | 204) => Outcome::Done,
            (_, 503) => Outcome::Unknown,
            _ => panic!("{line} at {gateway}: {response:?}"),
        };
        (outcome, String::new())
    }

    /// Returns the testcase that judged a program that prints `answer`, once it has a verdict.
    pub(super) fn judged_with(&self, id: &str, answer: usize) -> Option<usize> {
        let line = format!("GET /api/v1/submissions/{id}");
        let response = self.ask(GATEWAYS[0], &line, &self.token, None, &Value::Null)?;
        let submission = response.json();
        if submission["verdict"].as_str()? == "AC" {
            return Some(answer);
        }
        assert_eq!(submission["verdict"], "WA", "{submission}");
        // The validator's message quotes both the output and the expected answer.
        let run = submission["runs"][0].to_string();
        let mut quoted = run.split("answer-").skip(1).filter_map(|rest| {
            rest.split(|it: char| !it.is_ascii_digit())
                .next()?
                .parse::<usize>()
                .ok()
        });
        let expected = quoted.find(|it| *it != answer);
        assert!(expected.is_some(), "{submission}");
        expected
    }

    fn ask(
        &self,
        gateway: &str,
        line: &str,
        token: &str,
        condition: Option<&str>,
        body: &Value,
    ) -> Option<Response> {
        let url = self.directory.lock().get(gateway)?.clone();
        let bearer = format!("Bearer {token}");
        let mut headers = vec![("authorization", bearer.as_str())];
        headers.extend(condition.map(|tag| ("if-match", tag)));
        Client::with_timeout(&url, TIMEOUT)
            .ask(line, &headers, body)
            .ok()
    }
}

/// Returns the request line and the body.
fn encode(object: &Object, request: Request, tag: &str) -> (String, Value) {
    use Request::{Create, Delete, Edit, EditIf, Read, Revoke, Submit, Upload, Use};
    let Object { kind, name: id } = object;
    let all = match kind {
        Kind::Problem => "/api/v1/problems",
        Kind::Contest => "/api/v1/contests",
        Kind::Key => "/api/v1/admin/keys",
        Kind::Submission => "/api/v1/submissions",
    };
    let line = match (kind, request) {
        (Kind::Problem, Read) => format!("GET {all}/{id}/definition"),
        (Kind::Key, Read) => format!("GET {all}"),
        (_, Read) => format!("GET {all}/{id}"),
        (_, Use) => "GET /api/v1/whoami".to_owned(),
        (_, Submit(_)) => "POST /api/v1/submissions".to_owned(),
        (_, Create(_) | Upload(_)) => format!("POST {all}"),
        (_, Edit(0, _) | EditIf(0, ..)) => format!("PATCH {all}/{id}"),
        (Kind::Problem, Edit(..) | EditIf(..)) => format!("PATCH {all}/{id}/testcases/1"),
        (_, Edit(..) | EditIf(..)) => format!("PATCH {all}/{id}/teams/team"),
        (_, Delete) => format!("DELETE {all}/{id}"),
        (_, Revoke(_)) => format!("DELETE {all}/{tag}"),
    };
    let name = |new: usize| format!("{id}-{new}");
    // A problem's definition shows only the size of the input.
    let testcase =
        |new: usize| json!({"input": "\n".repeat(new), "output": format!("answer-{new}\n")});
    let body = match (kind, request) {
        (_, Read | Use | Delete | Revoke(_)) => Value::Null,
        (_, Submit(answer)) => {
            json!({"problem": id, "language": "bash", "source": format!("echo answer-{answer}")})
        }
        (_, Upload(new)) => json!({
            "id": id, "name": name(new), "timeLimitMs": 10_000, "testcases": [testcase(new)],
        }),
        (Kind::Key, Create(new)) => json!({"name": name(new), "token": token_of(object)}),
        (_, Create(new)) => json!({
            "id": id, "name": name(new), "startTime": "2047-01-09T09:00:00Z", "duration": "5h",
            "teams": [{"id": "team", "name": name(new)}],
        }),
        (Kind::Problem, Edit(1, new) | EditIf(1, new, _)) => testcase(new),
        (_, Edit(_, new) | EditIf(_, new, _)) => json!({"name": name(new)}),
    };
    (line, body)
}

/// Returns the outcome and the tag of a read.
fn decode(object: &Object, response: &Response) -> (Outcome, String) {
    let body = response.json();
    let (fields, tag) = match object.kind {
        Kind::Problem => {
            let testcase = body["testcases"][0]["inputBytes"].as_u64().unwrap() as usize;
            ([number(&body["name"]), testcase], text(&body["hash"]))
        }
        Kind::Contest => {
            let names = [&body["name"], &body["teams"][0]["name"]];
            (names.map(number), response.header("etag").unwrap().into())
        }
        Kind::Key => {
            let prefix = format!("{}-", object.name);
            let mut keys = body["keys"].as_array().unwrap().iter();
            match keys.find(|key| text(&key["name"]).starts_with(&prefix)) {
                Some(key) => ([number(&key["name"]); 2], text(&key["id"])),
                None => return (Outcome::Absent, String::new()),
            }
        }
        Kind::Submission => ([0; 2], String::new()),
    };
    (Outcome::Found(fields), tag)
}

fn token_of(key: &Object) -> String {
    format!("the-token-of-the-test-key-{}", key.name)
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Returns the number at the end of a name. A missing name is 0, which no request writes.
fn number(name: &Value) -> usize {
    let last = name.as_str().and_then(|name| name.rsplit('-').next());
    last.map_or(0, |digits| digits.parse().unwrap())
}
