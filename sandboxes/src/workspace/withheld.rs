//! Measures the time that the host withholds from a workspace.
//!
//! The rule is that of the runner's clock for judged programs: elapsed time without CPU time is
//! withheld only if a thread wanted a CPU and could not have it. A workspace has several CPUs and
//! no worker beside it, so the server takes the samples.

use std::time::{Duration, Instant};

const MIN_INTERVAL: Duration = Duration::from_millis(200);
/// Callers ask every second. After this long without a sample, the server was paused too.
const PAUSE: Duration = Duration::from_secs(3);
/// The unit of `/proc/stat`, in milliseconds.
const TICK_MS: u64 = 10;
/// A shorter wait for a CPU is not reported.
const STARVED_AFTER: Duration = Duration::from_secs(1);

/// The time that the host has withheld from a workspace.
#[derive(Clone, Copy, Debug, Default)]
pub struct TimeLostToHost {
    /// The sum since the first reading.
    pub total: Duration,
    /// How long it has been getting less than a fifth of a CPU although it wants more.
    streak: Duration,
}

impl TimeLostToHost {
    /// Whether the workspace is making almost no progress for lack of CPU time.
    pub fn is_starved(&self) -> bool {
        self.streak >= STARVED_AFTER
    }
}

pub(super) struct Sample {
    at: Instant,
    used: Duration,
    throttled: Duration,
    /// The CPU of a runnable thread, and `/proc/stat`. `None` if all threads are blocked.
    runnable: Option<(u32, String)>,
}

impl Sample {
    /// `threads` has one thread id on each line.
    pub(super) fn take(used: Duration, throttled: Duration, threads: &str) -> Self {
        let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
        // The state is field 3 and the CPU is field 39; see proc_pid_stat(5).
        let cpu = threads.lines().find_map(|id| {
            let stat = read(&format!("/proc/{id}/task/{id}/stat"));
            let (_, after_name) = stat.rsplit_once(") ")?;
            let rest = after_name.strip_prefix("R ")?;
            rest.split(' ').nth(35)?.parse::<u32>().ok()
        });
        Self {
            at: Instant::now(),
            used,
            throttled,
            runnable: cpu.map(|cpu| (cpu, read("/proc/stat"))),
        }
    }

    fn withheld_since(&self, last: &Self) -> Duration {
        let elapsed = self.at - last.at;
        let used = self.used.saturating_sub(last.used);
        let gap = elapsed.saturating_sub(used);
        let throttled = self.throttled.saturating_sub(last.throttled).min(gap);
        match (&last.runnable, &self.runnable) {
            _ if elapsed > PAUSE => gap,
            (None, None) => Duration::ZERO,
            // A quota leaves the CPU idle.
            (Some(_), Some(_)) if used < elapsed / 10 => gap,
            (Some((_, before)), Some((cpu, now))) => {
                let readings = idle_time(now, *cpu).zip(idle_time(before, *cpu));
                let idle = readings.map_or(gap, |(now, before)| now.saturating_sub(before));
                gap.saturating_sub(idle).max(throttled)
            }
            _ => throttled,
        }
    }
}

#[derive(Default)]
pub(super) struct Clock {
    last: Option<Sample>,
    withheld: TimeLostToHost,
}

impl Clock {
    /// Takes a sample unless the last one is recent.
    pub(super) fn read(&mut self, sample: impl FnOnce() -> Sample) -> TimeLostToHost {
        if self
            .last
            .as_ref()
            .is_none_or(|sample| sample.at.elapsed() >= MIN_INTERVAL)
        {
            let now = sample();
            if let Some(last) = &self.last {
                let more = now.withheld_since(last);
                self.withheld.total += more;
                self.withheld.streak = match more > (now.at - last.at) * 4 / 5 {
                    true => self.withheld.streak + more,
                    false => Duration::ZERO,
                };
            }
            self.last = Some(now);
        }
        self.withheld
    }
}

fn idle_time(stat: &str, cpu: u32) -> Option<Duration> {
    let name = format!("cpu{cpu} ");
    let line = stat.lines().find_map(|line| line.strip_prefix(&name))?;
    let ticks: u64 = line.split_whitespace().nth(3)?.parse().ok()?;
    Some(Duration::from_millis(ticks * TICK_MS))
}
