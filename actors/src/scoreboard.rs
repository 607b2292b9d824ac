//! Live scoreboards. They are built from the store, updated from the event log, and sent to
//! subscribers as immutable [`ScoreboardTable`]s.
//!
//! The API layer holds [`Boards`], and [`ScoreboardActor`] updates it from the log. The scoring
//! rules are in `contests::scoreboards`.

mod amending;
mod board;
mod boards;
mod outcomes;
mod table;
#[cfg(test)]
mod tests;
mod watchers;

use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
pub use contests::scoreboards::View;
use store::event_log::{EventBatch, EventLog, follow};
use supervision::impl_supervision_handlers;

pub use boards::{BoardSnapshot, Boards};
pub use outcomes::OutcomeReader;
pub use table::ScoreboardTable;
pub use watchers::UpdateCost;

/// Events applied per batch, so that the actor can respond to pings in between.
const CHUNK: usize = 256;
/// How often to check for changes that depend on the time.
const TICK: Duration = Duration::from_secs(1);

/// Updates the scoreboards from the event log. Rebuilds them from the store at startup and after a
/// panic.
pub struct ScoreboardActor {
    boards: Arc<Boards>,
    log: Arc<dyn EventLog>,
    /// The sequence number that the store had reached when the scoreboards were built.
    built: u64,
}

impl ScoreboardActor {
    /// Creates the actor, which builds the scoreboards in the background.
    pub fn new(boards: Arc<Boards>, log: Arc<dyn EventLog>) -> Self {
        let mut actor = Self {
            boards,
            log,
            built: 0,
        };
        actor.rebuild();
        actor
    }

    /// Reads the contests from the store. The log is then followed from an earlier position, which
    /// is safe because applying an event twice changes nothing.
    fn rebuild(&mut self) {
        self.built = self.log.last_seq();
        self.boards.reload_all();
    }
}

impl Actor for ScoreboardActor {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.add_stream(follow(Arc::clone(&self.log), self.built, CHUNK));
        ctx.run_interval(TICK, |actor, _| actor.boards.keep_time());
        ctx.spawn(fut::wrap_future(Arc::clone(&self.boards).keep_updating()));
        let boards = Arc::clone(&self.boards);
        let mut records = self.boards.store().watch_records();
        ctx.spawn(fut::wrap_future(async move {
            while records.changed().await.is_ok() {
                boards.follow_edits();
            }
        }));
    }
}

impl Supervised for ScoreboardActor {
    fn restarting(&mut self, _: &mut Self::Context) {
        self.rebuild();
    }
}

impl StreamHandler<EventBatch> for ScoreboardActor {
    fn handle(&mut self, piece: EventBatch, _: &mut Self::Context) {
        self.boards.route(&piece.events, piece.through);
    }

    fn finished(&mut self, _: &mut Self::Context) {
        tracing::debug!("the event log has ended; scoreboards are no longer updated");
    }
}

impl_supervision_handlers!(ScoreboardActor);
