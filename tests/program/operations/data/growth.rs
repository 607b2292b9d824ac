//! What keeps a data directory small: compaction, and the deletion of unused versions.

use std::time::Duration;

use serde_json::json;

use super::{Site, says};
use crate::common::people::{Caller, admin, try_admin};
use crate::common::server::{Options, Server};
use crate::common::tasks::{panic_after_start, run_pass};
use crate::common::waiting::until;

#[test]
fn compaction_changes_no_response_wherever_it_is_killed() {
    let mut site = Site::new();
    let data = site.server.data();
    let expected = site.responses(&site.server);
    says(&try_admin(&data, "compact"), 0, "Compacted the store from");
    assert_eq!(site.responses(&site.server), expected);
    site.server.kill();
    for point in [
        "copied",
        "committed",
        "moved_aside",
        "checkpoint",
        "installed",
    ] {
        let options = site.options_for(&data).with("debug.faults=true");
        let mut server = Server::start(options.with(&format!("debug.die_at=compaction.{point}")));
        let id = site.operator.submit(server.url(), &json!({}));
        assert!(!try_admin(&data, "compact").status.success(), "{point}");
        server.wait(Duration::from_secs(30));
        server.start_again();
        assert_eq!(site.responses(&server), expected, "{point}");
        let newest = site.operator.get(server.url(), "submissions?problem=sum");
        assert_eq!(newest.json()["submissions"][0]["id"], id, "{point}");
        for left in [
            "compacting",
            "compacting.checkpoint",
            "compacted",
            "replaced",
        ] {
            assert!(
                !data.join(format!("store.{left}")).exists(),
                "{point}: {left}"
            );
        }
    }
    assert!(admin(&data, "compact")["bytesAfter"].as_u64() > Some(0));
    admin(&data, "check");
    let server = Server::start(site.options_for(&data));
    assert_eq!(site.responses(&server), expected);
    assert_eq!(site.revoked.role(server.url()), "unauthorized");
    says(&try_admin(site.dir.path(), "compact"), 2, "has no store");
}

#[test]
fn old_versions_are_deleted_unless_a_submission_was_judged_with_them() {
    panic_after_start("maintenance");
    let options = Options::default()
        .with("languages.only=bash")
        .with("http.quotas=false");
    let server = Server::start(options.with("store.keep_versions=1ms"));
    let url = server.url();
    let who = Caller::default();
    for number in 0..13 {
        let testcases = json!([{"input": "1 2\n", "output": "3\n"}]);
        let problem = json!({"id": "sum", "name": format!("v{number}"), "timeLimitMs": 1000, "testcases": testcases});
        assert_eq!(who.send(url, "POST /api/v1/problems", &problem).status, 201);
        if number == 1 {
            who.follow(url, &who.submit(url, &json!({})));
        }
    }
    let expected = Vec::from_iter((3..13).rev().chain([1]).map(|it| json!(format!("v{it}"))));
    until("only the used and the newest versions are left", || {
        run_pass(url, "maintenance");
        let listed = who.get(url, "problems/sum/versions").json();
        let versions = listed["versions"].as_array().unwrap();
        versions.iter().map(|it| &it["name"]).eq(&expected)
    });
}
