//! Lists each tenant's verdicts in the order of the log, and each contest's decisions by time.
//!
//! **Invariant**: these lists can name deleted submissions, so readers
//! skip what is gone.

use std::collections::BTreeSet;

use judging::amendments::{Action, Amendment};
use judging::ids::{ContestId, SubmissionId, TenantId, Timestamp};
use uuid::Uuid;

use super::terms::Term;
use super::{IndexRecord, numbers_in};
use crate::database::tables::Table;
use crate::database::{Database, read};
use crate::queries::generations::rows;
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::{EventRecord, SubmissionRecord};
use crate::writer::fold::Batch;
use crate::{LoggedVerdict, Store, StoreError, SubmissionFilter};

impl Batch<'_> {
    pub(super) fn list_verdict(&mut self, of: &SubmissionRecord, seq: u64, is_listed: bool) {
        if !of.problem.is_empty() {
            self.index.set(Term::VerdictsOf(&of.tenant), seq, is_listed);
        }
    }

    pub(super) fn list_amendment(
        &mut self,
        of: &SubmissionRecord,
        amendment: &Amendment,
        seq: u64,
    ) -> Result<(), StoreError> {
        self.list_verdict(of, seq, true);
        if let Some(key) = decision_key(of, amendment) {
            let distances = vec![seq];
            self.put(Table::Index, key, &IndexRecord { distances })?;
        }
        Ok(())
    }

    pub(super) fn unlist_amendments(
        &mut self,
        id: SubmissionId,
        of: &SubmissionRecord,
    ) -> Result<(), StoreError> {
        // The batch may have deleted them already.
        let stored = rows(id, |key| {
            let row = self.database.get(Table::Amendments, key)?;
            Ok(row.and_then(|row| decode_among("amendments", &row)))
        })?;
        for row in stored {
            self.list_verdict(of, row.seq, false);
            if let Some(key) = row
                .amendment()
                .ok()
                .and_then(|amendment| decision_key(of, &amendment))
            {
                self.remove(Table::Index, key);
            }
        }
        Ok(())
    }
}

impl Store {
    /// Like [`Store::verdicts_after`], for these tenants and without runs. The empty id stands for
    /// all submissions that belong to no tenant.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn verdicts_of_tenants(
        &self,
        tenants: &[TenantId],
        since: u64,
        limit: usize,
    ) -> Result<Vec<LoggedVerdict>, StoreError> {
        let newest = self.shared.last_seq();
        let mut all = Vec::new();
        for tenant in tenants {
            all.extend(
                self.shared
                    .with(|db| verdicts_of(db, tenant, since, limit))?,
            );
        }
        all.retain(|verdict: &LoggedVerdict| verdict.seq <= newest);
        all.sort_unstable_by_key(|verdict| verdict.seq);
        all.truncate(limit);
        Ok(all)
    }

    /// Returns the submissions of a contest that were overridden or ignored at the time `until`,
    /// and those of the last `limit` such decisions before it. The filter's verdict and phase do
    /// not apply.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn submissions_with_jury_decisions(
        &self,
        contest: &ContestId,
        filter: &SubmissionFilter,
        until: Timestamp,
        limit: usize,
    ) -> Result<BTreeSet<SubmissionId>, StoreError> {
        let newest = self.shared.last_seq();
        let [from, last] = [Timestamp(0), until].map(|at| decisions_at(contest.as_str(), at));
        let end = [&last[..], &[u8::MAX; 17]].concat();
        self.shared.with(|db| {
            let mut found = BTreeSet::new();
            let mut earlier = 0;
            for row in db.range(Table::Index, &from, &end).rev() {
                let (key, value) = row?;
                let Some(id) = key.last_chunk::<16>() else {
                    continue;
                };
                let record = read::<SubmissionRecord>(db, Table::Submissions, id)?;
                let is_durable = numbers_in(&value).iter().all(|seq| *seq <= newest);
                if is_durable && record.is_some_and(|record| filter.fits_record(&record)) {
                    earlier += usize::from(!key.starts_with(&last));
                    if earlier > limit {
                        break;
                    }
                    found.insert(SubmissionId(Uuid::from_bytes(*id)));
                }
            }
            Ok(found)
        })
    }
}

fn verdicts_of(
    database: &Database,
    tenant: &TenantId,
    since: u64,
    limit: usize,
) -> Result<Vec<LoggedVerdict>, StoreError> {
    let term = Term::VerdictsOf(tenant.as_str()).key();
    let end = [&term[..], &[u8::MAX; 9]].concat();
    let mut found: Vec<LoggedVerdict> = Vec::new();
    for row in database.range(Table::Index, &keys::in_list(&term, since), &end) {
        for seq in numbers_in(&row?.1).into_iter().filter(|seq| *seq > since) {
            if found.len() == limit {
                return Ok(found);
            }
            found.extend(verdict_at(database, seq)?);
        }
    }
    Ok(found)
}

fn verdict_at(database: &Database, seq: u64) -> Result<Option<LoggedVerdict>, StoreError> {
    let row = database.from(Table::Events, &keys::event(seq)).next();
    Ok(row.transpose()?.and_then(|(key, value)| {
        let record = decode_among::<EventRecord>("events", &value)?;
        let (_, entry) = record
            .entries(keys::last_u64(&key)?)
            .find(|entry| entry.0 == seq)?;
        LoggedVerdict::of(seq, &entry)
    }))
}

fn decisions_at(contest: &str, at: Timestamp) -> Vec<u8> {
    keys::in_list(
        &Term::DecisionsOf(contest).key(),
        at.0.max(0).unsigned_abs(),
    )
}

fn decision_key(of: &SubmissionRecord, amendment: &Amendment) -> Option<Vec<u8>> {
    let is_decision = matches!(amendment.action, Action::Override { .. } | Action::Ignore);
    let contest = of.contest.as_deref().filter(|_| is_decision)?;
    Some(
        [
            decisions_at(contest, amendment.at),
            keys::submission(amendment.submission),
        ]
        .concat(),
    )
}
