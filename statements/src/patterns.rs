//! Regular expressions that are compiled once.

macro_rules! pattern {
    ($text:expr) => {{
        static COMPILED: std::sync::LazyLock<regex_lite::Regex> =
            std::sync::LazyLock::new(|| regex_lite::Regex::new($text).expect("it is a constant"));
        &*COMPILED
    }};
}

/// Builds a pattern for TeX that skips escapes, comments and verbatim text by matching them first,
/// without a capture group.
macro_rules! in_tex {
    ($text:literal) => {
        crate::patterns::pattern!(concat!(
            r"\\[\\%]|\\(?:url|href)\{[^}]*\}|%.*|\\verb(?:\|.*?\||!.*?!|\+.*?\+)|",
            r"(?s:\\begin\{(?:verbatim|lstlisting|comment)\}.*?\\end\{(?:verbatim|lstlisting|comment)\})|",
            $text
        ))
    };
}

pub(crate) use {in_tex, pattern};
