//! External producers and a full intake queue.

use lapin::BasicProperties;
use serde_json::json;

use crate::cluster::fixture::client::{self, Acknowledged, Program};
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::wire::PublishResult;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::waiting::within;

/// The capacity of the intake queue in messages.
const FULL: usize = 5000;

#[test]
fn full_intake_queue_refuses_new_messages_and_loses_no_accepted_one() {
    let _row = row(
        13,
        "a full intake: the producer sees a nack, what was acknowledged is judged",
    );
    let fixture = Fixture::new();
    // Start a gateway to declare the queue, then kill it so that the queue has no consumer.
    let mut gateway = fixture.gateway("g1");
    gateway.kill();
    let wire = fixture.wire();
    let exchange = fixture.topology.intake_exchange();
    let user = user(&fixture.broker.urls()[0]);
    let mut judged = Vec::new();
    let mut wrong = 0;
    let mut refused = 0;
    for number in 0..FULL + 200 {
        let program = Program::right(&format!("order {number}"));
        // Only a few submissions can be judged. The others name an unknown problem.
        let problem = if number % 250 == 0 { "sum" } else { "nothing" };
        let id = uuid::Uuid::now_v7().to_string();
        let order =
            json!({"id": id, "problem": problem, "language": "bash", "source": program.source});
        let properties = BasicProperties::default()
            .with_content_type("application/json".into())
            .with_delivery_mode(2)
            .with_type("submission.create.v1".into())
            .with_user_id(user.as_str().into())
            .with_message_id(client::random().into());
        let response = wire.publish(
            &exchange,
            "submit.test",
            properties,
            order.to_string().as_bytes(),
        );
        match response {
            PublishResult::Stored if problem == "sum" => judged.push(Acknowledged {
                id,
                verdict: "AC",
                refused: 0,
            }),
            PublishResult::Stored => wrong += 1,
            PublishResult::Refused => refused += 1,
            PublishResult::Returned => panic!("the intake is bound"),
        }
    }
    // Queue length limits are approximate, but close.
    let stored = judged.len() + wrong;
    assert!((FULL..FULL + 100).contains(&stored), "{stored} stored");
    assert_eq!(refused, FULL + 200 - stored);
    gateway.start_again();
    gateway.ready();
    let _host = fixture.judgehost("j1");
    let invalid = fixture.topology.invalid_message_queue();
    within("every wrong order is kept", WAIT_TIMEOUT * 3, || {
        wire.ready(&invalid) == Some(u32::try_from(wrong).unwrap())
    });
    fixture.all_agree(&[&gateway], &judged);
    assert_eq!(wire.ready(&fixture.topology.intake_queue()), Some(0));
}

/// Returns the user name in a URL.
fn user(url: &str) -> String {
    let rest = url.split("//").nth(1).unwrap();
    rest.split(':').next().unwrap().to_owned()
}
