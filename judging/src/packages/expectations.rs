//! Determines the expected result of a jury submission from its directory, `submissions.yaml` or an
//! annotation in its source.

use std::io::Read;

use super::lint_rules::LintRule;
use super::metadata::RulesText;
use super::package::ProgramSource;
use super::package::{Format, ProblemKind};
use super::submissions_yaml::{Entries, Partial};
use super::tree::PackageTree;
use crate::expectations::{Expectation, ExpectedScore, Requirement, TimeLimitInferenceRole};
use crate::verdicts::Verdict::{self, Ac, Ce, Mle, Ole, Rte, Tle, Wa};

/// Bytes of a source that are searched for an annotation.
const SEARCHED: u64 = 256 << 10;

/// What a package's settings mean for the expectations of its submissions.
#[derive(Clone, Copy)]
pub(super) struct JuryRules {
    pub(super) format: Format,
    pub(super) text: RulesText,
    pub(super) kind: ProblemKind,
    /// Whether the time limit is measured from them.
    pub(super) infers_time_limit: bool,
}

/// The location of a submission in its package.
pub(super) struct Place<'a> {
    pub(super) directory: &'a str,
    pub(super) rules: JuryRules,
    pub(super) entries: &'a Entries,
}

/// Returns the expectation for the submission `name`. As in DOMjudge, annotations are ignored in
/// the official directories. Elsewhere they override the directory name. `submissions.yaml` adds to
/// both.
pub(super) fn of(
    tree: &PackageTree,
    place: &Place<'_>,
    name: &str,
    program: &ProgramSource,
) -> Option<Expectation> {
    const OFFICIAL: [&str; 5] = [
        "accepted",
        "partially_accepted",
        "wrong_answer",
        "time_limit_exceeded",
        "run_time_error",
    ];
    let mut expectation = of_directory(place.directory, place.rules.format, place.rules.kind);
    if !OFFICIAL.contains(&place.directory)
        && let Some(annotated) = annotation(tree, name, program)
    {
        expectation = match annotated {
            Annotated::Expected(expectation_of) => Some(expectation_of),
            Annotated::Nothing => None,
        };
    }
    let mut listed = Vec::new();
    for entry in place.entries.matching(name) {
        let from = entry.glob.text();
        let names_directory = entry.glob.is_literal() && from.trim_matches('/') == place.directory;
        for partial in &entry.requirements {
            let default = match default_requirement(place.directory, Format::V2025_09) {
                Some(default)
                    if names_directory
                        && partial.scope.is_none()
                        && replaces(tree, place, partial, &default) =>
                {
                    expectation = None;
                    default
                }
                _ => Requirement::default(),
            };
            listed.push(partial.over(from, &default));
        }
    }
    if !listed.is_empty() {
        let expectation = expectation.get_or_insert_with(Expectation::default);
        // The listed requirements must hold whatever the final verdict is. They also override a
        // directory name that the format does not define.
        expectation.final_verdicts.clear();
        if expectation.requirements.is_empty() {
            expectation.score = ExpectedScore::Any;
        }
        expectation.requirements.extend(listed);
    }
    expectation.map(|it| with_time_limit_roles(tree, place.rules, it))
}

/// Returns whether an entry with the name of a directory takes the place of its `default`
/// requirement, from which it inherits the other keys. In the latest revision the default always
/// applies (2025-09, "Predefined directories"), so only a stricter entry can take its place.
fn replaces(tree: &PackageTree, place: &Place<'_>, entry: &Partial, default: &Requirement) -> bool {
    let allows_more = |listed: &Option<Vec<Verdict>>, default: &[Verdict]| {
        !default.is_empty() && listed.iter().flatten().any(|it| !default.contains(it))
    };
    let is_weaker = allows_more(&entry.permitted, &default.permitted)
        || allows_more(&entry.required, &default.required);
    if !is_weaker || place.rules.text == RulesText::Earlier || !tree.is_revised() {
        return true;
    }
    let directory = place.directory;
    let message = format!(
        "cannot allow other verdicts in {directory}; move such submissions to a new directory"
    );
    let path = std::path::Path::new("submissions/submissions.yaml");
    tree.warn(path, LintRule::Value, message);
    false
}

/// Before the latest revision, a rule without `use_for_time_limit` bounds the time limit by its
/// verdicts. Since then it does not (2025-09, "Time limit inference").
fn with_time_limit_roles(tree: &PackageTree, rules: JuryRules, stated: Expectation) -> Expectation {
    let mut implied = stated.clone();
    for rule in &mut implied.requirements {
        if rule.time_limit == TimeLimitInferenceRole::Unstated {
            rule.time_limit = TimeLimitInferenceRole::ByVerdicts;
        }
    }
    let changes_limit = rules.infers_time_limit && implied.bounds_more_runs_than(&stated);
    match rules.text == RulesText::Earlier || changes_limit && !tree.is_revised() {
        true => implied,
        false => stated,
    }
}

/// The default requirements of a directory (2025-09, "Predefined directories"; legacy, "Example
/// Submissions").
fn default_requirement(directory: &str, format: Format) -> Option<Requirement> {
    let legacy = format.is_legacy();
    let (permitted, required): (&[Verdict], &[Verdict]) = match directory {
        "accepted" => (&[Ac], &[]),
        "rejected" if !legacy => (&[], &[Rte, Tle, Wa]),
        "wrong_answer" => (&[Ac, Wa], &[Wa]),
        "time_limit_exceeded" if legacy => (&[Ac, Wa, Tle], &[Tle]),
        "time_limit_exceeded" => (&[Ac, Tle], &[Tle]),
        "run_time_error" if legacy => (&[], &[Rte]),
        "run_time_error" => (&[Ac, Rte], &[Rte]),
        "brute_force" if !legacy => (&[Ac, Rte, Tle], &[Rte, Tle]),
        _ => return None,
    };
    // In legacy packages, only accepted submissions are used to infer the time limit.
    let time_limit = match (legacy, directory) {
        (_, "accepted") | (false, "time_limit_exceeded") => TimeLimitInferenceRole::ByVerdicts,
        (false, _) => TimeLimitInferenceRole::Unstated,
        (true, _) => TimeLimitInferenceRole::No,
    };
    Some(Requirement {
        from: directory.to_owned(),
        permitted: permitted.to_vec(),
        required: required.to_vec(),
        time_limit,
        ..Requirement::default()
    })
}

/// Returns the expectation that a directory name implies. Names that no format defines get the
/// meaning that juries commonly give them.
pub(super) fn of_directory(
    directory: &str,
    format: Format,
    kind: ProblemKind,
) -> Option<Expectation> {
    let requirement = default_requirement(directory, format);
    let name = directory.to_ascii_lowercase().replace('-', "_");
    let last: &[Verdict] = match name.as_str() {
        "accepted" | "partially_accepted" | "partial" => &[Ac],
        "wrong_answer" | "no_output" => &[Wa],
        "time_limit_exceeded" | "timelimit" | "time_limit" => &[Tle],
        "run_time_error" | "runtime_error" | "run_time_exception" | "run_error" => &[Rte],
        "rejected" => &[Wa, Tle, Rte],
        "brute_force" | "slow" => &[Tle, Rte],
        "ac_or_wa" => &[Ac, Wa],
        "memory_limit_exceeded" | "memory_limit" => &[Mle, Rte],
        "output_limit" | "output_limit_exceeded" => &[Ole, Wa],
        "compiler_error" | "compile_error" => &[Ce],
        _ => return None,
    };
    let partial = name.starts_with("partial");
    Some(Expectation {
        final_verdicts: match &requirement {
            // 2025-09 defines expectations only for testcases.
            Some(_) if !format.is_legacy() => Vec::new(),
            _ => last.to_vec(),
        },
        requirements: requirement.into_iter().collect(),
        score: if partial && kind.scoring {
            ExpectedScore::NotBest
        } else {
            ExpectedScore::Any
        },
    })
}

/// A parsed annotation.
#[derive(Clone, Debug, PartialEq)]
enum Annotated {
    Expected(Expectation),
    /// No verdict is expected, because the submission is checked manually or cannot be submitted at
    /// all.
    Nothing,
}

/// Reads DOMjudge's annotations in the source. `@EXPECTED_RESULTS@: CORRECT, TIMELIMIT` lists the
/// acceptable final verdicts, and `@EXPECTED_SCORE@: 40` gives a score. The first annotated file is
/// used. A repeated annotation is ignored.
fn annotation(tree: &PackageTree, name: &str, program: &ProgramSource) -> Option<Annotated> {
    for file in &program.files {
        let mut text = Vec::new();
        let Ok(opened) = std::fs::File::open(&file.path) else {
            continue;
        };
        if opened.take(SEARCHED).read_to_end(&mut text).is_err() {
            continue;
        }
        let text = String::from_utf8_lossy(&text);
        match annotation_in(&text) {
            Ok(None) => {}
            Ok(found) => return found,
            Err(reason) => {
                tree.warn(
                    &std::path::Path::new("submissions").join(name),
                    LintRule::Value,
                    reason,
                );
                return None;
            }
        }
    }
    None
}

/// Parses the annotation in one file. A tag that is only mentioned in prose, without a result, does
/// not count.
fn annotation_in(text: &str) -> Result<Option<Annotated>, String> {
    let upper = text.to_ascii_uppercase();
    let lines = |tag| tagged(&upper, tag);
    let is_known = |line: &&str| line.split(',').any(|word| expected(word).is_some());
    let mut results: Vec<&str> = lines("@EXPECTED_RESULTS@:").filter(is_known).collect();
    if results.is_empty() {
        results.extend(lines("@EXPECTED_RESULTS@:").next());
    }
    let mut scores: Vec<f64> = Vec::new();
    for line in lines("@EXPECTED_SCORE@:") {
        match line.parse::<f64>() {
            Ok(score) => scores.push(score),
            Err(_) if is_known(&line) => results.push(line),
            Err(_) => {}
        }
    }
    if results.len() > 1 || scores.len() > 1 {
        return Err("is annotated twice; both annotations are ignored".to_owned());
    }
    let score = scores.first().copied();
    let Some(line) = results.first() else {
        return Ok(score.map(|score| Annotated::Expected(expectation_of(vec![Ac], Some(score)))));
    };
    let mut verdicts: Vec<Verdict> = Vec::new();
    for word in line.split(',').filter(|word| !word.trim().is_empty()) {
        let known = expected(word)
            .ok_or_else(|| format!("expects the unknown result {:?}", word.trim()))?;
        for verdict in known {
            if !verdicts.contains(verdict) {
                verdicts.push(*verdict);
            }
        }
    }
    Ok(match (verdicts.is_empty(), score) {
        (false, _) => Some(Annotated::Expected(expectation_of(verdicts, score))),
        (true, Some(score)) => Some(Annotated::Expected(expectation_of(vec![Ac], Some(score)))),
        (true, None) if line.is_empty() => None,
        (true, None) => Some(Annotated::Nothing),
    })
}

/// Returns the rest of the line after each occurrence of a tag.
fn tagged<'a>(text: &'a str, tag: &'static str) -> impl Iterator<Item = &'a str> {
    text.match_indices(tag).map(move |(at, _)| {
        let rest = text[at + tag.len()..].lines().next();
        without_comment(rest.unwrap_or_default())
    })
}

fn expectation_of(final_verdicts: Vec<Verdict>, score: Option<f64>) -> Expectation {
    Expectation {
        final_verdicts,
        requirements: Vec::new(),
        score: score.map_or(ExpectedScore::Any, ExpectedScore::Exactly),
    }
}

fn without_comment(line: &str) -> &str {
    let line = line.trim();
    let ends = ["*/", "-->", "*)", "|#", "-}", "%}"];
    let end = ends.iter().filter_map(|end| line.find(end)).min();
    line[..end.unwrap_or(line.len())].trim()
}

/// Maps an upper-case DOMjudge result to verdicts. `CHECK-MANUALLY` and `NONE-SUBMIT-FAILS` map to
/// no verdict, because judging cannot check them.
fn expected(word: &str) -> Option<&'static [Verdict]> {
    Some(match word.trim().replace('_', "-").as_str() {
        "CORRECT" | "ACCEPTED" => &[Ac],
        "WRONG-ANSWER" | "NO-OUTPUT" | "PRESENTATION-ERROR" => &[Wa],
        "TIMELIMIT" | "TIME-LIMIT-EXCEEDED" => &[Tle],
        "RUN-ERROR" | "RUN-TIME-ERROR" => &[Rte],
        "MEMORY-LIMIT" | "MEMORY-LIMIT-EXCEEDED" => &[Mle, Rte],
        "OUTPUT-LIMIT" | "OUTPUT-LIMIT-EXCEEDED" => &[Ole, Wa],
        "COMPILER-ERROR" | "COMPILE-ERROR" => &[Ce],
        "CHECK-MANUALLY" | "NONE-SUBMIT-FAILS" => &[],
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expected_result_annotations_are_parsed_as_comma_separated_lists() {
        let verdicts = |text: &str| {
            annotation_in(text).map(|found| match found {
                Some(Annotated::Expected(expectation_of)) => Some(expectation_of.final_verdicts),
                Some(Annotated::Nothing) => Some(Vec::new()),
                None => None,
            })
        };
        for (text, expected) in [
            (
                "// @EXPECTED_RESULTS@: CORRECT, wrong_answer */ x",
                Some(vec![Ac, Wa]),
            ),
            (
                "# @expected_results@: TIMELIMIT,RUN-ERROR\nx",
                Some(vec![Tle, Rte]),
            ),
            (
                "<!-- @EXPECTED_RESULTS@: NO-OUTPUT, WRONG-ANSWER -->",
                Some(vec![Wa]),
            ),
            ("# @EXPECTED_RESULTS@:COMPILER-ERROR", Some(vec![Ce])),
            ("# @EXPECTED_RESULTS@: CHECK-MANUALLY", Some(Vec::new())),
            ("// @EXPECTED_RESULTS@: NONE-SUBMIT-FAILS", Some(Vec::new())),
            ("# @EXPECTED_RESULTS@:\nx", None),
            (
                "Shows how to use the @EXPECTED_RESULTS@: tag.\n@EXPECTED_RESULTS@: ACCEPTED",
                Some(vec![Ac]),
            ),
            (
                "There is @EXPECTED_SCORE@: too.\n@EXPECTED_SCORE@: CORRECT",
                Some(vec![Ac]),
            ),
            ("# @EXPECTED_SCORE@: TIMELIMIT", Some(vec![Tle])),
            ("# nothing", None),
        ] {
            assert_eq!(verdicts(text), Ok(expected), "{text}");
        }
        for text in [
            "@EXPECTED_RESULTS@: CORRECT\n@EXPECTED_RESULTS@: TIMELIMIT",
            "@EXPECTED_RESULTS@: FINE",
            "@EXPECTED_RESULTS@: CORRECT, FINE",
            "@EXPECTED_SCORE@: 1\n@EXPECTED_SCORE@: 2",
        ] {
            assert!(verdicts(text).is_err(), "{text}");
        }
        assert_eq!(
            annotation_in("# @EXPECTED_SCORE@: 40.5\n"),
            Ok(Some(Annotated::Expected(expectation_of(
                vec![Ac],
                Some(40.5)
            ))))
        );
    }

    #[test]
    fn submission_directories_imply_expected_verdicts() {
        let verdicts = |directory, format| {
            of_directory(directory, format, ProblemKind::default())
                .map(|found| found.acceptable_verdicts())
        };
        for format in [Format::Legacy, Format::V2025_09] {
            for (directory, expected) in [
                ("accepted", Some(vec![Ac])),
                ("wrong_answer", Some(vec![Wa])),
                ("time_limit_exceeded", Some(vec![Tle])),
                ("run_time_error", Some(vec![Rte])),
                ("runtime_error", Some(vec![Rte])),
                ("rejected", Some(vec![Wa, Tle, Rte])),
                ("brute_force", Some(vec![Tle, Rte])),
                ("compile_error", Some(vec![Ce])),
                ("mixed", None),
                ("multiple", None),
            ] {
                assert_eq!(
                    verdicts(directory, format),
                    expected,
                    "{directory} {format:?}"
                );
            }
        }
    }

    #[test]
    fn only_some_submission_directories_bound_the_time_limit() {
        let bounds = |directory, format| {
            let found = of_directory(directory, format, ProblemKind::default()).unwrap();
            let bounds = found.time_limit_bounds("secret/1");
            (
                bounds.lower,
                bounds.upper,
                found.sets_time_limit_lower_bound(),
            )
        };
        let (old, new) = (Format::Legacy, Format::V2025_09);
        for (directory, format, expected) in [
            ("accepted", old, (true, false, true)),
            ("wrong_answer", old, (false, false, false)),
            ("time_limit_exceeded", old, (false, false, false)),
            ("accepted", new, (true, false, true)),
            ("wrong_answer", new, (false, false, false)),
            ("run_time_error", new, (false, false, false)),
            ("time_limit_exceeded", new, (false, true, false)),
            ("brute_force", new, (false, false, false)),
            ("rejected", new, (false, false, false)),
        ] {
            assert_eq!(
                bounds(directory, format),
                expected,
                "{directory} {format:?}"
            );
        }
    }
}
