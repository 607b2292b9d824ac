//! Controls the background tasks of a process that has `debug.faults`: asks for a pass, makes
//! passes fail, and injects panics, so that a test of their work also tests their restart.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::http::{get, post};
use super::process::Process;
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

/// Has a task make a whole pass now.
pub(crate) fn run_pass(url: &str, task: &str) {
    request_pass(url, task, false);
}

fn request_pass(url: &str, task: &str, fails: bool) {
    let body = json!({"task": task, "fails": fails});
    let response = post(url, "/api/v1/system/faults", &body, &[]);
    assert_eq!(response.json()["hit"], true, "{task}: {response:?}");
}

/// Returns the status of each task that works in passes.
pub(crate) fn statuses(url: &str) -> BTreeMap<String, Value> {
    let system = get(url, "/api/v1/system").json();
    let named = |task: &Value| (task["name"].as_str().unwrap().to_owned(), task.clone());
    system["tasks"]
        .as_array()
        .unwrap()
        .iter()
        .map(named)
        .collect()
}

/// Asserts what the status, the metric and the log say about a task that has failed.
pub(crate) fn assert_reported(process: &Process, task: &str, is_failing: bool) {
    let status = &statuses(process.url())[task];
    assert_eq!(status["failing"], is_failing, "{status}");
    assert_eq!(status["error"].is_string(), is_failing, "{status}");

    let series = format!(
        "gavel_task_failing{{task=\"{task}\"}} {}",
        u8::from(is_failing)
    );
    let metrics = get(process.url(), "/metrics").text;
    assert!(metrics.lines().any(|line| line == series), "{series}");

    let words = match is_failing {
        true => ["WARN", "keeps failing", &format!("\"{task}\"")],
        false => ["INFO", "works again", &format!("\"{task}\"")],
    };
    let has_all = |line: &str| words.iter().all(|word| line.contains(word));
    until(&words.join(" "), || process.log().lines().any(has_all));
}

/// Makes the passes of a task fail until that is reported, and then lets it recover.
pub(crate) fn fail_and_recover(process: &Process, task: &str) {
    // The fifth failure in a row is reported at the latest.
    for _ in 0..5 {
        request_pass(process.url(), task, true);
    }
    assert_reported(process, task, true);
    run_pass(process.url(), task);
    assert_reported(process, task, false);
}

/// Like [`fail_and_recover`], for all tasks at once. Returns their names.
pub(crate) fn fail_and_recover_all(process: &Process) -> Vec<String> {
    let names = Vec::from_iter(statuses(process.url()).into_keys());
    std::thread::scope(|scope| {
        for name in &names {
            scope.spawn(move || fail_and_recover(process, name));
        }
    });
    names
}
