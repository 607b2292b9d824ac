//! Loads a package by calling the module for each of its parts in turn.

use std::collections::HashSet;
use std::path::Path;

use super::contents::KnownFiles;
use super::context::Context;
use super::error::PackageError;
use super::exceptions::Exceptions;
use super::expectations::JuryRules;
use super::groups::Grader;
use super::ini::Ini;
use super::lint_rules::LintRule;
use super::metadata::{self, Metadata, RulesText};
use super::package::ProgramSource;
use super::package::{OutputValidation, ProblemPackage};
use super::programs::{self};
use super::revised_rules::{self, RevisedRules};
use super::testdata::{self, parse_flags};
use super::time_limits::{TimeLimit, TimeLimitSource, parse_seconds};
use super::tree::{AllowedDeviations, Dir, Entry, PackageTree};
use super::{
    communication, file_output, function, hash, jury, named_files, program_settings, score_modes,
    scoring, statements,
};
use crate::ids::ProblemId;
use crate::one_line;

/// Loads the problem package in the directory `root`. Test data stays on disk, so memory use does
/// not grow with it, but every byte is read once for [`ProblemPackage::hash`].
///
/// # Errors
/// [`PackageError`] naming the file and the rule it breaks.
pub fn load(root: &Path) -> Result<ProblemPackage, PackageError> {
    load_with(root, &AllowedDeviations::default())
}

/// Like [`load`], but also accepts the deviations that `leniency` allows.
///
/// # Errors
/// [`PackageError`] naming the file and the rule it breaks.
pub fn load_with(
    root: &Path,
    leniency: &AllowedDeviations,
) -> Result<ProblemPackage, PackageError> {
    load_knowing(root, leniency, &KnownFiles::default())
}

/// Like [`load_with`], but does not read the test data that is `known`.
pub(super) fn load_knowing(
    root: &Path,
    leniency: &AllowedDeviations,
    known: &KnownFiles,
) -> Result<ProblemPackage, PackageError> {
    let mut tree = PackageTree::open(root, leniency)?;
    let exceptions = Exceptions::read(&tree);
    tree.revision = exceptions.revision.unwrap_or(leniency.revision);
    let top = tree.root_dir();
    let problem_yaml = tree.find_file(&top, "problem.yaml")?;
    let metadata = metadata::read(&tree, problem_yaml.as_ref())?;
    let ini = Ini::read(&tree)?;
    let time_limit = time_limit(&tree, &metadata, &ini)?;
    let validation = validation(&tree, &metadata)?;
    let grader = grader(&tree)?;
    let static_validator = static_validator(&tree, &metadata)?;
    let context = Context {
        tree: &tree,
        metadata: &metadata,
        validators: validator_names(&validation),
        has_grader: grader.is_some(),
        legacy_groups: testdata::grades_like_legacy(&tree, &metadata)?,
        has_static_validator: static_validator.is_some(),
    };
    let (mut groups, mut testcases) = testdata::read(&context)?;
    let scoring = scoring::read(&context, &mut groups, &mut testcases)?;
    let uses_grader = groups
        .iter()
        .any(|group| matches!(group.config.grader, Grader::Custom { .. }));
    let statements = statements::read(&tree)?;
    let (input_validators, unsupported_input_validators) = programs::read_input_validators(&tree)?;
    let jury_rules = JuryRules {
        format: metadata.format,
        text: metadata.rules_text(),
        kind: metadata.kind,
        infers_time_limit: matches!(time_limit, TimeLimit::Infer(_))
            && !metadata.kind.submit_answer,
    };
    let hashes = hash::package(&tree, known)?;
    let mut package = ProblemPackage {
        id: ProblemId(tree.name.clone()),
        name: String::new(),
        names: metadata.names,
        hash: hashes.package,
        data_hash: hashes.data,
        known_files: hashes.files.into(),
        exceptions,
        depends_on_revision: false,
        revised: RevisedRules::default(),
        root: tree.root().to_owned(),
        format: metadata.format,
        kind: metadata.kind,
        communication: metadata.communication,
        function: function::read(&tree, metadata.kind)?,
        limits: metadata.limits,
        time_limit,
        testcase_limits: testcases.iter().map(|it| it.limits).collect(),
        language_factors: metadata.language_factors,
        testcases,
        groups,
        scoring,
        validation,
        grader: grader.filter(|_| uses_grader),
        static_validator,
        input_validators,
        unsupported_input_validators,
        includes: programs::read_includes(&tree)?,
        compiler_args: metadata.compiler_args,
        submissions: jury::read(&tree, jury_rules)?,
        statements,
        languages: metadata.languages,
        constants: metadata.constants,
        allow_file_writing: metadata.allow_file_writing,
        file_output: metadata.file_output,
        fork_server: metadata.fork_server,
        priority_queue_version: metadata.priority_queue_version,
        rounded_answers: metadata.rounded_answers,
        input_file: metadata.named_files.input,
        output_file: metadata.named_files.output,
        about: metadata.about,
        leniency: leniency.clone(),
        misnamed: Vec::new(),
        undecodable: None,
        warnings: Vec::new(),
    };
    let named = metadata.name.or(ini.name);
    let named = named.or_else(|| statements::title(&package.statements));
    package.name = named.unwrap_or_else(|| tree.name.clone());
    for title in package.names.values_mut().chain([&mut package.name]) {
        clean_title(&tree, title);
    }
    complete(tree, package, metadata.is_extended, jury_rules.text)
}

/// Puts a title on one line. It cannot change a verdict, so the package is not refused.
fn clean_title(tree: &PackageTree, title: &mut String) {
    // YAML ends a block of text with a line break.
    *title = title.trim().to_owned();
    if let Err(reason) = one_line::check(title) {
        let message = format!("the title {reason}; such characters are shown as spaces");
        tree.warn(Path::new("problem.yaml"), LintRule::Value, message);
        *title = one_line::cleaned(title).trim().to_owned();
    }
}

/// Applies the rules that concern several parts of a package.
fn complete(
    tree: PackageTree,
    mut package: ProblemPackage,
    is_extended: bool,
    text: RulesText,
) -> Result<ProblemPackage, PackageError> {
    communication::declare_manager(&tree, &mut package)?;
    super::limits::derive_output_limit(&mut package);
    program_settings::check(&tree, &package, is_extended)?;
    named_files::check(&tree, &package)?;
    file_output::check(&tree, &package)?;
    score_modes::exempt_default_validator(&tree, &mut package)?;
    revised_rules::apply(&tree, &mut package, text)?;
    Ok(with_findings(tree, package))
}

/// Returns the first program in `graders/`.
fn grader(tree: &PackageTree) -> Result<Option<ProgramSource>, PackageError> {
    let dir = tree.find_dir(&tree.root_dir(), "graders")?;
    Ok(programs::read_all(tree, dir.as_ref())?.into_iter().next())
}

/// Returns the names by which groups can select a custom output validator, or `None` if the default
/// one judges.
fn validator_names(validation: &OutputValidation) -> Option<HashSet<String>> {
    match validation {
        OutputValidation::Default(_) => None,
        OutputValidation::Custom { validators, .. } => {
            let names = validators.iter().map(|it| it.name.as_str());
            let stems = names.clone().filter_map(|it| Some(it.rsplit_once('.')?.0));
            Some(names.chain(stems).map(str::to_owned).collect())
        }
    }
}

/// Adds the warnings about the package as a whole, and moves all findings from `tree` into it.
fn with_findings(tree: PackageTree, mut package: ProblemPackage) -> ProblemPackage {
    jury::warn_of_unused_scopes(&tree, &package);
    if package.lacks_time_limit() {
        let message = "sets no time limit, and there is no accepted submission to measure one from";
        tree.warn(Path::new("problem.yaml"), LintRule::TimeLimit, message);
    }
    package.depends_on_revision = tree.depends_on_revision.get();
    package.undecodable = tree.undecodable.get().cloned();
    let (warnings, misnamed) = tree.into_warnings_and_ignored_paths();
    package.warnings = warnings;
    package.misnamed = misnamed.into_iter().collect();
    package
}

/// Returns whether a directory is a problem package. A legacy package needs no settings.
#[must_use]
pub fn is_package(dir: &Path) -> bool {
    has_problem_config_file(dir) || has_test_group_dirs(dir)
}

/// Returns whether a directory has `data/sample` or `data/secret`.
#[must_use]
pub fn has_test_group_dirs(dir: &Path) -> bool {
    dir.join("data/secret").is_dir() || dir.join("data/sample").is_dir()
}

/// Returns whether a directory has `problem.yaml` or `domjudge-problem.ini`.
#[must_use]
pub fn has_problem_config_file(dir: &Path) -> bool {
    let mut metadata = ["problem.yaml", "domjudge-problem.ini"].iter();
    metadata.any(|name| dir.join(name).is_file())
}

/// Determines whether output is judged by the package's validators or by the default output
/// validator.
fn validation(tree: &PackageTree, metadata: &Metadata) -> Result<OutputValidation, PackageError> {
    let legacy = metadata.format.is_legacy();
    let (directory, other) = match legacy {
        true => ("output_validators", "output_validator"),
        false => ("output_validator", "output_validators"),
    };
    let top = tree.root_dir();
    let found = match tree.find_dir(&top, directory)? {
        None => tree.find_dir(&top, other)?,
        found => found,
    };
    // Packages that use the newer format's `type` values do not set `validation`.
    let needs_one = metadata.kind.interactive || metadata.kind.multi_pass;
    let custom = if legacy {
        metadata.custom_validation || (needs_one && found.is_some())
    } else {
        found.is_some()
    };
    if custom {
        let mut validators = validators(tree, found.as_ref(), legacy)?;
        if validators.is_empty() {
            return Err(PackageError::NoValidator {
                path: tree.display_path(Path::new(directory)),
            });
        }
        if let Some(declared) = metadata.convention {
            let applied = declared.apply(&mut validators, metadata.kind.interactive);
            applied.map_err(|rule| PackageError::Rule {
                path: tree.display_path(Path::new("problem.yaml")),
                rule,
            })?;
        }
        return Ok(OutputValidation::Custom {
            validators,
            flags: metadata.validator_flags.clone(),
        });
    }
    if needs_one {
        return Err(PackageError::NoValidator {
            path: tree.display_path(Path::new(directory)),
        });
    }
    if let Some(dir) = found {
        tree.warn(
            &dir.path,
            LintRule::UnusedValidator,
            "is not used, as validation is default",
        );
    }
    if metadata.convention.is_some() {
        let message = "validator_convention has no effect, as validation is default";
        tree.warn(Path::new("problem.yaml"), LintRule::UnusedKey, message);
    }
    let flags = parse_flags(metadata.format, &metadata.validator_flags);
    flags
        .map(OutputValidation::Default)
        .map_err(|cause| PackageError::ValidatorFlags {
            path: tree.display_path(Path::new("problem.yaml")),
            cause,
        })
}

/// Finds the validators in a directory. In legacy packages, each file or subdirectory is a
/// validator. In 2025-09, the directory itself is one, unless it contains a single program. A
/// legacy directory with its own `build` or `run` script is also one validator, because DOMjudge
/// treats it so and juries rely on that.
fn validators(
    tree: &PackageTree,
    dir: Option<&Dir>,
    legacy: bool,
) -> Result<Vec<ProgramSource>, PackageError> {
    let Some(dir) = dir else {
        return Ok(Vec::new());
    };
    let entries = tree.list(dir)?;
    let mut files = entries
        .iter()
        .filter(|entry| matches!(entry, Entry::File(..)));
    let whole = if legacy {
        files.any(|file| programs::is_script(file.name()))
    } else {
        files.next().is_some()
    };
    if whole {
        programs::read_whole(tree, dir)
    } else {
        programs::read_validators(tree, dir)
    }
}

/// Finds the static validator (2025-09, "Static validator"), which is one program with the same
/// layout as an output validator.
fn static_validator(
    tree: &PackageTree,
    metadata: &Metadata,
) -> Result<Option<ProgramSource>, PackageError> {
    let Some(dir) = tree.find_dir(&tree.root_dir(), "static_validator")? else {
        return Ok(None);
    };
    if metadata.format.is_legacy() {
        tree.warn(
            &dir.path,
            LintRule::OtherFormat,
            "requires format 2025-09; it is ignored",
        );
        return Ok(None);
    }
    let rule = |rule: &str| PackageError::Rule {
        path: tree.display_path(&dir.path),
        rule: rule.to_owned(),
    };
    if metadata.kind.submit_answer {
        return Err(rule("submit-answer problems have no static validator"));
    }
    let mut programs = validators(tree, Some(&dir), false)?.into_iter();
    match (programs.next(), programs.next()) {
        (Some(program), None) => Ok(Some(program)),
        (None, _) => Err(rule("contains no program")),
        (Some(_), Some(_)) => Err(rule("contains more than one program")),
    }
}

/// Returns the time limit from the first of `problem.yaml`, `domjudge-problem.ini` and `.timelimit`
/// that sets one. This is the order in DOMjudge, which introduced the last two files and also
/// expects them to agree.
fn time_limit(
    tree: &PackageTree,
    metadata: &Metadata,
    ini: &Ini,
) -> Result<TimeLimit, PackageError> {
    let mut found = Vec::new();
    if let Some(limit) = metadata.time_limit {
        found.push((limit, TimeLimitSource::ProblemYaml));
    }
    if let Some(limit) = ini.time_limit {
        found.push((limit, TimeLimitSource::DomjudgeIni));
    }
    if let Some(file) = tree.find_file(&tree.root_dir(), ".timelimit")? {
        let text = tree.text(&file)?;
        let limit = parse_seconds(&text).ok_or_else(|| PackageError::Value {
            path: tree.display_path(&file.path),
            key: "the time limit".to_owned(),
            expected: "a number of seconds above 0",
            found: text.trim().chars().take(60).collect(),
        })?;
        found.push((limit, TimeLimitSource::DotTimelimit));
    }
    let Some(&(limit, source)) = found.first() else {
        return Ok(TimeLimit::Infer(metadata.inference));
    };
    for (other, elsewhere) in &found[1..] {
        if *other != limit {
            let file = elsewhere.file();
            let first = source.file();
            tree.warn(
                file.as_ref(),
                LintRule::TimeLimit,
                format!("sets a different time limit from {first}, which takes precedence"),
            );
        }
    }
    Ok(TimeLimit::Given { limit, source })
}
