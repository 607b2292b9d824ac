//! One actor per workspace, and a parent actor that ends a workspace if its actor panics.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use actix::{
    Actor, ActorContext, ActorFutureExt, Addr, AsyncContext, Context, Handler, Message, Supervised,
    fut,
};
use supervision::{ChildDown, ExitReason, Supervision, impl_supervision_handlers};

use super::life::Life;
use super::running::Running;
use super::{Shared, group, saving};
use crate::link::{Refused, StartOptions};
use crate::state::{Reason, Workspace, WorkspaceHead, until};

/// Orders are handled immediately, so a small mailbox is enough.
const MAILBOX: usize = 32;
/// How long the screen of an ended workspace is kept.
const LINGERS: Duration = Duration::from_mins(2);

#[derive(Message)]
#[rtype(result = "Result<Vec<Workspace>, Refused>")]
pub(super) struct StartWorkspaces(pub(super) Vec<WorkspaceHead>, pub(super) StartOptions);

pub(super) struct Workspaces {
    shared: Arc<Shared>,
    supervision: Supervision,
    children: HashMap<u64, (Arc<Running>, Addr<WorkspaceActor>)>,
    born: u64,
    /// The apps of the previous process that have not been started yet.
    saved: Vec<saving::Manifest>,
}

struct WorkspaceActor;

impl Workspaces {
    pub(super) fn start_on_this_thread(
        shared: Arc<Shared>,
        supervision: &Supervision,
    ) -> Addr<Self> {
        let supply = Arc::clone(&shared.supply);
        actix::spawn(async move { supply.clean_up().await });
        supervision.supervise("workspaces", MAILBOX, |_| Self {
            saved: saving::load(&shared),
            shared,
            supervision: supervision.clone(),
            children: HashMap::new(),
            born: 0,
        })
    }

    fn sweep(&mut self, _: &mut Context<Self>) {
        let shared = Arc::clone(&self.shared);
        shared.all.lock().retain(|_, it| {
            it.status
                .borrow()
                .ended_at
                .is_none_or(|at| !until(at + LINGERS).is_zero())
        });
        shared.generated.sweep();
        shared.sweep_recordings(None);
    }
}

impl Actor for Workspaces {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.run_interval(Duration::from_secs(60), Self::sweep);
        while let Some(saved) = self.saved.pop() {
            let (head, options, status) = saved.resumed();
            match group::plan(
                &self.shared,
                vec![head],
                options,
                self.born as usize,
                Some(&status),
            ) {
                Ok(lives) => drop(self.spawn_all(lives, ctx)),
                Err(error) => tracing::warn!(%error, "failed to start a saved app"),
            }
        }
    }
}

impl Supervised for Workspaces {}

impl Handler<StartWorkspaces> for Workspaces {
    type Result = Result<Vec<Workspace>, Refused>;

    fn handle(
        &mut self,
        StartWorkspaces(heads, options): StartWorkspaces,
        ctx: &mut Self::Context,
    ) -> Self::Result {
        if self.shared.places.is_closed() || self.children.len() >= 2 * self.shared.config.at_once {
            return Err(Refused::NotNow(
                "the host has no capacity for more workspaces; retry later".to_owned(),
            ));
        }
        let lives = group::plan(&self.shared, heads, options, self.born as usize, None)?;
        Ok(self.spawn_all(lives, ctx))
    }
}

impl Workspaces {
    fn spawn_all(&mut self, lives: Vec<Life>, ctx: &mut Context<Self>) -> Vec<Workspace> {
        let mut started = Vec::new();
        for life in lives {
            let running = Arc::clone(&life.running);
            started.push(running.whole());
            self.shared
                .all
                .lock()
                .insert(running.head.id, Arc::clone(&running));
            self.born += 1;
            let child = self.supervision.spawn_linked(
                "workspace",
                self.born,
                ctx.address().recipient(),
                |ctx| {
                    ctx.spawn(
                        fut::wrap_future::<_, WorkspaceActor>(life.live())
                            .map(|(), _, ctx| ctx.stop()),
                    );
                    WorkspaceActor
                },
            );
            self.children.insert(self.born, (running, child));
        }
        self.shared.changed.send_replace(());
        started
    }
}

impl Handler<ChildDown> for Workspaces {
    type Result = ();

    fn handle(&mut self, down: ChildDown, _: &mut Self::Context) {
        if let Some((running, _)) = self.children.remove(&down.id)
            && down.reason != ExitReason::Normal
        {
            actix::spawn(async move {
                running
                    .end(
                        Reason::Failed,
                        "internal error; see the server log",
                        async {},
                    )
                    .await
            });
        }
    }
}

impl Actor for WorkspaceActor {
    type Context = Context<Self>;
}

impl_supervision_handlers!(Workspaces);
impl_supervision_handlers!(WorkspaceActor);
