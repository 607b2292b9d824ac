//! Checks replies against their schemas.

use std::time::Duration;

use judging::evidence::{Evidence, Exit};
use judging::grading::ScoreScale;
use judging::ids::{JudgementId, SubmissionId, TenantId, Timestamp};
use judging::judgements::{CompileReport, RunReport, VerdictReport};
use judging::submissions::{Extras, Priority, Submission};
use judging::verdicts::Verdict;
use serde_json::{Value, json};
use uuid::Uuid;

use super::super::*;
use super::{NOW, REFUSED, good, with};

pub(super) fn report() -> VerdictReport {
    VerdictReport {
        judgement: JudgementId {
            submission: SubmissionId(Uuid::from_u128(9)),
            generation: 2,
        },
        verdict: Verdict::Wa,
        decided_by: Default::default(),
        score: Some(12.5),
        compile: Some(CompileReport {
            success: true,
            message: "warning".to_owned(),
            cpu: Duration::from_micros(1500),
            wall: Duration::from_millis(2),
            cached: false,
        }),
        runs: vec![RunReport {
            ordinal: 1,
            testcase: "secret/01".to_owned(),
            verdict: Verdict::Wa,
            message: "wrong".to_owned(),
            judge_message: Some("expected 42".to_owned()),
            score: Some(0.5),
            evidence: Evidence {
                exit: Exit::Code(0),
                stop: None,
                cpu: Duration::from_millis(1),
                wall: Duration::from_millis(2),
                memory_bytes: 4096,
                oom_kills: 0,
                output_bytes: 3,
            },
            details: Default::default(),
            attachments: Vec::new(),
        }],
        testcase_count: 3,
        time_limit: Duration::from_secs(1),
        memory_limit_bytes: 1 << 20,
        message: "wrong answer".to_owned(),
        staff_message: Some("disk is full".to_owned()),
        provenance: None,
        started_at: NOW,
        ended_at: Timestamp(NOW.0 + 5),
    }
}

/// The result of accepting a request for the tenant `acme`.
pub(super) fn taken() -> acceptor::AcceptedRequest {
    acceptor::AcceptedRequest {
        seq: 7,
        repeated: false,
        tenant: TenantId::named("acme"),
        warnings: vec!["a warning".to_owned()],
        verdict: None,
    }
}

/// The outcome of a contest submission.
pub(super) fn outcome() -> ResultPayload {
    let submission = Submission {
        id: report().judgement.submission,
        problem: "hello".into(),
        language: "cpp".into(),
        entry_point: None,
        files: Vec::new(),
        tenant: TenantId::named("acme"),
        user: "ada".into(),
        contest: Some("final".into()),
        team: Some("otters".into()),
        priority: Priority::High,
        received_at: NOW,
        idempotency_key: None,
        extras: Extras {
            metadata: judging::metadata::Metadata::new(json!({"row": 17})),
            ..Extras::default()
        },
    };
    let scale = ScoreScale {
        max_score: Some(100.0),
        ..ScoreScale::default()
    };
    let report = report();
    ResultPayload::of_submission(
        &submission,
        &report,
        &scale.solve_status(&submission, report.verdict, report.score),
    )
}

/// Asserts that a value has all required fields of a schema and no undeclared ones.
fn conforms(value: &Value, schema: &Value) {
    let Some(fields) = value.as_object() else {
        for item in value.as_array().into_iter().flatten() {
            conforms(item, &schema["items"]);
        }
        return;
    };
    let named = schema["properties"].as_object().unwrap();
    for name in schema["required"].as_array().unwrap() {
        assert!(
            fields.contains_key(name.as_str().unwrap()),
            "{name} is missing in {value}"
        );
    }
    for (name, inner) in fields {
        let inner_schema = named
            .get(name)
            .unwrap_or_else(|| panic!("{name} is not in the schema"));
        if inner_schema["properties"].is_object() || inner_schema["items"].is_object() {
            conforms(inner, inner_schema);
        }
    }
}

#[test]
fn replies_match_the_schemas() {
    let schema = |text| serde_json::from_str::<Value>(text).unwrap();
    let request = good(&with(|m| {
        m.reply_to = Some("gavel.reply.school.a".to_owned())
    }));
    let to = request.reply.clone().unwrap();
    let taken = accepted_reply(&to, &request, &taken()).unwrap();
    assert_eq!(taken.body["tenant"], "acme");
    conforms(
        &taken.body,
        &schema(include_str!(
            "../../../../deploy/schemas/submission.accepted.v1.json"
        )),
    );
    assert_eq!(
        (taken.queue.as_str(), taken.kind),
        ("gavel.reply.school.a", "submission.accepted.v1")
    );
    assert_eq!(taken.correlation_id.as_deref(), Some("order-17"));

    let refusals = schema(include_str!(
        "../../../../deploy/schemas/submission.rejected.v1.json"
    ));
    let problem = ProblemDetails::new(Code::InvalidSource, "no").with_pointer("/source");
    conforms(
        &rejected_reply(&to, Some("order-17"), &problem).body,
        &refusals,
    );
    let codes = refusals["properties"]["error"]["properties"]["code"]["enum"]
        .as_array()
        .unwrap();
    for case in serde_json::from_str::<Vec<Value>>(REFUSED).unwrap() {
        assert!(codes.contains(&case["code"]), "{case}");
    }

    let reply = outcome().into_reply(&to);
    let names = ["problem", "contest", "team", "user", "tenant"].map(|name| &reply.body[name]);
    assert_eq!(names, ["hello", "final", "otters", "ada", "acme"]);
    assert_eq!(reply.body["metadata"], json!({"row": 17}));
    conforms(
        &reply.body,
        &schema(include_str!(
            "../../../../deploy/schemas/submission.judged.v1.json"
        )),
    );
    assert_eq!(
        reply.message_id.as_deref(),
        Some("00000000-0000-0000-0000-000000000009.2")
    );
    let words = reply.body.to_string();
    assert!(
        !words.contains("expected 42") && !words.contains("disk is full"),
        "{words}"
    );
}
