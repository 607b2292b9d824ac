//! Tests the guarantees that the restricted backend keeps without namespaces. The programs attack
//! only files, processes and sockets that the test has created for their own user.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use rustix::process::{Pid, Signal, geteuid, kill_process, test_kill_process_group};
use sandboxes::interaction::Interaction;
use sandboxes::outcome::{Exit, RunStopReason};
use sandboxes::restricted::{OLDEST_LANDLOCK_ABI, RestrictedBackend, RestrictedConfig};
use sandboxes::sandbox::{CollectLimits, Content, PlacedFile, Policy, Run, Sandbox};

use crate::fixture::{Fixture, TestBackend, action, file, first_uid, one, run, text};
use crate::programs::programs;

fn reach(name: &str, target: impl std::fmt::Display) -> Run {
    Run {
        stdin: Some(file(target.to_string().as_bytes())),
        ..run(&programs().reaches, "reaches", &[name])
    }
}

/// Makes the programs' user the owner, so that permissions protect nothing.
fn give(path: &Path) {
    let user = geteuid().is_root().then(first_uid);
    std::os::unix::fs::chown(path, user, user).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o700)).unwrap();
}

/// Starts a program that waits. Returns its process id, its worker's, and one of its files.
async fn neighbour(sandbox: &mut dyn Sandbox) -> [String; 3] {
    let (reader, writer) = std::io::pipe().unwrap();
    let mut run = reach("neighbour", "-");
    run.limits.wall = Duration::from_secs(100);
    run.interaction = Some(Interaction {
        stdout: Arc::new(File::from(OwnedFd::from(writer))),
        meter: Arc::default(),
        fifos: Vec::new(),
    });
    sandbox.start(run).await.unwrap();
    let line = BufReader::new(reader).lines().next().unwrap().unwrap();
    Vec::from_iter(line.split(' ').map(str::to_owned))
        .try_into()
        .unwrap()
}

async fn other_files_cannot_be_read_or_changed(backend: Arc<TestBackend>) {
    let data = tempfile::tempdir().unwrap();
    let secret = data.path().join("1.ans");
    fs::write(&secret, "42").unwrap();
    give(data.path());
    give(&secret);
    let state = || {
        fs::metadata(&secret)
            .map(|metadata| (metadata.len(), metadata.ctime(), metadata.ctime_nsec()))
            .unwrap()
    };
    let before = state();
    assert_eq!(
        backend.succeeds(reach("secret", secret.display())).await,
        ""
    );
    assert_eq!(state(), before);

    let mut sandbox = backend.sandbox().await;
    let placed = PlacedFile {
        path: "placed".into(),
        content: Content::Bytes(b"x".to_vec()),
        executable: false,
    };
    sandbox.place(vec![placed]).await.unwrap();
    let said = text(
        &one(&mut *sandbox, action(&["say", "/box/placed"]))
            .await
            .stdout,
    );
    let path = said.split('|').nth(1).unwrap();
    give(Path::new(path));
    let outcome = one(&mut *sandbox, reach("readable", path)).await;
    assert_eq!((outcome.exit, &*text(&outcome.stdout)), (Exit::Code(0), ""));
    assert_eq!(fs::read(path).unwrap(), b"x");
    sandbox.destroy().await.unwrap();
}

async fn other_processes_are_out_of_reach(backend: Arc<TestBackend>) {
    let mut sandbox = backend.sandbox().await;
    let [program, _, note] = neighbour(&mut *sandbox).await;
    assert_eq!(backend.succeeds(reach("process", program)).await, "");
    assert_eq!(backend.succeeds(reach("secret", note)).await, "");
    sandbox.cancel().await.unwrap();
    assert_eq!(
        sandbox.finish().await.unwrap().stop,
        Some(RunStopReason::Cancelled)
    );
    sandbox.destroy().await.unwrap();
}

async fn programs_do_not_outlive_their_worker(backend: Arc<TestBackend>) {
    let mut sandbox = backend.sandbox().await;
    let [program, worker, note] = neighbour(&mut *sandbox).await;
    let pid = |text: String| Pid::from_raw(text.parse().unwrap()).unwrap();
    kill_process(pid(worker), Signal::KILL).unwrap();
    sandbox.finish().await.unwrap_err();
    sandbox.destroy().await.unwrap();
    test_kill_process_group(pid(program)).unwrap_err();
    assert!(!Path::new(&note).exists());
}

async fn listeners_are_out_of_reach(backend: Arc<TestBackend>) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("socket");
    let local = UnixDatagram::bind(&path).unwrap();
    local.set_nonblocking(true).unwrap();
    give(directory.path());
    give(&path);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let port = listener.local_addr().unwrap().port();
    let targets = format!("{port} {}", path.display());
    for policy in [Policy::Judging, Policy::Runs] {
        let mut run = reach("sockets", &targets);
        run.options.policy = policy;
        assert_eq!(backend.succeeds(run).await, "");
        local.recv(&mut [0]).unwrap_err();
        listener.accept().unwrap_err();
    }

    // Without the sandbox, the same program reaches both.
    let program = format!("/proc/self/fd/{}", programs().reaches.as_raw_fd());
    let (stdin, mut writer) = std::io::pipe().unwrap();
    writeln!(writer, "{targets}").unwrap();
    let control = Command::new(program).arg("sockets").stdin(stdin).output();
    assert!(control.unwrap().status.success());
    local.recv(&mut [0]).unwrap();
    listener.accept().unwrap();
}

async fn programs_control_their_own_files_and_children(backend: Arc<TestBackend>) {
    let mut sandbox = backend.sandbox().await;
    let outcome = one(
        &mut *sandbox,
        Run {
            keep_work: true,
            ..reach("own", "-")
        },
    )
    .await;
    assert_eq!((outcome.exit, &*text(&outcome.stdout)), (Exit::Code(0), ""));
    let limits = CollectLimits {
        files: 2,
        total_bytes: 1,
    };
    assert_eq!(sandbox.collect("/tmp", limits).await.unwrap().len(), 2);
    sandbox.destroy().await.unwrap();
}

async fn hidden_memory_and_files_are_bounded(backend: Arc<TestBackend>) {
    let hoards = ["heap", "named", "deleted", "mapped", "memfd"].map(|kind| reach("hoard", kind));
    for mut run in hoards
        .into_iter()
        .chain(["many", "deep"].map(|kind| action(&[kind, "100000"])))
    {
        (run.limits.memory_bytes, run.limits.open_files) = (64 << 20, 256);
        let outcome = backend.outcome(run).await;
        assert_eq!((outcome.oom_kills, outcome.stop), (1, None), "{outcome:?}");
    }
}

async fn fork_bombs_are_killed(backend: Arc<TestBackend>) {
    for bomb in ["fork-bomb", "session-bomb"] {
        let outcome = backend.outcome(action(&[bomb])).await;
        assert_eq!(
            (outcome.exit, outcome.stop),
            (Exit::Signal(9), None),
            "{outcome:?}"
        );
    }
}

macro_rules! on_old_and_new_kernels {
    ($($case:ident)+) => {
        mod cases {
            $(#[test] fn $case() {
                for abi in [super::OLDEST_LANDLOCK_ABI, u32::MAX] {
                    super::Fixture::restricted(stringify!($case), abi).run_case(super::$case);
                }
            })+
        }
    };
}

on_old_and_new_kernels! {
    other_files_cannot_be_read_or_changed
    other_processes_are_out_of_reach
    programs_do_not_outlive_their_worker
    listeners_are_out_of_reach
    programs_control_their_own_files_and_children
    hidden_memory_and_files_are_bounded
    fork_bombs_are_killed
}

#[test]
fn an_older_landlock_is_refused() {
    let config = RestrictedConfig {
        max_landlock_abi: OLDEST_LANDLOCK_ABI - 1,
        ..RestrictedConfig::default()
    };
    let error = RestrictedBackend::new(&config).err().unwrap();
    assert!(error.to_string().contains("Linux 5.19"), "{error}");
}
