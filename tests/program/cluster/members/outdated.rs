//! Members that are too old to run beside this version. An announcement stands in for each.

use lapin::BasicProperties;
use serde_json::json;

use super::looks::system;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::http::post;
use crate::common::owners::once;
use crate::common::people::try_admin;
use crate::common::waiting::within;

#[test]
fn an_outdated_member_is_named_in_the_status_and_in_refusals() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let wire = fixture.wire();
    let announce = |role: &str, version: &str| {
        let member = json!({
            "role": role, "name": "old", "version": version, "languages": ["bash"],
            "reads": judging::records::KINDS,
        });
        wire.publish(
            &fixture.topology.live_progress_exchange(),
            &format!("host.{role}.old"),
            BasicProperties::default().with_type("member.announced.v1".into()),
            member.to_string().as_bytes(),
        );
    };
    let submission = json!({"problem": "sum", "language": "bash", "source": "echo 3"});
    let requests = [
        ("/api/v1/submissions", submission),
        ("/api/v1/runs", json!({"language": "bash", "source": ""})),
        ("/api/v1/rejudgings", json!({"language": "c"})),
    ];
    for role in ["judgehost", "gateway"] {
        let cause = format!("{role} old: it is older than 0.4.0");
        within("the status names it", WAIT_TIMEOUT, || {
            announce(role, "0.3.0");
            system(&gateway)["cluster"]["warnings"]
                .to_string()
                .contains(&cause)
        });
        for (path, body) in &requests {
            announce(role, "0.3.0");
            let refused = post(gateway.url(), path, body, &[]);
            refused.refused(503, "upgrade_unfinished");
            assert!(refused.text.contains(&cause), "{path}: {refused:?}");
        }
        if role == "gateway" {
            // That gateway might stay open to everybody.
            let message = try_admin(&gateway.start.data, "init").stderr;
            let message = String::from_utf8(message).unwrap();
            assert!(message.contains(&cause), "{message}");
        }
        announce(role, "0.4.0");
        for (path, body) in &requests {
            once(202, || post(gateway.url(), path, body, &[]));
        }
    }
}
