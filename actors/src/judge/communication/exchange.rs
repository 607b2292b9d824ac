//! Runs a manager and the processes of a submission until all have ended. It enforces the limits
//! that no single sandbox can: the total CPU time, the wall time and deadlocks.
//!
//! **Invariant**: no program waits in `open` for a partner that has ended.

use std::io;
use std::time::Duration;

use futures_util::future::select_all;
use judging::packages::{Communication, ProcessIo};
use sandboxes::interaction::InteractionClock;
use sandboxes::outcome::{Exit, Outcome, RunStopReason, max_time_lost_to_host};
use sandboxes::sandbox::{BackendError, Limits, Sandbox};

use super::links::Link;
use super::member::{Member, Party, failed_to, succeeded};

/// How a program ends that writes to a FIFO without a reader.
pub(super) const BROKEN_PIPE: Exit = Exit::Signal(13);

/// How often the programs are checked, and how often while one waits for its start.
const TICK: Duration = Duration::from_millis(20);
const STARTING_TICK: Duration = Duration::from_millis(1);
/// If all programs have slept this long, they are deadlocked.
const DEADLOCK: Duration = Duration::from_secs(1);
/// How long the manager may sleep after the last process has ended.
const HUNG: Duration = Duration::from_secs(2);
/// How long the programs may compute or sleep once the testcase is known to have failed.
const GRACE: Duration = Duration::from_millis(300);
/// The CPU time of the manager, unless the time limit calls for more. CMS allows the same.
const MANAGER_CPU: Duration = Duration::from_secs(10);
/// Less CPU time than this does not show that a process is active.
const NOTICEABLE_CPU: Duration = Duration::from_millis(1);

/// How an exchange is run.
#[derive(Clone, Copy)]
pub(in crate::judge) struct Rules {
    pub(super) settings: Communication,
    /// The CPU time of all processes together.
    cpu: Duration,
    /// Their wall time, without the CPU time of the manager, which shares the processor.
    wall: Duration,
    /// Whether the manager prints a score, as opposed to an output for a checker.
    pub(super) prints_score: bool,
    /// Whether the FIFOs stay open when a program closes them or ends.
    pub(super) keeps_open: bool,
}

impl Rules {
    /// Returns the rules for processes that have these limits.
    pub(in crate::judge) fn new(settings: Communication, limits: &Limits) -> Self {
        let shares = match settings.time_per_process {
            true => settings.processes,
            false => 1,
        };
        Self {
            settings,
            cpu: limits.cpu * shares,
            wall: limits.wall * shares + DEADLOCK,
            prints_score: false,
            keeps_open: false,
        }
    }
}

/// Why the remaining programs were stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Interruption {
    /// The processes exceeded a limit together, or were deadlocked.
    Limit(RunStopReason),
    /// The manager waited for a process that had ended or closed its FIFOs.
    Abandoned,
    /// Another program had already failed or rejected.
    Decided,
}

/// How the programs ended. Those that were interrupted have [`RunStopReason::Cancelled`].
pub(in crate::judge) struct Exchanged {
    pub(in crate::judge) manager: Result<Outcome, BackendError>,
    pub(in crate::judge) processes: Vec<Outcome>,
    pub(super) interruption: Option<Interruption>,
    /// The time that the host withheld from them.
    pub(super) withheld: Duration,
}

impl Exchanged {
    /// Whether the manager ended while a process was still running.
    pub(super) fn manager_ended_first(&self) -> bool {
        let last_end = self.processes.iter().map(|process| process.ended_at).max();
        let manager_end = self.manager.as_ref().map(|manager| manager.ended_at);
        self.manager_ended_by_itself() && manager_end.ok() < last_end
    }

    /// Whether the manager ended without being stopped.
    pub(super) fn manager_ended_by_itself(&self) -> bool {
        let was_abandoned = self.interruption == Some(Interruption::Abandoned);
        let manager = self.manager.as_ref();
        !was_abandoned && manager.is_ok_and(|manager| manager.stop.is_none())
    }
}

/// Connects the programs and runs them. The manager's run has the input as its standard input.
///
/// # Errors
/// [`BackendError::NotExecutable`] if a process could not be executed. After any other error, the
/// sandboxes must not be used again.
pub(in crate::judge) async fn exchange<'a>(
    manager: Party<'a>,
    processes: Vec<Party<'a>>,
    rules: Rules,
) -> Result<Exchanged, BackendError> {
    let running = Running::connect(manager, processes, rules);
    let mut running = running.map_err(failed_to("create FIFOs"))?;
    running.manager.start().await?;
    while !running.members().all(Member::has_ended) {
        running.check().await?;
        running.wait().await?;
    }
    // A process that takes away the manager's access to a FIFO has hung up too.
    let changed = running.links.iter().any(Link::was_changed);
    let abandoned = changed.then_some(Interruption::Abandoned);
    let processes = running.processes.into_iter().map(Member::into_outcome);
    let withheld = running.clock.time_lost_to_host();
    crate::withheld::record(withheld, withheld + running.elapsed);
    Ok(Exchanged {
        withheld,
        manager: running.manager.into_outcome(),
        processes: processes.collect::<Result<_, _>>()?,
        interruption: abandoned.or(running.interruption),
    })
}

/// Returns the number on the first line of a manager's output.
pub(super) fn printed_score(manager: &Outcome) -> Option<f64> {
    let printed = manager.stdout.read_prefix(1 << 10).ok()?;
    let printed = String::from_utf8_lossy(&printed);
    let score: f64 = printed.lines().next()?.trim().parse().ok()?;
    score.is_finite().then_some(score)
}

struct Running<'a> {
    manager: Member<'a>,
    processes: Vec<Member<'a>>,
    links: Vec<Link>,
    rules: Rules,
    clock: InteractionClock,
    /// The wall time limit of the manager.
    manager_wall: Duration,
    elapsed: Duration,
    /// When the processes were last active, and their CPU time then.
    active: (Duration, Duration),
    /// The CPU time of all programs when the testcase was first known to have failed.
    decided_at: Option<Duration>,
    interruption: Option<Interruption>,
}

impl<'a> Running<'a> {
    fn connect(mut manager: Party<'a>, parties: Vec<Party<'a>>, rules: Rules) -> io::Result<Self> {
        let limits = &mut manager.run.limits;
        let scaled = (rules.cpu + Duration::from_secs(1)) * rules.settings.processes;
        limits.cpu = limits.cpu.min(MANAGER_CPU.max(scaled));
        let manager_wall = limits.wall + rules.wall + HUNG;
        // `check` enforces the real limits. This one is a fallback.
        limits.wall = manager_wall + max_time_lost_to_host(rules.wall);
        let mut links = Vec::new();
        let mut processes = Vec::new();
        for (index, mut party) in parties.into_iter().enumerate() {
            party.run.stdin = None;
            party.run.options.private_futexes = rules.settings.processes > 1;
            party.run.limits.wall = limits.wall;
            let mut link = Link::new()?;
            if rules.keeps_open {
                link.keep_open()?;
            }
            let mut process = match rules.settings.io {
                ProcessIo::Stdio => Member::with_streams(party, link.streams()?),
                ProcessIo::Fifos => {
                    Member::with_paths(party, &[&link.to_process, &link.to_manager])?
                }
            };
            if rules.settings.index_argument {
                process.add_argument(index.to_string());
            }
            links.push(link);
            processes.push(process);
        }
        let fifos = Vec::from_iter(links.iter().flat_map(|it| [&it.to_manager, &it.to_process]));
        Ok(Self {
            manager: Member::with_paths(manager, &fifos)?,
            processes,
            links,
            rules,
            clock: InteractionClock::new(rules.wall),
            manager_wall,
            elapsed: Duration::ZERO,
            active: (Duration::ZERO, Duration::ZERO),
            decided_at: None,
            interruption: None,
        })
    }

    fn members(&self) -> impl Iterator<Item = &Member<'a>> {
        self.processes.iter().chain([&self.manager])
    }

    /// Waits until a program has ended or the next check is due.
    async fn wait(&mut self) -> Result<(), BackendError> {
        let is_starting = self.members().any(Member::is_waiting);
        let tick = if is_starting { STARTING_TICK } else { TICK };
        let members = self.processes.iter_mut().chain([&mut self.manager]);
        // It is not empty: a process waits for its start only while the manager runs.
        let mut running = Vec::from_iter(members.filter(|it| it.is_running()));
        let first = select_all(running.iter_mut().map(|it| it.sandbox.finish()));
        let ended = tokio::time::timeout(tick, first)
            .await
            .map(|(outcome, index, _)| (outcome, index));
        match ended {
            Ok((outcome, index)) => running[index].end(outcome),
            Err(_) => Ok(()),
        }
    }

    /// Starts, releases and stops programs as needed.
    async fn check(&mut self) -> Result<(), BackendError> {
        if self.interruption.is_some() {
            return Ok(());
        }
        self.measure()?;
        if self.elapsed >= self.manager_wall {
            self.manager.time_out().await?;
        }
        let manager_ended = self.manager.has_ended();
        for (process, link) in self.processes.iter_mut().zip(&mut self.links) {
            if manager_ended && self.decided_at.is_none() {
                link.stop_keeping_open();
            }
            if manager_ended || process.is_ready()? {
                process.start().await?;
            }
            if manager_ended != process.has_ended() {
                link.release();
            }
        }
        self.interruption = self.reason_to_stop();
        if self.interruption.is_some() {
            // Otherwise the end of one program could make the next one fail before it is stopped.
            for link in &mut self.links {
                let _ = link.keep_open();
            }
            for member in self.processes.iter_mut().chain([&mut self.manager]) {
                member.stop().await?;
            }
        }
        Ok(())
    }

    fn measure(&mut self) -> Result<(), BackendError> {
        let members = self.processes.iter().chain([&self.manager]);
        let meters = members.filter(|it| !it.is_waiting()).map(|it| &*it.meter);
        self.elapsed += self.clock.poll_elapsed(meters)?.unwrap_or_default();
        let cpu = self.cpu_of_processes();
        if cpu >= self.active.1 + NOTICEABLE_CPU && !self.manager.has_ended() {
            self.active = (self.elapsed, cpu);
        }
        if self.decided_at.is_none() && self.has_failed() {
            self.decided_at = Some(cpu + self.manager.cpu());
        }
        Ok(())
    }

    fn cpu_of_processes(&self) -> Duration {
        self.processes.iter().map(Member::cpu).sum()
    }

    /// Whether the testcase can no longer earn anything.
    fn has_failed(&self) -> bool {
        let Rules {
            settings,
            prints_score,
            ..
        } = self.rules;
        let may_accept = |it: &Outcome| {
            (succeeded(it) || settings.manager_may_fail)
                && (!prints_score || printed_score(it).is_some_and(|score| score > 0.0))
        };
        // A broken pipe may be the effect of a rejection that the manager is about to print.
        let is_harmless = |it: &Outcome| succeeded(it) || it.exit == BROKEN_PIPE;
        let mut ended = self.processes.iter().filter(|it| it.has_ended());
        ended.any(|it| !it.outcome().is_some_and(is_harmless))
            || self.manager.has_ended() && !self.manager.outcome().is_some_and(may_accept)
    }

    fn reason_to_stop(&self) -> Option<Interruption> {
        let limit = |stop| Some(Interruption::Limit(stop));
        let cpu = self.cpu_of_processes();
        let waited = self.elapsed.saturating_sub(self.manager.cpu());
        let asleep = self.members().map(Member::asleep).min().unwrap_or_default();
        let manager_stop = self.manager.outcome().and_then(|it| it.stop);
        if manager_stop == Some(RunStopReason::CpuLimit) && self.elapsed - self.active.0 < GRACE {
            // The processes kept the manager busy until its time ran out.
            return limit(RunStopReason::Idle);
        }
        if let Some(then) = self.decided_at {
            // A manager that cannot notice the failure may still be working towards a rejection.
            let may_reject = self.rules.keeps_open && self.manager.is_running();
            let computed = match may_reject && cpu < self.rules.cpu {
                true => Duration::ZERO,
                false => (cpu + self.manager.cpu()).saturating_sub(then),
            };
            let is_over = computed.max(asleep) >= GRACE || waited >= self.rules.wall + GRACE;
            return is_over.then_some(Interruption::Decided);
        }
        if cpu >= self.rules.cpu {
            return limit(RunStopReason::CpuLimit);
        }
        if self.rules.keeps_open && self.manager.is_running() && asleep >= GRACE {
            return Some(Interruption::Abandoned);
        }
        if self.processes.iter().all(Member::has_ended) {
            return (asleep >= HUNG).then_some(Interruption::Abandoned);
        }
        if asleep >= DEADLOCK && waited >= self.rules.cpu {
            return limit(RunStopReason::Idle);
        }
        (waited >= self.rules.wall).then_some(Interruption::Limit(RunStopReason::WallLimit))
    }
}
