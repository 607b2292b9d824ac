//! Warnings, the choice of replies, runs and the habits of client libraries.

use std::assert_matches;

use judging::submissions::Priority;
use serde_json::{Value, json};

use super::super::*;
use super::replies::taken;
use super::{bounds, check, good, hello, message, submission, text, with};

fn hello_with(more: &Value) -> Value {
    let mut body = hello();
    let fields = more.as_object().unwrap().clone();
    body.as_object_mut().unwrap().extend(fields);
    body
}

#[test]
fn priority_zero_is_ignored_in_contests_and_gives_a_warning_elsewhere() {
    let read = |more: Value, number| {
        let request = good(&IncomingMessage {
            priority: Some(number),
            ..message(&hello_with(&more))
        });
        (request.priority, request.warnings.len())
    };
    let entry = json!({"contest": "c", "team": "t"});
    assert_eq!(read(entry.clone(), 0), (Priority::High, 0));
    assert_eq!(read(entry, 1), (Priority::Low, 0));
    assert_eq!(read(json!({}), 0), (Priority::Low, 1));
    assert_eq!(read(json!({"priority": "low"}), 0), (Priority::Low, 0));
}

#[test]
fn unknown_fields_are_warnings_or_errors_as_over_http() {
    let body = hello_with(&json!({"contestID": "c", "user": "ada", "webhook": {"url": "x"}}));
    let mut incoming = message(&body);
    let request = good(&incoming);
    assert_eq!(
        request.warnings,
        ["the field /contestID is unknown or duplicated"]
    );
    assert_eq!(request.webhook, Some(json!({"url": "x"})));
    incoming
        .headers
        .insert("prefer".into(), text("handling=strict"));
    let problem = parse_submission_request(&incoming, &bounds()).unwrap_err();
    assert_eq!(
        (problem.code, problem.detail),
        ("invalid_request", request.warnings.join(""))
    );
}

#[test]
fn a_header_asks_for_the_final_reply_only() {
    let confirms = |value| {
        let request = good(&with(|m| {
            m.reply_to = Some(format!("amq_{}", "0f".repeat(16)));
            m.headers.insert("x-gavel-reply".into(), text(value));
        }));
        accepted_reply(request.reply.as_ref().unwrap(), &request, &taken()).is_some()
    };
    assert_eq!([confirms("all"), confirms("final")], [true, false]);
    for value in [text("last"), HeaderValue::Boolean(true)] {
        let set = |m: &mut IncomingMessage| drop(m.headers.insert("x-gavel-reply".into(), value));
        check(set, "invalid_property");
    }
    check(
        |m| m.reply_to = Some("amq_verdicts".into()),
        "forbidden_reply_to",
    );
}

#[test]
fn a_run_has_its_own_input_and_no_contest() {
    let body = json!({"language": "bash", "source": "cat", "stdin": "abc", "contest": "demo"});
    let request = good(&IncomingMessage {
        kind: Some("run.create.v1".into()),
        ..message(&body)
    });
    assert_eq!(
        request.warnings,
        ["the field /contest is unknown or duplicated"]
    );
    assert_matches!(request.work, RequestedWork::Run(run) if run.spec.inputs[0].stdin == b"abc");
}

#[test]
fn a_nestjs_message_is_unwrapped_and_gets_one_reply() {
    let sent = |body: &Value| IncomingMessage {
        content_type: None,
        kind: None,
        message_id: None,
        correlation_id: Some("a1b2".into()),
        ..message(body)
    };
    let request = good(&sent(
        &json!({"pattern": "submit.nestjs", "data": hello(), "id": "a1b2"}),
    ));
    assert!(request.final_reply_only && request.warnings.is_empty());
    assert_eq!(request.message_id, "a1b2");
    assert_eq!(submission(request).problem.as_str(), "hello");
    let run = json!({"pattern": "submit.run", "data": {"language": "bash", "source": "cat"}});
    assert_matches!(good(&sent(&run)).work, RequestedWork::Run(_));
    let problem = parse_submission_request(&sent(&json!({"pattern": "a", "data": {}})), &bounds())
        .unwrap_err();
    assert_eq!(problem.pointer.as_deref(), Some("#/data/problem"));
    let problem = parse_submission_request(&sent(&hello()), &bounds()).unwrap_err();
    assert_eq!(problem.code, "unsupported_media_type");
}
