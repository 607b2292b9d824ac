//! Tests specific to virtual machines: restored machines differ from each other, they die with
//! their parent process, and an unusable snapshot falls back to booting. The conformance suite
//! tests the guarantees common to all backends.
//!
//! These tests need the output of `deploy/microvm/build`, in `GAVEL_MICROVM` or its default
//! directory.

use std::assert_matches;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use sandboxes::microvm::{MicroVmBackend, MicroVmConfig};
use sandboxes::outcome::{Exit, Outcome, RunStopReason};
use sandboxes::root::{Bind, RootPlan, Symlink};
use sandboxes::sandbox::{
    Backend, BackendError, CollectLimits, Content, Executable, Limits, PlacedFile, Run, Sandbox,
    Slot,
};

/// Serialises the tests, because they find processes by user id.
static TURN: Mutex<()> = Mutex::new(());

const SLOT: Slot = Slot { index: 0, cpu: 0 };

/// A test program whose first argument selects its behaviour.
const ACTIONS: &str = r#"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <sys/random.h>
int main(int count, char **args) {
    if (count > 1 && !strcmp(args[1], "sleep")) sleep(60);
    if (count > 2 && !strcmp(args[1], "spin")) for (time_t end = time(0) + atoi(args[2]); time(0) < end;);
    unsigned long random[2];
    getrandom(random, sizeof random, 0);
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    printf("%lx%lx %ld\n", random[0], random[1], (long)now.tv_sec);
    return 0;
}
"#;

fn first_uid() -> u32 {
    200_000 + std::process::id() % 10_000 * 8
}

fn images() -> PathBuf {
    let default = concat!(env!("CARGO_MANIFEST_DIR"), "/../.cache/microvm");
    std::env::var_os("GAVEL_MICROVM").map_or(default.into(), PathBuf::from)
}

fn config() -> MicroVmConfig {
    MicroVmConfig {
        memory_bytes: 128 << 20,
        first_uid: first_uid(),
        ..MicroVmConfig::new(&images(), RootPlan::default())
    }
}

fn action(directory: &Path, args: &[&str]) -> Run {
    let program = directory.join("actions");
    if !program.exists() {
        let source = directory.join("actions.c");
        std::fs::write(&source, ACTIONS).unwrap();
        let compiled = Command::new("cc")
            .args(["-O1", "-static", "-o"])
            .args([&program, &source])
            .status();
        assert!(compiled.unwrap().success());
    }
    let args = std::iter::once(&"actions").chain(args);
    Run {
        executable: Executable::File(Arc::new(File::open(program).unwrap())),
        args: args.map(|text| (*text).to_owned()).collect(),
        env: Vec::new(),
        stdin: None,
        interaction: None,
        limits: Limits {
            cpu: Duration::from_secs(10),
            wall: Duration::from_secs(90),
            memory_bytes: 64 << 20,
            output_bytes: 1 << 20,
            stderr_bytes: 1 << 10,
            processes: 4,
            open_files: 16,
            file_bytes: 1 << 20,
        },
        keep_work: false,
        starts_in_box: false,
        options: Default::default(),
    }
}

async fn run(sandbox: &mut dyn Sandbox, run: Run) -> (Outcome, String) {
    sandbox.start(run).await.unwrap();
    let outcome = sandbox.finish().await.unwrap();
    let text = outcome.stdout.bytes().unwrap();
    (outcome, String::from_utf8(text).unwrap())
}

/// Lists the processes of the emulators' users and this process's launchers.
fn machines() -> BTreeSet<u32> {
    let users = first_uid()..first_uid() + 8;
    processes(|status, parent| {
        let user = field(status, "Uid:").parse().unwrap_or(0);
        users.contains(&user)
            || (parent == std::process::id() && field(status, "Name:") == "gavel-launcher")
    })
}

fn field<'a>(status: &'a str, key: &str) -> &'a str {
    let line = status.lines().find(|line| line.starts_with(key));
    line.and_then(|line| line.split_whitespace().nth(1))
        .unwrap_or_default()
}

fn processes(wanted: impl Fn(&str, u32) -> bool) -> BTreeSet<u32> {
    let entries = std::fs::read_dir("/proc").unwrap().flatten();
    let numbers = entries.filter_map(|entry| entry.file_name().to_string_lossy().parse().ok());
    numbers
        .filter(|pid: &u32| {
            let status = std::fs::read_to_string(format!("/proc/{pid}/status"));
            status.is_ok_and(|status| {
                !status.contains("State:\tZ")
                    && wanted(&status, field(&status, "PPid:").parse().unwrap_or(0))
            })
        })
        .collect()
}

fn gone_within(limit: Duration, look: impl Fn() -> BTreeSet<u32>) -> bool {
    let end = Instant::now() + limit;
    while !look().is_empty() {
        if Instant::now() > end {
            return false;
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    true
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap()
}

fn send_signal(signal: &str, pid: u32) {
    let sent = Command::new("kill")
        .args([signal, &pid.to_string()])
        .status();
    assert!(sent.unwrap().success());
}

fn kill(pid: u32) {
    send_signal("-KILL", pid);
}

/// Lets a program spin for this many seconds of wall time, with time limits of `limit` and a half
/// more. Its machine alternately runs and is paused for these milliseconds.
fn spin_with_pauses(seconds: &str, limit: Duration, [running_ms, paused_ms]: [u64; 2]) -> Outcome {
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let directory = tempfile::tempdir().unwrap();
    let backend = MicroVmBackend::new(&config()).unwrap();
    runtime().block_on(async {
        let mut sandbox = backend.prepare(SLOT).await.unwrap();
        run(&mut *sandbox, action(directory.path(), &[])).await;
        let mut spin = action(directory.path(), &["spin", seconds]);
        (spin.limits.cpu, spin.limits.wall) = (limit, limit * 3 / 2);
        sandbox.start(spin).await.unwrap();
        let outcome = loop {
            let running = Duration::from_millis(running_ms);
            if let Ok(outcome) = tokio::time::timeout(running, sandbox.finish()).await {
                break outcome.unwrap();
            }
            let paused = machines();
            paused.iter().for_each(|&pid| send_signal("-STOP", pid));
            tokio::time::sleep(Duration::from_millis(paused_ms)).await;
            paused.iter().for_each(|&pid| send_signal("-CONT", pid));
        };
        sandbox.destroy().await.unwrap();
        outcome
    })
}

#[test]
fn a_pause_of_a_machine_is_not_cpu_time() {
    for limit in [30, 5] {
        let outcome = spin_with_pauses("6", Duration::from_secs(limit), [2000, 8000]);
        assert_eq!(
            (outcome.exit, outcome.stop),
            (Exit::Code(0), None),
            "{outcome:?}"
        );
        assert!(outcome.cpu < Duration::from_secs(5), "{outcome:?}");
        assert!(outcome.withheld > Duration::from_secs(4), "{outcome:?}");
    }
}

/// The machine gets three fifths of its CPU, and then a fifth.
#[test]
fn a_starved_machine_gives_a_program_its_whole_cpu_limit() {
    let limit = Duration::from_secs(3);
    for turns in [[300, 200], [100, 400]] {
        let outcome = spin_with_pauses("600", limit, turns);
        assert_eq!(outcome.stop, Some(RunStopReason::CpuLimit), "{outcome:?}");
        assert!((limit..limit * 3 / 2).contains(&outcome.cpu), "{outcome:?}");
        assert!(outcome.wall > limit * 4 / 3, "{outcome:?}");
    }
}

/// Two machines restored from one snapshot have different random numbers and the correct time.
#[test]
fn restored_machines_have_fresh_randomness_and_the_right_time() {
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let directory = tempfile::tempdir().unwrap();
    let backend = MicroVmBackend::new(&config()).unwrap();
    assert!(
        backend.uses_snapshots(),
        "machines are continued, not booted"
    );
    let mut seen = BTreeSet::new();
    runtime().block_on(async {
        for _ in 0..2 {
            let mut sandbox = backend.prepare(SLOT).await.unwrap();
            let (outcome, text) = run(&mut *sandbox, action(directory.path(), &[])).await;
            assert_eq!(outcome.exit, Exit::Code(0));
            let (random, time) = text.trim().split_once(' ').unwrap();
            seen.insert(random.to_owned());
            let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
            let apart = now.unwrap().as_secs().abs_diff(time.parse().unwrap());
            assert!(apart < 30, "{apart} s apart");
            sandbox.destroy().await.unwrap();
        }
    });
    assert_eq!(seen.len(), 2, "{seen:?}");
    drop(backend);
    assert_eq!(machines(), BTreeSet::new());
}

/// Time limits are scaled by a measured factor under emulation, but not with KVM.
#[test]
fn the_time_factor_is_measured_and_remembered() {
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let first = MicroVmBackend::new(&config()).unwrap();
    let emulated = first.accelerator().0 == sandboxes::microvm::Accelerator::Tcg;
    assert_eq!(
        first.time_factor() > 1.0,
        emulated,
        "{}",
        first.time_factor()
    );
    let begin = Instant::now();
    let second = MicroVmBackend::new(&config()).unwrap();
    assert!(
        begin.elapsed() < Duration::from_secs(5),
        "nothing is found out twice"
    );
    assert_eq!(
        first.time_factor().to_bits(),
        second.time_factor().to_bits()
    );
}

/// Kills a machine's launcher or its emulator while a program sleeps in it. Returns the result of
/// the run, and how long after the kill it came.
async fn kill_during_run(
    backend: &MicroVmBackend,
    directory: &Path,
    kills_launcher: bool,
) -> (Result<Outcome, BackendError>, Duration) {
    let mut sandbox = backend.prepare(SLOT).await.unwrap();
    run(&mut *sandbox, action(directory, &[])).await;
    sandbox.start(action(directory, &["sleep"])).await.unwrap();
    let mut processes = machines().into_iter();
    let victim = processes
        .find(|pid| is_launcher(*pid) == kills_launcher)
        .unwrap();
    let killer = std::thread::spawn(move || {
        std::thread::sleep(Duration::from_millis(200));
        kill(victim);
        Instant::now()
    });
    let result = sandbox.finish().await;
    let took = killer.join().unwrap().elapsed();
    let _ = sandbox.destroy().await;
    (result, took)
}

fn lost_when_killed(kills_launcher: bool) {
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let directory = tempfile::tempdir().unwrap();
    let backend = MicroVmBackend::new(&config()).unwrap();
    runtime().block_on(async {
        let (result, _) = kill_during_run(&backend, directory.path(), kills_launcher).await;
        assert_matches!(result, Err(BackendError::Lost(_)));
        assert_eq!(machines(), BTreeSet::new());
        // The next sandbox is not affected.
        let mut sandbox = backend.prepare(SLOT).await.unwrap();
        let (outcome, _) = run(&mut *sandbox, action(directory.path(), &[])).await;
        assert_eq!(outcome.exit, Exit::Code(0));
        sandbox.destroy().await.unwrap();
    });
    drop(backend);
    assert_eq!(machines(), BTreeSet::new());
}

fn is_launcher(pid: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    field(&status, "Name:") == "gavel-launcher"
}

#[test]
fn killing_a_machine_fails_its_run() {
    lost_when_killed(false);
}

#[test]
fn killing_the_launcher_kills_its_machine() {
    lost_when_killed(true);
}

#[test]
fn killed_machines_are_noticed_promptly() {
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let directory = tempfile::tempdir().unwrap();
    let backend = MicroVmBackend::new(&config()).unwrap();
    runtime().block_on(async {
        for kills_launcher in [false, true] {
            let (_, took) = kill_during_run(&backend, directory.path(), kills_launcher).await;
            assert!(took < Duration::from_secs(3), "{took:?}");
        }
    });
}

/// The child process of the next test. It prints its machine's pids and waits to be killed.
fn be_a_judgehost() -> ! {
    let backend = MicroVmBackend::new(&config()).unwrap();
    let _sandbox = runtime().block_on(backend.prepare(SLOT)).unwrap();
    let pids: Vec<String> = machines().iter().map(u32::to_string).collect();
    let mut out = std::io::stdout();
    writeln!(out, "\nmachines {}", pids.join(" ")).unwrap();
    out.flush().unwrap();
    loop {
        std::thread::sleep(Duration::from_secs(60));
    }
}

#[test]
fn machines_die_with_the_judgehost() {
    const CHILD: &str = "GAVEL_TEST_JUDGEHOST";
    if std::env::var_os(CHILD).is_some() {
        be_a_judgehost();
    }
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let mut child = Command::new(std::env::current_exe().unwrap())
        .args([
            "--exact",
            "microvm::machines_die_with_the_judgehost",
            "--nocapture",
        ])
        .env(CHILD, "1")
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let lines = std::io::BufRead::lines(std::io::BufReader::new(child.stdout.take().unwrap()));
    let line = lines
        .map_while(Result::ok)
        .find(|line| line.starts_with("machines "))
        .unwrap();
    let pids: BTreeSet<u32> = line
        .split(' ')
        .skip(1)
        .map(|pid| pid.parse().unwrap())
        .collect();
    assert_eq!(pids.len(), 2, "a launcher and a machine: {line}");
    child.kill().unwrap();
    assert_eq!(child.wait().unwrap().signal(), Some(9));
    let alive = || {
        let lives = |pid: &u32| processes(|_, _| true).contains(pid);
        pids.iter().copied().filter(lives).collect()
    };
    assert!(gone_within(Duration::from_secs(5), alive), "{:?}", alive());
}

/// Returns the parts of the root image that programs see, with the usual symbolic links.
fn root() -> RootPlan {
    let shown = ["/usr/bin", "/usr/include", "/usr/lib", "/usr/lib64"].map(|path| Bind {
        host: path.into(),
        inside: path.into(),
        is_directory: true,
    });
    let links = [
        ("/bin", "usr/bin"),
        ("/lib", "usr/lib"),
        ("/lib64", "usr/lib64"),
    ];
    RootPlan {
        binds: shown.to_vec(),
        symlinks: links
            .map(|(inside, target)| Symlink {
                inside: inside.into(),
                target: target.into(),
            })
            .to_vec(),
        ..RootPlan::default()
    }
}

/// A compiler from the root image compiles a placed source, and the result runs.
#[test]
fn gcc_from_the_root_image_builds_a_runnable_program() {
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let directory = tempfile::tempdir().unwrap();
    let config = MicroVmConfig {
        root: root(),
        memory_bytes: 512 << 20,
        ..config()
    };
    let backend = MicroVmBackend::new(&config).unwrap();
    runtime().block_on(async {
        let mut sandbox = backend.prepare(SLOT).await.unwrap();
        let source = PlacedFile {
            path: "hello.c".to_owned(),
            content: Content::Bytes(
                b"#include <stdio.h>\nint main() { puts(\"hello\"); }\n".to_vec(),
            ),
            executable: false,
        };
        sandbox.place(vec![source]).await.unwrap();
        let mut compile = action(directory.path(), &[]);
        compile.executable = Executable::Path("/usr/bin/gcc".into());
        compile.args = ["gcc", "-o", "hello", "/box/hello.c"]
            .map(str::to_owned)
            .to_vec();
        compile.env = vec!["PATH=/usr/bin".to_owned()];
        compile.limits.memory_bytes = 256 << 20;
        compile.limits.processes = 32;
        compile.limits.open_files = 64;
        compile.limits.cpu = Duration::from_secs(60);
        compile.keep_work = true;
        let (outcome, _) = run(&mut *sandbox, compile).await;
        let output = String::from_utf8_lossy(&outcome.stderr).into_owned();
        assert_eq!(outcome.exit, Exit::Code(0), "{output}");
        let limits = CollectLimits {
            files: 1,
            total_bytes: 1 << 20,
        };
        let made = sandbox.collect("/tmp", limits).await.unwrap().remove(0);
        assert!(made.path == "hello" && made.executable, "{made:?}");
        let mut hello = action(directory.path(), &[]);
        hello.executable = Executable::File(Arc::new(made.file));
        let (outcome, text) = run(&mut *sandbox, hello).await;
        assert_eq!((outcome.exit, text.as_str()), (Exit::Code(0), "hello\n"));
        sandbox.destroy().await.unwrap();
    });
    drop(backend);
    assert_eq!(machines(), BTreeSet::new());
}

/// Corrupts the device state in a cached snapshot and updates its hash to match.
fn spoil(machine: &Path) {
    let mut bytes = std::fs::read(machine).unwrap();
    let end = bytes.len() - blake3::OUT_LEN;
    bytes[end - 100_000..end - 50_000].fill(0xff);
    let hash = blake3::hash(&bytes[..end]);
    bytes[end..].copy_from_slice(hash.as_bytes());
    std::fs::write(machine, bytes).unwrap();
}

/// If a snapshot cannot be restored, a machine is booted instead.
#[test]
fn failed_snapshot_restore_falls_back_to_booting() {
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    let directory = tempfile::tempdir().unwrap();
    let cache = directory.path().join("cache");
    let config = MicroVmConfig {
        cache: cache.clone(),
        time_factor: Some(8.0),
        ..config()
    };
    drop(MicroVmBackend::new(&config).unwrap());
    let kept = std::fs::read_dir(&cache).unwrap().flatten();
    let mut machines_kept: Vec<_> = kept
        .filter(|entry| entry.file_name().to_string_lossy().starts_with("machine-"))
        .collect();
    assert_eq!(machines_kept.len(), 1);
    spoil(&machines_kept.remove(0).path());
    let backend = MicroVmBackend::new(&config).unwrap();
    runtime().block_on(async {
        let mut sandbox = backend.prepare(SLOT).await.unwrap();
        let (outcome, _) = run(&mut *sandbox, action(directory.path(), &[])).await;
        assert_eq!(outcome.exit, Exit::Code(0));
        sandbox.destroy().await.unwrap();
    });
    drop(backend);
    assert_eq!(machines(), BTreeSet::new());
}
