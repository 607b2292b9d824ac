//! Tests the topology as the broker reports it.

use cluster::broker::{BrokerError, ConnectionPurpose};
use cluster::topology::{POOL_KINDS, PRIORITY_QUEUE_SUFFIXES, Topology};
use futures_util::StreamExt;
use lapin::options::{BasicConsumeOptions, QueueDeclareOptions, QueueDeleteOptions};
use lapin::types::{AMQPValue, FieldTable};

use crate::wire::support::{Fixture, TEST_TIMEOUT, broker_at, ctl, together, url};

#[tokio::test]
async fn declaring_twice_changes_nothing_and_the_broker_has_every_argument() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    fixture.topology.declare(&fixture.connection).await.unwrap();
    let listed = ctl(&[
        "list_queues",
        "--silent",
        "name",
        "type",
        "durable",
        "arguments",
    ])
    .await;
    for (queue, wanted) in arguments(&fixture.topology) {
        let line = listed
            .lines()
            .find(|line| line.split('\t').next() == Some(&queue));
        let line = line.unwrap_or_else(|| panic!("{queue} is not there:\n{listed}"));
        for wanted in &wanted {
            assert!(line.contains(wanted), "{queue} lacks {wanted}: {line}");
        }
    }
    fixture.remove().await;
}

/// Returns the arguments that rabbitmqctl must show for each queue.
fn arguments(topology: &Topology) -> Vec<(String, Vec<String>)> {
    let text = |name: &str, value: &str| format!(r#"{{"x-{name}","{value}"}}"#);
    let other = |name: &str, value: &str| format!(r#"{{"x-{name}",{value}}}"#);
    let quorum = |limit: &str| vec!["quorum\ttrue".to_owned(), other("delivery-limit", limit)];
    let dead_letters = |key: &str| {
        vec![
            text("overflow", "reject-publish"),
            text("dead-letter-exchange", &topology.dead_letter_exchange()),
            text("dead-letter-routing-key", key),
            text("dead-letter-strategy", "at-least-once"),
        ]
    };
    let stream = vec![
        "stream\ttrue".to_owned(),
        text("max-age", "21D"),
        other("max-length-bytes", "20000000000"),
        other("stream-max-segment-size-bytes", "50000000"),
    ];
    let full = vec![
        other("max-length", "5000"),
        other("max-length-bytes", "268435456"),
    ];
    let kept = vec![
        other("max-length", "100000"),
        other("message-ttl", "1209600000"),
    ];
    let leader = vec![
        other("single-active-consumer", "true"),
        other("max-length", &cluster::protocol::PROTOCOL.to_string()),
        text("overflow", "drop-head"),
        other("message-ttl", "2000"),
    ];
    let mut all = vec![
        (topology.event_stream(), stream),
        (topology.journal_queue(), quorum("1000000")),
        (topology.dead_letter_queue(), quorum("1000000")),
        (
            topology.intake_queue(),
            [quorum("5"), full, dead_letters("invalid")].concat(),
        ),
        (
            topology.invalid_message_queue(),
            [quorum("1000000"), kept].concat(),
        ),
        (
            topology.leader_queue(),
            [quorum("1000000"), leader].concat(),
        ),
    ];
    for pool in POOL_KINDS {
        all.push((
            topology.quarantine_queue(pool),
            [quorum("2"), dead_letters("dead")].concat(),
        ));
        for priority in PRIORITY_QUEUE_SUFFIXES {
            let wanted = [quorum("3"), dead_letters(&format!("quarantine.{pool}"))].concat();
            all.push((topology.job_queue(pool, priority), wanted));
        }
    }
    assert_eq!(all.len(), topology.queue_names().len());
    all
}

#[tokio::test]
async fn queue_with_different_arguments_is_reported_and_left_unchanged() {
    let _together = together().await;
    let broker = broker_at(&[url()]);
    let topology = Topology::new(format!("gavel.old.{}", uuid::Uuid::now_v7().simple()));
    let connection = broker
        .connect_once(ConnectionPurpose::Consume)
        .await
        .unwrap();
    let channel = connection.create_channel().await.unwrap();
    let mut arguments = FieldTable::default();
    arguments.insert(
        "x-queue-type".into(),
        AMQPValue::LongString("quorum".into()),
    );
    arguments.insert("x-delivery-limit".into(), AMQPValue::LongLongInt(7));
    let options = QueueDeclareOptions {
        durable: true,
        ..Default::default()
    };
    let old = topology.job_queue("microvm", "high");
    channel
        .queue_declare(old.as_str().into(), options, arguments)
        .await
        .unwrap();
    for error in [
        topology
            .check_broker_compatibility(&broker)
            .await
            .unwrap_err(),
        topology.declare(&connection).await.unwrap_err(),
    ] {
        let BrokerError::Topology { queue, reason } = &error else {
            panic!("{error:?}")
        };
        assert_eq!(*queue, old);
        assert!(
            reason.contains("x-delivery-limit") || reason.contains("inequivalent"),
            "{reason}"
        );
        assert!(error.to_string().contains("delete it"), "{error}");
    }
    // The refusals closed their own channels, not the connection.
    let channel = connection.create_channel().await.unwrap();
    for queue in topology.queue_names() {
        channel
            .queue_delete(queue.into(), QueueDeleteOptions::default())
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn deleted_queue_can_be_declared_again() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    // Wait until the publisher is connected, after which it declares nothing more.
    fixture
        .publisher
        .publish(fixture.message("ev.x", "first"), TEST_TIMEOUT)
        .await
        .unwrap();
    let events = fixture.topology.event_stream();
    fixture
        .channel()
        .await
        .queue_delete(events.as_str().into(), QueueDeleteOptions::default())
        .await
        .unwrap();
    assert_eq!(
        fixture
            .topology
            .check_broker_compatibility(&fixture.broker)
            .await
            .unwrap()
            .missing,
        1
    );
    fixture
        .topology
        .declare_queue(&fixture.connection, &events)
        .await
        .unwrap();
    assert_eq!(
        fixture
            .topology
            .check_broker_compatibility(&fixture.broker)
            .await
            .unwrap()
            .missing,
        0
    );
    // With its bindings: a deferred submission goes to the stream and to the journal, and to no job
    // queue.
    let key = Topology::deferred_routing_key("container", "low");
    fixture
        .publisher
        .publish(fixture.message(&key, "m"), TEST_TIMEOUT)
        .await
        .unwrap();
    let journal = fixture.drain(&fixture.topology.journal_queue()).await;
    assert!(journal.iter().any(|id| id == "m"), "{journal:?}");
    fixture.remove().await;
}

#[tokio::test]
async fn wake_and_progress_messages_reach_only_their_own_queues() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    let channel = fixture.channel().await;
    let wake = fixture
        .topology
        .declare_wake_queue(&channel, "h1", &["container"])
        .await
        .unwrap();
    let live = fixture
        .topology
        .declare_live_progress_queue(&channel, "h1", &["run.#", "host.#"])
        .await
        .unwrap();
    // The same node again, as after a broken connection that the broker has not noticed yet.
    let other = broker_at(&[url()])
        .connect_once(ConnectionPurpose::Consume)
        .await
        .unwrap();
    let second = other.create_channel().await.unwrap();
    let again = fixture
        .topology
        .declare_wake_queue(&second, "h1", &["microvm"])
        .await
        .unwrap();
    assert_ne!(wake, again);
    let options = BasicConsumeOptions {
        no_ack: true,
        ..Default::default()
    };
    let mut woken = channel
        .basic_consume(wake.into(), "w".into(), options, FieldTable::default())
        .await
        .unwrap();
    let mut live_consumer = channel
        .basic_consume(live.into(), "l".into(), options, FieldTable::default())
        .await
        .unwrap();
    // A confirmed message proves that the publisher is connected. Transient messages are dropped
    // until then.
    fixture
        .publisher
        .publish(fixture.message("ev.ready", "m"), TEST_TIMEOUT)
        .await
        .unwrap();
    let mut call = fixture.message(&Topology::job_routing_key("microvm", "high"), "other");
    call.exchange = fixture.topology.wake_exchange();
    fixture.publisher.publish_transient(call.clone());
    call = cluster::publisher::Message {
        key: Topology::job_routing_key("container", "low"),
        ..fixture.message("", "call")
    };
    call.exchange = fixture.topology.wake_exchange();
    fixture.publisher.publish_transient(call);
    let mut progress = fixture.message("run.1", "progress");
    progress.exchange = fixture.topology.live_progress_exchange();
    fixture.publisher.publish_transient(progress);
    for (consumer, wanted) in [(&mut woken, "call"), (&mut live_consumer, "progress")] {
        let delivery = tokio::time::timeout(TEST_TIMEOUT, consumer.next())
            .await
            .unwrap()
            .unwrap()
            .unwrap();
        assert_eq!(
            delivery.properties.message_id().clone().unwrap().as_str(),
            wanted
        );
        assert_eq!(*delivery.properties.delivery_mode(), Some(1));
    }
    fixture.remove().await;
}
