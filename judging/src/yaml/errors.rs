//! Describes the errors of the YAML parser for the person who wrote the file.
//!
//! **Invariant:** A description quotes no value, because the file may contain passwords.

use serde_saphyr::granit_parser::ErrorKind;
use serde_saphyr::{Error, ExternalMessageSource};

/// Returns the place and the cause, as in `line 2, column 1: a quote is not closed`.
pub(super) fn describe(error: &Error) -> String {
    let place = match error.location() {
        Some(at) => format!("line {}, column {}", at.line(), at.column()),
        None => "line 1".to_owned(),
    };
    format!("{place}: {}", cause(error))
}

fn cause(error: &Error) -> String {
    let cause = match error {
        Error::AliasError { error, .. } => return cause(error),
        Error::DuplicateMappingKey { key: Some(key), .. } => {
            return format!("the key \"{key:.60}\" is repeated");
        }
        Error::Unexpected { expected, .. } => return format!("expected {expected}"),
        Error::ExternalMessage { source, msg, .. } => match &**source {
            ExternalMessageSource::Parser(error) => {
                syntax_cause(error.kind()).unwrap_or(msg.as_str())
            }
            _ => msg.as_str(),
        },
        Error::DuplicateMappingKey { .. } => "a key is repeated",
        Error::Eof { .. } => "the file ends too early",
        Error::MultipleDocuments { .. } => "a second document begins; remove its `---`",
        Error::UnknownAnchor { .. } => {
            "`*` refers to an unknown anchor; put text that begins with it in quotes"
        }
        Error::MergeValueNotMapOrSeqOfMaps { .. } => "`<<` needs a map or a list of maps",
        Error::Budget { .. }
        | Error::AliasReplayCounterOverflow { .. }
        | Error::AliasReplayLimitExceeded { .. }
        | Error::AliasExpansionLimitExceeded { .. }
        | Error::AliasReplayStackDepthExceeded { .. } => {
            "there are too many values, aliases or levels of nesting"
        }
        Error::NullIntoString { .. } => "a key is empty or null; put it in quotes",
        _ => "a key is not text, or a value does not fit its `!` tag; put text in quotes",
    };
    cause.to_owned()
}

/// Explains the mistakes that people make by hand. The parser's own words do for the others.
fn syntax_cause(kind: &ErrorKind) -> Option<&'static str> {
    Some(match kind {
        ErrorKind::TabNotAllowed
        | ErrorKind::TabInBlockIndentation
        | ErrorKind::TabInIndentation
        | ErrorKind::TabInPlainScalar
        | ErrorKind::TabAtBlockScalarStart => "a tab is not allowed here; indent with spaces",
        ErrorKind::MappingValueNotAllowed | ErrorKind::InvalidColonPlacement => {
            "a colon is not allowed here; put text that contains `: ` in quotes, or correct the \
             indentation"
        }
        ErrorKind::SimpleKeyExpected => "a key needs a colon and a space after it",
        ErrorKind::ExpectedBlockMappingKey => {
            "expected a key; correct the indentation, or put the whole value in quotes"
        }
        ErrorKind::UnexpectedCharacter { .. } => {
            "a value cannot have this character here; put the text in quotes"
        }
        ErrorKind::UnclosedQuotedScalar | ErrorKind::InvalidQuotedScalarIndent => {
            "a quote is not closed, or its next line is not indented"
        }
        ErrorKind::UnknownQuotedScalarEscape | ErrorKind::InvalidQuotedScalarHexEscape => {
            "a backslash in double quotes begins an escape; use single quotes"
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use crate::yaml::{check_no_duplicate_keys, parse, parse_list};

    #[test]
    fn errors_name_their_line_and_cause_but_no_value() {
        for (text, line, cause) in [
            ("a:\n\tb: secret", "line 2", "a tab"),
            ("id: a\nname: secret 3: Finals", "line 2", "in quotes"),
            ("a: 1\nb: @secret", "line 2", "in quotes"),
            ("a: *secret", "line 1", "unknown anchor"),
            ("a: 'secret", "line 1", "not closed"),
            ("a: \"C:\\secret\"", "line 1", "backslash"),
            ("a: [secret", "line 1", "unclosed bracket"),
            ("a: 1\n---\nb: secret", "line ", "second document"),
        ] {
            for error in [parse(text).unwrap_err(), parse_list(text).unwrap_err()] {
                assert!(error.contains(line) && error.contains(cause), "{error}");
                assert!(!error.contains("secret"), "{error}");
            }
        }
        assert_eq!(
            check_no_duplicate_keys("a: 1\na: 2").unwrap_err(),
            "line 2, column 1: the key \"a\" is repeated"
        );
    }
}
