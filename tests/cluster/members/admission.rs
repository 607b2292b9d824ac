//! A gateway refuses submissions because of the state of other members.

use serde_json::json;

use crate::common::people::Who;
use crate::common::walls::break_and_mend;
use crate::stand::{PATIENCE, Stand, until};

#[test]
fn a_quota_counts_at_all_gateways() {
    let stand = Stand::new();
    let both =
        ["g1", "g2"].map(|name| stand.start(stand.member("gateway", name).set("http.quotas=true")));
    both.iter().for_each(|gateway| gateway.ready());
    let ada = Who::default().with("x-gavel-user", "ada");
    for round in 0..5 {
        let path = format!(
            "submissions/{}",
            ada.submit(both[round % 2].url(), &json!({}))
        );
        until("the other knows where it waits", PATIENCE, || {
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
    let stand = Stand::new();
    let gateway = stand.gateway("g1");
    let host = stand.member("serve", "s1").set("debug.faults=true");
    let host = stand.start(host.set("admission.breaker.open_seconds=3"));
    host.ready();
    break_and_mend(host.url(), gateway.url());
}
