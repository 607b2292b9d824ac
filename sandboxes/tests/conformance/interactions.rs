//! Tests of two programs connected by pipes, each in its own sandbox on the same slot.

use std::sync::Arc;
use std::time::{Duration, Instant};

use sandboxes::interaction::{Interaction, LiveRunStatus, Pipe};
use sandboxes::outcome::{Exit, Outcome, RunStopReason};
use sandboxes::sandbox::Run;

use crate::fixture::{TestBackend, interactive_run, within_ms};

/// The two runs of an interaction and their meters.
struct Pair {
    first: Run,
    second: Run,
    meters: [Arc<LiveRunStatus>; 2],
}

fn pair(first: &[&str], second: &[&str]) -> Pair {
    let there = Pipe::new().unwrap();
    let back = Pipe::new().unwrap();
    let meters = [
        Arc::new(LiveRunStatus::default()),
        Arc::new(LiveRunStatus::default()),
    ];
    let half = |args: &[&str], input: &Pipe, output: &Pipe, meter: &Arc<LiveRunStatus>| Run {
        stdin: Some(Arc::clone(&input.reader)),
        interaction: Some(Interaction {
            fifos: Vec::new(),
            stdout: Arc::clone(&output.writer),
            meter: Arc::clone(meter),
        }),
        ..interactive_run(args)
    };
    Pair {
        first: half(first, &back, &there, &meters[0]),
        second: half(second, &there, &back, &meters[1]),
        meters,
    }
}

impl Pair {
    async fn run(self, test_backend: &TestBackend) -> (Outcome, Outcome) {
        let Self { first, second, .. } = self;
        let mut one = test_backend.sandbox().await;
        let mut other = test_backend.sandbox().await;
        one.start(first).await.unwrap();
        other.start(second).await.unwrap();
        let (first, second) = tokio::join!(one.finish(), other.finish());
        one.destroy().await.unwrap();
        other.destroy().await.unwrap();
        (first.unwrap(), second.unwrap())
    }

    /// Runs both programs and asserts that they exit with code 0.
    async fn succeeds(self, test_backend: &TestBackend) -> (Outcome, Outcome) {
        let (first, second) = self.run(test_backend).await;
        for outcome in [&first, &second] {
            assert_eq!(
                (outcome.exit, outcome.stop),
                (Exit::Code(0), None),
                "{first:?} {second:?}"
            );
        }
        (first, second)
    }
}

/// Measurements of one interaction do not affect the next one in the same sandboxes.
pub(crate) async fn concurrent_interactive_runs_do_not_mix(test_backend: Arc<TestBackend>) {
    let mut one = test_backend.sandbox().await;
    let mut other = test_backend.sandbox().await;
    for _ in 0..5 {
        let pair = pair(&["nap-and-ask", "100"], &["answer"]);
        one.start(pair.first).await.unwrap();
        other.start(pair.second).await.unwrap();
        let (first, second) = tokio::join!(one.finish(), other.finish());
        for outcome in [first.unwrap(), second.unwrap()] {
            assert_eq!(
                (outcome.exit, outcome.stop),
                (Exit::Code(0), None),
                "{outcome:?}"
            );
        }
    }
    one.destroy().await.unwrap();
    other.destroy().await.unwrap();
}

/// Each program reads the other's output. They are measured separately, and no output is captured.
pub(crate) async fn two_programs_exchange_data_through_pipes(test_backend: Arc<TestBackend>) {
    let (first, second) = pair(&["ask", "1000"], &["answer"])
        .succeeds(&test_backend)
        .await;
    assert_eq!((first.stdout.len, second.stdout.len), (0, 0));
    // "1\n" to "1000\n", and "2\n" to "2000\n".
    assert_eq!((first.piped_bytes, second.piped_bytes), (3893, 4448));
    assert!(first.cpu > Duration::ZERO && second.cpu > Duration::ZERO);
}

/// The reported order of exits is correct, because the partner sees end of file only after the
/// first exit is recorded.
pub(crate) async fn exit_order_of_two_programs_is_reported(test_backend: Arc<TestBackend>) {
    for _ in 0..20 {
        let (first, second) = pair(&["leave"], &["wait-for-the-end"])
            .succeeds(&test_backend)
            .await;
        assert!(first.ended_at < second.ended_at);
        let (first, second) = pair(&["wait-for-the-end"], &["leave"])
            .succeeds(&test_backend)
            .await;
        assert!(first.ended_at > second.ended_at);
    }
}

/// A leftover child process does not keep the program's pipes open.
pub(crate) async fn pipes_close_with_their_program(test_backend: Arc<TestBackend>) {
    let (first, second) = pair(&["fork-and-leave"], &["wait-for-the-end"])
        .succeeds(&test_backend)
        .await;
    assert_eq!(first.left_over_processes, 1);
    assert!(first.ended_at < second.ended_at);
}

/// If a program closes its output and keeps running, its partner sees end of file.
pub(crate) async fn a_closed_output_is_noticed(test_backend: Arc<TestBackend>) {
    pair(&["close-output-and-hear"], &["answer-at-the-end"])
        .succeeds(&test_backend)
        .await;
}

/// The partner sees that end of file at once.
pub(crate) async fn a_closed_output_is_noticed_promptly(test_backend: Arc<TestBackend>) {
    let (first, second) = pair(&["close-output-and-hear"], &["answer-at-the-end"])
        .run(&test_backend)
        .await;
    assert!(
        first.wall < within_ms(300) && second.wall < within_ms(300),
        "{first:?}"
    );
}

/// If a program closes its input and keeps running, its partner can still write.
pub(crate) async fn writing_to_a_closed_input_does_not_block(test_backend: Arc<TestBackend>) {
    // Sleep long enough for the partner to finish writing, even on a busy machine.
    let nap = (Duration::from_secs(2) + within_ms(600))
        .as_millis()
        .to_string();
    let mut pair = pair(
        &["close-input-and-nap", &nap],
        &["flood-and-hear", "4000000"],
    );
    pair.second.limits.output_bytes = 8 << 20;
    pair.succeeds(&test_backend).await;
}

/// Idle detection does not apply to programs in an interaction.
pub(crate) async fn interactive_programs_are_not_stopped_as_idle(test_backend: Arc<TestBackend>) {
    let mut pair = pair(&["nap-and-tell", "2500"], &["hear-one"]);
    pair.first.limits.cpu = within_ms(200);
    pair.second.limits.cpu = within_ms(200);
    pair.succeeds(&test_backend).await;
}

/// A meter reports since when a program has been sleeping.
pub(crate) async fn meters_report_how_long_a_program_sleeps(test_backend: Arc<TestBackend>) {
    let pair = pair(&["nap-and-tell", "700"], &["hear-one"]);
    let meters = pair.meters.clone();
    let watch = async {
        let began = Instant::now();
        while began.elapsed() < Duration::from_secs(5) {
            tokio::time::sleep(Duration::from_millis(20)).await;
            if meters
                .iter()
                .all(|meter| meter.inactive_time() > Duration::from_millis(300))
            {
                return true;
            }
        }
        false
    };
    let (_, both_slept) = tokio::join!(pair.run(&test_backend), watch);
    assert!(both_slept);
}

/// The output limit applies exactly to a program in an interaction.
pub(crate) async fn interactive_output_floods_are_stopped(test_backend: Arc<TestBackend>) {
    let programs = |bytes: &str| {
        let mut pair = pair(&["flood", bytes], &["swallow"]);
        pair.first.limits.output_bytes = 1_000_000;
        pair
    };
    programs("1000000").succeeds(&test_backend).await;
    let (first, second) = programs("1000001").run(&test_backend).await;
    assert_eq!(first.stop, Some(RunStopReason::OutputLimit));
    assert_eq!(second.exit, Exit::Code(0));
    let (first, _) = programs("2000000000").run(&test_backend).await;
    assert_eq!(
        (first.stop, first.exit),
        (Some(RunStopReason::OutputLimit), Exit::Signal(9)),
        "{first:?}"
    );
}

/// The wall time limit stops a program in an interaction, and its partner then sees end of file.
pub(crate) async fn interactive_programs_have_wall_limits(test_backend: Arc<TestBackend>) {
    let mut pair = pair(&["nap-and-tell", "60000"], &["wait-for-the-end"]);
    pair.first.limits.wall = Duration::from_millis(300);
    let (first, second) = pair.run(&test_backend).await;
    assert_eq!(first.stop, Some(RunStopReason::WallLimit));
    assert_eq!((second.exit, second.stop), (Exit::Code(0), None));
    assert!(first.ended_at < second.ended_at);
}

/// The standard streams can be reopened by name.
pub(crate) async fn pipes_can_be_opened_again(test_backend: Arc<TestBackend>) {
    pair(&["reopen"], &["answer"]).succeeds(&test_backend).await;
    // This also works for a program that starts before its partner.
    let Pair { first, second, .. } = pair(&["reopen"], &["answer"]);
    let mut one = test_backend.sandbox().await;
    let mut other = test_backend.sandbox().await;
    one.start(first).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    other.start(second).await.unwrap();
    let (first, second) = tokio::join!(one.finish(), other.finish());
    for outcome in [first.unwrap(), second.unwrap()] {
        assert_eq!(outcome.exit, Exit::Code(0), "{outcome:?}");
    }
    one.destroy().await.unwrap();
    other.destroy().await.unwrap();
}

/// The two programs can communicate only through their pipes, not through files, sockets, signals
/// or processes.
pub(crate) async fn neighbours_cannot_reach_each_other(test_backend: Arc<TestBackend>) {
    let host = match test_backend.backend.name() {
        // gVisor does not collect in-flight sockets, so the seccomp filter denies `bind`.
        "docker/runsc" => "host-of-the-nameless",
        _ => "host",
    };
    pair(&[host], &["guest"]).succeeds(&test_backend).await;
}
