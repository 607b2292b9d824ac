//! The ICPC Contest API of the contest `final`.

mod clients;
mod domjudge;
mod feed;
mod replica;
mod writing;

use std::io::{BufRead, BufReader, Cursor, Write};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::{ContestFixture, merged};
use crate::common::http::Response;
use crate::common::people::Caller;

pub(super) const BASES: [&str; 2] = ["/api", "/api/2026-01"];
pub(crate) const COLLECTIONS: [&str; 11] = [
    "judgement-types",
    "languages",
    "problems",
    "groups",
    "organizations",
    "teams",
    "submissions",
    "judgements",
    "runs",
    "clarifications",
    "awards",
];

/// A caller of one version of the API.
#[derive(Clone)]
struct Client {
    url: String,
    base: &'static str,
    who: Caller,
}

impl Client {
    fn new(fixture: &ContestFixture, who: &Caller) -> Self {
        Self {
            url: fixture.url().to_owned(),
            base: BASES[0],
            who: who.clone(),
        }
    }

    fn public(fixture: &ContestFixture) -> Self {
        Self::new(fixture, &Caller::default())
    }

    fn newest(&self) -> Self {
        Self {
            base: BASES[1],
            ..self.clone()
        }
    }

    /// Sends a request such as `GET teams` below the contest.
    fn send(&self, line: &str, body: &Value) -> Response {
        let line = line.replace(' ', &format!(" {}/contests/final/", self.base));
        self.who.send(&self.url, &line, body)
    }

    fn expect(&self, status: u16, line: &str, body: &Value) -> Value {
        let response = self.send(line, body);
        assert_eq!(response.status, status, "{line} {body}: {response:?}");
        let body: Value = serde_json::from_str(&response.text).unwrap_or_default();
        if status >= 400 {
            assert_eq!(
                body,
                json!({"code": status, "message": body["message"].as_str().unwrap()})
            );
        }
        body
    }

    fn get(&self, path: &str) -> Value {
        self.expect(200, &format!("GET {path}"), &Value::Null)
    }

    fn refuses(&self, status: u16, path: &str) {
        self.expect(status, &format!("GET {path}"), &Value::Null);
    }

    /// Returns one property of each element of a collection.
    fn column(&self, path: &str, name: &str) -> Vec<Value> {
        self.get(path)
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it[name].clone())
            .collect()
    }

    /// Returns the lines of the feed up to now, after the line `since` if there is one.
    fn events(&self, since: Option<&Value>) -> Vec<Value> {
        let response = self.send(&format!("GET {}", feed_path(since)), &Value::Null);
        assert_eq!(response.status, 200, "{since:?}: {response:?}");
        assert_eq!(
            response.header("content-type"),
            Some("application/x-ndjson")
        );
        response
            .text
            .lines()
            .map(|it| serde_json::from_str(it).unwrap())
            .collect()
    }

    /// Opens a path below the base.
    fn open(&self, path: &str) -> Box<dyn BufRead> {
        let mut request = ureq::get(format!("{}{}/{path}", self.url, self.base));
        for (name, value) in &self.who.0 {
            request = request.header(*name, value);
        }
        let request = request
            .config()
            .proxy(None)
            .timeout_global(Some(Duration::from_mins(4)));
        Box::new(BufReader::new(
            request.build().call().unwrap().into_body().into_reader(),
        ))
    }
}

fn feed_path(since: Option<&Value>) -> String {
    let token = since.map(|it| format!("&since_token={}", it["token"].as_str().unwrap()));
    format!("event-feed?stream=false{}", token.unwrap_or_default())
}

/// Starts a server with a contest that has groups, organisations, medals and a hidden team.
fn contest(more: &Value) -> ContestFixture {
    let fixture = ContestFixture::open();
    let body = json!({
        "languages": ["bash"], "medals": {"gold": 1},
        "problems": [{"id": "sum", "rgb": "#ff0000", "color": "red"}],
        "teams": [
            {"id": "otters", "name": "\"Otters\"", "organization": "Université Laval", "groups": ["north"]},
            {"id": "newts", "organization": "MIT", "groups": ["south"]},
            {"id": "moles", "organization": "Jury", "groups": ["testers"], "status": "hidden"},
        ],
    });
    fixture.create(&merged(body, more));
    fixture
}

/// Returns the body that submits these files to `sum`.
fn submission(files: &[(&str, &str)]) -> Value {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        archive
            .start_file(*name, zip::write::SimpleFileOptions::default())
            .unwrap();
        archive.write_all(content.as_bytes()).unwrap();
    }
    let data = STANDARD.encode(archive.finish().unwrap().into_inner());
    json!({"problem_id": "sum", "language_id": "bash", "files": [{"data": data}]})
}
