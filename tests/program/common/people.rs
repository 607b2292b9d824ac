//! Helpers for `gavel admin` and for callers with credentials.

use std::path::Path;
use std::process::{Command, Output};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::feed::Feed;
use super::http::{Response, ask};
use super::server::GAVEL;

/// Builds a `gavel` command from the words of `line`, without the tests' environment variables.
pub(crate) fn gavel(line: &str) -> Command {
    let mut command = Command::new(GAVEL);
    let others = std::env::vars().filter(|(name, _)| !name.starts_with("GAVEL_"));
    command.args(line.split(' ')).env_clear().envs(others);
    command
}

/// Runs `gavel admin` for a data directory.
pub(crate) fn try_admin(data: &Path, line: &str) -> Output {
    gavel(&format!("admin {line} --data"))
        .arg(data)
        .output()
        .unwrap()
}

/// Runs `gavel admin`, which must succeed, and returns its JSON output.
pub(crate) fn admin(data: &Path, line: &str) -> Value {
    let output = try_admin(data, &format!("{line} --json"));
    assert!(output.status.success(), "{line}: {output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

/// A caller, identified by the headers that it sends.
#[derive(Clone, Debug, Default)]
pub(crate) struct Caller(pub(crate) Vec<(&'static str, String)>);

impl Caller {
    /// Returns a caller with the API key or account that `gavel admin` created.
    pub(crate) fn of(made: &Value) -> Self {
        match ["token", "login", "password"].map(|field| made[field].as_str()) {
            [Some(token), ..] => Self::bearer(token),
            [None, login, password] => Self::basic(login.unwrap(), password.unwrap()),
        }
    }

    pub(crate) fn bearer(token: &str) -> Self {
        Self::default().with("authorization", &format!("Bearer {token}"))
    }

    pub(crate) fn basic(name: &str, password: &str) -> Self {
        let pair = STANDARD.encode(format!("{name}:{password}"));
        Self::default().with("authorization", &format!("Basic {pair}"))
    }

    /// Signs in and returns a caller with the session cookie, and the header that set the cookie.
    pub(crate) fn signed_in(base: &str, made: &Value) -> (Self, String) {
        let login = json!({"name": made["login"], "password": made["password"]});
        let response = Self::default().send(base, "POST /api/v1/session", &login);
        assert_eq!(response.status, 200, "{response:?}");
        let line = response.header("set-cookie").unwrap();
        let cookies = format!("other=1; {}", line.split(';').next().unwrap());
        (Self::default().with("cookie", &cookies), line.to_owned())
    }

    pub(crate) fn with(&self, header: &'static str, value: &str) -> Self {
        Self([self.0.clone(), vec![(header, value.to_owned())]].concat())
    }

    pub(crate) fn headers(&self) -> Vec<(&'static str, &str)> {
        self.0
            .iter()
            .map(|(name, value)| (*name, &**value))
            .collect()
    }

    pub(crate) fn send(&self, base: &str, line: &str, body: &Value) -> Response {
        ask(base, line, &self.headers(), body)
    }

    /// Sends a GET for a path below `/api/v1/`.
    pub(crate) fn get(&self, base: &str, path: &str) -> Response {
        self.send(base, &format!("GET /api/v1/{path}"), &Value::Null)
    }

    /// Returns the caller's role, or the error code if it is refused.
    pub(crate) fn role(&self, base: &str) -> String {
        let response = self.get(base, "whoami").json();
        response["role"]
            .as_str()
            .or(response["code"].as_str())
            .unwrap()
            .to_owned()
    }

    /// Submits a wrong program for `sum`. Fields in `more` override the defaults.
    pub(crate) fn offer(&self, base: &str, more: &Value) -> Response {
        let mut body = json!({"problem": "sum", "language": "bash", "source": "echo 0"});
        body.as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        self.send(base, "POST /api/v1/submissions", &body)
    }

    /// Like `offer`, but expects acceptance and returns the id.
    pub(crate) fn submit(&self, base: &str, more: &Value) -> String {
        let response = self.offer(base, more);
        assert_eq!(response.status, 202, "{response:?}");
        response.json()["id"].as_str().unwrap().to_owned()
    }

    pub(crate) fn feed(&self, base: &str) -> Option<Feed> {
        Feed::with(base, &self.headers())
    }

    /// The events of a submission up to its verdict.
    pub(crate) fn follow(&self, base: &str, id: &str) -> Vec<Value> {
        let mut feed = self.feed(base).unwrap();
        feed.follow_submission(id, 0);
        feed.until("verdict")
    }
}

/// Asserts that the server closes a connection because its credentials are no longer valid.
pub(crate) fn assert_disconnected(mut feed: Feed) {
    assert_eq!(
        feed.until("error").pop().unwrap()["payload"]["code"],
        "unauthorized"
    );
    assert_eq!(feed.next(), None);
}
