//! An HTTP client that retries at the other gateway, as a load balancer would.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, bail};
use serde_json::Value;

use crate::http_load::{Connection, get, post_with};

/// How long any one step may take.
const TIMEOUT: Duration = Duration::from_mins(4);
pub(super) const RETRY_DELAY: Duration = Duration::from_millis(100);

pub(super) struct Client {
    /// The one in use comes first.
    gateways: [SocketAddr; 2],
    connection: Option<Connection>,
}

impl Client {
    pub(super) fn new(gateways: [SocketAddr; 2]) -> Self {
        Self {
            gateways,
            connection: None,
        }
    }

    pub(super) async fn get(&mut self, path: &str) -> anyhow::Result<Value> {
        self.send(&get(path))
            .await
            .with_context(|| format!("GET {path}"))
    }

    pub(super) async fn post(
        &mut self,
        path: &str,
        user: &str,
        body: &Value,
    ) -> anyhow::Result<Value> {
        let key = uuid::Uuid::now_v7();
        let lines = format!("X-Gavel-User: {user}\r\nIdempotency-Key: {key}\r\n");
        let request = post_with(path, &lines, &body.to_string());
        self.send(&request)
            .await
            .with_context(|| format!("POST {path}"))
    }

    async fn send(&mut self, request: &[u8]) -> anyhow::Result<Value> {
        let (status, body) = eventually(async || {
            let response = tokio::time::timeout(TIMEOUT, self.ask(request)).await?;
            let error = match response {
                Ok((429 | 503, body)) => anyhow!("{}", String::from_utf8_lossy(&body)),
                Ok(response) => return Ok(response),
                Err(error) => error,
            };
            self.gateways.reverse();
            self.connection = None;
            Err(error)
        })
        .await?;
        if status >= 300 {
            bail!("status {status}: {}", String::from_utf8_lossy(&body));
        }
        Ok(serde_json::from_slice(&body)?)
    }

    async fn ask(&mut self, request: &[u8]) -> anyhow::Result<(u16, Vec<u8>)> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => Connection::open(self.gateways[0]).await?,
        };
        self.connection.insert(connection).ask(request).await
    }
}

/// Repeats a step until it succeeds. After [`TIMEOUT`], it returns the last error.
pub(super) async fn eventually<T>(
    mut step: impl AsyncFnMut() -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match step().await {
            Err(_) if Instant::now() < deadline => tokio::time::sleep(RETRY_DELAY).await,
            result => return result,
        }
    }
}
