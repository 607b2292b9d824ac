//! Tests of how programs end, and that all of their processes end with them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use sandboxes::native::UidSource;
use sandboxes::outcome::{Exit, RunStopReason};
use sandboxes::sandbox::BackendError;

use crate::fixture::{TestBackend, action, by_path, one, slot, small_memory, text, within_ms};

/// The exit code is reported in the outcome.
pub(crate) async fn exit_codes_are_reported(test_backend: Arc<TestBackend>) {
    for code in [0, 1, 42, 137, 255] {
        let outcome = test_backend
            .outcome(action(&["exit", &code.to_string()]))
            .await;
        assert_eq!((outcome.exit, outcome.stop), (Exit::Code(code), None));
        assert_eq!(outcome.left_over_processes, 0);
    }
}

/// A signal is reported by its number.
pub(crate) async fn signals_are_reported(test_backend: Arc<TestBackend>) {
    for signal in [6, 8, 9, 11, 13, 15, 25, 31] {
        let outcome = test_backend
            .outcome(action(&["signal", &signal.to_string()]))
            .await;
        assert_eq!((outcome.exit, outcome.stop), (Exit::Signal(signal), None));
    }
}

/// A program that kills itself is not reported as stopped or out of memory.
pub(crate) async fn a_faked_kill_is_only_a_signal(test_backend: Arc<TestBackend>) {
    let outcome = test_backend.outcome(action(&["signal", "9"])).await;
    assert_eq!(
        (outcome.exit, outcome.stop, outcome.oom_kills),
        (Exit::Signal(9), None, 0)
    );
}

/// All processes of a program are dead by the time the outcome is returned.
pub(crate) async fn daemons_are_dead_before_the_outcome(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    let outcome = one(&mut *sandbox, action(&["daemonise"])).await;
    assert_eq!((outcome.exit, outcome.stop), (Exit::Code(0), None));
    assert_eq!(text(&outcome.stdout), "parent done\n");
    assert!(outcome.left_over_processes >= 1, "{outcome:?}");
    assert_eq!(alive_as_slot_user(), 0);
    let next = one(&mut *sandbox, action(&["exit", "0"])).await;
    assert_eq!((next.exit, next.left_over_processes), (Exit::Code(0), 0));
    assert!(next.cpu < within_ms(50), "{next:?}");
    sandbox.destroy().await.unwrap();
}

/// Counts the live processes of the slot's user. Zombies are harmless and are ignored.
fn alive_as_slot_user() -> usize {
    // The runner of a restricted sandbox has that user too.
    count_of_slot_user(|status| {
        !status.starts_with("Name:\tgavel-")
            && !status.contains("State:\tZ")
            && !status.contains("State:\tX")
    })
}

/// Counts the processes of the slot's user, including zombies.
pub(crate) fn slot_users() -> usize {
    count_of_slot_user(|_| true)
}

fn count_of_slot_user(also: impl Fn(&str) -> bool) -> usize {
    let user = format!("Uid:\t{}\t", crate::fixture::first_uid_on_host());
    let statuses = std::fs::read_dir("/proc").unwrap().flatten();
    let statuses =
        statuses.filter_map(|entry| std::fs::read_to_string(entry.path().join("status")).ok());
    statuses
        .filter(|status| status.contains(&user) && is_program(status) && also(status))
        .count()
}

/// Whether a process belongs to a program. If programs share this process's user, they are the
/// processes in a nested PID namespace other than its PID 1.
fn is_program(status: &str) -> bool {
    if !matches!(UidSource::detect(), UidSource::Single { .. }) {
        return true;
    }
    let line = status.lines().find(|line| line.starts_with("NSpid:"));
    let ids: Vec<&str> = line
        .unwrap_or_default()
        .split_whitespace()
        .skip(1)
        .collect();
    ids.len() > 1 && ids.last() != Some(&"1")
}

/// A program that stops itself is killed as idle.
pub(crate) async fn stopped_programs_are_ended(test_backend: Arc<TestBackend>) {
    let mut run = action(&["stop"]);
    run.limits.cpu = Duration::from_millis(500);
    let outcome = test_backend.outcome(run).await;
    assert_eq!(
        (outcome.exit, outcome.stop),
        (Exit::Signal(9), Some(RunStopReason::Idle))
    );
}

/// Programs are stopped with `SIGKILL`, which they cannot ignore.
pub(crate) async fn signals_cannot_be_ignored(test_backend: Arc<TestBackend>) {
    let mut run = action(&["stubborn"]);
    run.limits.cpu = Duration::from_millis(200);
    let outcome = test_backend.outcome(run).await;
    assert_eq!(
        (outcome.exit, outcome.stop),
        (Exit::Signal(9), Some(RunStopReason::CpuLimit))
    );
}

/// A failed `exec` is reported as such, and the sandbox remains usable.
pub(crate) async fn failed_exec_is_reported(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    sandbox.start(by_path("/box/nothing")).await.unwrap();
    let error = sandbox.finish().await.unwrap_err();
    let BackendError::NotExecutable { cause } = &error else {
        panic!("{error}")
    };
    assert_eq!(cause.raw_os_error(), Some(libc::ENOENT));
    let outcome = one(&mut *sandbox, action(&["exit", "7"])).await;
    assert_eq!(outcome.exit, Exit::Code(7));
    sandbox.destroy().await.unwrap();
}

/// Cancelling ends the current and the queued runs, each with an outcome.
pub(crate) async fn runs_can_be_cancelled(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    let is_machine = test_backend.backend.name() == "microvm";
    assert_eq!(sandbox.window() >= 2, !is_machine);
    sandbox.start(action(&["spin"])).await.unwrap();
    sandbox.start(action(&["exit", "0"])).await.unwrap();
    sandbox.cancel().await.unwrap();
    for _ in 0..2 {
        assert_eq!(
            sandbox.finish().await.unwrap().stop,
            Some(RunStopReason::Cancelled)
        );
    }
    let outcome = one(&mut *sandbox, action(&["exit", "3"])).await;
    assert_eq!((outcome.exit, outcome.stop), (Exit::Code(3), None));
    sandbox.destroy().await.unwrap();
}

/// Cancelled runs end at once.
pub(crate) async fn runs_are_cancelled_promptly(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    sandbox.start(action(&["spin"])).await.unwrap();
    sandbox.start(action(&["exit", "0"])).await.unwrap();
    let began = Instant::now();
    sandbox.cancel().await.unwrap();
    for _ in 0..2 {
        sandbox.finish().await.unwrap();
    }
    assert!(began.elapsed() < within_ms(1000), "{:?}", began.elapsed());
    sandbox.destroy().await.unwrap();
}

/// Many runs in one sandbox leak neither memory nor descriptors.
pub(crate) async fn five_hundred_runs_leak_nothing(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    let mut descriptors = 0;
    for number in 0..500 {
        sandbox.start(action(&["print", "2000"])).await.unwrap();
        let outcome = sandbox.finish().await.unwrap();
        assert_eq!(
            (outcome.exit, outcome.stdout.len),
            (Exit::Code(0), 2000),
            "run {number}"
        );
        let small = small_memory(&test_backend, 3 << 20);
        assert!(outcome.memory_bytes < small, "run {number}: {outcome:?}");
        let now = std::fs::read_dir("/proc/self/fd").unwrap().count();
        if number == 10 {
            descriptors = now;
        }
        assert!(
            number < 10 || now == descriptors,
            "run {number}: {now} descriptors, {descriptors} before"
        );
    }
    sandbox.destroy().await.unwrap();
}

/// Slots do not affect each other.
pub(crate) async fn slots_do_not_disturb_each_other(test_backend: Arc<TestBackend>) {
    let mut one_slot = test_backend.backend.prepare(slot(0)).await.unwrap();
    let mut other = test_backend.backend.prepare(slot(1)).await.unwrap();
    let mut spinner = action(&["touch", "1000"]);
    spinner.limits.memory_bytes = 16 << 20;
    one_slot.start(spinner).await.unwrap();
    other.start(action(&["burn", "100"])).await.unwrap();
    let fine = other.finish().await.unwrap();
    assert_eq!((fine.exit, fine.oom_kills), (Exit::Code(0), 0));
    let bomb = one_slot.finish().await.unwrap();
    assert!(bomb.oom_kills > 0, "{bomb:?}");
    one_slot.destroy().await.unwrap();
    let again = one(&mut *other, action(&["exit", "5"])).await;
    assert_eq!(again.exit, Exit::Code(5));
    other.destroy().await.unwrap();
}

/// Dropping a sandbox destroys it, even during a run.
pub(crate) async fn dropping_a_sandbox_destroys_it(test_backend: Arc<TestBackend>) {
    let mut sandbox = test_backend.sandbox().await;
    sandbox.start(action(&["children-spin"])).await.unwrap();
    // The same shim creates the next sandbox, and may notice the drop before or after that.
    drop(sandbox);
    let outcome = test_backend.outcome(action(&["exit", "1"])).await;
    assert_eq!(outcome.exit, Exit::Code(1));
}
