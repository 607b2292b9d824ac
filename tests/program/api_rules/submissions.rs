//! The metadata of submissions, waiting for a verdict, and catching up on verdicts.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{keyed, ok, send};
use crate::access::Site;
use crate::common::people::Caller;
use crate::common::receiver::{OK, Receiver};

#[test]
fn metadata_returns_to_the_sender_and_staff_with_each_verdict() {
    let site = Site::open(&["webhooks.allow=127.0.0.1", "languages.only=bash"]).closed();
    let receiver = Receiver::with(OK);
    let [ada, mate] = ["ada", "mate"].map(|it| site.who(&format!("user add a/{it} --team otters")));
    let [admin, stranger] =
        ["a", "b"].map(|it| site.who(&format!("key add --tenant {it} --role admin")));
    let metadata = json!({"attempt": "17", "row": 5});
    let body = json!({"problem": "sum", "language": "bash", "source": "echo 0", "contest": "frozen",
        "team": "otters", "metadata": metadata, "webhook": {"url": receiver.url()}});
    let request = format!("POST submissions?wait=60 {body}");
    let once = keyed(&ada, "k");
    let judged = ok(&site, &once, &request);
    assert_eq!(
        (&judged["verdict"], &judged["metadata"]),
        (&json!("WA"), &metadata)
    );
    send(&site, &once, &request.replace("attempt", "other")).refused(409, "idempotency_conflict");
    assert_eq!(
        receiver.wait_for_requests(OK, 1)[0].body["data"]["metadata"],
        metadata
    );
    let id = judged["id"].as_str().unwrap();
    let public = Caller::default();
    for (who, expected) in [
        (&ada, &metadata),
        (&admin, &metadata),
        (&mate, &Value::Null),
        (&public, &Value::Null),
    ] {
        assert_eq!(
            ok(&site, who, &format!("GET submissions/{id}"))["metadata"],
            *expected
        );
        assert_eq!(
            ok(&site, who, "GET submissions?contest=frozen")["submissions"][0]["metadata"],
            *expected
        );
    }
    // An early response would tell that a frozen submission has been judged.
    let began = Instant::now();
    assert_eq!(
        ok(&site, &public, &format!("GET submissions/{id}?wait=0.3"))["status"],
        "queued"
    );
    assert!(began.elapsed() >= Duration::from_millis(300));

    let after = |page: &Value| {
        ok(
            &site,
            &admin,
            &format!(
                "GET verdicts?cursor={}",
                page["resumeCursor"].as_str().unwrap_or("")
            ),
        )
    };
    let entries = |page: &Value| {
        Vec::from_iter(
            page["verdicts"]
                .as_array()
                .unwrap()
                .iter()
                .map(|it| json!([it["generation"], it["verdict"], it["metadata"]])),
        )
    };
    let first = after(&Value::Null);
    assert_eq!(entries(&first), [json!([1, "WA", metadata])]);
    assert!(entries(&after(&first)).is_empty());
    let decision = json!({"type": "override", "submission": id, "verdict": "AC", "reason": "r"});
    ok(&site, &admin, &format!("POST decisions {decision}"));
    assert_eq!(entries(&after(&first)), [json!([2, "AC", metadata])]);
    assert!(entries(&ok(&site, &stranger, "GET verdicts")).is_empty());
    ok(&site, &admin, "POST users/ada/erase");
    assert!(entries(&after(&Value::Null)).is_empty() && entries(&after(&first)).is_empty());

    check_invalid_fields(&site, &admin);
}

fn check_invalid_fields(site: &Site, admin: &Caller) {
    // Released versions accepted any value with a warning.
    let accepted = admin
        .offer(site.url(), &json!({"metadata": {"a": "x".repeat(5000)}}))
        .json();
    assert!(
        accepted["metadata"].is_null()
            && accepted["warnings"][0].as_str().unwrap().contains("4096")
    );
    assert_eq!(
        admin.offer(site.url(), &json!({"language": "none"})).json()["field"],
        "/language"
    );
}

#[test]
fn a_retry_with_another_dialect_or_new_metadata_is_a_conflict() {
    let site = Site::open(&["languages.only=cpp", "pools.judging=false"]);
    let once = keyed(&Caller::default(), "k");
    let request = |language: &str, metadata: Value| {
        let body =
            json!({"problem": "sum", "language": language, "source": "x", "metadata": metadata});
        format!("POST submissions {body}")
    };
    let first = request("c++17", Value::Null);
    assert_eq!(
        ok(&site, &once, &first)["id"],
        ok(&site, &once, &first)["id"]
    );
    for other in [
        request("c++20", Value::Null),
        request("c++17", json!({"row": 1})),
    ] {
        send(&site, &once, &other).refused(409, "idempotency_conflict");
    }
}
