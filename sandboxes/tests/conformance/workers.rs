//! Tests that a native worker is reused for several sandboxes without carrying state between them.

use std::os::fd::AsFd;
use std::os::unix::net::UnixDatagram;
use std::sync::Arc;
use std::time::Duration;

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use sandboxes::outcome::RunStopReason;

use crate::faults::{children, kill, shim};
use crate::fixture::{Fixture, TestBackend, action, one};

/// Returns the idle worker, which is the shim's only child while there is no sandbox.
fn idle_worker() -> u32 {
    let found = children(shim());
    assert_eq!(found.len(), 1, "{found:?}");
    found[0]
}

/// Returns the pid of a sandbox's first program and the peak memory that it inherits, in KiB.
async fn inherited(test_backend: &TestBackend) -> (u32, u64) {
    let output = test_backend.succeeds(action(&["inherited"])).await;
    let (pid, peak) = output.split_once(' ').unwrap();
    (pid.parse().unwrap(), peak.parse().unwrap())
}

/// Whether cgroups can be reused for several runs. With cgroup v2, that needs Linux 6.12.
fn groups_last() -> bool {
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap();
    let numbers = release.split(['.', '-']).take(2);
    let version: Vec<u32> = numbers
        .map(|number| number.trim().parse().unwrap())
        .collect();
    std::path::Path::new("/sys/fs/cgroup/memory").is_dir() || version[..] >= [6, 12][..]
}

async fn a_worker_stays_and_holds_nothing(test_backend: Arc<TestBackend>) {
    let mut workers = Vec::new();
    for _ in 0..20 {
        assert_eq!(inherited(&test_backend).await.0, 2, "process ids restart");
        let worker = idle_worker();
        let mounts = std::fs::read_to_string(format!("/proc/{worker}/mountinfo")).unwrap();
        assert!(!mounts.contains("/box "), "{mounts}");
        workers.push(worker);
    }
    // On a busy machine a worker may leave too late, and is replaced.
    let stayed = workers.windows(2).any(|pair| pair[0] == pair[1]);
    assert_eq!(stayed, groups_last(), "{workers:?}");
}

async fn a_worker_that_grew_is_replaced(test_backend: Arc<TestBackend>) {
    let (_, before) = inherited(&test_backend).await;
    let mut run = action(&["complain", "12000000"]);
    run.limits.stderr_bytes = 12_000_000;
    let mut sandbox = test_backend.sandbox().await;
    assert_eq!(one(&mut *sandbox, run).await.stderr.len(), 12_000_000);
    sandbox.destroy().await.unwrap();
    let (_, after) = inherited(&test_backend).await;
    assert!(after < before + 4096, "{before} KiB, then {after} KiB");
}

/// Creates a socket in the network namespace of a process. This needs root.
fn socket_beside(pid: u32) -> UnixDatagram {
    let network = std::fs::File::open(format!("/proc/{pid}/ns/net")).unwrap();
    let make = move || {
        move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
        UnixDatagram::unbound().unwrap()
    };
    std::thread::spawn(make).join().unwrap()
}

async fn a_worker_with_a_left_socket_is_replaced(test_backend: Arc<TestBackend>) {
    test_backend.succeeds(action(&["nothing"])).await;
    for _ in 0..5 {
        let worker = idle_worker();
        let mut sandbox = test_backend.sandbox().await;
        let _left = socket_beside(worker);
        one(&mut *sandbox, action(&["nothing"])).await;
        sandbox.destroy().await.unwrap();
        assert_ne!(idle_worker(), worker);
    }
}

async fn a_dead_idle_worker_is_replaced(test_backend: Arc<TestBackend>) {
    test_backend.succeeds(action(&["nothing"])).await;
    let dead = idle_worker();
    kill(dead);
    test_backend.succeeds(action(&["nothing"])).await;
    assert_ne!(idle_worker(), dead);
}

/// Returns the shim's allocated memory in KiB. This does not need root.
fn memory_of_the_shim() -> u64 {
    let shim = shim();
    let status = std::fs::read_to_string(format!("/proc/{shim}/status")).unwrap();
    let line = status.lines().find(|line| line.starts_with("VmData:"));
    let kib = line.unwrap().split_whitespace().nth(1);
    kib.unwrap().parse().unwrap()
}

/// Inits share their shim's memory. Each has its own stack, which a later init reuses.
async fn inits_share_nothing_and_leave_nothing(test_backend: Arc<TestBackend>) {
    let mut sizes = Vec::new();
    for _ in 0..12 {
        let mut sandboxes = Vec::new();
        for _ in 0..4 {
            sandboxes.push(test_backend.sandbox().await);
        }
        for mut sandbox in sandboxes {
            // Stopping this run needs a request to the init and a reply.
            let mut run = action(&["spin"]);
            run.limits.cpu = Duration::from_millis(2);
            assert_eq!(
                one(&mut *sandbox, run).await.stop,
                Some(RunStopReason::CpuLimit)
            );
            sandbox.destroy().await.unwrap();
        }
        sizes.push(memory_of_the_shim());
    }
    // Forty leaked stacks would be 1,280 KiB. The heap grows in steps of about 128 KiB.
    assert!(sizes[11] < sizes[1] + 320, "{sizes:?}");
}

#[test]
fn inits_that_share_memory_are_isolated() {
    Fixture::native("inits_share_nothing_and_leave_nothing")
        .run_case(inits_share_nothing_and_leave_nothing);
}

#[test]
fn reused_worker_retains_nothing() {
    Fixture::native("a_worker_stays_and_holds_nothing").run_case(a_worker_stays_and_holds_nothing);
}

#[test]
fn grown_worker_is_replaced() {
    Fixture::native("a_worker_that_grew_is_replaced").run_case(a_worker_that_grew_is_replaced);
}

#[test]
fn worker_with_left_sockets_in_its_network_namespace_is_replaced() {
    Fixture::native("a_worker_with_a_left_socket_is_replaced")
        .run_case(a_worker_with_a_left_socket_is_replaced);
}

#[test]
fn dead_idle_worker_is_replaced() {
    Fixture::native("a_dead_idle_worker_is_replaced").run_case(a_dead_idle_worker_is_replaced);
}
