//! The scoring rules of each version, as records that outlive it. With them, the stored runs of a
//! judgement give its scores on every gateway, whichever release judged it.
//!
//! **Invariants**: these records are never changed or deleted. A package is read only until its
//! record exists.

use std::num::NonZeroUsize;

use judging::grading::{ScoreScale, ScoringScheme};
use judging::ids::{ContentHash, ProblemId, Timestamp};
use judging::judgements::ScoringSchemeKey;
use judging::packages::ProblemPackage;
use judging::records::{SCORING, TypedKey, Write};
use serde::de::DeserializeOwned;
use store::records::scoring::{RULES, RulesRecord, SCHEMES, SUBSTITUTES, Substitute};
use store::records::{RecordError, Records};
use store::{Store, StoreError};

use super::{PackageUnavailable, ProblemLibrary, VersionState};

/// Keeps a record near 4 kB.
const PIECE_BYTES: usize = 4000;
/// The number of derived full scores that are kept in memory.
pub(super) const MAX_DERIVED_SCORES: NonZeroUsize =
    NonZeroUsize::new(4096).expect("it is not zero");

/// The rules by which a judgement is scored.
#[derive(Clone, Copy, Debug, Default)]
pub struct ScoringRules {
    /// The range of scores.
    pub scale: ScoreScale,
    /// The version that they come from.
    pub version: Option<ContentHash>,
    /// The [`ProblemPackage::tests_hash`] of that version.
    pub tests: Option<ContentHash>,
    /// Whether they stand in for the rules of the version that judged it.
    pub is_estimated: bool,
}

/// The rules of all judgements with one version.
#[derive(Clone, Copy, Debug)]
pub struct VersionScoringRules {
    /// Those that apply up to a time.
    substitute: Option<(Timestamp, ScoringRules)>,
    default_rules: ScoringRules,
}

impl VersionScoringRules {
    /// Returns the rules of a judgement that ended at this time.
    #[must_use]
    pub fn for_judgement_ended_at(&self, at: Timestamp) -> ScoringRules {
        let substitute = self.substitute.filter(|(until, _)| at <= *until);
        substitute.map_or(self.default_rules, |(_, rules)| rules)
    }

    /// Whether they may change when [`ProblemLibrary::has_scoring_rules`] becomes true.
    #[must_use]
    pub fn is_provisional(&self) -> bool {
        self.default_rules.is_estimated && self.substitute.is_none()
    }
}

/// When a judged version counts as gone although no record says that it was deleted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum UnknownVersionPolicy {
    /// Always, because the problem is about to change.
    IsGone,
    /// If the problem has another version. A missing directory may be back at the next start.
    IsGoneIfReplaced,
}

/// Writes of rules. Each step must be durable before the next, or all must be in one commit.
#[derive(Default)]
pub struct ScoringRuleWrites {
    /// The schemes, the rules and the substitutes.
    pub steps: [Vec<Write>; 3],
}

impl ScoringRuleWrites {
    /// Adds the rules of a version.
    pub fn add(&mut self, problem: &ProblemId, package: &ProblemPackage) {
        self.add_with_timing(problem, package, package.timing_hash());
    }

    fn add_with_timing(
        &mut self,
        problem: &ProblemId,
        package: &ProblemPackage,
        timing: Option<ContentHash>,
    ) {
        let scale = package.score_scale().without_derived_max();
        let [schemes, rules, _] = &mut self.steps;
        let scheme = (scale.is_scored && !scale.minimises).then(|| {
            let text = ScoringScheme::of(package).to_text().into_bytes();
            let hash = ContentHash::of(&text);
            for (number, piece) in text.chunks(PIECE_BYTES).enumerate() {
                let piece = String::from_utf8_lossy(piece).into_owned();
                schemes.push(SCHEMES.key([problem, &hash, &number]).to_write(&piece));
            }
            (hash, text.len().div_ceil(PIECE_BYTES))
        });
        rules.push(RULES.key([problem, &package.hash]).to_write(&RulesRecord {
            is_scored: scale.is_scored,
            minimises: scale.minimises,
            max_score: scale.max_score.map(|it| it.to_string()),
            needs_full_score: scale.needs_full_score,
            tests: package.tests_hash(),
            timing,
            scheme,
        }));
    }
}

impl ProblemLibrary {
    /// Returns the range of a judgement's score.
    #[must_use]
    pub fn score_scale(&self, problem: &ProblemId, basis: Option<ScoringSchemeKey>) -> ScoreScale {
        self.scoring_rules(problem, basis).scale
    }

    /// Returns the rules of a judgement. A run has none.
    #[must_use]
    pub fn scoring_rules(
        &self,
        problem: &ProblemId,
        basis: Option<ScoringSchemeKey>,
    ) -> ScoringRules {
        let basis = basis.filter(|_| !problem.as_str().is_empty());
        basis.map_or_else(ScoringRules::default, |it| {
            self.scoring_rules_for_version(problem, it.version)
                .for_judgement_ended_at(it.at)
        })
    }

    /// Returns the rules of the judgements with a version. Blocks if it has no record yet.
    #[must_use]
    pub fn scoring_rules_for_version(
        &self,
        problem: &ProblemId,
        version: ContentHash,
    ) -> VersionScoringRules {
        let estimate = |other: Option<ContentHash>| ScoringRules {
            is_estimated: true,
            ..other
                .and_then(|it| self.exact_scoring_rules(problem, it))
                .unwrap_or_default()
        };
        let substitute = self.scoring_record(&SUBSTITUTES.key([problem, &version]));
        let substitute = substitute.map(|it| (it.until, estimate(it.version)));
        let default = self
            .exact_scoring_rules(problem, version)
            .or(substitute.map(|it| it.1));
        VersionScoringRules {
            default_rules: default.unwrap_or_else(|| estimate(self.active_version(problem))),
            substitute,
        }
    }

    /// Returns the rules of a version itself, if they are known. Blocks if it has no record yet.
    #[must_use]
    pub fn exact_scoring_rules(
        &self,
        problem: &ProblemId,
        version: ContentHash,
    ) -> Option<ScoringRules> {
        let (scale, tests) =
            if let Some(record) = self.scoring_record(&RULES.key([problem, &version])) {
                let stated = record.stated_max_score();
                let scheme = record.scheme.filter(|_| stated.is_none());
                let derived = scheme.and_then(|it| self.derived_max_score(problem, it));
                let scale = ScoreScale {
                    is_scored: record.is_scored,
                    minimises: record.minimises,
                    max_score: stated.or(derived),
                    is_max_derived: derived.is_some(),
                    needs_full_score: record.needs_full_score,
                };
                (scale, record.tests)
            } else {
                let package = self.version(problem, version).ok()??;
                (package.score_scale(), package.tests_hash())
            };
        Some(ScoringRules {
            scale,
            version: Some(version),
            tests: Some(tests),
            is_estimated: false,
        })
    }

    /// Returns since when a problem has had its current test data, or `None` if it never had
    /// others. Blocks.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn tests_changed_at(
        &self,
        store: &Store,
        problem: &ProblemId,
    ) -> Result<Option<Timestamp>, StoreError> {
        let in_use = self.active_version(problem);
        let rules = in_use.and_then(|version| self.exact_scoring_rules(problem, version));
        let Some((in_use, tests)) = in_use.zip(rules.and_then(|rules| rules.tests)) else {
            return Ok(None);
        };
        let prefix = RULES.with_prefix([problem]).text;
        let mut same = Vec::new();
        let mut last_other = None;
        for set in store.records(Some((SCORING, &prefix)))? {
            let version = set.key[prefix.len()..].parse::<ContentHash>();
            let record = serde_json::from_str::<RulesRecord>(&set.value);
            let (Ok(version), Ok(record)) = (version, record) else {
                continue;
            };
            // A version that is uploaded again keeps its rules, and a directory has no mark.
            let mark = self.with_inventory(|it| it.last_operation(problem, version));
            let upload = mark.filter(|mark| mark.fate == VersionState::Uploaded);
            let since = upload.map_or(set.written_at(), |mark| mark.at);
            if record.tests == tests && !self.has_other_measured_limit(problem, version, in_use) {
                same.push(since);
            } else {
                last_other = last_other.max(Some(since));
            }
        }
        // Nothing records when a problem has returned to an earlier version.
        let first_after = |other: Timestamp| same.into_iter().filter(|at| *at >= other).min();
        Ok(last_other.map(|other| first_after(other).unwrap_or(store.clock().now())))
    }

    /// Returns what computes the scores of subtasks, if scores count as points. Blocks.
    #[must_use]
    pub fn scoring_scheme(
        &self,
        problem: &ProblemId,
        rules: &ScoringRules,
    ) -> Option<ScoringScheme> {
        let version = rules
            .version
            .filter(|_| rules.scale.is_scored && !rules.scale.minimises)?;
        let stored = || {
            let record = self.scoring_record(&RULES.key([problem, &version]))?;
            self.stored_scheme(problem, record.scheme?)
        };
        stored().or_else(|| {
            self.version(problem, version)
                .ok()?
                .as_deref()
                .map(ScoringScheme::of)
        })
    }

    /// Whether the version in use has another measured time limit than the version `judged`. A
    /// limit that is not known here counts as different if it comes from other tests or solutions.
    /// Blocks.
    #[must_use]
    pub fn has_other_measured_limit(
        &self,
        problem: &ProblemId,
        judged: ContentHash,
        in_use: ContentHash,
    ) -> bool {
        let recorded = |version: ContentHash| {
            let record = self.scoring_record(&RULES.key([problem, &version]));
            record?.timing
        };
        let Some(new) = recorded(in_use) else {
            return false;
        };
        let loaded = || self.version(problem, judged).ok()??.timing_hash();
        let Some(old) = recorded(judged).or_else(loaded) else {
            return false;
        };
        let limits = self.measured_limits();
        match (limits.find(judged, old), limits.find(in_use, new)) {
            (Some(before), Some(now)) => before != now,
            _ => old != new,
        }
    }

    /// Whether the store has the rules of a version, or a substitute.
    #[must_use]
    pub fn has_scoring_rules(&self, problem: &ProblemId, version: ContentHash) -> bool {
        self.scoring_record(&RULES.key([problem, &version]))
            .is_some()
            || self
                .scoring_record(&SUBSTITUTES.key([problem, &version]))
                .is_some()
    }

    /// Adds the rules that a problem's judgements need and the store lacks. Returns false if that
    /// needs files that are on their way. Blocks.
    ///
    /// # Errors
    /// [`RecordError`] when the store cannot be read.
    pub fn add_missing_scoring_rules(
        &self,
        records: &Records,
        problem: &ProblemId,
        unknown: UnknownVersionPolicy,
        writes: &mut ScoringRuleWrites,
    ) -> Result<bool, RecordError> {
        // This is read before the substitutes, because whoever changes it writes those first.
        let in_use = self.active_version(problem);
        let store = records.store();
        let mut versions = store.judged_versions(problem).map_err(RecordError::Read)?;
        if versions.contains(&None) {
            versions.extend(
                self.with_inventory(|it| it.versions(problem))
                    .into_iter()
                    .map(Some),
            );
        }
        // After an upgrade, stored rules show that a directory has been judging.
        let is_untried = self
            .get(problem)
            .is_some_and(|package| !self.has_passed_trial(&package));
        versions.insert(in_use.filter(|_| !is_untried));
        let mut is_complete = true;
        for version in versions.into_iter().flatten() {
            if records.get(&RULES.key([problem, &version]))?.is_some() {
                continue;
            }
            let key = SUBSTITUTES.key([problem, &version]);
            let is_marked = self
                .with_inventory(|it| it.last_operation(problem, version))
                .is_some();
            if let Ok(Some(package)) = self.version(problem, version) {
                // Storing the rules of an earlier upload must not make verdicts outdated.
                let timing = package.timing_hash().filter(|_| !is_marked);
                writes.add_with_timing(problem, &package, timing);
            } else if self.with_inventory(|it| it.has_version(problem, version)) {
                is_complete &=
                    self.check_files(problem, version) != Err(PackageUnavailable::Arriving);
            } else if (unknown == UnknownVersionPolicy::IsGone || is_marked || in_use.is_some())
                && records.get(&key)?.is_none()
            {
                tracing::warn!(%problem, %version, "a judged version is gone; its scores are kept");
                let substitute = Substitute {
                    version: in_use,
                    until: store.clock().now(),
                };
                writes.steps[2].push(key.to_write(&substitute));
            }
        }
        Ok(is_complete)
    }

    fn derived_max_score(&self, problem: &ProblemId, scheme: (ContentHash, usize)) -> Option<f64> {
        if let Some(known) = self.shared.derived_scores.lock().get(&scheme.0) {
            return *known;
        }
        let derived = self.stored_scheme(problem, scheme)?.derived_max_score();
        self.shared.derived_scores.lock().put(scheme.0, derived);
        derived
    }

    fn stored_scheme(
        &self,
        problem: &ProblemId,
        (hash, pieces): (ContentHash, usize),
    ) -> Option<ScoringScheme> {
        let piece = |number: usize| self.scoring_record(&SCHEMES.key([problem, &hash, &number]));
        ScoringScheme::from_text(&(0..pieces).map(piece).collect::<Option<String>>()?)
    }

    fn scoring_record<T: DeserializeOwned>(&self, key: &TypedKey<T>) -> Option<T> {
        let found = self.shared.records.get()?.get(key);
        found.unwrap_or_else(|error| {
            tracing::warn!(key = key.text, %error, "failed to read scoring rules");
            None
        })
    }
}
