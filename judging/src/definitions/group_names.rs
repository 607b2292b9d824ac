//! Converts between the name of a group and its directory.
//!
//! The directory is the group's number and its name: `01-small`. A package allows few characters in
//! file names, so each other byte is written as a dot and two hexadecimal digits.

const MAX_CHARS: usize = 40;
/// Even if every byte is escaped, the directory's name fits into 255 bytes.
const MAX_BYTES: usize = 80;

/// Completes "the name ...".
pub(super) const RULE: &str = "must be one line of 1 to 40 characters and at most 80 bytes, without '/' or spaces at its ends";

pub(super) fn is_valid(name: &str) -> bool {
    (1..=MAX_CHARS).contains(&name.chars().count())
        && name.len() <= MAX_BYTES
        && name.trim() == name
        && !name.contains(|it: char| it == '/' || crate::one_line::is_forbidden(it))
}

/// Returns the directory of the group with this number.
pub(super) fn directory_of(number: usize, name: &str) -> String {
    format!("{number:02}-{}", escaped(name))
}

/// Returns the name of a group without the number that orders its directory.
pub(super) fn group_name(dir: &str) -> String {
    match split_number(dir) {
        Some((_, name)) => unescaped(name).unwrap_or_else(|| name.to_owned()),
        None => dir.to_owned(),
    }
}

/// Returns the directory of a group with the characters of its name restored: `01-n = 1`.
#[must_use]
pub fn directory_display_name(dir: &str) -> String {
    match split_number(dir) {
        Some((number, _)) => format!("{number}-{}", group_name(dir)),
        None => dir.to_owned(),
    }
}

fn split_number(dir: &str) -> Option<(&str, &str)> {
    dir.split_once('-')
        .filter(|(number, _)| number.len() == 2 && number.parse::<u8>().is_ok())
}

fn escaped(name: &str) -> String {
    let mut text = String::new();
    for (index, byte) in name.bytes().enumerate() {
        // The name of a file must not end in '-'.
        let is_inner_dash = byte == b'-' && index + 1 < name.len();
        if byte.is_ascii_alphanumeric() || byte == b'_' || is_inner_dash {
            text.push(byte.into());
        } else {
            text += &format!(".{byte:02x}");
        }
    }
    text
}

/// Returns `None` unless `text` is the escaped form of a name. An uploaded package may have dots in
/// its directories.
fn unescaped(text: &str) -> Option<String> {
    let mut pieces = text.split('.');
    let mut bytes = pieces.next()?.as_bytes().to_vec();
    for piece in pieces {
        let (digits, rest) = piece.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    let name = String::from_utf8(bytes).ok()?;
    (is_valid(&name) && escaped(&name) == text).then_some(name)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn plain_names_and_uploaded_directories_stay_as_they_are() {
        assert_eq!(directory_of(2, "very-large_1"), "02-very-large_1");
        for name in ["small", "v1.20", "a.41", "b.c", "x.+1"] {
            assert_eq!(group_name(&format!("01-{name}")), name);
        }
        assert_eq!(
            directory_display_name(&directory_of(1, "n = 1")),
            "01-n = 1"
        );
    }

    proptest! {
        #[test]
        fn every_name_survives_in_a_valid_file_name(name in "[a-f0-9. =≤ä-]{1,40}") {
            prop_assume!(is_valid(&name));
            let dir = directory_of(7, &name);
            let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
            prop_assert!(dir.bytes().all(is_allowed) && dir.len() <= 255 && !dir.ends_with('-'));
            prop_assert_eq!(group_name(&dir), name);
        }
    }
}
