//! Keeps the records that clients can add in bulk out of the disk's reserve. Deletions, sign-ins,
//! clarifications and small corrections may use it.

use judging::records::{ACCOUNT, CONTEST, LOGO, REJUDGING, RUN_FILE, RecordSet, WEBHOOK};

use super::{RecordError, Records};
use crate::disk_space;

const BULK_KINDS: [&str; 6] = [ACCOUNT, CONTEST, LOGO, REJUDGING, RUN_FILE, WEBHOOK];
/// A change that adds no more than this is never refused.
const CORRECTION_BYTES: u64 = 256;
/// A change up to this size is refused when submissions are, and a larger one when uploads are.
const SMALL_BYTES: u64 = 16 << 10;
/// The disk space for each byte of a record, in the redo files and in sled's log.
const AMPLIFICATION: u64 = 4;

impl Records {
    /// Checks that the disk has room for these writes.
    pub(super) fn check_disk_space(&self, sets: &[RecordSet]) -> Result<(), RecordError> {
        if let Some(shortage) = self.store.shortage() {
            return Err(RecordError::Shortage(shortage));
        }
        if self.store.is_out_of_space() {
            return Err(RecordError::DiskFull);
        }
        let size = |set: &RecordSet| {
            if set.value.is_empty() {
                0
            } else {
                set.bytes() as u64
            }
        };
        let bulk = sets
            .iter()
            .filter(|set| BULK_KINDS.contains(&set.kind.as_str()));
        let mut added: u64 = bulk.clone().map(size).sum();
        if self.fits(added) {
            return Ok(());
        }
        for set in bulk {
            let replaced = self.known(&set.kind, &set.key)?;
            added = added.saturating_sub(replaced.as_ref().map_or(0, size));
        }
        self.fits(added).ok_or(RecordError::DiskFull)
    }

    fn fits(&self, added: u64) -> bool {
        let config = &self.store.shared.config;
        let reserves = if added <= SMALL_BYTES { 1 } else { 2 };
        added <= CORRECTION_BYTES
            || disk_space::free_and_reserved(&config.dir, config.reserve_bytes)
                .is_none_or(|(free, reserved)| free >= AMPLIFICATION * added + reserves * reserved)
    }
}
