//! Checks arguments and values against a signature, and finds the returned value in a run's output.

use std::fmt::Write;
use std::ops::Range;

use super::reader::{Mismatch, Reader};
use super::signature::{Signature, Type};

/// The maximum size of a testcase's arguments, of its expected value and of a returned value, as
/// JSON. Each is read into memory.
pub const MAX_VALUE_BYTES: u64 = 64 << 20;

impl Signature {
    /// Checks that `json` is an array with one argument of the right type for each parameter.
    ///
    /// # Errors
    /// A message that names the argument.
    pub fn check_arguments(&self, json: &[u8]) -> Result<(), String> {
        let count = self.parameters.len();
        let mut reader = Reader::new(json);
        if !reader.take(b'[') {
            return Err(reader.mismatch("an array of the arguments").to_string());
        }
        for (index, parameter) in self.parameters.iter().enumerate() {
            let argument = format!("argument {} ({})", index + 1, parameter.name);
            if reader.take(b']') {
                return Err(format!("{argument} is missing"));
            }
            let read = match index == 0 || reader.take(b',') {
                true => reader.skip(parameter.r#type),
                false => Err(reader.mismatch("a comma")),
            };
            read.map_err(|mismatch| format!("{argument}: {mismatch}"))?;
        }
        if !reader.take(b']') {
            reader.take(b',');
            let expected = format!("the end of the arguments, as the function takes {count}");
            return Err(reader.mismatch(expected).to_string());
        }
        reader.end().map_err(|mismatch| mismatch.to_string())
    }
}

impl Type {
    /// Checks that `json` is one value of this type.
    ///
    /// # Errors
    /// The first [`Mismatch`].
    pub fn check(self, json: &[u8]) -> Result<(), Mismatch> {
        let mut reader = Reader::new(json);
        reader.skip(self)?;
        reader.end()
    }

    /// Rewrites a value of this type as JSON without white space and needless escapes, so that its
    /// text does not depend on the language that produced it.
    ///
    /// # Errors
    /// The first [`Mismatch`].
    pub fn normalize(self, json: &[u8]) -> Result<String, Mismatch> {
        let (mut reader, mut out) = (Reader::new(json), String::new());
        self.copy(&mut reader, &mut out)?;
        reader.end()?;
        Ok(out)
    }

    fn copy(self, reader: &mut Reader<'_>, out: &mut String) -> Result<(), Mismatch> {
        let Some(item) = self.item() else {
            // Writing into a string cannot fail.
            let _ = write!(out, "{}", reader.item(self.scalar)?);
            return Ok(());
        };
        reader.open(self)?;
        out.push('[');
        while reader.has_next()? {
            if !out.ends_with('[') {
                out.push(',');
            }
            item.copy(reader, out)?;
        }
        out.push(']');
        Ok(())
    }
}

/// Finds the last complete line of `output` that begins with `marker` and a space. Returns the rest
/// of that line, and the range of the line with the line feeds before and after it. Everything
/// outside that range was printed by the submission.
#[must_use]
pub fn find_result<'a>(output: &'a [u8], marker: &str) -> Option<(&'a [u8], Range<usize>)> {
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
