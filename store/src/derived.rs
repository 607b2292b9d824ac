//! Rows that follow from other rows, so that a request reads little more than it returns.
//!
//! **Invariants**: they are local to this store, and no snapshot or backup contains them. A commit
//! updates them together with the rows that they follow from. A store that lacks them builds them
//! in short steps between other commits, and until then readers use the original rows.

pub(crate) mod attempts;
pub(crate) mod decisions;
pub(crate) mod lookups;
mod sources;
pub(crate) mod state;
pub(crate) mod tallies;
pub(crate) mod teams;
#[cfg(test)]
mod tests;
pub(crate) mod times;
pub(crate) mod totals;
pub(crate) mod users;

use std::time::Duration;

use tokio::sync::watch;

use self::attempts::NewSummaries;
use self::state::{Basis, State};
use crate::database::tables::Table;
use crate::event_log::LogError;
use crate::schema::keys;
use crate::schema::layouts::SubmissionRecord;
use crate::writer::fold::Batch;
use crate::writer::requests::Replication;
use crate::{Store, StoreError};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// The pause between two steps of building, which leaves the store's thread to requests.
const STEP_PAUSE: Duration = Duration::from_millis(2);
/// The shortest time between two looks for missing rows.
const MIN_PAUSE: Duration = Duration::from_secs(1);

/// The first byte of a key in [`Table::Derived`].
#[derive(Clone, Copy)]
#[repr(u8)]
enum Section {
    Lookups = 0,
    TeamFigures = 1,
    ResultDays = 2,
    SharedTenants = 3,
    Times = 4,
    Attempts = 5,
    Tallies = 6,
    /// The sections from here to [`Section::Unjudged`] are built and cleared together.
    FullScores = 7,
    Statistics = 8,
    Usage = 9,
    Unjudged = 10,
    Decisions = 11,
    /// It is the last row, so that an interrupted clearing of the table is noticed.
    State = u8::MAX,
}

impl Section {
    fn key(self, parts: &[&[u8]]) -> Vec<u8> {
        [&[self as u8][..], &parts.concat()].concat()
    }
}

/// A request that changes only derived rows.
pub(crate) enum Derive {
    /// Build the next few of the missing rows.
    Build,
    /// Store what a reader has summarised.
    Summaries(NewSummaries),
}

/// What a batch has done that concerns the derived rows, besides its writes.
#[derive(Default)]
pub(crate) struct DerivedChanges {
    /// The sequence number and the time of receipt of each new submission.
    accepted: Vec<(u64, i64)>,
    /// The sequence numbers of the deleted submissions.
    deleted: Vec<u64>,
    /// The amended and deleted submissions, each as its user's list and its sequence number.
    changed: Vec<(Vec<u8>, u64)>,
    /// The same for the submissions that have got their verdict.
    judged: Vec<(Vec<u8>, u64)>,
    /// No two of them overlap.
    summaries: Vec<NewSummaries>,
    builds: bool,
}

impl DerivedChanges {
    pub(crate) fn accepted(&mut self, record: &SubmissionRecord) {
        self.accepted.push((record.seq, record.received_at));
    }

    pub(crate) fn judged(&mut self, record: &SubmissionRecord) {
        // A run is no attempt, with or without its result.
        if !record.problem.is_empty() {
            let list = keys::of_user(&record.tenant, &record.user);
            self.judged.push((list, record.seq));
        }
    }

    pub(crate) fn amended(&mut self, record: &SubmissionRecord) {
        let list = keys::of_user(&record.tenant, &record.user);
        self.changed.push((list, record.seq));
    }

    pub(crate) fn deleted(&mut self, record: &SubmissionRecord) {
        self.amended(record);
        self.deleted.push(record.seq);
    }
}

impl Batch<'_> {
    /// Notes a request, which [`Batch::write_derived`] carries out.
    pub(crate) fn derive(&mut self, request: Derive) -> Result<(), StoreError> {
        let changes = &mut self.index.derived;
        match request {
            Derive::Build => changes.builds = true,
            Derive::Summaries(new) => {
                changes.summaries.retain(|earlier| !earlier.overlaps(&new));
                changes.summaries.push(new);
            }
        }
        // A batch without a write is not sealed.
        State::read(self.database)?.write(self)
    }

    /// Updates the derived rows. It is called once for a batch, after the rows that they follow
    /// from are written.
    pub(crate) fn write_derived(&mut self) -> Result<(), StoreError> {
        let changes = std::mem::take(&mut self.index.derived);
        let mut state = State::read(self.database)?;
        self.remove_times(&changes.deleted)?;
        // Building reads the rows as they were before this batch, so it precedes the changes.
        if changes.builds && state.has_all_sources() {
            self.build_times(&mut state)?;
        } else if changes.builds {
            self.build_from_sources(&mut state)?;
        }
        self.follow_sources(&state)?;
        if state.has_times() {
            self.add_times(&mut state, &changes.accepted)?;
        }
        self.remove_summaries(&changes.judged)?;
        self.remove_summaries(&changes.changed)?;
        state.epoch = state.epoch.wrapping_add(changes.changed.len() as u64);
        for new in changes.summaries {
            self.put_summaries(&state, new)?;
        }
        self.write_totals(&mut state.totals, changes.builds)?;
        state.basis = Basis::after(self)?;
        state.write(self)
    }
}

impl Store {
    /// Returns the job that builds the derived rows whenever some are missing: after an upgrade, a
    /// restore, a recovery or a snapshot.
    pub fn derived_rows_job(self) -> impl Job + Clone + Send {
        DerivedRowsJob {
            changes: self.watch_records(),
            store: self,
        }
    }

    /// Builds the missing derived rows.
    ///
    /// # Errors
    /// [`LogError`] when the store cannot be read or written. The finished steps are kept.
    pub async fn build_missing_derived_rows(&self) -> Result<(), LogError> {
        let is_complete = || match self.shared.with(State::read) {
            Ok(state) => {
                Ok(state.has_all_sources() && state.has_times() && state.totals.is_complete())
            }
            Err(error) => Err(LogError::Failed(error.to_string())),
        };
        if is_complete()? {
            return Ok(());
        }
        let check_disk_space = || match self.has_disk_space() {
            true => Ok(()),
            false => Err(LogError::Failed("the disk is short of space".to_owned())),
        };
        check_disk_space()?;
        tracing::info!("building lookup tables; some requests are slower until that is done");
        while !is_complete()? {
            check_disk_space()?;
            self.build_step().await?;
            self.faults().crash_point("store.derived_step");
            tokio::time::sleep(STEP_PAUSE).await;
        }
        tracing::info!("the lookup tables are built");
        Ok(())
    }

    async fn build_step(&self) -> Result<(), LogError> {
        let request = Replication::Derive(Derive::Build);
        self.replication(request, 0, |_| {}).await.map(drop)
    }
}

/// Whether a prefixed key is that of a derived row.
pub(crate) fn is_derived(key: &[u8]) -> bool {
    key.first() == Some(&(Table::Derived as u8))
}

#[derive(Clone)]
struct DerivedRowsJob {
    store: Store,
    changes: watch::Receiver<u64>,
}

impl Job for DerivedRowsJob {
    fn schedule(&self) -> Schedule {
        Schedule::on_demand().with_min_pause(MIN_PAUSE)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        self.changes.mark_unchanged();
        self.store.build_missing_derived_rows().await?;
        Ok(Next::WhenWorkArrives)
    }

    async fn work_arrives(&mut self) {
        // The store keeps the sender.
        let _ = self.changes.changed().await;
    }
}
