//! Tests that lost connections, undecodable messages and acceptor panics lose no other message.

use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster::broker::{Broker, BrokerConfig};
use cluster::intake::acceptor::IntakeRefusal;
use cluster::publisher::{Message, Publisher};

use super::fixture::{self, Fixture, Script, hello, taken};
use super::proxy::Proxy;

#[tokio::test]
async fn a_cancelled_intake_leaves_no_consumer_whether_or_not_it_was_confirmed() {
    for is_confirmed in [false, true] {
        let proxy = Proxy::new(&fixture::url(), b"", b"").await;
        proxy.gate.is_armed.store(!is_confirmed, Ordering::SeqCst);
        let mut fixture = Fixture::through(Script::default(), &proxy.url).await;
        if is_confirmed {
            fixture.send("first", &hello()).await;
            fixture.reply().await;
        } else {
            proxy.gate.reached.notified().await;
        }
        fixture.has_consumers(1).await;
        fixture.cancel_intake().await;
        proxy.gate.opened.notify_one();
        fixture.has_consumers(0).await;
        fixture.remove().await;
    }
}

#[tokio::test]
async fn a_lost_connection_loses_no_message() {
    let proxy = Proxy::new(&fixture::url(), b"", b"").await;
    let script = Script::of(|request, before| {
        if before == 0 && request.message_id.len() == 1 {
            // Defer the request until the connection is cut.
            return Err(IntakeRefusal::Later {
                retry_after: Duration::from_secs(30),
            });
        }
        Ok(taken())
    });
    let fixture = Fixture::through(script, &proxy.url).await;
    for id in 0..10 {
        fixture.send(&id.to_string(), &hello()).await;
    }
    fixture.until(|| fixture.requests().len() == 10).await;
    proxy.cut();
    for id in 10..60 {
        fixture.send(&id.to_string(), &hello()).await;
    }
    let mut answered = Vec::new();
    for _ in 0..60 {
        let id = fixture.reply().await.1["messageId"].clone();
        answered.push(id.as_str().unwrap().parse::<u32>().unwrap());
    }
    answered.sort_unstable();
    assert_eq!(answered, (0..60).collect::<Vec<_>>());
    fixture.end(0, 0).await;
}

#[tokio::test]
async fn deferred_message_survives_a_reconnect_without_blocking_others() {
    let proxy = Proxy::new(&fixture::url(), b"", b"").await;
    let script = Script::of(|request, _| {
        if request.message_id == "held" {
            let retry_after = Duration::from_secs(30);
            return Err(IntakeRefusal::Later { retry_after });
        }
        Ok(taken())
    });
    let fixture = Fixture::through(script, &proxy.url).await;
    fixture.send("held", &hello()).await;
    fixture.until(|| fixture.requests().len() == 1).await;
    proxy.cut();
    fixture.until(|| fixture.requests().len() == 2).await;
    fixture.send("quick", &hello()).await;
    assert_eq!(fixture.reply().await.1["messageId"], "quick");
    // One attempt per connection: the deferred message was not requeued to make room.
    assert_eq!(fixture.requests().len(), 3);
    fixture.end(1, 0).await;
}

/// The broker accepts a property that is not UTF-8, but lapin closes the connection over it.
#[tokio::test]
async fn undecodable_message_is_parked_without_losing_other_messages() {
    let fixture = Fixture::new(Script::default()).await;
    let proxy = Proxy::new(&fixture::url(), b"POISON", b"\xff\xfe\xfd\xff\xfe\xfd").await;
    let broker = Broker::new(
        BrokerConfig::new(std::slice::from_ref(&proxy.url), "gavel-test-poison").unwrap(),
    );
    let poisoner = Publisher::start(&broker, &fixture.topology);
    let mut ids = Vec::new();
    for round in 0..40 {
        let id = round.to_string();
        fixture.send(&id, &hello()).await;
        ids.push(id);
        if round == 5 || round == 9 {
            let poison = Message {
                exchange: fixture.topology.intake_exchange(),
                key: "submit.test".to_owned(),
                body: hello().to_string().into_bytes(),
                properties: fixture.properties("POISON"),
            };
            poisoner
                .publish(poison, Duration::from_secs(10))
                .await
                .unwrap();
        }
    }
    fixture
        .until(|| {
            ids.iter().all(|id| {
                fixture
                    .requests()
                    .iter()
                    .any(|request| request.message_id == *id)
            })
        })
        .await;
    let invalid = fixture.topology.invalid_message_queue();
    for _ in 0..500 {
        if fixture.count(&invalid).await == 2 {
            break;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    fixture.end(0, 2).await;
}

#[tokio::test]
async fn message_that_panics_the_acceptor_is_parked_without_losing_others() {
    let script = Script::of(|request, _| {
        assert_ne!(request.message_id, "bad", "planted");
        Ok(taken())
    });
    let fixture = Fixture::new(script).await;
    let ids = ["1", "2", "bad", "3", "4"];
    for id in ids {
        fixture.send(id, &hello()).await;
    }
    let parked = fixture.parked().await;
    assert_eq!(
        parked.properties.message_id().as_ref().unwrap().as_str(),
        "bad"
    );
    fixture
        .until(|| {
            ids.iter().all(|id| {
                fixture
                    .requests()
                    .iter()
                    .any(|request| request.message_id == *id)
            })
        })
        .await;
    fixture.end(0, 0).await;
}
