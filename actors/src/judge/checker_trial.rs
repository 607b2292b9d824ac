//! Tries the output validators of a new package with the jury's answer, an empty output and
//! nonsense.

use std::sync::Arc;

use judging::checkers::Points;
use judging::packages::{ProblemPackage, Testcase};
use judging::validators::Decision;
use sandboxes::excerpt::text_excerpt;
use sandboxes::outcome::CapturedOutput;

use super::environment::JudgeEnvironment;
use super::errors::{AttemptError, JudgingFailure};
use super::feedback::Feedback;
use super::jury;
use super::pass::Turn;
use super::placeholders;
use super::validator::Validators;
use crate::pool::SlotLease;
use crate::problems::{AnswerContent, OpenTestcase, OpenTestcaseCache};

/// The wrong outputs, with their names in messages.
const WRONG_OUTPUTS: [(&str, &str); 2] = [
    ("an empty output", ""),
    ("nonsense", "zq7#x -9081726354 nonsense\n"),
];

/// What is wrong with the validators, with a message for the author.
pub(super) enum Finding {
    /// Wrong programs may get AC.
    AcceptsWrongOutput(String),
    /// They reject the jury's answer or fail for it. An answer file need not be a valid output.
    RefusesAnswer(String),
    /// They reject the word that stands in for every answer, so they have accepted nothing yet.
    RefusesPlaceholder(String),
    /// Some wrong programs get JE, which the jury sees.
    FailsForWrongOutput(String),
}

/// What the validators made of one output.
struct Tried {
    decision: Decision,
    /// The points of an accepted output. They are infinite if the validator gave no number.
    points: f64,
}

impl Tried {
    fn of((decision, feedback): (Decision, Feedback)) -> Self {
        let written = feedback.score.or(feedback.score_multiplier);
        let points = match feedback.points {
            _ if decision != Decision::Accept => Some(0.0),
            Some(Points::Absolute(points) | Points::Fraction(points)) => Some(points),
            None => written.and_then(|it| it.trim().parse().ok()),
        };
        Self {
            decision,
            points: points.unwrap_or(f64::INFINITY),
        }
    }
}

/// Returns a finding if the validators seem unable to tell a right output from a wrong one.
pub(super) async fn run(
    env: &JudgeEnvironment,
    package: &Arc<ProblemPackage>,
    lease: &SlotLease,
) -> Result<Option<Finding>, JudgingFailure> {
    let programs = jury::output_validators(env, package, lease).await?;
    let Some(mut programs) = programs else {
        return Ok(None);
    };
    // In these problems, one call does not decide a testcase.
    let kind = package.kind;
    if kind.multi_pass
        || package.communication.is_some()
        || (kind.interactive && programs.len() > 1)
    {
        return Ok(None);
    }
    let own = Arc::clone(package);
    let chosen = supervision::blocking(move || choose_testcase(&own)).await;
    let chosen = chosen.map_err(|error| AttemptError::Package(error.into()))?;
    let Some((index, is_placeholder)) = chosen else {
        return Ok(None);
    };
    let testcase = &package.testcases[index];
    for program in &mut programs {
        program.calling.show_source(&[]);
    }
    // The library's cache must not keep the files of a version that may be discarded.
    let files = OpenTestcaseCache::default()
        .get_or_open(package, index)
        .await;
    let files = files.map_err(AttemptError::Package)?;
    let turn = Turn {
        written: package.file_output.then(Arc::default),
        ..Turn::first(testcase, &files)
    };
    let mut validators = Validators::new(lease, &programs, false);
    let mut wrong = Vec::new();
    for (name, text) in WRONG_OUTPUTS {
        let judged = validators
            .judge(&turn, &CapturedOutput::of_bytes(text.into()))
            .await;
        let tried = Tried::of(judged.map_err(AttemptError::Backend)?);
        if package.needs_solutions_for_trial() && tried.points <= 0.0 {
            return Ok(None);
        }
        wrong.push((name, tried));
    }
    let mut finding = if kind.interactive {
        let text = "the interactor accepts an empty output and nonsense";
        Some(Finding::AcceptsWrongOutput(text.to_owned()))
    } else if package.file_output {
        let text = "the checker accepts a submission that writes no file";
        Some(Finding::AcceptsWrongOutput(text.to_owned()))
    } else {
        let answer = answer_of(&files).map_err(AttemptError::Package)?;
        let judged = validators.judge(&turn, &answer).await;
        let right = Tried::of(judged.map_err(AttemptError::Backend)?);
        let is_blank =
            matches!(&files.answer, AnswerContent::Bytes(it) if it.trim_ascii().is_empty());
        let rejects = |tried: &Tried| tried.decision == Decision::Reject;
        // A checker that fails for every output is broken, whatever the answers are.
        let works = rejects(&right) || wrong.iter().any(|(_, tried)| rejects(tried));
        match describe(&right, &wrong, is_blank, package.function.is_some()) {
            Some(Finding::RefusesAnswer(_)) if is_placeholder && works => {
                let text = "the answer is only a placeholder, so the checker has accepted no \
                    output; add an accepted solution to show that it does";
                Some(Finding::RefusesPlaceholder(text.to_owned()))
            }
            finding => finding,
        }
    };
    if let Some(
        Finding::AcceptsWrongOutput(text)
        | Finding::RefusesAnswer(text)
        | Finding::RefusesPlaceholder(text)
        | Finding::FailsForWrongOutput(text),
    ) = &mut finding
    {
        *text = format!("on {}, {}", testcase.name, text_excerpt(text, 1000));
    }
    Ok(finding)
}

/// Prefers a small secret testcase whose answer is more than a line break or a word, which may be a
/// placeholder. Returns its index, and whether its answer is a placeholder. Blocks.
fn choose_testcase(package: &ProblemPackage) -> Option<(usize, bool)> {
    let placeholder = placeholders::find(package);
    let has_placeholder = |testcase: &Testcase| {
        let word = placeholder.as_deref();
        word.is_some_and(|word| placeholders::has(testcase, word))
    };
    let all = package.testcases.iter().enumerate();
    let runs = all.filter(|(_, testcase)| testcase.static_validation.is_none());
    let (index, testcase) = runs.min_by_key(|(_, testcase)| {
        (
            testcase.answer_bytes < 2,
            has_placeholder(testcase),
            placeholders::word_of(testcase).is_some(),
            testcase.is_sample,
            testcase.input_bytes + testcase.answer_bytes,
        )
    })?;
    Some((index, has_placeholder(testcase)))
}

fn answer_of(files: &OpenTestcase) -> std::io::Result<CapturedOutput> {
    Ok(match &files.answer {
        AnswerContent::Bytes(bytes) => CapturedOutput::of_bytes(bytes.clone()),
        AnswerContent::File(file, len) => CapturedOutput::of_file(file.try_clone()?, *len),
    })
}

/// Describes the worst finding. A blank answer may be right or may be a placeholder. The checker of
/// a function problem gets only values of the right type, so it need not cope with others.
fn describe(
    right: &Tried,
    wrong: &[(&str, Tried)],
    is_blank: bool,
    is_function: bool,
) -> Option<Finding> {
    let accepted = wrong
        .iter()
        .filter(|(_, it)| it.points > 0.0 && it.points >= right.points);
    let accepted = Vec::from_iter(accepted.map(|(name, _)| *name));
    if accepted.len() == wrong.len() || !(accepted.is_empty() || is_blank || is_function) {
        return Some(Finding::AcceptsWrongOutput(format!(
            "the checker accepts {}, so wrong programs may get AC; check it and its convention",
            accepted.join(" and ")
        )));
    }
    let failure = |name: &str, tried: &Tried| match &tried.decision {
        Decision::JudgeError(reason) => Some(format!(
            "the checker fails for {name}, which gives JE: {reason}"
        )),
        Decision::Accept | Decision::Reject => None,
    };
    if right.decision == Decision::Reject && !is_blank {
        let text = "the checker rejects the jury's answer, so right programs may get WA; check it \
            and its convention";
        return Some(Finding::RefusesAnswer(text.to_owned()));
    }
    let always_fails = wrong.iter().all(|(name, it)| failure(name, it).is_some());
    let of_answer = failure("the jury's answer", right).filter(|_| !is_blank || always_fails);
    let mut possible = wrong.iter().filter(|_| !is_function);
    let of_wrong = possible.find_map(|(name, it)| failure(name, it));
    of_answer
        .map(Finding::RefusesAnswer)
        .or(of_wrong.map(Finding::FailsForWrongOutput))
}
