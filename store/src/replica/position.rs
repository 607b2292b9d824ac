//! The stored position of a replica in its log.

use bincode::{Decode, Encode};

use crate::StoreError;
use crate::database::Database;
use crate::database::tables::Table;
use crate::schema::codec::{Record, decode};
use crate::schema::keys;
use crate::writer::requests::Position;

/// `meta/position`.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct PositionRecord {
    pub(crate) offset: u64,
    pub(crate) anchor: String,
}

impl Record for PositionRecord {
    const VERSION: u8 = 1;
}

pub(crate) fn position(database: &Database) -> Result<Option<Position>, StoreError> {
    let record = database.get(Table::Meta, keys::POSITION)?;
    let record = record
        .as_deref()
        .map(decode::<PositionRecord>)
        .transpose()?;
    Ok(record.map(|PositionRecord { offset, anchor }| Position { offset, anchor }))
}
