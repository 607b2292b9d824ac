//! Monitors a run: waits for the program to exit, checks its counters and stops it if it exceeds a
//! limit.

use std::io::ErrorKind;
use std::os::fd::AsRawFd;
use std::time::Duration;

use runner::protocol::{Policy, Reply, RunRequest, RunStatus, StopReason, max_time_lost_to_host};

use crate::ended_run::ProgramExit;
use crate::faults::{Step, StepContext, broken, starved};
use crate::interaction::{self, Interaction};
use crate::jail::Jail;
use crate::judged_output::JudgedOutput;
use crate::look::LimitWatch;
use crate::outputs::OutputFile;
use crate::withheld::RunClock;
use crate::worker::Worker;
use crate::{runnable, sys};

/// For this long, the worker waits only for the program to exit. Most runs are short, and handling
/// a request for a later run would take CPU time from this one.
const EXIT_ONLY_WAIT_NS: u64 = 5_000_000;
/// How long the results of earlier runs may stay buffered.
const HOLD_NS: u64 = 1_000_000;
/// The minimum interval between checks of the counters.
const MIN_CHECK_INTERVAL_NS: u64 = 1_000_000;
/// The interval between kill attempts if a run does not end immediately.
const REPEAT_KILL_NS: u64 = 20_000_000;
/// The host is told whenever it has withheld this much more, so that it keeps waiting for the run.
const REPORT_WITHHELD_NS: u64 = 1_000_000_000;

/// What the worker tracks during a run.
pub(crate) struct Watch {
    pub(crate) clock: RunClock,
    pub(crate) judged: JudgedOutput,
    limits: LimitWatch,
    began: u64,
    /// The withheld time in the last status update.
    reported_ns: u64,
}

impl Watch {
    pub(crate) fn new(
        worker: &Worker<'_>,
        run: &RunRequest,
        began: u64,
        judged: JudgedOutput,
    ) -> Self {
        Self {
            clock: RunClock::new(run, began, worker.cpu),
            judged,
            limits: LimitWatch::new(run, worker.jail.asleep_part()),
            began,
            reported_ns: 0,
        }
    }
}

impl Worker<'_> {
    /// Waits until the program has ended, or stops it.
    pub(crate) fn watch(
        &mut self,
        run: &RunRequest,
        output: &mut OutputFile,
        pid: libc::pid_t,
        watch: &mut Watch,
    ) -> Step<ProgramExit> {
        let mut stopped = None;
        let mut watched = self.watched();
        // The end of a forked program sends the worker no signal.
        let mut deaf = self.forking.child().is_none();
        let mut due = u64::MAX;
        loop {
            let wait = match stopped {
                Some(_) => REPEAT_KILL_NS,
                None => self.nothing_before(output, watch),
            };
            let pumps = output.pump().map(|pump| pump.interests());
            let (is_deaf, max) = match (self.channel.held(), deaf && pumps.is_none()) {
                (0, true) => (true, EXIT_ONLY_WAIT_NS),
                (_, true) => (true, HOLD_NS),
                (_, false) => (false, u64::MAX),
            };
            deaf = self.channel.held() > 0;
            if let Some([input, output]) = pumps {
                (watched[3], watched[4]) = (input, output);
            }
            let (pipe, pause) = output.interest();
            watched[6] = sys::readable(pipe);
            let wait = wait.min(pause).max(MIN_CHECK_INTERVAL_NS).min(max);
            due = due.min(sys::now_ns() + wait);
            let wait = Duration::from_nanos(wait);
            let death = if is_deaf {
                sys::child_dies_within(wait).step("wait for the program")?
            } else {
                sys::poll(&mut watched, Some(wait)).step("wait for the program")?;
                watched[0].revents != 0 && self.read_child_signal()?
            };
            if death && let Some(death) = self.dead(pid, output)? {
                return Ok(ProgramExit { stopped, ..death });
            }
            self.channel.flush().step("reply to the host")?;
            self.serve_ready(run, output, &mut watched)?;
            if let Some(pump) = output.pump() {
                pump.work(&mut self.received, &mut self.channel)?;
                // Checking the counters costs more than relaying a message, so do it only when it
                // is due.
                if sys::now_ns() < due && run.number > self.cancelled_through {
                    continue;
                }
            }
            due = u64::MAX;
            if stopped.is_none() {
                stopped = self.look(run, output, pid, watch)?;
            }
            if stopped.is_some() {
                // Repeat until the program has ended, because a kill can miss a process that is
                // being forked.
                self.jail.kill(pid)?;
            }
        }
    }

    /// Returns the descriptors to poll. The gaps are for an interaction's pipes and the output
    /// pipe.
    fn watched(&self) -> [libc::pollfd; 7] {
        let deaths = self.forking.child().unwrap_or(self.deaths.as_raw_fd());
        let calls = self.supervisor.descriptor();
        let errors = self.stderr.reader();
        let host = self.channel.raw();
        [deaths, errors, host, -1, -1, calls, -1].map(sys::readable)
    }

    /// Handles the output, requests and system calls that have arrived.
    fn serve_ready(
        &mut self,
        run: &RunRequest,
        output: &mut OutputFile,
        watched: &mut [libc::pollfd; 7],
    ) -> Step<()> {
        // The next wait may not poll, and receiving a call that is not there would block.
        let [_, errors, host, _, _, calls, pipe] = watched
            .each_mut()
            .map(|polled| std::mem::take(&mut polled.revents));
        if errors != 0 {
            self.stderr.drain().step("read standard error")?;
        }
        if host != 0 {
            if !self.channel.fill(false).step("read a request")? {
                return Err(broken("receive a message from the host"));
            }
            self.accept()?;
        }
        if pipe != 0 {
            output.drain()?;
        }
        self.supervise(run, calls & libc::POLLIN != 0)
    }

    /// Returns the nanoseconds until the next check is due.
    fn nothing_before(&self, output: &mut OutputFile, watch: &Watch) -> u64 {
        let now = sys::now_ns();
        let status = output
            .interaction()
            .map(|interaction| interaction.next_in(now));
        let jail = self.jail.look_every_ns();
        let locks = self.supervisor.next_in(now);
        let limits = watch.limits.next_in(watch.clock.counted_ns(now));
        let others = [status, jail, locks, watch.judged.next_in()]
            .into_iter()
            .flatten();
        others.fold(limits.min(watch.clock.next_in(now)), u64::min)
    }

    /// Checks the counters of a running program. Returns the reason to stop it, if there is one.
    fn look(
        &mut self,
        run: &RunRequest,
        output: &mut OutputFile,
        pid: libc::pid_t,
        watch: &mut Watch,
    ) -> Step<Option<StopReason>> {
        let now = sys::now_ns();
        let charged = self.jail.cpu_ns(pid)?;
        if self.jail.is_virtual_machine() {
            self.correct_cpu(output, watch, now, charged)?;
        }
        let at_limit = watch.clock.used_ns(charged) >= run.cpu_us.saturating_mul(1000);
        let clock = &mut watch.clock;
        clock.check_theft(self.proc, sys::now_ns(), charged, at_limit);
        self.sample(run, pid, watch, now, charged)?;
        let cpu = watch.clock.used_ns(charged);
        let watches_output = watch.limits.watches_output || run.policy == Policy::Runs;
        let too_much = watches_output && output.bytes()? > run.output_bytes;
        let mut stopped = if run.number <= self.cancelled_through {
            Some(StopReason::Cancelled)
        } else if too_much {
            Some(StopReason::Output)
        } else {
            watch.limits.verdict(watch.clock.counted_ns(now), cpu)
        };
        let status = RunStatus {
            number: run.number,
            cpu_ns: cpu,
            wall_ns: now - watch.began,
            withheld_ns: watch.clock.withheld_ns(),
            asleep: false,
            on_timer: false,
        };
        if let (None, Some(interaction)) = (stopped, output.interaction()) {
            stopped = self.report_status(interaction, run, pid, status)?;
        } else if status.withheld_ns >= watch.reported_ns + REPORT_WITHHELD_NS {
            watch.reported_ns = status.withheld_ns;
            self.send_status(status)?;
        }
        if stopped == Some(StopReason::Idle) && runnable::any(self.proc, &self.jail.members()?) {
            stopped = None;
        }
        Ok(stopped)
    }

    /// Compares a virtual machine's CPU time with the host's before a decision depends on it: at a
    /// time limit, and at each status update of an interaction, whose wall time limit the host
    /// enforces.
    fn correct_cpu(
        &mut self,
        output: &mut OutputFile,
        watch: &mut Watch,
        now: u64,
        charged: u64,
    ) -> Step<()> {
        let Watch { clock, limits, .. } = watch;
        let is_status_due = output
            .interaction()
            .is_some_and(|interaction| interaction.next_in(now) == 0);
        if is_status_due || limits.is_reached(clock.counted_ns(now), clock.used_ns(charged)) {
            clock.cap_cpu(charged, self.ask_host_cpu()?);
            // Input may have arrived before the answer.
            if let Some(pump) = output.pump() {
                pump.work(&mut self.received, &mut self.channel)?;
            }
        }
        Ok(())
    }

    /// Measures the withheld time and the program's own memory, if that is due.
    fn sample(
        &mut self,
        run: &RunRequest,
        pid: libc::pid_t,
        watch: &mut Watch,
        now: u64,
        cpu: u64,
    ) -> Step<()> {
        let Watch {
            clock,
            judged,
            limits,
            ..
        } = watch;
        let is_due = clock.next_in(now) == 0 || limits.is_over(clock.counted_ns(now));
        if is_due {
            clock.sample(self.proc, now, cpu, || self.jail.accountable_members());
            // Only a run that goes on because of withheld time is worth a probe.
            if limits.is_over(now - watch.began)
                && let Jail::Restricted(sandbox) = &mut self.jail
            {
                sandbox.seek_hidden_work();
            }
        }
        let max = max_time_lost_to_host(Duration::from_micros(run.wall_us));
        if Duration::from_nanos(clock.withheld_ns()) > max {
            self.jail.kill(pid)?;
            return Err(starved());
        }
        if (is_due || run.exempts_output)
            && let Some(charged) = self.jail.charged_peak()?
            && judged.sample(charged, self.here.as_ref())?
        {
            self.jail.kill(pid)?;
        }
        Ok(())
    }

    fn send_status(&mut self, status: RunStatus) -> Step<()> {
        let sent = self.channel.send(&Reply::Pulse(status), &[]);
        sent.step("send the run's status to the host")
    }

    /// Checks an interaction if that is due and sends a status update to the host. Returns a stop
    /// reason if the program has exceeded the output limit.
    fn report_status(
        &mut self,
        interaction: &mut Interaction,
        run: &RunRequest,
        pid: libc::pid_t,
        status: RunStatus,
    ) -> Step<Option<StopReason>> {
        let now = sys::now_ns();
        if interaction.next_in(now) > 0 {
            return Ok(None);
        }
        let members = self.jail.members()?;
        let (elapsed, used) = interaction.since_last_look(now, status.cpu_ns);
        let asleep =
            used < elapsed / self.jail.asleep_part() && !runnable::any(self.proc, &members);
        interaction.let_go(self.proc, &members);
        let on_timer = asleep && runnable::any_on_timer(self.proc, &members);
        self.send_status(RunStatus {
            asleep,
            on_timer,
            ..status
        })?;
        let written = interaction.written(self.proc, pid);
        Ok((written > run.output_bytes).then_some(StopReason::Output))
    }

    /// Consumes a `SIGCHLD` notification.
    fn read_child_signal(&self) -> Step<bool> {
        // One notification can cover several children, so its content is ignored.
        let mut signal_info = [0_u8; size_of::<libc::signalfd_siginfo>()];
        match sys::read(self.deaths.as_raw_fd(), &mut signal_info) {
            Ok(_) => Ok(true),
            Err(error)
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) =>
            {
                Ok(true)
            }
            Err(error) => Err(error).step("read a child's exit notification"),
        }
    }

    /// Reaps the program if it has exited. The signal may instead have come from an orphan or from
    /// a process of an earlier run.
    fn dead(&mut self, pid: libc::pid_t, output: &mut OutputFile) -> Step<Option<ProgramExit>> {
        if self.forking.child().is_some() {
            return self.reap_forked(pid).map(Some);
        }
        let ended_ns = sys::now_ns();
        self.jail.reap_orphans(pid)?;
        let mut piped_bytes = 0;
        if let Some(interaction) = output.interaction() {
            if !sys::has_ended(pid).step("look for the program")? {
                return Ok(None);
            }
            // The count of written bytes is unavailable after the process is reaped.
            piped_bytes = interaction.written(self.proc, pid);
        }
        let talks = output.interaction().is_some();
        let before = self.account.filter(|_| talks);
        let before = before.and_then(interaction::account);
        let reaped = sys::wait(pid, libc::WNOHANG).step("reap the program")?;
        if let (Some(interaction), Some(before)) = (output.interaction(), before) {
            // In a user namespace, the I/O counters of a zombie are unreadable. Reaping adds them
            // to this process's counters.
            let after = self.account.and_then(interaction::account);
            let inherited = after.unwrap_or(before).saturating_sub(before);
            piped_bytes = piped_bytes.max(interaction.inherited(inherited));
        }
        Ok(reaped.map(|(_, status, usage)| ProgramExit {
            stopped: None,
            ended_ns,
            piped_bytes,
            status,
            usage,
        }))
    }
}
