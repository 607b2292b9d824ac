//! Turns judgements into outcomes, with the scoring rules of the versions that judged them.

use std::collections::HashMap;

use contests::scoreboards::Outcome;
use judging::grading::ScoringScheme;
use judging::ids::{ContentHash, ProblemId};
use judging::judgements::{Decider, ScoringSchemeKey, VerdictReport};
use store::{Store, StoreError};

use crate::problems::{ProblemLibrary, ScoringRules, VersionKey, VersionScoringRules};

/// Reads the rules of each version only once. Its methods block.
pub struct OutcomeReader<'a> {
    problems: &'a ProblemLibrary,
    rules: HashMap<VersionKey, VersionScoringRules>,
    schemes: HashMap<Option<ContentHash>, Option<(ScoringScheme, u64)>>,
    /// The versions whose rules this gateway does not have yet. Their judgements must be read
    /// again once [`ProblemLibrary::has_scoring_rules`] is true.
    pub missing: Vec<VersionKey>,
}

impl<'a> OutcomeReader<'a> {
    /// Creates an empty cache.
    #[must_use]
    pub fn new(problems: &'a ProblemLibrary) -> Self {
        Self {
            problems,
            rules: HashMap::new(),
            schemes: HashMap::new(),
            missing: Vec::new(),
        }
    }

    /// Returns the outcome of a judgement, without any subtasks that the jury has named.
    pub fn outcome_of(&mut self, problem: &ProblemId, report: &VerdictReport) -> Outcome {
        let rules = self.scoring_rules(problem, report.scoring_scheme_key());
        if report.score.is_none() && report.decided_by != Decider::Jury {
            return Outcome::of(report, rules.scale, None);
        }
        let scheme = self.schemes.entry(rules.version);
        let scheme = scheme.or_insert_with(|| {
            let scheme = self.problems.scoring_scheme(problem, &rules)?;
            let fingerprint = scheme.fingerprint();
            Some((scheme, fingerprint))
        });
        Outcome {
            scheme: scheme.as_ref().map(|it| it.1),
            ..Outcome::of(report, rules.scale, scheme.as_ref().map(|it| &it.0))
        }
    }

    /// Returns the outcome of a stored judgement, with the subtasks that the jury has named.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn outcome_of_stored(
        &mut self,
        store: &Store,
        problem: &ProblemId,
        report: &VerdictReport,
    ) -> Result<Outcome, StoreError> {
        let outcome = self.outcome_of(problem, report);
        if !outcome.is_overridden {
            return Ok(outcome);
        }
        let mut amendments = store.amendments(report.judgement.submission)?;
        amendments.truncate(report.judgement.generation.saturating_sub(1) as usize);
        Ok(outcome.amended(&amendments))
    }

    /// Like [`ProblemLibrary::scoring_rules`].
    pub fn scoring_rules(
        &mut self,
        problem: &ProblemId,
        basis: Option<ScoringSchemeKey>,
    ) -> ScoringRules {
        let Some(ScoringSchemeKey { version, at }) = basis else {
            return ScoringRules::default();
        };
        let key = (problem.clone(), version);
        let problems = self.problems;
        let found = self.rules.entry(key.clone());
        let found = found.or_insert_with(|| problems.scoring_rules_for_version(problem, version));
        if found.is_provisional() && !self.missing.contains(&key) {
            self.missing.push(key);
        }
        found.for_judgement_ended_at(at)
    }
}
