//! The place of a client in the list of verdicts.
//!
//! After a restore, a gateway's time alone or the loss of a stream's end, a sequence number can
//! stand for another event than the client has seen. **Invariant**: a cursor that this log cannot
//! recognise goes back, so that its reader gets verdicts twice and skips none.

use serde::{Deserialize, Serialize};

use crate::event_log::EventLog;
use crate::{LoggedVerdict, ReplicaState, Store, StoreError};

const HASH_DIGITS: usize = 12;
/// The number of events before a deleted one whose times are compared with its time.
const NEIGHBOURS: u16 = 256;

/// A sequence number and a text of the form `<hash of the judgement><time>.<branch>`. A cursor
/// behind a hidden verdict has only the branch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerdictCursor(u64, String);

impl VerdictCursor {
    /// The sequence number after which to read.
    #[must_use]
    pub fn seq(&self) -> u64 {
        self.0
    }

    /// Moves behind a verdict.
    pub fn advance_past(&mut self, verdict: &LoggedVerdict) {
        *self = Self::new(verdict.seq, &name_of(verdict), self.parts().1);
    }

    /// Moves behind a verdict that the reader must learn nothing about.
    pub fn advance_past_hidden(&mut self, seq: u64) {
        *self = Self::new(seq, "", self.parts().1);
    }

    fn new(seq: u64, name: &str, branch: &str) -> Self {
        Self(seq, format!("{name}.{branch}"))
    }

    fn parts(&self) -> (&str, &str) {
        self.1.split_once('.').unwrap_or_default()
    }
}

fn name_of(verdict: &LoggedVerdict) -> String {
    format!(
        "{}{:x}",
        short_hash(&verdict.judgement.to_string()),
        verdict.at.0
    )
}

/// Names the numbering of a store's events. The gateways of one history share it.
fn branch_of(state: &ReplicaState) -> String {
    let history = state
        .history
        .as_ref()
        .map(|history| history.id)
        .unwrap_or_default();
    let parted_at = state
        .position
        .as_ref()
        .filter(|_| state.is_changed)
        .map_or(0, |position| position.offset + 1);
    let restored_at = state.restored_at.map_or(0, |time| time.0);
    short_hash(&format!("{history} {parted_at} {restored_at}"))
}

fn short_hash(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex()[..HASH_DIGITS].to_owned()
}

impl Store {
    /// Returns the cursor from which a reader continues in this store.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn resolve_verdict_cursor(
        &self,
        cursor: &VerdictCursor,
    ) -> Result<VerdictCursor, StoreError> {
        let own_branch = branch_of(&self.replica_state()?);
        let seq = cursor.seq();
        let (name, branch) = cursor.parts();
        let is_own = branch == own_branch;
        let start = VerdictCursor::new(0, "", &own_branch);
        let same = VerdictCursor::new(seq, name, &own_branch);
        if seq == 0 || seq > self.event_log().last_seq() {
            return Ok(start);
        }
        let event = self
            .event_log()
            .read(seq - 1, 1)
            .map_err(|error| StoreError::Broken(error.to_string()))?;
        if event.first().is_some_and(|event| event.seq == seq) {
            let verdict = self.verdicts_after(seq - 1, 1)?.pop();
            let fits = verdict
                .is_some_and(|verdict| verdict.seq == seq && name_of(&verdict).starts_with(name));
            return Ok(if fits && (is_own || !name.is_empty()) {
                same
            } else {
                start
            });
        }
        // Retention or an erasure has deleted the event, which may have been another one.
        if !is_own || self.is_skipped_seq(seq)? {
            return Ok(start);
        }
        let time = name
            .get(HASH_DIGITS..)
            .and_then(|digits| i64::from_str_radix(digits, 16).ok());
        // What replaces the lost end of a stream is newer than all that was read from it.
        let is_newer = |verdict: &LoggedVerdict| {
            verdict.seq < seq && time.is_some_and(|time| verdict.at.0 > time)
        };
        let near = self.verdicts_after(seq.saturating_sub(NEIGHBOURS.into()), NEIGHBOURS.into())?;
        Ok(match near.iter().position(is_newer) {
            None => same,
            Some(0) => start,
            Some(first) => VerdictCursor::new(near[first - 1].seq, "", &own_branch),
        })
    }
}
