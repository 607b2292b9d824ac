//! Submissions and reports for the tests of this crate.

#![expect(missing_docs, reason = "only tests use this module")]

use std::time::Duration;

use judging::events::Event;
use judging::evidence::{Evidence, Exit};
use judging::ids::{ContentHash, JudgementId, SubmissionId, Timestamp};
use judging::judgements::{Attachment, CompileReport, Provenance, RunReport, VerdictReport};
use judging::submissions::{Priority, SourceFile, Submission};
use judging::verdicts::Verdict;
use uuid::Uuid;

use crate::database::tables::Table;
use crate::{CleanupStep, Deletion, Expiry, Removal, Store};

/// The `n`-th submission id: ids sort as their numbers do.
pub fn nth_submission_id(n: u64) -> SubmissionId {
    SubmissionId(Uuid::from_u128(
        0x0190_0000_0000_7000_8000_0000_0000_0000 | (u128::from(n) << 80),
    ))
}

pub fn first_judgement_id(n: u64) -> JudgementId {
    JudgementId {
        submission: nth_submission_id(n),
        generation: 1,
    }
}

pub fn submission(n: u64, user: &str) -> Submission {
    Submission {
        id: nth_submission_id(n),
        problem: "hello".into(),
        language: "cpp".into(),
        entry_point: None,
        files: vec![SourceFile {
            name: "a.cpp".to_owned(),
            content: format!("int main() {{}} // {n}").into_bytes(),
        }],
        tenant: "tenant".into(),
        user: user.into(),
        contest: None,
        team: None,
        priority: Priority::Normal,
        received_at: Timestamp(1_000_000 + i64::try_from(n).expect("a small number")),
        idempotency_key: None,
        extras: Default::default(),
    }
}

pub fn submission_accepted_event(n: u64) -> Event {
    Event::SubmissionAccepted(Box::new(submission(n, "user")))
}

pub fn judging_started_event(n: u64, attempt: u32) -> Event {
    Event::JudgingStarted {
        judgement: first_judgement_id(n),
        judgehost: "host".to_owned(),
        attempt,
        testcase_count: 2,
    }
}

pub fn sample_compile_report(message: &str) -> CompileReport {
    CompileReport {
        success: true,
        message: message.to_owned(),
        cpu: Duration::from_millis(20),
        wall: Duration::from_millis(30),
        cached: false,
    }
}

pub fn run(ordinal: u32, verdict: Verdict) -> RunReport {
    RunReport {
        ordinal,
        testcase: format!("secret/{ordinal:02}"),
        verdict,
        message: "fine".to_owned(),
        judge_message: (verdict == Verdict::Wa).then(|| "expected 7".to_owned()),
        score: None,
        evidence: Evidence {
            exit: Exit::Code(0),
            stop: None,
            cpu: Duration::from_micros(1500),
            wall: Duration::from_micros(1700),
            memory_bytes: 1 << 20,
            oom_kills: 0,
            output_bytes: 12,
        },
        details: Default::default(),
        attachments: Vec::new(),
    }
}

/// Adds the transcript that an interactive problem produces.
fn with_attachment(run: RunReport) -> RunReport {
    let attachment = Attachment {
        name: "interaction.txt".to_owned(),
        content: b"<3\n>4\n".to_vec(),
    };
    RunReport {
        attachments: vec![attachment],
        ..run
    }
}

pub fn report(n: u64, verdict: Verdict) -> VerdictReport {
    VerdictReport {
        judgement: first_judgement_id(n),
        verdict,
        decided_by: Default::default(),
        score: None,
        compile: Some(sample_compile_report("")),
        runs: vec![run(1, Verdict::Ac), with_attachment(run(2, verdict))],
        testcase_count: 2,
        time_limit: Duration::from_secs(1),
        memory_limit_bytes: 256 << 20,
        message: "done".to_owned(),
        staff_message: None,
        provenance: Some(Provenance {
            judgehost: "host".to_owned(),
            pool: "container".to_owned(),
            backend: "native".to_owned(),
            fallback: Some("there is no microvm pool here".to_owned()),
            time_factor: 1.0,
            language_version: "g++ 12".to_owned(),
            package: ContentHash::of(b"package"),
            validator: None,
            attempt: 1,
        }),
        started_at: Timestamp(2_000_000),
        ended_at: Timestamp(2_000_100),
    }
}

pub fn judged_event(n: u64, verdict: Verdict) -> Event {
    Event::Judged(Box::new(report(n, verdict)))
}

/// A deletion that keeps no result.
pub fn deletion(submission: Submission, generation: u32) -> CleanupStep {
    let deletion = Deletion::new(&submission, generation, None, None).expect("it keeps nothing");
    CleanupStep::Expire(Expiry {
        removals: vec![Removal::Submission(deletion)],
        ..Expiry::default()
    })
}

impl Store {
    /// Applies removals in one commit. Returns the number of deleted submissions.
    pub async fn expire(&self, removals: Vec<Removal>) -> usize {
        let step = CleanupStep::Expire(Expiry {
            removals,
            ..Expiry::default()
        });
        self.apply_cleanup(vec![step]).await.expect("it deletes")
    }

    /// Describes every row that replicas must have alike, one in each line.
    pub fn replicated_rows(&self) -> Vec<String> {
        use crate::event_log::EventLog;

        const TABLES: [Table; 12] = [
            Table::Judgements,
            Table::Runs,
            Table::Idempotency,
            Table::Artifacts,
            Table::Deferred,
            Table::Repetitions,
            Table::Records,
            Table::Notes,
            Table::Amendments,
            Table::Commits,
            Table::Results,
            Table::Tallies,
        ];
        let mut lines = Vec::new();
        let read = self.shared.with(|db| {
            for table in TABLES {
                for row in db.prefix(table, &[]) {
                    let (key, value) = row?;
                    let key = key.escape_ascii();
                    lines.push(format!("{table:?} {key} {}", value.escape_ascii()));
                }
            }
            Ok(())
        });
        read.expect("it reads");
        // The newest events are also in memory, with those that were deleted.
        self.shared.recent.clear();
        let events = self.event_log().read(0, usize::MAX).expect("it reads");
        lines.extend(events.iter().map(|event| format!("{event:?}")));
        lines
    }

    /// Deletes up to `limit` judged submissions that were received before a time, in one commit.
    pub async fn delete_before(&self, before: Timestamp, limit: usize) -> usize {
        let mut heads = self.submission_heads_after(0).expect("it reads");
        let mut steps = Vec::new();
        while let Some(last) = heads.last().map(|head| head.seq) {
            heads.retain(|head| head.submission.received_at < before);
            for head in heads {
                steps.extend(
                    head.result
                        .map(|result| deletion(head.submission, result.judgement.generation)),
                );
            }
            heads = self.submission_heads_after(last).expect("it reads");
        }
        steps.truncate(limit);
        self.apply_cleanup(steps).await.expect("it deletes")
    }
}

/// Counts the files in the shards of a data directory's artifacts, and directly among them.
pub fn artifact_count(data: &std::path::Path) -> usize {
    let artifacts = crate::artifacts::Artifacts::at(data, None).expect("it opens");
    artifacts.names().expect("it lists").count()
}
