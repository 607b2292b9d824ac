//! Reads the built-in checker of each case, a bridged checker, or an interactor.

use judging::yaml;

use super::init::Levels;
use super::launchers;
use super::programs::Sources;
use crate::model::Problem;
use crate::model::judging::{Checker, ComparisonPreset, Protocol, ToleranceKind};
use crate::nodes::{Document, Node, Result};
use crate::source::ProblemDir;

/// The keys of a bridged checker or an interactor.
const BRIDGED_KEYS: &str = "files lang flags type args_format_string feedback time_limit \
    memory_limit compiler_time_limit preprocessing_time unbuffered cached";
/// The arguments of the other checkers.
const BUILT_IN_KEYS: &str = "precision error_mode filter_new_line split_on point_distribution \
    filler_lines_required feedback pe_allowed";

/// The checker of a case.
#[derive(Debug, PartialEq)]
enum Choice {
    BuiltIn(ComparisonPreset),
    Bridged(Bridged),
}

/// A checker or interactor that is a program.
#[derive(Debug, PartialEq)]
struct Bridged {
    sources: Sources,
    protocol: Protocol,
    arguments: Option<Vec<String>>,
}

/// Sets how the tests of `problem`, which are those of `cases`, are judged.
pub(super) fn read(root: &Node<'_>, cases: &[Levels<'_>], problem: &mut Problem) -> Result<()> {
    if let Some(settings) = root.child("interactive")? {
        if cases.iter().any(|it| it.of("checker").mentions("checker")) {
            root.warn(
                "checker",
                "is ignored in an interactive problem, as in DMOJ",
            );
        }
        problem.judging.interactor = Some(interactor(&settings)?);
        return Ok(());
    }
    let level = cases.first().map_or(root, |it| it.of("checker"));
    let first = choice(level)?;
    for (case, test) in cases.iter().zip(&mut problem.tests) {
        match (&first, choice(case.of("checker"))?) {
            (first, own) if *first == own => {}
            (Choice::BuiltIn(_), Choice::BuiltIn(own)) => {
                test.checker_args = own.to_validator_args()
            }
            _ => {
                let reason = "differs between cases, and one of them is bridged";
                return Err(root.unsupported("checker", reason));
            }
        }
    }
    match first {
        Choice::BuiltIn(preset) => problem.judging.comparison = Some(preset),
        Choice::Bridged(bridged) => {
            problem.judging.checker = Some(bridged.load(root.source())?);
            if let Some(args) = level
                .long_form("checker")
                .and_then(|it| it.long_form("args"))
            {
                args.warn_unknown(&[BRIDGED_KEYS]);
            }
        }
    }
    Ok(())
}

/// Refuses a checker that is a Python module.
pub(super) fn refuse_module(level: &Node<'_>) -> Result<()> {
    let name = name(level)?;
    if name.contains('.') {
        let reason = format!("\"{name}\" is a Python module for DMOJ's own judge; use \"bridged\"");
        return Err(level.unsupported("checker", &reason));
    }
    Ok(())
}

fn name(level: &Node<'_>) -> Result<String> {
    match level.long_form("checker") {
        Some(settings) => settings.required("name"),
        None => Ok(level
            .text("checker")?
            .unwrap_or_else(|| "standard".to_owned())),
    }
}

fn choice(level: &Node<'_>) -> Result<Choice> {
    refuse_module(level)?;
    let none = Document::new(level.source(), super::init::PATH, serde_json::Map::new());
    let args = level
        .long_form("checker")
        .map_or(Ok(None), |it| it.child("args"))?;
    let args = args.unwrap_or_else(|| none.root());
    let name = name(level)?;
    if name != "bridged" {
        args.warn_unknown(&[BUILT_IN_KEYS]);
    }
    Ok(Choice::BuiltIn(match name.as_str() {
        "bridged" => return Ok(Choice::Bridged(Bridged::read(&args)?)),
        "standard" => ComparisonPreset::Dmoj,
        "easy" => ComparisonPreset::DmojEasy,
        "identical" => ComparisonPreset::Identical,
        "unordered" => ComparisonPreset::DmojUnordered,
        "floatsabs" => floats(&args, ToleranceKind::Absolute)?,
        "floatsrel" => floats(&args, ToleranceKind::Relative)?,
        "floats" => match args.text("error_mode")?.as_deref() {
            None | Some("default") => floats(&args, ToleranceKind::Either)?,
            Some("absolute") => floats(&args, ToleranceKind::Absolute)?,
            Some("relative") => floats(&args, ToleranceKind::Relative)?,
            _ => return Err(args.error("error_mode", "must be default, absolute or relative")),
        },
        "rstripped" => ComparisonPreset::DmojRstripped {
            skips_empty_lines: args.flag("filter_new_line")?.unwrap_or(false),
        },
        "sorted" => match args.text("split_on")?.as_deref() {
            None | Some("lines") => ComparisonPreset::DmojSorted,
            Some("whitespace") => ComparisonPreset::DmojUnordered,
            _ => return Err(args.error("split_on", "must be lines or whitespace")),
        },
        "linecount" if args.mentions("match") => {
            return Err(args.unsupported("match", "is Python code for DMOJ's own judge"));
        }
        "linecount" => ComparisonPreset::DmojLinecount,
        "linematches" => linematches(&args)?,
        name => {
            return Err(level.unsupported("checker", &format!("\"{name}\" is not one of DMOJ's")));
        }
    }))
}

fn floats(args: &Node<'_>, error: ToleranceKind) -> Result<ComparisonPreset> {
    let precision = args.one("precision", "a number of digits up to 300", |value| {
        yaml::number(value).filter(|it| it.abs() <= 300.0)
    })?;
    Ok(ComparisonPreset::DmojFloats {
        precision: precision.map_or(6, |it| it as i32),
        error,
    })
}

fn linematches(args: &Node<'_>) -> Result<ComparisonPreset> {
    let mut weights = args.many("point_distribution", "a list of whole numbers", |value| {
        u32::try_from(yaml::whole_number(value)?).ok()
    })?;
    if weights.is_empty() {
        weights.push(1);
    }
    if weights.iter().all(|it| *it == 0) {
        return Err(args.error("point_distribution", "must have a number above 0"));
    }
    let needs_all_lines = args.flag("filler_lines_required")?.unwrap_or(true);
    Ok(ComparisonPreset::DmojLinematches {
        weights,
        needs_all_lines,
    })
}

fn interactor(settings: &Node<'_>) -> Result<Checker> {
    settings.warn_unknown(&[BRIDGED_KEYS]);
    let bridged = Bridged::read(settings)?;
    if bridged.protocol.interactor_arguments().is_none() {
        return Err(settings.unsupported("type", "must be default, testlib or coci"));
    }
    let mut interactor = bridged.load(settings.source())?;
    if settings.flag("unbuffered")?.unwrap_or(true) {
        launchers::unbuffer(settings.source(), &mut interactor.program);
    }
    Ok(interactor)
}

impl Bridged {
    fn read(settings: &Node<'_>) -> Result<Self> {
        const PERCENT: &str = "treat_checker_points_as_percentage";
        let protocol = match settings.text("type")?.as_deref() {
            None | Some("default") => Protocol::Dmoj,
            Some("testlib") if settings.flag(PERCENT)? == Some(true) => {
                return Err(settings.unsupported(PERCENT, "belongs to a fork of DMOJ"));
            }
            Some("testlib") => Protocol::DmojTestlib,
            Some("coci") => Protocol::Coci,
            Some("peg") => Protocol::Peg,
            Some(other) => {
                let reason = format!("is \"{other}\", not default, testlib, coci or peg");
                return Err(settings.unsupported("type", &reason));
            }
        };
        let expected = "arguments with {input_file}, {output_file} and {answer_file}";
        let arguments =
            settings.one("args_format_string", expected, |it| arguments(it.as_str()?))?;
        Ok(Self {
            sources: Sources::described(settings, "files", "lang")?,
            protocol,
            arguments: arguments.filter(|it| !it.is_empty()),
        })
    }

    fn load(self, source: &ProblemDir) -> Result<Checker> {
        let mut checker = Checker::new(self.sources.load(source)?, self.protocol);
        checker.arguments = self.arguments;
        Ok(checker)
    }
}

/// Splits a format string and renames its placeholders.
fn arguments(format: &str) -> Option<Vec<String>> {
    let mut text = format.to_owned();
    let mut placeholders = 0;
    for name in ["input", "output", "answer"] {
        let original = format!("{{{name}_file}}");
        placeholders += text.matches(&original).count();
        text = text.replace(&original, &format!("{{{name}}}"));
    }
    shlex::split(&text).filter(|_| text.matches('{').count() == placeholders)
}
