//! Decides which notices an erasure adds for the readers of verdicts.
//!
//! **Invariant**: a notice is committed with the last write of its erasure, so no reader gets a
//! verdict that it covers afterwards.

use std::collections::HashSet;

use judging::erasures::ERASURES;
use judging::ids::Timestamp;
use judging::tenants::OPERATOR_TENANT;
use serde::{Deserialize, Serialize};
use store::records::{ErasedUser, RecordError, Records};
use store::{Store, StoreError};

use super::Person;
use super::erasing::FOLLOW_UPS;
use crate::access::aggregates::erasures;
use crate::commands::retrying;
use crate::{Refusal, Service};

/// The most notices that the migration adds in one commit.
const BATCH: usize = 10_000;

/// What notices need to know of a user's data. It is read before the data is deleted.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ErasedData {
    /// The latest time of receipt. It is after the erasure if the clock of a gateway was fast.
    pub(super) last_received_at: Option<Timestamp>,
    /// Whether the user's tenant has adopted some of it.
    pub(super) is_partly_adopted: bool,
}

impl Person {
    /// Whether the user has data from before accounts that their tenant has adopted. Blocks.
    pub(super) fn has_adopted_data(&self, store: &Store) -> Result<bool, StoreError> {
        if self.owner.name == OPERATOR_TENANT || self.owner.unnamed.is_empty() {
            return Ok(false);
        }
        let tenants = self.tenants(store)?;
        Ok(tenants.iter().any(|tenant| tenant.name().is_none()))
    }

    /// Returns the notices of the user's erasure at a time.
    pub(super) fn erasure_notices(&self, at: Timestamp, data: ErasedData) -> Vec<ErasedUser> {
        let notice = |tenant: &str, received_until: Timestamp| ErasedUser {
            tenant: tenant.to_owned(),
            user: self.user.clone(),
            at,
            received_until,
        };
        let received_until = data.last_received_at.map_or(at, |last| last.max(at));
        let mut notices = vec![notice(&self.owner.name, received_until)];
        if data.is_partly_adopted {
            // The operator's webhooks and feeds have had the verdicts without a tenant.
            let last_adopted_at = self.owner.unnamed.end.plus_millis(-1);
            notices.push(notice(OPERATOR_TENANT, last_adopted_at));
        }
        notices
    }
}

impl Service {
    /// Adds a notice for each erasure that has none.
    pub(crate) async fn add_notices_of_earlier_erasures(&self) -> Result<(), Refusal> {
        let records = &self.users.records;
        let add_batch = || async {
            let mut tx = records.begin([erasures()]).await?;
            let reader = records.clone();
            let read = self.blocking(move |_| Ok(erasures_without_notice(&reader)));
            let mut missing = read.await??;
            let has_more = missing.len() > BATCH;
            missing.truncate(BATCH);
            records.add_erasure_notices(&mut tx, missing)?;
            tx.commit().await?;
            Ok(has_more)
        };
        while retrying(add_batch).await? {}
        Ok(())
    }
}

/// Returns the finished decisions to erase a user that have no notice, oldest first. Blocks.
fn erasures_without_notice(records: &Records) -> Result<Vec<ErasedUser>, RecordError> {
    let notices = records.read_erasure_notices(None, &mut None, usize::MAX)?;
    let key_of = |tenant: &str, user: &str| ERASURES.key([&tenant, &user]).text;
    let keys = notices.iter().map(|one| key_of(&one.tenant, &one.user));
    let reported: HashSet<String> = keys.collect();
    let mut missing = Vec::new();
    for (key, erasure) in records.all_with_prefix(&ERASURES.all())? {
        let (tenant, user) = key.split_once('/').unwrap_or_default();
        // An erasure of data without a tenant also has a record with the user's tenant.
        if !tenant.is_empty()
            && !reported.contains(&key)
            && records.get(&FOLLOW_UPS.key([&key]))?.is_none()
        {
            missing.push(ErasedUser {
                tenant: tenant.to_owned(),
                user: user.into(),
                at: erasure.at,
                received_until: erasure.at,
            });
        }
    }
    missing.sort_by_key(|erased| erased.at);
    Ok(missing)
}
