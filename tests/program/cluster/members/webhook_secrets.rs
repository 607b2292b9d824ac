//! The secret that judgehosts have gives neither webhook secrets nor watch tokens, and the secrets
//! of a released cluster stay until they are renewed. `testdata/released/make-webhooks` creates its
//! data.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

use super::recorded::{read_json, unpack};
use crate::cluster::fixture::member::{Member, Start};
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::people::{Caller, admin, gavel};
use crate::common::receiver::{OK, Receiver};
use crate::common::rejudging::text;
use crate::common::server::{Options, Server};
use crate::common::waiting::within;

const ALLOW: &str = "webhooks.allow=127.0.0.1";
const DERIVABLE: &str = "a judgehost could derive the webhook secret of these tenants: ";

/// What a tenant of a recorded cluster has.
#[derive(Deserialize)]
struct Tenant {
    key: String,
    secret: String,
}

/// The tenants `operator` and `school`.
struct Recorded(BTreeMap<String, Tenant>);

impl Recorded {
    fn unpack(fixture: &Fixture, cluster: &str) -> Self {
        unpack("246838ef-webhooks", &fixture.dir);
        Self(read_json(&fixture.dir.join(format!("{cluster}.json"))))
    }

    fn caller(&self, tenant: &str) -> Caller {
        Caller::bearer(&self.0[tenant].key)
    }

    /// Checks that the default secrets are the recorded ones, and that the registered webhook's
    /// secret can be opened.
    fn assert_kept(&self, url: &str) {
        for (name, tenant) in &self.0 {
            assert_eq!(secret(&self.caller(name), url), tenant.secret, "{name}");
        }
        let webhooks = self.caller("school").get(url, "webhooks").json()["webhooks"].take();
        assert!(webhooks[0]["id"].is_string(), "{webhooks}");
        assert_eq!(webhooks[0]["error"], Value::Null);
    }

    /// Returns the tenants that the status names.
    fn derivable(&self, gateway: &Member) -> String {
        let system = self.caller("operator").get(gateway.url(), "system").json();
        let warnings = system["cluster"]["warnings"].as_array().unwrap().iter();
        let mut named = warnings.filter_map(|warning| warning.as_str()?.strip_prefix(DERIVABLE));
        let names = named.next().and_then(|rest| rest.split(';').next());
        names.unwrap_or_default().to_owned()
    }
}

fn secret(caller: &Caller, url: &str) -> String {
    let response = caller.get(url, "webhooks/secret");
    assert_eq!(response.status, 200, "{response:?}");
    text(&response.json()["secret"])
}

fn ready(fixture: &Fixture, start: Start) -> Member {
    let gateway = fixture.start(start.set(ALLOW));
    gateway.ready();
    gateway
}

fn assert_signs_with(caller: &Caller, url: &str, secret: &str) {
    let receiver = Receiver::with(OK);
    let webhook = json!({"url": receiver.url(), "events": ["accepted"]});
    caller.submit(url, &json!({"webhook": webhook}));
    assert!(receiver.wait_for_requests(OK, 1)[0].is_signed_with(secret));
}

#[test]
fn clusters_with_the_same_secret_share_no_webhook_secret_and_no_watch_token() {
    let anyone = Caller::default();
    let mut earlier = None;
    for _ in 0..2 {
        let fixture = Fixture::new();
        std::fs::write(fixture.dir.join("secret"), "what-the-judgehosts-have").unwrap();
        let [first, second] = ["g1", "g2"].map(|it| ready(&fixture, fixture.member("gateway", it)));
        let [own, other] = std::thread::scope(|scope| {
            let ask = |gateway: &Member| {
                let anyone = &anyone;
                let url = gateway.url().to_owned();
                scope.spawn(move || secret(anyone, &url))
            };
            [ask(&first), ask(&second)].map(|asked| asked.join().unwrap())
        });
        assert_eq!(own, other);
        assert_signs_with(&anyone, second.url(), &own);
        let path = format!("submissions/{}", anyone.submit(first.url(), &json!({})));
        let token = anyone.get(first.url(), &format!("{path}/watch-token"));
        let watcher = Caller::bearer(&text(&token.json()["token"]));
        assert_eq!(watcher.get(second.url(), &path).status, 200);
        if let Some((secret, watcher, path)) = earlier.replace((own.clone(), watcher, path)) {
            assert_ne!(secret, own);
            watcher.get(first.url(), &path).refused(401, "unauthorized");
        }
    }
}

#[test]
fn secrets_that_derive_from_the_shared_secret_stay_and_are_named_until_they_are_renewed() {
    let fixture = Fixture::new();
    let recorded = Recorded::unpack(&fixture, "shared");
    let mut old = ready(&fixture, fixture.member("gateway", "shared"));
    within("the status names both tenants", WAIT_TIMEOUT, || {
        recorded.derivable(&old) == "school, operator"
    });
    recorded.assert_kept(old.url());
    admin(&old.start.data, "tenant add later");
    let later = admin(&old.start.data, "key add --role admin --tenant later");
    let later = Caller::of(&later);
    secret(&later, old.url());
    assert_eq!(recorded.derivable(&old), "school, operator");

    // Neither the old data directory nor the old secret is needed from now on.
    let mut new = ready(&fixture, fixture.member("gateway", "new"));
    for gateway in [&mut old, &mut new] {
        assert!(gateway.terminate(WAIT_TIMEOUT).success());
    }
    std::fs::write(fixture.dir.join("secret"), "a-secret-that-is-new").unwrap();
    new.start_again();
    new.ready();
    recorded.assert_kept(new.url());
    let operator = recorded.caller("operator");
    assert_signs_with(&operator, new.url(), &recorded.0["operator"].secret);
    assert_eq!(recorded.derivable(&new), "school, operator");

    let renew = |caller: &Caller, query: &str| {
        let line = format!("POST /api/v1/webhooks/secret/renew{query}");
        caller.send(new.url(), &line, &Value::Null)
    };
    renew(&later, "?tenant=school").refused(403, "forbidden");
    renew(&operator, "?tenant=nobody").refused(404, "not_found");
    let renewed = text(&renew(&operator, "").json()["secret"]);
    assert_ne!(renewed, recorded.0["operator"].secret);
    assert_signs_with(&operator, new.url(), &renewed);
    assert_eq!(recorded.derivable(&new), "school");

    let line = format!("cluster renew-webhook-secret school --url {}", new.url());
    let key = &recorded.0["operator"].key;
    let output = gavel(&line).env("GAVEL_KEY", key).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert_eq!(
        secret(&recorded.caller("school"), new.url()),
        printed.trim()
    );
    assert_ne!(printed.trim(), recorded.0["school"].secret);
    assert_eq!(recorded.derivable(&new), "");
}

#[test]
fn secrets_that_derive_from_a_gateway_secret_stay_without_it() {
    let fixture = Fixture::new();
    let recorded = Recorded::unpack(&fixture, "separate");
    let mut old = ready(&fixture, fixture.member("gateway", "separate"));
    recorded.assert_kept(old.url());
    let new = ready(&fixture, fixture.member("gateway", "new"));
    old.kill();
    recorded.assert_kept(new.url());
    assert_eq!(recorded.derivable(&new), "");
}

#[test]
fn a_gateway_that_lacks_the_old_key_refuses_instead_of_changing_a_secret() {
    let fixture = Fixture::new();
    let recorded = Recorded::unpack(&fixture, "separate");
    for name in ["webhooks-cluster.keys", "webhooks-cluster.keys.checksum"] {
        std::fs::remove_file(fixture.dir.join("separate").join(name)).unwrap();
    }
    let start = fixture.member("gateway", "separate");
    let mut gateway = ready(&fixture, start.clone());
    let refused = recorded
        .caller("school")
        .get(gateway.url(), "webhooks/secret");
    refused.refused(409, "conflict");
    gateway.logs("a webhook cannot be signed", WAIT_TIMEOUT);
    assert!(gateway.terminate(WAIT_TIMEOUT).success());

    let file = fixture.dir.join("gateway-secret");
    let accepted = format!("cluster.accepted_secret_file={}", file.display());
    let mut gateway = ready(&fixture, start.clone().set(&accepted));
    recorded.assert_kept(gateway.url());
    assert!(gateway.terminate(WAIT_TIMEOUT).success());
    recorded.assert_kept(ready(&fixture, start).url());
}

#[test]
fn a_released_backup_keeps_its_secrets_on_a_single_server_and_in_a_cluster() {
    let fixture = Fixture::new();
    let recorded = Recorded::unpack(&fixture, "shared");
    let data = fixture.dir.join("restored");
    let backup = fixture.dir.join("shared.tar");
    admin(&data, &format!("restore {}", backup.display()));
    let mut server = Server::start(Options {
        data: Some(data),
        ..Options::default()
    });
    recorded.assert_kept(server.url());
    server.terminate();

    let gateway = ready(&fixture, fixture.member("gateway", "restored"));
    recorded.assert_kept(gateway.url());
    assert_eq!(recorded.derivable(&gateway), "school, operator");
}
