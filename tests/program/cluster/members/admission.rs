//! A gateway refuses submissions because of the state of other members.

use serde_json::json;

use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::backends::break_and_restore_pool;
use crate::common::people::Caller;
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
fn a_gateway_refuses_what_the_pools_of_all_judgehosts_cannot_judge() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let host = fixture.member("serve", "s1").set("debug.faults=true");
    let host = fixture.start(host.set("admission.breaker.open_seconds=3"));
    host.ready();
    break_and_restore_pool(host.url(), gateway.url());
}
