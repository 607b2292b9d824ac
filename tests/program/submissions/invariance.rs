//! A program gets the same verdict on every backend, cold and warm, whatever else the host does.
//!
//! The programs are in `testdata/invariance.toml`. `deploy/test --full` tries all of them in every
//! combination. Otherwise, a disturbed host gets those marked `slice`, in half of the combinations.

mod debian_kernel;
mod delays;
mod disturbances;
mod limits;
mod memory;
mod partners;
mod problems;

use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};

use self::disturbances::{BusyProcesses, Pauses, Quota};
use crate::common::backends;
use crate::common::http::{get, post};
use crate::common::server::{Options, Server};
use crate::common::waiting::within;

#[derive(Deserialize)]
struct Programs {
    /// The text that begins every source of a language.
    preludes: std::collections::HashMap<String, String>,
    programs: Vec<Program>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Program {
    name: String,
    /// Without a problem, it is a run.
    problem: Option<String>,
    language: String,
    verdict: String,
    source: String,
    /// An upper bound for the reported memory.
    max_mib: Option<u64>,
    #[serde(default)]
    slice: bool,
    /// Whether its verdict depends on how memory is counted. It then also runs on Debian's kernel.
    #[serde(default)]
    memory: bool,
}

fn programs() -> Programs {
    toml::from_str(include_str!("../../../testdata/invariance.toml")).unwrap()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Host {
    Idle,
    Busy,
    Quota,
    Paused,
}

fn is_full() -> bool {
    std::env::var("TEST_FORM").is_ok_and(|it| it == "full")
}

fn options(backend: &str, is_warm: bool, problems: &std::path::Path) -> Options {
    let options = backends::only(backend, &[problems.to_owned()])
        .with("languages.only=cpp,python3,java,javascript");
    match is_warm {
        true => super::warm::enabled(options).with("judging.fork_server=always"),
        false => options.with("judging.fork_server=never"),
    }
}

/// Returns the path of the new submission or run.
fn submit(server: &Server, program: &Program, prelude: &str) -> String {
    let mut body =
        json!({"language": program.language, "source": prelude.to_owned() + &program.source});
    let (path, field, value) = match &program.problem {
        Some(problem) => ("/api/v1/submissions", "problem", json!(problem)),
        None => ("/api/v1/runs", "timeLimitMs", json!(1000)),
    };
    body[field] = value;
    let response = post(
        server.url(),
        path,
        &body,
        &[("x-gavel-user", &program.name)],
    );
    assert_eq!(response.status, 202, "{}: {response:?}", program.name);
    format!("{path}/{}", response.json()["id"].as_str().unwrap())
}

/// Submits a source to a problem, and returns the path of the submission.
fn submit_source(server: &Server, problem: &str, language: &str, source: &str) -> String {
    let body = json!({"problem": problem, "language": language, "source": source});
    let response = post(server.url(), "/api/v1/submissions", &body, &[]);
    assert_eq!(response.status, 202, "{response:?}");
    format!(
        "/api/v1/submissions/{}",
        response.json()["id"].as_str().unwrap()
    )
}

fn result(server: &Server, path: &str) -> Value {
    let read = || get(server.url(), &format!("{path}?wait=10")).json();
    within("a verdict", Duration::from_mins(15), || {
        read()["status"] == "done"
    });
    read()
}

/// Judges the programs in one combination, and returns what was wrong.
fn mistakes(host: Host, backend: &str, is_warm: bool) -> Vec<String> {
    let all = programs();
    let dir = problems::write();
    let quota = (host == Host::Quota).then(Quota::of_half_a_cpu);
    let mut options = options(backend, is_warm, dir.path());
    if let Some(quota) = &quota {
        // Two slots share the quota, as after it was lowered.
        let slots = actors::pool::resources::allowed_cpus().len().min(2);
        options = quota
            .enclose(options)
            .with(&format!("pools.container.cpu_budget={slots}"));
    }
    let server = Server::start(options);
    let _busy = (host == Host::Busy).then(|| BusyProcesses::start(8));
    let _pauses = (host == Host::Paused).then(|| Pauses::start(server.pid()));
    let chosen = all
        .programs
        .iter()
        .filter(|it| it.slice || host == Host::Idle || is_full());
    let paths =
        Vec::from_iter(chosen.map(|it| (it, submit(&server, it, &all.preludes[&it.language]))));
    let mut mistakes = Vec::new();
    let mut shows_withheld = false;
    for (program, path) in paths {
        let result = result(&server, &path);
        let verdict = result.get("outcome").unwrap_or(&result["verdict"]);
        let mib = || result["runs"][0]["memoryBytes"].as_u64().unwrap() >> 20;
        if *verdict != program.verdict || program.max_mib.is_some_and(|max| mib() > max) {
            mistakes.push(format!(
                "{} on {backend}, warm {is_warm}: {result}",
                program.name
            ));
        }
        shows_withheld |= result["runs"][0]["withheldMs"].is_number();
    }
    let is_counted = get(server.url(), "/metrics")
        .text
        .contains("\ngavel_withheld_milliseconds_total ");
    if host != Host::Idle && !(shows_withheld && is_counted) {
        mistakes.push(format!("{backend} shows no withheld time"));
    }
    mistakes
}

fn check(host: Host) {
    let mut found = Vec::new();
    for (index, backend) in ["native", "restricted"].into_iter().enumerate() {
        let is_chosen =
            |is_warm: &bool| is_full() || *is_warm == (index + host as usize).is_multiple_of(2);
        for is_warm in [false, true].into_iter().filter(is_chosen) {
            found.extend(mistakes(host, backend, is_warm));
        }
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn verdicts_are_stable_beside_eight_busy_processes() {
    check(Host::Busy);
}

#[test]
fn verdicts_are_stable_under_a_quota_of_half_a_cpu() {
    check(Host::Quota);
}

#[test]
fn verdicts_are_stable_when_the_server_is_paused() {
    check(Host::Paused);
}

mod all_programs {
    #[test]
    fn verdicts_are_stable_on_an_idle_host() {
        super::check(super::Host::Idle);
    }
}
