//! Hashes of the parts of a package that a measurement or a trial depends on. Versions with equal
//! hashes share the result.

use std::collections::BTreeSet;

use bincode::Encode;

use super::package::{OutputValidation, ProblemPackage, ProgramSource};
use super::time_limits::TimeLimit;
use crate::ids::ContentHash;

impl ProblemPackage {
    /// Returns a hash of the tests and the accepted solutions, if the time limit is measured from
    /// them. It is stored, so its computation must not change.
    #[must_use]
    pub fn timing_hash(&self) -> Option<ContentHash> {
        let TimeLimit::Infer(inference) = self.time_limit else {
            return None;
        };
        let accepted = self.submissions.iter().filter(|it| {
            let expectation = it.expectation.as_ref();
            expectation.is_some_and(|it| it.sets_time_limit_lower_bound())
        });
        let accepted = accepted.map(|it| (it.program.hash.0, &it.language, &it.entry_point));
        let arguments = self.testcases.iter().map(|it| &it.args);
        // An interactor is a part of the tests, and included files are a part of the solutions.
        let interactors = self.validators().iter().filter(|_| self.kind.interactive);
        let included = self.includes.iter().map(|it| &it.program);
        let programs = interactors.chain(included).map(|it| it.hash);
        let tests = (self.data_hash, Vec::from_iter(arguments), &self.constants);
        let solutions = (BTreeSet::from_iter(accepted), &self.compiler_args);
        let hash = self.hash_of((inference, tests, solutions, Vec::from_iter(programs)));
        Some(self.with_revised_timing(hash))
    }

    /// Returns a hash of the programs that judge and of the tests that they get, including what
    /// [`ProblemPackage::timing_hash`] covers.
    #[must_use]
    pub fn trial_hash(&self) -> ContentHash {
        let programs = self
            .validators()
            .iter()
            .chain(&self.grader)
            .chain(&self.static_validator);
        let programs = programs.map(|it| (it.hash, &it.convention, &it.settings));
        let calls = self.testcases.iter();
        let calls = calls.map(|it| (&it.validator_flags, &it.validator));
        let tests = (self.data_hash, Vec::from_iter(calls), &self.constants);
        let kind = (self.kind, &self.communication, &self.function);
        let solutions = self
            .submissions
            .iter()
            .filter(|_| self.needs_solutions_for_trial());
        let solutions = solutions.map(|it| (it.program.hash, &it.expectation));
        let programs = (Vec::from_iter(programs), Vec::from_iter(solutions));
        self.with_revised_judging(self.hash_of((programs, tests, kind, self.timing_hash())))
    }

    /// Returns whether its validators talk to a submission or read its files, so that a trial needs
    /// its solutions.
    #[must_use]
    pub fn needs_solutions_for_trial(&self) -> bool {
        self.kind.interactive
            || self.kind.multi_pass
            || self.communication.is_some()
            || self.file_output
    }

    fn validators(&self) -> &[ProgramSource] {
        match &self.validation {
            OutputValidation::Custom { validators, .. } => validators,
            OutputValidation::Default(_) => &[],
        }
    }

    fn hash_of(&self, parts: impl Encode) -> ContentHash {
        let encoded = bincode::encode_to_vec(parts, bincode::config::standard());
        encoded.map_or(self.hash, |it| ContentHash::of(&it))
    }
}
