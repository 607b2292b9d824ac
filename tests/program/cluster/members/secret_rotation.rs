//! Webhooks keep their signing secrets when the cluster's secret is replaced.

use serde_json::{Value, json};

use super::tls::ask_listener;
use crate::cluster::fixture::Fixture;
use crate::cluster::fixture::member::Member;
use crate::common::http::{get, post};
use crate::common::people::Caller;
use crate::common::receiver::{OK, Receiver};

const OWN_SECRET: &str = "whsec_0123456789abcdef0123456789abcdef";

/// Starts a gateway. `files` has a word `SETTING=NAME` for each secret.
fn start(fixture: &Fixture, files: &str) -> Member {
    let mut start = fixture
        .member("gateway", "g1")
        .set("webhooks.allow=127.0.0.1");
    // Like a new gateway, it has only the stream and the configured secrets.
    start.data = fixture.dir.join(files);
    for (setting, name) in files.split(' ').map(|it| it.split_once('=').unwrap()) {
        let file = fixture.dir.join(name);
        std::fs::write(&file, name.repeat(16)).unwrap();
        start = start.set(&format!("cluster.{setting}_file={}", file.display()));
    }
    let gateway = fixture.start(start);
    gateway.ready();
    gateway
}

/// Returns whether the listener accepts each of the secrets `a` to `c`.
fn accepted(gateway: &Member) -> [bool; 3] {
    ["a", "b", "c"].map(|name| {
        match ask_listener(gateway, &Caller::default(), &name.repeat(16), "auth/member") {
            (204, _) => true,
            (401, _) => false,
            other => panic!("{other:?}"),
        }
    })
}

fn listed_error(gateway: &Member) -> Value {
    get(gateway.url(), "/api/v1/webhooks").json()["webhooks"][0]["error"].take()
}

#[test]
fn pending_webhooks_survive_a_rotated_and_a_replaced_secret() {
    let fixture = Fixture::new();
    let receivers = [(); 3].map(|()| Receiver::down());
    let [registered, default, mut own] = receivers
        .each_ref()
        .map(|it| json!({"url": it.url(), "events": ["accepted"]}));
    own["secret"] = OWN_SECRET.into();
    let gateway = start(&fixture, "secret=a");
    let secrets = [
        post(gateway.url(), "/api/v1/webhooks", &registered, &[]).json()["secret"].take(),
        get(gateway.url(), "/api/v1/webhooks/secret").json()["secret"].take(),
        OWN_SECRET.into(),
    ];
    for webhook in [default, own] {
        Caller::default().submit(gateway.url(), &json!({"webhook": webhook}));
    }
    drop(gateway);
    let gateway = start(&fixture, "secret=b accepted_secret=a");
    assert_eq!(accepted(&gateway), [true, true, false]);
    assert_eq!(listed_error(&gateway), Value::Null);
    drop(gateway);

    receivers.iter().for_each(|it| it.answers(OK));
    let gateway = start(&fixture, "secret=c");
    assert_eq!(accepted(&gateway), [false, false, true]);
    for ((receiver, secret), count) in receivers.iter().zip(secrets).zip([2, 1, 1]) {
        for request in receiver.wait_for_requests(OK, count) {
            assert!(
                request.is_signed_with(secret.as_str().unwrap()),
                "{request:?}"
            );
        }
    }
}
