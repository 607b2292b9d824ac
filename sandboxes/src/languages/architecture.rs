//! Adapts language definitions, which are written for x86-64, to aarch64.
//!
//! A plain `char` is unsigned there. Solutions and validators assume that it is signed, so C and
//! C++ get `-fsigned-char`. A precompiled header is used only if it was built with that flag too.

const ON_AARCH64: [(&str, &str); 5] = [
    ("x86_64-linux-gnu", "aarch64-linux-gnu"),
    ("x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu"),
    ("target-cpu=x86-64\"", "target-cpu=generic\""),
    (
        "\"{malloc_wrappers}\"",
        "\"-fsigned-char\", \"{malloc_wrappers}\"",
    ),
    (" -x c++-header ", " -fsigned-char -x c++-header "),
];

/// Returns the text of a definition for an architecture.
pub(super) fn adapt(text: &str, architecture: &str) -> String {
    let changes = ON_AARCH64.iter().filter(|_| architecture == "aarch64");
    changes.fold(text.to_owned(), |text, (from, to)| text.replace(from, to))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn definitions_for_aarch64_have_signed_chars_and_nothing_of_x86() {
        for (text, compilers) in [
            (include_str!("../../languages/c.toml"), 1),
            (include_str!("../../languages/cgmp.toml"), 1),
            (include_str!("../../languages/cpp.toml"), 4),
            (include_str!("../../languages/rust.toml"), 0),
        ] {
            assert_eq!(adapt(text, "x86_64"), text);
            let adapted = adapt(text, "aarch64");
            adapted.parse::<toml::Table>().unwrap();
            assert!(adapted.matches("-fsigned-char").count() >= compilers);
            assert!(!adapted.contains("x86_64") && !adapted.contains("x86-64"));
        }
    }
}
