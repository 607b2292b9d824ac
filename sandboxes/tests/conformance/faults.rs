//! Tests of how a sandbox backend handles the death of its own processes.

use std::assert_matches;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use sandboxes::outcome::Exit;
use sandboxes::sandbox::BackendError;

use crate::fixture::{Fixture, TestBackend, action, one};

pub(crate) fn children(of: u32) -> Vec<u32> {
    let tasks = std::fs::read_dir(format!("/proc/{of}/task"))
        .unwrap()
        .flatten();
    let lists =
        tasks.map(|task| std::fs::read_to_string(task.path().join("children")).unwrap_or_default());
    lists
        .flat_map(|list| {
            list.split_whitespace()
                .map(|pid| pid.parse().unwrap())
                .collect::<Vec<_>>()
        })
        .collect()
}

/// Returns the only shim. Without root, it is the child of a process that waits for it.
pub(crate) fn shim() -> u32 {
    let first = children(std::process::id())[0];
    match rustix::process::geteuid().is_root() {
        true => first,
        false => children(first)[0],
    }
}

pub(crate) fn kill(pid: u32) {
    let pid = i32::try_from(pid).unwrap();
    // SAFETY: no pointers. The process was started by the backend under test.
    let killed = unsafe { libc::kill(pid, libc::SIGKILL) };
    assert_eq!(killed, 0);
}

/// A worker's death is a sandbox error, and the next sandbox works.
async fn a_dead_worker_is_a_backend_error(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    sandbox.start(action(&["children-spin"])).await.unwrap();
    let shim = shim();
    kill(children(shim)[0]);
    let error = sandbox.finish().await.unwrap_err();
    assert!(matches!(error, BackendError::Lost(_)), "{error}");
    sandbox.destroy().await.unwrap();
    assert_eq!(
        test_backend.outcome(action(&["exit", "6"])).await.exit,
        Exit::Code(6)
    );
}

/// A shim's death is an error for its sandboxes, and a new shim replaces it.
async fn a_dead_shim_is_replaced(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    assert_eq!(
        one(&mut *sandbox, action(&["exit", "1"])).await.exit,
        Exit::Code(1)
    );
    sandbox.start(action(&["children-spin"])).await.unwrap();
    kill(shim());
    assert_matches!(sandbox.finish().await, Err(BackendError::Lost(_)));
    assert_matches!(sandbox.destroy().await, Err(BackendError::Lost(_)));
    // The kernel kills the worker, init and programs asynchronously, so poll until they are gone.
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(10);
    while crate::ending::slot_users() > 0 {
        assert!(
            std::time::Instant::now() < deadline,
            "programs outlive their shim"
        );
        tokio::task::yield_now().await;
    }
    assert_eq!(
        test_backend.outcome(action(&["exit", "6"])).await.exit,
        Exit::Code(6)
    );
}

#[test]
fn dead_worker_gives_a_backend_error() {
    Fixture::native("a_dead_worker_is_a_backend_error").run_case(a_dead_worker_is_a_backend_error);
}

#[test]
fn dead_shim_is_replaced() {
    Fixture::native("a_dead_shim_is_replaced").run_case(a_dead_shim_is_replaced);
}

/// A program is not blamed if it is killed far below its limit because the host ran out of memory.
async fn a_host_without_memory_is_a_backend_error(test_backend: Arc<TestBackend>) {
    let limit = |bytes: &str| {
        for group in instance() {
            let files = ["memory.limit_in_bytes", "memory.max"].map(|file| group.join(file));
            let file = files.iter().find(|file| file.exists()).unwrap();
            std::fs::write(file, bytes).unwrap();
        }
    };
    let mut sandbox = test_backend.sandbox().await;
    // Set the parent cgroup's limit below the program's limit of 256 MiB.
    limit("67108864");
    sandbox.start(action(&["touch", "150"])).await.unwrap();
    let error = sandbox.finish().await.unwrap_err();
    assert!(
        matches!(error, BackendError::Runner { .. })
            && error.to_string().contains("ran out of memory"),
        "{error}"
    );
    let lifted = std::fs::read_to_string("/proc/self/cgroup").unwrap();
    limit(if lifted.contains(":memory:") {
        "-1"
    } else {
        "max"
    });
    sandbox.destroy().await.unwrap();
    test_backend.succeeds(action(&["touch", "150"])).await;
}

/// The number of cgroups stays bounded even if each run needs its own.
async fn long_submissions_have_few_groups(test_backend: Arc<TestBackend>) {
    const MAX_GROUPS: usize = 64;
    let groups = || instance().iter().map(|group| below(group)).sum::<usize>();
    // This creates the shim's own cgroups.
    test_backend.succeeds(action(&["nothing"])).await;
    let before = groups();
    let mut sandbox = test_backend.sandbox().await;
    let mut held = Vec::new();
    for _ in 0..MAX_GROUPS + 10 {
        // The retained output stays charged to the run's cgroup, so the next run needs a new one.
        let mut run = action(&["print", "2200000"]);
        (run.limits.output_bytes, run.limits.file_bytes) = (4 << 20, 4 << 20);
        held.push(one(&mut *sandbox, run).await.stdout);
    }
    let made = groups() - before;
    assert!((2..=MAX_GROUPS).contains(&made), "{made} groups");
    sandbox.destroy().await.unwrap();
    assert_eq!(groups(), before);
}

/// Lists this process's memory cgroups.
fn instance() -> Vec<PathBuf> {
    let mark = format!("{}-", std::process::id());
    let entries = std::fs::read_dir(hierarchies()[0].join("gavel")).unwrap();
    let paths = entries.flatten().map(|entry| entry.path());
    let is_ours = |path: &PathBuf| {
        path.is_dir()
            && path
                .file_name()
                .unwrap()
                .to_string_lossy()
                .starts_with(&mark)
    };
    paths.filter(is_ours).collect()
}

/// Counts the descendants of a cgroup.
fn below(group: &Path) -> usize {
    let entries = std::fs::read_dir(group).unwrap().flatten();
    let groups = entries
        .map(|entry| entry.path())
        .filter(|path| path.is_dir());
    groups.map(|group| 1 + below(&group)).sum()
}

#[test]
fn host_without_memory_gives_a_backend_error() {
    Fixture::native("a_host_without_memory_is_a_backend_error")
        .run_case(a_host_without_memory_is_a_backend_error);
}

#[test]
fn long_submissions_use_few_cgroups() {
    Fixture::native("long_submissions_have_few_groups").run_case(long_submissions_have_few_groups);
}

/// A new daemon removes the cgroups and processes that a killed daemon left.
#[test]
fn dead_instances_are_swept() {
    let planted: Arc<std::sync::Mutex<Vec<PathBuf>>> = Arc::default();
    let seen = Arc::clone(&planted);
    let fixture = Fixture::native_after("dead_instances_are_swept", move || {
        let mut planted = planted.lock().unwrap();
        let mut victim = std::process::Command::new("sleep")
            .arg("1000")
            .spawn()
            .unwrap();
        for parent in hierarchies() {
            let group = parent
                .join("gavel")
                .join(format!("{}-planted", std::process::id()));
            std::fs::create_dir_all(group.join("s0-1")).unwrap();
            std::fs::write(group.join("s0-1/cgroup.procs"), victim.id().to_string()).unwrap();
            planted.push(group);
        }
        std::thread::spawn(move || victim.wait());
    });
    fixture.run_case(|_| async move {
        let groups = seen.lock().unwrap().clone();
        assert!(
            !groups.is_empty() && groups.iter().all(|group| !group.exists()),
            "{groups:?}"
        );
    });
}

/// Returns the directories in which the backend creates cgroups on this host.
fn hierarchies() -> Vec<PathBuf> {
    let version_1 = Path::new("/sys/fs/cgroup/memory");
    let unified = Path::new("/sys/fs/cgroup");
    if version_1.is_dir() {
        ["memory", "pids", "cpuacct"]
            .iter()
            .map(|name| unified.join(name))
            .collect()
    } else {
        // A service's cgroup is below the root, so it sorts last.
        crate::clean::bases()
            .into_iter()
            .next_back()
            .into_iter()
            .collect()
    }
}
