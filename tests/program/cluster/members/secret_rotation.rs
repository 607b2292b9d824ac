//! Webhooks keep their signing secrets when a secret of the cluster is added or replaced.

use serde_json::{Value, json};

use crate::cluster::fixture::client::agent_with_timeout;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::{get, post};
use crate::common::people::Caller;
use crate::common::receiver::{OK, Receiver};
use crate::common::waiting::within;

const RESEALED: &str = "the webhook keys are sealed with the current secret";
const OWN_SECRET: &str = "whsec_0123456789abcdef0123456789abcdef";

/// Starts the gateway with an empty log. `files` has a word `SETTING=NAME` for each secret.
fn start(fixture: &Fixture, files: &str, expected: &str) -> Member {
    let mut start = fixture
        .member("gateway", "g1")
        .set("webhooks.allow=127.0.0.1");
    for (setting, name) in files.split(' ').map(|it| it.split_once('=').unwrap()) {
        let file = fixture.dir.join(name);
        std::fs::write(&file, name.repeat(16)).unwrap();
        start = start.set(&format!("cluster.{setting}_file={}", file.display()));
    }
    std::fs::write(&start.log, "").unwrap();
    // Like a new gateway, it knows only the configured secrets.
    for name in ["webhooks-cluster.keys", "webhooks-cluster.keys.checksum"] {
        std::fs::remove_file(start.data.join(name)).ok();
    }
    let gateway = fixture.start(start);
    gateway.ready();
    gateway.logs(expected, WAIT_TIMEOUT);
    gateway
}

/// Returns what the secrets `a` to `d` are accepted as, by asking for a snapshot with each.
fn roles(gateway: &Member) -> [&'static str; 4] {
    let mut url = Value::Null;
    within("it has announced itself", WAIT_TIMEOUT, || {
        url = get(gateway.url(), "/api/v1/system").json()["cluster"]["members"][0]["url"].clone();
        url.is_string()
    });
    ["a", "b", "c", "d"].map(|name| {
        let request = agent_with_timeout(WAIT_TIMEOUT)
            .get(format!("{}/cluster/v1/snapshot", url.as_str().unwrap()))
            .header("authorization", format!("Bearer {}", name.repeat(16)));
        let mut response = request.call().unwrap();
        let body = response.body_mut().read_to_vec().unwrap();
        match response.status().as_u16() {
            // The secret is right, but only the token of a running gateway gets a snapshot.
            403 => "gateway",
            401 if String::from_utf8_lossy(&body).contains("the gateway secret") => "member",
            401 => "",
            status => panic!("status {status}"),
        }
    })
}

fn listed_error(gateway: &Member) -> Value {
    get(gateway.url(), "/api/v1/webhooks").json()["webhooks"][0]["error"].take()
}

#[test]
fn pending_webhooks_survive_added_rotated_and_wrong_secrets() {
    let fixture = Fixture::new();
    let receivers = [(); 3].map(|()| Receiver::down());
    let [registered, default, mut own] = receivers
        .each_ref()
        .map(|it| json!({"url": it.url(), "events": ["accepted"]}));
    own["secret"] = OWN_SECRET.into();
    let gateway = start(&fixture, "secret=a", RESEALED);
    let secrets = [
        post(gateway.url(), "/api/v1/webhooks", &registered, &[]).json()["secret"].take(),
        get(gateway.url(), "/api/v1/webhooks/secret").json()["secret"].take(),
        OWN_SECRET.into(),
    ];
    for webhook in [default, own] {
        Caller::default().submit(gateway.url(), &json!({"webhook": webhook}));
    }
    drop(gateway);
    for (files, expected) in [
        ("secret=b accepted_secret=a", ["gateway", "gateway", "", ""]),
        ("secret=b gateway_secret=c", ["", "member", "gateway", ""]),
    ] {
        let gateway = start(&fixture, files, RESEALED);
        assert_eq!(roles(&gateway), expected, "{files}");
        assert_eq!(listed_error(&gateway), Value::Null, "{files}");
    }

    let gateway = start(&fixture, "secret=e gateway_secret=d", "without a rotation");
    gateway.logs("a webhook cannot be signed", WAIT_TIMEOUT);
    gateway.logs("an event cannot be signed", WAIT_TIMEOUT);
    assert_eq!(
        listed_error(&gateway),
        "the webhook's secret was encrypted with another key"
    );
    drop(gateway);
    let files = "secret=e accepted_secret=b gateway_secret=d accepted_gateway_secret=c";
    assert_eq!(
        roles(&start(&fixture, files, RESEALED)),
        ["", "member", "gateway", "gateway"]
    );

    receivers.iter().for_each(|it| it.answers(OK));
    let gateway = start(&fixture, "secret=e gateway_secret=d", RESEALED);
    assert_eq!(roles(&gateway), ["", "", "", "gateway"]);
    for ((receiver, secret), count) in receivers.iter().zip(secrets).zip([2, 1, 1]) {
        for request in receiver.wait_for_requests(OK, count) {
            assert!(
                request.is_signed_with(secret.as_str().unwrap()),
                "{request:?}"
            );
        }
    }
}

#[test]
fn webhook_is_accepted_after_adding_the_setting_named_in_the_error() {
    let fixture = Fixture::new();
    let receiver = Receiver::down();
    let webhook = json!({"url": receiver.url()});
    let without_secret = || {
        let mut start = fixture.member("gateway", "g1");
        let pairs = start.arguments.chunks(2);
        let kept = pairs.filter(|pair| !pair[1].starts_with("cluster."));
        start.arguments = kept.flatten().cloned().collect();
        start.set("webhooks.allow=127.0.0.1")
    };
    let gateway = fixture.start(without_secret());
    gateway.ready();
    let refused = post(gateway.url(), "/api/v1/webhooks", &webhook, &[]);
    refused.refused(400, "invalid_request");
    drop(gateway);

    let mut words = refused.text.split([' ', '"']);
    let setting = words.find(|word| word.starts_with("cluster.")).unwrap();
    let secret = fixture.dir.join("secret");
    let gateway = fixture.start(without_secret().set(&format!("{setting}={}", secret.display())));
    gateway.ready();
    let created = post(gateway.url(), "/api/v1/webhooks", &webhook, &[]);
    assert_eq!(created.status, 201, "{created:?}");
}
