//! Servers with a single sandbox backend, and a check that such a server leaves nothing on the
//! host.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;

use super::people::Caller;
use super::server::Options;

/// The image that `deploy/images/build` makes in the daemon of `DOCKER_HOST`.
const IMAGE: &str = "gavel/languages:latest";

/// Returns options for a server that uses one backend: `native`, `restricted`, `trusted`,
/// `microvm`, `docker/runc` or `docker/runsc`.
pub(crate) fn only(backend: &str, problems: &[PathBuf]) -> Options {
    with(problems, settings(backend))
}

/// Returns the settings for `GAVEL_TEST_BACKEND`, which `deploy/test` sets where the native backend
/// does not work.
pub(crate) fn default_settings() -> Vec<String> {
    std::env::var("GAVEL_TEST_BACKEND").map_or(Vec::new(), |backend| settings(&backend))
}

fn settings(backend: &str) -> Vec<String> {
    let (pool, mut sets) = match backend {
        "native" => ("container", Vec::new()),
        "restricted" => ("container", vec!["backend=restricted".to_owned()]),
        "trusted" => ("trusted", vec!["backend=trusted".to_owned()]),
        "microvm" => ("microvm", microvm()),
        docker => ("container", containers(docker)),
    };
    sets = sets
        .iter()
        .map(|set| format!("pools.{pool}.{set}"))
        .collect();
    if pool != "container" {
        sets.push("pools.container.backend=off".to_owned());
    }
    let others = ["container", "microvm", "trusted"]
        .into_iter()
        .filter(|other| *other != pool);
    let chain: Vec<String> = others.map(|other| format!("{other}->{pool}")).collect();
    sets.push(format!("pools.fallback={}", chain.join(",")));
    sets.push("pools.compile_in=own".to_owned());
    sets
}

/// Returns options for a server that compiles in the native backend and runs everything in virtual
/// machines.
pub(crate) fn compiled_outside(problems: &[PathBuf]) -> Options {
    let mut sets: Vec<String> = microvm()
        .iter()
        .map(|set| format!("pools.microvm.{set}"))
        .collect();
    // Work that needs more than half a CPU goes to that pool. Compiled languages do so by default.
    sets.push("pools.cpu_demand=python3=1".to_owned());
    with(problems, sets)
}

fn with(problems: &[PathBuf], sets: Vec<String>) -> Options {
    let more = ["admission.user_bucket.burst=1000"];
    Options {
        problems: problems.to_vec(),
        set: sets.into_iter().chain(more.map(str::to_owned)).collect(),
        ..Options::default()
    }
}

fn containers(backend: &str) -> Vec<String> {
    let runtime = backend.strip_prefix("docker/").unwrap();
    let image = docker(&["image", "inspect", "--format", "{{.Id}}", IMAGE]);
    vec![
        "backend=docker".to_owned(),
        format!("runtime={runtime}"),
        format!("image={image}"),
    ]
}

/// Returns the settings for the output of `deploy/microvm/build`, found at `GAVEL_MICROVM` or in
/// the default location.
fn microvm() -> Vec<String> {
    let default = Path::new(env!("CARGO_MANIFEST_DIR")).join(".cache/microvm");
    let directory = std::env::var_os("GAVEL_MICROVM").map_or(default, PathBuf::from);
    let parts = ["kernel", "initramfs", "root"];
    std::iter::once("backend=microvm".to_owned())
        .chain(parts.map(|part| format!("{part}={}", directory.join(part).display())))
        .collect()
}

/// Runs `docker` against the daemon of `DOCKER_HOST`.
pub(crate) fn docker(arguments: &[&str]) -> String {
    let output = Command::new("docker").args(arguments).output().unwrap();
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "docker {arguments:?}: {message}");
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}

/// Runs `docker` for an object that may be gone. Returns `None` on failure.
pub(crate) fn try_docker(arguments: &[&str]) -> Option<String> {
    let output = Command::new("docker").args(arguments).output().unwrap();
    let message = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    output.status.success().then_some(message)
}

/// Breaks the only pool of the server at `host`. Asserts that the server that takes submissions
/// refuses them until the pool recovers, and that none is lost.
pub(crate) fn break_and_restore_pool(host: &str, gateway: &str) {
    let anybody = Caller::default();
    let plant = |failures: u64| {
        let body = json!({"pool": "container", "failures": failures});
        assert_eq!(
            anybody
                .send(host, "POST /api/v1/system/faults", &body)
                .json()["hit"],
            true
        );
    };
    let mut taken = Vec::new();
    let mut offer_until = |status| {
        let answers = (0..200).map(|n| {
            std::thread::sleep(std::time::Duration::from_millis(200));
            anybody
                .with("x-gavel-user", &n.to_string())
                .offer(gateway, &json!({}))
        });
        let mut answers =
            answers.inspect(|it| taken.extend(it.json()["id"].as_str().map(str::to_owned)));
        answers.find(|it| it.status == status).expect("in time")
    };
    anybody.follow(gateway, &anybody.submit(gateway, &json!({})));
    plant(1_000_000);
    let refused = offer_until(503);
    refused.refused(503, "wall_unavailable");
    assert!(refused.header("retry-after").is_some());
    if host == gateway {
        crate::common::http::get(host, "/readyz").refused(503, "busy");
    }
    plant(0);
    offer_until(202);
    let verdicts: Vec<_> = taken
        .iter()
        .map(|id| anybody.follow(gateway, id).pop().unwrap())
        .collect();
    assert_eq!(verdicts.last().unwrap()["payload"]["verdict"], "WA");
}
