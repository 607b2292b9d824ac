//! The client of a sandbox's worker, the runner process that starts the programs. It communicates
//! over a Unix socket or a byte stream.
//!
//! **Invariant:** responses arrive in request order, so the oldest unfinished run always finishes
//! next.

mod files;
mod runs;

use std::collections::VecDeque;
use std::fs::File;
use std::os::fd::OwnedFd;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::{BoxFuture, Either, FutureExt, select};
use runner::protocol::{Reply, Request};

use self::runs::{Arrived, Unfinished};
use crate::link::faults::{backend_error, step};
use crate::link::holder::{Death, Holder};
use crate::link::socket::Socket;
use crate::link::stream::{Duplex, Stream};
use crate::link::wire::Wire;
use crate::outcome::Outcome;
use crate::sandbox::{
    BackendError, CollectLimits, CollectedFile, PlacedFile, RequestedFile, Run, Sandbox,
};

/// The maximum number of queued runs. It is large enough to hide the round trip and to batch the
/// outcomes of short runs, and small enough that a cancelled submission wastes no work.
const WINDOW: usize = 16;

/// How often the worker's clock is read on connecting. The fastest response is the most accurate.
const CLOCK_READINGS: usize = 4;

/// Rewrites paths in arguments and environment variables, for a backend that cannot mount the
/// sandbox's directories at their standard paths.
pub(crate) type Relocate = Arc<dyn Fn(&str) -> String + Send + Sync>;

/// A sandbox that is controlled through the runner's protocol.
pub(crate) struct RunnerSandbox {
    holder: Box<dyn Holder>,
    wire: Wire,
    /// The sandbox user's uid, if the host changes the owner of files to it.
    uid: Option<u32>,
    relocate: Option<Relocate>,
    /// The executable that the worker already has.
    program: Option<Arc<File>>,
    unfinished: VecDeque<Unfinished>,
    arrived: VecDeque<Arrived>,
    runs: u64,
    status_updates: u64,
    pending_responses: usize,
    /// The size limit of the file collection in progress, in bytes.
    collecting: u64,
    /// The host's clock minus the worker's, in nanoseconds.
    clock_offset_ns: i64,
    lost: Option<String>,
}

impl RunnerSandbox {
    /// Connects over a Unix socket.
    pub(crate) fn new(
        holder: Box<dyn Holder>,
        socket: OwnedFd,
        uid: Option<u32>,
        relocate: Option<Relocate>,
    ) -> Result<Self, BackendError> {
        let socket = Socket::new(socket).map_err(step("use the worker's socket"))?;
        Ok(Self::on(holder, Wire::Socket(socket), uid, relocate))
    }

    /// Connects over a byte stream to a worker that is ready, and measures its clock offset.
    pub(crate) async fn over_stream(
        holder: Box<dyn Holder>,
        ends: Box<dyn Duplex>,
    ) -> Result<Self, BackendError> {
        Self::resume(holder, Stream::new(ends)).await
    }

    /// Like `over_stream`, for a stream on which messages have already been exchanged.
    pub(crate) async fn resume(
        holder: Box<dyn Holder>,
        stream: Stream,
    ) -> Result<Self, BackendError> {
        let mut sandbox = Self::on(holder, Wire::Stream(Box::new(stream)), None, None);
        sandbox.read_clock().await?;
        Ok(sandbox)
    }

    fn on(
        holder: Box<dyn Holder>,
        wire: Wire,
        uid: Option<u32>,
        relocate: Option<Relocate>,
    ) -> Self {
        Self {
            holder,
            wire,
            uid,
            relocate,
            program: None,
            unfinished: VecDeque::new(),
            arrived: VecDeque::new(),
            runs: 0,
            status_updates: 0,
            pending_responses: 0,
            collecting: 0,
            clock_offset_ns: 0,
            lost: None,
        }
    }

    /// Measures the clock offset, assuming that the worker read its clock in the middle of the
    /// fastest round trip.
    async fn read_clock(&mut self) -> Result<(), BackendError> {
        let mut quickest = Duration::MAX;
        for _ in 0..CLOCK_READINGS {
            let asked = Instant::now();
            let asked_ns = host_now_ns();
            self.pending_responses += 1;
            self.send(&Request::Clock, Vec::new()).await?;
            let (Reply::Clock { now_ns }, _) = self.response().await? else {
                return Err(self.lose("unexpected response type".to_owned()));
            };
            let took = asked.elapsed();
            // An ordinary container has the host's clock. On a busy host, an estimate could be
            // wrong by more than the time between the exits of two programs.
            if i64::try_from(now_ns).is_ok_and(|now| (asked_ns..=host_now_ns()).contains(&now)) {
                self.clock_offset_ns = 0;
                return Ok(());
            }
            if took < quickest {
                quickest = took;
                let middle =
                    asked_ns.saturating_add(i64::try_from(took.as_nanos() / 2).unwrap_or(0));
                self.clock_offset_ns = middle.saturating_sub_unsigned(now_ns);
            }
        }
        Ok(())
    }

    fn lose(&mut self, reason: String) -> BackendError {
        self.lost = Some(reason.clone());
        BackendError::Lost(reason)
    }

    fn alive(&self) -> Result<(), BackendError> {
        self.lost
            .clone()
            .map_or(Ok(()), |reason| Err(BackendError::Lost(reason)))
    }

    fn is_over_stream(&self) -> bool {
        matches!(self.wire, Wire::Stream(_))
    }

    async fn send(&mut self, request: &Request, files: Vec<Arc<File>>) -> Result<(), BackendError> {
        self.alive()?;
        self.update_stream_limit();
        match self.wire.send(request, files).await {
            Ok(()) => Ok(()),
            Err(error) => Err(self.broken(error).await),
        }
    }

    /// Returns the next reply. While waiting, it forwards the output of interactive programs and
    /// tells a virtual machine its CPU time.
    async fn receive(&mut self) -> Result<(Reply, VecDeque<OwnedFd>), BackendError> {
        loop {
            match (self.next_reply().await?, &mut self.wire) {
                ((Reply::Piped { number, piped }, _), Wire::Stream(stream)) => {
                    stream.piped(number, piped);
                }
                ((Reply::AskHostCpu, _), _) => {
                    let running = self.unfinished.get(self.arrived.len());
                    let cpu_ns = running.and_then(|run| self.host_cpu_ns(run));
                    let answer = Request::HostCpu(cpu_ns.unwrap_or(u64::MAX));
                    self.send(&answer, Vec::new()).await?;
                }
                (received, _) => return Ok(received),
            }
        }
    }

    /// Waits for the next reply, or fails when the holder reports that the sandbox has died.
    async fn next_reply(&mut self) -> Result<(Reply, VecDeque<OwnedFd>), BackendError> {
        self.alive()?;
        self.update_stream_limit();
        let outcome = {
            let reply = std::pin::pin!(self.wire.receive());
            match select(reply, self.holder.death()).await {
                Either::Left((outcome, _)) => Ok(outcome),
                Either::Right((death, _)) => Err(death),
            }
        };
        match outcome {
            Ok(Ok(received)) => Ok(received),
            Ok(Err(error)) => Err(self.broken(error).await),
            Err(death) => Err(self.died(death)),
        }
    }

    /// Limits how much the worker may send. A stream also reads while it sends, so this is called
    /// before both sending and receiving.
    fn update_stream_limit(&mut self) {
        let max_bytes = self.expected_bytes();
        if let Wire::Stream(stream) = &mut self.wire {
            stream.set_max_bytes(max_bytes);
        }
    }

    /// Handles a broken connection to the worker, and asks the holder for the cause.
    async fn broken(&mut self, error: std::io::Error) -> BackendError {
        match self.holder.cause_of_death().await {
            Some(mut death) => {
                death.reason = format!("{} ({error})", death.reason);
                self.died(death)
            }
            None => self.lose(format!("the worker: {error}")),
        }
    }

    /// Handles the death of the sandbox. If it reached a sandbox-wide limit, that becomes the
    /// outcome of the running program.
    fn died(&mut self, death: Death) -> BackendError {
        if let Some(exhausted) = death.exhausted
            && let Some(running) = self.unfinished.get(self.arrived.len())
        {
            let arrived = Arrived::with_the_sandbox(exhausted, running.memory_bytes);
            self.arrived.push_back(arrived);
        }
        self.lose(death.reason)
    }

    /// Waits for the response to the latest request other than a run. Outcomes that arrive in the
    /// meantime are queued.
    async fn response(&mut self) -> Result<(Reply, VecDeque<OwnedFd>), BackendError> {
        loop {
            match self.receive().await? {
                (Reply::Finished { number, result }, files) => self.arrive(number, result, files),
                (Reply::Pulse(status), _) => self.record_status(status),
                response @ (Reply::Collected { more: true, .. }, _) => {
                    if self.pending_responses == 1 {
                        return Ok(response);
                    }
                }
                response => {
                    self.pending_responses -= 1;
                    // If more responses are outstanding, this one belongs to a cancelled call.
                    if self.pending_responses == 0 {
                        return Ok(response);
                    }
                }
            }
        }
    }

    async fn ask(&mut self, request: &Request, files: Vec<Arc<File>>) -> Result<(), BackendError> {
        self.pending_responses += 1;
        self.send(request, files).await?;
        match self.response().await? {
            (Reply::Done(result), _) => result.map_err(backend_error),
            _ => Err(self.lose("unexpected response type".to_owned())),
        }
    }

    fn text(&self, text: String) -> String {
        self.relocate
            .as_ref()
            .map_or_else(|| text.clone(), |relocate| relocate(&text))
    }
}

/// The clock of [`crate::outcome::Outcome::ended_at`].
fn host_now_ns() -> i64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    now.tv_sec * 1_000_000_000 + now.tv_nsec
}

impl Sandbox for RunnerSandbox {
    fn place(&mut self, files: Vec<PlacedFile>) -> BoxFuture<'_, Result<(), BackendError>> {
        self.place_all(files).boxed()
    }

    fn start(&mut self, run: Run) -> BoxFuture<'_, Result<(), BackendError>> {
        self.queue(run).boxed()
    }

    fn hold(&mut self, run: Box<Run>) -> Result<Option<Box<Run>>, BackendError> {
        self.hold_run(run)
    }

    fn finish(&mut self) -> BoxFuture<'_, Result<Outcome, BackendError>> {
        self.next_outcome().boxed()
    }

    fn cancel(&mut self) -> BoxFuture<'_, Result<(), BackendError>> {
        async move {
            let through = self.runs;
            self.send(&Request::Cancel { through }, Vec::new()).await
        }
        .boxed()
    }

    fn status_updates(&self) -> u64 {
        self.status_updates
    }

    fn window(&self) -> usize {
        // The host's CPU time can be attributed only to a run that has the sandbox to itself.
        self.holder.host_cpu().map_or(WINDOW, |_| 1)
    }

    fn collect<'a>(
        &'a mut self,
        dir: &'a str,
        limits: CollectLimits,
    ) -> BoxFuture<'a, Result<Vec<CollectedFile>, BackendError>> {
        self.collect_all(dir, limits).boxed()
    }

    fn take<'a>(
        &'a mut self,
        dir: &'a str,
        wanted: &'a [RequestedFile],
    ) -> BoxFuture<'a, Result<Vec<CollectedFile>, BackendError>> {
        self.take_some(dir, wanted).boxed()
    }

    fn populate_dir(
        &mut self,
        files: Vec<PlacedFile>,
        writable: bool,
    ) -> BoxFuture<'_, Result<(), BackendError>> {
        self.populate_dir_at_once(files, writable).boxed()
    }

    fn reset_work<'a>(
        &'a mut self,
        dirs: &'a [&'a str],
    ) -> BoxFuture<'a, Result<(), BackendError>> {
        async move {
            let directories = dirs.iter().map(|dir| (*dir).to_owned()).collect();
            self.ask(&Request::ResetWork { directories }, Vec::new())
                .await
        }
        .boxed()
    }

    fn destroy(self: Box<Self>) -> BoxFuture<'static, Result<(), BackendError>> {
        self.holder.destroy()
    }
}
