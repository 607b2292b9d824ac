//! The lifecycle of one workspace, from being queued to its end.

use std::cell::Cell;
use std::future::pending;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::{self, LocalBoxFuture};
use sandboxes::workspace::WORK_DIR;
use supervision::clock::wall_now;
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::time::sleep;

use super::active_sandbox::{ActiveSandbox, Limits};
use super::failure::Failure;
use super::repository::Cloned;
use super::running::Running;
use super::throttling::{MAX_WITHHELD, SAMPLE_INTERVAL, Stopwatch};
use super::{Shared, cache};
use crate::egress_proxy::EgressProxy;
use crate::profiles::Finish;
use crate::state::{Reason, State, until};

/// The total time allowed for queueing, creating the sandbox and cloning the repository.
const START_WITHIN: Duration = Duration::from_mins(15);
const TICK: Duration = Duration::from_secs(1);

/// A future that the members of a group share. It is cancelled when the last of them drops it.
type Once<T> = future::Shared<LocalBoxFuture<'static, T>>;
pub(super) type End = (Reason, String);

pub(super) struct Life {
    pub(super) shared: Arc<Shared>,
    pub(super) running: Arc<Running>,
    /// The cache key of the generated files, if they can be reused.
    pub(super) key: Option<cache::Key>,
    /// Whether this is an app that the previous process saved.
    pub(super) is_resumed: bool,
    pub(super) ttl: Duration,
    pub(super) beginning: Cell<Option<Beginning>>,
    pub(super) places: Cell<Option<Rc<OwnedSemaphorePermit>>>,
    pub(super) started: Cell<Option<Stopwatch>>,
}

/// State that is needed only until the command starts.
pub(super) struct Beginning {
    pub(super) places: Once<Option<Rc<OwnedSemaphorePermit>>>,
    pub(super) clone: Option<Once<Result<Cloned, String>>>,
    pub(super) files: Vec<u8>,
    pub(super) limits: Limits,
    /// The start barrier. Each member drops this when it is ready, and the last drop closes `line`.
    pub(super) late: watch::Receiver<()>,
    pub(super) line: watch::Sender<()>,
}

impl Life {
    pub(super) async fn live(self) {
        let (plug, plugged) = tokio::sync::oneshot::channel();
        let shown = async {
            if let Ok(master) = plugged.await {
                self.running
                    .terminal
                    .pump(master, || self.finish(Finish::Bell))
                    .await;
            }
        };
        let mut shown = pin!(future::maybe_done(shown));
        let work = async {
            let sandbox = self
                .provide(|master| {
                    self.running
                        .terminal
                        .plug(master)
                        .map(|it| drop(plug.send(it)))
                })
                .await?;
            self.work(sandbox).await
        };
        let (reason, message) = tokio::select! {
            biased;
            end = shown.as_mut().then(|()| pending()) => end,
            (reason, message) = self.running.asked_to_stop.wait() => (*reason, (*message).to_owned()),
            end = work => end.unwrap_or_else(|failure| (Reason::Failed, failure.full_message())),
            (reason, message) = self.watch() => (reason, message.to_owned()),
        };
        if reason == Reason::Expired {
            self.note_unfinished_tests().await;
        }
        let is_shutdown = reason == Reason::Failed && self.shared.places.is_closed();
        if is_shutdown && self.running.suspend().await {
            return;
        }
        if is_shutdown {
            self.running.change(|it| it.lost_host = true);
        }
        self.running.end(reason, &message, shown).await;
    }

    async fn provide(
        &self,
        plug: impl FnOnce(std::os::fd::OwnedFd) -> std::io::Result<()>,
    ) -> Result<ActiveSandbox, Failure> {
        let running = &self.running;
        let beginning = self
            .beginning
            .take()
            .expect("a workspace is provisioned only once");
        if beginning.places.clone().now_or_never().is_none() {
            running.change(|it| it.log("Waiting: the host is full (workspaces.at_once)"));
        }
        self.places.set(beginning.places.await);
        running.change(|it| it.advance_to(State::Provisioning));
        let cloned = future::OptionFuture::from(beginning.clone)
            .await
            .transpose()
            .map_err(Failure::Described)?;
        let (made, master) = self
            .shared
            .supply
            .take(&running.head.profile, &running.profile)
            .await?;
        *running.sandbox.lock() = Some(Arc::clone(&made.sandbox));
        plug(master).map_err(Failure::step("open the terminal"))?;
        let reported = Arc::clone(running);
        let refusing = Arc::clone(running);
        let egress_proxy = EgressProxy {
            id: running.head.id,
            profile: Arc::clone(&running.profile),
            config: Arc::clone(&self.shared.config),
            meter: Arc::clone(&running.meter),
            requests: 0.into(),
            progress: Box::new(move |it| reported.report(it)),
            refused: Box::new(move |why| refusing.refused(why)),
        };
        let sandbox = ActiveSandbox::open(made, beginning.limits, egress_proxy).await?;
        if let Some(cloned) = cloned {
            sandbox.unpack(WORK_DIR, &cloned.archive).await?;
            running.change(|it| it.commit = Some(cloned.commit));
        }
        sandbox.unpack("/", &beginning.files).await?;
        if self.is_resumed {
            running.restore(&sandbox).await?;
        }
        self.check_needs(&sandbox).await?;
        drop(beginning.late);
        beginning.line.closed().await;
        Ok(sandbox)
    }

    async fn work(&self, sandbox: ActiveSandbox) -> Result<End, Failure> {
        let head = &self.running.head;
        let now = wall_now();
        self.running.files.enable(&sandbox);
        self.started.set(Some(Stopwatch::start(&sandbox.sandbox)));
        self.running.change(|it| {
            it.advance_to(if head.is_app {
                State::Generating
            } else {
                State::Ready
            });
            it.has_files = true;
            it.withheld = head.job.map(|_| Duration::ZERO);
            it.started_at.get_or_insert(now);
            it.expires_at.get_or_insert(now + self.ttl);
        });
        self.running.measure_throttling(false);
        if !head.is_app {
            return self.run_command(sandbox).await;
        }
        self.run_app(sandbox).await
    }

    pub(super) fn exited(&self, code: i32) -> End {
        self.running.change(|it| it.exit_code = Some(code));
        match (code, self.running.status.borrow().state) {
            (0, State::Ready) => (Reason::Completed, "its command has ended".to_owned()),
            (0, _) => (
                Reason::Failed,
                "its command left no app that listens on $PORT".to_owned(),
            ),
            _ => (
                Reason::Failed,
                format!("its command ended with exit code {code}"),
            ),
        }
    }

    /// Returns when a time limit or the idle timeout ends the workspace.
    async fn watch(&self) -> (Reason, &'static str) {
        let running = &*self.running;
        let born = Instant::now();
        let tick = running.head.job.map_or(TICK, |_| SAMPLE_INTERVAL);
        let mut start_within = START_WITHIN;
        let mut used_at = born;
        loop {
            let left = running.status.borrow().expires_at.map_or(self.ttl, until);
            sleep(left.clamp(tick / 20, tick)).await;
            running.terminal.flush();
            running.measure_throttling(false);
            let sandbox = running.sandbox.lock().clone();
            sandbox.iter().for_each(|it| running.measure_starvation(it));
            let started = self.started.get().zip(sandbox);
            if let Some((watch, sandbox)) = &started
                && running.head.job.is_some()
            {
                // The check that follows the bell has a time limit of its own.
                if running.status.borrow().bell.is_some() {
                    continue;
                }
                self.credit(watch.withheld(sandbox));
            }
            let status = running.status.borrow();
            if status.expires_at.is_some_and(|it| until(it).is_zero()) {
                return (Reason::Expired, "its time limit expired");
            }
            let Some((watch, sandbox)) = started else {
                start_within += tick * u32::from(status.starved);
                if born.elapsed() > start_within.min(START_WITHIN + MAX_WITHHELD) {
                    return (Reason::Failed, "it did not start within 15 minutes");
                }
                continue;
            };
            let is_starting = status.state < State::Ready;
            let is_starved = status.starved;
            let is_serving = running.head.is_app && !is_starting && !status.restarting;
            drop(status);
            if is_starting && watch.counted(&sandbox) > running.profile.ready_within.0 {
                return (Reason::Failed, "its app did not respond in time");
            }
            let (shown_at, typed_at) = running.terminal.used_at();
            // A ready app may print a line for each health check.
            let shown_at = if is_serving { born } else { shown_at };
            used_at = used_at
                .max(shown_at)
                .max(typed_at.unwrap_or(born))
                .max(watch.began);
            let unused = used_at.max(running.meter.used_at()).elapsed();
            if !is_starved && running.profile.idle.is_some_and(|it| unused > it.0) {
                return (Reason::Idle, "it was idle for too long");
            }
        }
    }

    /// Gives a contender back the time that was withheld. Gateways store each new deadline, so it
    /// moves only when it is near.
    fn credit(&self, withheld: Duration) {
        let status = self.running.status.borrow();
        let end = status.started_at.map(|at| at + (self.ttl + withheld));
        let is_near = status.expires_at.is_some_and(|at| until(at) < TICK);
        let moves = is_near && end > status.expires_at;
        let has_grown = withheld >= status.withheld.unwrap_or_default() + TICK;
        drop(status);
        if moves || has_grown {
            self.running.change(|it| {
                it.withheld = Some(withheld);
                it.expires_at = if moves { end } else { it.expires_at };
            });
        }
    }
}
