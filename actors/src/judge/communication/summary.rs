//! Combines the outcomes of a submission's processes into one measurement, and into evidence for
//! the jury.

use std::time::Duration;

use judging::judgements::Attachment;
use judging::packages::Communication;
use judging::rules::SignalName;
use sandboxes::outcome::{CapturedOutput, Exit, Outcome, RunStopReason};

use super::exchange::{BROKEN_PIPE, Exchanged, Interruption};
use super::member::succeeded;

/// How much is kept of the standard output of each process.
const STDOUT_BYTES: u64 = 4 << 10;

pub(super) fn was_interrupted(outcome: &Outcome) -> bool {
    outcome.stop == Some(RunStopReason::Cancelled)
}

/// Returns the failed process that most likely made the others fail: one that exceeded a limit, or
/// else the first to end other than by a broken pipe.
fn culprit(processes: &[Outcome]) -> Option<&Outcome> {
    let failed = |it: &&Outcome| !succeeded(it) && !was_interrupted(it);
    processes.iter().filter(failed).min_by_key(|it| {
        let is_within_limits = it.stop.is_none() && it.oom_kills == 0;
        (is_within_limits, it.exit == BROKEN_PIPE, it.ended_at)
    })
}

/// Describes all processes as if they had been one run.
pub(super) fn combined(exchanged: &Exchanged, settings: Communication) -> Outcome {
    let all = &exchanged.processes;
    let culprit = culprit(all);
    let times = all.iter().map(|it| it.cpu);
    let stdout = joined(all, |it| {
        it.stdout.read_prefix(STDOUT_BYTES).unwrap_or_default()
    });
    let stderr = joined(all, |it| it.stderr.clone());
    let discarded = |it: &Outcome| it.stderr_len.saturating_sub(it.stderr.len() as u64);
    Outcome {
        exit: culprit.map_or(Exit::Code(0), |it| it.exit),
        stop: match exchanged.interruption {
            Some(Interruption::Limit(stop)) => Some(stop),
            _ => culprit.and_then(|it| it.stop),
        },
        cpu: match settings.time_per_process {
            true => times.max().unwrap_or_default(),
            false => times.sum(),
        },
        wall: all.iter().map(|it| it.wall).max().unwrap_or_default(),
        memory_bytes: all.iter().map(|it| it.memory_bytes).max().unwrap_or(0),
        oom_kills: all.iter().map(|it| it.oom_kills).sum(),
        left_over_processes: all.iter().map(|it| it.left_over_processes).sum(),
        withheld: exchanged.withheld,
        may_be_starved: false,
        stolen: all.iter().map(|it| it.stolen).sum(),
        forked: false,
        not_forked: None,
        ended_at: Duration::ZERO,
        stdout: CapturedOutput::of_bytes(stdout),
        piped_bytes: 0,
        stderr_len: stderr.len() as u64 + all.iter().map(discarded).sum::<u64>(),
        stderr,
        markers_found: all.iter().fold(0, |found, it| found | it.markers_found),
    }
}

/// Joins what the processes wrote, under a heading each if there are several.
fn joined(processes: &[Outcome], written: impl Fn(&Outcome) -> Vec<u8>) -> Vec<u8> {
    let mut all = Vec::new();
    for (index, text) in processes.iter().map(written).enumerate() {
        if processes.len() > 1 && !text.is_empty() {
            all.extend(all.last().is_some_and(|it| *it != b'\n').then_some(b'\n'));
            all.extend(format!("--- process {index}\n").into_bytes());
        }
        all.extend(text);
    }
    all
}

/// The measurements of every program, a line each.
pub(super) fn counters(exchanged: &Exchanged) -> Attachment {
    let processes = exchanged.processes.iter().enumerate();
    let processes = processes.map(|(index, it)| line(&format!("process {index}"), it));
    let manager = exchanged.manager.iter().map(|it| line("manager", it));
    Attachment {
        name: "processes.txt".to_owned(),
        content: String::from_iter(processes.chain(manager)).into_bytes(),
    }
}

fn line(name: &str, outcome: &Outcome) -> String {
    let ending = match (outcome.stop, outcome.exit) {
        (Some(RunStopReason::Cancelled), _) => "stopped with the other programs".to_owned(),
        (Some(RunStopReason::OutputLimit), _) => "exceeded the output limit".to_owned(),
        (Some(_), _) => "exceeded the time limit".to_owned(),
        _ if outcome.oom_kills > 0 => "exceeded the memory limit".to_owned(),
        (None, Exit::Code(code)) => format!("exit code {code}"),
        (None, Exit::Signal(signal)) => format!("killed by {}", SignalName(signal)),
    };
    format!(
        "{name}: {} ms of CPU time, {} ms in all, {} KiB of memory, {ending}\n",
        outcome.cpu.as_millis(),
        outcome.wall.as_millis(),
        outcome.memory_bytes >> 10,
    )
}
