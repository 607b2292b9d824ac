//! Compares versions of a problem part by part, to say which changes a new version would undo.
//!
//! **Invariant**: contents are compared, and the names of files and testcases are not. A change
//! that an author has copied into other files therefore counts as kept.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::fs::File;
use std::io;
use std::path::Path;

use super::keeping::part_of;
use super::reading::time_limit_ms;
use super::testcases::group_of;
use crate::ids::ContentHash;
use crate::packages::normalising::copy_test_data;
use crate::packages::{OutputValidation, PackageEntry, PackageEntryKind, ProblemPackage};
use crate::validation::Tolerance;

/// A part of a problem, as messages name it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// The output validators, the grader and the static validator.
    Checker,
    /// The flags of the output validator.
    Comparison,
    /// The statements in all languages, with their images.
    Statement,
    /// The time limit of a run.
    TimeLimit,
    /// The memory limit of a run.
    MemoryLimit,
    /// The output limit of a run.
    OutputLimit,
    /// The limits of single languages and testcases, and of the code.
    OtherLimits,
    /// The inputs and answers, with their groups.
    Testcases,
    /// The points of the groups and subtasks.
    Scoring,
    /// The title.
    Name,
    /// The jury's solutions.
    Solutions,
    /// The files that contestants can download.
    Attachments,
    /// Everything else, such as the allowed languages.
    Settings,
}

impl Part {
    /// Whether it is a checker, a statement or a limit, which no replacement drops by default.
    #[must_use]
    pub fn is_protected(self) -> bool {
        matches!(
            self,
            Self::Checker
                | Self::Comparison
                | Self::Statement
                | Self::TimeLimit
                | Self::MemoryLimit
                | Self::OutputLimit
                | Self::OtherLimits
        )
    }

    /// Names some parts, separated by commas.
    #[must_use]
    pub fn list(parts: &BTreeSet<Self>) -> String {
        Vec::from_iter(parts.iter().map(|part| part.name())).join(", ")
    }

    fn name(self) -> &'static str {
        match self {
            Self::Checker => "the checker",
            Self::Comparison => "the comparison",
            Self::Statement => "the statement",
            Self::TimeLimit => "the time limit",
            Self::MemoryLimit => "the memory limit",
            Self::OutputLimit => "the output limit",
            Self::OtherLimits => "other limits",
            Self::Testcases => "the testcases",
            Self::Scoring => "the scoring",
            Self::Name => "the name",
            Self::Solutions => "the solutions",
            Self::Attachments => "the attachments",
            Self::Settings => "other settings",
        }
    }
}

/// The hash of each value in a version, such as one testcase or one limit, with its part. A default
/// that the version does not state has no part.
#[derive(Clone, Debug, Default)]
pub struct PartHashes(BTreeMap<ContentHash, Option<Part>>);

/// The changes from one version to a later one that a third version lacks.
#[derive(Debug, PartialEq, Eq)]
pub struct UndoneChanges {
    /// The parts in which a value that was set is lost.
    pub dropped: BTreeSet<Part>,
    /// Those, and the parts in which a value that was removed returns.
    pub all: BTreeSet<Part>,
}

impl UndoneChanges {
    /// Finds the changes from `base` to `current` that `new` lacks.
    #[must_use]
    pub fn of(base: &PartHashes, current: &PartHashes, new: &PartHashes) -> Self {
        let set = current.absent_from(base);
        let dropped = set.filter(|(hash, _)| !new.0.contains_key(hash));
        let dropped = BTreeSet::from_iter(dropped.map(|(_, part)| part));
        let removed = base.absent_from(current);
        let restored = removed.filter(|(hash, _)| new.0.contains_key(hash));
        let mut all = dropped.clone();
        all.extend(restored.map(|(_, part)| part));
        Self { dropped, all }
    }
}

impl PartHashes {
    /// Hashes a package that has these members. Blocks.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn of(package: &ProblemPackage, members: &[PackageEntry]) -> io::Result<Self> {
        let mut hashes = Self::default();
        hashes.add_validation(package)?;
        hashes.add_limits(package);
        hashes.add_testcases(package)?;
        hashes.add_settings(package);
        hashes.add_files(members)?;
        Ok(hashes)
    }

    /// Whether the version states anything in a part.
    #[must_use]
    pub fn has(&self, part: Part) -> bool {
        self.0.values().any(|own| *own == Some(part))
    }

    /// Returns these hashes for the parts that `is_kept` selects, and else those of `other`.
    #[must_use]
    pub fn completed_from(mut self, other: &Self, is_kept: impl Fn(Part) -> bool) -> Self {
        self.0.retain(|_, part| part.is_some_and(&is_kept));
        let rest = other.0.iter();
        self.0
            .extend(rest.filter(|(_, part)| !part.is_some_and(&is_kept)));
        self
    }

    /// Returns the stated values that `other` does not have.
    fn absent_from(&self, other: &Self) -> impl Iterator<Item = (ContentHash, Part)> {
        let stated = self.0.iter();
        let stated = stated.filter_map(|(hash, part)| Some((*hash, (*part)?)));
        stated.filter(|(hash, _)| !other.0.contains_key(hash))
    }

    fn add(&mut self, part: Part, value: impl Debug) {
        self.add_stated_or_default(part, value, true);
    }

    fn add_stated_or_default(&mut self, part: Part, value: impl Debug, is_stated: bool) {
        let hash = ContentHash::of(format!("{part:?} {value:?}").as_bytes());
        self.0.insert(hash, is_stated.then_some(part));
    }

    fn add_validation(&mut self, package: &ProblemPackage) -> io::Result<()> {
        let validators = match &package.validation {
            OutputValidation::Custom { validators, .. } => validators.as_slice(),
            OutputValidation::Default(_) => &[],
        };
        let others = package.grader.iter().chain(&package.static_validator);
        for program in validators.iter().chain(others) {
            let files = program.files.iter().map(|file| text_hash(&file.path));
            let files = files.collect::<io::Result<BTreeSet<_>>>()?;
            self.add(Part::Checker, (files, &program.convention));
        }
        for testcase in &package.testcases {
            let flags = &testcase.flags;
            if validators.is_empty() {
                let tolerances = [&flags.absolute, &flags.relative];
                let tolerances = tolerances.map(|given| given.as_ref().map(Tolerance::value));
                let spacing = (flags.space_change_sensitive, flags.line_sensitive);
                let rule = (flags.case_sensitive, spacing, tolerances, &flags.preset);
                self.add(Part::Comparison, rule);
            } else if !testcase.validator_flags.is_empty() {
                self.add(Part::Comparison, &testcase.validator_flags);
            }
        }
        Ok(())
    }

    fn add_limits(&mut self, package: &ProblemPackage) {
        let limits = &package.limits;
        if let Some(time_ms) = time_limit_ms(package) {
            self.add(Part::TimeLimit, time_ms);
        }
        self.add_stated_or_default(Part::MemoryLimit, limits.memory_bytes, limits.memory_given);
        self.add_stated_or_default(Part::OutputLimit, limits.output_bytes, limits.output_given);
        self.add_stated_or_default(Part::OtherLimits, limits.code_bytes, limits.code_given);
        for factors in &package.language_factors {
            self.add(Part::OtherLimits, factors);
        }
        for own in &package.testcase_limits {
            let is_stated = own.time.is_some() || own.memory_bytes.is_some();
            self.add_stated_or_default(Part::OtherLimits, own, is_stated);
        }
    }

    fn add_testcases(&mut self, package: &ProblemPackage) -> io::Result<()> {
        for testcase in &package.testcases {
            let input = data_hash(package, &testcase.input)?;
            let answer = data_hash(package, &testcase.answer)?;
            let place = (testcase.is_sample, group_of(testcase));
            self.add(Part::Testcases, (input, answer, place, &testcase.args));
            for (name, path) in &testcase.files {
                self.add(Part::Testcases, (input, name, data_hash(package, path)?));
            }
        }
        if package.kind.scoring {
            self.add(Part::Scoring, &package.scoring);
            for group in &package.groups {
                self.add(Part::Scoring, (&group.name, &group.config));
            }
        }
        Ok(())
    }

    fn add_settings(&mut self, package: &ProblemPackage) {
        self.add(Part::Name, &package.name);
        let settings: [(&str, &dyn Debug); 12] = [
            ("kind", &package.kind),
            ("communication", &package.communication),
            ("function", &package.function),
            ("languages", &package.languages),
            ("input file", &package.input_file),
            ("output file", &package.output_file),
            ("written files", &package.file_output),
            ("fork server", &package.fork_server),
            ("queues", &package.priority_queue_version),
            ("compiler arguments", &package.compiler_args),
            ("constants", &package.constants),
            ("file writing", &package.allow_file_writing),
        ];
        for setting in settings {
            self.add(Part::Settings, setting);
        }
    }

    fn add_files(&mut self, members: &[PackageEntry]) -> io::Result<()> {
        for member in members {
            let PackageEntryKind::File { real, .. } = &member.kind else {
                continue;
            };
            let part = match part_of(&member.path).to_str() {
                Some("statement") => Part::Statement,
                Some("submissions") => Part::Solutions,
                Some("attachments") => Part::Attachments,
                Some("include" | "input_validators") => Part::Settings,
                _ => continue,
            };
            self.add(part, text_hash(real)?);
        }
        Ok(())
    }
}

/// Hashes a file, however an editor has saved its text.
fn text_hash(path: &Path) -> io::Result<ContentHash> {
    let mut hasher = blake3::Hasher::new();
    match copy_test_data(File::open(path)?, &mut hasher) {
        Err(error) if error.kind() == io::ErrorKind::InvalidData => byte_hash(path),
        copied => copied.map(|_| ContentHash(hasher.finalize().into())),
    }
}

/// Returns the hash of a file of test data, which the loader usually knows.
fn data_hash(package: &ProblemPackage, path: &Path) -> io::Result<ContentHash> {
    let relative = path.strip_prefix(&package.root).unwrap_or(path);
    let known = package.known_files.hash_of(relative);
    known.map_or_else(|| byte_hash(path), Ok)
}

fn byte_hash(path: &Path) -> io::Result<ContentHash> {
    let mut hasher = blake3::Hasher::new();
    hasher.update_reader(File::open(path)?)?;
    Ok(ContentHash(hasher.finalize().into()))
}
