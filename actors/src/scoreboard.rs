//! Live scoreboards. They are built from the store, updated from the event log, and sent to
//! subscribers as immutable [`Table`]s.
//!
//! The API layer holds [`Boards`], and [`ScoreboardActor`] updates it from the log. The scoring
//! rules are in `judging::scoreboards`.

mod boards;
mod table;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use judging::contests::Contest;
pub use judging::scoreboards::View;

pub use boards::{BoardSnapshot, Boards};
pub use table::{Line, Table};

use crate::event_log::{EventBatch, EventLog, follow};
use crate::impl_supervision_handlers;
use crate::store::Store;

/// Events applied per batch, so that the actor can respond to pings in between.
const CHUNK: usize = 256;
/// How often to check for changes that depend on the time.
const TICK: Duration = Duration::from_secs(1);

/// Updates the scoreboards from the event log. Rebuilds them from the store at startup and after a
/// panic.
pub struct ScoreboardActor {
    boards: Arc<Boards>,
    contests: Vec<Arc<Contest>>,
    store: Store,
    log: Arc<dyn EventLog>,
    /// The sequence number that the store had reached when the scoreboards were built.
    built: u64,
}

impl ScoreboardActor {
    /// Creates the actor and builds the scoreboards of these contests before returning.
    pub fn new(
        boards: Arc<Boards>,
        contests: Vec<Arc<Contest>>,
        store: &Store,
        log: Arc<dyn EventLog>,
    ) -> Self {
        let mut actor = Self {
            boards,
            contests,
            store: store.clone(),
            log,
            built: 0,
        };
        actor.rebuild();
        actor
    }

    /// Reads every contest from the store. The log is then followed from an earlier position, which
    /// is safe because applying an event twice changes nothing.
    fn rebuild(&mut self) {
        let seq = self.log.last_seq();
        for contest in &self.contests {
            match self.store.contest_entries(&contest.id) {
                Ok(entries) => self.boards.rebuild(contest, &entries, seq),
                Err(error) => {
                    tracing::error!(contest = %contest.id, %error, "failed to build a scoreboard")
                }
            }
        }
        self.built = seq;
    }
}

impl Actor for ScoreboardActor {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.add_stream(follow(Arc::clone(&self.log), self.built, CHUNK));
        ctx.run_interval(TICK, |actor, _| actor.boards.keep_time());
    }
}

impl Supervised for ScoreboardActor {
    fn restarting(&mut self, _: &mut Self::Context) {
        self.rebuild();
    }
}

impl StreamHandler<EventBatch> for ScoreboardActor {
    fn handle(&mut self, piece: EventBatch, _: &mut Self::Context) {
        self.boards.apply(&piece.events, piece.through);
    }

    fn finished(&mut self, _: &mut Self::Context) {
        tracing::debug!("the event log has ended; scoreboards are no longer updated");
    }
}

impl_supervision_handlers!(ScoreboardActor);
