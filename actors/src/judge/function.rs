//! Judges function problems. It combines a submission with its language's driver, separates the
//! returned value from what the submission printed, and compares it with the expected value.
//!
//! The driver prints the value after a marker that is random for each judgement, so no debug print
//! can be mistaken for it. The marker is not a secret: a submission that reads it can only claim a
//! value that it could also have returned.
//!
//! **Invariant**: the sandbox of a submission gets only the arguments. Values are compared here.

use std::io;
use std::sync::Arc;

use judging::functions::{self, MAX_VALUE_BYTES, Signature, Type, find_result, shortened};
use judging::judgements::Attachment;
use judging::outputs::{RETURN_VALUE, attach};
use judging::packages::{ProblemPackage, Testcase};
use judging::validation::Flags;
use judging::validators::Decision;
use sandboxes::languages::{Catalogue, Language, Prototype, Sources};
use sandboxes::outcome::{Captured, Outcome};
use sandboxes::sandbox::in_full;

use super::errors::JudgingFailure;
use super::feedback::Feedback;
use super::output::read_all;
use super::pass::PassEnding;
use super::refused::is_also;
use crate::problems::{Answer, OpenTestcase};

/// Up to this many bytes are processed without another thread.
const INLINE_BYTES: u64 = 16 << 10;

/// Returns the starter code of a function problem in `language`, if it can be solved in it.
#[must_use]
pub fn starter_code(
    catalogue: &Catalogue,
    package: &ProblemPackage,
    language: &Language,
) -> Option<String> {
    let (signature, templates) = (package.function.as_ref()?, language.function.as_ref()?);
    if let Some(allowed) = &package.languages
        && !allowed.iter().any(|it| is_also(catalogue, language, it))
    {
        return None;
    }
    let starter = templates.starter(&prototype(signature));
    let failed = |error: &_| tracing::warn!(language = language.id, %error, "failed to generate starter code");
    starter.inspect_err(failed).ok()
}

/// Says why `language` cannot be used, if the package is a function problem and the language has no
/// templates for those.
#[must_use]
pub fn lacks_templates(
    catalogue: &Catalogue,
    package: &ProblemPackage,
    language: &Language,
) -> Option<String> {
    if package.function.is_none() || language.function.is_some() {
        return None;
    }
    let others = catalogue.languages().filter(|it| it.function.is_some());
    let others = Vec::from_iter(others.map(|it| it.id.as_str())).join(", ");
    Some(format!(
        "this is a function problem, which cannot be solved in {}; languages with function \
         templates: {others}",
        language.name
    ))
}

/// Adds the driver to the one file of a submission. Other problems keep their sources.
pub(super) fn with_driver(
    package: &ProblemPackage,
    language: &Language,
    sources: Sources,
) -> Result<Sources, JudgingFailure> {
    let Some(signature) = &package.function else {
        return Ok(sources);
    };
    let failed = |why: &str| {
        JudgingFailure::Permanent(format!(
            "failed to generate the {} driver: {why}",
            language.id
        ))
    };
    let (Some(templates), [solution]) = (&language.function, &sources.files[..]) else {
        return Err(failed("it needs function templates and one source file"));
    };
    let program = templates.program(&prototype(signature), &solution.content);
    Ok(Sources {
        dialect: sources.dialect,
        cache_scope: sources.cache_scope,
        ..program.map_err(|error| failed(&error.to_string()))?
    })
}

fn prototype(signature: &Signature) -> Prototype {
    let parameters = signature.parameters.iter();
    let parameters = parameters.map(|it| (it.name.clone(), it.r#type.to_string()));
    Prototype {
        name: signature.name.clone(),
        parameters: parameters.collect(),
        returns: signature.returns.to_string(),
    }
}

/// How the runs of one judgement report their returned values.
#[derive(Clone, Debug)]
pub(super) struct Call {
    /// The text before the value.
    pub(super) marker: String,
    returns: Type,
}

/// What a submitted function returned.
pub(super) enum Returned {
    /// A value of the right type, as normalised JSON with a line feed.
    Value(Captured),
    /// A value of another type, and where it deviates.
    Invalid(Captured, String),
    /// The output has no value.
    Nothing,
    /// The output is too large to be read into memory.
    TooLarge,
}

impl Call {
    /// Returns `None` if the package is not a function problem.
    pub(super) fn of(package: &ProblemPackage) -> Option<Self> {
        Some(Self {
            returns: package.function.as_ref()?.returns,
            marker: uuid::Uuid::new_v4().simple().to_string(),
        })
    }

    /// Takes the returned value out of a run's standard output.
    pub(super) async fn take_result(&self, outcome: &mut Outcome) -> io::Result<Returned> {
        if outcome.stdout.len > MAX_VALUE_BYTES {
            return Ok(Returned::TooLarge);
        }
        let (call, stdout) = (self.clone(), outcome.stdout.clone());
        let (printed, returned) = sized(stdout.len, move || call.split(&stdout)).await??;
        outcome.stdout = printed;
        Ok(returned)
    }

    fn split(&self, stdout: &Captured) -> io::Result<(Captured, Returned)> {
        let output = stdout.bytes()?;
        let Some((json, line)) = find_result(&output, &self.marker) else {
            return Ok((stdout.clone(), Returned::Nothing));
        };
        let returned = match self.returns.normalize(json) {
            Ok(value) => Returned::Value(Captured::of_bytes((value + "\n").into_bytes())),
            Err(why) => Returned::Invalid(Captured::of_bytes(json.to_vec()), why.to_string()),
        };
        let printed = [&output[..line.start], &output[line.end..]].concat();
        Ok((Captured::of_bytes(printed), returned))
    }

    /// Returns the value to validate, or the rejection if there is none.
    pub(super) fn value<'a>(
        &self,
        returned: &'a Returned,
    ) -> Result<&'a Captured, Box<PassEnding>> {
        // The message for the contestant never quotes the value, which may contain secret input.
        let (message, detail) = match returned {
            Returned::Value(value) => return Ok(value),
            Returned::Invalid(_, why) => (
                format!("the returned value is not of type {}", self.returns),
                Some(why.clone()),
            ),
            Returned::Nothing => (
                "the program ended before the function returned".to_owned(),
                None,
            ),
            Returned::TooLarge => (
                format!("it is larger than {} MiB", MAX_VALUE_BYTES >> 20),
                None,
            ),
        };
        let feedback = Feedback {
            team_message: Some(message),
            judge_message: detail,
            ..Feedback::default()
        };
        Err(Box::new(PassEnding::Judged(Decision::Reject, feedback)))
    }

    /// Compares a value of the right type with the expected one.
    pub(super) async fn compare(
        &self,
        value: &Captured,
        testcase: &Testcase,
        files: &Arc<OpenTestcase>,
    ) -> io::Result<PassEnding> {
        let (returns, value, files) = (self.returns, value.clone(), Arc::clone(files));
        let (flags, bytes) = (testcase.flags.clone(), value.len + testcase.answer_bytes);
        let work = move || difference(returns, &value, &files.answer, &flags);
        let (decision, judge_message) = sized(bytes, work).await??;
        let feedback = Feedback {
            judge_message,
            ..Feedback::default()
        };
        Ok(PassEnding::Judged(decision, feedback))
    }
}

impl Returned {
    /// The value as the function returned it, even if it has the wrong type.
    pub(super) fn shown(&self) -> Option<&Captured> {
        match self {
            Self::Value(value) | Self::Invalid(value, _) => Some(value),
            Self::Nothing | Self::TooLarge => None,
        }
    }

    /// Returns the first `most` bytes of the value as an output of the run.
    pub(super) fn kept(&self, most: u64) -> io::Result<Option<Attachment>> {
        let Some(value) = self.shown() else {
            return Ok(None);
        };
        let start = value.start(most)?.trim_ascii_end().to_vec();
        Ok(Some(attach(RETURN_VALUE, start, value.len > most)))
    }
}

fn difference(
    returns: Type,
    value: &Captured,
    answer: &Answer,
    flags: &Flags,
) -> io::Result<(Decision, Option<String>)> {
    let expected = match answer {
        Answer::Bytes(bytes) => bytes.clone(),
        Answer::File(file, len) => read_all(file, (*len).min(MAX_VALUE_BYTES))?,
    };
    let value = value.bytes()?;
    let compared = returns.check(&expected);
    let compared = compared.and_then(|()| functions::compare(returns, &value, &expected, flags));
    Ok(match compared {
        Ok(None) => (Decision::Accept, None),
        Ok(Some(difference)) if returns.depth == 0 => {
            (Decision::Reject, Some(difference.to_string()))
        }
        Ok(Some(difference)) => {
            let [value, expected] = [value, expected].map(|it| shortened(it.trim_ascii()));
            let message = format!("{difference}\nreturned: {value}\nexpected: {expected}");
            (Decision::Reject, Some(message))
        }
        Err(mismatch) => {
            let reason = format!("the expected value is invalid: {mismatch}");
            (Decision::JudgeError(reason), None)
        }
    })
}

/// Replaces any result but acceptance with a judge error if the testcase does not match the
/// signature. Packages in a configured directory have not been checked before.
pub(super) async fn unless_invalid(
    package: &ProblemPackage,
    testcase: &Testcase,
    ending: PassEnding,
) -> io::Result<PassEnding> {
    if matches!(ending, PassEnding::Judged(Decision::Accept, _)) {
        return Ok(ending);
    }
    let Some(check) = package.function_check(testcase) else {
        return Ok(ending);
    };
    let bytes = testcase.input_bytes + testcase.answer_bytes;
    Ok(match sized(bytes, move || check.run()).await? {
        Ok(()) => ending,
        Err(error) => {
            PassEnding::Judged(Decision::JudgeError(in_full(&error)), Feedback::default())
        }
    })
}

/// Runs `work`, which processes this many bytes, on a blocking thread unless it is small.
pub(super) async fn sized<T: Send + 'static>(
    bytes: u64,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    if bytes <= INLINE_BYTES {
        return Ok(work());
    }
    let done = supervision::blocking(work).await;
    done.map_err(io::Error::other)
}
