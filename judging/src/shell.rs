//! Quotes the arguments of commands that messages recommend.

use std::path::Path;

/// Returns a path or a name as one word of a POSIX shell. It is quoted only if it needs that.
#[must_use]
pub fn quote(text: impl AsRef<Path>) -> String {
    let text = text.as_ref().to_string_lossy();
    let word = shlex::try_quote(&text);
    // No command can have an argument with a NUL byte.
    word.map_or_else(|_| format!("{text:?}"), String::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_words_that_a_shell_would_change_are_quoted() {
        assert_eq!(quote("/var/lib/gavel"), "/var/lib/gavel");
        assert_eq!(quote("my data"), "'my data'");
        assert_eq!(quote("auth0|123"), "'auth0|123'");
        assert_eq!(quote("Ada's"), r#""Ada's""#);
        assert_eq!(quote(""), "''");
    }
}
