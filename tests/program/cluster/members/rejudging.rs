//! Rejudgings and decisions over several gateways, with kills and a lost stream.

use std::assert_matches;
use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use super::feeds::{add_feed, tenants};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::Client;
use crate::common::owners::once;
use crate::common::random::Random;
use crate::common::rejudging::{Jury, LUCKY, RIGHT, expect};
use crate::common::waiting::within;

fn jury(fixture: &Fixture, gateway: &Member) -> Jury {
    let [admin, _] = tenants(fixture, gateway);
    Jury::new(admin, gateway.url())
}

/// Waits until every gateway shows these verdicts, and the same row for the team.
fn all_show(jury: &Jury, gateways: &[&Member], ids: &[String], expected: &[&str]) {
    within(&format!("all show {expected:?}"), WAIT_TIMEOUT, || {
        let row = |gateway: &Member| jury.row(gateway.url(), "otters");
        let mut each = gateways.iter();
        each.all(|it| jury.verdicts(it.url(), ids) == expected && row(it) == row(gateways[0]))
    });
}

fn restart(member: &mut Member, random: &mut Random, within_ms: usize) {
    std::thread::sleep(Duration::from_micros(random.below(within_ms * 1000) as u64));
    member.kill();
    member.start_again();
    member.ready();
}

#[test]
fn kills_at_each_stage_lose_nothing_and_apply_nothing_twice() {
    let seed = std::env::var("CHAOS_SEED").map_or(1, |seed| seed.parse().unwrap());
    eprintln!("CHAOS_SEED={seed}");
    let fixture = Fixture::new();
    let mut random = Random::new(seed);
    let mut first = fixture.gateway("g1");
    let mut second = fixture.gateway("g2");
    let mut host = fixture.judgehost("j1");
    let jury = jury(&fixture, &first);
    let queue = add_feed(&first, "a");
    let ids = [(); 10].map(|()| jury.submit(first.url(), "otters", &format!("sleep 0.1; {RIGHT}")));
    all_show(&jury, &[&first, &second], &ids, &["WA.1"; 10]);
    jury.correct(first.url());
    let path = jury.start(first.url());
    // One of the two gateways is the leader, which queues the jobs.
    restart(&mut host, &mut random, 400);
    restart(&mut first, &mut random, 200);
    restart(&mut second, &mut random, 200);
    jury.awaits(first.url(), &path, "ready");
    restart(&mut host, &mut random, 1);
    all_show(&jury, &[&first, &second], &ids, &["WA.1"; 10]);

    // A gateway that has just started waits until it has heard from all members.
    jury.decide(
        first.url(),
        json!({"type": "penalty", "contest": jury.contest, "team": "otters", "minutes": 1}),
    );
    let client = Client::new(first.url());
    let (_, bearer) = &jury.who.0[0];
    let apply = format!("/api/v1/{path}/apply");
    std::thread::scope(|scope| {
        scope.spawn(|| client.try_post(&apply, &json!({}), &[("authorization", bearer)]));
        restart(&mut first, &mut random, 60);
    });
    let found = jury.verdicts(second.url(), &ids);
    assert!(
        found.is_sorted_by_key(|it| it == "AC.2"),
        "a part is applied: {found:?}"
    );
    for gateway in [&second, &first] {
        once(200, || jury.act(gateway.url(), &path, "apply"));
    }
    all_show(&jury, &[&first, &second], &ids, &["AC.2"; 10]);

    let wire = fixture.wire();
    let mut messages = BTreeMap::new();
    within("the feed has both generations", WAIT_TIMEOUT, || {
        while let Some((properties, body)) = wire.take(&queue) {
            let body: Value = serde_json::from_slice(&body).unwrap();
            let [id, kind] = [properties.message_id(), properties.kind()]
                .map(|it| it.as_ref().unwrap().to_string());
            messages.insert(
                id,
                json!([
                    kind,
                    body["verdict"],
                    body["previousVerdict"],
                    body["cause"]
                ]),
            );
        }
        messages.len() >= 20
    });
    wire.delete_queue(&queue);
    let expected = ids.iter().flat_map(|id| {
        [
            (
                format!("{id}.1"),
                json!(["submission.judged.v1", "WA", null, null]),
            ),
            (
                format!("{id}.2"),
                json!(["submission.rejudged.v1", "AC", "WA", "rejudging"]),
            ),
        ]
    });
    assert_eq!(messages, expected.collect());
}

#[test]
fn gateways_agree_on_verdicts_after_races_pauses_and_a_stream_repair() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let _host = fixture.judgehost("j1");
    let jury = jury(&fixture, &first);
    let url = first.url();
    let early = jury.judged(url, "otters", LUCKY);
    let pause = jury.decide(
        url,
        json!({"type": "pause", "contest": jury.contest, "problem": "own"}),
    );
    let ids = [early, jury.submit(url, "otters", RIGHT)];
    jury.correct(url);

    let mut generation = 1;
    for _ in 0..3 {
        let path = jury.start(url);
        jury.awaits(url, &path, "ready");
        jury.awaits(second.url(), &path, "ready");
        let jury = &jury;
        let path = &path;
        let statuses = std::thread::scope(|scope| {
            let both = [(url, "apply"), (second.url(), "discard")];
            let both =
                both.map(|(url, action)| scope.spawn(move || jury.act(url, path, action).status));
            both.map(|it| it.join().unwrap())
        });
        assert_matches!(statuses, [200, 409] | [409, 200]);
        generation += usize::from(statuses[0] == 200);
        let verdict = if generation == 1 { "AC" } else { "WA" };
        all_show(
            jury,
            &[&first, &second],
            &ids,
            &[&format!("{verdict}.{generation}"), "-.1"],
        );
    }
    let path = jury.start(url);
    jury.awaits(url, &path, "ready");
    expect(200, jury.act(url, &path, "apply"));
    jury.decide(
        url,
        json!({"type": "override", "submission": ids[0], "verdict": "TLE"}),
    );
    jury.decide(
        url,
        json!({"type": "penalty", "contest": jury.contest, "team": "otters", "minutes": 900}),
    );
    jury.undo(second.url(), &pause);
    let expected = [&*format!("TLE.{}", generation + 2), "AC.1"];
    all_show(&jury, &[&first, &second], &ids, &expected);

    fixture
        .wire()
        .delete_queue(&fixture.topology.event_stream());
    first.logs("has the cluster's history again", WAIT_TIMEOUT);
    let third = fixture.gateway("g3");
    once(200, || jury.who.get(third.url(), &path));
    all_show(&jury, &[&first, &second, &third], &ids, &expected);
    assert!(jury.row(third.url(), "otters")["totalTime"].as_u64() > Some(900));
}
