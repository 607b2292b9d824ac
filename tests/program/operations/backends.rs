//! If a sandbox backend's process or the server dies during a run, the submission still gets one
//! verdict and nothing is left on the host. This needs root and the files that `deploy/test` builds
//! for the stages `docker` and `microvm`.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::common::backends;
use crate::common::feed::Feed;
use crate::common::http::{get, post};
use crate::common::left::{self, LeakCheck, descendants};
use crate::common::packages::Package;
use crate::common::server::Server;

/// The number of submissions in flight when a process dies. One of them is still queued.
const IN_FLIGHT: usize = 3;

/// Starts a server whose only pool uses the given backend, with a one-minute limit for the problem
/// `sum`.
fn server(backend: &str) -> (tempfile::TempDir, Server) {
    let dir = tempfile::tempdir().unwrap();
    let package = Package::new(dir.path(), "sum", 64);
    package.testcase("secret/01", "20 22\n", "42\n");
    std::fs::write(dir.path().join("sum/.timelimit"), "60\n").unwrap();
    let options = backends::only(backend, &[dir.path().to_owned()]);
    let server = Server::start(options.with("admission.breaker.open_seconds=2"));
    (dir, server)
}

/// A program that computes for two seconds, long enough to be interrupted.
const SLOW: &str = "import sys, time\nwhile time.process_time() < 2: pass\nprint(sum(map(int, sys.stdin.read().split())))\n";

fn submit(server: &Server) -> String {
    let body = json!({"problem": "sum", "language": "python3", "source": SLOW});
    let response = post(server.url(), "/api/v1/submissions", &body, &[]);
    assert_eq!(response.status, 202, "{response:?}");
    response.json()["id"].as_str().unwrap().to_owned()
}

/// Submits several programs and waits until the first is running.
fn in_mid_run(server: &Server) -> Vec<String> {
    let ids: Vec<String> = (0..IN_FLIGHT).map(|_| submit(server)).collect();
    let mut feed = Feed::connect(server.url());
    feed.follow_submission(&ids[0], 0);
    feed.until("compiled");
    std::thread::sleep(Duration::from_millis(700));
    ids
}

/// Waits for the verdicts and asserts that each submission has exactly one.
fn one_verdict(server: &Server, ids: &[String], what: &str) {
    let deadline = Instant::now() + Duration::from_mins(4);
    for id in ids {
        let read = || get(server.url(), &format!("/api/v1/submissions/{id}")).json();
        while read()["status"] != "done" {
            assert!(
                Instant::now() < deadline,
                "{what}: no verdict: {}\n{}",
                read(),
                server.log()
            );
            std::thread::sleep(Duration::from_millis(50));
        }
        assert_eq!(read()["verdict"], "AC", "{what}: {}", read());
    }
    let counted = get(server.url(), "/metrics").text;
    let second = counted
        .lines()
        .any(|line| line.starts_with("gavel_duplicate_verdicts_total") && !line.ends_with(" 0"));
    assert!(!second, "{what}: a second verdict");
}

/// A fault's name, and a function that injects it and returns the ids of the killed processes.
type Death = (&'static str, fn(&Server) -> Vec<u32>);

/// Injects each of `deaths` while submissions are in flight. Returns the server's log.
fn survives(backend: &str, deaths: &[Death]) -> String {
    let mut left = LeakCheck::begin(backend);
    let (_dir, mut server) = server(backend);
    one_verdict(&server, &[submit(&server)], backend);
    for (part, kill) in deaths {
        let ids = in_mid_run(&server);
        left.note(server.pid());
        let killed = kill(&server);
        let found = descendants(server.pid());
        assert!(!killed.is_empty(), "{backend}: no {part} among {found:#?}");
        one_verdict(&server, &ids, &format!("{backend} without {part}"));
        left.note(server.pid());
    }
    assert!(server.terminate().success());
    left.nothing(backend);
    server.log()
}

/// Kills the server during a run. Its processes must die with it, and the next start must remove
/// its other resources.
fn survives_the_server(backend: &str) {
    let mut left = LeakCheck::begin(backend);
    let (_dir, mut server) = server(backend);
    one_verdict(&server, &[submit(&server)], backend);
    let ids = in_mid_run(&server);
    left.note(server.pid());
    server.kill();
    left.no_process(&format!("{backend} without a server"));
    server.start_again();
    one_verdict(&server, &ids, &format!("{backend} after the server died"));
    left.note(server.pid());
    assert!(server.terminate().success());
    left.nothing(backend);
}

/// Kills the server's descendants that have `part` in their name or command line.
fn kill_below(server: &Server, part: &str) -> Vec<u32> {
    let found = descendants(server.pid()).into_iter();
    let hit: Vec<u32> = found
        .filter(|(_, line)| line.contains(part))
        .map(|(pid, _)| pid)
        .collect();
    hit.iter().copied().for_each(left::kill);
    hit
}

/// Kills each container's first process or its shim.
fn kill_of_containers(server: &Server, which: fn(&left::Container) -> u32) -> Vec<u32> {
    let found = left::containers(server.pid());
    let hit: Vec<u32> = found.iter().map(which).filter(|pid| *pid > 1).collect();
    hit.iter().copied().for_each(left::kill);
    hit
}

/// The daemon of `DOCKER_HOST`, which has to be this project's own.
fn daemon() -> u32 {
    let host = std::env::var("DOCKER_HOST").unwrap();
    let socket = Path::new(host.strip_prefix("unix://").unwrap());
    assert!(host.contains("/gavel-docker-"), "whose daemon is {host}?");
    let pid = std::fs::read_to_string(socket.with_file_name("docker.pid")).unwrap();
    pid.trim().parse().unwrap()
}

fn kill_containerd(_: &Server) -> Vec<u32> {
    let found = descendants(daemon()).into_iter();
    let hit: Vec<u32> = found
        .filter(|(_, line)| line.starts_with("containerd "))
        .map(|(pid, _)| pid)
        .collect();
    hit.iter().copied().for_each(left::kill);
    hit
}

/// Kills the daemon and keeps it down for longer than all attempts at a judgement take.
fn kill_daemon(_: &Server) -> Vec<u32> {
    let pid = daemon();
    left::kill(pid);
    std::thread::sleep(Duration::from_secs(15));
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("deploy/docker");
    let started = Command::new(script).arg("start").output().unwrap();
    assert!(started.status.success(), "{started:?}");
    let socket = String::from_utf8_lossy(&started.stdout).trim().to_owned();
    assert_eq!(
        std::env::var("DOCKER_HOST").unwrap(),
        format!("unix://{socket}")
    );
    vec![pid]
}

#[test]
fn native_backend_recovers_from_killed_processes() {
    survives(
        "native",
        &[
            ("init", |server| kill_below(server, "gavel-init")),
            ("worker", |server| kill_below(server, "gavel-worker")),
            ("shim", |server| kill_below(server, "gavel-shim")),
            ("runner", |server| kill_below(server, "gavel-")),
        ],
    );
}

#[test]
fn trusted_backend_recovers_from_killed_processes() {
    survives(
        "trusted",
        &[
            ("worker", |server| kill_below(server, "gavel-worker")),
            ("runner", |server| kill_below(server, "gavel-")),
        ],
    );
}

#[test]
fn native_backend_recovers_from_a_killed_server() {
    survives_the_server("native");
}

#[test]
fn trusted_backend_recovers_from_a_killed_server() {
    survives_the_server("trusted");
}

#[test]
fn restricted_backend_recovers_from_a_killed_server() {
    survives_the_server("restricted");
}

mod on_docker {
    use super::*;

    #[test]
    fn docker_recovers_from_a_killed_container_init() {
        survives(
            "docker/runc",
            &[("first process", |server| {
                kill_of_containers(server, |container| container.first)
            })],
        );
    }

    #[test]
    fn docker_recovers_from_killed_container_shims() {
        survives(
            "docker/runc",
            &[("shim", |server| {
                kill_of_containers(server, |container| container.shim)
            })],
        );
    }

    #[test]
    fn docker_recovers_from_a_killed_containerd() {
        survives("docker/runc", &[("containerd", kill_containerd)]);
    }

    #[test]
    fn docker_recovers_from_a_killed_daemon() {
        let log = survives("docker/runc", &[("dockerd", kill_daemon)]);
        let mut warnings = log.lines().filter(|line| line.contains("sandbox failed"));
        let names_cause = |line: &str| line.contains("failed to create the container: ");
        assert!(warnings.any(names_cause), "{log}");
    }

    #[test]
    fn docker_recovers_from_a_killed_server() {
        survives_the_server("docker/runc");
    }
}

mod on_microvm {
    use super::*;

    #[test]
    fn microvm_recovers_from_killed_machines() {
        survives(
            "microvm",
            &[("machine", |server| kill_below(server, "qemu-system"))],
        );
    }

    #[test]
    fn microvm_recovers_from_killed_launchers() {
        survives(
            "microvm",
            &[("launcher", |server| kill_below(server, "gavel-launcher"))],
        );
    }

    #[test]
    fn microvm_recovers_from_a_killed_server() {
        survives_the_server("microvm");
    }
}
