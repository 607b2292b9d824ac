//! `backup`: `gavel admin backup` of a running server with 100,000 judged submissions, against
//! `tar` of its data directory. A client submits during the backup, and must never be refused.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use actors::clock::{SystemClock, wall_now};
use actors::event_log::EventLog;
use actors::store::{Store, StoreConfig};
use actors::supervision::{Faults, Supervision};
use anyhow::ensure;
use judging::events::Event;
use judging::evidence::{Evidence, Exit};
use judging::ids::{JudgementId, SubmissionId};
use judging::judgements::{RunReport, VerdictReport};
use judging::submissions::{Priority, SourceFile, Submission};
use judging::verdicts::Verdict;
use serde_json::json;

use super::children::Server;
use super::figures::{Figure, Output, median};
use super::idle::resident_mib;
use super::{http_load, problems};

const SUBMISSIONS: u32 = 100_000;
const TESTCASES: u32 = 10;
const ROUNDS: usize = 3;
/// The pause between the client's submissions.
const PAUSE: Duration = Duration::from_millis(10);

/// Measures the backup and the baseline alternately.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let (data, file) = (dir.path().join("data"), dir.path().join("backup.tar"));
    let count = SUBMISSIONS / output.divisor.pow(2);
    fill(&data, count)?;
    problems::write_sum(&dir.path().join("problems"))?;
    let settings = [problems::OPEN_ADMISSION, &["pools.judging=false"]].concat();
    let server = Server::gavel(dir.path(), &settings)?;
    let idle = resident_mib(server.pid())?;
    let (mut baselines, mut figures, mut peak) = (Vec::new(), Vec::new(), idle);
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
    let (baseline, figure) = (median(&mut baselines), median(&mut figures));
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

/// Writes what a single server stores for `count` accepted submissions.
fn fill(data: &Path, count: u32) -> anyhow::Result<()> {
    let supervision = Supervision::new(Faults::off(), |_| {});
    let store = Store::open(StoreConfig::new(data), &supervision, SystemClock::shared())?;
    let filled = http_load::on_this_thread(async {
        for group in Vec::from_iter(0..count).chunks(50) {
            let events = group.iter().flat_map(|number| events(*number));
            store.log().append(events.collect()).await?;
        }
        Ok(())
    });
    store.close();
    filled
}

/// The events of a submission with a source of 2 KiB that passes all testcases.
fn events(number: u32) -> Vec<Event> {
    let judgement = JudgementId {
        submission: SubmissionId(uuid::Uuid::now_v7()),
        generation: 1,
    };
    let submission = Submission {
        id: judgement.submission,
        problem: problems::SUM.into(),
        language: "c".into(),
        entry_point: None,
        files: vec![SourceFile {
            name: "main.c".to_owned(),
            content: format!("// {number:12}\n").repeat(128).into_bytes(),
        }],
        tenant: "bench".into(),
        user: format!("user{}", number % 500).as_str().into(),
        contest: None,
        team: None,
        priority: Priority::Normal,
        received_at: wall_now(),
        idempotency_key: None,
        extras: Default::default(),
    };
    let runs = Vec::from_iter((1..=TESTCASES).map(accepted_run));
    let mut events = vec![Event::SubmissionAccepted(Box::new(submission))];
    let judged = |run: &RunReport| Event::RunJudged {
        judgement,
        run: Box::new(run.clone()),
    };
    events.extend(runs.iter().map(judged));
    events.push(Event::Judged(Box::new(VerdictReport {
        judgement,
        verdict: Verdict::Ac,
        score: None,
        compile: None,
        runs,
        testcase_count: TESTCASES,
        time_limit: Duration::from_secs(1),
        memory_limit_bytes: problems::MEMORY_MIB << 20,
        message: "all testcases passed".to_owned(),
        staff_message: None,
        provenance: None,
        started_at: wall_now(),
        ended_at: wall_now(),
    })));
    events
}

fn accepted_run(ordinal: u32) -> RunReport {
    RunReport {
        ordinal,
        testcase: format!("secret/{ordinal:02}"),
        verdict: Verdict::Ac,
        message: "the output is correct".to_owned(),
        judge_message: None,
        score: None,
        evidence: Evidence {
            exit: Exit::Code(0),
            stop: None,
            cpu: Duration::from_micros(500),
            wall: Duration::from_micros(600),
            memory_bytes: 1 << 20,
            oom_kills: 0,
            output_bytes: 3,
        },
        attachments: Vec::new(),
    }
}
