//! Several pools in one server: placement, backend failures and resource budgets.

use std::time::Duration;

use serde_json::{Value, json};

use crate::common::feed::Feed;
use crate::common::http::{get, post};
use crate::common::packages::{self, Package};
use crate::common::server::{GAVEL, Options, Server};
use crate::common::waiting::within;

const PYTHON_RIGHT: &str = "import sys\nprint(sum(map(int, sys.stdin.read().split())))\n";
const C_RIGHT: &str = "#include <stdio.h>\nint main(void) { int a, b; scanf(\"%d %d\", &a, &b); printf(\"%d\\n\", a + b); return 0; }\n";

/// A server with a container pool and a trusted one, and the problems `sum` (64 MiB), `large` (1200
/// MiB), `huge` (100 GiB).
fn server(more: &[&str]) -> (tempfile::TempDir, Server) {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    for (id, memory_mib) in [("large", 1_200), ("huge", 102_400)] {
        let package = Package::new(dir.path(), id, memory_mib);
        package.testcase("secret/01", "20 22\n", "42\n");
    }
    let mut options = Options {
        problems: vec![dir.path().to_owned()],
        ..Options::default()
    };
    for set in [
        "debug.faults=true",
        "admission.user_bucket.burst=1000",
        "pools.trusted.backend=trusted",
        "pools.verified_users=ada",
        "pools.fallback=trusted->container,microvm->container",
    ]
    .iter()
    .chain(more)
    {
        options = options.with(set);
    }
    (dir, Server::start(options))
}

fn submit(server: &Server, user: &str, problem: &str, language: &str, source: &str) -> String {
    let body = json!({"problem": problem, "language": language, "source": source});
    let headers = [("X-Gavel-User", user)];
    let response = post(server.url(), "/api/v1/submissions", &body, &headers);
    assert_eq!(response.status, 202, "{response:?}");
    response.json()["id"].as_str().unwrap().to_owned()
}

fn judged(server: &Server, id: &str) -> Value {
    let mut feed = Feed::connect(server.url());
    feed.follow_submission(id, 0);
    let shown = feed.until("verdict").pop().unwrap()["payload"].clone();
    let read = get(server.url(), &format!("/api/v1/submissions/{id}")).json();
    assert_eq!(
        read["provenance"], shown["provenance"],
        "event and API agree"
    );
    read
}

/// Judges a submission. Returns the verdict, pool, backend and the reason for the placement.
fn place(server: &Server, user: &str, problem: &str, language: &str) -> [String; 4] {
    let source = if language == "c" {
        C_RIGHT
    } else {
        PYTHON_RIGHT
    };
    let done = judged(server, &submit(server, user, problem, language, source));
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let provenance = &done["provenance"];
    [
        text(&done["verdict"]),
        text(&provenance["pool"]),
        text(&provenance["wall"]),
        text(&provenance["fallback"]),
    ]
}

fn pool(server: &Server, kind: &str) -> Value {
    let pools = get(server.url(), "/api/v1/system").json()["pools"].clone();
    let found = pools
        .as_array()
        .unwrap()
        .iter()
        .find(|pool| pool["kind"] == kind);
    found.unwrap().clone()
}

#[test]
fn submission_runs_in_the_selected_pool_and_its_verdict_names_it() {
    let (_dir, server) = server(&[]);
    let check = |user, problem, language, expected: [&str; 3], fallback: &str| {
        let [verdict, pool, backend, why] = place(&server, user, problem, language);
        assert_eq!(
            [verdict, pool, backend],
            expected,
            "{user} {problem} {language}"
        );
        assert!(
            why.contains(fallback) && why.is_empty() == fallback.is_empty(),
            "{why}"
        );
    };
    let no_vm = "no microvm pool here";
    check("ada", "large", "python3", ["AC", "trusted", "trusted"], "");
    check(
        "bob",
        "large",
        "python3",
        ["AC", "container", "native"],
        no_vm,
    );
    check("ada", "sum", "python3", ["AC", "container", "native"], "");
    check("ada", "sum", "c", ["AC", "container", "native"], no_vm);
    // The problem allows more than any pool has, but this program needs little.
    check(
        "bob",
        "huge",
        "python3",
        ["AC", "container", "native"],
        no_vm,
    );
    let warnings = get(server.url(), "/api/v1/problems/huge").json()["warnings"].to_string();
    assert!(
        warnings.contains("102400 MiB") && warnings.contains("pools.container.max_run_memory"),
        "{warnings}"
    );
    let languages = get(server.url(), "/api/v1/languages").json();
    let python = languages["languages"]
        .as_array()
        .unwrap()
        .iter()
        .find(|one| one["id"] == "python3");
    let pools = python.unwrap()["pools"].as_array().unwrap().clone();
    let names: Vec<&str> = pools
        .iter()
        .map(|pool| pool["pool"].as_str().unwrap())
        .collect();
    assert_eq!(names, ["container", "trusted"]);
    assert!(pools.iter().all(|pool| pool["state"] == "on"), "{pools:?}");
}

#[test]
fn by_default_a_job_waits_for_its_failing_pool_instead_of_moving_to_a_weaker_one() {
    let (_dir, server) = server(&[
        "pools.fallback=auto",
        "pools.container.backend=restricted",
        "pools.trusted.backend=native",
        "pools.trusted.max_concurrent=1",
        "languages.only=python3",
        "admission.breaker.open_seconds=1",
    ]);
    let plant = |failures: u64| {
        let body = json!({"pool": "trusted", "failures": failures});
        let response = post(server.url(), "/api/v1/system/faults", &body, &[]);
        assert_eq!(response.json()["hit"], true, "{response:?}");
    };
    let read = |id: &str| get(server.url(), &format!("/api/v1/submissions/{id}")).json();
    assert_eq!(place(&server, "ada", "large", "python3")[1], "trusted");

    // These keep the only slot busy, so the last one is still queued when the pool fails.
    let source = format!("import time\ntime.sleep(0.2)\n{PYTHON_RIGHT}");
    let accepted = [(); 10].map(|()| submit(&server, "ada", "large", "python3", &source));
    plant(1_000_000);
    within("the last one says why", Duration::from_secs(60), || {
        let last = read(&accepted[9]);
        let reason = last["queue"]["reason"].as_str();
        reason.is_some_and(|reason| reason.contains("sandboxes are failing"))
    });
    let body = json!({"problem": "large", "language": "python3", "source": PYTHON_RIGHT});
    let headers = [("X-Gavel-User", "ada")];
    post(server.url(), "/api/v1/submissions", &body, &headers).refused(503, "wall_unavailable");
    // The disabled `microvm` pool is still routed around.
    let [verdict, pool, _, _] = place(&server, "bob", "large", "python3");
    assert_eq!([verdict, pool], ["AC", "container"]);

    plant(0);
    for id in accepted {
        let done = judged(&server, &id);
        assert_eq!(done["verdict"], "AC", "{done}");
        assert_eq!(done["provenance"]["pool"], "trusted");
    }
}

#[test]
fn a_broken_backend_falls_back_to_the_next_pool_until_a_probe_succeeds() {
    let (_dir, server) = server(&["admission.breaker.open_seconds=2"]);
    let plant = |failures: u64| {
        let body = json!({"pool": "trusted", "failures": failures});
        let response = post(server.url(), "/api/v1/system/faults", &body, &[]);
        assert_eq!(response.json()["hit"], true, "{response:?}");
    };
    assert_eq!(place(&server, "ada", "large", "python3")[1], "trusted");
    plant(1_000_000);
    // The spares still work; every one after them fails.
    let mut places = Vec::new();
    while places.last().is_none_or(|pool| pool == "trusted") {
        let [verdict, pool, _, why] = place(&server, "ada", "large", "python3");
        assert_eq!(verdict, "AC");
        assert!(
            pool == "trusted" || why.contains("failed too often"),
            "{why}"
        );
        places.push(pool);
        assert!(places.len() < 40, "{places:?}");
    }
    assert_eq!(places.last().unwrap(), "container");
    assert_ne!(pool(&server, "trusted")["breaker"], "closed");
    assert_eq!(pool(&server, "container")["breaker"], "closed");
    plant(0);
    within("the backend", Duration::from_secs(30), || {
        pool(&server, "trusted")["breaker"] == "closed"
    });
    let [verdict, pool, backend, why] = place(&server, "ada", "large", "python3");
    assert_eq!(
        [verdict, pool, backend, why],
        ["AC", "trusted", "trusted", ""]
    );
    let counted = get(server.url(), "/metrics");
    for name in [
        "gavel_wait_seconds",
        "gavel_cold_start_seconds",
        "gavel_slots_needed",
        "gavel_pool_running",
    ] {
        assert!(counted.text.contains(name), "{name}");
    }
}

#[test]
fn a_pool_never_uses_more_memory_than_its_budget() {
    let (_dir, server) = server(&[
        "pools.container.memory_budget=100MiB",
        "pools.trusted.backend=off",
    ]);
    let budget = 100 << 20;
    place(&server, "bob", "sum", "python3");
    let slow =
        "import sys, time\ntime.sleep(0.3)\nprint(sum(map(int, sys.stdin.read().split())))\n";
    let ids: Vec<String> = (0..6)
        .map(|_| submit(&server, "bob", "sum", "python3", slow))
        .collect();
    let done = |id: &String| {
        get(server.url(), &format!("/api/v1/submissions/{id}")).json()["status"] == "done"
    };
    let mut max = 0;
    within("the verdicts", Duration::from_mins(2), || {
        let pool = pool(&server, "container");
        let used = pool["memoryUsedBytes"].as_u64().unwrap();
        assert!(
            used <= budget && pool["memoryBudgetBytes"] == budget,
            "{pool}"
        );
        max = max.max(used);
        ids.iter().all(done)
    });
    // Two of 64 MiB do not fit; one does.
    assert!(max >= 64 << 20, "{max}");
    for id in &ids {
        assert_eq!(judged(&server, id)["verdict"], "AC");
    }
}

/// Starts a server that must fail to start, and returns its error output.
fn refused(dir: &std::path::Path, text: &str) -> String {
    let file = dir.join("gavel.toml");
    std::fs::write(&file, text).unwrap();
    let output = std::process::Command::new(GAVEL)
        .args(["serve", "--listen", "127.0.0.1:0", "--config"])
        .arg(&file)
        .arg("--data")
        .arg(dir.join("data"))
        .output()
        .unwrap();
    assert!(!output.status.success());
    let message = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(!message.contains("panic"), "{message}");
    message.replace(&file.display().to_string(), "FILE")
}

#[test]
fn backend_error_names_the_configuration_line_to_change() {
    let dir = tempfile::tempdir().unwrap();
    let image = format!("sha256:{}", "0".repeat(64));
    let message = refused(
        dir.path(),
        &format!(
            "[pools.container]\nbackend = 'docker'\ndocker = 'unix:///nonexistent.sock'\nimage = '{image}'\n"
        ),
    );
    assert!(
        message.contains("the container pool cannot start"),
        "{message}"
    );
    assert!(
        message.contains("pools.container.docker (FILE:3)"),
        "{message}"
    );
    // The files exist but do not match the manifest.
    for name in ["kernel", "initramfs", "root", "manifest.toml", "listing"] {
        std::fs::write(dir.path().join(name), "").unwrap();
    }
    let place = |name: &str| dir.path().join(name).display().to_string();
    let message = refused(
        dir.path(),
        &format!(
            "[pools.microvm]\nbackend = 'microvm'\nkernel = '{}'\ninitramfs = '{}'\nroot = '{}'\nqemu = 'no-such-emulator'\n",
            place("kernel"),
            place("initramfs"),
            place("root")
        ),
    );
    assert!(message.contains("pools.microvm.qemu (FILE:6)"), "{message}");
    let message = refused(
        dir.path(),
        "[pools.container]\nbackend = 'native'\n\nmax_run_memory = '4000GiB'\n",
    );
    assert!(
        message.contains("pools.container.max_run_memory (FILE:4): 4000GiB is more than"),
        "{message}"
    );
}

#[test]
fn bad_pools_are_refused_at_start_all_at_once_with_the_line() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("gavel.toml");
    let text = "[pools]\nfallback = 'microvm -> moon'\n\n[pools.container]\nbackend = 'docker'\nruntime = 'kata'\nmemory_budget = '4000GiB'\nmin = 9\n\n[pools.microvm]\nbackend = 'microvm'\nkernel = '/nonexistent/vmlinuz'\n[pool]\nslots = 2\n";
    std::fs::write(&file, text).unwrap();
    let output = std::process::Command::new(GAVEL)
        .args(["serve", "--listen", "127.0.0.1:0", "--config"])
        .arg(&file)
        .env("GAVEL_POOLS_TRUSTED_CPU_BUDGET", "9999")
        .env("GAVEL_POOLS_TRUSTED_BACKEND", "trusted")
        .output()
        .unwrap();
    assert!(!output.status.success());
    let message = String::from_utf8_lossy(&output.stderr);
    for expected in [
        "pools.fallback (FILE:2): unknown pool \"moon\"",
        "pools.container.runtime (FILE:6): unknown runtime \"kata\"",
        "pools.container.memory_budget (FILE:7): 4000GiB is more than",
        "pools.container.min (FILE:8): 9 is more than max_concurrent, 8",
        "with GAVEL_POOLS_CONTAINER_IMAGE): the docker backend needs an image",
        "pools.microvm.kernel (FILE:12): there is no file /nonexistent/vmlinuz",
        "with GAVEL_POOLS_MICROVM_ROOT): the microvm backend needs it",
        "pool (FILE:13): no such key",
        "(environment variable GAVEL_POOLS_TRUSTED_CPU_BUDGET): 9999 is more than the",
    ] {
        let expected = expected.replace("FILE", &file.display().to_string());
        assert!(message.contains(&expected), "{expected}\n{message}");
    }
}

mod on_docker {
    use super::*;

    #[test]
    fn docker_refuses_an_image_that_its_daemon_does_not_have() {
        let dir = tempfile::tempdir().unwrap();
        let image = format!("sha256:{}", "0".repeat(64));
        let message = refused(
            dir.path(),
            &format!("[pools.container]\nbackend = 'docker'\nimage = '{image}'\n"),
        );
        assert!(
            message.contains("pools.container.image (FILE:3)"),
            "{message}"
        );
        assert!(
            message.contains("is not there; build it with `deploy/images/build`"),
            "{message}"
        );
    }
}

#[test]
fn a_server_whose_pool_gets_no_submissions_is_not_ready_and_refuses_them() {
    let (_dir, server) = server(&["pools.container.backend=off", "pools.verified_users="]);
    let body = json!({"problem": "sum", "language": "python3", "source": PYTHON_RIGHT});
    for response in [
        get(server.url(), "/readyz"),
        post(server.url(), "/api/v1/submissions", &body, &[]),
    ] {
        assert!(
            response.status >= 400 && response.text.contains("pools.fallback"),
            "{response:?}"
        );
    }
    let metrics = get(server.url(), "/metrics").text;
    for (feature, is_off) in [("fork_server", 1), ("communication", 0)] {
        let line = format!(r#"feature_off{{pool="trusted",feature="{feature}"}} {is_off}"#);
        assert!(metrics.contains(&line), "{metrics}");
    }
}

#[test]
fn a_derived_language_cannot_avoid_the_pool_of_its_base() {
    let definitions = tempfile::tempdir().unwrap();
    for base in ["c", "bash"] {
        let text = format!("id = 'my{base}'\nname = 'Mine'\nextend = '{base}'\n");
        std::fs::write(definitions.path().join(format!("my{base}.toml")), text).unwrap();
    }
    let (_dir, server) = server(&[
        &format!("languages.dir={}", definitions.path().display()),
        "languages.only=c,myc,bash,mybash",
        "pools.cpu_demand=bash=1",
    ]);
    for (language, source) in [("myc", C_RIGHT), ("mybash", "read a b; echo $((a + b))")] {
        let done = judged(&server, &submit(&server, "bob", "sum", language, source));
        assert_eq!(
            done["provenance"]["fallback"], "there is no microvm pool here",
            "{done}"
        );
    }
}
