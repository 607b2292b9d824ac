//! The message `authenticate`, with which a browser brings a token to `/ws`.

use serde_json::{Value, json};

use super::issuer::{entry, key_set, signed, site_with};
use super::tokens::now;
use crate::common::feed::{Feed, types};
use crate::common::people::{Caller, assert_disconnected};
use crate::common::receiver::Receiver;

fn authenticate(feed: &mut Feed, token: &str) {
    feed.send(&json!({"type": "authenticate", "payload": {"token": token}}));
}

fn connect(url: &str, token: &str) -> Feed {
    let mut feed = Feed::with(url, &[("origin", url)]).unwrap();
    authenticate(&mut feed, token);
    feed
}

#[test]
fn a_token_in_a_message_counts_until_it_expires_or_is_renewed() {
    let provider = Receiver::with(key_set(&[1]));
    let site = site_with(&entry(&provider, "[log]\nfilter = 'debug'"));
    let url = site.url();
    let lasting = signed(1, &json!({}));
    let id = Caller::bearer(&lasting).submit(url, &json!({}));
    // The subscription arrives while the server fetches the new key.
    provider.answers(key_set(&[1, 2]));
    let mut renewed = connect(url, &signed(2, &json!({"exp": now() + 5})));
    renewed.follow_submission(&id, 0);
    let first = renewed.until("submission_queued");
    assert_eq!(types(&first), ["authenticated", "submission_queued"]);
    assert_eq!(first[0]["payload"]["user"], "idp|ada");
    authenticate(&mut renewed, &lasting);
    renewed.until("authenticated");

    let mut expiring = connect(url, &signed(2, &json!({"exp": now() + 6})));
    expiring.until("authenticated");
    assert_disconnected(expiring);
    let cancel = format!("POST /api/v1/submissions/{id}/cancel");
    assert_eq!(
        site.who("key add --tenant a")
            .send(url, &cancel, &Value::Null)
            .status,
        200
    );
    renewed.until("verdict");
    authenticate(&mut renewed, &signed(1, &json!({"sub": "bob"})));
    assert_disconnected(renewed);
    assert!(!site.server.log().contains(&lasting));
}

#[test]
fn a_refused_or_revoked_token_closes_the_connection() {
    let site = site_with(&entry(&Receiver::with(key_set(&[1])), ""));
    for token in [
        "",
        "gvl_unknown",
        &signed(2, &json!({})),
        &signed(1, &json!({"team": true})),
    ] {
        assert_disconnected(connect(site.url(), token));
    }
    let key = site.admin("key add --tenant a");
    let mut feed = connect(site.url(), key["token"].as_str().unwrap());
    assert_eq!(feed.next().unwrap()["payload"]["role"], "service");
    site.admin(&format!("key revoke {}", key["id"].as_str().unwrap()));
    assert_disconnected(feed);
}
