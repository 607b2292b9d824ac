//! Fills a store with submissions and verdicts without judging anything.

use std::path::Path;
use std::time::Duration;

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

use super::{http_load, problems};

pub(super) const TESTCASES: u32 = 10;

/// Writes what a single server stores for `count` accepted submissions.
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
    let supervision = Supervision::new(Faults::off(), |_| {});
    let store = Store::open(StoreConfig::new(data), &supervision, SystemClock::shared())?;
    let filled = http_load::on_this_thread(async {
        for group in Vec::from_iter(0..count).chunks(50) {
            let events = group.iter().flat_map(|number| events(*number, &adjust));
            store.log().append(events.collect()).await?;
        }
        Ok(())
    });
    store.close();
    filled
}

/// The events of a submission with a source of 2 KiB that passes all testcases.
fn events(number: u32, adjust: impl Fn(u32, &mut Submission)) -> Vec<Event> {
    let judgement = JudgementId {
        submission: SubmissionId(uuid::Uuid::now_v7()),
        generation: 1,
    };
    let mut submission = Submission {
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
    adjust(number, &mut submission);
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
