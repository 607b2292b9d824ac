//! What happens when processes of a back end die. Every back end with a shim passes these too.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use sandboxes::outcome::Exit;
use sandboxes::sandbox::WallError;

use crate::stand::{Proof, Stand, deed, one};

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

pub(crate) fn kill(pid: u32) {
    let pid = i32::try_from(pid).unwrap();
    // SAFETY: no pointers; the process is one the back end under test has started.
    let killed = unsafe { libc::kill(pid, libc::SIGKILL) };
    assert_eq!(killed, 0);
}

/// A worker's death is a failure of the sandbox, and the next sandbox works.
async fn a_dead_worker_is_a_wall_error(proof: Arc<Proof>) {
    let mut sandbox = proof.sandbox().await;
    sandbox.start(deed(&["children-spin"])).await.unwrap();
    let shim = children(std::process::id())[0];
    kill(children(shim)[0]);
    let error = sandbox.finish().await.unwrap_err();
    assert!(matches!(error, WallError::Lost(_)), "{error}");
    sandbox.destroy().await.unwrap();
    assert_eq!(
        proof.outcome(deed(&["exit", "6"])).await.exit,
        Exit::Code(6)
    );
}

/// A shim's death is a failure of its sandboxes, and another shim replaces it.
async fn a_dead_shim_is_replaced(proof: Arc<Proof>) {
    let mut sandbox = proof.sandbox().await;
    assert_eq!(
        one(&mut *sandbox, deed(&["exit", "1"])).await.exit,
        Exit::Code(1)
    );
    sandbox.start(deed(&["children-spin"])).await.unwrap();
    kill(children(std::process::id())[0]);
    assert!(matches!(sandbox.finish().await, Err(WallError::Lost(_))));
    assert!(matches!(sandbox.destroy().await, Err(WallError::Lost(_))));
    // Nothing waits for them: the kernel ends worker, init and programs one after the other.
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(10);
    while crate::ending::slot_users() > 0 {
        assert!(
            std::time::Instant::now() < deadline,
            "programs outlive their shim"
        );
        tokio::task::yield_now().await;
    }
    assert_eq!(
        proof.outcome(deed(&["exit", "6"])).await.exit,
        Exit::Code(6)
    );
}

#[test]
fn dead_workers() {
    Stand::native("a_dead_worker_is_a_wall_error").prove(a_dead_worker_is_a_wall_error);
}

#[test]
fn dead_shims() {
    Stand::native("a_dead_shim_is_replaced").prove(a_dead_shim_is_replaced);
}

/// A program that is killed far below its limit, because the host has run out of memory, must not be blamed.
async fn a_host_without_memory_is_a_wall_error(proof: Arc<Proof>) {
    let limit = |bytes: &str| {
        for group in instance() {
            let files = ["memory.limit_in_bytes", "memory.max"].map(|file| group.join(file));
            let file = files.iter().find(|file| file.exists()).unwrap();
            std::fs::write(file, bytes).unwrap();
        }
    };
    let mut sandbox = proof.sandbox().await;
    // Above the program's limit of 256 MiB there is one that is lower.
    limit("67108864");
    sandbox.start(deed(&["touch", "150"])).await.unwrap();
    let error = sandbox.finish().await.unwrap_err();
    assert!(
        matches!(error, WallError::Runner { .. })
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
    proof.succeeds(deed(&["touch", "150"])).await;
}

/// Where each run needs a group of its own, a thousand testcases must not have a thousand groups.
async fn long_submissions_have_few_groups(proof: Arc<Proof>) {
    const MOST: usize = 64;
    let groups = || instance().iter().map(|group| below(group)).sum::<usize>();
    // Afterwards the shim's own groups are there.
    proof.succeeds(deed(&["nothing"])).await;
    let before = groups();
    let mut sandbox = proof.sandbox().await;
    let mut held = Vec::new();
    for _ in 0..MOST + 10 {
        // The output that is held counts against the run's group, so the next run needs another one.
        let mut run = deed(&["print", "2200000"]);
        (run.limits.output_bytes, run.limits.file_bytes) = (4 << 20, 4 << 20);
        held.push(one(&mut *sandbox, run).await.stdout);
    }
    let made = groups() - before;
    assert!((2..=MOST).contains(&made), "{made} groups");
    sandbox.destroy().await.unwrap();
    assert_eq!(groups(), before);
}

/// This process's own groups that count memory.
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

/// How many groups there are below one.
fn below(group: &Path) -> usize {
    let entries = std::fs::read_dir(group).unwrap().flatten();
    let groups = entries
        .map(|entry| entry.path())
        .filter(|path| path.is_dir());
    groups.map(|group| 1 + below(&group)).sum()
}

#[test]
fn hosts_without_memory() {
    Stand::native("a_host_without_memory_is_a_wall_error")
        .prove(a_host_without_memory_is_a_wall_error);
}

#[test]
fn long_submissions() {
    Stand::native("long_submissions_have_few_groups").prove(long_submissions_have_few_groups);
}

/// Rule: what a daemon that was killed left in the control groups goes when the next one starts, processes included.
#[test]
fn dead_instances_are_swept() {
    let planted: Arc<std::sync::Mutex<Vec<PathBuf>>> = Arc::default();
    let seen = Arc::clone(&planted);
    let stand = Stand::native_after("dead_instances_are_swept", move || {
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
    stand.prove(|_| async move {
        let groups = seen.lock().unwrap().clone();
        assert!(
            !groups.is_empty() && groups.iter().all(|group| !group.exists()),
            "{groups:?}"
        );
    });
}

/// Where the back end makes groups on this host.
fn hierarchies() -> Vec<PathBuf> {
    let version_1 = Path::new("/sys/fs/cgroup/memory");
    let unified = Path::new("/sys/fs/cgroup");
    if version_1.is_dir() {
        ["memory", "pids", "cpuacct"]
            .iter()
            .map(|name| unified.join(name))
            .collect()
    } else {
        // That of a service is below the root.
        crate::clean::bases()
            .into_iter()
            .next_back()
            .into_iter()
            .collect()
    }
}
