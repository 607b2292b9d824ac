//! Regular expressions that are compiled once, and whose replacements respect the [`budget`].

use std::borrow::Cow;
use std::ops::Deref;

use regex_lite::{Regex, Replacer};

use crate::budget;

pub(crate) struct Pattern(pub(crate) Regex);

impl Pattern {
    /// Replaces all matches. One search is linear, but a source can make each of them read to its
    /// end. When the budget is spent, the text is therefore truncated, and the caller of
    /// [`budget::is_spent`] discards it.
    pub(crate) fn replace_all<'t>(&self, text: &'t str, mut with: impl Replacer) -> Cow<'t, str> {
        let mut replaced = String::new();
        let mut copied = 0;
        for found in self.0.captures_iter(text) {
            if !budget::allows(replaced.len()) {
                return Cow::Owned(replaced);
            }
            let whole = found.get(0).expect("group 0 is the match");
            replaced.push_str(&text[copied..whole.start()]);
            with.replace_append(&found, &mut replaced);
            copied = whole.end();
        }
        match copied {
            0 => Cow::Borrowed(text),
            _ => Cow::Owned(replaced + &text[copied..]),
        }
    }
}

impl Deref for Pattern {
    type Target = Regex;

    fn deref(&self) -> &Regex {
        &self.0
    }
}

macro_rules! pattern {
    ($text:expr) => {{
        static COMPILED: std::sync::LazyLock<crate::patterns::Pattern> =
            std::sync::LazyLock::new(|| {
                crate::patterns::Pattern(regex_lite::Regex::new($text).expect("it is a constant"))
            });
        &*COMPILED
    }};
}

/// Builds a pattern for TeX that skips escapes, comments and verbatim text by matching them first,
/// without a capture group.
macro_rules! in_tex {
    ($text:literal) => {
        crate::patterns::pattern!(concat!(
            r"\\[\\%]|\\(?:url|href)\{[^}]*\}|%.*|\\verb(?:\|.*?\||!.*?!|\+.*?\+)|",
            r"(?s:\\begin\{(?:verbatim|lstlisting)\}.*?\\end\{(?:verbatim|lstlisting)\})|",
            $text
        ))
    };
}

pub(crate) use {in_tex, pattern};

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::budget;

    #[test]
    fn a_quadratic_search_ends_with_the_budget() {
        budget::start(Duration::from_millis(50));
        let source = "\\begin{verbatim}%\n".repeat(2000);
        assert!(in_tex!("a").replace_all(&source, "$0").len() < source.len() / 2);
        assert!(budget::is_spent());
    }

    #[test]
    fn a_text_cannot_grow_without_bound() {
        budget::start(Duration::from_secs(60));
        let source = "a".repeat(1000);
        let long = "b".repeat(1 << 20);
        let grown = pattern!("a").replace_all(&source, regex_lite::NoExpand(&long));
        assert!(grown.len() < 10 << 20 && budget::is_spent());
    }
}
