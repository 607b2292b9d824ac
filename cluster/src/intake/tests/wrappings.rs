//! Tests requests in Celery and CloudEvents envelopes, and replies to Celery.

use serde_json::{Value, json};

use super::super::*;
use super::replies::{outcome, taken};
use super::{bounds, good, hello, message, text};
use crate::messages::ReplyForm;
use judging::submissions::Priority;

/// Builds a task message as `app.send_task` of Celery 5 does.
fn call(body: &Value) -> IncomingMessage {
    let id = "7f0c9b52-7c6e-4b0e-8f6b-5a1d0c2e3f40";
    let headers = [
        ("lang", text("py")),
        ("task", text("gavel.submit")),
        ("id", text(id)),
        ("eta", HeaderValue::Other),
        ("expires", HeaderValue::Other),
        ("ignore_result", HeaderValue::Boolean(false)),
    ];
    IncomingMessage {
        kind: None,
        message_id: None,
        priority: Some(0),
        correlation_id: Some(id.to_owned()),
        reply_to: Some("d2b7a3c4-0d1e-3f5a-8b6c-7d8e9f0a1b2c".to_owned()),
        headers: headers.map(|(name, value)| (name.to_owned(), value)).into(),
        ..message(body)
    }
}

#[test]
fn celery_task_is_read_as_a_submission() {
    let embed = json!({"callbacks": null, "errbacks": null, "chain": null, "chord": null});
    let sound = json!([[], hello(), embed]);
    let request = good(&call(&sound));
    assert_eq!(request.message_id, "7f0c9b52-7c6e-4b0e-8f6b-5a1d0c2e3f40");
    assert_eq!(request.priority, Priority::Normal);
    let reply = request.reply.unwrap();
    assert_eq!(reply.form, ReplyForm::Celery);
    assert_eq!(reply.correlation_id, Some(request.message_id));

    let code = |body: Value, change: &dyn Fn(&mut IncomingMessage)| {
        let mut incoming = call(&body);
        change(&mut incoming);
        let problem = parse_submission_request(&incoming, &bounds()).unwrap_err();
        let target = reply_address(&incoming, &bounds()).unwrap();
        assert_eq!(
            (target.form, target.correlation_id.is_some()),
            (ReplyForm::Celery, true)
        );
        (problem.code, problem.pointer)
    };
    let at = |pointer: &str| Some(pointer.to_owned());
    assert_eq!(code(hello(), &|_| ()), ("invalid_request", at("#")));
    assert_eq!(
        code(json!([[1], hello(), embed]), &|_| ()),
        ("invalid_request", at("#/0"))
    );
    assert_eq!(
        code(json!([[], [], embed]), &|_| ()),
        ("invalid_request", at("#/1"))
    );
    assert_eq!(
        code(json!([[], {}, embed]), &|_| ()),
        ("invalid_request", at("#/1/problem"))
    );
    assert_eq!(
        code(sound.clone(), &|m| m.body = vec![0]),
        ("malformed_json", None)
    );
    let header = |name: &'static str, value: &'static str| {
        move |m: &mut IncomingMessage| {
            m.headers.insert(name.to_owned(), text(value));
        }
    };
    assert_eq!(
        code(sound.clone(), &header("task", "os.system")).0,
        "unknown_type"
    );
    assert_eq!(
        code(sound.clone(), &header("eta", "2026-11-20T08:52:00+00:00")).0,
        "invalid_request"
    );
    assert_eq!(
        code(sound.clone(), &header("expires", "soon")).0,
        "invalid_property"
    );
    assert_eq!(
        code(sound.clone(), &header("compression", "application/x-gzip")).0,
        "unsupported_media_type"
    );
}

#[test]
fn celery_task_may_be_base64_encoded_and_ignore_its_result() {
    let embed = json!({"callbacks": null, "errbacks": null, "chain": null, "chord": null});
    let sound = json!([[], hello(), embed]);
    let mut encoded = call(&json!(null));
    encoded
        .headers
        .insert("body_encoding".to_owned(), text("base64"));
    encoded.headers.insert(
        "expires".to_owned(),
        text("2026-11-20T08:52:00.000000+00:00"),
    );
    encoded
        .headers
        .insert("ignore_result".to_owned(), HeaderValue::Boolean(true));
    encoded.body = base64::Engine::encode(
        &base64::engine::general_purpose::STANDARD,
        sound.to_string(),
    )
    .into_bytes();
    let request = good(&encoded);
    assert_eq!(request.reply, None);
    assert_eq!(
        request.expires_at,
        judging::times::parse_time("2026-11-20T08:52:00Z")
    );
}

#[test]
fn cloud_event_is_read_as_a_submission() {
    let event = json!({
        "specversion": "1.0", "id": "e-1", "type": "submission.create.v1", "source": "other",
        "time": "2026-11-20T08:52:00Z", "data": hello(),
        "traceparent": "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
    });
    let structured = |event: &Value| IncomingMessage {
        content_type: Some("application/cloudevents+json; charset=utf-8".to_owned()),
        message_id: None,
        kind: None,
        user_id: Some("platform".to_owned()),
        expiration: Some("1".to_owned()),
        reply_to: Some("platform-1".to_owned()),
        ..message(event)
    };
    let request = good(&structured(&event));
    assert_eq!(
        (request.message_id.as_str(), request.tenant.as_str()),
        ("e-1", "other")
    );
    assert_eq!(
        request.expires_at,
        judging::times::parse_time("2026-11-20T08:52:00.001Z")
    );
    assert_eq!(
        request.reply.unwrap().correlation_id.as_deref(),
        Some("e-1")
    );
    assert!(request.traceparent.is_some());

    let changed = |name: &str, value: Value| {
        let mut event = event.clone();
        event[name] = value;
        parse_submission_request(&structured(&event), &bounds())
            .map_err(|problem| (problem.code, problem.pointer))
    };
    assert_eq!(changed("type", json!("x")).unwrap_err().0, "unknown_type");
    assert_eq!(
        changed("specversion", json!("0.3")).unwrap_err().0,
        "invalid_request"
    );
    assert_eq!(
        changed("datacontenttype", json!("text/xml")).unwrap_err().0,
        "unsupported_media_type"
    );
    assert_eq!(
        changed("data", json!({})).unwrap_err().1.as_deref(),
        Some("#/data/problem")
    );
    // The source is only a hint. It is ignored if it is not a valid tenant name.
    assert_eq!(
        changed("source", json!("/judge/front end"))
            .unwrap()
            .tenant
            .as_str(),
        "platform"
    );
}

#[test]
fn binary_mode_cloud_event_is_read_from_headers() {
    for prefix in ["cloudEvents:", "cloudEvents_"] {
        let mut binary = message(&hello());
        binary.message_id = None;
        binary.kind = None;
        for (name, value) in [
            ("specversion", "1.0"),
            ("id", "e-1"),
            ("type", "submission.create.v1"),
            ("source", "/x"),
        ] {
            binary
                .headers
                .insert(format!("{prefix}{name}"), text(value));
        }
        let request = good(&binary);
        assert_eq!(
            (request.message_id.as_str(), request.tenant.as_str()),
            ("e-1", "school")
        );
    }
}

#[test]
fn celery_gets_success_and_failure_replies_in_its_own_format() {
    let request = good(&call(&json!([[], hello(), {}])));
    let to = request.reply.clone().unwrap();
    assert_eq!(accepted_reply(&to, &request, &taken()), None);
    let target = outcome().into_reply(&to).body;
    assert_eq!(
        (&target["status"], &target["result"]["verdict"]),
        (&json!("SUCCESS"), &json!("WA"))
    );
    assert_eq!(target["task_id"], json!(request.message_id));
    let target = rejected_reply(
        &to,
        None,
        &ProblemDetails::new(Code::UnknownProblem, "none"),
    )
    .body;
    assert_eq!(target["status"], "FAILURE");
    assert_eq!(target["result"]["exc_message"][0], "unknown_problem: none");
}
