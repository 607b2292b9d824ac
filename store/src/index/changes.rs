//! Collects the changes that a batch makes to the index.

use std::collections::BTreeMap;

use super::terms::Term;
use crate::derived::DerivedChanges;
use crate::schema::layouts::SubmissionRecord;

/// What a batch changes in the index.
#[derive(Default)]
pub(crate) struct IndexChanges {
    /// For each term, the numbers to add (true) or to remove.
    pub(super) terms: BTreeMap<Vec<u8>, BTreeMap<u64, bool>>,
    pub(crate) submissions: i64,
    pub(crate) derived: DerivedChanges,
}

impl IndexChanges {
    pub(super) fn set(&mut self, term: Term, seq: u64, is_listed: bool) {
        self.terms
            .entry(term.key())
            .or_default()
            .insert(seq, is_listed);
    }

    /// Adds a new submission.
    pub(crate) fn accepted(&mut self, record: &SubmissionRecord) {
        Term::of_submission(record).for_each(|term| self.set(term, record.seq, true));
        self.submissions += 1;
        self.derived.accepted(record);
    }
}
