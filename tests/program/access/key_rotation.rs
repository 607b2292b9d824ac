//! Keys from `jwks_url`, while the provider rotates them or fails.

use std::time::Instant;

use serde_json::{Value, json};

use super::Site;
use super::issuer::{entry, key_set, public_key, response, signed, site_with};
use super::tokens::text;
use crate::common::people::Caller;
use crate::common::receiver::{FAILS, HANGS, Receiver};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::until;

fn role(site: &Site, key: u8) -> String {
    Caller::bearer(&signed(key, &json!({}))).role(site.url())
}

#[test]
fn a_new_key_works_at_once_and_unknown_keys_cause_few_fetches() {
    let (old, new) = (key_set(&[1]), key_set(&[2]));
    let provider = Receiver::with(old);
    let site = site_with(&entry(&provider, ""));
    assert_eq!([1, 1].map(|key| role(&site, key)), ["user"; 2]);
    assert_eq!(provider.wait_for_requests(old, 1).len(), 1);
    provider.answers(new);
    let began = Instant::now();
    assert_eq!([2, 1].map(|key| role(&site, key)), ["user", "unauthorized"]);
    for key in 3..60 {
        assert_eq!(role(&site, key), "unauthorized");
    }
    let fetches = provider.wait_for_requests(new, 1).len() as u64;
    assert!(fetches <= 3 + began.elapsed().as_secs() / 10, "{fetches}");
    until("the refusal is logged", || {
        site.server.log().contains("keys are outdated")
    });
}

#[test]
fn a_failing_provider_is_reported_and_its_last_keys_stay_in_use() {
    panic_after_start("jwks");
    let provider = Receiver::down();
    let site = site_with(&entry(&provider, "jwks_refresh = '1s'"));
    let early = Caller::bearer(&signed(1, &json!({}))).get(site.url(), "whoami");
    early.refused(503, "issuer_unavailable");
    assert!(early.header("retry-after").is_some());
    provider.answers(response(
        &json!({"keys": [7, {"kty": "RSA"}, public_key(1)]}).to_string(),
    ));
    until("the keys arrive", || role(&site, 1) == "user");
    let secret = json!({"keys": [{"kty": "oct", "k": text([7; 32])}]});
    for (fault, logged) in [
        (FAILS, "status 500"),
        (
            "HTTP/1.1 302 Found\r\nlocation: /b\r\ncontent-length: 0\r\n\r\n",
            "it redirects",
        ),
        (response("<html>"), "not JSON"),
        (response(&" ".repeat(2 << 20)), "1048576"),
        (key_set(&[2; 101]), "more than 100 keys"),
        (response(&secret.to_string()), "no valid key"),
        (response(r#"{"jwks_uri": "x"}"#), "OpenID configuration"),
        (
            response(r#"{"a": "-----BEGIN CERTIFICATE-----"}"#),
            "for Firebase",
        ),
        (HANGS, "timeout: global"),
    ] {
        provider.answers(fault);
        until(logged, || site.server.log().contains(logged));
        assert_eq!(role(&site, 1), "user", "{logged}");
    }
    provider.answers(FAILS);
    assert_eq!(role(&site, 2), "issuer_unavailable");
    let metrics =
        site.who("key add --role operator")
            .send(site.url(), "GET /metrics", &Value::Null);
    assert!(metrics.text.contains(r#"gavel_jwks_up{issuer="them"} 0"#));
    provider.answers(key_set(&[]));
    until("the key is withdrawn", || role(&site, 1) == "unauthorized");
}
