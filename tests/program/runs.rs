//! Runs without a problem, and the features built on them: batches, webhooks and the compatible
//! APIs.

mod batches;
mod jobe;
pub(crate) mod jobe_access;
mod judge0;
mod judge0_rules;
mod launching;
mod ordinary;
mod others;
mod own;
mod results;
pub(crate) mod runtimes;
mod turns;
mod unit_tests;
mod verdicts;

use base64::Engine;
use serde_json::{Value, json};

use crate::common::http::{Response, ask};
use crate::common::packages;
use crate::common::server::{Options, Server};

/// An open server with the problem `sum`.
pub(crate) struct Open {
    pub(crate) server: Server,
    dir: tempfile::TempDir,
}

impl Open {
    pub(crate) fn with(set: &[&str]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        packages::sum(dir.path());
        let options = Options {
            problems: vec![dir.path().to_owned()],
            ..Options::default()
        };
        let set = ["webhooks.allow=127.0.0.1"].iter().chain(set);
        Self {
            server: Server::start(set.fold(options, |all, one| all.with(one))),
            dir,
        }
    }

    /// Starts a server that has only these languages, without waiting for the self-tests of all.
    fn only(languages: &str, set: &[&str]) -> Self {
        let options = Options {
            tests_languages: true,
            ..Options::default()
        }
        .with(&format!("languages.only={languages}"))
        .with("admission.user_bucket.burst=1000");
        Self {
            server: Server::start(set.iter().fold(options, |all, one| all.with(one))),
            dir: tempfile::tempdir().unwrap(),
        }
    }

    /// Returns the finished run, or the error.
    fn run(&self, body: &Value) -> Value {
        let created = self.post("/api/v1/runs", body).json();
        created["id"]
            .as_str()
            .map(|id| self.ended(id))
            .unwrap_or(created)
    }

    pub(crate) fn post(&self, path: &str, body: &Value) -> Response {
        ask(self.server.url(), &format!("POST {path}"), &[], body)
    }

    pub(crate) fn ask(&self, line: &str) -> Response {
        ask(self.server.url(), line, &[], &Value::Null)
    }

    pub(crate) fn get(&self, path: &str) -> Value {
        self.ask(&format!("GET {path}")).json()
    }

    /// Submits a batch of `runs` or `submissions`, which must all be accepted, and returns their
    /// ids.
    pub(crate) fn batch(&self, kind: &str, items: impl IntoIterator<Item = Value>) -> Vec<String> {
        let response = self
            .post(
                &format!("/api/v1/{kind}/batch"),
                &json!({"items": Value::from_iter(items)}),
            )
            .json();
        response["items"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| {
                it["id"]
                    .as_str()
                    .unwrap_or_else(|| panic!("{it}"))
                    .to_owned()
            })
            .collect()
    }

    pub(crate) fn ended(&self, id: &str) -> Value {
        let mut tries = (0..6).map(|_| self.get(&format!("/api/v1/runs/{id}?wait=20")));
        tries
            .find(|it| it["status"] == "done")
            .unwrap_or_else(|| panic!("{id} does not end"))
    }
}

pub(crate) fn bash(source: &str) -> Value {
    json!({"language": "bash", "source": source})
}

pub(crate) fn merged(mut usual: Value, more: &Value) -> Value {
    usual
        .as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    usual
}

/// Parses a table with `N` JSON values per row.
fn rows<const N: usize>(table: &str) -> Vec<[Value; N]> {
    let all: Vec<Value> = serde_json::Deserializer::from_str(table)
        .into_iter()
        .map(Result::unwrap)
        .collect();
    all.chunks(N)
        .map(|row| row.to_vec().try_into().unwrap())
        .collect()
}

/// Asserts the fields in `wanted`. A string that starts with `~` matches as a substring.
#[track_caller]
pub(crate) fn has(found: &Value, wanted: &Value) {
    fn fits(found: &Value, wanted: &Value) -> bool {
        match (found, wanted) {
            (Value::Object(_), Value::Object(all)) => {
                all.iter().all(|(name, it)| fits(&found[name], it))
            }
            (Value::Array(own), Value::Array(all)) => {
                own.len() == all.len() && own.iter().zip(all).all(|(own, it)| fits(own, it))
            }
            (Value::String(own), Value::String(text)) if text.starts_with('~') => {
                own.contains(&text[1..])
            }
            _ => found == wanted,
        }
    }
    assert!(
        fits(found, wanted),
        "wanted {:.600}\nfound {:.2000}",
        wanted.to_string(),
        found.to_string()
    );
}

fn base64(bytes: impl AsRef<[u8]>) -> String {
    base64::engine::general_purpose::STANDARD.encode(bytes)
}

/// A zip archive in base64.
fn zip<N: ToString, C: AsRef<[u8]>>(files: impl IntoIterator<Item = (N, C)>) -> String {
    let mut zip = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (name, content) in files {
        zip.start_file(name.to_string(), zip::write::SimpleFileOptions::default())
            .unwrap();
        std::io::Write::write_all(&mut zip, content.as_ref()).unwrap();
    }
    base64(zip.finish().unwrap().into_inner())
}
