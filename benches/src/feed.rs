//! `feed`: the download of an event feed with 100,000 events. The baseline is a server that only
//! copies a file with the same bytes to its socket.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::time::Instant;

use anyhow::ensure;
use serde_json::json;

use super::children::Server;
use super::figures::{Figure, Output, median};
use super::idle::resident_mib;
use super::{problems, synthetic};

const EVENTS: u32 = 100_000;
const TEAMS: u32 = 200;
const ROUNDS: usize = 9;
const STALLED_READERS: usize = 100;
const PATH: &str = "/api/contests/bench/event-feed?stream=false";

/// Measures the feed and the baseline alternately.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let events = EVENTS / output.divisor;
    write_contest(dir.path(), events.div_ceil(synthetic::TESTCASES + 2))?;
    let gavel = Server::gavel(dir.path(), &["pools.judging=false", "languages.only=c"])?;
    super::idle::await_rest(&gavel, output)?;
    let first = download(gavel.address, &mut io::sink())?;
    let file = dir.path().join("feed.ndjson");
    download(gavel.address, &mut File::create(&file)?)?;
    let lines = std::fs::read_to_string(&file)?.lines().count();
    ensure!(lines >= events as usize, "the feed has only {lines} events");

    let listener = TcpListener::bind(("127.0.0.1", 0))?;
    let address = listener.local_addr()?;
    std::thread::spawn(move || (0..ROUNDS).try_for_each(|_| serve_file(&listener, &file)));
    let mut baselines = Vec::new();
    let mut figures = Vec::new();
    for _ in 0..ROUNDS {
        baselines.push(download(address, &mut io::sink())?);
        figures.push(download(gavel.address, &mut io::sink())?);
    }
    let baseline = median(&mut baselines);
    let case = format!("{events} events");
    output.show(&Figure::new(
        "feed",
        case,
        "ms",
        baseline,
        median(&mut figures),
    ))?;
    output.show(&Figure::new("feed", "first request", "ms", baseline, first))?;
    stall_readers(&gavel, output)
}

fn write_contest(dir: &Path, submissions: u32) -> anyhow::Result<()> {
    let teams =
        (0..TEAMS).map(|it| json!({"id": format!("team{it}"), "name": format!("Team {it}")}));
    let contest = json!({
        "id": "bench", "start_time": "now-1:00:00", "duration": "5:00:00",
        "problems": [{"id": problems::SUM}], "teams": Vec::from_iter(teams),
    });
    std::fs::create_dir(dir.join("contests"))?;
    std::fs::write(dir.join("contests/bench.yaml"), format!("{contest:#}"))?;
    problems::write_sum(&dir.join("problems"))?;
    synthetic::fill_with(&dir.join("data"), submissions, |number, submission| {
        submission.contest = Some("bench".into());
        submission.team = Some(format!("team{}", number % TEAMS).as_str().into());
    })
}

/// Returns the time of one download in milliseconds.
fn download(address: SocketAddr, to: &mut impl Write) -> anyhow::Result<f64> {
    let began = Instant::now();
    let body = ureq::get(format!("http://{address}{PATH}"))
        .call()?
        .into_body();
    io::copy(
        &mut BufReader::with_capacity(1 << 17, body.into_reader()),
        to,
    )?;
    Ok(began.elapsed().as_secs_f64() * 1e3)
}

fn serve_file(listener: &TcpListener, path: &Path) -> io::Result<()> {
    let mut socket = listener.accept()?.0;
    let file = File::open(path)?;
    socket.set_nodelay(true)?;
    for line in BufReader::new(&socket).lines() {
        if line?.is_empty() {
            break;
        }
    }
    let length = file.metadata()?.len();
    write!(
        socket,
        "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n"
    )?;
    while rustix::fs::sendfile(&socket, &file, None, 1 << 30)? > 0 {}
    Ok(())
}

/// Compares the server's memory without and with clients that have stopped reading.
fn stall_readers(gavel: &Server, output: &mut Output) -> anyhow::Result<()> {
    let before = resident_mib(gavel.pid())?;
    let mut readers = Vec::new();
    for _ in 0..STALLED_READERS {
        let mut socket = TcpStream::connect(gavel.address)?;
        socket.write_all(&super::http_load::get(PATH))?;
        socket.peek(&mut [0])?;
        readers.push(socket);
    }
    // By the end of another download, the server has filled the buffers of the stalled ones.
    download(gavel.address, &mut io::sink())?;
    let case = format!("{STALLED_READERS} stalled readers");
    output.show(&Figure::new(
        "feed",
        case,
        "MiB",
        before,
        resident_mib(gavel.pid())?,
    ))
}
