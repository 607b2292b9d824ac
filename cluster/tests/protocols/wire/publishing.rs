//! Tests the publisher's guarantees.

use std::assert_matches;
use std::collections::HashSet;
use std::time::{Duration, Instant};

use cluster::broker::BrokerState;
use cluster::publisher::{CONFIRM_TIMEOUT, Message, PublishError};
use cluster::topology::Topology;
use futures_util::future::join_all;
use futures_util::{FutureExt, StreamExt};
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicGetOptions, BasicQosOptions, QueueBindOptions,
    QueueDeclareOptions,
};
use lapin::options::{QueueDeleteOptions, QueuePurgeOptions};
use lapin::types::{AMQPValue, FieldTable};

use crate::wire::support::{Fixture, TEST_TIMEOUT, together};

#[tokio::test]
async fn one_confirm_covers_the_queue_and_the_stream() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    let key = Topology::job_routing_key("trusted", "normal");
    fixture
        .publisher
        .publish(fixture.message(&key, "m"), TEST_TIMEOUT)
        .await
        .unwrap();
    assert_eq!(
        fixture
            .ready(&fixture.topology.job_queue("trusted", "normal"))
            .await,
        1
    );
    let channel = fixture.channel().await;
    channel
        .basic_qos(10, BasicQosOptions::default())
        .await
        .unwrap();
    let mut first = FieldTable::default();
    first.insert(
        "x-stream-offset".into(),
        AMQPValue::LongString("first".into()),
    );
    let options = BasicConsumeOptions::default();
    let mut stream = channel
        .basic_consume(
            fixture.topology.event_stream().into(),
            "s".into(),
            options,
            first,
        )
        .await
        .unwrap();
    let stream_event = tokio::time::timeout(TEST_TIMEOUT, stream.next())
        .await
        .unwrap()
        .unwrap()
        .unwrap();
    assert_eq!(
        stream_event
            .properties
            .message_id()
            .clone()
            .unwrap()
            .as_str(),
        "m"
    );
    assert_eq!(*stream_event.properties.delivery_mode(), Some(2));
    stream_event.ack(BasicAckOptions::default()).await.unwrap();
    // A message to the repair exchange goes to the stream and to no queue.
    let repair = Message {
        exchange: fixture.topology.stream_repair_exchange(),
        ..fixture.message("", "r")
    };
    fixture
        .publisher
        .publish(repair, TEST_TIMEOUT)
        .await
        .unwrap();
    assert_eq!(
        fixture
            .drain(&fixture.topology.job_queue("trusted", "normal"))
            .await,
        ["m"]
    );
    fixture.remove().await;
}

/// lapin attaches a returned message to whichever confirm comes next. The publisher must match each
/// to its own.
#[tokio::test(flavor = "multi_thread")]
async fn among_many_messages_exactly_those_without_a_queue_are_unroutable() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    let outcomes = join_all((0..2000).map(|n| {
        let fixture = &fixture;
        async move {
            let pool = if n % 7 == 0 { "moon" } else { "container" };
            let message = fixture.message(&Topology::job_routing_key(pool, "high"), &n.to_string());
            (n, fixture.publisher.publish(message, TEST_TIMEOUT).await)
        }
    }))
    .await;
    for (n, outcome) in &outcomes {
        let wanted = if n % 7 == 0 {
            Err(PublishError::Unroutable)
        } else {
            Ok(())
        };
        assert_eq!(*outcome, wanted, "{n}");
    }
    let stored = fixture
        .drain(&fixture.topology.job_queue("container", "high"))
        .await;
    let wanted: HashSet<String> = (0..2000)
        .filter(|n| n % 7 != 0)
        .map(|n| n.to_string())
        .collect();
    assert_eq!(stored.len(), wanted.len());
    assert_eq!(stored.into_iter().collect::<HashSet<_>>(), wanted);
    fixture.remove().await;
}

#[tokio::test]
async fn publishing_to_a_full_queue_is_refused() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    let channel = fixture.channel().await;
    let small = format!("{}.small", fixture.topology.prefix());
    let mut arguments = FieldTable::default();
    arguments.insert(
        "x-queue-type".into(),
        AMQPValue::LongString("quorum".into()),
    );
    arguments.insert("x-max-length".into(), AMQPValue::LongLongInt(2));
    arguments.insert(
        "x-overflow".into(),
        AMQPValue::LongString("reject-publish".into()),
    );
    let options = QueueDeclareOptions {
        durable: true,
        ..Default::default()
    };
    channel
        .queue_declare(small.as_str().into(), options, arguments)
        .await
        .unwrap();
    let exchange = fixture.topology.exchange();
    let key = "ev.small";
    let bound = channel.queue_bind(
        small.as_str().into(),
        exchange.into(),
        key.into(),
        QueueBindOptions::default(),
        FieldTable::default(),
    );
    bound.await.unwrap();
    let mut outcomes = Vec::new();
    for n in 0..10 {
        outcomes.push(
            fixture
                .publisher
                .publish(fixture.message(key, &n.to_string()), TEST_TIMEOUT)
                .await,
        );
    }
    assert_eq!(outcomes[0], Ok(()));
    assert_eq!(outcomes[9], Err(PublishError::Refused));
    // One queue's nack does not wait for the other queue, which stores every message.
    let begun = Instant::now();
    while fixture.ready(&fixture.topology.journal_queue()).await < 10 {
        assert!(begun.elapsed() < TEST_TIMEOUT);
    }
    // The channel remains usable after a refusal.
    channel
        .queue_purge(small.as_str().into(), QueuePurgeOptions::default())
        .await
        .unwrap();
    // The broker's channel learns a moment later that there is room again.
    let begun = Instant::now();
    while let Err(error) = fixture
        .publisher
        .publish(fixture.message(key, "last"), TEST_TIMEOUT)
        .await
    {
        assert!(
            error == PublishError::Refused && begun.elapsed() < TEST_TIMEOUT,
            "{error}"
        );
    }
    channel
        .queue_delete(small.into(), QueueDeleteOptions::default())
        .await
        .unwrap();
    fixture.remove().await;
}

/// The broker closes the channel of such a message. Other messages must not lose their confirms.
#[tokio::test(flavor = "multi_thread")]
async fn missing_exchange_does_not_affect_other_messages() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    fixture
        .publisher
        .publish(fixture.message("ev.x", "up"), TEST_TIMEOUT)
        .await
        .unwrap();
    fixture.drain(&fixture.topology.journal_queue()).await;
    let mut state = fixture.broker.state();
    assert_eq!(*state.borrow_and_update(), BrokerState::Up);
    let bad = Message {
        exchange: "no.such.exchange".to_owned(),
        ..fixture.message("x", "bad")
    };
    let begun = Instant::now();
    let max_wait = Duration::from_millis(1500);
    let (bad, good) = tokio::join!(
        join_all((0..8).map(|_| fixture.publisher.publish(bad.clone(), max_wait))),
        join_all((0..200).map(|n| {
            fixture
                .publisher
                .publish(fixture.message("ev.x", &n.to_string()), TEST_TIMEOUT)
        })),
    );
    for outcome in bad {
        assert_matches!(&outcome, Err(PublishError::Unknown(reason)) if reason.contains("no exchange"));
    }
    assert!(good.iter().all(Result::is_ok), "{good:?}");
    // Only its own channel was closed, not the connection.
    assert!(!state.has_changed().unwrap(), "{:?}", *state.borrow());
    let took = begun.elapsed();
    assert!(
        took < TEST_TIMEOUT,
        "impatient callers went on for {took:?}"
    );
    let stored = fixture.drain(&fixture.topology.journal_queue()).await;
    let copies = stored.len();
    assert_eq!(stored.into_iter().collect::<HashSet<_>>().len(), 200);
    // No message was sent twice, unless the machine is so busy that a confirm timed out.
    assert!(
        copies == 200 || took >= CONFIRM_TIMEOUT,
        "{copies} in {took:?}"
    );
    fixture.remove().await;
}

/// The caller gives up just when the broker closes the channel.
#[tokio::test(flavor = "multi_thread")]
async fn abandoned_publish_does_not_close_the_connection() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    let good = || {
        fixture
            .publisher
            .publish(fixture.message("ev.x", "m"), TEST_TIMEOUT)
    };
    good().await.unwrap();
    let mut state = fixture.broker.state();
    assert_eq!(*state.borrow_and_update(), BrokerState::Up);
    let bad = Message {
        exchange: "no.such.exchange".to_owned(),
        ..fixture.message("x", "bad")
    };
    for _ in 0..10 {
        // These publishes leave idle channels, so that each of the following ones is sent when it
        // is first polled.
        let stored = join_all((0..16).map(|_| good())).await;
        assert!(stored.iter().all(Result::is_ok), "{stored:?}");
        for _ in 0..16 {
            fixture
                .publisher
                .publish(bad.clone(), TEST_TIMEOUT)
                .now_or_never();
        }
    }
    good().await.unwrap();
    assert!(!state.has_changed().unwrap(), "{:?}", *state.borrow());
    fixture.remove().await;
}

/// Actors live on their own threads, and some callers have no runtime at all.
#[tokio::test(flavor = "multi_thread")]
async fn publishing_works_from_any_thread() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    let publisher = fixture.publisher.clone();
    let message = fixture.message("ev.x", "m");
    let plain =
        std::thread::spawn(move || wait_without_runtime(publisher.publish(message, TEST_TIMEOUT)));
    tokio::task::spawn_blocking(move || plain.join().unwrap())
        .await
        .unwrap()
        .unwrap();
    let publisher = fixture.publisher.clone();
    let message = fixture.message("ev.x", "n");
    let other = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .build()
            .unwrap();
        runtime.block_on(publisher.publish(message, TEST_TIMEOUT))
    });
    tokio::task::spawn_blocking(move || other.join().unwrap())
        .await
        .unwrap()
        .unwrap();
    assert_eq!(
        fixture.drain(&fixture.topology.journal_queue()).await,
        ["m", "n"]
    );
    fixture.remove().await;
}

/// Blocks on a future without a tokio runtime.
fn wait_without_runtime<F: Future>(future: F) -> F::Output {
    struct Unpark(std::thread::Thread);
    impl std::task::Wake for Unpark {
        fn wake(self: std::sync::Arc<Self>) {
            self.0.unpark();
        }
    }
    let waker = std::sync::Arc::new(Unpark(std::thread::current())).into();
    let mut future = std::pin::pin!(future);
    loop {
        match future
            .as_mut()
            .poll(&mut std::task::Context::from_waker(&waker))
        {
            std::task::Poll::Ready(output) => return output,
            std::task::Poll::Pending => std::thread::park(),
        }
    }
}

/// Concurrent calls of `publish` use several channels, whose messages overtake each other.
#[tokio::test]
async fn messages_that_are_published_in_order_arrive_in_order() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    let key = Topology::job_routing_key("trusted", "normal");
    let ids = Vec::from_iter((0..100).map(|number| format!("m{number}")));
    let messages = Vec::from_iter(ids.iter().map(|id| fixture.message(&key, id)));
    let results = fixture
        .publisher
        .publish_in_order(messages, TEST_TIMEOUT)
        .await;
    assert_eq!(results, vec![Ok(()); ids.len()]);
    let channel = fixture.channel().await;
    let queue = fixture.topology.job_queue("trusted", "normal");
    for id in &ids {
        let options = BasicGetOptions { no_ack: true };
        let got = channel.basic_get(queue.as_str().into(), options).await;
        let delivery = got.unwrap().unwrap().delivery;
        assert_eq!(
            delivery.properties.message_id().as_ref().unwrap().as_str(),
            id
        );
    }
    let nowhere = vec![fixture.message("nowhere", "lost"); 2];
    let results = fixture
        .publisher
        .publish_in_order(nowhere, TEST_TIMEOUT)
        .await;
    assert_eq!(results, vec![Err(PublishError::Unroutable); 2]);
}
