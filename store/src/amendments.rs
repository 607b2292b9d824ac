//! Stores [amendments](judging::amendments), and reads judgements with them applied.
//!
//! **Invariants**: a submission's amendments have consecutive generations from 2, and are never
//! changed. Only first judgements have rows in the tables of judgements and runs; every later
//! generation refers to one of those. The amendments of one append or stream message are written in
//! one transaction.

use bincode::{Decode, Encode};
use judging::amendments::{Amendment, Current, discarded_key};
use judging::ids::{JudgementId, SubmissionId};
use judging::judgements::VerdictReport;
use judging::records::REJUDGING;
use judging::verdicts::Verdict;

use super::codec::{CodecError, Record};
use super::database::Database;
use super::fold::{Batch, Ignored};
use super::reads::{read, summary};
use super::tables::Table;
use super::views::{State, SubmissionView, VerdictSummary};
use super::{Fetch, Store, StoreError, keys};
use crate::layouts::{EventBody, JudgementRecord};

/// `amendments/<id><generation>`: the amendment that begins a generation.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct AmendmentRecord {
    pub(crate) seq: u64,
    /// An [`Amendment`] as JSON.
    pub(crate) json: Vec<u8>,
}

impl Record for AmendmentRecord {
    const VERSION: u8 = 1;
}

impl AmendmentRecord {
    pub(crate) fn amendment(&self) -> Result<Amendment, CodecError> {
        serde_json::from_slice(&self.json).map_err(CodecError::Amendment)
    }
}

/// What an amendment did to its submission.
#[derive(Clone, Debug, PartialEq)]
pub struct Amended {
    /// The verdict before it.
    pub previous: Verdict,
    /// The judgement that it began.
    pub summary: VerdictSummary,
}

/// The values of the row `meta/amended/<id>`.
const VOID: u8 = 0;
const APPLIED: u8 = 1;

pub(crate) fn marker(id: &str) -> Vec<u8> {
    [b"amended/", id.as_bytes()].concat()
}

/// Reads the rows of a submission with `get`, which may see a batch's writes.
fn rows(
    submission: SubmissionId,
    get: impl Fn(&[u8]) -> Result<Option<AmendmentRecord>, StoreError>,
) -> Result<Vec<AmendmentRecord>, StoreError> {
    let row = |generation| {
        let judgement = JudgementId {
            submission,
            generation,
        };
        get(&keys::judgement(judgement)).transpose()
    };
    (2..).map_while(row).collect()
}

/// Returns the rows of a submission up to the sequence number `newest`.
pub(crate) fn durable_rows(
    database: &Database,
    id: SubmissionId,
    newest: u64,
) -> Result<Vec<AmendmentRecord>, StoreError> {
    let mut rows = rows(id, |key| read(database, Table::Amendments, key))?;
    rows.retain(|row| row.seq <= newest);
    Ok(rows)
}

fn parse(rows: &[AmendmentRecord]) -> Result<Vec<Amendment>, StoreError> {
    rows.iter().map(|row| Ok(row.amendment()?)).collect()
}

/// Returns the current judgement of a submission that has a verdict.
pub(crate) fn current(
    database: &Database,
    id: SubmissionId,
    newest: u64,
) -> Result<Current, StoreError> {
    let amendments = parse(&durable_rows(database, id, newest)?)?;
    readable(database, Current::of(id, &amendments))
}

/// Returns one generation of a submission, or `None` if there are fewer.
pub(crate) fn generation(
    database: &Database,
    id: JudgementId,
    newest: u64,
) -> Result<Option<Current>, StoreError> {
    let rows = match id.generation {
        0 => return Ok(None),
        1 => Vec::new(),
        _ => durable_rows(database, id.submission, newest)?,
    };
    let Some(earlier) = rows.get(..id.generation as usize - 1) else {
        return Ok(None);
    };
    readable(database, Current::of(id.submission, &parse(earlier)?)).map(Some)
}

/// Falls back to the first judgement if the copy is gone. An older version's retention does not
/// know that a copy is still needed.
fn readable(database: &Database, mut current: Current) -> Result<Current, StoreError> {
    let first = JudgementId::first(current.judgement.submission);
    let key = keys::judgement(current.measured);
    if current.measured != first && database.get(Table::Judgements, &key)?.is_none() {
        current.measured = first;
    }
    Ok(current)
}

impl Batch<'_> {
    /// Applies an amendment.
    pub(crate) fn amended(&mut self, amendment: &Amendment) -> Result<Option<Ignored>, StoreError> {
        let (id, marker) = (amendment.submission, marker(&amendment.id));
        if !self.has(Table::Meta, &marker)? {
            self.writes
                .insert(Table::Meta.key(&marker), Some(vec![VOID]));
        }
        // A repair publishes records first, so the order says nothing about restored amendments.
        let discarded = keys::record(REJUDGING, &discarded_key(&amendment.id));
        if !self.restoring && self.has(Table::Records, &discarded)? {
            return Ok(Some(Ignored::NotAmended));
        }
        let known = rows(id, |key| self.read(Table::Amendments, key));
        let known = match known.and_then(|rows| parse(&rows)) {
            Err(StoreError::Codec(error)) => {
                tracing::error!(submission = %id, %error, "an amendment cannot be read; no other is added");
                return Ok(Some(Ignored::NotAmended));
            }
            known => known?,
        };
        let mut judged = Vec::new();
        for needed in amendment.needs() {
            let is_there = self.has(Table::Judgements, &keys::judgement(needed))?;
            judged.extend(is_there.then_some(needed));
        }
        if !amendment.is_due(&known, |needed| judged.contains(&needed)) {
            return Ok(Some(Ignored::NotAmended));
        }
        self.advance()?;
        let generation = Current::of(id, &known).judgement.generation + 1;
        let record = AmendmentRecord {
            seq: self.seq,
            json: serde_json::to_vec(amendment).map_err(CodecError::Amendment)?,
        };
        let key = keys::judgement(JudgementId {
            submission: id,
            generation,
        });
        self.put(Table::Amendments, key, &record)?;
        self.index_amendment(amendment)?;
        self.writes
            .insert(Table::Meta.key(&marker), Some(vec![APPLIED]));
        self.grouped_event(id, EventBody::Judged { generation });
        Ok(None)
    }
}

impl Store {
    /// Returns the amendments of a submission. The first one began generation 2.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn amendments(&self, id: SubmissionId) -> Result<Vec<Amendment>, StoreError> {
        let newest = self.shared.last_seq();
        self.shared.with(|db| parse(&durable_rows(db, id, newest)?))
    }

    /// Returns whether the amendments with this id changed any submission, or `None` if the log has
    /// none with this id.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn was_applied(&self, id: &str) -> Result<Option<bool>, StoreError> {
        let marker = self.shared.with(|db| db.get(Table::Meta, &marker(id)))?;
        Ok(marker.map(|it| it[..] == [APPLIED]))
    }

    /// Returns the summary of a judgement, which may be one that is only considered. It is `None`
    /// while [`Current::measured`] has no verdict.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn summary_of(&self, current: &Current) -> Result<Option<VerdictSummary>, StoreError> {
        let (newest, key) = (self.shared.last_seq(), keys::judgement(current.measured));
        let record = self
            .shared
            .with(|db| read::<JudgementRecord>(db, Table::Judgements, &key))?;
        let record = record.filter(|it| it.body.seq <= newest);
        let summary = record.map(|it| summary(&self.shared.artifacts, it.body, current));
        summary.transpose()
    }

    /// Like [`Store::summary_of`], with the runs.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn report_of(&self, current: &Current) -> Result<Option<VerdictReport>, StoreError> {
        self.report_with(current, Fetch::Everything)
    }

    /// Returns a submission as it was in one generation, or `None` if that has no verdict.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn view_at(&self, id: JudgementId) -> Result<Option<SubmissionView>, StoreError> {
        let found = self.view(id.submission)?.zip(self.summary_at(id)?);
        Ok(found.map(|(view, summary)| SubmissionView {
            state: State::Judged(summary),
            ..view
        }))
    }

    /// Returns what an amendment of the log did, or `None` if its submission is gone.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn amended(&self, amendment: &Amendment) -> Result<Option<Amended>, StoreError> {
        let submission = amendment.submission;
        let mut numbered = (2..).zip(self.amendments(submission)?);
        let Some((number, _)) = numbered.find(|(_, it)| it.id == amendment.id) else {
            return Ok(None);
        };
        let at = |generation| {
            self.summary_at(JudgementId {
                submission,
                generation,
            })
        };
        let both = at(number - 1)?.zip(at(number)?);
        Ok(both.map(|(before, summary)| Amended {
            previous: before.verdict,
            summary,
        }))
    }

    /// Returns the summary of one generation, or `None` if that has no verdict.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn summary_at(&self, id: JudgementId) -> Result<Option<VerdictSummary>, StoreError> {
        let newest = self.shared.last_seq();
        match self.shared.with(|db| generation(db, id, newest))? {
            Some(current) => self.summary_of(&current),
            None => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests;
