//! Finds the leftovers of a Kattis package.

use std::collections::HashSet;
use std::path::Path;

use super::declared::Declarations;
use super::{UnusedFile, has};
use crate::packages::report::{ImportOrigin, Resemblance};
use crate::packages::{
    AllowedDeviations, OutputValidation, PackageEntry, PackageEntryKind, PackageError,
    ProblemPackage, SCORING_FILE,
};

/// The parts of the format that are read as a whole, or that only the jury's own tools need.
const KNOWN: &str = "problem.yaml domjudge-problem.ini .timelimit function.json gavel.yaml submissions.json \
    submissions/submissions.yaml submissions/submissions.json problem.pdf statement \
    problem_statement attachments solution problem_slide generators answer_validators \
    input_visualizer output_visualizer data/invalid_input data/invalid_inputs data/invalid_answer \
    data/invalid_answers data/invalid_output data/invalid_outputs data/valid_output \
    data/valid_outputs data/bad data/testing_tool_test";
/// The settings of groups and programs.
const SETTINGS: &str = "testdata.yaml test_group.yaml gavel.yaml";
/// The extensions of the files that describe a testcase.
const OF_TESTCASE: &str = "yaml hint desc interaction out statement download png jpg jpeg svg pdf";

impl ImportOrigin {
    /// Finds what a loaded package does not use, and what it lacks. Blocks.
    ///
    /// # Errors
    /// [`PackageError`] if a directory cannot be listed.
    pub fn of_package(package: &ProblemPackage) -> Result<Self, PackageError> {
        let used = used_files(package);
        let mut found = super::find_unused_files(&package.root, &package.leniency.linked, |it| {
            used.contains(it)
        })?;
        found.retain(|it| {
            let describes_test =
                it.is_under_any_of("data/sample data/secret") && has(OF_TESTCASE, &it.extension());
            let is_scoring = it.path == SCORING_FILE && package.scoring.is_some();
            let is_settings = has(SETTINGS, it.name()) && it.path.contains('/');
            !(it.is_under_any_of(KNOWN) || is_settings || describes_test || is_scoring)
        });
        let declared = Declarations::read(package)?;
        let unused = found
            .iter()
            .map(|it| it.to_report_entry(likely_role(&declared, it)));
        let unused = unused.chain(declared.unapplied_keys());
        Ok(Self {
            absent: declared.absent(&found)?,
            ..Self::new("kattis", unused.collect(), &package.warnings)
        })
    }

    /// Finds the tests in `dir` that a copy of its `members` lacks, such as dangling links. Blocks.
    ///
    /// # Errors
    /// [`PackageError`] if a directory cannot be listed.
    pub fn from_uncopied_tests(
        dir: &Path,
        leniency: &AllowedDeviations,
        members: &[PackageEntry],
    ) -> Result<Self, PackageError> {
        let copied: HashSet<_> = members
            .iter()
            .filter_map(|it| match &it.kind {
                PackageEntryKind::File { real, .. } => Some(real.as_path()),
                PackageEntryKind::Directory => None,
            })
            .collect();
        let mut lost = super::find_unused_files(dir, &leniency.linked, |it| copied.contains(it))?;
        lost.retain(|it| it.is_under_any_of("data/secret") && it.extension() == "in");
        let lost = lost
            .iter()
            .map(|it| it.to_report_entry(Some(Resemblance::Tests)));
        Ok(Self::new("kattis", lost.collect(), &[]))
    }
}

fn used_files(package: &ProblemPackage) -> HashSet<&Path> {
    let validators = match &package.validation {
        OutputValidation::Custom { validators, .. } => validators.as_slice(),
        OutputValidation::Default(_) => &[],
    };
    let programs = validators
        .iter()
        .chain(&package.grader)
        .chain(&package.static_validator)
        .chain(&package.input_validators)
        .chain(package.includes.iter().map(|it| &it.program))
        .chain(package.submissions.iter().map(|it| &it.program));
    let mut used: HashSet<_> = programs
        .flat_map(|it| &it.files)
        .map(|it| it.path.as_path())
        .collect();
    for testcase in &package.testcases {
        used.extend([testcase.input.as_path(), testcase.answer.as_path()]);
        used.extend(testcase.files.iter().map(|(_, path)| path.as_path()));
    }
    used
}

fn likely_role(declared: &Declarations<'_>, file: &UnusedFile) -> Option<Resemblance> {
    file.likely_role().filter(|kind| match kind {
        Resemblance::Tests => file.is_under_any_of("data tests testdata secret"),
        // A package may keep the settings of the system that it was converted from.
        Resemblance::Settings => file.is_under_any_of("problem.yml problem.yaml.txt"),
        Resemblance::Checker => {
            let is_prominent = !file.path.contains('/')
                || file.is_under_any_of("output_validator output_validators checker");
            is_prominent && !declared.decides_validation()
        }
    })
}
