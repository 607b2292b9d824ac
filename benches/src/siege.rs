//! `siege`: the 99th percentile of a client's latency while another client abuses the server. The
//! baseline is the same measurement between attacks. The server is in open mode, so per-address
//! limits do not help.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow, ensure};
use serde_json::json;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::children::Server;
use super::figures::{Figure, Output, median, percentile};
use super::http_load::{Connection, get, on_this_thread, post};
use super::problems;
use super::ws_load::Socket;

const CONNECTIONS: usize = 5000;
const SUBSCRIPTIONS: usize = 10_000;
const ROUNDS: usize = 5;
const HEAD: &str =
    "POST /api/v1/submissions HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n";
const STEP: Duration = Duration::from_millis(10);

#[derive(Clone, Copy)]
enum Misuse {
    /// Connections that send nothing.
    Silent,
    /// Half of the headers or half of the body, then one byte every two seconds.
    Slow,
    /// Bodies of 100 MB one after the other, with and without a length, at a gigabit a second.
    Large,
    /// Subscriptions to queued submissions, including their queue positions.
    Subscriptions,
}

/// Measures the undisturbed server and each attack alternately.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let length = Duration::from_secs(4) / output.divisor;
    for (case, misuse) in [
        ("5,000 silent connections", Misuse::Silent),
        ("5,000 half-sent requests", Misuse::Slow),
        ("bodies of 100 MB", Misuse::Large),
        ("10,000 subscriptions", Misuse::Subscriptions),
    ] {
        let dir = tempfile::tempdir()?;
        problems::write_sum(&dir.path().join("problems"))?;
        let server = Server::gavel(
            dir.path(),
            &[problems::OPEN_ADMISSION, &["pools.judging=false"]].concat(),
        )?;
        let mut baselines = Vec::new();
        let mut figures = Vec::new();
        for _ in 0..ROUNDS {
            baselines.push(on_this_thread(client(server.address, length))?);
            figures.push(besieged(server.address, misuse, length)?);
            // Wait until the server has closed the remaining connections.
            std::thread::sleep(length / 2);
        }
        output.show(&Figure::new(
            "siege",
            case,
            "ms",
            median(&mut baselines),
            median(&mut figures),
        ))?;
    }
    Ok(())
}

fn besieged(address: SocketAddr, misuse: Misuse, length: Duration) -> anyhow::Result<f64> {
    let is_over = &AtomicBool::new(false);
    let (begun, has_begun) = mpsc::channel();
    std::thread::scope(|scope| {
        let other = scope.spawn(move || on_this_thread(misuse.commit(address, &begun, is_over)));
        let measured = has_begun
            .recv()
            .map(|()| on_this_thread(client(address, length)));
        is_over.store(true, Ordering::Relaxed);
        other.join().map_err(|_| anyhow!("the load panicked"))??;
        measured?
    })
}

async fn submit(connection: &mut Connection) -> anyhow::Result<String> {
    let body = json!({"problem": problems::SUM, "language": "c", "source": problems::SUM_SOURCE});
    let (_, response) = connection
        .json(&post("/api/v1/submissions", &body.to_string()))
        .await?;
    Ok(response["id"]
        .as_str()
        .with_context(|| response.to_string())?
        .to_owned())
}

/// Repeatedly connects, submits, reads the submission and cancels it. Returns the 99th percentile
/// of that sequence's duration.
async fn client(address: SocketAddr, length: Duration) -> anyhow::Result<f64> {
    let until = Instant::now() + length;
    let mut times = Vec::new();
    while Instant::now() < until {
        let began = Instant::now();
        let mut connection = Connection::open(address).await?;
        let path = format!("/api/v1/submissions/{}", submit(&mut connection).await?);
        for request in [get(&path), post(&format!("{path}/cancel"), "")] {
            ensure!(
                connection.ask(&request).await?.0 == 200,
                "a client was refused"
            );
        }
        times.push(began.elapsed().as_secs_f64() * 1e3);
        sleep(Duration::from_millis(3)).await;
    }
    Ok(percentile(&mut times, 0.99))
}

impl Misuse {
    async fn commit(
        self,
        address: SocketAddr,
        begun: &mpsc::Sender<()>,
        is_over: &AtomicBool,
    ) -> anyhow::Result<()> {
        let mut streams = Vec::new();
        let mut sockets = Vec::new();
        match self {
            Self::Silent | Self::Slow => {
                for at in 0..CONNECTIONS {
                    let mut stream = TcpStream::connect(address).await?;
                    if let Self::Slow = self {
                        let rest = ["X-Long: ", "Content-Length: 9000\r\n\r\n{"][at % 2];
                        stream.write_all(format!("{HEAD}{rest}").as_bytes()).await?;
                    }
                    streams.push(stream);
                }
            }
            Self::Subscriptions => subscribe(address, &mut sockets).await?,
            Self::Large => {}
        }
        begun.send(())?;
        for step in (0..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
            sleep(STEP).await;
            match self {
                // The server is allowed to close such requests.
                Self::Slow => streams
                    .iter()
                    .skip(step % 200)
                    .step_by(200)
                    .for_each(|it| drop(it.try_write(b"x"))),
                Self::Large => drop(timeout(Duration::from_secs(1), large(address, step)).await),
                Self::Silent | Self::Subscriptions => {}
            }
        }
        Ok(())
    }
}

async fn large(address: SocketAddr, step: usize) -> std::io::Result<()> {
    let rest = [
        "Content-Length: 100000000\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n5F5E100\r\n",
    ][step % 2];
    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(format!("{HEAD}{rest}").as_bytes()).await?;
    let piece = vec![b' '; 125_000];
    let mut pace = tokio::time::interval(Duration::from_millis(1));
    for _ in 0..800 {
        pace.tick().await;
        stream.write_all(&piece).await?;
    }
    Ok(())
}

async fn subscribe(address: SocketAddr, sockets: &mut Vec<Socket>) -> anyhow::Result<()> {
    let mut connection = Connection::open(address).await?;
    let mut topics = Vec::new();
    for _ in 0..50 {
        let topic = json!({"submissionId": submit(&mut connection).await?, "queue": true});
        topics.push(json!({"type": "subscribe", "payload": topic}).to_string());
    }
    for _ in 0..SUBSCRIPTIONS / topics.len() {
        let mut socket = Socket::open(address, None).await?;
        for topic in &topics {
            socket.send(topic).await?;
            ensure!(
                socket.text().await?.contains("queue"),
                "a subscription was refused"
            );
        }
        sockets.push(socket);
    }
    Ok(())
}
