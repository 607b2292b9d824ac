//! Reads the settings and finds the checker of a flat DOMjudge problem, whose tests lie beside its
//! `domjudge-problem.ini`.
//!
//! **Invariant**: a program that the file names is used, or reported as missing.

use std::fs;
use std::io::Read;
use std::path::Path;

use super::PlainConversionOptions;
use super::copying::Writer;
use super::pairing::NamedFile;
use super::scanning::Folder;
use crate::checkers::Protocol;
use crate::packages::error::{PackageError, PackageWarning};
use crate::packages::ini::{INI_FILE, Ini};
use crate::packages::leftovers::has;
use crate::packages::program_settings::PROGRAM_SETTINGS_FILE;
use crate::packages::programs::is_source;
use crate::packages::report::Absent;
use crate::packages::tree::{AllowedDeviations, File, PackageTree};

/// The paths that a flat problem has in common with a package, beside those of any plain folder.
pub(super) const COPIED: &str = "output_validator output_validators problem.pdf";
const VALIDATOR: &str = "output_validator";
/// The comparison `float` of DOMjudge allows this absolute or relative error.
const FLOAT_FLAGS: [&str; 2] = ["float_tolerance", "1e-7"];
/// The number of bytes of a source that are searched for a call of testlib.
const SEARCHED_BYTES: u64 = 64 << 10;

/// What `domjudge-problem.ini` says about a flat problem.
pub(super) struct FlatProblem<'a> {
    ini: Ini,
    comparison: Comparison<'a>,
    /// The findings about the file.
    pub(super) warnings: Vec<PackageWarning>,
}

/// How output is judged.
enum Comparison<'a> {
    Tokens,
    Float,
    /// By a directory of validators, as in a package.
    Validators,
    /// By a source beside the tests, which comes before its headers.
    Checker(Vec<&'a NamedFile>),
    /// By a program that cannot be identified.
    Missing,
}

impl<'a> FlatProblem<'a> {
    pub(super) fn read(
        dir: &Path,
        leniency: &AllowedDeviations,
        folder: &'a Folder,
    ) -> Result<Self, PackageError> {
        let tree = PackageTree::open(dir, leniency)?;
        let ini = Ini::read(&tree)?;
        let has_validators = folder.kept().any(|(path, _)| path.starts_with(VALIDATOR));
        let comparison = match ini.special_compare() {
            _ if has_validators => Comparison::Validators,
            None => Comparison::Tokens,
            Some(name) => comparison(folder, name),
        };
        Ok(Self {
            ini,
            comparison,
            warnings: tree.into_warnings_and_ignored_paths().0,
        })
    }

    /// Fills in the settings that `given` leaves open.
    pub(super) fn complete(
        &self,
        tree: &PackageTree,
        given: &PlainConversionOptions,
    ) -> Result<PlainConversionOptions, PackageError> {
        Ok(PlainConversionOptions {
            name: given.name.clone().or_else(|| self.ini.name.clone()),
            time_limit: given.time_limit.or(self.ini.time_limit),
            default_time_limit: None,
            memory_bytes: given.memory_bytes.or(self.bytes(tree, "memlimit")?),
            output_bytes: given.output_bytes.or(self.bytes(tree, "outputlimit")?),
            validator_flags: self.flags(tree, given)?,
            ..given.clone()
        })
    }

    fn value(&self, key: &str) -> Option<&String> {
        self.ini.unapplied.get(key).filter(|text| !text.is_empty())
    }

    fn bytes(&self, tree: &PackageTree, key: &str) -> Result<Option<u64>, PackageError> {
        let Some(text) = self.value(key) else {
            return Ok(None);
        };
        let kib = text.parse::<u32>().map_err(|_| PackageError::Value {
            path: tree.display_path(Path::new(INI_FILE)),
            key: key.to_owned(),
            expected: "a number of KiB",
            found: text.chars().take(60).collect(),
        })?;
        Ok(Some(u64::from(kib) << 10))
    }

    fn flags(
        &self,
        tree: &PackageTree,
        given: &PlainConversionOptions,
    ) -> Result<Vec<String>, PackageError> {
        let has_checker = matches!(
            self.comparison,
            Comparison::Validators | Comparison::Checker(_)
        );
        let own = self.value("special_compare_args");
        let own = own.or(self.value("validator_flags"));
        let mut flags = match own {
            _ if given.chooses_comparison() && has_checker => {
                return Err(PackageError::Rule {
                    path: tree.display_path(Path::new("")),
                    rule: "has its own checker; omit the options for the comparison".to_owned(),
                });
            }
            _ if given.chooses_comparison() => given.validator_flags.clone(),
            Some(text) => text.split_whitespace().map(str::to_owned).collect(),
            None if has_checker => Vec::new(),
            None => given.validator_flags.clone(),
        };
        let has_tolerance = flags.iter().any(|flag| flag.ends_with("tolerance"));
        if matches!(self.comparison, Comparison::Float) && !has_tolerance {
            flags.extend(FLOAT_FLAGS.map(str::to_owned));
        }
        Ok(flags)
    }

    /// Returns the source and the headers of a checker that lies beside the tests.
    pub(super) fn checker_files(&self) -> &[&'a NamedFile] {
        match &self.comparison {
            Comparison::Checker(files) => files,
            _ => &[],
        }
    }

    /// Writes such a checker. The loader recognises the convention of testlib by itself.
    pub(super) fn write_checker(&self, writer: &mut Writer<'_>) -> Result<(), PackageError> {
        for (name, file) in self.checker_files() {
            writer.copy(file, &format!("{VALIDATOR}/{name}"))?;
        }
        match self.checker_files().first() {
            Some((_, source)) if !is_testlib_checker(source) => {
                let settings = format!("convention: {}\n", Protocol::DomjudgeDiff.name());
                writer.text(&format!("{VALIDATOR}/{PROGRAM_SETTINGS_FILE}"), &settings)
            }
            _ => Ok(()),
        }
    }

    /// Returns the programs that the file names and the folder lacks.
    pub(super) fn absent(&self) -> Vec<Absent> {
        let is_missing = matches!(self.comparison, Comparison::Missing);
        let checker = self.ini.special_compare().filter(|_| is_missing);
        let checker = checker.map(|name| {
            format!(
                "special_compare in {INI_FILE} names {name:.100}, which must be this directory or \
                 one source check_{name:.100}.*"
            )
        });
        let runner = self.ini.special_run().map(|name| {
            format!("special_run in {INI_FILE} names {name:.100}, which needs a problem.yaml")
        });
        let absent = |reason| Absent {
            path: VALIDATOR.to_owned(),
            reason,
        };
        checker.into_iter().chain(runner).map(absent).collect()
    }
}

/// Finds the program that `special_compare` names. DOMjudge calls that of `NAME` `check_NAME`.
fn comparison<'a>(folder: &'a Folder, name: &str) -> Comparison<'a> {
    let stem = format!("check_{name}");
    let at_top = || folder.others().filter(|(path, _)| !path.contains('/'));
    let is_checker = |(path, file): &&NamedFile| {
        let is_named = path.rsplit_once('.').is_some_and(|(own, _)| own == stem);
        is_source(path) && (is_named || is_testlib_checker(file))
    };
    let is_header = |(path, _): &&NamedFile| {
        let (_, extension) = path.rsplit_once('.').unwrap_or_default();
        has("h hh hpp hxx", extension)
    };
    let mut files = Vec::from_iter(at_top().filter(is_checker));
    match files.len() {
        0 if name == "float" => Comparison::Float,
        1 => {
            files.extend(at_top().filter(is_header));
            Comparison::Checker(files)
        }
        _ => Comparison::Missing,
    }
}

fn is_testlib_checker(file: &File) -> bool {
    let mut start = Vec::new();
    let opened = fs::File::open(&file.real);
    let read = opened.and_then(|source| source.take(SEARCHED_BYTES).read_to_end(&mut start));
    read.is_ok() && String::from_utf8_lossy(&start).contains("registerTestlibCmd")
}
