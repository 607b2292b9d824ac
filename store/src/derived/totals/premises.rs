//! The records on which statistics depend: the full score of each version, and the tenant that has
//! adopted the data without a tenant.
//!
//! A full score may take long to compute, so each that was needed has a row.

use std::collections::BTreeSet;

use bincode::{Decode, Encode};
use judging::grading::{ScoreScale, ScoringScheme};
use judging::ids::{ContentHash, ProblemId, TenantId, Timestamp};
use judging::records::{RecordType, SCORING, SITE, TypedKey};
use judging::verdicts::Verdict;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::shares::StoredResult;
use crate::StoreError;
use crate::database::tables::Table;
use crate::derived::Section;
use crate::records::scoring::{RULES, SCHEMES, SUBSTITUTES};
use crate::schema::codec::{Record, decode_among};
use crate::schema::keys;
use crate::schema::layouts::RecordRow;
use crate::writer::fold::Batch;

/// The record that marks that accounts exist. It can be read like this once it has an heir.
const ADOPTION: RecordType<Adoption, 0> = RecordType::new(SITE, "");

#[derive(PartialEq, Deserialize)]
struct Adoption {
    heir: String,
    since: Timestamp,
}

/// What decides whether a score solves a problem.
#[derive(Clone, Copy, Debug, Default, PartialEq, Encode, Decode)]
struct FullScore {
    is_scored: bool,
    minimises: bool,
    max_score: Option<f64>,
}

/// The full scores of the judgements with one version.
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
struct FullScores {
    /// `None` while the version's rules are not stored.
    own: Option<FullScore>,
    /// The one that applies up to a time, because the version was gone.
    substitute: Option<(i64, FullScore)>,
}

impl Record for FullScores {
    const VERSION: u8 = 2;
}

impl FullScores {
    fn at(self, ended_at: Timestamp) -> Option<FullScore> {
        match self.substitute {
            Some((until, score)) if ended_at.0 <= until || self.own.is_none() => Some(score),
            _ => self.own,
        }
    }
}

fn of_problem(problem: &str) -> Vec<u8> {
    Section::FullScores.key(&[&keys::text(problem)])
}

impl Batch<'_> {
    /// Returns the name of the tenant in whose statistics a submission counts, or an empty one.
    pub(super) fn owner_of(&self, tenant: &TenantId, at: Timestamp) -> Result<String, StoreError> {
        if let Some(name) = tenant.name() {
            return Ok(name.to_owned());
        }
        let adoption = self.json_record(&ADOPTION.key([]))?;
        let heir = adoption.filter(|it| at < it.since).map(|it| it.heir);
        Ok(heir.unwrap_or_default())
    }

    pub(super) fn solves(
        &mut self,
        problem: &ProblemId,
        result: &StoredResult,
    ) -> Result<bool, StoreError> {
        let has_points = result.verdict == Verdict::Ac && result.score.is_some();
        let full_score = match result.rules.filter(|_| has_points) {
            Some(rules) => self.full_scores(problem, rules.version)?.at(rules.at),
            None => Some(FullScore::default()),
        };
        Ok(full_score.is_some_and(|full| {
            let scale = ScoreScale {
                is_scored: full.is_scored,
                minimises: full.minimises,
                max_score: full.max_score,
                ..ScoreScale::default()
            };
            scale.counts_as_solved(result.verdict, result.score)
        }))
    }

    /// Whether this batch changes a premise that the totals may rely on.
    pub(super) fn changes_premises(&self, before: &Batch<'_>) -> Result<bool, StoreError> {
        let site = keys::record(SITE, "");
        let scoring = keys::record(SCORING, "");
        let mut problems = BTreeSet::new();
        for (key, _) in self.written_to(Table::Records) {
            if key == site {
                let adoption = ADOPTION.key([]);
                if self.json_record(&adoption)? != before.json_record(&adoption)? {
                    return Ok(true);
                }
            } else if let Some(Ok(key)) = key.strip_prefix(&scoring[..]).map(str::from_utf8) {
                problems.extend(key.split('/').next());
            }
        }
        for problem in problems {
            for row in self.database.prefix(Table::Derived, &of_problem(problem)) {
                let (key, value) = row?;
                let Some(version) = key.last_chunk().copied().map(ContentHash) else {
                    continue;
                };
                let new = self.read_full_scores(&problem.into(), version)?;
                if decode_among("derived", &value) != Some(new) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn full_scores(
        &mut self,
        problem: &ProblemId,
        version: ContentHash,
    ) -> Result<FullScores, StoreError> {
        let key = [&of_problem(problem.as_str())[..], &version.0].concat();
        let row = self.value(Table::Derived, &key)?;
        if let Some(known) = row.and_then(|row| decode_among("derived", &row)) {
            return Ok(known);
        }
        let scores = self.read_full_scores(problem, version)?;
        self.put(Table::Derived, key, &scores)?;
        Ok(scores)
    }

    fn read_full_scores(
        &self,
        problem: &ProblemId,
        version: ContentHash,
    ) -> Result<FullScores, StoreError> {
        let mut scores = FullScores {
            own: self.read_full_score(problem, version)?,
            substitute: None,
        };
        if let Some(substitute) = self.json_record(&SUBSTITUTES.key([problem, &version]))? {
            let other = substitute
                .version
                .map(|it| self.read_full_score(problem, it));
            let other = other.transpose()?.flatten().unwrap_or_default();
            scores.substitute = Some((substitute.until.0, other));
        }
        Ok(scores)
    }

    fn read_full_score(
        &self,
        problem: &ProblemId,
        version: ContentHash,
    ) -> Result<Option<FullScore>, StoreError> {
        let Some(rules) = self.json_record(&RULES.key([problem, &version]))? else {
            return Ok(None);
        };
        let mut max_score = rules.stated_max_score();
        if let (None, Some((hash, pieces))) = (max_score, rules.scheme) {
            let piece = |number: usize| self.json_record(&SCHEMES.key([problem, &hash, &number]));
            let text: Option<String> = (0..pieces).map(piece).collect::<Result<_, _>>()?;
            let scheme = text.and_then(|text| ScoringScheme::from_text(&text));
            max_score = scheme.and_then(|scheme| scheme.derived_max_score());
        }
        Ok(Some(FullScore {
            is_scored: rules.is_scored,
            minimises: rules.minimises,
            max_score,
        }))
    }

    /// Returns `None` for a record that is absent, deleted or of another shape.
    fn json_record<T: DeserializeOwned>(&self, key: &TypedKey<T>) -> Result<Option<T>, StoreError> {
        let row = self.value(Table::Records, &keys::record(key.kind, &key.text))?;
        let row = row.and_then(|row| decode_among::<RecordRow>("records", &row));
        Ok(row.and_then(|row| serde_json::from_str(&row.value).ok()))
    }
}
