//! The components and the state for contests. Other features cannot reach them.

use std::sync::Arc;

use actors::contests::Registry;
use actors::problems::ProblemLibrary;
use actors::scoreboard::Boards;
use judging::drafts::SubmissionSizeLimits;
use sandboxes::languages::Catalogue;
use store::Store;
use store::event_log::EventLog;
use store::records::Records;
use tokio::sync::Semaphore;

use super::balloons::BalloonIndexes;
use super::clarifications::Indexes;
use super::clocks::waiting::WaitingStarts;
use super::contest_api::Projections;
use crate::ServiceDependencies;

pub(crate) struct ContestParts {
    pub(super) store: Store,
    pub(super) log: Arc<dyn EventLog>,
    pub(super) boards: Arc<Boards>,
    pub(super) library: ProblemLibrary,
    pub(super) catalogue: Catalogue,
    pub(super) registry: Arc<Registry>,
    pub(super) is_judging: bool,
    pub(super) default_bounds: SubmissionSizeLimits,
    pub(super) records: Records,
    /// Computing a past scoreboard takes time linear in the submissions, and anyone may ask for it.
    pub(super) past_scoreboards: Arc<Semaphore>,
    pub(super) projections: Projections,
    pub(super) waiting_starts: WaitingStarts,
    pub(super) clarifications: Indexes,
    pub(super) balloons: Arc<BalloonIndexes>,
}

impl ContestParts {
    pub(crate) fn new(parts: &ServiceDependencies) -> Self {
        Self {
            store: parts.store.clone(),
            log: Arc::clone(&parts.log),
            boards: Arc::clone(&parts.boards),
            library: parts.problems.clone(),
            catalogue: parts.catalogue.clone(),
            registry: Arc::clone(&parts.contests),
            is_judging: parts.is_judging,
            default_bounds: parts.default_bounds,
            records: parts.records.clone(),
            past_scoreboards: Arc::new(Semaphore::new(1)),
            projections: Projections::default(),
            waiting_starts: WaitingStarts::default(),
            clarifications: Indexes::default(),
            balloons: Arc::default(),
        }
    }
}
