//! The fixture: a server with workspaces, and measurement of their memory use.

use std::time::Duration;

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::children::Server;
use crate::figures::Figure;
use crate::http_load::{Connection, get, post};
use crate::ws_load::Socket;
use crate::{idle, problems};

pub(super) const ALL: &str = "/api/v1/workspaces";

pub(super) struct Fixture {
    pub(super) gavel: Server,
    pub(super) dir: tempfile::TempDir,
}

impl Fixture {
    pub(super) fn new() -> anyhow::Result<Self> {
        let dir = tempfile::tempdir()?;
        problems::write_sum(&dir.path().join("problems"))?;
        let gavel = Server::gavel(
            dir.path(),
            &[
                problems::OPEN_ADMISSION,
                &["languages.only=c,python3,bash", "workspaces.per_tenant=128"],
            ]
            .concat(),
        )?;
        idle::wait_for_self_tests(&gavel)?;
        Ok(Self { gavel, dir })
    }

    async fn ask(&self, request: &[u8]) -> anyhow::Result<Value> {
        let (status, view) = Connection::open(self.gavel.address)
            .await?
            .json(request)
            .await?;
        ensure!(status < 300 && view["reason"] != "failed", "{view}");
        Ok(view)
    }

    /// Opens a shell and waits for its first prompt. Returns its socket and id.
    pub(super) async fn shell(&self) -> anyhow::Result<(Socket, String)> {
        let id = self.ask(&post(ALL, "{}")).await?["id"]
            .as_str()
            .context("no id")?
            .to_owned();
        let mut socket = Socket::open(self.gavel.address, None).await?;
        socket
            .send(&json!({"type": "subscribe", "payload": {"workspaceId": id}}).to_string())
            .await?;
        prompt(&mut socket).await?;
        Ok((socket, id))
    }

    /// Starts an app and returns its host name once it is ready.
    pub(super) async fn app(&self, body: &Value) -> anyhow::Result<String> {
        let own = format!(
            "{ALL}/{}",
            self.ask(&post(ALL, &body.to_string())).await?["id"]
                .as_str()
                .context("no id")?
        );
        loop {
            if let Some(url) = self.ask(&get(&own)).await?["url"].as_str() {
                return Ok(url.replace("http:", "").replace('/', ""));
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    pub(super) async fn end(&self, id: &str) -> anyhow::Result<Value> {
        self.ask(format!("DELETE {ALL}/{id} HTTP/1.1\r\nHost: localhost\r\n\r\n").as_bytes())
            .await
    }
}

pub(super) async fn prompt(socket: &mut Socket) -> anyhow::Result<()> {
    while !tokio::time::timeout(Duration::from_secs(60), socket.text())
        .await??
        .contains(" $")
    {}
    Ok(())
}

pub(super) fn keys(id: &str, data: &str) -> String {
    json!({"type": "terminal_input", "payload": {"workspaceId": id, "data": data}}).to_string()
}

pub(super) fn figure(
    case: impl Into<String>,
    unit: &'static str,
    baseline: f64,
    ours: f64,
) -> Figure {
    Figure::new("workspaces", case, unit, baseline, ours)
}

/// Returns the total proportional set size of a process and its descendants, in MiB.
pub(super) fn tree_mib(pid: u32) -> f64 {
    let read = |path| std::fs::read_to_string(path).unwrap_or_default();
    let own = read(format!("/proc/{pid}/smaps_rollup").into())
        .lines()
        .find_map(|it| {
            it.strip_prefix("Pss:")?
                .trim_end_matches("kB")
                .trim()
                .parse::<f64>()
                .ok()
        });
    let children: String = std::fs::read_dir(format!("/proc/{pid}/task"))
        .into_iter()
        .flatten()
        .flatten()
        .map(|it| read(it.path().join("children")))
        .collect();
    own.unwrap_or(0.0) / 1024.0
        + children
            .split(' ')
            .filter_map(|it| it.parse().ok())
            .map(tree_mib)
            .sum::<f64>()
}
