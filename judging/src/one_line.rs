//! The rule for names and titles, which appear in tables, terminals and file listings. A name must
//! not add lines there, send commands, or change the direction of the text that follows it.
//!
//! Every way in applies the rule. Stored names are not checked again, so code that writes them to a
//! file or a terminal replaces such characters.

/// Completes "must be ...".
pub const RULE: &str = "one line without control characters or text direction overrides";

/// Returns whether a name must not have this character. The direction marks and joiners that
/// Arabic, Hebrew and emoji need are allowed, because they affect only their neighbours.
#[must_use]
pub fn is_forbidden(character: char) -> bool {
    let is_separator = matches!(character, '\u{2028}' | '\u{2029}');
    let is_override = matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    character.is_control() || is_separator || is_override
}

/// Returns whether a text follows the [`RULE`].
#[must_use]
pub fn is_valid(text: &str) -> bool {
    !text.contains(is_forbidden)
}

/// Checks a text against the [`RULE`].
///
/// # Errors
/// Returns what follows the name of the field in a message. It names the character, which editors
/// do not show.
pub fn check(text: &str) -> Result<(), String> {
    match text.chars().find(|it| is_forbidden(*it)) {
        None => Ok(()),
        Some(found) => Err(format!(
            "must be {RULE}, but has U+{:04X}",
            u32::from(found)
        )),
    }
}

/// Replaces each forbidden character with a space.
#[must_use]
pub fn cleaned(text: &str) -> String {
    text.replace(is_forbidden, " ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run_spec::check_path;
    use crate::submissions::is_file_name;

    #[test]
    fn line_breaks_control_characters_and_overrides_are_forbidden() {
        for character in "\n\r\t\0\u{1b}\u{85}\u{2028}\u{2029}\u{202a}\u{202e}\u{2067}".chars() {
            let name = format!("a{character}b");
            let code = format!("U+{:04X}", u32::from(character));
            assert!(check(&name).unwrap_err().ends_with(&code));
            assert_eq!(cleaned(&name), "a b");
            assert!(!is_file_name(&name) && check_path(&name).is_err(), "{code}");
        }
    }

    #[test]
    fn names_in_any_script_are_allowed() {
        for name in [
            "Żółw 队",
            "C++\u{200e} שלום",
            "می\u{200c}رود",
            "👩\u{200d}💻",
            "a\u{a0}b",
        ] {
            assert_eq!(check(name), Ok(()));
            assert_eq!(cleaned(name), name);
            assert!(is_file_name(name));
        }
    }
}
