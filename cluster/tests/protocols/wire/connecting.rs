//! Tests connecting to the broker, and the errors that an operator sees when it fails.

use std::assert_matches;
use std::time::{Duration, Instant};

use cluster::broker::{Broker, BrokerConfig, BrokerError, BrokerState, ConnectionPurpose, Secret};
use cluster::topology::Topology;
use lapin::BasicProperties;
use lapin::options::BasicPublishOptions;

use crate::wire::support::{Fixture, broker_at, ctl, rabbitmq, together, url, url_with};

async fn refusal(urls: &[String]) -> BrokerError {
    let error = broker_at(urls)
        .connect_once(ConnectionPurpose::Publish)
        .await
        .unwrap_err();
    let shown = format!("{error} {error:?}");
    for secret in [
        "hunter2",
        url()
            .split(['/', '@'])
            .nth(2)
            .unwrap()
            .split(':')
            .nth(1)
            .unwrap(),
    ] {
        assert!(!shown.contains(secret), "{shown}");
    }
    error
}

#[tokio::test]
async fn each_connection_failure_has_its_own_error() {
    let _together = together().await;
    let wrong = refusal(&[url_with(Some("gavel:hunter2"), None, "")]).await;
    assert_matches!(wrong, BrokerError::Credentials { .. });
    let wrong = refusal(&[url_with(None, None, "no-such-vhost")]).await;
    assert_matches!(&wrong, BrokerError::Vhost { vhost, .. } if vhost == "no-such-vhost");
    let wrong = refusal(&[url_with(None, Some("no-such-host.invalid:5672"), "")]).await;
    assert_matches!(wrong, BrokerError::Host { .. });
    // A port that was free a moment ago.
    let free = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let wrong = refusal(&[url_with(None, Some(&free.to_string()), "")]).await;
    assert_matches!(wrong, BrokerError::Refused { .. });
    let wrong = refusal(&[url().replacen("amqp://", "amqps://", 1)]).await;
    assert_matches!(wrong, BrokerError::Tls { .. });
    // With several nodes, the most informative error is reported, and one working node is enough.
    let dead = url_with(None, Some(&free.to_string()), "");
    let wrong = refusal(&[dead.clone(), url_with(Some("gavel:hunter2"), None, "")]).await;
    assert_matches!(wrong, BrokerError::Credentials { .. });
    broker_at(&[dead, url()])
        .connect_once(ConnectionPurpose::Publish)
        .await
        .unwrap();
}

/// A frozen broker still has its port open, because the kernel accepts connections for it.
#[tokio::test]
async fn connection_to_an_unresponsive_node_times_out() {
    let frozen = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let begun = Instant::now();
    let error = refusal(&[url_with(
        None,
        Some(&frozen.local_addr().unwrap().to_string()),
        "",
    )])
    .await;
    assert_matches!(error, BrokerError::Timeout { .. });
    assert!(
        begun.elapsed() < Duration::from_secs(8),
        "{:?}",
        begun.elapsed()
    );
    // The client also closed the socket, so its data is followed by the end of the stream.
    let (mut peer, _) = frozen.accept().unwrap();
    peer.set_read_timeout(Some(Duration::from_secs(5))).unwrap();
    let mut sent = Vec::new();
    std::io::Read::read_to_end(&mut peer, &mut sent).unwrap();
    assert_eq!(sent, b"AMQP\x00\x00\x09\x01");
}

#[tokio::test]
async fn connection_has_a_name_and_can_use_a_separate_password() {
    let _together = together().await;
    let name = format!("gavel-test-{}@here", uuid::Uuid::now_v7().simple());
    let url = url();
    let (userinfo, _) = url.split_once("://").unwrap().1.split_once('@').unwrap();
    let (user, password) = userinfo.split_once(':').unwrap();
    let mut config = BrokerConfig::new(
        &[url_with(Some(&format!("{user}:hunter2")), None, "")],
        &name,
    )
    .unwrap();
    config.password = Some(Secret::new(password));
    let broker = Broker::new(config);
    let mut state = broker.state();
    assert_matches!(&*state.borrow(), BrokerState::Down { .. });
    let leader = broker.connect(ConnectionPurpose::Leader).await;
    let stream = broker.connect(ConnectionPurpose::Stream).await;
    assert_eq!(*state.borrow_and_update(), BrokerState::Up);
    assert_eq!(
        (
            leader.configuration().heartbeat(),
            stream.configuration().heartbeat()
        ),
        (5, 10)
    );
    let listed = ctl(&["list_connections", "name", "client_properties"]).await;
    for purpose in ["leader", "stream"] {
        assert!(listed.contains(&format!("{name}/{purpose}")), "{listed}");
    }
    drop((leader, stream));
    state
        .wait_for(|state| matches!(state, BrokerState::Down { .. }))
        .await
        .unwrap();
}

#[tokio::test]
async fn check_reports_the_broker_version_and_topology_differences() {
    let _together = together().await;
    let fixture = Fixture::new().await;
    let info = fixture
        .topology
        .check_broker_compatibility(&fixture.broker)
        .await
        .unwrap();
    let version = ctl(&["version"]).await;
    assert_eq!(info.version, version.trim());
    assert_eq!((info.queues, info.missing), (27, 0));
    // Nothing exists yet, and the check leaves nothing behind.
    let fresh = Topology::new(format!("gavel.fresh.{}", uuid::Uuid::now_v7().simple()));
    let info = fresh
        .check_broker_compatibility(&fixture.broker)
        .await
        .unwrap();
    assert_eq!((info.queues, info.missing), (0, 27));
    assert!(!ctl(&["list_queues", "name"]).await.contains(fresh.prefix()));
    fixture.remove().await;
}

/// Uses a separate broker with a private CA.
#[tokio::test]
async fn tls_trusts_the_configured_authority_and_no_other() {
    let _together = together().await;
    let name = ["--name", "wire-tls"];
    let url = rabbitmq(&[&["start", "--tls"], &name[..]].concat())
        .await
        .trim()
        .to_owned();
    let ca = rabbitmq(&[&["ca"], &name[..]].concat())
        .await
        .trim()
        .to_owned();
    assert!(url.starts_with("amqps://"), "TLS only");
    let mut config = BrokerConfig::new(&[url], "gavel-test@here").unwrap();
    let error = Broker::new(config.clone())
        .connect_once(ConnectionPurpose::Publish)
        .await
        .unwrap_err();
    assert_matches!(error, BrokerError::Tls { .. } | BrokerError::NoRoots { .. });
    config.ca_file = Some("/nowhere/ca.pem".into());
    let error = Broker::new(config.clone())
        .connect_once(ConnectionPurpose::Publish)
        .await
        .unwrap_err();
    assert_matches!(error, BrokerError::CaFile { .. });
    config.ca_file = Some(ca.into());
    let info = Topology::default()
        .check_broker_compatibility(&Broker::new(config))
        .await;
    let info = info.unwrap();
    assert_ne!(info.version, "unknown");
    rabbitmq(&[&["wipe"], &name[..]].concat()).await;
}

/// The broker closes each channel for its message, while the client closes it too.
#[tokio::test]
async fn broker_stays_up_when_both_sides_close_a_channel() {
    let _together = together().await;
    let broker = broker_at(&[url()]);
    let connection = broker.connect(ConnectionPurpose::Publish).await;
    for _ in 0..200 {
        let channel = connection.create_channel().await.unwrap();
        let exchange = "no.such.exchange".into();
        let options = BasicPublishOptions::default();
        let properties = BasicProperties::default();
        let _ = channel
            .basic_publish(exchange, "x".into(), options, b"", properties)
            .await;
    }
    assert!(connection.status().connected());
    assert_eq!(*broker.state().borrow(), BrokerState::Up);
}
