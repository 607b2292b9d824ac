//! `growth`: what a server with 300,000 judged submissions costs, against one with 30,000. The
//! cases are a small tenant's first page, a restart, the memory after that restart, and the size
//! of the database.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, ensure};
use judging::ids::TenantId;
use serde_json::Value;

use super::children::{Server, admin};
use super::figures::{Figure, Output, median};
use super::idle::{await_rest, cpu_ms, resident_mib};
use super::{http_load, problems, synthetic};

const SUBMISSIONS: u32 = 300_000;
/// The submissions of the small tenant. They are spread evenly, starting with the oldest.
const OF_SMALL_TENANT: u32 = 3;
const ROUNDS: u32 = 5;
const REQUESTS: u32 = 200;
const CASES: [(&str, &str); 4] = [
    ("list", "us"),
    ("restart", "ms"),
    ("memory", "MiB"),
    ("disk", "MiB"),
];
const SETTINGS: &[&str] = &["languages.only=c"];

/// Measures the two stores alternately.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let most = match &output.part {
        Some(count) => count
            .parse()
            .ok()
            .filter(|it| (300..=100_000_000).contains(it)),
        None => Some(SUBMISSIONS / output.divisor.pow(3)),
    };
    let most = most.context("--part must be a number of submissions from 300 to 100000000")?;
    let mut sites = Vec::new();
    for count in [most / 10, most] {
        let dir = tempfile::tempdir()?;
        let token = prepare(dir.path(), count, output)?;
        sites.push((dir, token, Vec::new()));
    }
    for _ in 0..ROUNDS.div_ceil(output.divisor) {
        for (dir, token, rounds) in &mut sites {
            rounds.push(measure(dir.path(), token, output)?);
        }
    }
    for (at, (case, unit)) in CASES.into_iter().enumerate() {
        let of = |site: usize| median(&mut Vec::from_iter(sites[site].2.iter().map(|it| it[at])));
        output.show(&Figure::new("growth", case, unit, of(0), of(1)))?;
    }
    Ok(())
}

/// Fills a store, starts its server once and stops it. Returns a key of the small tenant.
fn prepare(dir: &Path, count: u32, output: &Output) -> anyhow::Result<String> {
    problems::write_sum(&dir.join("problems"))?;
    for line in ["init", "tenant add small", "tenant add large"] {
        admin(dir, line)?;
    }
    let key: Value = serde_json::from_str(&admin(dir, "key add --tenant small --json")?)?;
    synthetic::fill(&dir.join("data"), count, |number| {
        let is_small = number.is_multiple_of(count.div_ceil(OF_SMALL_TENANT));
        TenantId::named(if is_small { "small" } else { "large" })
    })?;
    let server = Server::gavel(dir, SETTINGS)?;
    await_rest(&server, output)?;
    Ok(key["token"]
        .as_str()
        .context("the key has no token")?
        .to_owned())
}

/// Starts the server, and returns a figure for each of the cases.
fn measure(dir: &Path, token: &str, output: &Output) -> anyhow::Result<[f64; 4]> {
    let server = Server::gavel(dir, SETTINGS)?;
    let restart = cpu_ms(server.pid())?;
    await_rest(&server, output)?;
    let request = format!(
        "GET /api/v1/submissions HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n\r\n"
    );
    let list = http_load::on_this_thread(async {
        let mut connection = http_load::Connection::open(server.address).await?;
        let mut times = Vec::new();
        for _ in 0..REQUESTS / output.divisor {
            let began = Instant::now();
            let (_, page) = connection.json(request.as_bytes()).await?;
            times.push(began.elapsed().as_secs_f64() * 1e6);
            let listed = page["submissions"].as_array().map(Vec::len);
            ensure!(
                listed == Some(OF_SMALL_TENANT as usize),
                "the page is wrong: {page}"
            );
        }
        Ok(median(&mut times))
    })?;
    let disk = allocated_bytes(&dir.join("data/store"))? as f64 / f64::from(1 << 20);
    Ok([list, restart, resident_mib(server.pid())?, disk])
}

/// Returns the disk space of the files below a directory.
fn allocated_bytes(dir: &Path) -> std::io::Result<u64> {
    let mut total = 0;
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        total += match entry.metadata() {
            Ok(metadata) if metadata.is_dir() => allocated_bytes(&entry.path())?,
            Ok(metadata) => metadata.blocks() * 512,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => 0,
            Err(error) => return Err(error),
        };
    }
    Ok(total)
}
