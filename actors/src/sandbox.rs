//! One actor per sandbox. It owns the backend's sandbox, executes the commands of its
//! [`SandboxHandle`], and destroys the sandbox when the handle is dropped. Its parent is the pool,
//! which is notified of a panic immediately. The user of a dead sandbox gets [`BackendError::Lost`]
//! and retries in a fresh one.
//!
//! Commands and outcomes use two bounded channels instead of the mailbox, so a run costs one
//! message each way.
//!
//! **Invariants**: however the actor ends, it drops the backend's sandbox, which destroys it. Every
//! command has a timeout, so a frozen worker is handled like a dead one.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use futures_util::future::BoxFuture;
use sandboxes::outcome::{Outcome, max_time_lost_to_host};
use sandboxes::sandbox::{
    BackendError, CollectLimits, CollectedFile, Content, Executable, PlacedFile, RequestedFile,
    Run, Sandbox as Isolated, Slot,
};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

/// The capacity of the command channel. It exceeds every backend's window, so that
/// [`SandboxHandle::start`] never waits for long.
const COMMANDS: usize = 16;

/// How long after the wall-time limit an outcome may arrive before the runner counts as lost.
const OUTCOME_GRACE: Duration = Duration::from_secs(15);
/// The timeout for all other commands, excluding the time to transfer files.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(60);
/// The minimum expected rate of file transfers. This is a deliberately low estimate, not a
/// measurement. Detecting a frozen worker late costs a minute, but treating a slow worker as frozen
/// costs a submission its sandbox.
const BYTES_PER_SECOND: u64 = 1 << 20;
/// How long destroying a sandbox may take before it is dropped, which destroys it without waiting.
const DESTROY_WITHIN: Duration = Duration::from_secs(15);

/// Receives the successes and failures of sandboxes, for the pool's circuit breaker.
pub(crate) trait BackendHealth: Send + Sync {
    /// The sandbox completed a run.
    fn backend_worked(&self);
    /// The sandbox failed.
    fn backend_failed(&self, error: &BackendError);
}

/// A command from the handle. Run outcomes are returned in order through a separate channel.
enum Command {
    Place(Vec<PlacedFile>, oneshot::Sender<Result<(), BackendError>>),
    Start(Box<Run>),
    Cancel,
    ResetWork(Vec<String>, oneshot::Sender<Result<(), BackendError>>),
    Collect(
        String,
        CollectLimits,
        oneshot::Sender<Result<Vec<CollectedFile>, BackendError>>,
    ),
    Take(
        String,
        Vec<RequestedFile>,
        oneshot::Sender<Result<Vec<CollectedFile>, BackendError>>,
    ),
    PopulateDir(
        Vec<PlacedFile>,
        bool,
        oneshot::Sender<Result<(), BackendError>>,
    ),
}

impl Command {
    /// The maximum number of file bytes that the command transfers.
    fn travelling_bytes(&self) -> u64 {
        let length = |file: &File| file.metadata().map_or(0, |metadata| metadata.len());
        let placed = |file: &PlacedFile| match &file.content {
            Content::Bytes(bytes) => bytes.len() as u64,
            Content::File(file) | Content::Shown(file) => length(file),
        };
        match self {
            Self::Place(files, _) | Self::PopulateDir(files, ..) => files.iter().map(placed).sum(),
            Self::Start(run) => {
                let program = match &run.executable {
                    Executable::File(file) => length(file),
                    Executable::Path(_) => 0,
                };
                program + run.stdin.as_ref().map_or(0, |file| length(file))
            }
            Self::Collect(_, limits, _) => limits.total_bytes,
            Self::Take(_, wanted, _) => {
                let max = wanted.iter().map(|file| file.max_bytes);
                max.fold(0, u64::saturating_add)
            }
            Self::Cancel | Self::ResetWork(..) => 0,
        }
    }
}

/// The actor around one sandbox.
pub struct Sandbox {
    driver: Option<Driver>,
}

/// The part of the actor that executes commands. It is moved into a future when the actor starts.
struct Driver {
    sandbox: Box<dyn Isolated>,
    commands: mpsc::Receiver<Command>,
    outcomes: mpsc::Sender<Result<Outcome, BackendError>>,
    health: Arc<dyn BackendHealth>,
    /// The wall-time limits of the unfinished runs, oldest first.
    unfinished: VecDeque<Duration>,
}

/// The owner's end of a sandbox. Dropping it destroys the sandbox.
pub struct SandboxHandle {
    slot: Slot,
    window: usize,
    commands: mpsc::Sender<Command>,
    outcomes: mpsc::Receiver<Result<Outcome, BackendError>>,
    unfinished: usize,
}

impl Sandbox {
    /// Puts an actor around `sandbox`; start it with the pool as its parent.
    pub(crate) fn new(
        sandbox: Box<dyn Isolated>,
        slot: Slot,
        health: Arc<dyn BackendHealth>,
    ) -> (Self, SandboxHandle) {
        let window = sandbox.window().max(1);
        let (command_sender, commands) = mpsc::channel(COMMANDS);
        let (outcomes, outcome_receiver) = mpsc::channel(window + 1);
        let handle = SandboxHandle {
            slot,
            window,
            commands: command_sender,
            outcomes: outcome_receiver,
            unfinished: 0,
        };
        let driver = Driver {
            sandbox,
            commands,
            outcomes,
            health,
            unfinished: VecDeque::new(),
        };
        (
            Self {
                driver: Some(driver),
            },
            handle,
        )
    }
}

impl Actor for Sandbox {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        // Not restartable: a second start has no sandbox to drive.
        let Some(driver) = self.driver.take() else {
            return ctx.stop();
        };
        ctx.spawn(driver.drive().into_actor(self).map(|(), _, ctx| ctx.stop()));
    }
}

impl Driver {
    /// Serves commands until the handle is dropped or the sandbox fails, then destroys it.
    async fn drive(mut self) {
        if let Err(error) = self.serve().await {
            self.health.backend_failed(&error);
            // If the owner is gone, the error is not needed.
            let _ = self.outcomes.send(Err(error)).await;
        }
        drop(self.outcomes);
        let destroyed = timeout(DESTROY_WITHIN, self.sandbox.destroy()).await;
        let late = |_| {
            Err(BackendError::Lost(
                "a sandbox could not be destroyed in time".to_owned(),
            ))
        };
        if let Err(error) = destroyed.unwrap_or_else(late) {
            self.health.backend_failed(&error);
        }
    }

    async fn serve(&mut self) -> Result<(), BackendError> {
        loop {
            let command = match self.unfinished.front() {
                None => self.commands.recv().await,
                Some(wall_limit) => tokio::select! {
                    biased;
                    command = self.commands.recv() => command,
                    outcome = next_outcome(&mut *self.sandbox, *wall_limit) => {
                        self.finished(outcome).await?;
                        continue;
                    }
                },
            };
            match command {
                None => return Ok(()),
                Some(Command::Start(run)) => self.start(run).await?,
                Some(command) => self.obey(command).await?,
            }
        }
    }

    /// A run that the sandbox holds back still starts promptly, because [`Self::serve`] waits for
    /// an outcome as soon as no command is queued.
    async fn start(&mut self, run: Box<Run>) -> Result<(), BackendError> {
        let wall_limit = run.limits.wall;
        if let Some(run) = self.sandbox.hold(run)? {
            return self.obey(Command::Start(run)).await;
        }
        self.unfinished.push_back(wall_limit);
        Ok(())
    }

    /// Forwards an outcome. A program that could not be executed counts as an outcome and does not
    /// end the sandbox.
    async fn finished(
        &mut self,
        outcome: Result<Outcome, BackendError>,
    ) -> Result<(), BackendError> {
        self.unfinished.pop_front();
        let outcome = match outcome {
            Err(error) if !matches!(error, BackendError::NotExecutable { .. }) => {
                return Err(error);
            }
            outcome => outcome,
        };
        if let Ok(outcome) = &outcome {
            crate::withheld::record(outcome.withheld, outcome.wall);
            self.health.backend_worked();
        }
        // Room for it is guaranteed: the channel holds a whole window.
        let _ = self.outcomes.send(outcome).await;
        Ok(())
    }

    /// Executes one command with a timeout. A refusal is only returned to the caller, but a sandbox
    /// failure ends the sandbox.
    async fn obey(&mut self, command: Command) -> Result<(), BackendError> {
        let travelling = Duration::from_secs(command.travelling_bytes() / BYTES_PER_SECOND);
        // The worker responds in order, so unfinished runs come first.
        let runs: Duration = self.unfinished.iter().sum();
        let within = COMMAND_TIMEOUT
            .saturating_add(travelling)
            .saturating_add(runs);
        let late = |_| {
            Err(BackendError::Lost(
                "the sandbox worker did not respond in time".to_owned(),
            ))
        };
        timeout(within, self.carry_out(command))
            .await
            .unwrap_or_else(late)
    }

    async fn carry_out(&mut self, command: Command) -> Result<(), BackendError> {
        match command {
            Command::Start(run) => {
                self.unfinished.push_back(run.limits.wall);
                self.sandbox.start(*run).await?;
                Ok(())
            }
            Command::Cancel => self.sandbox.cancel().await,
            Command::Place(files, reply) => answer(reply, self.sandbox.place(files).await),
            Command::ResetWork(dirs, reply) => {
                let dirs: Vec<&str> = dirs.iter().map(String::as_str).collect();
                answer(reply, self.sandbox.reset_work(&dirs).await)
            }
            Command::Collect(dir, limits, reply) => {
                answer(reply, self.sandbox.collect(&dir, limits).await)
            }
            Command::Take(dir, wanted, reply) => {
                answer(reply, self.sandbox.take(&dir, &wanted).await)
            }
            Command::PopulateDir(files, writable, reply) => {
                answer(reply, self.sandbox.populate_dir(files, writable).await)
            }
        }
    }
}

/// Waits for the oldest run. It may take longer than its limit while the worker reports on it.
async fn next_outcome(
    sandbox: &mut dyn Isolated,
    wall_limit: Duration,
) -> Result<Outcome, BackendError> {
    let round = wall_limit + OUTCOME_GRACE;
    let mut waited = Duration::ZERO;
    loop {
        let status_updates = sandbox.status_updates();
        if let Ok(outcome) = timeout(round, sandbox.finish()).await {
            return outcome;
        }
        if sandbox.status_updates() == status_updates || waited > max_time_lost_to_host(wall_limit)
        {
            return Err(BackendError::Lost("no outcome arrived in time".to_owned()));
        }
        waited += round;
    }
}

/// Sends `result` to the caller. Any error other than a refusal also ends the sandbox.
fn answer<T>(
    reply: oneshot::Sender<Result<T, BackendError>>,
    result: Result<T, BackendError>,
) -> Result<(), BackendError> {
    let fatal = match &result {
        Err(BackendError::Refused(_)) | Ok(_) => Ok(()),
        Err(error) => Err(BackendError::Lost(error.to_string())),
    };
    // The caller may be gone.
    let _ = reply.send(result);
    fatal
}

fn gone() -> BackendError {
    BackendError::Lost("the sandbox ended".to_owned())
}

impl SandboxHandle {
    /// The slot it is on.
    #[must_use]
    pub fn slot(&self) -> Slot {
        self.slot
    }

    /// Whether another run may be started before one is finished.
    #[must_use]
    pub fn can_start_run(&self) -> bool {
        self.unfinished < self.window
    }

    /// Runs started and not finished.
    #[must_use]
    pub fn unfinished_runs(&self) -> usize {
        self.unfinished
    }

    /// Starts a run and waits for it; nothing else may be unfinished.
    ///
    /// # Errors
    /// [`BackendError`] when the sandbox failed or died.
    pub async fn run(&mut self, run: Run) -> Result<Outcome, BackendError> {
        self.start(run).await?;
        self.finish().await
    }

    /// Stops everything unfinished and waits until it has ended.
    ///
    /// # Errors
    /// [`BackendError`] when the sandbox failed or died.
    pub async fn cancel_unfinished_runs(&mut self) -> Result<(), BackendError> {
        if self.unfinished > 0 {
            self.cancel().await?;
        }
        while self.unfinished > 0 {
            match self.finish().await {
                Ok(_) | Err(BackendError::NotExecutable { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    async fn command(&mut self, command: Command) -> Result<(), BackendError> {
        if self.commands.send(command).await.is_ok() {
            return Ok(());
        }
        Err(self.fatal_error().await)
    }

    /// Returns the error that ended the sandbox, if it reported one. Earlier outcomes are
    /// discarded.
    async fn fatal_error(&mut self) -> BackendError {
        while let Some(last) = self.outcomes.recv().await {
            if let Err(error) = last {
                return error;
            }
        }
        gone()
    }

    async fn ask<T>(
        &mut self,
        command: impl FnOnce(oneshot::Sender<Result<T, BackendError>>) -> Command + Send,
    ) -> Result<T, BackendError> {
        let (reply, answer) = oneshot::channel();
        self.command(command(reply)).await?;
        match answer.await {
            Ok(answer) => answer,
            Err(_) => Err(self.fatal_error().await),
        }
    }
}

/// The handle implements the sandbox trait, so generic sandbox code works through the actor.
impl Isolated for SandboxHandle {
    fn place(&mut self, files: Vec<PlacedFile>) -> BoxFuture<'_, Result<(), BackendError>> {
        Box::pin(self.ask(|reply| Command::Place(files, reply)))
    }

    fn start(&mut self, run: Run) -> BoxFuture<'_, Result<(), BackendError>> {
        Box::pin(async move {
            self.command(Command::Start(Box::new(run))).await?;
            self.unfinished += 1;
            Ok(())
        })
    }

    fn finish(&mut self) -> BoxFuture<'_, Result<Outcome, BackendError>> {
        Box::pin(async move {
            let outcome = self.outcomes.recv().await.unwrap_or_else(|| Err(gone()));
            self.unfinished = self.unfinished.saturating_sub(1);
            outcome
        })
    }

    fn cancel(&mut self) -> BoxFuture<'_, Result<(), BackendError>> {
        Box::pin(self.command(Command::Cancel))
    }

    fn window(&self) -> usize {
        self.window
    }

    fn collect<'a>(
        &'a mut self,
        dir: &'a str,
        limits: CollectLimits,
    ) -> BoxFuture<'a, Result<Vec<CollectedFile>, BackendError>> {
        let dir = dir.to_owned();
        Box::pin(self.ask(move |reply| Command::Collect(dir, limits, reply)))
    }

    fn take<'a>(
        &'a mut self,
        dir: &'a str,
        wanted: &'a [RequestedFile],
    ) -> BoxFuture<'a, Result<Vec<CollectedFile>, BackendError>> {
        let dir = dir.to_owned();
        let wanted = wanted.to_vec();
        Box::pin(self.ask(move |reply| Command::Take(dir, wanted, reply)))
    }

    fn populate_dir(
        &mut self,
        files: Vec<PlacedFile>,
        writable: bool,
    ) -> BoxFuture<'_, Result<(), BackendError>> {
        Box::pin(self.ask(move |reply| Command::PopulateDir(files, writable, reply)))
    }

    fn reset_work<'a>(
        &'a mut self,
        dirs: &'a [&'a str],
    ) -> BoxFuture<'a, Result<(), BackendError>> {
        let dirs = dirs.iter().map(|dir| (*dir).to_owned()).collect();
        Box::pin(self.ask(|reply| Command::ResetWork(dirs, reply)))
    }

    fn destroy(self: Box<Self>) -> BoxFuture<'static, Result<(), BackendError>> {
        // The actor destroys the sandbox when the handle is dropped, and reports a failure to the
        // pool.
        Box::pin(async move {
            drop(self);
            Ok(())
        })
    }
}
