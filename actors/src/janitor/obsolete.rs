//! Decides which records are no longer needed. They are purged, and a handover leaves them out.
//!
//! **Invariant**: only records are obsolete that do no harm if a replay brings them back. The
//! deletions of keys, accounts, contests and everything else that grants access stay forever.

use judging::amendments::{
    OPEN_REJUDGING_KEY_PREFIX, REJUDGING_HEAD_KEY_PREFIX, rejudging_submissions_key_prefix,
};
use judging::ids::{SubmissionId, Timestamp};
use judging::records::{
    DELIVERY, IMPORT, PACKAGE, REJUDGING, REQUEST, RUN_FILE, RecordSet, WITHDRAWN, WORKSPACE,
};
use serde::Deserialize;
use store::{Store, StoreError};

use crate::problems::{Entry, MAX_DELETIONS, VersionState};

pub(super) const DAY_MS: i64 = 86_400_000;
/// The least time for which a rejudging is listed.
const REJUDGING_DAYS: i64 = 30;
/// The time for which an import job is listed.
const IMPORT_DAYS: i64 = 30;

/// Judges records by the state of one store at one time.
pub struct ObsoleteRecordChecker {
    store: Store,
    now: Timestamp,
    /// The time before which inventories have forgotten the deletions of packages.
    forgotten_before: Option<Timestamp>,
}

#[derive(Deserialize)]
struct Members {
    submissions: Vec<SubmissionId>,
}

impl ObsoleteRecordChecker {
    /// Creates the rules for a store.
    #[must_use]
    pub fn new(store: &Store, now: Timestamp) -> Self {
        Self {
            store: store.clone(),
            now,
            forgotten_before: None,
        }
    }

    /// Whether the store has no use for a record. Blocks.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn is_obsolete(&mut self, set: &RecordSet) -> Result<bool, StoreError> {
        // Only whole days count, so that gateways with slightly different clocks agree.
        let days = self.now.0 / DAY_MS - set.written_at().0 / DAY_MS - 1;
        Ok(match &*set.kind {
            _ if days < 1 => false,
            REQUEST | RUN_FILE => true,
            IMPORT => days >= IMPORT_DAYS,
            WORKSPACE => set.value.is_empty(),
            WITHDRAWN => self.is_gone(&set.key)?,
            // The additional reply addresses of a submission.
            DELIVERY => match set
                .key
                .strip_prefix("reply ")
                .and_then(|it| it.split_once(' '))
            {
                Some((submission, _)) => self.is_gone(submission)?,
                None => false,
            },
            REJUDGING => days >= REJUDGING_DAYS && self.is_of_past_rejudging(&set.key)?,
            PACKAGE => match deleted_at(set) {
                Some(at) => at < self.forgotten_before()?,
                None => false,
            },
            _ => false,
        })
    }

    fn is_gone(&self, submission: &str) -> Result<bool, StoreError> {
        submission
            .parse()
            .map_or(Ok(false), |id| Ok(!self.store.has_submission(id)?))
    }

    /// The head goes when the rejudging has ended and its submissions are gone. The other records
    /// follow it, so that a rejudging exists completely or not at all.
    fn is_of_past_rejudging(&self, key: &str) -> Result<bool, StoreError> {
        let id = key.split('/').nth(1).unwrap_or_default();
        let parent = if key.starts_with(REJUDGING_HEAD_KEY_PREFIX) {
            OPEN_REJUDGING_KEY_PREFIX
        } else {
            REJUDGING_HEAD_KEY_PREFIX
        };
        let parent = self.store.record(REJUDGING, &[parent, id].concat())?;
        if parent.is_some_and(|it| !it.value.is_empty()) {
            return Ok(false);
        }
        if !key.starts_with(REJUDGING_HEAD_KEY_PREFIX) {
            return Ok(true);
        }
        for set in self
            .store
            .records(Some((REJUDGING, &rejudging_submissions_key_prefix(id))))?
        {
            let Ok(Members { submissions }) = serde_json::from_str(&set.value) else {
                return Ok(false);
            };
            for submission in submissions {
                if self.store.has_submission(submission)? {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    fn forgotten_before(&mut self) -> Result<Timestamp, StoreError> {
        if let Some(known) = self.forgotten_before {
            return Ok(known);
        }
        let all = self.store.records(Some((PACKAGE, "")))?;
        let mut times = Vec::from_iter(all.iter().filter_map(deleted_at));
        times.sort_unstable();
        let oldest = times.into_iter().nth_back(MAX_DELETIONS);
        Ok(*self
            .forgotten_before
            .insert(oldest.unwrap_or(Timestamp(i64::MIN))))
    }
}

fn deleted_at(package: &RecordSet) -> Option<Timestamp> {
    let mark = serde_json::from_str::<Entry>(&package.value).ok()?.mark;
    (mark.fate == VersionState::Deleted).then_some(mark.at)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use store::StoreConfig;
    use store::event_log::EventLog;
    use supervision::clock::ManualClock;
    use supervision::{Faults, Supervision};

    use super::*;

    #[tokio::test]
    async fn only_obsolete_records_are_purged() {
        use store::samples::{nth_submission_id, submission_accepted_event};

        let dir = tempfile::tempdir().unwrap();
        let clock = Arc::new(ManualClock::new(Timestamp(9)));
        let tree = Supervision::new(Faults::off(), |_| {});
        let store =
            Store::open(StoreConfig::new(dir.path()), &tree, Arc::clone(&clock) as _).unwrap();
        store
            .event_log()
            .append(vec![submission_accepted_event(1)])
            .await
            .unwrap();
        let cleaner = crate::janitor::tests::cleaner(&store, &Default::default(), clock.clone());
        let of = |kind: &str, key: &str, value: &str| RecordSet {
            kind: kind.to_owned(),
            key: key.to_owned(),
            value: value.to_owned(),
            revision: 9,
        };
        let members = |n| format!(r#"{{"submissions": ["{}"]}}"#, nth_submission_id(n));
        let mut kept = vec![
            of("workspace", "living", "{}"),
            of("withdrawn", &nth_submission_id(1).to_string(), "true"),
            of("rejudging", "head/used", "{}"),
            of("rejudging", "members/used/0", &members(1)),
            of("rejudging", "head/running", "{}"),
            of("rejudging", "open/running", "true"),
        ];
        kept.extend(
            ["key", "account", "contest", "session", "webhook"].map(|kind| of(kind, "a", "")),
        );
        store.write_local_records(kept.clone()).await.unwrap();
        let digest = store.records_digest().unwrap();
        let mut others = vec![
            of("withdrawn", &nth_submission_id(2).to_string(), "true"),
            of("delivery", &format!("reply {} a", nth_submission_id(2)), ""),
            of("run-file", "file/a", "{}"),
            of("request", "claim/a", "{}"),
            of("request", "response/a/b/0", ""),
            of("rejudging", "head/past", "{}"),
            of("rejudging", "members/past/0", &members(2)),
            of("rejudging", "open/past", ""),
        ];
        others.extend((0..300).map(|n| of("workspace", &n.to_string(), "")));
        store.write_local_records(others).await.unwrap();
        for (days, left) in [(1, 308), (1, 3), (30, 2), (0, 0)] {
            clock.advance(std::time::Duration::from_secs(days * 86_400));
            cleaner.purge_obsolete_rows().await.unwrap();
            assert_eq!(store.records(None).unwrap().len(), kept.len() + left);
        }
        let rewritten = store::Removal::Record {
            kind: "workspace".to_owned(),
            key: "living".to_owned(),
            revision: 8,
        };
        store.expire(vec![rewritten]).await;
        assert_eq!(store.records_digest().unwrap(), digest);
    }
}
