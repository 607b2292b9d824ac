//! Hands over revocations, the records that no recent commit has written, and kept results.

use actors::janitor::RecordScan;
use judging::erasures::Erasure;
use judging::records::{
    ACCOUNT, CLUSTER, DELIVERY, DISABLED, ERASURE, KEY, NAME, PASSWORD, PRODUCER, REVISION, RIGHTS,
    RecordSet, SESSION,
};
use store::{Store, StoreError};

use super::{Detached, Pass, blocking};
use crate::cursor::Cursor;
use crate::messages::StreamMessage;

/// The number of results in one message.
const CHUNK: usize = 256;

impl Pass<'_> {
    /// Returns the history's version of a record.
    pub(super) fn current(&self, set: &RecordSet) -> Result<Option<RecordSet>, StoreError> {
        self.new.record(&set.kind, &set.key)
    }

    pub(super) async fn records(&mut self) -> Result<(), Detached> {
        let mut scan = RecordScan::new(self.old, None);
        while let Some((chunk, rest)) = scan.advance().await? {
            scan = rest;
            let mut parcels = Vec::new();
            for own in chunk.needed {
                let current = self.current(&own)?;
                if let Some(set) = self.merge(own, current.as_ref())? {
                    parcels.push(self.parcel(StreamMessage::Record(set)));
                }
            }
            metrics::counter!("gavel_records_republished_total").increment(parcels.len() as u64);
            self.send(parcels).await?;
        }
        Ok(())
    }

    /// Returns the write to publish, if any.
    fn merge(
        &mut self,
        own: RecordSet,
        current: Option<&RecordSet>,
    ) -> Result<Option<RecordSet>, StoreError> {
        // A cursor counts in the numbers of the old store.
        let is_cursor = own.kind == DELIVERY && serde_json::from_str::<Cursor>(&own.value).is_ok();
        if is_cursor || current.is_some_and(|it| it.value == own.value) {
            return Ok(None);
        }
        if let (ERASURE, Some(current), false) = (&*own.kind, current, self.is_rival) {
            return Ok(widen_erasure(&own, current));
        }
        let (is_later, has_changed) = (
            own.replaces(current),
            self.is_rival || current.is_some_and(|it| self.is_after_parting(it)),
        );
        let is_removed = self.has_removed_account(current)?;
        let is_doubtful = match &*own.kind {
            // These could undo the history's own revocation.
            RIGHTS | PASSWORD => has_changed,
            // The name may now be another person's.
            ACCOUNT => has_changed && !is_removed,
            ERASURE | NAME | PRODUCER => self.is_rival,
            _ => false,
        };
        if is_later && revokes(&own) && !is_doubtful {
            return Ok(Some(own));
        }
        let is_listed = self
            .of_commits
            .contains(&(own.kind.clone(), own.key.clone()));
        // Only a write after the parting is known to have seen an earlier deletion.
        let revives = current.is_some_and(|it| it.value.is_empty())
            && (has_changed || !self.is_after_parting(&own));
        let is_bookkeeping = is_bookkeeping(&own);
        let fits = !revives && (is_bookkeeping && !is_doubtful || !has_changed);
        if is_later && !is_listed && self.may_send && fits {
            return Ok(Some(own));
        }
        // A new account or session hides the deletion of the one whose key it has taken.
        let is_replaced = is_removed || own.kind == SESSION && is_later && !has_changed;
        let deletion = current
            .filter(|it| is_replaced && !it.value.is_empty())
            .map(|it| RecordSet {
                value: String::new(),
                revision: it.revision + 1,
                ..it.clone()
            });
        if !is_listed
            && (!is_bookkeeping || is_doubtful)
            && (is_later || self.is_rival || self.is_after_parting(&own) && self.state.is_changed)
        {
            self.kept.add(format!("record {} {:?}", own.kind, own.key));
            self.kept.note_record(own);
        }
        Ok(deletion)
    }

    /// Whether a record of the history is an account that the old store has removed. A removal also
    /// deletes the password, whose key is the account's id.
    fn has_removed_account(&self, current: Option<&RecordSet>) -> Result<bool, StoreError> {
        let account = current
            .filter(|it| it.kind == ACCOUNT)
            .and_then(|it| serde_json::from_str::<serde_json::Value>(&it.value).ok());
        let Some(id) = account.as_ref().and_then(|it| it["id"].as_str()) else {
            return Ok(false);
        };
        let password = self.old.record(PASSWORD, id)?;
        Ok(password.is_some_and(|it| it.value.is_empty()))
    }

    /// Hands over what remains of the submissions that the old store has deleted.
    pub(super) async fn results(&mut self) -> Result<(), Detached> {
        let mut after = None;
        while self.may_send {
            let rows = blocking(self.old, move |it| it.kept_rows(after.as_ref(), CHUNK)).await?;
            after = rows.last().cloned();
            if rows.is_empty() {
                break;
            }
            let missing = self.new.missing_kept_rows(rows)?;
            if !missing.is_empty() {
                self.send(vec![self.parcel(StreamMessage::Results(missing))])
                    .await?;
            }
        }
        Ok(())
    }
}

fn is_bookkeeping(set: &RecordSet) -> bool {
    !set.is_committed() || [REVISION, CLUSTER].contains(&&*set.kind)
}

/// Whether two stores have different writes of one committed record.
pub(super) async fn have_conflict(old: &Store, new: &Store) -> Result<bool, Detached> {
    let mut scan = RecordScan::new(old, None);
    while let Some((chunk, rest)) = scan.advance().await? {
        scan = rest;
        for own in chunk.needed.iter().filter(|it| !is_bookkeeping(it)) {
            if new
                .record(&own.kind, &own.key)?
                .is_some_and(|it| it != *own)
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Whether a write takes access or data away.
pub(super) fn revokes(set: &RecordSet) -> bool {
    match &*set.kind {
        KEY | SESSION | ACCOUNT | PRODUCER => set.value.is_empty(),
        ERASURE | DISABLED | PASSWORD | RIGHTS => !set.value.is_empty(),
        // The next account with the name must not inherit from the removed one.
        NAME => set.key.starts_with("user/"),
        _ => false,
    }
}

/// Returns the erasure that covers both, unless the current one does.
fn widen_erasure(own: &RecordSet, current: &RecordSet) -> Option<RecordSet> {
    let [erased, known] = [own, current].map(|it| serde_json::from_str::<Erasure>(&it.value).ok());
    let both = Erasure::new(&(erased?.from..erased?.until), erased?.at, known);
    let value = serde_json::to_string(&both)
        .ok()
        .filter(|_| Some(both) != known)?;
    Some(RecordSet {
        value,
        revision: own.revision.max(current.revision) + 1,
        ..own.clone()
    })
}
