//! A contestant who behaves like the web UI: it submits over HTTP and receives the verdict over a
//! WebSocket. Polling would take a fifth of a CPU away from the judge.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use judging::times::parse_time;
use serde_json::{Value, json};

use super::http_load::{Connection, get, post_with};
use super::ws_load::Socket;

/// The timeout for a verdict.
const VERDICT_TIMEOUT: Duration = Duration::from_mins(2);

/// A submission's queue time, judging time and total time from request to verdict.
pub(super) struct Times {
    pub(super) wait_ms: f64,
    pub(super) job_ms: f64,
    pub(super) whole_ms: f64,
}

/// A connected client that can submit once.
pub(super) struct Contestant {
    connection: Connection,
    socket: Socket,
}

impl Contestant {
    pub(super) async fn connect(address: SocketAddr) -> anyhow::Result<Self> {
        Ok(Self {
            connection: Connection::open(address).await?,
            socket: Socket::open(address, None).await?,
        })
    }

    /// Submits, and returns when the submission is accepted.
    pub(super) async fn submit(mut self, submission: &Value) -> anyhow::Result<()> {
        self.until_verdict("", submission, "AC").await.map(drop)
    }

    /// Submits as the given user. Returns the milliseconds until the verdict, and the submission.
    pub(super) async fn judged(
        mut self,
        user: &str,
        submission: &Value,
        expected: &str,
    ) -> anyhow::Result<(f64, Value)> {
        let began = Instant::now();
        let line = format!("X-Gavel-User: {user}\r\n");
        let id = self.until_verdict(&line, submission, expected).await?;
        let whole_ms = began.elapsed().as_secs_f64() * 1e3;
        let request = get(&format!("/api/v1/submissions/{id}"));
        Ok((whole_ms, self.connection.json(&request).await?.1))
    }

    /// Submits as the given user, and also fetches the submission afterwards.
    pub(super) async fn submit_as(self, user: &str, submission: &Value) -> anyhow::Result<Times> {
        self.timed(user, submission, "AC").await
    }

    /// Like [`Self::submit_as`], for any expected verdict.
    pub(super) async fn timed(
        self,
        user: &str,
        submission: &Value,
        expected: &str,
    ) -> anyhow::Result<Times> {
        let (whole_ms, view) = self.judged(user, submission, expected).await?;
        let at = |field: &str| {
            view[field]
                .as_str()
                .and_then(parse_time)
                .context("a verdict without its times")
        };
        Ok(Times {
            wait_ms: (at("startedAt")?.0 - at("receivedAt")?.0) as f64,
            job_ms: (at("endedAt")?.0 - at("startedAt")?.0) as f64,
            whole_ms,
        })
    }

    async fn until_verdict(
        &mut self,
        lines: &str,
        submission: &Value,
        expected: &str,
    ) -> anyhow::Result<String> {
        let request = post_with("/api/v1/submissions", lines, &submission.to_string());
        let (status, response) = self.connection.json(&request).await?;
        ensure!(status == 202, "status {status}: {response}");
        let topic = json!({"submissionId": response["id"], "since": 0});
        let subscribe = json!({"type": "subscribe", "payload": topic});
        self.socket.send(&subscribe.to_string()).await?;
        let verdict = tokio::time::timeout(VERDICT_TIMEOUT, self.verdict()).await;
        match verdict.context("no verdict within two minutes")??.as_str() {
            got if got == expected => Ok(response["id"].as_str().context("no id")?.to_owned()),
            other => bail!("the bench's program got {other}"),
        }
    }

    async fn verdict(&mut self) -> anyhow::Result<String> {
        loop {
            let message: Value = serde_json::from_str(&self.socket.text().await?)?;
            match message["type"].as_str() {
                Some("verdict") => {
                    let verdict = message["payload"]["verdict"].as_str();
                    return Ok(verdict.context("a verdict without one")?.to_owned());
                }
                Some("error") => bail!("the subscription was refused: {message}"),
                _ => {}
            }
        }
    }
}
