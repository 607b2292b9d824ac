//! The guides work unchanged behind a load balancer that alternates between two gateways.

use super::fixture::Fixture;
use super::fixture::proxy::Proxy;
use crate::common::http::Client;
use crate::guides::{LANGUAGES, Site};

/// Creates the problem and the contest that a single server has built in.
const DEMO: &str = r#"
gavel problem upload "$REPOSITORY/testdata/problems/hello"
gavel contest create --id demo --name Demo --public true --problems hello \
  --start 2047-01-09T09:00:00Z --duration 5h
curl -sS --fail-with-body -H 'Content-Type: application/json' \
  -d '{"id": "otters", "name": "Overflowing Otters"}' "$GAVEL_URL/api/v1/contests/demo/teams"
gavel contest start demo
"#;

#[test]
fn the_guides_work_through_alternating_gateways() {
    let fixture = Fixture::new();
    // The guide for the jury uploads its own `sum`.
    std::fs::remove_dir_all(fixture.dir.join("problems/sum")).unwrap();
    let start = |role, name| {
        let start = fixture.member(role, name).set("webhooks.allow=127.0.0.1");
        let member = fixture.start(start.set(&format!("languages.only={LANGUAGES}")));
        member.ready();
        member
    };
    let gateways = ["g1", "g2"].map(|name| start("gateway", name));
    let _judgehost = start("judgehost", "j1");
    let proxy = Proxy::start(&gateways);

    // Even a client that keeps its connection reaches the gateways in turn.
    let client = Client::new(&proxy.url);
    for name in ["g1", "g2", "g1"] {
        assert_eq!(client.get("/api/v1/system").json()["cluster"]["name"], name);
    }

    let site = || Site::new(&proxy.url, &gateways[0].start.data);
    site().run(DEMO);
    // This guide creates the first account, which the others need.
    site().follow_platform_guide();
    site().follow_scoreboard_guide();
    site().follow_contest_guide();
    site().follow_jury_guide();
}
