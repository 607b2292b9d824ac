//! Reads `gavel.yaml` in a program's directory and `compiler_args` in `problem.yaml`. These
//! extensions of the format say how programs are compiled and called.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bincode::{Decode, Encode};
use serde_json::Map;

use super::error::PackageError;
use super::fields::Fields;
use super::named_files::{IO_FILE_NAME_RULE, is_valid_io_file_name};
use super::package::{OutputValidation, ProblemPackage};
use super::programs::has_file;
use super::tree::{File, PackageTree};
use crate::checkers::{CallingConvention, Protocol, TestlibRole};

/// The name of the file with a program's settings.
pub const PROGRAM_SETTINGS_FILE: &str = "gavel.yaml";
/// The maximum number of arguments in one list.
const MAX_ARGUMENTS: usize = 64;
/// The maximum size of one argument.
const MAX_ARGUMENT_BYTES: usize = 1024;

/// The settings of a program.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ProgramSettings {
    /// The id or an alias of its language, such as `c++11`.
    pub language: Option<String>,
    /// Its main file or class.
    pub entry_point: Option<String>,
    /// Extra arguments for the compiler.
    pub compiler_args: Vec<String>,
    /// Its files that are not passed to the compiler.
    pub support: Vec<String>,
    /// Its calling convention.
    pub convention: Option<CallingConvention>,
    /// Arguments that replace those of the convention.
    pub arguments: Option<Vec<String>>,
    /// For included files: the name that the submitted source gets.
    pub submission_file: Option<String>,
    /// For included files: text that is put before the submitted source.
    pub submission_prefix: Option<String>,
    /// The file with these settings, relative to the package.
    pub(super) path: Option<PathBuf>,
}

impl ProgramSettings {
    /// Reads the settings among the files of a program. The directory decides which keys are known.
    pub(super) fn read(tree: &PackageTree, files: &[(String, File)]) -> Result<Self, PackageError> {
        let Some((_, file)) = files.iter().find(|it| it.0 == PROGRAM_SETTINGS_FILE) else {
            return Ok(Self::default());
        };
        let (fields, _) = Fields::read(tree, file)?;
        let mut settings = Self {
            entry_point: fields.text("entry_point")?,
            path: Some(file.path.clone()),
            ..Self::default()
        };
        let top = file.path.iter().next().and_then(|it| it.to_str());
        let top = top.unwrap_or_default().to_ascii_lowercase();
        if top == "include" {
            settings.submission_file = fields.text("submission_file")?;
            settings.submission_prefix = fields.text("submission_prefix")?;
        } else {
            settings.language = fields.text("language")?;
        }
        if top != "submissions" {
            settings.compiler_args = arguments(&fields, "compiler_args")?.unwrap_or_default();
            settings.support = fields.words("support")?.unwrap_or_default();
        }
        if top.starts_with("output_validator") {
            settings.arguments = arguments(&fields, "arguments")?;
            settings.convention = convention(&fields)?;
        } else if top.starts_with("input_") {
            settings.convention = match fields.choice("convention")?.as_deref() {
                None => None,
                Some("kattis") => Some(CallingConvention::Kattis),
                Some("testlib") => Some(CallingConvention::Testlib {
                    role: TestlibRole::Validator,
                    declared: true,
                }),
                Some(_) => return Err(fields.wrong("convention", "kattis or testlib")),
            };
        }
        fields.warn_unknown();
        if !settings
            .submission_file
            .as_deref()
            .is_none_or(is_valid_io_file_name)
        {
            return Err(fields.wrong("submission_file", IO_FILE_NAME_RULE));
        }
        let exists = |name: &String| has_file(files, name);
        if let Some(name) = settings.submission_file.as_ref().filter(|it| exists(it)) {
            return Err(fields.rule(format!(
                "submission_file is {name}, which is an included file"
            )));
        }
        match settings.support.iter().find(|it| !exists(it)) {
            Some(name) => Err(fields.rule(format!(
                "support names {name:?}, which is not a file of the program"
            ))),
            None => Ok(settings),
        }
    }
}

fn convention(fields: &Fields<'_>) -> Result<Option<CallingConvention>, PackageError> {
    let is_interactor = match fields.choice("role")?.as_deref() {
        None | Some("checker") => false,
        Some("interactor") => true,
        Some(_) => return Err(fields.wrong("role", "checker or interactor")),
    };
    let name = fields.choice("convention")?;
    if name.is_none() && fields.value("role").is_none() {
        return Ok(None);
    }
    let Some(protocol) = name.as_deref().and_then(Protocol::from_name) else {
        let names = Protocol::ALL.map(Protocol::name).join(", ");
        return Err(fields.rule(format!("convention must be one of {names}")));
    };
    if is_interactor && protocol.interactor_arguments().is_none() {
        return Err(fields.rule(format!(
            "the convention {} has no interactors",
            protocol.name()
        )));
    }
    Ok(Some(CallingConvention::from_protocol(
        protocol,
        is_interactor,
    )))
}

fn arguments(fields: &Fields<'_>, key: &'static str) -> Result<Option<Vec<String>>, PackageError> {
    let is_valid = |it: &String| it.len() <= MAX_ARGUMENT_BYTES && !it.contains('\0');
    match fields.arguments(key)? {
        Some(all) if all.len() > MAX_ARGUMENTS || !all.iter().all(is_valid) => Err(fields.wrong(
            key,
            "at most 64 arguments of at most 1024 bytes, without zero bytes",
        )),
        found => Ok(found),
    }
}

/// Reads the extra compiler arguments for submissions from `problem.yaml`, by language.
pub(super) fn compiler_args(
    tree: &PackageTree,
    fields: &Fields<'_>,
) -> Result<BTreeMap<String, Vec<String>>, PackageError> {
    const KEY: &str = "compiler_args";
    let mut all = BTreeMap::new();
    let Some(map) = fields.map(KEY)? else {
        return Ok(all);
    };
    super::extended::require(fields, KEY)?;
    for language in map.keys() {
        let own = Map::from_iter(map.any(&language).map(|it| (KEY.to_owned(), it.clone())));
        let own = Fields::of(tree, "problem.yaml".into(), own);
        all.insert(language, arguments(&own, KEY)?.unwrap_or_default());
    }
    Ok(all)
}

/// Checks that the settings of all programs suit the package.
pub(super) fn check(
    tree: &PackageTree,
    package: &ProblemPackage,
    is_extended: bool,
) -> Result<(), PackageError> {
    let validators = match &package.validation {
        OutputValidation::Custom { validators, .. } => validators.as_slice(),
        OutputValidation::Default(_) => &[],
    };
    let programs = (validators.iter().chain(&package.input_validators))
        .chain(package.grader.iter().chain(&package.static_validator))
        .chain(package.includes.iter().map(|it| &it.program))
        .chain(package.submissions.iter().map(|it| &it.program));
    let broken = |path: &Path, rule| {
        Err(PackageError::Rule {
            path: tree.display_path(path),
            rule,
        })
    };
    for settings in programs.map(|it| &it.settings) {
        let Some(path) = &settings.path else {
            continue;
        };
        if !is_extended {
            let version = super::EXTENDED_FORMAT_VERSION;
            return broken(path, format!("requires problem_format_version: {version}"));
        }
        if settings
            .convention
            .is_some_and(CallingConvention::is_interactor)
            && !package.kind.interactive
        {
            return broken(
                path,
                "role is interactor, but the problem is not interactive".to_owned(),
            );
        }
    }
    Ok(())
}
