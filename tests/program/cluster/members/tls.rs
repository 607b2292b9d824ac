//! TLS at the gateways' cluster listeners, which needs no setting.

use std::net::TcpListener;

use cluster::transfer::{Secret, TrustedListeners, wire};
use serde_json::{Value, json};

use super::looks::system;
use super::staleness::{create, name, relayed};
use super::uploads::{all_have, upload};
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::people::Caller;
use crate::common::waiting::within;
use crate::common::workspaces::{TerminalClient, make};

/// Returns the URL that a gateway announces, and adds its certificate to `trusted`.
pub(super) fn announced_listener(
    gateway: &Member,
    operator: &Caller,
    trusted: &TrustedListeners,
) -> String {
    let name = &gateway.start.name;
    let mut own = Value::Null;
    within("it has announced its listener", WAIT_TIMEOUT, || {
        let members = operator.get(gateway.url(), "system").json()["cluster"]["members"].take();
        let mut members = members.as_array().into_iter().flatten();
        let found = members.find(|member| member["name"] == **name && member["url"].is_string());
        own = found.cloned().unwrap_or_default();
        !own.is_null()
    });
    let fingerprint = own["status"]["certificateFingerprint"].as_str().unwrap();
    trusted.set(name, vec![fingerprint.to_owned()]);
    own["url"].as_str().unwrap().to_owned()
}

/// Requests a path from a gateway's listener, as a judgehost with this secret would.
pub(super) fn ask_listener(
    gateway: &Member,
    operator: &Caller,
    secret: &str,
    path: &str,
) -> (u16, String) {
    let trusted = TrustedListeners::default();
    let url = announced_listener(gateway, operator, &trusted);
    let secret = Secret::parse(secret, "a test").unwrap().trusting(trusted);
    let client = secret.client(|client| client.timeout_global(Some(WAIT_TIMEOUT)));
    let request = client.get(format!("{url}{}/{path}", wire::BASE_PATH));
    let mut response = request
        .header("authorization", secret.bearer())
        .call()
        .unwrap();
    let body = response.body_mut().read_to_vec().unwrap();
    let body = String::from_utf8_lossy(&body).into_owned();
    (response.status().as_u16(), body)
}

/// Returns an address on which a gateway can listen.
fn free_address() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.local_addr().unwrap().to_string()
}

#[test]
fn packages_builds_workspaces_and_copies_travel_over_tls_also_with_http_urls() {
    let fixture = Fixture::new();
    let anyone = Caller::default();
    let address = free_address();
    let start = fixture
        .member("gateway", "g1")
        .set(&format!("cluster.listen={address}"))
        .set(&format!("cluster.advertise=http://{address}"));
    let first = fixture.start(start);
    let start = fixture
        .member("judgehost", "j1")
        .set(&format!("cluster.gateways=http://{address}"));
    let _host = fixture.start(start.set("workspaces.host=true"));
    let large = fixture.submit(&Program::right(&"x".repeat(40_000)));
    fixture.all_agree(&[&first], &[large]);
    let url = system(&first)["cluster"]["members"][0]["url"].take();
    assert_eq!(url, format!("https://{address}"));
    let job = anyone.start_import(first.url(), "built", &["0"]);
    anyone.await_import(first.url(), &job, "status", "succeeded");
    first.logs("a workspace host connected", WAIT_TIMEOUT);
    TerminalClient::at(first.url(), &make(first.url(), &json!({}))).sees("$");

    let second = fixture.gateway("g2");
    for (gateway, problem) in [(&second, "one"), (&first, "two")] {
        let hash = upload(&fixture, gateway, problem, "42");
        all_have(&[&first, &second], problem, &[&hash]);
        assert!(!gateway.log().contains("took no copy"));
    }
    assert_eq!(system(&second)["cluster"]["warnings"], json!([]));
}

#[test]
fn a_listener_that_no_gateway_of_the_cluster_has_announced_is_refused_and_reported() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    // It would accept the secret, but belongs to another cluster.
    let other = cluster::topology::Topology::new(format!("{}-other", fixture.topology.prefix()));
    let start = fixture.member("gateway", "stranger");
    let mut stranger = fixture.start(start.set(&format!("amqp.prefix={}", other.prefix())));
    let url = announced_listener(&stranger, &Caller::default(), &TrustedListeners::default());
    let start = fixture
        .member("judgehost", "j1")
        .set(&format!("cluster.gateways={url}"));
    let host = fixture.start(start.set("workspaces.host=true"));
    within("the status names the listener", WAIT_TIMEOUT, || {
        let warnings = system(&gateway)["cluster"]["warnings"].to_string();
        warnings.contains(&url) && warnings.contains("no gateway has announced the certificate")
    });
    host.logs("the workspace host failed to connect", WAIT_TIMEOUT);
    gateway.logs("a workspace host connected", WAIT_TIMEOUT);
    assert!(!stranger.log().contains("a workspace host connected"));
    stranger.kill();
    fixture.broker.delete_topology(&other);
}

#[test]
fn gateways_trust_each_other_after_a_restart_without_the_broker() {
    let fixture = Fixture::new();
    let [(first, first_relay), (mut second, second_relay)] = ["g1", "g2"].map(|name| {
        let listen = format!("cluster.listen={}", free_address());
        relayed(&fixture, fixture.member("gateway", name).set(&listen))
    });
    create(&first, "cup");
    within("both gateways are stored", WAIT_TIMEOUT, || {
        let members = system(&second)["cluster"]["members"].take();
        (0..2).all(|at| members[at]["url"].is_string())
    });
    // A shutdown stores the listener of the gateway, and the start reads that of the other.
    assert!(second.terminate(WAIT_TIMEOUT).success());
    second.start_again();
    second.ready();
    assert_eq!([name(&first, "cup"), name(&second, "cup")], ["Old"; 2]);

    first_relay.cut();
    second_relay.cut();
    second.kill();
    second.start_again();
    within("each has confirmed the other's state", WAIT_TIMEOUT, || {
        [name(&first, "cup"), name(&second, "cup")] == ["Old"; 2]
    });
}
