//! Batches: many runs or submissions in one request.

use serde_json::{Value, json};

use super::{RunsFixture, bash, has, merged};
use crate::common::http::post;

#[test]
fn each_item_has_its_answer_in_order() {
    let open = RunsFixture::without_accounts(&[]);
    let body =
        json!({"items": [bash("echo a"), 7, {"language": "none", "source": ""}, bash("echo b")]});
    let send = || {
        post(
            open.server.url(),
            "/api/v1/runs/batch",
            &body,
            &[("idempotency-key", "k")],
        )
        .json()["items"]
            .take()
    };
    let first = send();
    let [a, b] = [0, 3].map(|at| first[at]["id"].as_str().unwrap());
    has(
        &send(),
        &json!([{"id": a, "repeated": true}, {"error": {"status": 400}}, {"error": {"code": "unknown_language"}}, {"id": b}]),
    );
    let [of_a, of_b] = [a, b].map(|id| open.ended(id));
    assert_eq!(of_b["stdout"], "b\n");
    let read = open.get(&format!(
        "/api/v1/runs/batch?ids={b},x,{},{a}",
        uuid::Uuid::nil()
    ));
    has(
        &read["items"],
        &json!([of_b, {"error": {"code": "invalid_id"}}, {"error": {"status": 404}}, of_a]),
    );
    for count in [0, 1001] {
        open.post(
            "/api/v1/runs/batch",
            &json!({"items": vec![bash(""); count]}),
        )
        .refused(400, "invalid_request");
    }
}

fn submit_a_thousand(open: &RunsFixture) -> Vec<String> {
    let item = merged(bash("echo"), &json!({"problem": "sum", "priority": "low"}));
    open.batch("submissions", vec![item; 1000])
}

#[test]
fn batch_of_a_thousand_is_stored_whole() {
    let open = RunsFixture::without_accounts(&["pools.judging=false"]);
    let ids = submit_a_thousand(&open);
    let read = open.get(&format!("/api/v1/submissions/batch?ids={}", ids.join(",")));
    has(
        &read["items"],
        &Value::from_iter(ids.iter().map(|id| json!({"id": id, "priority": "low"}))),
    );
}

#[test]
fn batch_of_a_thousand_is_stored_in_few_commits() {
    let open = RunsFixture::without_accounts(&["pools.judging=false"]);
    let before = waited_ms(open.server.pid());
    submit_a_thousand(&open);
    let waited = waited_ms(open.server.pid()).saturating_sub(before);
    let metrics = open.ask("GET /metrics").text;
    let commits = metrics.lines().find_map(|it| {
        it.strip_prefix("gavel_store_commit_seconds_count ")?
            .parse::<u64>()
            .ok()
    });
    // Expect ten commits, plus the janitor's. The store waits 20 ms for the rest of a group, so a
    // host that withholds the CPU for that long causes one more.
    assert!(
        commits.unwrap() <= 15 + waited / 20,
        "{commits:?}, {waited} ms"
    );
}

/// Returns how long the threads of a process have waited for a CPU.
fn waited_ms(pid: u32) -> u64 {
    let threads = std::fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    let each = threads.flatten().filter_map(|thread| {
        let text = std::fs::read_to_string(thread.path().join("schedstat")).ok()?;
        text.split(' ').nth(1)?.parse::<u64>().ok()
    });
    each.sum::<u64>() / 1_000_000
}
