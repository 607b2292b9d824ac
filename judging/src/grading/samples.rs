//! Grades a submission on the samples only, or on some other testcases.

use super::Grading;
use crate::packages::{
    DefaultGrader, Grader, GroupConfig, GroupItem, OnReject, ProblemKind, ProblemPackage,
    TestGroup, VerdictMode,
};

impl ProblemPackage {
    /// Returns the indexes of the samples on which a program is run.
    pub fn sample_indexes(&self) -> impl Iterator<Item = usize> {
        let testcases = self.testcases.iter().enumerate();
        let samples = testcases.filter(|(_, it)| it.is_sample && it.static_validation.is_none());
        samples.map(|(index, _)| index)
    }
}

impl Grading {
    /// Starts grading all samples and nothing else. The first rejected sample gives the verdict,
    /// and there is no score. The package's own rules do not apply, because they may ignore
    /// samples.
    #[must_use]
    pub fn of_samples(package: &ProblemPackage) -> Self {
        Self::of_first_samples(package, usize::MAX)
    }

    /// Like [`Grading::of_samples`], for at most `count` of them.
    #[must_use]
    pub fn of_first_samples(package: &ProblemPackage, count: usize) -> Self {
        let samples = package.sample_indexes().take(count);
        Self::of_flat_group(package, samples, OnReject::Continue)
    }

    /// Starts grading the testcases with these indexes until one is rejected. There is no score.
    #[must_use]
    pub fn of_testcases(package: &ProblemPackage, indexes: &[usize]) -> Self {
        Self::of_flat_group(package, indexes.iter().copied(), OnReject::Break)
    }

    fn of_flat_group(
        package: &ProblemPackage,
        indexes: impl Iterator<Item = usize>,
        on_reject: OnReject,
    ) -> Self {
        let group = TestGroup {
            name: String::new(),
            parent: None,
            items: indexes.map(GroupItem::Testcase).collect(),
            config: GroupConfig {
                on_reject,
                grader: Grader::Default(DefaultGrader {
                    verdict: VerdictMode::FirstError,
                    ..DefaultGrader::default()
                }),
                ..GroupConfig::default()
            },
        };
        Self::from_groups(&[group], ProblemKind::default(), package.testcases.len())
    }
}
