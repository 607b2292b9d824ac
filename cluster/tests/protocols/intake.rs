//! Tests the intake against the real broker in `GAVEL_TEST_AMQP` (see `deploy/rabbitmq url`):
//! requests, replies and the contents of the queues.

mod examples;
mod fixture;
mod losses;
mod proxy;
mod replies;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use cluster::intake::acceptor::{AcceptedRequest, IntakeRefusal};
use cluster::intake::{Code, HeaderValue, IntakeBounds, ProblemDetails};
use fixture::{Fixture, Script, hello, submission, taken, verdict, verdict_reply};
use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldArray, FieldTable};
use serde_json::{Value, json};

#[tokio::test]
async fn submission_message_is_accepted_answered_and_acknowledged() {
    let fixture = Fixture::new(Script::default()).await;
    fixture.send("17", &hello()).await;
    let (kind, reply, properties) = fixture.reply().await;
    assert_eq!(
        (kind.as_str(), &reply["status"]),
        ("submission.accepted.v1", &json!("queued"))
    );
    assert_eq!(properties.correlation_id().as_ref().unwrap().as_str(), "17");
    let requests = fixture.requests();
    assert_eq!(requests.len(), 1);
    assert_eq!(reply["id"], json!(requests[0].id));
    assert_eq!(requests[0].tenant.as_str(), fixture.user);

    // The gateway that sees the verdict sends the reply.
    let to = requests[0].reply.clone().unwrap();
    fixture
        .publisher
        .publish_transient(verdict_reply(&to, requests[0].id));
    let (kind, reply, _) = fixture.reply().await;
    assert_eq!(
        (kind.as_str(), &reply["verdict"]),
        ("submission.judged.v1", &json!("AC"))
    );
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn a_message_sent_again_is_answered_with_the_verdict() {
    let script = Script::of(|request, before| {
        Ok(AcceptedRequest {
            repeated: before > 0,
            verdict: (before > 0).then(|| verdict(request.id)),
            ..taken()
        })
    });
    let fixture = Fixture::new(script).await;
    for expected in [json!(false), json!(true)] {
        fixture.send("17", &hello()).await;
        let (_, reply, _) = fixture.reply().await;
        assert_eq!(reply["repeated"], expected);
    }
    assert_eq!(fixture.reply().await.0, "submission.judged.v1");
    let requests = fixture.requests();
    assert_eq!(requests[0].id, requests[1].id);
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn invalid_message_is_parked_and_rejected_once() {
    let fixture = Fixture::new(Script::default()).await;
    let bodies: [(&[u8], &str); 4] = [
        (b"{", "malformed_json"),
        (&[0xff, 0x00, 0xfe], "malformed_json"),
        (br#"{"problem":"hello"}"#, "invalid_request"),
        (
            br#"{"problem":"hello","language":"c","files":[{"name":"../x","content":""}]}"#,
            "invalid_file_name",
        ),
    ];
    for (body, code) in bodies {
        fixture.send_raw(body, fixture.properties("17")).await;
        let (kind, reply, _) = fixture.reply().await;
        assert_eq!(
            (kind.as_str(), &reply["error"]["code"]),
            ("submission.rejected.v1", &json!(code))
        );
        let parked = fixture.parked().await;
        assert_eq!(parked.data, body);
        let headers = parked.properties.headers().clone().unwrap();
        let error: Value = serde_json::from_str(&fixture::text(&headers, "x-gavel-error")).unwrap();
        assert_eq!(error["code"], code);
        assert_eq!(fixture::text(&headers, "x-gavel-gateway"), "gateway-1");
        assert_eq!(fixture::text(&headers, "x-gavel-user-id"), fixture.user);
        assert_eq!(
            parked.properties.message_id().as_ref().unwrap().as_str(),
            "17"
        );
    }
    assert_eq!(fixture.requests().len(), 0);
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn parked_message_is_not_routed_by_its_cc_header() {
    let fixture = Fixture::new(Script::default()).await;
    let mut headers = FieldTable::default();
    let keys = FieldArray::from(vec![AMQPValue::LongString("dead".into())]);
    headers.insert("CC".into(), AMQPValue::FieldArray(keys));
    let properties = fixture
        .properties("17")
        .with_headers(headers)
        .with_expiration("60000".into());
    fixture.send_raw(b"{", properties).await;
    fixture.reply().await;
    assert_eq!(fixture.parked().await.properties.expiration(), &None);
    assert_eq!(
        fixture.count(&fixture.topology.dead_letter_queue()).await,
        0
    );
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn submission_for_an_unknown_problem_is_rejected_and_parked() {
    let script = Script::of(|request, _| {
        let message = format!("there is no problem {}", submission(request).problem);
        Err(IntakeRefusal::Never(
            ProblemDetails::new(Code::UnknownProblem, message).with_pointer("/problem"),
        ))
    });
    let fixture = Fixture::new(script).await;
    fixture.send("17", &hello()).await;
    let (_, reply, properties) = fixture.reply().await;
    assert_eq!(reply["error"]["code"], "unknown_problem");
    assert_eq!(reply["messageId"], "17");
    assert_eq!(properties.correlation_id().as_ref().unwrap().as_str(), "17");
    fixture.parked().await;
    assert_eq!(fixture.requests().len(), 1);
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn deferred_message_does_not_block_later_messages() {
    let may_pass = Arc::new(AtomicBool::new(false));
    let asked = Arc::clone(&may_pass);
    let script = Script::of(move |request, _| {
        if request.message_id == "slow" && !asked.load(Ordering::SeqCst) {
            return Err(IntakeRefusal::Later {
                retry_after: Duration::from_millis(60),
            });
        }
        Ok(taken())
    });
    let fixture = Fixture::new(script).await;
    fixture.send("slow", &hello()).await;
    fixture.send("quick", &hello()).await;
    assert_eq!(fixture.reply().await.1["messageId"], "quick");
    let offered = || {
        let requests = fixture.requests();
        let slow = requests
            .iter()
            .filter(|request| request.message_id == "slow");
        slow.count()
    };
    fixture.until(|| offered() >= 3).await;
    may_pass.store(true, Ordering::SeqCst);
    assert_eq!(fixture.reply().await.1["messageId"], "slow");
    fixture.end(0, 0).await;
}

/// More messages are deferred than the prefetch count, as happens to low priority under load.
#[tokio::test]
async fn urgent_submission_overtakes_deferred_ones() {
    let later = IntakeRefusal::Later {
        retry_after: Duration::from_secs(30),
    };
    let script = Script::of(move |request, _| match request.priority {
        judging::submissions::Priority::High => Ok(taken()),
        _ => Err(later.clone()),
    });
    let fixture = Fixture::new(script).await;
    for number in 0..40 {
        fixture.send(&number.to_string(), &hello()).await;
    }
    let mut urgent = hello();
    urgent["priority"] = json!("high");
    fixture.send("urgent", &urgent).await;
    assert_eq!(fixture.reply().await.1["messageId"], "urgent");
    assert_eq!(fixture.requests().len(), 41, "each was offered once");
    fixture.end(40, 0).await;
}

#[tokio::test]
async fn deferred_messages_are_requeued_when_the_gateway_stops() {
    let later = IntakeRefusal::Later {
        retry_after: Duration::from_secs(30),
    };
    let fixture = Fixture::new(Script::of(move |_, _| Err(later.clone()))).await;
    for id in ["1", "2", "3"] {
        fixture.send(id, &hello()).await;
    }
    fixture.until(|| fixture.requests().len() == 3).await;
    fixture.end(3, 0).await;
}

#[tokio::test]
async fn gateway_that_cannot_accept_leaves_messages_in_the_queue() {
    let fixture = Fixture::new(Script::default()).await;
    fixture.is_open.store(false, Ordering::SeqCst);
    fixture.send("1", &hello()).await;
    let left = fixture.take(&fixture.topology.intake_queue()).await;
    let id = left.properties.message_id().as_ref().unwrap();
    assert_eq!(id.as_str(), "1");
    fixture.is_open.store(true, Ordering::SeqCst);
    fixture.send("2", &hello()).await;
    assert_eq!(fixture.reply().await.1["messageId"], "2");
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn message_that_expires_while_deferred_is_rejected() {
    let later = IntakeRefusal::Later {
        retry_after: Duration::from_millis(50),
    };
    let fixture = Fixture::new(Script::of(move |_, _| Err(later.clone()))).await;
    let properties = fixture.properties("17").with_expiration("2000".into());
    fixture
        .send_raw(hello().to_string().as_bytes(), properties)
        .await;
    assert_eq!(fixture.reply().await.1["error"]["code"], "expired");
    fixture.parked().await;
    fixture.end(0, 0).await;
}

/// The broker silently dead-letters a message that is requeued too often.
#[tokio::test]
async fn message_deferred_for_too_long_is_rejected_as_overloaded() {
    let later = IntakeRefusal::Later {
        retry_after: Duration::from_millis(50),
    };
    let bounds = IntakeBounds {
        hold: Duration::from_millis(100),
        ..IntakeBounds::default()
    };
    let script = Script::of(move |_, _| Err(later.clone()));
    let fixture = Fixture::with(script, &fixture::url(), bounds).await;
    fixture.send("17", &hello()).await;
    assert_eq!(fixture.reply().await.1["error"]["code"], "overloaded");
    fixture.parked().await;
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn celery_task_gets_a_celery_result() {
    let fixture = Fixture::new(Script::default()).await;
    let mut headers = FieldTable::default();
    let id = "7f0c9b52-7c6e-4b0e-8f6b-5a1d0c2e3f40";
    for (name, value) in [("task", "gavel.submit"), ("id", id), ("lang", "py")] {
        headers.insert(name.into(), AMQPValue::LongString(value.into()));
    }
    let properties = BasicProperties::default()
        .with_content_type("application/json".into())
        .with_content_encoding("utf-8".into())
        .with_reply_to(fixture.replies.as_str().into())
        .with_correlation_id(id.into())
        .with_headers(headers);
    let body = |kwargs: Value| json!([[], kwargs, {}]).to_string().into_bytes();
    fixture.send_raw(&body(json!({})), properties.clone()).await;
    let (_, reply, answered) = fixture.reply().await;
    assert_eq!(
        (&reply["status"], &reply["task_id"]),
        (&json!("FAILURE"), &json!(id))
    );
    assert_eq!(answered.correlation_id().as_ref().unwrap().as_str(), id);
    fixture.parked().await;
    fixture.send_raw(&body(hello()), properties).await;
    fixture.until(|| fixture.requests().len() == 1).await;
    let to = fixture.requests()[0].reply.clone().unwrap();
    fixture
        .publisher
        .publish_transient(verdict_reply(&to, fixture.requests()[0].id));
    assert_eq!(fixture.reply().await.1["result"]["verdict"], "AC");
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn a_backlog_is_read_to_its_end() {
    let fixture = Fixture::new(Script::default()).await;
    let ids: Vec<String> = (0..200).map(|id| id.to_string()).collect();
    for id in &ids {
        fixture.send(id, &hello()).await;
    }
    fixture
        .until(|| fixture.requests().len() == ids.len())
        .await;
    let mut seen: Vec<String> = fixture
        .requests()
        .into_iter()
        .map(|request| request.message_id)
        .collect();
    seen.sort_by_key(|id| id.parse::<u32>().unwrap());
    assert_eq!(seen, ids);
    fixture.end(0, 0).await;
}

#[test]
fn amqp_header_types_are_converted() {
    let mut table = FieldTable::default();
    table.insert("text".into(), AMQPValue::LongString("x".into()));
    table.insert("bytes".into(), AMQPValue::LongString(vec![0xff].into()));
    table.insert("flag".into(), AMQPValue::Boolean(true));
    table.insert("none".into(), AMQPValue::Void);
    let mut delivery =
        lapin::message::Delivery::mock(1, "".into(), "".into(), false, b"body".to_vec());
    delivery.properties = BasicProperties::default()
        .with_headers(table)
        .with_priority(3);
    let incoming = cluster::intake::amqp::from_delivery(&mut delivery, judging::ids::Timestamp(5));
    assert_eq!(
        (incoming.text_header("text"), incoming.text_header("bytes")),
        (Some("x"), None)
    );
    assert_eq!(incoming.headers["flag"], HeaderValue::Boolean(true));
    assert_eq!(incoming.headers["none"], HeaderValue::Other);
    assert_eq!(
        (incoming.priority, incoming.body.as_slice()),
        (Some(3), b"body".as_slice())
    );
}
