//! Turns judgements into outcomes, with the scoring rules of the versions that judged them.

use std::collections::HashMap;

use contests::scoreboards::Outcome;
use judging::grading::Scheme;
use judging::ids::{ContentHash, ProblemId};
use judging::judgements::{Basis, VerdictReport};

use crate::problems::{ProblemLibrary, Rules, VersionKey, VersionRules};

/// Reads the rules of each version only once. Its methods block.
pub struct Outcomes<'a> {
    problems: &'a ProblemLibrary,
    rules: HashMap<VersionKey, VersionRules>,
    schemes: HashMap<Option<ContentHash>, Option<Scheme>>,
    /// The versions whose rules this gateway does not have yet. Their judgements must be read
    /// again once [`ProblemLibrary::has_rules`] is true.
    pub missing: Vec<VersionKey>,
}

impl<'a> Outcomes<'a> {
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

    /// Returns the outcome of a judgement.
    pub fn of(&mut self, problem: &ProblemId, report: &VerdictReport) -> Outcome {
        let rules = self.rules(problem, report.basis());
        if report.score.is_none() {
            return Outcome::of(report, rules.scale, None);
        }
        let scheme = self.schemes.entry(rules.version);
        let scheme = scheme.or_insert_with(|| self.problems.scheme(problem, &rules));
        Outcome::of(report, rules.scale, scheme.as_ref())
    }

    /// Like [`ProblemLibrary::rules`].
    pub fn rules(&mut self, problem: &ProblemId, basis: Option<Basis>) -> Rules {
        let Some(Basis { version, at }) = basis else {
            return Rules::default();
        };
        let (key, problems) = ((problem.clone(), version), self.problems);
        let found = self.rules.entry(key.clone());
        let found = found.or_insert_with(|| problems.version_rules(problem, version));
        if found.is_provisional() && !self.missing.contains(&key) {
            self.missing.push(key);
        }
        found.at(at)
    }
}
