//! Every gateway shows the same scoreboard with the same `seq`, however it got its data.

use serde_json::{Value, json};

use super::streams::{keep_little, submit_long};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::people::{Caller, admin};

/// Asserts that a caller gets the same scoreboard at all gateways, and returns its `seq`.
#[track_caller]
fn common_seq(caller: &Caller, contest: &str, gateways: &[&Member]) -> u64 {
    let read = |gateway: &Member| {
        let path = format!("contests/{contest}/scoreboard");
        let response = caller.get(gateway.url(), &path);
        assert_eq!(response.status, 200, "{response:?}");
        response.json()
    };
    let expected = read(gateways[0]);
    for gateway in gateways {
        assert_eq!(read(gateway), expected, "at {}", gateway.start.name);
    }
    expected["seq"].as_u64().unwrap()
}

#[test]
fn new_restarted_and_restored_gateways_show_the_same_seq() {
    let fixture = Fixture::new();
    let policy = keep_little(&fixture);
    let first = fixture.gateway("g1");
    let url = first.url();
    let mut restarted = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let anyone = Caller::default();
    let now = judging::times::format_time(supervision::clock::wall_now());
    let body = json!({
        "name": "Final", "startTime": now, "duration": "5h", "public": true,
        "problems": [{"id": "sum"}], "teams": [{"id": "otters"}, {"id": "newts"}],
    });
    let created = anyone.send(url, "POST /api/v1/contests", &body).json();
    let contest = created["id"].as_str().unwrap();
    let judge = |team: &str| {
        let id = anyone.submit(url, &json!({"contest": contest, "team": team}));
        let seq = anyone.follow(url, &id).pop().unwrap()["seq"].as_u64();
        (id, seq.unwrap())
    };
    let (_, earlier_seq) = judge("otters");
    let (last, last_seq) = judge("newts");
    let replayed = fixture.gateway("g3");

    // These events are outside the contest, and push its own out of the stream.
    let others = submit_long(&fixture, "elsewhere", 40);
    fixture.all_agree(&[&first, &replayed], &others);
    assert!(restarted.terminate(WAIT_TIMEOUT).success());
    restarted.start_again();
    restarted.ready();
    let restored = fixture.gateway("g4");
    assert!(restored.log().contains("a peer's snapshot was taken over"));
    let gateways = [&first, &restarted, &replayed, &restored];
    // Without accounts, everybody is staff and sees the position in the log.
    assert!(common_seq(&anyone, contest, &gateways) > last_seq);
    admin(&first.start.data, "init");
    assert_eq!(common_seq(&anyone, contest, &gateways), last_seq);

    // The number falls when a submission leaves the board, but never within a subscription.
    let mut feed = anyone.feed(restored.url()).unwrap();
    feed.send(&json!({"type": "subscribe", "payload": {"contestId": contest}}));
    let mut next_seq = || feed.until("scoreboard").pop().unwrap()["seq"].take();
    assert_eq!(next_seq(), Value::from(last_seq));
    let jury = Caller::of(&admin(&first.start.data, "key add --role operator"));
    let decision = json!({"type": "ignore", "submission": last, "reason": "a test"});
    let decided = jury.send(url, "POST /api/v1/decisions", &decision);
    assert!(decided.status < 300, "{decided:?}");
    assert_eq!(common_seq(&anyone, contest, &gateways), earlier_seq);
    assert_eq!(next_seq(), Value::from(last_seq));
    fixture.broker.ctl(1, &["clear_policy", &policy]);
}
