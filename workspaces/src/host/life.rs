//! The lifecycle of one workspace, from being queued to its end.

use std::cell::Cell;
use std::future::pending;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::{self, LocalBoxFuture};
use sandboxes::workspace::WORK;
use supervision::clock::wall_now;
use tokio::sync::{OwnedSemaphorePermit, watch};
use tokio::time::sleep;

use super::failure::Failure;
use super::repository::Cloned;
use super::room::{ActiveSandbox, Limits};
use super::running::Running;
use super::{Shared, cache};
use crate::egress_proxy::EgressProxy;
use crate::profiles::Finish;
use crate::state::{Reason, State, after, until};

/// The total time allowed for queueing, creating the sandbox and cloning the repository.
const START_WITHIN: Duration = Duration::from_secs(900);
const TICK: Duration = Duration::from_secs(1);

/// A future that the members of a group share. It is cancelled when the last of them drops it.
type Once<T> = future::Shared<LocalBoxFuture<'static, T>>;
pub(super) type End = (Reason, String);

pub(super) struct Life {
    pub(super) shared: Arc<Shared>,
    pub(super) running: Arc<Running>,
    /// The cache key of the generated files, if they can be reused.
    pub(super) key: Option<cache::Key>,
    pub(super) has_prompt: bool,
    /// The host name under which visitors reach the app.
    pub(super) app_host: Option<String>,
    pub(super) ttl: Duration,
    pub(super) beginning: Cell<Option<Beginning>>,
    pub(super) places: Cell<Option<Rc<OwnedSemaphorePermit>>>,
    pub(super) started: Cell<Option<Instant>>,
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
            let room = self
                .provide(|master| {
                    self.running
                        .terminal
                        .plug(master)
                        .map(|it| drop(plug.send(it)))
                })
                .await?;
            self.work(room).await
        };
        let (reason, message) = tokio::select! {
            biased;
            end = shown.as_mut().then(|()| pending()) => end,
            (reason, message) = self.running.asked_to_stop.wait() => (*reason, (*message).to_owned()),
            end = work => end.unwrap_or_else(|failure| (Reason::Failed, failure.sentence())),
            (reason, message) = self.watch() => (reason, message.to_owned()),
        };
        self.running.end(reason, &message, shown).await;
    }

    async fn provide(
        &self,
        plug: impl FnOnce(std::os::fd::OwnedFd) -> std::io::Result<()>,
    ) -> Result<ActiveSandbox, Failure> {
        let (running, beginning) = (
            &self.running,
            self.beginning
                .take()
                .expect("a workspace is provisioned only once"),
        );
        self.places.set(beginning.places.await);
        running.change(|it| it.reach(State::Provisioning));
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
        let (reported, refusing) = (Arc::clone(running), Arc::clone(running));
        let egress_proxy = EgressProxy {
            id: running.head.id,
            profile: Arc::clone(&running.profile),
            config: Arc::clone(&self.shared.config),
            meter: Arc::clone(&running.meter),
            requests: 0.into(),
            progress: Box::new(move |it| reported.report(it)),
            refused: Box::new(move |why| refusing.refused(why)),
        };
        let room = ActiveSandbox::open(made, beginning.limits, egress_proxy).await?;
        if let Some(cloned) = cloned {
            room.unpack(WORK, &cloned.archive).await?;
            running.change(|it| it.commit = Some(cloned.commit));
        }
        room.unpack("/", &beginning.files).await?;
        self.check_needs(&room).await?;
        drop(beginning.late);
        beginning.line.closed().await;
        Ok(room)
    }

    async fn work(&self, room: ActiveSandbox) -> Result<End, Failure> {
        let (head, now) = (&self.running.head, wall_now());
        self.running.files.enable(&room);
        self.started.set(Some(Instant::now()));
        self.running.change(|it| {
            it.reach(if head.is_app {
                State::Generating
            } else {
                State::Ready
            });
            it.has_files = true;
            (it.started_at, it.expires_at) = (Some(now), Some(after(now, self.ttl)));
        });
        self.running.measure_throttling(false);
        if !head.is_app {
            return self.run_command(&room).await;
        }
        self.run_app(room).await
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
        let (
            Running {
                head,
                profile,
                terminal,
                meter,
                status,
                ..
            },
            born,
        ) = (&*self.running, Instant::now());
        loop {
            let left = status.borrow().expires_at.map_or(self.ttl, until);
            sleep(left.min(TICK)).await;
            terminal.flush();
            self.running.measure_throttling(false);
            let Some(age) = self.started.get().map(|it| it.elapsed()) else {
                if born.elapsed() > START_WITHIN {
                    return (Reason::Failed, "it did not start within 15 minutes");
                }
                continue;
            };
            let (shown_at, typed_at) = terminal.used_at();
            let (unused, status) = (
                shown_at
                    .max(typed_at.unwrap_or(born))
                    .max(meter.used_at())
                    .elapsed()
                    .min(age),
                status.borrow(),
            );
            let is_up = status.expires_at.is_some_and(|it| until(it).is_zero());
            let ends = [
                (
                    head.job
                        .and(status.bell)
                        .is_some_and(|it| is_up || age > it.saturating_add(profile.after_bell.0)),
                    Reason::Completed,
                    "it rang the bell",
                ),
                (is_up, Reason::Expired, "its time limit expired"),
                (
                    status.state < State::Ready && age > profile.ready_within.0,
                    Reason::Failed,
                    "its app did not respond in time",
                ),
                (
                    profile.idle.is_some_and(|it| unused > it.0),
                    Reason::Idle,
                    "it was idle for too long",
                ),
            ];
            if let Some((_, reason, message)) = ends.into_iter().find(|it| it.0) {
                return (reason, message);
            }
        }
    }
}
