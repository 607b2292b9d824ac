//! Checks the intake against the published schemas and examples.

mod amqp_1_0;
mod fields;
mod replies;
mod wrappings;

use judging::drafts::ParsedSubmissionBody;
use judging::ids::{SubmissionId, Timestamp};
use judging::submissions::Priority;
use serde_json::{Value, json};
use uuid::Uuid;

use super::*;

const NOW: Timestamp = Timestamp(1_800_000_000_000);
const CREATE: &str = include_str!("../../../deploy/schemas/submission.create.v1.json");
const REFUSED: &str = include_str!("../../../deploy/schemas/refused.json");

/// Builds a valid message from the producer `school`.
fn message(body: &Value) -> IncomingMessage {
    IncomingMessage {
        content_type: Some("application/json".to_owned()),
        content_encoding: Some("utf-8".to_owned()),
        delivery_mode: Some(2),
        message_id: Some("order-17".to_owned()),
        kind: Some("submission.create.v1".to_owned()),
        user_id: Some("school".to_owned()),
        body: body.to_string().into_bytes(),
        arrived_at: NOW,
        ..IncomingMessage::default()
    }
}

fn hello() -> Value {
    json!({"problem": "hello", "language": "cpp", "source": "int main() {}"})
}

fn with(change: impl FnOnce(&mut IncomingMessage)) -> IncomingMessage {
    let mut incoming = message(&hello());
    change(&mut incoming);
    incoming
}

fn text(text: &str) -> HeaderValue {
    HeaderValue::Text(text.to_owned())
}

fn bounds() -> IntakeBounds {
    let mut bounds = IntakeBounds::default();
    bounds.producers.insert(
        "platform".to_owned(),
        ProducerPermissions {
            highest: Priority::Normal,
            may_impersonate: true,
            reply_prefixes: vec!["platform-".to_owned()],
        },
    );
    bounds
}

fn good(incoming: &IncomingMessage) -> SubmissionRequest {
    parse_submission_request(incoming, &bounds())
        .unwrap_or_else(|problem| panic!("{incoming:?}: {problem:?}"))
}

fn submission(request: SubmissionRequest) -> ParsedSubmissionBody {
    match request.work {
        RequestedWork::Submission(body) => body,
        RequestedWork::Run(run) => panic!("{run:?}"),
    }
}

fn check(change: impl FnOnce(&mut IncomingMessage), expected: &str) {
    let incoming = with(change);
    let code = parse_submission_request(&incoming, &bounds())
        .err()
        .map(|problem| problem.code);
    assert_eq!(code, Some(expected), "{incoming:?}");
}

#[test]
fn every_example_of_the_schema_is_read() {
    let schema: Value = serde_json::from_str(CREATE).unwrap();
    let examples = schema["examples"].as_array().unwrap();
    assert!(examples.len() >= 3);
    for example in examples {
        let request = submission(good(&message(example)));
        assert_eq!(request.problem.as_str(), example["problem"]);
        assert_eq!(request.language.as_deref(), example["language"].as_str());
        assert_eq!(request.entry.is_some(), example["contest"].is_string());
    }
}

#[test]
fn every_counterexample_is_refused_where_it_is_wrong() {
    let refused: Vec<Value> = serde_json::from_str(REFUSED).unwrap();
    assert!(refused.len() >= 20);
    for case in refused {
        let problem = parse_submission_request(&message(&case["body"]), &bounds()).unwrap_err();
        assert_eq!(problem.code, case["code"], "{case}: {problem:?}");
        assert_eq!(
            problem.pointer.as_deref(),
            case["pointer"].as_str(),
            "{case}"
        );
        assert!((400..500).contains(&problem.status));
    }
}

#[test]
fn single_source_is_named_after_its_language_is_known() {
    let request = good(&message(&hello()));
    assert_eq!(request.tenant.as_str(), "school");
    assert_eq!(request.user.as_str(), "school");
    assert_eq!(request.priority, Priority::Normal);
    assert_eq!(request.received_at, NOW);
    let files = submission(request).source.into_files("main.cpp");
    assert_eq!(files[0].name, "main.cpp");
}

#[test]
fn a_message_sent_again_is_the_same_submission() {
    let id = |user: &str, message_id: &str| {
        good(&with(|incoming| {
            incoming.user_id = Some(user.to_owned());
            incoming.message_id = Some(message_id.to_owned());
        }))
        .id
    };
    assert_eq!(id("school", "17"), id("school", "17"));
    assert_ne!(id("school", "17"), id("school", "18"));
    assert_ne!(id("school", "17"), id("platform", "17"));
    assert_ne!(id("school1", "7"), id("school", "17"));
    // Derived ids are part of the contract and must never change.
    let promised: SubmissionId = "e03740fe-c2c1-5adc-8470-8dbdae373b87".parse().unwrap();
    assert_eq!(id("school", "order-17"), promised);
    let own = json!({"problem": "p", "language": "c", "source": "", "id": Uuid::from_u128(7)});
    assert_eq!(good(&message(&own)).id, SubmissionId(Uuid::from_u128(7)));
}

/// Any producer can compute the id that another producer's next message will get.
#[test]
fn producer_cannot_take_the_submission_id_of_another_producer() {
    let expected = good(&message(&hello())).id;
    for id in [
        expected.to_string(),
        expected.0.simple().to_string(),
        expected.0.urn().to_string(),
    ] {
        let theft = json!({"problem": "p", "language": "c", "source": "", "id": id});
        let mut theft = message(&theft);
        theft.user_id = Some("platform".to_owned());
        let problem = parse_submission_request(&theft, &bounds()).unwrap_err();
        assert_eq!(problem.code, "invalid_id", "{id}");
        assert_eq!(problem.pointer.as_deref(), Some("#/id"));
    }
}

#[test]
fn properties_that_are_wrong_have_stable_codes() {
    check(|m| m.content_type = None, "unsupported_media_type");
    check(
        |m| m.content_type = Some("text/plain".to_owned()),
        "unsupported_media_type",
    );
    check(
        |m| m.content_encoding = Some("gzip".to_owned()),
        "unsupported_media_type",
    );
    check(|m| m.delivery_mode = Some(1), "not_persistent");
    check(|m| m.delivery_mode = None, "not_persistent");
    check(|m| m.message_id = None, "invalid_message_id");
    for id in ["", "a b", "é", "a/b", &"x".repeat(65)] {
        check(|m| m.message_id = Some(id.to_owned()), "invalid_message_id");
    }
    check(
        |m| m.kind = Some("submission.create.v2".to_owned()),
        "unknown_type",
    );
    check(|m| m.priority = Some(10), "invalid_property");
    for expiration in ["", "-1", "1.5", "soon", "99999999999"] {
        check(
            |m| m.expiration = Some(expiration.to_owned()),
            "invalid_property",
        );
    }
    check(|m| m.body = b"{".to_vec(), "malformed_json");
    check(|m| m.body = vec![0xff, 0xfe], "malformed_json");
    check(|m| m.body = b"[".repeat(100_000), "malformed_json");
    check(|m| m.body = vec![b' '; 256 * 1024 + 1], "body_too_large");
    check(
        |m| m.body = format!("[{}0]", r#"{"":0},"#.repeat(30_000)).into(),
        "body_too_large",
    );
    let large = json!({"problem": "p", "language": "c", "source": "x".repeat(128 * 1024 + 1)});
    check(
        |m| m.body = large.to_string().into_bytes(),
        "source_too_large",
    );
}

#[test]
fn tenant_comes_from_the_user_that_the_broker_authenticated() {
    let tenant = |user: Option<&str>, header: Option<&str>| {
        let incoming = with(|m| {
            m.user_id = user.map(ToOwned::to_owned);
            if let Some(tenant) = header {
                m.headers.insert("x-gavel-tenant".to_owned(), text(tenant));
            }
        });
        match parse_submission_request(&incoming, &bounds()) {
            Ok(request) => request.tenant.0,
            Err(problem) => problem.code.to_owned(),
        }
    };
    assert_eq!(tenant(Some("school"), None), "school");
    assert_eq!(tenant(Some("school"), Some("school")), "school");
    assert_eq!(tenant(Some("school"), Some("other")), "forbidden_tenant");
    assert_eq!(tenant(Some("platform"), Some("other")), "other");
    assert_eq!(tenant(Some("platform"), Some("a b")), "forbidden_tenant");
    assert_eq!(tenant(None, None), "anonymous");
    assert_eq!(tenant(None, Some("school")), "forbidden_tenant");
    let names_producer =
        |user: Option<&str>| good(&with(|m| m.user_id = user.map(Into::into))).names_producer;
    assert_eq!(
        [Some("school"), Some("anonymous"), Some(""), None].map(names_producer),
        [true, true, false, false]
    );
}

#[test]
fn reply_queue_of_another_producer_is_refused() {
    let queue = |user: &str, queue: &str| {
        let incoming = with(|m| {
            m.user_id = Some(user.to_owned());
            m.reply_to = Some(queue.to_owned());
        });
        let target = reply_address(&incoming, &bounds());
        match parse_submission_request(&incoming, &bounds()) {
            Ok(request) => {
                assert_eq!(request.reply, target);
                true
            }
            Err(problem) => {
                assert_eq!((problem.code, target), ("forbidden_reply_to", None));
                false
            }
        }
    };
    assert!(queue("school", "gavel.reply.school.a"));
    assert!(queue(
        "school",
        "amq.rabbitmq.reply-to.g1h2AA5yZXBseUAabc=="
    ));
    assert!(queue("school", "amq.gen-JzTY20BRgKO-HjmUJj0wLg"));
    assert!(queue("school", "018f5a0e-7c1d-7b42-9f0a-3d2c1b0a9e8d"));
    assert!(queue("platform", "platform-verdicts"));
    assert!(!queue("school", "platform-verdicts"));
    assert!(!queue("school", "gavel.reply.platform.a"));
    assert!(!queue("school", "gavel.reply.schoolyard.a"));
    assert!(!queue("school", "gavel.v1.job.container.high"));
    assert!(!queue("school", "gavel.v1.dead"));
}

#[test]
fn message_priority_is_parsed_and_capped_per_producer() {
    let priority = |user: &str, number: Option<u8>, word: Value| {
        let mut body = hello();
        body["priority"] = word;
        let mut incoming = message(&body);
        incoming.user_id = Some(user.to_owned());
        incoming.priority = number;
        good(&incoming).priority
    };
    let number = |number| priority("school", Some(number), Value::Null);
    assert_eq!([0, 3].map(number), [Priority::Low; 2]);
    assert_eq!([4, 6].map(number), [Priority::Normal; 2]);
    assert_eq!([7, 9].map(number), [Priority::High; 2]);
    assert_eq!(priority("school", Some(0), json!("high")), Priority::High);
    assert_eq!(priority("platform", Some(9), Value::Null), Priority::Normal);
    assert_eq!(priority("platform", None, json!("high")), Priority::Normal);
    let entry = json!({"problem": "p", "language": "c", "source": "", "contest": "a", "team": "b"});
    assert_eq!(good(&message(&entry)).priority, Priority::High);
}

#[test]
fn expiration_counts_from_the_message_timestamp() {
    let expires = |sent: Option<u64>, expiration: &str| {
        good(&with(|m| {
            m.timestamp = sent;
            m.expiration = Some(expiration.to_owned());
        }))
        .expires_at
    };
    assert_eq!(expires(None, "1500"), Some(Timestamp(NOW.0 + 1500)));
    assert_eq!(
        expires(Some(1_700_000_000), "0"),
        Some(Timestamp(1_700_000_000_999))
    );
    let ahead = u64::try_from(NOW.0).unwrap() / 1000 + 3600;
    assert_eq!(expires(Some(ahead), "1"), Some(Timestamp(NOW.0 + 1)));
    assert_eq!(expires(Some(u64::MAX), "1"), Some(Timestamp(NOW.0 + 1)));
    assert_eq!(good(&message(&hello())).expires_at, None);
}

#[test]
fn contest_submission_is_timed_by_the_message_timestamp() {
    let received = |sent: Option<u64>, contest: bool| {
        let mut body = hello();
        if contest {
            body["contest"] = json!("a");
            body["team"] = json!("b");
        }
        let mut incoming = message(&body);
        incoming.timestamp = sent;
        good(&incoming).received_at
    };
    let now = u64::try_from(NOW.0).unwrap() / 1000;
    let minute_ago = Timestamp(i64::try_from(now - 60).unwrap() * 1000 + 999);
    assert_eq!(received(Some(now - 60), true), minute_ago);
    assert_eq!(received(Some(now - 60), false), NOW);
    for nonsense in [None, Some(0), Some(now + 60), Some(u64::MAX)] {
        assert_eq!(received(nonsense, true), NOW);
    }
}

#[test]
fn empty_values_are_ignored() {
    let mut body = hello();
    body["contest"] = json!("a");
    body["team"] = json!("b");
    body["entryPoint"] = json!("");
    let request = submission(good(&message(&body)));
    assert_eq!(request.entry, Some(("a".into(), Some("b".into()))));
    assert_eq!(request.entry_point, None);
}

#[test]
fn invalid_traceparent_is_ignored() {
    let trace = |header: &str| {
        let insert = |m: &mut IncomingMessage| {
            m.headers.insert("traceparent".to_owned(), text(header));
        };
        good(&with(insert)).traceparent.is_some()
    };
    assert!(trace(
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
    ));
    assert!(trace(
        "cc-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-later"
    ));
    for broken in [
        "",
        "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01",
        "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
        "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-more",
        "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7",
    ] {
        assert!(!trace(broken), "{broken}");
    }
}

proptest::proptest! {
    #[test]
    fn arbitrary_messages_never_panic_the_reader(
        body: Vec<u8>,
        properties: [Option<String>; 6],
        numbers: (Option<u8>, Option<u8>, Option<u64>),
        names in proptest::collection::vec(
            proptest::sample::select(vec![
                "task", "id", "eta", "expires", "body_encoding", "ignore_result", "traceparent", "x-gavel-tenant",
                "cloudEvents:specversion", "cloudEvents_id", "cloudEvents_type", "cloudEvents:source",
            ]),
            0..6,
        ),
        value in "gavel.submit|base64|1\\.0|\\PC*",
        kind in "application/(json|cloudevents\\+json)|\\PC*",
    ) {
        let [content_encoding, message_id, type_, user_id, reply_to, expiration] = properties;
        let incoming = IncomingMessage {
            content_type: Some(kind), content_encoding, delivery_mode: numbers.0, message_id, kind: type_,
            timestamp: numbers.2, user_id, reply_to, priority: numbers.1, expiration, body,
            headers: names.into_iter().map(|name| (name.to_owned(), text(&value))).collect(),
            ..IncomingMessage::default()
        };
        parse_submission_request(&incoming, &bounds()).ok();
        let target = reply_address(&incoming, &bounds());
        proptest::prop_assert!(target.is_none_or(|to| !to.queue.starts_with("gavel.v1")));
    }

    #[test]
    fn arbitrary_fields_never_panic_the_reader(
        names in proptest::collection::vec("id|user|problem|language|source|files|entryPoint|contest|team|priority|name|content", 0..8),
        leaves: Vec<Option<String>>,
        wrapped: bool,
    ) {
        let fields: Value = names.into_iter().zip(leaves).map(|(name, leaf)| (name, json!(leaf))).collect();
        let body = if wrapped { json!({"problem": "p", "language": "c", "files": [fields]}) } else { fields };
        if let Ok(request) = parse_submission_request(&message(&body), &bounds()) {
            let files = submission(request).source.into_files("");
            let bytes: usize = files.iter().map(|file| file.content.len()).sum();
            proptest::prop_assert!(bytes <= body.to_string().len());
        }
    }
}
