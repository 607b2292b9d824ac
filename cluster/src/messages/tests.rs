//! Tests of the encoding of messages.

use std::assert_matches;
use std::time::Duration;

use judging::ids::{JudgementId, LanguageId, TenantId, UserId};
use judging::judgements::{Attachment, Decider, RunDetails};
use judging::submissions::{Priority, SourceFile, Submission};
use judging::verdicts::Verdict;
use uuid::Uuid;

use super::*;

fn submission(contents: &[&[u8]]) -> Submission {
    let files = contents.iter().enumerate();
    let files = files.map(|(n, content)| SourceFile {
        name: format!("{n}.c"),
        content: content.to_vec(),
    });
    Submission {
        id: SubmissionId(Uuid::from_u128(7)),
        problem: ProblemId::from("hello"),
        language: LanguageId::from("c"),
        entry_point: None,
        files: files.collect(),
        tenant: TenantId::from("tenant"),
        user: UserId::from("user"),
        contest: None,
        team: None,
        priority: Priority::Normal,
        received_at: Timestamp(5),
        idempotency_key: Some("once".to_owned()),
        extras: Default::default(),
    }
}

fn check(message: &StreamMessage) {
    let read = StreamMessage::read(message.kind(), &message.body()).expect("it reads");
    assert_eq!(&read, message);
    assert_eq!(read.id(), message.id());
    let properties = message.properties(Timestamp(1_234_567));
    assert_eq!(
        integer_header(&properties, TIMESTAMP_HEADER),
        Some(1_234_567)
    );
}

#[test]
fn large_files_are_replaced_by_hashes_and_restored_on_unpacking() {
    let large = vec![b'x'; MAX_INLINE_BYTES + 1];
    let original = submission(&[b"int main(){}", &large, b"\xff\xfe"]);
    let (envelope, behind) = Envelope::pack(original.clone());
    assert_eq!(behind, std::slice::from_ref(&large));
    let hash = ContentHash::of(&large);
    assert_eq!(envelope.external_file_hashes().collect::<Vec<_>>(), [hash]);
    let message = StreamMessage::Accepted(Box::new(envelope.clone()));
    assert!(message.body().len() < 2_000);
    check(&message);
    let unpacked = envelope.unpack(|_| Ok::<_, ()>(large.clone()));
    assert_eq!(unpacked, Ok(original));
    assert_eq!(envelope.unpack(|_| Err("gone")), Err("gone"));
}

#[test]
fn repetition_is_detected_by_content_not_by_id_or_time() {
    let pack = |submission: &Submission| Envelope::pack(submission.clone()).0;
    let same = |one: &Submission, other: &Submission| {
        let (one, other) = (pack(one), pack(other));
        assert_eq!(
            one.has_same_content(&other),
            one.content_hash() == other.content_hash()
        );
        one.has_same_content(&other)
    };
    let large = vec![b'x'; MAX_INLINE_BYTES + 1];
    let original = submission(&[b"a", &large]);
    let mut again = original.clone();
    again.received_at = Timestamp(99);
    again.id = SubmissionId(Uuid::from_u128(8));
    assert!(same(&original, &again));
    let mut other = original.clone();
    other.files[1].content[7] = b'y';
    assert!(!same(&original, &other));
    let mut other = original.clone();
    other.entry_point = Some(String::new());
    assert!(!same(&original, &other));
}

#[test]
fn a_verdict_carries_its_submission() {
    let (of, _) = Envelope::pack(submission(&[b"x"]));
    let judgement = JudgementId {
        submission: of.id(),
        generation: 1,
    };
    let report = VerdictReport {
        judgement,
        verdict: Verdict::Je,
        decided_by: Default::default(),
        score: Some(0.1),
        compile: None,
        runs: Vec::new(),
        testcase_count: 3,
        time_limit: Duration::from_millis(1500),
        memory_limit_bytes: 1,
        message: String::new(),
        staff_message: None,
        provenance: None,
        started_at: Timestamp(1),
        ended_at: Timestamp(2),
    };
    let message = StreamMessage::Judged(Box::new(VerdictMessage { report, of }));
    assert!(message.allows_routing_key("ev.judged"));
    check(&message);
    check(&StreamMessage::Artifact(vec![0, 255, 10]));
    check(&StreamMessage::Released(vec![judgement.submission]));
}

/// Returns a report as it is read from a message with a version, and from one without.
fn read_in_both_versions(report: &VerdictReport) -> [VerdictReport; 2] {
    let (of, _) = Envelope::pack(submission(&[b"x"]));
    let report = report.clone();
    let new = StreamMessage::Judged(Box::new(VerdictMessage { report, of })).body();
    let mut old: serde_json::Value = serde_json::from_slice(&new).unwrap();
    assert_eq!(old.as_object_mut().unwrap().remove("version").unwrap(), "2");
    let fields = old["report"].as_object_mut().unwrap();
    assert_eq!(fields.remove("decidedBy").unwrap(), "judge");
    [new, old.to_string().into_bytes()].map(|body| {
        let Ok(StreamMessage::Judged(read)) = StreamMessage::read(JUDGED_TYPE, &body) else {
            panic!("it is a verdict");
        };
        // A judgehost or a gateway may publish it again.
        check(&StreamMessage::Judged(read.clone()));
        read.report
    })
}

#[test]
fn only_a_verdict_without_a_version_has_details_in_its_texts() {
    let mut report = store::samples::report(1, Verdict::Wa);
    report.message = "secret/02: the output is wrong".to_owned();
    report.runs[0].message = "partially correct: nearly".to_owned();
    report.runs[0].attachments.push(Attachment {
        name: "withheld-ms.json".to_owned(),
        content: b"250".to_vec(),
    });
    let [new, old] = read_in_both_versions(&report);
    assert_eq!(new, report);
    report.decided_by = Decider::Run(2);
    report.runs[0].details = RunDetails {
        is_partial: true,
        withheld: Some(Duration::from_millis(250)),
        ..RunDetails::default()
    };
    assert_eq!(old, report);
}

#[test]
fn only_a_verdict_without_a_version_has_a_cancellation_in_its_texts() {
    let mut report = store::samples::report(1, Verdict::Je);
    report.message = "cancelled".to_owned();
    report.staff_message = Some("cancelled by ada".to_owned());
    let [new, old] = read_in_both_versions(&report);
    assert_eq!(new.cancellation(), None);
    assert_eq!(old.decided_by, Decider::Cancellation("ada".into()));
}

/// Judgehosts may use the verdict key, and could publish any message type with it.
#[test]
fn verdict_routing_key_accepts_only_verdicts() {
    let (of, _) = Envelope::pack(submission(&[b"x"]));
    for message in [
        StreamMessage::Released(vec![of.id()]),
        StreamMessage::Artifact(vec![1]),
        StreamMessage::Skip(7),
        StreamMessage::Start(StartMarker {
            history: store::ReplicaHistory::default(),
            decided_at: 0,
            base: crate::rules::history::HistoryBase::Stream { compared_after: 0 },
        }),
        StreamMessage::Accepted(Box::new(of)),
    ] {
        assert!(!message.allows_routing_key("ev.judged"), "{message:?}");
        assert!(
            message.allows_routing_key("job.container.high"),
            "{message:?}"
        );
    }
}

#[test]
fn unknown_type_and_invalid_body_are_errors() {
    assert_matches!(
        StreamMessage::read("x", b""),
        Err(UnreadableMessage::Type(_))
    );
    for kind in [ACCEPTED_TYPE, JUDGED_TYPE, PROGRESS_TYPE] {
        let read = StreamMessage::read(kind, b"{}");
        assert!(matches!(read, Err(UnreadableMessage::Body(_))), "{kind}");
    }
}
