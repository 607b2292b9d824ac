//! A gateway refuses submissions because of the state of other members.

use std::assert_matches;

use serde_json::json;

use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::backends::break_and_restore_pool;
use crate::common::people::{Caller, admin};
use crate::common::waiting::within;

#[test]
fn a_quota_counts_at_all_gateways() {
    let fixture = Fixture::new();
    let both = ["g1", "g2"]
        .map(|name| fixture.start(fixture.member("gateway", name).set("http.quotas=true")));
    both.iter().for_each(|gateway| gateway.ready());
    let ada = Caller::default().with("x-gavel-user", "ada");
    for round in 0..5 {
        let path = format!(
            "submissions/{}",
            ada.submit(both[round % 2].url(), &json!({}))
        );
        within("the other knows where it waits", WAIT_TIMEOUT, || {
            ada.get(both[1 - round % 2].url(), &path).json()["queue"]["position"] == round + 1
        });
    }
    for gateway in &both {
        ada.offer(gateway.url(), &json!({}))
            .refused(429, "quota_minute");
    }
}

#[test]
fn no_rate_limit_is_multiplied_or_divided_by_the_number_of_gateways() {
    let fixture = Fixture::new();
    let both = ["g1", "g2"].map(|name| {
        let mut start = fixture.member("gateway", name);
        for (bucket, burst) in [("user_bucket", 3), ("address_bucket", 30)] {
            start = start
                .set(&format!("admission.{bucket}.burst={burst}"))
                .set(&format!("admission.{bucket}.refill_per_second=0.001"));
        }
        fixture.start(start)
    });
    both.iter().for_each(|gateway| gateway.ready());
    let urls = both.each_ref().map(|it| it.url());
    let data = &both[0].start.data;
    let admits_three = |caller: &Caller, gateways: usize| {
        let statuses = [0, 1, 2, 3, 4].map(|n| caller.offer(urls[n % gateways], &json!({})).status);
        assert_eq!(statuses, [202, 202, 202, 429, 429]);
    };
    admits_three(&Caller::default().with("x-gavel-user", "ada"), 2);
    admits_three(&Caller::default().with("x-gavel-user", "bob"), 1);
    admin(data, "init");
    admin(data, "tenant add a");
    for limit in ["--burst 3 --per-second 0.001", "--per-day 3"] {
        let key = admin(data, &format!("key add --tenant a {limit}"));
        admits_three(&Caller::of(&key), 2);
    }

    // The report of the last requests may still be on its way.
    let allowed = |caller: &Caller, code: &str| {
        urls.map(|url| (0..99).take_while(|_| caller.role(url) != code).count())
    };
    let guesses = allowed(&Caller::basic("nobody", "wrong"), "too_many_logins");
    assert_matches!(guesses, [5, 0..=1]);
    // Each wrong password was an unauthenticated request too.
    let requests = allowed(&Caller::default(), "rate_limited_address");
    assert_matches!(requests, [24..=25, 0..=12]);
}

#[test]
fn a_gateway_refuses_what_the_pools_of_all_judgehosts_cannot_judge() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let host = fixture.member("serve", "s1").set("debug.faults=true");
    let host = fixture.start(host.set("admission.breaker.open_seconds=3"));
    host.ready();
    break_and_restore_pool(host.url(), gateway.url());
}
