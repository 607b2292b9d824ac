//! Accounts in a cluster: a change at one gateway applies at all of them.

use std::time::Duration;

use serde_json::{Value, json};

use super::replies::{order, producer, wait_for_reply};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::owners::check_isolation;
use crate::common::people::{Caller, admin, assert_disconnected};
use crate::common::waiting::within;

#[test]
fn keys_and_sessions_hold_at_every_gateway() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let data = &first.start.data;
    let facing = fixture.member("gateway", "g2").set("http.listen=0.0.0.0:0");
    let log = facing.log.clone();
    let its_data = facing.data.clone();
    let starting = std::thread::spawn(move || Member::start(facing, Default::default()));
    within("it names the command", WAIT_TIMEOUT, || {
        std::fs::read_to_string(&log)
            .is_ok_and(|log| log.contains("gavel admin init") && log.contains("attached"))
    });
    assert!(!starting.is_finished(), "it does not listen yet");
    let operator = admin(&its_data, "init");
    let second = starting.join().unwrap();
    let url = &second.url().replace("0.0.0.0", "127.0.0.1");
    let becomes = |who: &Caller, url: &str, role: &str| {
        within(role, Duration::from_secs(5), || who.role(url) == role)
    };
    becomes(&Caller::default(), first.url(), "public");

    let (session, _) = Caller::signed_in(first.url(), &operator);
    becomes(&session, url, "operator");
    session.send(url, "DELETE /api/v1/session", &Value::Null);
    becomes(&session, first.url(), "public");

    let wire = fixture.wire();
    let body = json!({"problem": "sum", "language": "bash", "source": ""});
    let produce = || wait_for_reply(&wire, &order(&wire, &fixture, &body), "queued")["id"].take();
    let stray = produce();
    admin(
        data,
        &format!("tenant add a --broker-user {}", producer(&fixture)),
    );
    let made = admin(data, "key add --tenant a");
    let key = Caller::of(&made);
    becomes(&key, url, "service");
    let [stray, own] = [stray, produce()].map(|id| id.as_str().unwrap().to_owned());
    let status = |id| {
        key.get(url, &format!("submissions/{id}?min_offset=2"))
            .status
    };
    assert_eq!([status(&stray), status(&own)], [404, 200]);
    let mut feed = key.feed(url).unwrap();
    feed.follow_submission(&stray, 0);
    assert_eq!(
        feed.next().unwrap()["payload"]["code"],
        "submission_not_found"
    );

    admin(
        data,
        &format!("key revoke {}", made["id"].as_str().unwrap()),
    );
    becomes(&key, url, "unauthorized");
    assert_disconnected(feed);

    // A gateway with an empty disk must not be in open mode while it reads the stream.
    let fresh = fixture.start(fixture.member("gateway", "g3"));
    within("it knows of accounts", WAIT_TIMEOUT, || {
        let status = Caller::default().get(fresh.url(), "system");
        assert!([401, 503].contains(&status.status), "{status:?}");
        let response = Caller::default().offer(fresh.url(), &json!({}));
        assert!([401, 503].contains(&response.status), "{response:?}");
        response.status == 401
    });
    assert!(!fresh.log().contains("there are no accounts"));
}

#[test]
fn two_tenants_keep_their_problems_apart_at_two_gateways() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let data = &first.start.data;
    let with_producer = format!("tenant add a --broker-user {}", producer(&fixture));
    for line in ["init", &with_producer, "tenant add b"] {
        admin(data, line);
    }
    check_isolation(data, [first.url(), second.url()]);
    let wire = fixture.wire();
    let body = json!({"problem": "twin", "language": "bash", "source": "echo 3"});
    let reply = wait_for_reply(&wire, &order(&wire, &fixture, &body), "done");
    assert_eq!([&reply["problem"], &reply["verdict"]], ["twin", "WA"]);
}
