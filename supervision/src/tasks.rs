//! Runs background tasks under supervision, each under its own name.
//!
//! A task is a function that returns a future. After a panic, the function is called again, so a
//! task must rebuild its state from the store. At shutdown, its future is dropped. A task that
//! repeats its work is a [`Job`].

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{OnceLock, mpsc};
use std::time::Duration;

use actix::prelude::*;
use futures_util::FutureExt;
use futures_util::future::LocalBoxFuture;
use tokio::sync::watch;

use crate::Supervision;
use crate::jobs::{Job, Runner};

/// The actor of a task receives only pings and injected faults.
const MAILBOX: usize = 16;

/// Boxed, so that actors and runtimes are not compiled again for each task.
type Work = Box<dyn Fn() -> LocalBoxFuture<'static, ()> + Send>;

/// Tasks that stop together. Dropping the group stops them too.
pub struct TaskGroup {
    supervision: Supervision,
    /// Each running task holds a receiver.
    stopped: watch::Sender<bool>,
    /// The thread of the group's actors, apart from judging and from requests.
    arbiter: OnceLock<ArbiterHandle>,
}

impl TaskGroup {
    /// Creates a group without tasks.
    #[must_use]
    pub fn new(supervision: &Supervision) -> Self {
        Self {
            supervision: supervision.clone(),
            stopped: watch::Sender::new(false),
            arbiter: OnceLock::new(),
        }
    }

    /// Starts a job as an actor. After a panic, it begins again from this value.
    pub fn spawn_job(&self, name: &'static str, job: impl Job + Clone + Send) {
        let runner = self.runner(name);
        self.start_actor(name, Box::new(move || runner.clone().repeat(job.clone())));
    }

    /// Registers a job that [`TaskGroup::spawn_job`] cannot start, such as one with its own thread.
    #[must_use]
    pub fn runner(&self, name: &'static str) -> Runner {
        self.supervision.jobs().runner(name)
    }

    /// Starts a task as an actor, and returns once `work` has been called. The task shares a thread
    /// with the other actors of the group, so it must not block.
    pub fn spawn_actor<S, F>(
        &self,
        name: &'static str,
        state: S,
        work: impl Fn(S) -> F + Send + 'static,
    ) where
        S: Clone + Send + 'static,
        F: Future<Output = ()> + 'static,
    {
        self.start_actor(name, Box::new(move || Box::pin(work(state.clone()))));
    }

    /// Starts a task on a thread of its own, for work that blocks or that nothing may delay.
    ///
    /// # Errors
    /// Fails if the thread cannot be created.
    pub fn spawn_thread<S, F>(
        &self,
        name: &'static str,
        state: S,
        work: impl Fn(S) -> F + Send + 'static,
    ) -> std::io::Result<()>
    where
        S: Clone + Send + 'static,
        F: Future<Output = ()> + 'static,
    {
        self.start_thread(name, Box::new(move || Box::pin(work(state.clone()))))
    }

    /// Stops the tasks, and waits at most `timeout` for them.
    pub async fn stop(&self, timeout: Duration) {
        self.stopped.send_replace(true);
        if tokio::time::timeout(timeout, self.stopped.closed())
            .await
            .is_err()
        {
            tracing::warn!("a background task did not stop in time");
        }
    }

    fn start_actor(&self, name: &'static str, work: Work) {
        let (starting, started) = mpsc::sync_channel(0);
        let supervision = self.supervision.clone();
        let stopped = self.stopped.subscribe();
        let arbiter = self.arbiter.get_or_init(|| Arbiter::new().handle());
        arbiter.spawn_fn(move || {
            supervision.supervise(name, MAILBOX, |ctx| Task {
                work,
                stopped,
                starting: Some(starting),
                _address: ctx.address(),
            });
        });
        // The actor drops the sender.
        let _ = started.recv();
    }

    fn start_thread(&self, name: &'static str, work: Work) -> std::io::Result<()> {
        let mut stopped = self.stopped.subscribe();
        let registry = self.supervision.registry().clone();
        let thread = self.supervision.supervise_thread(name, move |beat| {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()
                .unwrap_or_else(|error| panic!("failed to start a runtime: {error}"));
            let ended = catch_unwind(AssertUnwindSafe(|| {
                runtime.block_on(async {
                    let turns = registry.turns(name);
                    let mut work = work();
                    let work = std::future::poll_fn(|cx| turns.measure(|| work.poll_unpin(cx)));
                    tokio::select! {
                        () = work => {}
                        _ = stopped.wait_for(|stopped| *stopped) => {}
                        () = beat.respond_to_watchdog() => {}
                    }
                })
            }));
            // Spawned tasks that block must delay neither a restart nor the end of the process.
            runtime.shutdown_background();
            ended.unwrap_or_else(|panic| resume_unwind(panic));
        });
        thread.map(drop)
    }
}

struct Task {
    work: Work,
    /// Dropped after `work`, so that a stopped group holds nothing.
    stopped: watch::Receiver<bool>,
    starting: Option<mpsc::SyncSender<()>>,
    /// An actor is restarted only while it has an address.
    _address: Addr<Self>,
}

impl Actor for Task {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        let _starting = self.starting.take();
        let work = (self.work)();
        let mut stopped = self.stopped.clone();
        let run = async move {
            tokio::select! {
                () = work.then(|()| std::future::pending()) => {}
                _ = stopped.wait_for(|stopped| *stopped) => {}
            }
        };
        ctx.spawn(ActorFutureExt::map(run.into_actor(self), |(), _, ctx| {
            ctx.stop()
        }));
    }
}

impl Supervised for Task {}

crate::impl_supervision_handlers!(Task);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Faults, PanicPlace};

    #[actix::test]
    async fn a_panic_restarts_one_task_and_a_stop_ends_all() {
        let tree = Supervision::new(Faults::on(), |escalation| panic!("{escalation:?}"));
        let group = TaskGroup::new(&tree);
        let (starts, mut started) = tokio::sync::mpsc::channel(8);
        let work = |(name, starts): (&'static str, tokio::sync::mpsc::Sender<_>)| async move {
            starts.send(name).await.unwrap();
            std::future::pending::<()>().await;
        };
        for name in ["a", "b", "thread"] {
            match name {
                "thread" => group
                    .spawn_thread(name, (name, starts.clone()), work)
                    .unwrap(),
                _ => group.spawn_actor(name, (name, starts.clone()), work),
            }
            assert_eq!(started.recv().await, Some(name));
        }
        for name in ["a", "thread", "b"] {
            assert!(tree.inject_panic(name, PanicPlace::Spawned));
            assert_eq!(started.recv().await, Some(name));
        }
        drop(starts);
        group.stop(Duration::from_secs(60)).await;
        assert_eq!(started.recv().await, None);
    }
}
