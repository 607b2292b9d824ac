//! Finds the leftovers of a Kattis package.

use std::collections::HashSet;
use std::path::{Path, PathBuf};

use super::declared::Declarations;
use super::group_files::GroupFiles;
use super::keys::MapContent;
use super::names::{KnownNames, misread_file, renaming};
use super::{UnusedFile, has};
use crate::packages::report::{ImportOrigin, Resemblance, Unused};
use crate::packages::{
    AllowedDeviations, EXTENDED_FORMAT_VERSION, OutputValidation, PROGRAM_SETTINGS_FILE,
    PackageEntry, PackageEntryKind, PackageError, ProblemPackage, ProgramSource, SCORING_FILE,
};
use crate::spelling::{is_near_file_name, is_near_word};

/// The parts of the format that are read as a whole, or that only the jury's own tools need.
const KNOWN: &str = "problem.yaml domjudge-problem.ini .timelimit function.json gavel.yaml \
    submissions.json submissions/submissions.yaml submissions/submissions.json problem.pdf \
    statement.pdf \
    statement problem_statement attachments solution problem_slide generators answer_validators \
    input_visualizer output_visualizer data/invalid_input data/invalid_inputs data/invalid_answer \
    data/invalid_answers data/invalid_output data/invalid_outputs data/valid_output \
    data/valid_outputs data/bad data/testing_tool_test";
/// The paths that the format reads, apart from those of groups, testcases and programs.
const NAMES: &KnownNames = &[
    (
        Resemblance::Settings,
        "problem.yaml domjudge-problem.ini .timelimit function.json scoring.yaml gavel.yaml \
        submissions/submissions.yaml submissions/submissions.json",
    ),
    (Resemblance::Tests, "data/secret/ data/sample/"),
    (
        Resemblance::Checker,
        "output_validator/|output_validators/ graders/ static_validator/",
    ),
    (
        Resemblance::Part,
        "include/ include/default/ submissions/ submissions/accepted/ attachments/ \
        statement/|problem_statement/|problem.pdf \
        input_validators/|input_format_validators/|input_validator/",
    ),
];
/// The places of a program's settings that belong to no program, unless they are read.
const BESIDE_PROGRAMS: &str = "output_validators/gavel.yaml graders/gavel.yaml";

impl ImportOrigin {
    /// Finds what a loaded package does not use, and what it lacks. Blocks.
    ///
    /// # Errors
    /// [`PackageError`] if a directory cannot be listed.
    pub fn of_package(package: &ProblemPackage) -> Result<Self, PackageError> {
        let declared = Declarations::read(package)?;
        let groups = GroupFiles::of(package, &declared);
        let mut used = used_files(package);
        used.extend(groups.used());
        let mut found = super::find_unused_files(&package.root, &package.leniency.linked, |it| {
            used.contains(it)
        })?;
        found.retain(|it| !is_expected(package, it) && !groups.describes_testcase(it));
        let unused = found.iter().map(|file| {
            let ignored = groups.remedy(file).map(|it| (Resemblance::Settings, it));
            match ignored.or_else(|| ignored_part(package, &declared, file)) {
                Some((role, remedy)) => Unused {
                    remedy: Some(remedy),
                    ..file.to_report_entry(Some(role))
                },
                None => {
                    file.to_report_entry_among(likely_role(&declared, file), NAMES, &package.root)
                }
            }
        });
        let unused = unused
            .chain(misread_programs(package))
            .chain(declared.unapplied_keys());
        Ok(Self {
            absent: declared.absent(&found)?,
            ..Self::new("kattis", unused.collect(), &package.warnings)
        })
    }

    /// Finds the tests and the misnamed parts in `dir` that a copy of its `members` lacks, such as
    /// dangling links. Blocks.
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
        let lost = super::find_unused_files(dir, &leniency.linked, |it| copied.contains(it))?;
        let lost = lost.iter().map(|file| {
            let role = match file.extension().as_str() {
                "in" => Some(Resemblance::Tests),
                "yaml" | "yml" => Some(Resemblance::Settings),
                _ => None,
            };
            let role = role.filter(|_| file.is_under_any_of("data/secret"));
            file.to_report_entry_among(role, NAMES, dir)
        });
        let lost = lost.filter(|it| it.looks_like.is_some());
        Ok(Self::new("kattis", lost.collect(), &[]))
    }
}

fn programs(package: &ProblemPackage) -> impl Iterator<Item = &ProgramSource> {
    let validators = match &package.validation {
        OutputValidation::Custom { validators, .. } => validators.as_slice(),
        OutputValidation::Default(_) => &[],
    };
    let mut testcases = package.testcases.iter();
    let validates_statically = testcases.any(|it| it.static_validation.is_some());
    let static_validator = package.static_validator.iter();
    validators
        .iter()
        .chain(&package.grader)
        .chain(static_validator.filter(move |_| validates_statically))
        .chain(&package.input_validators)
        .chain(package.includes.iter().map(|it| &it.program))
        .chain(package.submissions.iter().map(|it| &it.program))
}

/// Returns the resolved paths of the files of programs and testcases.
fn used_files(package: &ProblemPackage) -> HashSet<PathBuf> {
    let mut used = HashSet::new();
    for program in programs(package) {
        let files = program.files.iter();
        let files = files.filter(|it| !is_misnamed_program_settings(&it.name));
        used.extend(files.map(|it| it.path.clone()));
        let settings = program.settings.path.as_ref();
        used.extend(settings.and_then(|it| package.root.join(it).canonicalize().ok()));
    }
    for testcase in &package.testcases {
        used.extend([testcase.input.clone(), testcase.answer.clone()]);
        used.extend(testcase.files.iter().map(|(_, path)| path.clone()));
    }
    used
}

fn is_misnamed_program_settings(name: &str) -> bool {
    name != PROGRAM_SETTINGS_FILE && is_near_file_name(name, PROGRAM_SETTINGS_FILE)
}

/// Returns whether the format has a file, although no program or testcase uses it.
fn is_expected(package: &ProblemPackage, file: &UnusedFile) -> bool {
    if file.path == SCORING_FILE {
        return package.scoring.is_some();
    }
    file.is_under_any_of(KNOWN) && statement_name(package, file).is_none()
}

/// Returns the right path of a file that seems meant as the statement which the package lacks.
fn statement_name(package: &ProblemPackage, file: &UnusedFile) -> Option<String> {
    let (dir, name) = file.path.split_once('/')?;
    let name = name.to_lowercase();
    let (stem, rest) = name.trim_end_matches(".txt").split_once('.')?;
    let is_meant = package.statements.is_empty()
        && has("statement problem_statement", dir)
        && is_near_word(stem, "problem")
        && has("md tex html pdf", &file.extension());
    let right = format!("{dir}/problem.{rest}");
    (is_meant && right != file.path).then_some(right)
}

/// Returns the role and the remedy of a file that the format would use with another setting or in
/// another place.
fn ignored_part(
    package: &ProblemPackage,
    declared: &Declarations<'_>,
    file: &UnusedFile,
) -> Option<(Resemblance, String)> {
    let path = file.path.as_str();
    let dir = path.rsplit_once('/').unwrap_or_default().0;
    let top = path.split_once('/').unwrap_or_default().0;
    if let Some(right) = statement_name(package, file) {
        return Some((Resemblance::Part, renaming(&package.root, path, &right)));
    }
    if path == SCORING_FILE && declared.has_rules(file, MapContent::Rules) {
        let remedy = format!("{path} needs \"problem_format_version: {EXTENDED_FORMAT_VERSION}\"");
        return Some((Resemblance::Settings, remedy));
    }
    if !dir.is_empty() && is_misnamed_program_settings(file.name()) {
        let right = format!("{dir}/{PROGRAM_SETTINGS_FILE}");
        return Some((Resemblance::Settings, renaming(&package.root, path, &right)));
    }
    if has(BESIDE_PROGRAMS, path) {
        let remedy = format!("move {path} into a directory with its program");
        return Some((Resemblance::Settings, remedy));
    }
    if !file.is_program() && file.name() != PROGRAM_SETTINGS_FILE {
        return None;
    }
    let (role, remedy) = match top {
        "include" if dir == top => (
            Resemblance::Part,
            "move the files of include into include/default or the directory of a language",
        ),
        "static_validator" => (
            Resemblance::Checker,
            "a static validator needs \"problem_format_version: 2025-09\", and \
            static_validation_score in a group",
        ),
        "graders" if package.kind.scoring && package.grader.is_none() => (
            Resemblance::Checker,
            "a grader needs \"grading: custom\" in the testdata.yaml of a group",
        ),
        "output_validator" | "output_validators" if !declared.decides_validation() => (
            Resemblance::Checker,
            "an output validator needs \"validation: custom\" in problem.yaml",
        ),
        _ => return None,
    };
    Some((role, remedy.to_owned()))
}

/// Finds the programs in directories such as `submissions/Accepted`, whose names are not checked.
fn misread_programs(package: &ProblemPackage) -> impl Iterator<Item = Unused> {
    let submissions = package.submissions.iter();
    let submissions = submissions.map(|it| format!("submissions/{}", it.name));
    let included = package.includes.iter().filter_map(|it| {
        let first = it.program.files.first()?;
        Some(format!("include/{}/{}", it.language, first.name))
    });
    let paths = submissions.chain(included);
    paths.filter_map(|path| misread_file(path, NAMES, &package.root))
}

fn likely_role(declared: &Declarations<'_>, file: &UnusedFile) -> Option<Resemblance> {
    file.likely_role().filter(|kind| match kind {
        Resemblance::Tests => file.is_under_any_of("data tests testdata secret"),
        // A package may keep the settings of the system that it was converted from.
        Resemblance::Settings => is_near_file_name(&file.path, "problem.yaml"),
        Resemblance::Checker => {
            let is_prominent = !file.path.contains('/')
                || file.is_under_any_of("output_validator output_validators checker");
            is_prominent && !declared.decides_validation()
        }
        Resemblance::Part => false,
    })
}
