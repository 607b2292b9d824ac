//! Injects panics into the background tasks of a server that has `debug.faults` on.

use std::collections::BTreeMap;

use serde_json::json;

use super::people::Caller;
use super::waiting::until;

/// Returns the restarts of each long-lived actor and thread.
fn restarts(operator: &Caller, url: &str) -> BTreeMap<String, u64> {
    let system = operator.get(url, "system").json();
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
pub(crate) fn panic_each(operator: &Caller, url: &str, names: &str) {
    let mut expected = restarts(operator, url);
    for name in names.split_whitespace() {
        let body = json!({"actor": name, "place": "spawned"});
        let response = operator.send(url, "POST /api/v1/system/faults", &body);
        assert_eq!(response.json()["hit"], true, "{name}: {response:?}");
        *expected.get_mut(name).unwrap() += 1;
        until(name, || restarts(operator, url)[name] >= expected[name]);
        assert_eq!(restarts(operator, url), expected);
    }
}
