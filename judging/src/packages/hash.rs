//! Content hashes of files and whole packages.
//!
//! The hash of a package covers only the path and content of every file, in sorted order. It
//! excludes timestamps, owners and permissions. Links are hashed as their targets, so zipping a
//! package does not change its hash.

use std::fs;
use std::path::Path;

use super::contents::KnownFiles;
use super::error::PackageError;
use super::package::{OutputValidation, ProblemPackage, ProgramSource};
use super::time_limits::TimeLimit;
use super::tree::{Dir, Entry, File, PackageTree};
use crate::functions::Signature;
use crate::grading::ScoringScheme;
use crate::ids::ContentHash;

/// The maximum size of a package. The largest real ones are about 1 GB.
const MAX_BYTES: u64 = 16 << 30;
/// The only dotfile that affects judging.
pub(super) const DOT_TIMELIMIT: &str = ".timelimit";
/// The files beside testcases that only describe them, or whose settings are hashed once parsed.
const DESCRIPTIVE: [&str; 8] = [
    "desc",
    "hint",
    "interaction",
    "jpeg",
    "jpg",
    "png",
    "svg",
    "yaml",
];

/// Hashes one file, reading it in small pieces.
pub(super) fn file(tree: &PackageTree, file: &File) -> Result<ContentHash, PackageError> {
    let failed = |source| tree.read_error("read", &file.path, source);
    let opened = fs::File::open(&file.real).map_err(failed)?;
    let mut hasher = blake3::Hasher::new();
    hasher.update_reader(opened).map_err(failed)?;
    Ok(ContentHash(*hasher.finalize().as_bytes()))
}

/// The hashes of a package.
pub(super) struct Hashes {
    pub(super) package: ContentHash,
    /// That of its test data.
    pub(super) data: ContentHash,
    pub(super) files: KnownFiles,
}

/// Hashes a package, without reading the test data that is `known`.
pub(super) fn package(tree: &PackageTree, known: &KnownFiles) -> Result<Hashes, PackageError> {
    let mut walk = Walk {
        tree,
        known,
        files: KnownFiles::default(),
        hasher: Paths::new(),
        data: Paths::new(),
        bytes: 0,
    };
    let top = tree.root_dir();
    if let Some(Entry::File(_, file)) = tree.find(&top, DOT_TIMELIMIT)? {
        walk.file(&file)?;
    }
    walk.dir(&top)?;
    Ok(Hashes {
        package: walk.hasher.finish(),
        data: walk.data.finish(),
        files: walk.files,
    })
}

impl ProblemPackage {
    /// Returns a hash of what decides verdicts and scores: test data, limits, validators and
    /// scoring rules. It does not change with the name, the statements or the jury's solutions.
    #[must_use]
    pub fn tests_hash(&self) -> ContentHash {
        let validators: &[ProgramSource] = match &self.validation {
            OutputValidation::Custom { validators, .. } => validators,
            OutputValidation::Default(_) => &[],
        };
        let programs = validators
            .iter()
            .chain(&self.grader)
            .chain(&self.static_validator);
        let programs = programs.chain(self.includes.iter().map(|it| &it.program));
        let programs = Vec::from_iter(programs.map(|it| (it.hash, &it.convention, &it.settings)));
        let testcases = Vec::from_iter(
            self.testcases
                .iter()
                .map(|it| (&it.validator_flags, &it.validator, &it.args, it.limits)),
        );
        let time = match self.time_limit {
            TimeLimit::Given { limit, .. } => Some(limit),
            TimeLimit::Infer(_) => None,
        };
        // A derived limit follows from the test data.
        let output_bytes = match self.limits.output_given {
            true => self.limits.output_bytes,
            false => super::limits::DEFAULT_OUTPUT_MIB << 20,
        };
        let all = (
            (self.data_hash, ScoringScheme::of(self), testcases, programs),
            (time, self.limits.memory_bytes, output_bytes),
            (self.limits.validation_passes, &self.language_factors),
            (
                self.function.as_ref().map(Signature::basic_fields),
                &self.communication,
                &self.compiler_args,
                &self.constants,
            ),
            (&self.input_file, &self.output_file, self.allow_file_writing),
        );
        let encoded = match self.function.as_ref().filter(|it| it.has_extended_fields()) {
            Some(function) => bincode::encode_to_vec((all, function), bincode::config::standard()),
            None => bincode::encode_to_vec(all, bincode::config::standard()),
        };
        // The default adds nothing, so that gateways that do not know the key get the same hash.
        let queues = self.priority_queue_version.filter(|it| *it == 5);
        let rounding = (self.rounded_answers == Some(true)).then_some(1);
        self.with_revised_judging(encoded.map_or(self.hash, |it| {
            ContentHash::of(&[&it, queues.as_slice(), rounding.as_slice()].concat())
        }))
    }
}

fn is_test_data(path: &Path) -> bool {
    let has = |path: &Path, extension: &str| path.extension().is_some_and(|it| it == extension);
    let is_input = path.ancestors().any(|it| has(it, "files"));
    path.starts_with("data") && (is_input || !DESCRIPTIVE.iter().any(|it| has(path, it)))
}

/// Hashes a sequence of paths and content hashes. The order of calls matters.
pub(super) struct Paths(blake3::Hasher);

impl Paths {
    pub(super) fn new() -> Self {
        Self(blake3::Hasher::new())
    }

    pub(super) fn add(&mut self, path: &Path, content: ContentHash) {
        let path = path.as_os_str().as_encoded_bytes();
        self.0.update(&(path.len() as u64).to_le_bytes());
        self.0.update(path);
        self.0.update(&content.0);
    }

    pub(super) fn finish(&self) -> ContentHash {
        ContentHash(*self.0.finalize().as_bytes())
    }
}

struct Walk<'a> {
    tree: &'a PackageTree,
    known: &'a KnownFiles,
    files: KnownFiles,
    hasher: Paths,
    data: Paths,
    bytes: u64,
}

impl Walk<'_> {
    fn dir(&mut self, dir: &Dir) -> Result<(), PackageError> {
        for entry in self.tree.list(dir)? {
            match entry {
                Entry::File(_, file) => self.file(&file)?,
                Entry::Dir(_, dir) => self.dir(&dir)?,
            }
        }
        Ok(())
    }

    fn file(&mut self, file: &File) -> Result<(), PackageError> {
        self.bytes = self.bytes.saturating_add(file.bytes);
        if self.bytes > MAX_BYTES {
            return Err(self.tree.limit_error(&file.path, "bytes", MAX_BYTES));
        }
        if !is_test_data(&file.path) {
            self.hasher.add(&file.path, self::file(self.tree, file)?);
            return Ok(());
        }
        let added = self.files.add(self.tree.root(), &file.real, self.known);
        let contents = added.map_err(|source| self.tree.read_error("read", &file.path, source))?;
        self.hasher.add(&file.path, contents.hash);
        self.data.add(&file.path, contents.hash);
        Ok(())
    }
}
