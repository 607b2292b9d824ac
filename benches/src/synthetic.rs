//! Fills a store with copies of one submission and its verdict, without judging them.

use std::path::Path;
use std::time::Duration;

use anyhow::ensure;
use judging::events::Event;
use judging::evidence::{Evidence, Exit};
use judging::ids::{JudgementId, SubmissionId, TenantId};
use judging::judgements::{RunReport, VerdictReport};
use judging::submissions::{Priority, SourceFile, Submission};
use judging::verdicts::Verdict;
use store::event_log::EventLog;
use store::{Store, StoreConfig};
use supervision::clock::{SystemClock, wall_now};
use supervision::{Faults, Supervision};

use super::children::Server;
use super::http_load::{self, drawn};
use super::{judge, problems};

pub(super) const TESTCASES: u32 = 10;
const SOURCE_BYTES: usize = 2048;
/// The sources are pieces of real code, so that they compress like real ones.
const CODE: &[u8] = include_bytes!("synthetic.rs");

/// How fast the submissions arrive.
#[derive(Clone, Copy)]
pub(super) enum Pace {
    /// Fifty share a commit.
    FullSpeed,
    /// Each reaches the database file before the next one, as on a server that is mostly idle.
    OneAtATime,
}

/// The events of an accepted submission that has passed all testcases.
pub(super) struct Template(Vec<Event>);

/// Writes `count` accepted submissions with made-up verdicts.
pub(super) fn fill(
    data: &Path,
    count: u32,
    tenant_of: impl Fn(u32) -> TenantId,
) -> anyhow::Result<()> {
    fill_with(data, count, |number, it| it.tenant = tenant_of(number))
}

/// Like [`fill`]. `adjust` gets the number of each submission, and can change it.
pub(super) fn fill_with(
    data: &Path,
    count: u32,
    adjust: impl Fn(u32, &mut Submission),
) -> anyhow::Result<()> {
    Template::made_up().fill(data, count, Pace::FullSpeed, adjust)
}

impl Template {
    /// Lets a server judge a submission, and takes all events that it has stored.
    pub(super) fn judged(settings: &[&str]) -> anyhow::Result<Self> {
        let dir = tempfile::tempdir()?;
        problems::write_sum(&dir.path().join("problems"))?;
        let server = Server::gavel(dir.path(), settings)?;
        http_load::on_this_thread(judge::judge_all(server.address, 1))?;
        drop(server);
        let store = open(StoreConfig::new(dir.path().join("data")))?;
        let stored = store.event_log().read(0, 1000);
        store.close();
        let events = Vec::from_iter(stored?.iter().map(|stored| stored.event.clone()));
        ensure!(
            matches!(
                events[..],
                [Event::SubmissionAccepted(_), .., Event::Judged(_)]
            ),
            "the server has not stored a submission and its verdict"
        );
        Ok(Self(events))
    }

    /// Needs no sandbox, but lacks the start, the compilation and the provenance.
    fn made_up() -> Self {
        let judgement = new_judgement();
        let submission = Submission {
            id: judgement.submission,
            problem: problems::SUM.into(),
            language: "c".into(),
            entry_point: None,
            files: vec![SourceFile {
                name: "main.c".to_owned(),
                content: Vec::new(),
            }],
            tenant: "bench".into(),
            user: "user".into(),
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
            decided_by: Default::default(),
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
        Self(events)
    }

    /// Writes `count` copies. `adjust` gets the number of each submission, and can change it.
    pub(super) fn fill(
        &self,
        data: &Path,
        count: u32,
        pace: Pace,
        adjust: impl Fn(u32, &mut Submission),
    ) -> anyhow::Result<()> {
        let mut config = StoreConfig::new(data);
        let group_size = match pace {
            Pace::FullSpeed => 50,
            Pace::OneAtATime => {
                config.redo_bytes = 1;
                1
            }
        };
        let store = open(config)?;
        let filled = http_load::on_this_thread(async {
            for group in Vec::from_iter(0..count).chunks(group_size) {
                let events = group.iter().flat_map(|number| self.copy(*number, &adjust));
                store.event_log().append(events.collect()).await?;
            }
            Ok(())
        });
        store.close();
        filled
    }

    /// The same events with an id, a source of 2 KiB and measurements of their own.
    fn copy(&self, number: u32, adjust: impl Fn(u32, &mut Submission)) -> Vec<Event> {
        let own = new_judgement();
        let mut events = self.0.clone();
        for event in &mut events {
            match event {
                Event::SubmissionAccepted(submission) => {
                    submission.id = own.submission;
                    submission.files[0].content = source(number);
                    submission.user = format!("user{}", number % 500).as_str().into();
                    submission.received_at = wall_now();
                    adjust(number, submission);
                }
                Event::JudgingStarted { judgement, .. } | Event::Compiled { judgement, .. } => {
                    *judgement = own;
                }
                Event::RunJudged { judgement, run } => {
                    *judgement = own;
                    vary(run, number);
                }
                Event::Judged(report) => {
                    report.judgement = own;
                    report.started_at = wall_now();
                    report.ended_at = wall_now();
                    report.runs.iter_mut().for_each(|run| vary(run, number));
                }
                Event::Amended(amendment) => amendment.submission = own.submission,
            }
        }
        events
    }
}

fn open(config: StoreConfig) -> anyhow::Result<Store> {
    let supervision = Supervision::new(Faults::off(), |_| {});
    Ok(Store::open(config, &supervision, SystemClock::shared())?)
}

fn new_judgement() -> JudgementId {
    JudgementId {
        submission: SubmissionId(uuid::Uuid::now_v7()),
        generation: 1,
    }
}

fn source(number: u32) -> Vec<u8> {
    let mut source = format!("// {number}\n").into_bytes();
    let start = (drawn(number) * (CODE.len() - SOURCE_BYTES) as f64) as usize;
    source.extend_from_slice(&CODE[start..start + SOURCE_BYTES - source.len()]);
    source
}

/// Equal measurements would compress better than real ones.
fn vary(run: &mut RunReport, number: u32) {
    let below = |end: f64, field: &str| (drawn((number, run.ordinal, field)) * end) as u64;
    run.evidence.cpu += Duration::from_micros(below(1000.0, "cpu"));
    run.evidence.wall += Duration::from_micros(below(2000.0, "wall"));
    run.evidence.memory_bytes += 4096 * below(64.0, "memory");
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
        details: Default::default(),
        attachments: Vec::new(),
    }
}
