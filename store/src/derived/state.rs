//! Says how far the derived rows are built, and which state of the store they reflect.

use std::hash::{BuildHasher, RandomState};

use bincode::{Decode, Encode};

use super::Section;
use super::sources::Source;
use super::totals::Stage;
use crate::StoreError;
use crate::database::tables::Table;
use crate::database::{Database, applied, read};
use crate::index::IndexedRecord;
use crate::schema::codec::Record;
use crate::schema::keys;
use crate::writer::fold::Batch;

/// The last row of the derived table.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct State {
    pub(super) basis: Basis,
    /// The position in [`Source::ALL`] of the source that is being built.
    pub(super) source: usize,
    /// The rows of that source below this key are reflected.
    pub(super) next_key: Vec<u8>,
    /// The last event that the times reflect, or `None` once they reflect all.
    pub(super) times_through: Option<u64>,
    /// The latest time of receipt so far.
    pub(super) latest_time: i64,
    /// Changes with each amendment and deletion. It starts at random, so that it also tells this
    /// database from one that it has replaced.
    pub(super) epoch: u64,
    pub(super) totals: Stage,
}

impl Record for State {
    const VERSION: u8 = 4;
}

/// Values of which one changes with every write that concerns derived rows.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub(super) struct Basis {
    seq: u64,
    submissions: u64,
    records_digest: Option<Vec<u8>>,
}

impl Basis {
    fn of(database: &Database) -> Result<Self, StoreError> {
        let digest = database.get(Table::Meta, keys::RECORDS)?;
        Ok(Self {
            seq: applied(database)?,
            submissions: IndexedRecord::read(database)?.submissions,
            records_digest: digest.map(|bytes| bytes.to_vec()),
        })
    }

    pub(super) fn after(batch: &Batch<'_>) -> Result<Self, StoreError> {
        let before = IndexedRecord::read(batch.database)?.submissions;
        Ok(Self {
            seq: batch.seq,
            submissions: before.saturating_add_signed(batch.index.submissions),
            records_digest: batch.value(Table::Meta, keys::RECORDS)?,
        })
    }
}

impl State {
    /// Without a row, nothing is built. An empty store has nothing to build.
    pub(super) fn read(database: &Database) -> Result<Self, StoreError> {
        if let Some(stored) = Self::stored(database)? {
            return Ok(stored);
        }
        let basis = Basis::of(database)?;
        let is_empty = basis == Basis::default();
        Ok(Self {
            basis,
            source: if is_empty { Source::ALL.len() } else { 0 },
            next_key: Vec::new(),
            times_through: (!is_empty).then_some(0),
            latest_time: i64::MIN,
            epoch: RandomState::new().hash_one(0),
            totals: if is_empty {
                Stage::Empty
            } else {
                Stage::Clearing
            },
        })
    }

    fn stored(database: &Database) -> Result<Option<Self>, StoreError> {
        read(database, Table::Derived, &Section::State.key(&[]))
    }

    pub(super) fn write(&self, batch: &mut Batch<'_>) -> Result<(), StoreError> {
        batch.put(Table::Derived, Section::State.key(&[]), self)
    }

    /// Whether all rows of a source are reflected.
    pub(super) fn has(&self, source: Source) -> bool {
        (source as usize) < self.source
    }

    /// Whether one row of a source is reflected, so that its changes have to be followed.
    pub(super) fn has_row(&self, source: Source, key: &[u8]) -> bool {
        (source as usize, key) < (self.source, &self.next_key[..])
    }

    pub(super) fn has_all_sources(&self) -> bool {
        self.source >= Source::ALL.len()
    }

    pub(super) fn has_times(&self) -> bool {
        self.times_through.is_none()
    }
}

/// Whether the derived rows must be discarded, because another version has changed the store.
pub(crate) fn is_outdated(database: &Database) -> Result<bool, StoreError> {
    match State::stored(database) {
        Ok(None) => Ok(false),
        Ok(Some(state)) => Ok(state.basis != Basis::of(database)?),
        Err(StoreError::Codec(_)) => Ok(true),
        Err(error) => Err(error),
    }
}
