//! Clients see the same progress at every gateway as on one server.

use serde_json::json;

use super::looks::view;
use super::socket::Socket;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::post;
use crate::common::waiting::within;

#[test]
fn polling_and_a_late_subscriber_get_the_progress_so_far_at_every_gateway() {
    let fixture = Fixture::new();
    let gateways = ["g1", "g2"].map(|name| fixture.gateway(name));
    let _host = fixture.start(
        fixture
            .member("judgehost", "j1")
            .set("judging.spread=false"),
    );
    let testcases = ["0", "0", "8"].map(|seconds| json!({"input": seconds, "output": "done"}));
    let problem = json!({"id": "waits", "timeLimitMs": 20_000, "visibility": "public",
        "testcases": testcases});
    let created = post(gateways[0].url(), "/api/v1/problems", &problem, &[]);
    assert_eq!(created.status, 201, "{created:?}");
    let program = Program {
        problem: "waits",
        source: "read -r seconds; sleep $seconds; echo done".to_owned(),
        ..Program::right("")
    };
    let id = fixture.submit(&program).id;
    let sockets = gateways.each_ref().map(|gateway| {
        within("two of three testcases are shown", WAIT_TIMEOUT, || {
            let shown = view(gateway, &id);
            assert_ne!(shown["status"], "done");
            shown["testcaseCount"] == 3 && shown["runs"].as_array().is_some_and(|it| it.len() == 2)
        });
        let mut socket = Socket::connect(gateway.url());
        socket.follow(&[&id], 0);
        socket
    });
    for mut socket in sockets {
        let mut seen = Vec::new();
        socket.until_verdicts_in(&mut seen, &[&id]);
        assert!(seen.is_sorted_by_key(|(.., seq)| *seq), "{seen:?}");
        let kinds = Vec::from_iter(seen.into_iter().map(|(_, kind, _)| kind)).join(" ");
        // The verdict can overtake the last testcase.
        let start = "submission_queued judging_started compiled run_judged run_judged ";
        let end = kinds.strip_prefix(start);
        assert!(
            matches!(end, Some("run_judged verdict" | "verdict")),
            "{kinds}"
        );
    }
}
