//! Tests lost connections, resource alarms and unreachable brokers.

use std::assert_matches;
use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use cluster::broker::BrokerState;
use cluster::publisher::{PublishError, Publisher};
use cluster::topology::Topology;
use futures_util::future::join_all;

use crate::wire::support::{Fixture, TEST_TIMEOUT, alone, broker_at, ctl, together, url_with};

#[tokio::test(flavor = "multi_thread")]
async fn closing_connections_under_load_loses_no_message() {
    let _alone = alone().await;
    let fixture = Fixture::new().await;
    let closed = AtomicBool::new(false);
    let publishing = join_all((0..50).map(|task| {
        let fixture = &fixture;
        let closed = &closed;
        async move {
            let mut published = Vec::new();
            // Publish until after the last close, so that every close hits messages in flight.
            while !closed.load(Ordering::Relaxed) || published.len() < 10 {
                let id = format!("{task}.{}", published.len());
                let message = fixture.message("ev.x", &id);
                fixture
                    .publisher
                    .publish(message, TEST_TIMEOUT)
                    .await
                    .unwrap();
                published.push(id);
            }
            published
        }
    }));
    let closing = async {
        for _ in 0..3 {
            tokio::time::sleep(Duration::from_millis(300)).await;
            ctl(&["close_all_connections", "a test closes them"]).await;
        }
        closed.store(true, Ordering::Relaxed);
    };
    let (published, ()) = tokio::join!(publishing, closing);
    let published: HashSet<String> = published.into_iter().flatten().collect();
    // The bench's own connection is gone as well.
    let fixture = Fixture {
        connection: fixture
            .broker
            .connect(cluster::broker::ConnectionPurpose::Consume)
            .await,
        ..fixture
    };
    let stored = fixture.drain(&fixture.topology.journal_queue()).await;
    let distinct: HashSet<String> = stored.into_iter().collect();
    let lost: Vec<&String> = published.difference(&distinct).collect();
    assert!(
        lost.is_empty() && published.len() >= 500,
        "{lost:?} of {}",
        published.len()
    );
    fixture.remove().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn broker_alarm_and_its_end_are_reported_promptly() {
    let _alone = alone().await;
    let fixture = Fixture::new().await;
    let mut state = fixture.broker.state();
    fixture
        .publisher
        .publish(fixture.message("ev.x", "before"), TEST_TIMEOUT)
        .await
        .unwrap();
    assert_eq!(*state.borrow_and_update(), BrokerState::Up);
    ctl(&["set_vm_memory_high_watermark", "0.000001"]).await;
    // The broker blocks a connection only when it publishes. The message that triggers this may or
    // may not be stored.
    let first = fixture
        .publisher
        .publish(fixture.message("ev.x", "first"), Duration::from_secs(3))
        .await;
    assert!(
        !matches!(first, Err(PublishError::Unroutable | PublishError::Refused)),
        "{first:?}"
    );
    let blocked = state.wait_for(|state| matches!(state, BrokerState::Blocked { .. }));
    let blocked = tokio::time::timeout(TEST_TIMEOUT, blocked)
        .await
        .unwrap()
        .unwrap()
        .clone();
    assert_matches!(&blocked, BrokerState::Blocked { reason } if reason.contains("memory"));
    let begun = Instant::now();
    let refused = fixture
        .publisher
        .publish(fixture.message("ev.x", "during"), TEST_TIMEOUT)
        .await;
    assert_matches!(refused, Err(PublishError::Blocked(_)));
    assert!(
        begun.elapsed() < Duration::from_secs(5),
        "{:?}",
        begun.elapsed()
    );
    // Reading still works, because only publishers are blocked.
    assert!(fixture.ready(&fixture.topology.journal_queue()).await >= 1);
    ctl(&["set_vm_memory_high_watermark", "0.4"]).await;
    let up = state.wait_for(|state| *state == BrokerState::Up);
    tokio::time::timeout(TEST_TIMEOUT, up)
        .await
        .unwrap()
        .unwrap();
    fixture
        .publisher
        .publish(fixture.message("ev.x", "after"), TEST_TIMEOUT)
        .await
        .unwrap();
    let stored = fixture.drain(&fixture.topology.journal_queue()).await;
    assert!(
        stored.contains(&"before".to_owned()) && stored.contains(&"after".to_owned()),
        "{stored:?}"
    );
    assert!(!stored.contains(&"during".to_owned()), "{stored:?}");
    fixture.remove().await;
}

#[tokio::test]
async fn publish_times_out_when_the_broker_is_unreachable() {
    let _together = together().await;
    let free = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let broker = broker_at(&[url_with(None, Some(&free.to_string()), "")]);
    let publisher = Publisher::start(&broker, &Topology::new("gavel.nowhere"));
    let begun = Instant::now();
    let outcome = publisher
        .publish(Default::default(), Duration::from_millis(300))
        .await;
    assert_eq!(
        outcome,
        Err(PublishError::Unknown("no connection".to_owned()))
    );
    let took = begun.elapsed();
    assert!(
        took >= Duration::from_millis(300) && took < Duration::from_secs(10),
        "{took:?}"
    );
    publisher.publish_transient(Default::default());
    let down = broker.state().borrow().clone();
    assert_matches!(&down, BrokerState::Down { reason } if reason.contains("refuses connections"));
}
