//! Injects panics into background tasks, so that a test of their work also tests their restart.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde_json::json;

use super::http::{get, post};
use super::waiting::until;

thread_local! {
    static PLANNED: Cell<Option<&'static str>> = const { Cell::new(None) };
}

/// Has these tasks panic in the next process that this test starts, as soon as it is ready.
pub(crate) fn panic_after_start(names: &'static str) {
    PLANNED.set(Some(names));
}

/// Returns the tasks that must panic in the process that starts now. It needs `debug.faults`.
pub(crate) fn take_planned() -> Option<&'static str> {
    PLANNED.take()
}

/// Returns the restarts of each long-lived actor and thread.
fn restarts(url: &str) -> BTreeMap<String, u64> {
    let system = get(url, "/api/v1/system").json();
    let all = system["actors"].as_array().unwrap().iter();
    all.filter(|it| it["kind"] != "linked")
        .map(|it| {
            (
                it["name"].as_str().unwrap().to_owned(),
                it["restarts"].as_u64().unwrap(),
            )
        })
        .collect()
}

/// Makes each of these tasks panic, and asserts that only that task restarts.
pub(crate) fn panic_each(url: &str, names: &str) {
    until("the server is ready", || get(url, "/readyz").status == 200);
    let mut expected = restarts(url);
    for name in names.split_whitespace() {
        let body = json!({"actor": name, "place": "spawned"});
        let response = post(url, "/api/v1/system/faults", &body, &[]);
        assert_eq!(response.json()["hit"], true, "{name}: {response:?}");
        *expected.get_mut(name).unwrap() += 1;
        until(name, || restarts(url)[name] >= expected[name]);
        assert_eq!(restarts(url), expected);
    }
}
