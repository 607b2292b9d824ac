//! Finds and fixes the line endings of testcases in a request. HTML forms send CRLF, and people
//! rarely end the last line, but programs rely on ordinary text files.

use std::borrow::Cow;

use super::body::TestcaseBody;

/// Returns `text` with LF as its only line break, and with one at its end unless it is empty.
pub(super) fn fixed(text: &str) -> Cow<'_, str> {
    if !has_carriage_return(text) && !lacks_last_break(text) {
        return text.into();
    }
    let mut text = text.replace("\r\n", "\n").replace('\r', "\n");
    if lacks_last_break(&text) {
        text.push('\n');
    }
    text.into()
}

/// Returns a warning for each kind of fault that the testcases keep. `path` gives the prefix of a
/// testcase's fields, and `fixes_all` is the default of their `fixLineEndings`.
pub(super) fn warnings(
    testcases: &[TestcaseBody],
    fixes_all: bool,
    path: impl Fn(usize) -> String,
) -> Vec<String> {
    let mut kept = Vec::new();
    for (index, testcase) in testcases.iter().enumerate() {
        if !testcase.fix_line_endings.unwrap_or(fixes_all) {
            kept.extend(testcase.input.as_deref().map(|text| (index, "input", text)));
            kept.extend(
                testcase
                    .output
                    .as_deref()
                    .map(|text| (index, "output", text)),
            );
        }
    }
    let warning = |has_fault: fn(&str) -> bool, what: &str| {
        let mut faulty = kept.iter().filter(|(_, _, text)| has_fault(text));
        let (index, field, _) = faulty.next()?;
        let others = match faulty.count() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        let remedy = "send \"fixLineEndings\": true to correct that";
        Some(format!("{}{field}{others}: {what}; {remedy}", path(*index)))
    };
    let found = [
        warning(lacks_last_break, "does not end with a line break"),
        warning(has_carriage_return, "has CRLF or CR as line endings"),
    ];
    found.into_iter().flatten().collect()
}

fn has_carriage_return(text: &str) -> bool {
    text.contains('\r')
}

fn lacks_last_break(text: &str) -> bool {
    !text.is_empty() && !text.ends_with('\n')
}
