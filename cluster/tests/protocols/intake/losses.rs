//! Tests that lost connections, undecodable messages and acceptor panics lose no other message.

use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster::broker::{Broker, BrokerConfig};
use cluster::intake::acceptor::Refused;
use cluster::publisher::{Message, Publisher};

use super::bench::{self, Bench, Script, hello, taken};
use super::proxy::Proxy;

#[tokio::test]
async fn a_cancelled_intake_leaves_no_consumer_whether_or_not_it_was_confirmed() {
    for is_confirmed in [false, true] {
        let proxy = Proxy::new(&bench::url(), b"", b"").await;
        proxy.gate.is_armed.store(!is_confirmed, Ordering::SeqCst);
        let mut bench = Bench::through(Script::default(), &proxy.url).await;
        if is_confirmed {
            bench.send("first", &hello()).await;
            bench.reply().await;
        } else {
            proxy.gate.reached.notified().await;
        }
        bench.has_consumers(1).await;
        bench.cancel_intake().await;
        proxy.gate.opened.notify_one();
        bench.has_consumers(0).await;
        bench.remove().await;
    }
}

#[tokio::test]
async fn a_lost_connection_loses_no_message() {
    let proxy = Proxy::new(&bench::url(), b"", b"").await;
    let script = Script::of(|request, before| {
        if before == 0 && request.message_id.len() == 1 {
            // Defer the request until the connection is cut.
            return Err(Refused::Later {
                retry_after: Duration::from_secs(30),
            });
        }
        Ok(taken())
    });
    let bench = Bench::through(script, &proxy.url).await;
    for id in 0..10 {
        bench.send(&id.to_string(), &hello()).await;
    }
    bench.until(|| bench.requests().len() == 10).await;
    proxy.cut();
    for id in 10..60 {
        bench.send(&id.to_string(), &hello()).await;
    }
    let mut answered = Vec::new();
    for _ in 0..60 {
        let id = bench.reply().await.1["messageId"].clone();
        answered.push(id.as_str().unwrap().parse::<u32>().unwrap());
    }
    answered.sort_unstable();
    assert_eq!(answered, (0..60).collect::<Vec<_>>());
    bench.end(0, 0).await;
}

#[tokio::test]
async fn what_waits_since_a_loss_keeps_its_place_and_hinders_nobody() {
    let proxy = Proxy::new(&bench::url(), b"", b"").await;
    let script = Script::of(|request, _| {
        if request.message_id == "held" {
            let retry_after = Duration::from_secs(30);
            return Err(Refused::Later { retry_after });
        }
        Ok(taken())
    });
    let bench = Bench::through(script, &proxy.url).await;
    bench.send("held", &hello()).await;
    bench.until(|| bench.requests().len() == 1).await;
    proxy.cut();
    bench.until(|| bench.requests().len() == 2).await;
    bench.send("quick", &hello()).await;
    assert_eq!(bench.reply().await.1["messageId"], "quick");
    // One attempt per connection: the deferred message was not requeued to make room.
    assert_eq!(bench.requests().len(), 3);
    bench.end(1, 0).await;
}

/// The broker accepts a property that is not UTF-8, but lapin closes the connection over it.
#[tokio::test]
async fn a_message_that_cannot_be_decoded_takes_no_neighbour_with_it() {
    let bench = Bench::new(Script::default()).await;
    let proxy = Proxy::new(&bench::url(), b"POISON", b"\xff\xfe\xfd\xff\xfe\xfd").await;
    let broker = Broker::new(
        BrokerConfig::new(std::slice::from_ref(&proxy.url), "gavel-test-poison").unwrap(),
    );
    let poisoner = Publisher::start(&broker, &bench.topology);
    let mut ids = Vec::new();
    for round in 0..40 {
        let id = round.to_string();
        bench.send(&id, &hello()).await;
        ids.push(id);
        if round == 5 || round == 9 {
            let poison = Message {
                exchange: bench.topology.intake_exchange(),
                key: "submit.test".to_owned(),
                body: hello().to_string().into_bytes(),
                properties: bench.properties("POISON"),
            };
            poisoner
                .publish(poison, Duration::from_secs(10))
                .await
                .unwrap();
        }
    }
    bench
        .until(|| {
            ids.iter().all(|id| {
                bench
                    .requests()
                    .iter()
                    .any(|request| request.message_id == *id)
            })
        })
        .await;
    let invalid = bench.topology.invalid();
    for _ in 0..500 {
        if bench.count(&invalid).await == 2 {
            break;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    bench.end(0, 2).await;
}

#[tokio::test]
async fn an_acceptor_that_panics_takes_no_neighbour_with_it() {
    let script = Script::of(|request, _| {
        assert_ne!(request.message_id, "bad", "planted");
        Ok(taken())
    });
    let bench = Bench::new(script).await;
    let ids = ["1", "2", "bad", "3", "4"];
    for id in ids {
        bench.send(id, &hello()).await;
    }
    let parked = bench.parked().await;
    assert_eq!(
        parked.properties.message_id().as_ref().unwrap().as_str(),
        "bad"
    );
    bench
        .until(|| {
            ids.iter().all(|id| {
                bench
                    .requests()
                    .iter()
                    .any(|request| request.message_id == *id)
            })
        })
        .await;
    bench.end(0, 0).await;
}
