//! Turns judgements into outcomes. Scores need the version of the package that was used.

use std::collections::HashMap;
use std::sync::Arc;

use contests::scoreboards::Outcome;
use judging::ids::{ContentHash, ProblemId};
use judging::judgements::VerdictReport;
use judging::packages::ProblemPackage;

use crate::problems::ProblemLibrary;

/// Looks up each version of a package only once.
pub struct Outcomes<'a> {
    problems: &'a ProblemLibrary,
    versions: HashMap<ContentHash, Option<Arc<ProblemPackage>>>,
    /// The problems of which this gateway has no version yet.
    pub(super) missing: Vec<ProblemId>,
}

impl<'a> Outcomes<'a> {
    /// Creates an empty cache.
    #[must_use]
    pub fn new(problems: &'a ProblemLibrary) -> Self {
        Self {
            problems,
            versions: HashMap::new(),
            missing: Vec::new(),
        }
    }

    /// Blocks like [`Outcomes::package`].
    pub(crate) fn of(&mut self, problem: &ProblemId, report: &VerdictReport) -> Outcome {
        let used = report.score.and(report.provenance.as_ref());
        Outcome::of(
            report,
            used.and_then(|it| self.package(problem, it.package)),
        )
    }

    /// Blocks if an old version has to be read. One that is gone is replaced by the current one.
    pub fn package(
        &mut self,
        problem: &ProblemId,
        version: ContentHash,
    ) -> Option<&ProblemPackage> {
        let found = self.versions.entry(version).or_insert_with(|| {
            let found = self.problems.version(problem, version).ok().flatten();
            let found = found.or_else(|| self.problems.get(problem));
            if found.is_none() {
                self.missing.push(problem.clone());
            }
            found
        });
        found.as_deref()
    }
}
