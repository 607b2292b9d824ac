//! The JSON bodies that create and change problems.

use std::collections::BTreeMap;

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use super::error::{DefinitionError, invalid};
use crate::checkers::Protocol;
use crate::functions::Signature;
use crate::json::{self, JsonError, Parsed};

/// The memory for the values of a problem: 2 KiB for each of 5,000 testcases.
const JSON_ALLOWANCE: usize = 10 << 20;

/// A problem, or the fields of one that change.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schema(examples(json!({"id": "sum", "name": "Sum", "timeLimitMs": 1000,
    "testcases": [{"input": "1 2\n", "output": "3\n", "sample": true}]})))]
pub struct ProblemBody {
    /// The id by which your tenant knows the problem. It cannot be changed.
    pub id: Option<String>,
    /// The title. Defaults to the id.
    pub name: Option<String>,
    /// Who may read the problem and submit to it.
    pub visibility: Option<Visibility>,
    /// Whether learners see the testcase that their submission failed, outside of contests. A new
    /// problem has false, and a new version keeps the value.
    pub show_failed_testcase: Option<bool>,
    /// The CPU time limit of a run. Defaults to 1000.
    #[serde(default, deserialize_with = "whole_number")]
    pub time_limit_ms: Option<u32>,
    /// The memory limit of a run.
    #[serde(default, deserialize_with = "whole_number")]
    pub memory_limit_bytes: Option<u64>,
    /// The output limit of a run. Defaults to 8 MiB, and is raised to fit the largest answer.
    #[serde(default, deserialize_with = "whole_number")]
    pub output_limit_bytes: Option<u64>,
    /// Factors of the time and memory limits for up to 100 languages, by their ids. They replace
    /// all earlier ones.
    pub language_factors: Option<BTreeMap<String, LanguageFactors>>,
    /// The main statement in Markdown, with formulas between dollar signs. It is the English one,
    /// unless the problem has statements only in other languages. Empty: no text.
    pub statement: Option<String>,
    /// The main statement as a PDF, in base64. Empty: no PDF.
    pub statement_pdf: Option<String>,
    /// Up to 64 statements in Markdown, by the codes of their languages. An empty text removes one,
    /// and the languages that are not named stay.
    pub translations: Option<BTreeMap<String, String>>,
    /// All images that the statements refer to, at most 64.
    pub statement_images: Option<Vec<StatementImage>>,
    /// How output is compared with the answer. Defaults to `tokens`.
    pub comparison: Option<Comparison>,
    /// The absolute or relative error that numbers may have. It is 1e-6 by default if `comparison`
    /// is `tolerance`. Null removes it, if `comparison` is given too.
    #[serde(default, deserialize_with = "present")]
    #[schema(value_type = Option<f64>)]
    pub tolerance: Option<Option<f64>>,
    /// Whether the comparison takes `A` to `Z` for `a` to `z`. Defaults to false.
    pub ignore_case: Option<bool>,
    /// A program that judges the output, in place of a comparison.
    pub checker: Option<Checker>,
    /// The paths whose findings are accepted, at most 100, such as `output_validator` for a checker
    /// that fails its trial. The problem keeps them. Empty: none.
    pub waive: Option<Vec<String>>,
    /// The file that programs read in place of standard input. Empty: standard input.
    pub input_file: Option<String>,
    /// The file that programs write in place of standard output. Empty: standard output.
    pub output_file: Option<String>,
    /// The allowed languages and environments, at most 100. Empty: all.
    pub languages: Option<Vec<String>>,
    /// Whether Python starts once for a submission and forks for each testcase.
    pub fork_server: Option<bool>,
    /// The signature of a function problem.
    pub function: Option<Signature>,
    /// Makes a function problem one with input and output.
    pub remove_function: Option<bool>,
    /// The version of `@datastructures-js/priority-queue` that a function in JavaScript or
    /// TypeScript gets: 5 or 6. A new problem gets 6, and a new version keeps that of the last.
    pub priority_queue_version: Option<u8>,
    /// Groups of testcases with points. They make it a scoring problem.
    pub groups: Option<Vec<Group>>,
    /// All testcases. Samples are judged first, and the others in this order within their groups.
    pub testcases: Option<Vec<TestcaseBody>>,
    /// `false` keeps the bytes of these `testcases`. By default, CRLF and CR become LF, and a
    /// missing last line break is added.
    pub fix_line_endings: Option<bool>,
    /// Reference solutions, which verifying the problem judges.
    pub solutions: Option<Vec<Solution>>,
}

/// What multiplies the limits of a problem for one language, and for those that extend it.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LanguageFactors {
    /// The factor of the time limit, at most 100. It replaces the server's for this language.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time: Option<f64>,
    /// The factor of the memory limit, at most 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory: Option<f64>,
}

/// An image of a statement.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct StatementImage {
    /// The file name, as in `![](fence.png)`. The formats are PNG, JPEG, GIF, WebP, SVG and PDF.
    pub name: String,
    /// The content in base64. Without it, the problem keeps its image of this name.
    pub content_base64: Option<String>,
}

/// Who may read a problem and submit to it, besides its owner's staff and its contests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[schema(as = ProblemVisibility)]
pub enum Visibility {
    /// Nobody else.
    Private,
    /// Every account of the owner.
    Tenant,
    /// Every account.
    Public,
}

/// How output is compared with the answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Comparison {
    /// The same words, with any white space between them.
    Tokens,
    /// The same words in the same lines.
    Lines,
    /// The same bytes.
    Exact,
    /// Like `tokens`, but numbers may differ by the tolerance.
    Tolerance,
}

/// A program that judges output.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Checker {
    /// The id or alias of its language.
    pub language: String,
    /// Its source code.
    pub source: String,
    /// How it is called. Without it, `testlib` is assumed, and the checker must print `ok`.
    pub convention: Option<Protocol>,
}

/// A group of testcases.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = TestcaseGroup)]
pub struct Group {
    /// One line of 1 to 40 characters and at most 80 bytes, without `/`.
    pub name: String,
    /// The maximum score.
    pub points: f64,
    /// Defaults to `all`. An edit without `testcases` keeps the current value.
    pub scoring: Option<GroupScoring>,
}

/// How a group earns its points.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum GroupScoring {
    /// Only if all of its testcases pass.
    All,
    /// Each testcase earns an equal share.
    Each,
    /// The lowest fraction that the checker gives to one of its testcases.
    Min,
}

/// One testcase.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TestcaseBody {
    /// The input.
    pub input: Option<String>,
    /// The expected output.
    pub output: Option<String>,
    /// The arguments, in a function problem.
    #[schema(value_type = Option<Vec<Value>>)]
    #[serde(default, deserialize_with = "array_text")]
    pub args: Option<String>,
    /// The expected result, in a function problem.
    #[schema(value_type = Option<Value>)]
    pub expected: Option<String>,
    /// Whether everyone who may read the problem sees it. A sample earns no points.
    pub sample: Option<bool>,
    /// The name of its group, if the problem has groups.
    pub group: Option<String>,
    /// `false` keeps its bytes. By default, CRLF and CR become LF, and a missing last line break is
    /// added.
    pub fix_line_endings: Option<bool>,
}

/// A reference solution.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Solution {
    /// The id or alias of its language.
    pub language: String,
    /// Its source code.
    pub source: String,
    /// The verdict that it must get. Defaults to `AC`.
    pub verdict: Option<ExpectedVerdict>,
}

/// The verdict that a reference solution must get.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum ExpectedVerdict {
    /// Accepted.
    Ac,
    /// Wrong answer.
    Wa,
    /// Time limit exceeded.
    Tle,
    /// Run-time error.
    Rte,
}

impl ExpectedVerdict {
    pub(super) const ALL: [Self; 4] = [Self::Ac, Self::Wa, Self::Tle, Self::Rte];

    /// Returns the directory of such solutions in a package.
    pub(super) fn directory(self) -> &'static str {
        match self {
            Self::Ac => "accepted",
            Self::Wa => "wrong_answer",
            Self::Tle => "time_limit_exceeded",
            Self::Rte => "run_time_error",
        }
    }
}

/// Reads the text of a body, which may be a file in UTF-16. `args` and `expected` stay JSON text,
/// because a tree of their numbers would take 30 times their size.
///
/// # Errors
/// [`JsonError`].
pub fn read_json(text: &[u8]) -> Result<Parsed<Value>, JsonError> {
    let text = crate::text::as_utf8(text);
    json::parse_with_raw_values(&text, JSON_ALLOWANCE, &["args", "expected"])
}

/// Converts the result of [`read_json`] into a body.
///
/// # Errors
/// [`DefinitionError::Field`] with the path of the first field that is wrong or unknown.
pub fn parse<T: DeserializeOwned>(json: Value) -> Result<T, DefinitionError> {
    serde_path_to_error::deserialize(json).map_err(|error| {
        let field = match error.path().to_string() {
            root if root == "." => "the body".to_owned(),
            path => format!("{path:.100}"),
        };
        // The reason may quote a value of any length.
        invalid(field, format!("{:.400}", error.into_inner().to_string()))
    })
}

fn array_text<'de, D: Deserializer<'de>>(value: D) -> Result<Option<String>, D::Error> {
    match Option::<String>::deserialize(value)? {
        Some(text) if !text.starts_with('[') => Err(D::Error::custom("must be an array")),
        text => Ok(text),
    }
}

/// Tells a null from an absent field.
fn present<'de, D: Deserializer<'de>>(value: D) -> Result<Option<Option<f64>>, D::Error> {
    Option::deserialize(value).map(Some)
}

/// Reads an integer that may be written like `1000.0`, as a problem's `timeLimitMs` is.
fn whole_number<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    deserializer: D,
) -> Result<T, D::Error> {
    let value = Value::deserialize(deserializer)?;
    let whole = value.as_f64().filter(|_| value.is_f64());
    let whole = whole.and_then(|it| it.to_string().parse::<u64>().ok());
    T::deserialize(whole.map_or(value, Value::from)).map_err(D::Error::custom)
}
