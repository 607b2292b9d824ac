//! Stores [amendments](judging::amendments), and reads judgements with them applied.
//!
//! **Invariants**: a submission's amendments have consecutive generations from 2, and are never
//! changed. Only first judgements have rows in the tables of judgements and runs; every later
//! generation refers to one of those. The amendments of one append or stream message are written in
//! one transaction.

use judging::amendments::{Amendment, CurrentJudgement, discarded_rejudging_key};
use judging::ids::{JudgementId, SubmissionId};
use judging::judgements::VerdictReport;
use judging::records::REJUDGING;
use judging::verdicts::Verdict;

use crate::database::read;
use crate::database::tables::Table;
use crate::queries::generations::{durable_rows, generation, parse, rows};
use crate::queries::reads::summary;
use crate::queries::views::{SubmissionState, SubmissionView, VerdictSummary};
use crate::schema::codec::CodecError;
use crate::schema::keys;
use crate::schema::layouts::{AmendmentRecord, EventBody, JudgementRecord};
use crate::writer::fold::{Batch, Ignored};
use crate::{OutputDownloadScope, Store, StoreError};

/// What an amendment did to its submission.
#[derive(Clone, Debug, PartialEq)]
pub struct AmendmentEffect {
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

impl Batch<'_> {
    /// Applies an amendment.
    pub(crate) fn amended(&mut self, amendment: &Amendment) -> Result<Option<Ignored>, StoreError> {
        let id = amendment.submission;
        let marker = marker(&amendment.id);
        if !self.has(Table::Meta, &marker)? {
            self.writes
                .insert(Table::Meta.key(&marker), Some(vec![VOID]));
        }
        // A repair publishes records first, so the order says nothing about restored amendments.
        let discarded = keys::record(REJUDGING, &discarded_rejudging_key(&amendment.id));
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
        for needed in amendment.prerequisite_judgements() {
            let is_there = self.has(Table::Judgements, &keys::judgement(needed))?;
            judged.extend(is_there.then_some(needed));
        }
        if !amendment.is_ready_to_apply(&known, |needed| judged.contains(&needed)) {
            return Ok(Some(Ignored::NotAmended));
        }
        self.advance()?;
        let generation = CurrentJudgement::of(id, &known).judgement.generation + 1;
        let record = AmendmentRecord {
            seq: self.seq,
            json: serde_json::to_vec(amendment).map_err(CodecError::Amendment)?,
        };
        let key = keys::judgement(JudgementId {
            submission: id,
            generation,
        });
        self.put(Table::Amendments, key, &record)?;
        self.index_amendment(amendment, record.seq)?;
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
    pub fn was_amendment_applied(&self, id: &str) -> Result<Option<bool>, StoreError> {
        let marker = self.shared.with(|db| db.get(Table::Meta, &marker(id)))?;
        Ok(marker.map(|marker| marker[..] == [APPLIED]))
    }

    /// Returns the summary of a judgement, which may be one that is only considered. It is `None`
    /// while [`CurrentJudgement::measured`] has no verdict.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn verdict_summary_of(
        &self,
        current: &CurrentJudgement,
    ) -> Result<Option<VerdictSummary>, StoreError> {
        let newest = self.shared.last_seq();
        let key = keys::judgement(current.measured);
        self.unless_deleted(current.judgement.submission, || {
            let record = self
                .shared
                .with(|db| read::<JudgementRecord>(db, Table::Judgements, &key))?;
            let record = record.filter(|record| record.body.seq <= newest);
            let summary = record.map(|record| summary(&self.shared.artifacts, record, current));
            summary.transpose()
        })
    }

    /// Like [`Store::verdict_summary_of`], with the runs.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn verdict_report_of(
        &self,
        current: &CurrentJudgement,
    ) -> Result<Option<VerdictReport>, StoreError> {
        self.report_with_outputs(current, OutputDownloadScope::Everything)
    }

    /// Returns a submission as it was in one generation, or `None` if that has no verdict.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn submission_view_at(
        &self,
        id: JudgementId,
    ) -> Result<Option<SubmissionView>, StoreError> {
        let found = self
            .submission_view(id.submission)?
            .zip(self.verdict_summary_at(id)?);
        Ok(found.map(|(view, summary)| SubmissionView {
            state: SubmissionState::Judged(summary),
            ..view
        }))
    }

    /// Returns what an amendment of the log did, or `None` if its submission is gone.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn amendment_effect(
        &self,
        amendment: &Amendment,
    ) -> Result<Option<AmendmentEffect>, StoreError> {
        let submission = amendment.submission;
        let mut numbered = (2..).zip(self.amendments(submission)?);
        let Some((number, _)) = numbered.find(|(_, other)| other.id == amendment.id) else {
            return Ok(None);
        };
        let at = |generation| {
            self.verdict_summary_at(JudgementId {
                submission,
                generation,
            })
        };
        let both = at(number - 1)?.zip(at(number)?);
        Ok(both.map(|(before, summary)| AmendmentEffect {
            previous: before.verdict,
            summary,
        }))
    }

    /// Returns the summary of one generation, or `None` if that has no verdict.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn verdict_summary_at(
        &self,
        id: JudgementId,
    ) -> Result<Option<VerdictSummary>, StoreError> {
        let newest = self.shared.last_seq();
        match self.shared.with(|db| generation(db, id, newest))? {
            Some(current) => self.verdict_summary_of(&current),
            None => Ok(None),
        }
    }
}

#[cfg(test)]
mod tests;
