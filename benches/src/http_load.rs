//! A load client: keep-alive connections that send one prepared request over and over, for a
//! bounded time.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The results of a load run.
#[derive(Debug, Default)]
pub(super) struct Load {
    /// Requests per second.
    pub(super) per_second: f64,
    /// Latency of each request, milliseconds.
    pub(super) latencies_ms: Vec<f64>,
}

impl Load {
    /// Summarises the requests that completed between `began` and now.
    pub(super) fn since(began: Instant, latencies_ms: Vec<f64>) -> Self {
        Self {
            per_second: latencies_ms.len() as f64 / began.elapsed().as_secs_f64(),
            latencies_ms,
        }
    }
}

/// Builds a POST with a JSON body.
pub(super) fn post(path: &str, body: &str) -> Vec<u8> {
    post_with(path, "", body)
}

/// Builds a POST with a JSON body and extra header lines.
pub(super) fn post_with(path: &str, lines: &str, body: &str) -> Vec<u8> {
    format!(
        "POST {path} HTTP/1.1\r\nHost: localhost\r\n{lines}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
    .into_bytes()
}

/// Sends `request` over `connections` connections for `duration`.
///
/// # Errors
/// Fails if a connection breaks or a response's status is not `expected`.
pub(super) fn run(
    address: SocketAddr,
    request: &[u8],
    expected: u16,
    connections: usize,
    duration: Duration,
) -> anyhow::Result<Load> {
    on_this_thread(async {
        let begin = Instant::now();
        let each = (0..connections).map(|_| repeat(address, request, expected, begin + duration));
        let all = futures_util::future::try_join_all(each).await?;
        Ok(Load::since(begin, all.concat()))
    })
}

/// Sends `request` at least `count` times, for its effect.
///
/// # Errors
/// As [`run`].
pub(super) fn run_count(
    address: SocketAddr,
    request: &[u8],
    expected: u16,
    connections: usize,
    count: usize,
) -> anyhow::Result<()> {
    let mut sent = 0;
    while sent < count {
        let load = run(
            address,
            request,
            expected,
            connections,
            Duration::from_millis(50),
        )?;
        sent += load.latencies_ms.len();
    }
    Ok(())
}

async fn repeat(
    address: SocketAddr,
    request: &[u8],
    expected: u16,
    until: Instant,
) -> anyhow::Result<Vec<f64>> {
    let mut connection = Connection::open(address).await?;
    let mut latencies = Vec::new();
    // On a busy machine, a short round can be over before the connection is open.
    while latencies.is_empty() || Instant::now() < until {
        let begin = Instant::now();
        let (status, body) = connection.ask(request).await?;
        latencies.push(begin.elapsed().as_secs_f64() * 1e3);
        if status != expected {
            bail!(
                "expected status {expected}, got {status}: {}",
                String::from_utf8_lossy(&body)
            );
        }
    }
    Ok(latencies)
}

/// One keep-alive connection.
pub(super) struct Connection {
    stream: TcpStream,
    buffer: Vec<u8>,
}

impl Connection {
    /// Connects.
    pub(super) async fn open(address: SocketAddr) -> anyhow::Result<Self> {
        let stream = TcpStream::connect(address)
            .await
            .context("failed to connect")?;
        stream.set_nodelay(true)?;
        Ok(Self {
            stream,
            buffer: Vec::with_capacity(16 << 10),
        })
    }

    /// Sends a request and parses the response as JSON.
    pub(super) async fn json(
        &mut self,
        request: &[u8],
    ) -> anyhow::Result<(u16, serde_json::Value)> {
        let (status, body) = self.ask(request).await?;
        Ok((status, serde_json::from_slice(&body)?))
    }

    /// Returns the `Retry-After` of the last response.
    pub(super) fn retry_after(&self) -> Option<f64> {
        let mut lines = str::from_utf8(&self.buffer).ok()?.lines();
        lines.find_map(|line| line.strip_prefix("retry-after: ")?.parse().ok())
    }

    /// Sends a request and returns the status and body of the response.
    pub(super) async fn ask(&mut self, request: &[u8]) -> anyhow::Result<(u16, Vec<u8>)> {
        self.stream.write_all(request).await?;
        self.buffer.clear();
        loop {
            if self.stream.read_buf(&mut self.buffer).await? == 0 {
                bail!("the server closed the connection");
            }
            if let Some(response) = parse(&self.buffer)? {
                return Ok(response);
            }
        }
    }
}

/// Returns the status and body once the response is complete.
fn parse(bytes: &[u8]) -> anyhow::Result<Option<(u16, Vec<u8>)>> {
    let Some(end) = bytes.windows(4).position(|four| four == b"\r\n\r\n") else {
        return Ok(None);
    };
    let head = std::str::from_utf8(&bytes[..end]).context("the head is not text")?;
    let status = head.split(' ').nth(1).and_then(|code| code.parse().ok());
    let length = head
        .lines()
        .filter_map(|line| line.split_once(':'))
        .find(|(name, _)| name.eq_ignore_ascii_case("content-length"))
        .map_or(Ok(0), |(_, value)| value.trim().parse())?;
    let body = &bytes[end + 4..];
    if body.len() < length {
        return Ok(None);
    }
    Ok(Some((
        status.context("no status line")?,
        body[..length].to_vec(),
    )))
}

/// Builds a GET.
pub(super) fn get(path: &str) -> Vec<u8> {
    get_with(path, "")
}

/// Builds a GET with extra header lines.
pub(super) fn get_with(path: &str, lines: &str) -> Vec<u8> {
    format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n{lines}\r\n").into_bytes()
}

/// Runs clients to completion on the current thread.
pub(super) fn on_this_thread<T>(
    clients: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<T> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(clients)
}

/// Returns a deterministic pseudorandom number between 0 and 1.
pub(super) fn drawn(seed: impl std::hash::Hash) -> f64 {
    use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
    BuildHasherDefault::<DefaultHasher>::new().hash_one(seed) as f64 / u64::MAX as f64
}
