//! Checks arguments and values against a signature, and finds the returned value in a run's output.

use std::cmp::Ordering;
use std::fmt::Write;
use std::ops::Range;

use super::reader::{Item, JsonTypeError, Reader, one_line_excerpt};
use super::signature::{Method, Parameter, Signature};
use super::types::{Scalar, Type};

/// The maximum size of a testcase's arguments, of its expected value and of a returned value, as
/// JSON. Each is read into memory.
pub const MAX_VALUE_BYTES: u64 = 64 << 20;
/// The maximum size of the arguments that a user tries a solution on.
pub const MAX_CUSTOM_ARGUMENTS_BYTES: usize = 16 << 10;
/// The testcase name of a run on such arguments. It is as visible as a sample.
pub const CUSTOM_TESTCASE: &str = "sample/(custom)";

impl Signature {
    /// Checks that `json` is an array with one argument of the right type for each parameter. In a
    /// design problem, it is an array of the names of the calls and one of their arguments.
    ///
    /// # Errors
    /// A message that names the argument.
    pub fn check_arguments(&self, json: &[u8]) -> Result<(), String> {
        let mut reader = Reader::new(json);
        reader.long_as_number = self.long_as_number;
        match self.methods.is_empty() {
            true => skip_arguments(&mut reader, &self.parameters)?,
            false => self.skip_calls(&mut reader)?,
        }
        Ok(reader.end()?)
    }

    /// Reads the names of a testcase's calls, and returns the methods after the constructor.
    pub(super) fn called(&self, reader: &mut Reader<'_>) -> Result<Vec<&Method>, String> {
        reader.require(b'[', "an array of the names and the arguments of the calls")?;
        reader.open("the names of the calls")?;
        if !reader.has_next()? || reader.item(Scalar::String)? != Item::String(self.name.clone()) {
            return Err(format!("the first call must be {:?}", self.name));
        }
        let mut called = Vec::new();
        while reader.has_next()? {
            let item = reader.item(Scalar::String)?;
            let is_named = |it: &&Method| matches!(&item, Item::String(name) if *name == it.name);
            let Some(method) = self.methods.iter().find(is_named) else {
                let number = called.len() + 2;
                let name = one_line_excerpt(item.to_string().as_bytes());
                return Err(format!("call {number}: there is no method {name}"));
            };
            called.push(method);
        }
        Ok(called)
    }

    fn skip_calls(&self, reader: &mut Reader<'_>) -> Result<(), String> {
        let methods = self
            .called(reader)?
            .into_iter()
            .map(|it| (&it.name, &it.parameters));
        let calls = std::iter::once((&self.name, &self.parameters)).chain(methods);
        reader.require(b',', "the arguments of the calls")?;
        for (index, (name, parameters)) in calls.enumerate() {
            let begun = reader.require(if index == 0 { b'[' } else { b',' }, "its arguments");
            let read = begun
                .map_err(String::from)
                .and_then(|()| skip_arguments(reader, parameters));
            read.map_err(|why| format!("call {} ({name}): {why}", index + 1))?;
        }
        reader.require(b']', "as many arrays of arguments as names")?;
        Ok(reader.require(b']', "the end of the testcase")?)
    }
}

impl From<JsonTypeError> for String {
    fn from(mismatch: JsonTypeError) -> Self {
        mismatch.to_string()
    }
}

fn skip_arguments(reader: &mut Reader<'_>, parameters: &[Parameter]) -> Result<(), String> {
    reader.require(b'[', "an array of the arguments")?;
    for (index, parameter) in parameters.iter().enumerate() {
        let argument = || format!("argument {} ({})", index + 1, parameter.name);
        if reader.take(b']') {
            return Err(format!("{} is missing", argument()));
        }
        let read = match index == 0 || reader.take(b',') {
            true => reader.skip(parameter.r#type),
            false => Err(reader.mismatch("a comma")),
        };
        read.map_err(|mismatch| format!("{}: {mismatch}", argument()))?;
    }
    if reader.take(b']') {
        return Ok(());
    }
    reader.take(b',');
    let count = parameters.len();
    let expected = format!("the end of the arguments, as the function takes {count}");
    Err(reader.mismatch(expected).to_string())
}

impl Type {
    /// Copies a value as JSON without white space and needless escapes. It sorts the lists of the
    /// outermost `sorted` levels.
    pub(super) fn copy(
        self,
        reader: &mut Reader<'_>,
        sorted: u8,
        out: &mut String,
    ) -> Result<(), JsonTypeError> {
        let Some(item) = self.list_item_type() else {
            // Writing into a string cannot fail.
            let _ = write!(out, "{}", reader.item(self.scalar)?);
            return Ok(());
        };
        reader.open(self)?;
        out.push('[');
        let start = out.len();
        let mut items = Vec::new();
        while reader.has_next()? {
            if !out.ends_with('[') {
                out.push(',');
            }
            let from = out.len() - start;
            item.copy(reader, sorted.saturating_sub(1), out)?;
            if sorted > 0 {
                items.push(from..out.len() - start);
            }
        }
        if items.len() > 1 {
            let text = out.split_off(start);
            items.sort_unstable_by(|one, other| {
                item.order(&text[one.clone()], &text[other.clone()])
            });
            out.extend(items.into_iter().flat_map(|it| [",", &text[it]]).skip(1));
        }
        out.push(']');
        Ok(())
    }

    /// Orders normalised values. Doubles go by value, so that close ones get the same position.
    fn order(self, one: &str, other: &str) -> Ordering {
        if self.scalar == Scalar::Double
            && let (Ok(one), Ok(other)) = (one.parse::<f64>(), other.parse::<f64>())
        {
            return one.total_cmp(&other);
        }
        (one.len(), one).cmp(&(other.len(), other))
    }
}

/// Finds the last complete line of `output` that begins with `marker` and a space. Returns the rest
/// of that line, and the range of the line with the line feeds before and after it. Everything
/// outside that range was printed by the submission.
#[must_use]
pub fn find_return_value_line<'a>(
    output: &'a [u8],
    marker: &str,
) -> Option<(&'a [u8], Range<usize>)> {
    let line_feed_before = |end: usize| output[..end].iter().rposition(|byte| *byte == b'\n');
    let mut end = line_feed_before(output.len())?;
    loop {
        let start = line_feed_before(end)?;
        if let Some([b' ', value @ ..]) = output[start + 1..end].strip_prefix(marker.as_bytes()) {
            return Some((value, start..end + 1));
        }
        end = start;
    }
}
