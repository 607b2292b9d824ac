//! The part of a log in which each gateway expired data by itself, and the entry that ends it.
//! Every stream begins with such a part.
//!
//! Until that entry, replicas differ in what they have deleted. Three rules keep their sequence
//! numbers and digests equal all the same. They apply to nothing after it:
//!
//! - An amendment takes a number even if its submission is gone.
//! - A submission says at which number its idempotency key was unused.
//! - The write of a record that can expire enters the digest even if it loses.

use crate::database::tables::Table;
use crate::index::arrivals::oldest_first;
use crate::schema::keys;
use crate::writer::fold::Batch;
use crate::{Store, StoreError};

/// `meta/shared-expiry`: only the log deletes replicated rows.
const SHARED_EXPIRY: &[u8] = b"shared-expiry";

impl Batch<'_> {
    pub(crate) fn has_shared_expiry(&self) -> Result<bool, StoreError> {
        self.has(Table::Meta, SHARED_EXPIRY)
    }

    /// Whether this store follows a log that alone may delete its replicated rows.
    pub(crate) fn expires_through_stream(&self) -> Result<bool, StoreError> {
        Ok(self.has_shared_expiry()?
            && self.has(Table::Meta, keys::POSITION)?
            && !self.has(Table::Meta, keys::CHANGED)?)
    }

    /// Whether the three rules above apply.
    pub(crate) fn masks_local_expiry(&self) -> bool {
        self.has_history && !self.is_expiry_shared
    }

    /// Ends local expiry. The digest takes in which submissions and records there are, so that
    /// replicas which have deleted different ones find out.
    pub(crate) fn start_shared_expiry(&mut self) -> Result<(), StoreError> {
        if self.is_expiry_shared {
            return Ok(());
        }
        self.is_expiry_shared = true;
        self.put_empty(Table::Meta, SHARED_EXPIRY.to_vec());
        let mut hasher = blake3::Hasher::new();
        for id in oldest_first(self.database, &keys::everybody(), 0) {
            hasher.update(id?.0.as_bytes());
        }
        let records = self.value(Table::Meta, keys::RECORDS)?;
        hasher.update(&records.unwrap_or_else(|| vec![0; 32]));
        self.digest.add(hasher.finalize().as_bytes());
        Ok(())
    }

    /// Adds an effect to the digest that counts only after local expiry has ended.
    pub(crate) fn note_effect(&mut self, effect: &[u8]) {
        if self.is_expiry_shared {
            self.digest.add(effect);
        }
    }
}

impl Store {
    /// Whether this is a replica whose submissions and records are deleted only by its stream.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn expires_only_through_stream(&self) -> Result<bool, StoreError> {
        self.read_ledger(|batch| batch.expires_through_stream())
    }
}
