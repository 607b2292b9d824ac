//! Packages with extensions that a judgehost of an earlier version would ignore or refuse.

use lapin::BasicProperties;
use serde_json::json;

use crate::cluster::fixture::Fixture;
use crate::common::http::{post, post_bytes};
use crate::common::owners::once;
use crate::common::packages::{Package, zipped};

#[test]
fn submissions_with_named_files_are_refused_while_a_judgehost_is_too_old() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let dir = fixture.dir.join("uploads");
    Package::new(&dir, "gift", 64).testcase("secret/1", "1\n", "1\n");
    let settings = "name: Gift\ninput_file: gift.in\nlimits: {memory: 64}\n";
    std::fs::write(dir.join("gift/problem.yaml"), settings).unwrap();
    let (path, archive) = ("/api/v1/problems?id=gift", zipped(&dir.join("gift"), ""));
    let created = post_bytes(gateway.url(), path, &archive, "application/zip", &[]);
    assert_eq!(created.status, 201, "{created:?}");

    let (wire, exchange) = (fixture.wire(), fixture.topology.live_exchange());
    let submit = |problem: &str, reads: &[&str]| {
        let member = json!({
            "role": "judgehost", "name": "old", "version": "0",
            "languages": ["bash", "python3"], "reads": reads,
        });
        let properties = BasicProperties::default().with_type("member.announced.v1".into());
        let text = member.to_string();
        wire.publish(&exchange, "host.judgehost.old", properties, text.as_bytes());
        let body = json!({"problem": problem, "language": "python3", "source": "pass"});
        post(gateway.url(), "/api/v1/submissions", &body, &[])
    };
    let refused = once(503, || submit("gift", &[]));
    refused.refused(503, "upgrade_unfinished");
    let expected = "judgehost old cannot judge problems with input_file";
    assert!(refused.text.contains(expected), "{refused:?}");
    once(202, || submit("sum", &[]));
    // The first release with named files announces exactly this.
    once(202, || submit("gift", &["testcase-selection", "rejudging"]));

    let function = json!({"name": "first", "parameters": [], "returns": "char"});
    let testcases = json!([{"args": [], "expected": "a"}]);
    let body = json!({"id": "first", "function": function, "testcases": testcases});
    once(201, || post(gateway.url(), "/api/v1/problems", &body, &[]));
    let refused = once(503, || submit("first", &["testcase-selection"]));
    assert!(refused.text.contains("function's signature"), "{refused:?}");
    once(202, || {
        submit("first", &["testcase-selection", "function-shapes"])
    });
}
