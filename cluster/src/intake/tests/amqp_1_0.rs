//! Messages of AMQP 1.0 producers, as the broker converts them.

use serde_json::{Value, json};

use super::super::*;
use super::{bounds, good, hello, message, with};

/// Returns a message whose body is an `amqp-value` section with this encoded value.
fn with_value(encoded: &[u8]) -> IncomingMessage {
    with(|m| {
        m.kind = Some("amqp-1.0".to_owned());
        m.content_type = None;
        m.content_encoding = None;
        m.body = [b"\x00\x53\x77", encoded].concat();
    })
}

fn with_string(body: &Value) -> IncomingMessage {
    let text = body.to_string();
    let length = u32::try_from(text.len()).unwrap().to_be_bytes();
    with_value(&[b"\xb1", &length[..], text.as_bytes()].concat())
}

fn with_bytes(body: &Value) -> IncomingMessage {
    IncomingMessage {
        kind: None,
        ..message(body)
    }
}

/// Returns the kind of work, or the reason for the rejection.
fn outcome(incoming: &IncomingMessage) -> String {
    match parse_submission_request(incoming, &bounds()).map(|request| request.work) {
        Ok(RequestedWork::Submission(_)) => "submission".to_owned(),
        Ok(RequestedWork::Run(_)) => "run".to_owned(),
        Err(problem) => problem.detail,
    }
}

#[test]
fn string_and_binary_values_are_the_same_request_as_plain_bytes() {
    let plain = good(&message(&hello()));
    assert_eq!(good(&with_string(&hello())), plain);
    let text = hello().to_string();
    for code in [0xa1, 0xa0] {
        let head = [code, u8::try_from(text.len()).unwrap()];
        assert_eq!(good(&with_value(&[&head, text.as_bytes()].concat())), plain);
    }
}

#[test]
fn other_values_are_rejected_with_a_reply_that_says_what_to_send() {
    let map = b"\xc1\x06\x02\xa1\x01a\x55\x01";
    let truncated = b"\xb1\xff\xff\xff\xff{}";
    let not_utf8 = b"\xa1\x01\xff";
    for encoded in [&map[..], truncated, not_utf8, b"\x40", b"", &[0; 100_000]] {
        let mut incoming = with_value(encoded);
        incoming.reply_to = Some("gavel.reply.school.a".to_owned());
        assert!(outcome(&incoming).ends_with("in a string or in bytes"));
        assert!(reply_address(&incoming, &bounds()).is_some());
    }
}

#[test]
fn message_without_a_type_is_a_run_if_it_has_input() {
    const UNCLEAR: &str = "problem is missing; for a run, add the field stdin, which may be empty";
    for (fields, as_string, as_bytes) in [
        (json!({"problem": "p"}), "submission", "submission"),
        (json!({"stdin": ""}), "run", "run"),
        (json!({"inputs": [{"stdin": "1"}]}), "run", "run"),
        (json!({"problem": "p", "stdin": "1"}), "run", "submission"),
        (json!({"stdin": null}), UNCLEAR, UNCLEAR),
        (json!({}), UNCLEAR, UNCLEAR),
    ] {
        let mut body = fields;
        body["language"] = json!("c");
        body["source"] = json!("int main() {}");
        assert_eq!(outcome(&with_string(&body)), as_string, "{body}");
        assert_eq!(outcome(&with_bytes(&body)), as_bytes, "{body}");
    }
    let typed = message(&json!({"language": "c", "source": "", "stdin": ""}));
    assert_eq!(outcome(&typed), "problem is missing");
}

#[test]
fn replies_go_to_temporary_queues_and_to_addresses() {
    let queue = |reply_to: &str| {
        let incoming = with(|m| m.reply_to = Some(reply_to.to_owned()));
        reply_address(&incoming, &bounds()).map(|to| to.queue)
    };
    for name in [
        "client.gen-JzTY20BRgKO-Hjm_Jj0wLg",
        "amq.dyn-app-link-kGGx3d4OzEHGF7x2LQqUQ9",
        "gavel.reply.school.a",
    ] {
        assert_eq!(queue(name).as_deref(), Some(name));
        assert_eq!(queue(&format!("/queues/{name}")).as_deref(), Some(name));
    }
    for forbidden in [
        "client.gen-verdicts",
        "/queues/gavel.v1.job.container.high",
        "/exchanges/gavel.v1/job.container.high",
    ] {
        assert_eq!(queue(forbidden), None, "{forbidden}");
    }
}
