//! What one member knows must reach the others: keys, pauses, deletions and broken contest files.

use serde_json::{Value, json};

use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::{get, post};
use crate::common::people::{Caller, admin};
use crate::common::receiver::{OK, Receiver};
use crate::common::rejudging::text;
use crate::common::server::{Options, Server};
use crate::common::waiting::within;

const ALLOW: &str = "webhooks.allow=127.0.0.1";
const RESEALED: &str = "the webhook keys are sealed with the current secret";

fn default_secret(url: &str) -> Value {
    get(url, "/api/v1/webhooks/secret").json()["secret"].take()
}

fn add_webhook(url: &str) -> (Receiver, String) {
    let receiver = Receiver::with(OK);
    let body = json!({"url": receiver.url(), "events": ["accepted"]});
    let secret = text(&post(url, "/api/v1/webhooks", &body, &[]).json()["secret"]);
    (receiver, secret)
}

/// Submits, and checks that each webhook gets that submission with its own signature.
fn assert_signed(url: &str, webhooks: &[(Receiver, String)]) {
    let id = Caller::default().submit(url, &json!({}));
    for (receiver, secret) in webhooks {
        within("the webhook arrives", WAIT_TIMEOUT, || {
            let heard = receiver.heard(OK, 1);
            heard
                .iter()
                .any(|it| format!("{it:?}").contains(&id) && it.is_signed_with(secret))
        });
    }
}

fn gateway(fixture: &Fixture, name: &str, setting: &str) -> Member {
    let gateway = fixture.start(fixture.member("gateway", name).set(setting));
    gateway.ready();
    gateway.logs(RESEALED, WAIT_TIMEOUT);
    gateway
}

#[test]
fn webhook_secrets_survive_growing_and_shrinking_until_they_are_renewed() {
    let fixture = Fixture::new();
    let single = |name: &str| {
        let options = Options {
            data: Some(fixture.dir.join(name)),
            problems: vec![fixture.dir.join("problems")],
            ..Options::default()
        };
        Server::start(options.with(ALLOW))
    };
    let mut server = single("g1");
    let (usual, mut webhooks) = (
        default_secret(server.url()),
        vec![add_webhook(server.url())],
    );
    server.terminate();

    let [mut first, second] = ["g1", "g2"].map(|name| gateway(&fixture, name, ALLOW));
    first.kill();
    webhooks.push(add_webhook(second.url()));
    assert_signed(second.url(), &webhooks);
    assert_eq!(default_secret(second.url()), usual);

    let file = fixture.dir.join("backup.tar").display().to_string();
    admin(&second.start.data, &format!("backup {file}"));
    admin(&fixture.dir.join("alone"), &format!("restore {file}"));
    let server = single("alone");
    assert_signed(server.url(), &webhooks);
    assert_eq!(default_secret(server.url()), usual);

    let third = gateway(&fixture, "g3", "cluster.renew_webhook_secrets=true");
    assert_ne!(default_secret(second.url()), usual);
    assert_eq!(default_secret(second.url()), default_secret(third.url()));
}
