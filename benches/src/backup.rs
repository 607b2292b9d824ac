//! `backup`: `gavel admin backup` of a running server with 100,000 judged submissions, against
//! `tar` of its data directory. A client submits during the backup, and must never be refused.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::ensure;
use serde_json::json;

use super::children::Server;
use super::figures::{Figure, Output, median};
use super::idle::resident_mib;
use super::{http_load, problems, synthetic};

const SUBMISSIONS: u32 = 100_000;
const ROUNDS: usize = 3;
/// The pause between the client's submissions.
const PAUSE: Duration = Duration::from_millis(10);

/// Measures the backup and the baseline alternately.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let data = dir.path().join("data");
    let file = dir.path().join("backup.tar");
    let count = SUBMISSIONS / output.divisor.pow(2);
    synthetic::fill(&data, count, |_| "bench".into())?;
    problems::write_sum(&dir.path().join("problems"))?;
    let settings = [problems::OPEN_ADMISSION, &["pools.judging=false"]].concat();
    let server = Server::gavel(dir.path(), &settings)?;
    let idle = resident_mib(server.pid())?;
    let mut baselines = Vec::new();
    let mut figures = Vec::new();
    let mut peak = idle;
    for _ in 0..ROUNDS {
        let began = Instant::now();
        let mut tar = Command::new("tar");
        // The server may write meanwhile, which tar reports with exit code 1.
        let tar = tar.args(["--exclude=admin", "-cf"]).arg(&file).arg("-C");
        let status = tar.arg(&data).arg(".").stderr(Stdio::null()).status()?;
        ensure!(matches!(status.code(), Some(0 | 1)), "tar failed: {status}");
        baselines.push(began.elapsed().as_secs_f64() * 1e3);
        std::fs::remove_file(&file)?;

        let began = Instant::now();
        peak = peak.max(back_up_under_load(&server, &data, &file)?);
        figures.push(began.elapsed().as_secs_f64() * 1e3);
        std::fs::remove_file(&file)?;
    }
    let baseline = median(&mut baselines);
    let figure = median(&mut figures);
    let case = format!("{count} submissions");
    output.show(&Figure::new("backup", case, "ms", baseline, figure))?;
    output.show(&Figure::new("backup", "memory", "MiB", idle, peak))
}

/// Returns the most memory that the server and the command used together, in MiB.
fn back_up_under_load(server: &Server, data: &Path, file: &Path) -> anyhow::Result<f64> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["admin", "backup"]).arg(file).env_clear();
    command.arg("--data").arg(data);
    let mut backup = command
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    let body = json!({"problem": problems::SUM, "language": "c", "source": problems::SUM_SOURCE});
    let request = http_load::post("/api/v1/submissions", &body.to_string());
    http_load::on_this_thread(async {
        let mut connection = http_load::Connection::open(server.address).await?;
        let mut peak = 0.0_f64;
        loop {
            if let Some(status) = backup.try_wait()? {
                ensure!(status.success(), "the backup failed: {status}");
                return Ok(peak);
            }
            let (status, _) = connection.ask(&request).await?;
            ensure!(status == 202, "a submission was refused with {status}");
            // The command may have just ended.
            let command = resident_mib(backup.id()).unwrap_or_default();
            peak = peak.max(resident_mib(server.pid())? + command);
            tokio::time::sleep(PAUSE).await;
        }
    })
}
