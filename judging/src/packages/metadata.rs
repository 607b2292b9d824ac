//! Reads `problem.yaml`: the format version, problem type, limits and validation settings.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;

use super::about;
use super::communication::Communication;
use super::constants::is_valid_constant_name;
use super::conventions::Declared;
use super::error::PackageError;
use super::extended::{self, EXTENDED_FORMAT_VERSION};
use super::fields::Fields;
use super::groups::OnReject;
use super::limits;
use super::lint_rules::LintRule;
use super::named_files::NamedFiles;
use super::package::{DescriptiveMetadata, Format, PackageLimits, ProblemKind};
use super::run_limits::LimitFactors;
use super::time_limits::TimeLimitInference;
use super::tree::{File, PackageTree};
use crate::yaml;

/// The contents of `problem.yaml`, with defaults applied.
#[derive(Debug)]
pub(super) struct Metadata {
    pub(super) format: Format,
    pub(super) name: Option<String>,
    pub(super) names: BTreeMap<String, String>,
    pub(super) kind: ProblemKind,
    pub(super) communication: Option<Communication>,
    pub(super) limits: PackageLimits,
    pub(super) time_limit: Option<Duration>,
    pub(super) inference: TimeLimitInference,
    /// Legacy `validation` begins with `custom`.
    pub(super) custom_validation: bool,
    pub(super) validator_flags: Vec<String>,
    pub(super) convention: Option<Declared>,
    pub(super) named_files: NamedFiles,
    pub(super) compiler_args: BTreeMap<String, Vec<String>>,
    pub(super) overrides: GradingOverrides,
    pub(super) languages: Option<Vec<String>>,
    pub(super) constants: BTreeMap<String, String>,
    pub(super) allow_file_writing: bool,
    pub(super) file_output: bool,
    pub(super) fork_server: bool,
    pub(super) priority_queue_version: Option<u8>,
    pub(super) rounded_answers: Option<bool>,
    /// Whether the version is a draft. Such packages may still use legacy grading.
    pub(super) is_draft: bool,
    /// Whether the version is [`EXTENDED_FORMAT_VERSION`].
    pub(super) is_extended: bool,
    pub(super) language_factors: BTreeMap<String, LimitFactors>,
    pub(super) about: DescriptiveMetadata,
}

/// The text of the format that has the rules for a package's jury submissions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RulesText {
    /// 2025-09, in the revision that reads the package.
    Published,
    /// A draft of 2025-09, or a legacy format. The revisions have not changed these rules.
    Earlier,
}

impl Metadata {
    pub(super) fn rules_text(&self) -> RulesText {
        match self.format.is_legacy() || self.is_draft {
            true => RulesText::Earlier,
            false => RulesText::Published,
        }
    }
}

/// Group settings that packages older than `legacy` keep under `grading` in `problem.yaml`. They
/// apply to all groups.
#[derive(Debug, Default)]
pub(super) struct GradingOverrides {
    pub(super) on_reject: Option<OnReject>,
    pub(super) accept_score: Option<f64>,
    pub(super) reject_score: Option<f64>,
    pub(super) range: Option<(f64, f64)>,
}

/// Reads `problem.yaml`; a package without one has all defaults of `legacy`.
pub(super) fn read(tree: &PackageTree, file: Option<&File>) -> Result<Metadata, PackageError> {
    let fields = match file {
        Some(file) => Fields::read(tree, file)?.0,
        None => {
            tree.warn(
                "problem.yaml".as_ref(),
                LintRule::Missing,
                "is missing; all settings use their defaults",
            );
            Fields::of(tree, "problem.yaml".into(), serde_json::Map::new())
        }
    };
    let format = format(&fields)?;
    let is_extended = extended::is_declared(&fields)?;
    let (name, names) = names(&fields);
    let mut kind = kind(&fields, format)?;
    let types = fields.choices("type")?.unwrap_or_default();
    let file_output = types.iter().any(|word| word == "file-output");
    let custom_validation = validation(&fields, format, &mut kind)?;
    let communication = Communication::read(&fields, &mut kind)?;
    let overrides = grading(&fields, &mut kind)?;
    let limits = fields.map("limits")?;
    if limits
        .iter()
        .any(|it| it.value(limits::STDERR_KEY).is_some())
    {
        extended::require(&fields, limits::STDERR_KEY)?;
    }
    let (package_limits, time_limit, inference) =
        limits::read(tree, limits.as_ref(), format, kind)?;
    let metadata = Metadata {
        format,
        name,
        names,
        kind,
        communication,
        limits: package_limits,
        time_limit,
        inference,
        custom_validation,
        validator_flags: validator_flags(&fields, format)?,
        convention: Declared::read(&fields)?,
        named_files: NamedFiles::read(&fields, kind)?,
        overrides,
        compiler_args: super::program_settings::compiler_args(tree, &fields)?,
        languages: fields
            .words("languages")?
            .filter(|languages| languages != &["all"]),
        constants: if format.is_legacy() {
            BTreeMap::new()
        } else {
            constants(&fields)?
        },
        is_extended,
        language_factors: LimitFactors::read(&fields, time_limit.is_some())?,
        is_draft: !format.is_legacy()
            && !is_extended
            && fields
                .text("problem_format_version")?
                .is_none_or(|version| version.trim() != "2025-09"),
        // The legacy formats do not forbid it.
        allow_file_writing: format.is_legacy()
            || fields.flag("allow_file_writing")?.unwrap_or(false)
            || file_output,
        file_output,
        fork_server: fields.flag("fork_server")?.unwrap_or(false),
        priority_queue_version: super::function::queue_version(&fields)?,
        rounded_answers: fields.flag(super::ROUNDED_ANSWERS_KEY)?,
        about: about::read(&fields, format)?,
    };
    fields.warn_unknown();
    Ok(metadata)
}

fn format(fields: &Fields<'_>) -> Result<Format, PackageError> {
    let Some(version) = fields.choice("problem_format_version")? else {
        return Ok(Format::Legacy);
    };
    let is_date = |text: &str| {
        let digits =
            |part: &str, len| part.len() == len && part.bytes().all(|byte| byte.is_ascii_digit());
        text.split_once('-')
            .is_some_and(|(year, month)| digits(year, 4) && digits(month, 2))
    };
    match version.trim() {
        "legacy" => Ok(Format::Legacy),
        "legacy-icpc" | "icpc" => Ok(Format::LegacyIcpc),
        "2025-09" | EXTENDED_FORMAT_VERSION | "2023-07" | "draft" => Ok(Format::V2025_09),
        draft if draft.strip_suffix("-draft").is_some_and(is_date) => Ok(Format::V2025_09),
        unknown => Err(fields.unknown_format(unknown)),
    }
}

/// Returns the display name and the names by language. A map of names is accepted in every format,
/// because real legacy packages use one.
fn names(fields: &Fields<'_>) -> (Option<String>, BTreeMap<String, String>) {
    let mut names = BTreeMap::new();
    let name = match fields.value("name") {
        Some(Value::Object(map)) => {
            let texts = map.iter().filter_map(|(language, name)| {
                Some((language.clone(), yaml::scalar_as_string(name)?))
            });
            names.extend(texts);
            names.get("en").or_else(|| names.values().next()).cloned()
        }
        value => value.and_then(yaml::scalar_as_string),
    };
    let name = name
        .map(|name| name.trim().to_owned())
        .filter(|name| !name.is_empty());
    if fields.value("name").is_some() && name.is_none() {
        fields.warn(
            LintRule::Value,
            "name is neither a string nor a map of strings",
        );
    }
    (name, names)
}

fn kind(fields: &Fields<'_>, format: Format) -> Result<ProblemKind, PackageError> {
    let mut kind = ProblemKind::default();
    let types = fields.choices("type")?.unwrap_or_default();
    if format.is_legacy() && types.len() > 1 {
        fields.warn(
            LintRule::OtherFormat,
            "type has more than one word, which requires format 2025-09",
        );
    }
    for word in &types {
        match word.as_str() {
            "pass-fail" | "file-output" => {}
            "scoring" => kind.scoring = true,
            "multi-pass" => kind.multi_pass = true,
            "interactive" => kind.interactive = true,
            "submit-answer" => kind.submit_answer = true,
            _ => {
                return Err(fields.wrong(
                    "type",
                    "one or more of pass-fail, scoring, multi-pass, interactive, file-output, \
                     submit-answer",
                ));
            }
        }
    }
    if kind.submit_answer && (kind.multi_pass || kind.interactive) {
        return Err(fields.wrong(
            "type",
            "a valid combination (submit-answer excludes interactive and multi-pass)",
        ));
    }
    if kind.scoring && types.iter().any(|word| word == "pass-fail") {
        fields.warn(
            LintRule::Type,
            "type has both pass-fail and scoring; scoring is used",
        );
    }
    Ok(kind)
}

/// Returns whether validation is custom, and updates `kind` from it (legacy, "Validation").
/// DOMjudge adds `multi-pass`.
fn validation(
    fields: &Fields<'_>,
    format: Format,
    kind: &mut ProblemKind,
) -> Result<bool, PackageError> {
    if let Some(Value::Object(_)) = fields.value("validation") {
        return validation_map(fields, kind);
    }
    let words = fields.choices("validation")?.unwrap_or_default();
    if !format.is_legacy() && !words.is_empty() {
        fields.warn(
            LintRule::OtherFormat,
            "validation is not a key of this format; the directory output_validator decides",
        );
        for word in &words {
            custom_word(word, kind);
        }
        return Ok(false);
    }
    let (first, rest) = words
        .split_first()
        .map_or(("default", &[][..]), |(first, rest)| (first.as_str(), rest));
    let custom = match first {
        "default" => false,
        "custom" => true,
        _ => return Err(fields.wrong("validation", "default or custom")),
    };
    for word in rest {
        if !custom || !custom_word(word, kind) {
            fields.warn_ignored(
                LintRule::UnknownWord,
                "validation",
                &format!("validation has the unknown word \"{word}\""),
                "validation is default, or custom followed by interactive, multi-pass or score",
            );
        }
    }
    Ok(custom)
}

/// Reads `validation` as a map, which some converters and early drafts use instead of words.
fn validation_map(fields: &Fields<'_>, kind: &mut ProblemKind) -> Result<bool, PackageError> {
    fields.warn(
        LintRule::OtherFormat,
        "validation is a map, but the format expects a string",
    );
    let Some(map) = fields.map("validation")? else {
        return Ok(false);
    };
    // A key is enough (`interactive:`), unless it says `false`.
    let mut custom = false;
    for word in map.keys() {
        if map.any(&word).and_then(yaml::boolean) != Some(false) {
            custom |= custom_word(&word, kind);
        }
    }
    map.know(&[
        "validator_flags",
        "interactive",
        "score",
        "scoring",
        "multi-pass",
        "multipass",
    ]);
    map.warn_unknown();
    Ok(custom)
}

/// Applies a word that follows `custom`, and returns `false` if it is unknown. `multi-pass` comes
/// from DOMjudge, and the alternative spellings from the drafts.
fn custom_word(word: &str, kind: &mut ProblemKind) -> bool {
    match word {
        "interactive" => kind.interactive = true,
        "score" | "scoring" => kind.custom_score = true,
        "multi-pass" | "multipass" => kind.multi_pass = true,
        _ => return false,
    }
    true
}

/// Reads the flags for all output validators, from the top level or from the map that
/// [`validation_map`] reads.
fn validator_flags(fields: &Fields<'_>, format: Format) -> Result<Vec<String>, PackageError> {
    let below = match fields.value("validation") {
        Some(Value::Object(_)) => fields.map("validation")?,
        _ => None,
    };
    let below = below
        .map(|map| map.arguments("validator_flags"))
        .transpose()?
        .flatten();
    let flags = fields.arguments("validator_flags")?.or(below);
    // Google's archive of Code Jam has the key of a group here, where it can mean nothing else.
    let has_group_key = format.is_legacy() && fields.any("output_validator_flags").is_some();
    if flags.is_none() && has_group_key && fields.is_revised() {
        let flags = fields.arguments("output_validator_flags")?;
        return Ok(flags.unwrap_or_default());
    }
    Ok(flags.unwrap_or_default())
}

fn grading(fields: &Fields<'_>, kind: &mut ProblemKind) -> Result<GradingOverrides, PackageError> {
    let Some(grading) = fields.map("grading")? else {
        return Ok(GradingOverrides::default());
    };
    match grading.choice("objective")?.as_deref() {
        None | Some("max") => {}
        Some("min") => kind.minimise = true,
        Some(_) => return Err(grading.wrong("objective", "min or max")),
    }
    if grading.flag("custom_scoring")? == Some(true) {
        kind.custom_score = true;
    }
    grading.know(&["show_test_data_groups"]);
    let on_reject = match grading.choice("on_reject")?.as_deref() {
        Some("first_error") => Some(OnReject::Break),
        Some("grade") => Some(OnReject::Continue),
        _ => None,
    };
    let overrides = GradingOverrides {
        on_reject,
        accept_score: grading.number("accept_score")?,
        reject_score: grading.number("reject_score")?,
        range: grading
            .text("range")?
            .map(|_| range(&grading))
            .transpose()?,
    };
    grading.warn_unknown();
    Ok(overrides)
}

/// Two numbers, `inf` and `-inf` allowed.
pub(super) fn range(fields: &Fields<'_>) -> Result<(f64, f64), PackageError> {
    let wrong = || fields.wrong("range", "two numbers, the smaller first");
    let words = fields.words("range")?.ok_or_else(wrong)?;
    let numbers: Vec<f64> = words.iter().filter_map(|word| word.parse().ok()).collect();
    match numbers[..] {
        [least, max] if words.len() == 2 && least <= max => Ok((least, max)),
        _ => Err(wrong()),
    }
}

/// Reads the constants. One may have variants, as in `{value: 5, word: five}`, which are referenced
/// as `{{n.word}}`.
fn constants(fields: &Fields<'_>) -> Result<BTreeMap<String, String>, PackageError> {
    let wrong = || fields.wrong("constants", "a map of strings and numbers");
    let mut constants = BTreeMap::new();
    let map = match fields.value("constants") {
        None => return Ok(constants),
        Some(Value::Object(map)) => map,
        Some(_) => return Err(wrong()),
    };
    for (name, value) in map {
        if !is_valid_constant_name(name) {
            fields.warn(
                LintRule::ConstantName,
                &format!("constants has the name \"{name}\", which is not a valid constant name"),
            );
        }
        match value {
            Value::Object(variants) => {
                if !variants.contains_key("value") {
                    let message = format!("the constant \"{name}\" has variants, but no value");
                    fields.warn(LintRule::Value, &message);
                }
                for (variant, value) in variants {
                    let value = yaml::scalar_as_string(value).ok_or_else(wrong)?;
                    if variant == "value" {
                        constants.insert(name.clone(), value.clone());
                    }
                    constants.insert(format!("{name}.{variant}"), value);
                }
            }
            value => {
                let value = yaml::scalar_as_string(value).ok_or_else(wrong)?;
                constants.insert(name.clone(), value);
            }
        }
    }
    Ok(constants)
}
