//! Finds the preamble of a source whose comments and directives follow the rules of C.
//!
//! **Invariant:** every line of a preamble matches the definition's allow-list, and is a line that
//! the compiler sees too. The preamble ends before anything that is in doubt.

use super::content_rule::{Pattern, top};
use super::warm_rules::PreambleRule;

/// The maximum number of lines that are examined, without comments and empty lines.
const MAX_LINES: usize = 128;
/// The maximum length of one of them.
const MAX_LINE_BYTES: usize = 256;

/// A line of a preamble.
pub(super) struct PreambleLine {
    /// The line without comments, with uniform spacing.
    pub(super) text: String,
    /// The line of the source on which it ends, from 1.
    pub(super) number: usize,
}

impl PreambleRule {
    /// Returns the lines of the source's preamble.
    pub(super) fn lines(&self, source: &[u8]) -> Vec<PreambleLine> {
        let text = top(source);
        let all = numbered_lines(&text).filter(|(_, line)| !line.is_empty());
        let all = all.take_while(|(_, line)| line.len() <= MAX_LINE_BYTES);
        let mut lines = Vec::new();
        let mut end = 0;
        for (number, line) in all.take(MAX_LINES) {
            let text = compact(&line);
            let is_before_headers = end == 0;
            let matches = |patterns: &[Pattern]| Pattern::any(patterns, &line);
            if matches(&self.headers) {
                lines.push(PreambleLine { text, number });
                end = lines.len();
            } else if matches(&self.directives) || (is_before_headers && matches(&self.leading)) {
                lines.push(PreambleLine { text, number });
            } else if !matches(&self.ignored) {
                break;
            }
        }
        lines.truncate(end);
        lines
    }

    /// Returns the arguments that a dialect's probe gets for a source with this preamble.
    pub(super) fn probe_args(&self, lines: &[PreambleLine]) -> &[String] {
        let has = |pattern: &Pattern| lines.iter().any(|line| pattern.is_in(&line.text));
        // Such a line can change what the headers contain.
        if self.leading.iter().any(has) {
            return &[];
        }
        let found = self.probes.iter().find(|probe| has(&probe.line));
        found.map_or(&[], |probe| probe.args.as_slice())
    }
}

/// Returns the results of [`next_line`], each with the number of the line on which it ends.
fn numbered_lines(mut rest: &str) -> impl Iterator<Item = (usize, String)> {
    let mut number = 0;
    std::iter::from_fn(move || {
        let before = rest;
        let line = next_line(&mut rest)?;
        number += before[..before.len() - rest.len()].matches('\n').count();
        Some((number, line))
    })
}

/// Takes the next complete line, with a space in place of each comment. Returns `None` if a
/// backslash or a lone carriage return could move the end of a comment.
fn next_line(rest: &mut &str) -> Option<String> {
    let mut line = String::new();
    loop {
        let (code, tail) = rest.split_at(rest.find(['/', '\n'])?);
        line.push_str(code);
        if let Some(tail) = tail.strip_prefix("/*") {
            let (comment, after) = tail.split_once("*/")?;
            if comment.contains("*\\") {
                return None;
            }
            line.push(' ');
            *rest = after;
        } else if tail.starts_with("//") || tail.starts_with('\n') {
            let (comment, after) = tail.split_once('\n')?;
            let comment = comment.trim_end();
            if comment.ends_with('\\') || comment.contains(['\r', '\0']) {
                return None;
            }
            *rest = after;
            return Some(line.trim_matches([' ', '\t', '\r']).replace('\t', " "));
        } else {
            line.push('/');
            *rest = &tail[1..];
        }
    }
}

/// Removes the spaces that do not separate two words.
fn compact(line: &str) -> String {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let mut compact = String::new();
    for part in line.split(' ') {
        if compact.ends_with(is_word) && part.starts_with(is_word) {
            compact.push(' ');
        }
        compact.push_str(part);
    }
    compact
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use crate::languages::{Catalogue, PreambleRule};

    static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(|| Catalogue::load().unwrap());

    fn rule() -> &'static PreambleRule {
        CATALOGUE.get("cpp").unwrap().preamble.as_ref().unwrap()
    }

    fn check(source: &str, expected: &[&str]) {
        let lines = rule().lines(source.as_bytes());
        let texts = Vec::from_iter(lines.iter().map(|line| line.text.as_str()));
        assert_eq!(texts, expected, "{source:?}");
    }

    #[test]
    fn lines_keep_their_numbers() {
        let source = "// a\r\n\n#include <map>\n/* b\n*/ #include <set>\n\n#include <list>\n";
        let lines = rule().lines(source.as_bytes());
        let numbers = Vec::from_iter(lines.iter().map(|line| line.number));
        assert_eq!(numbers, [3, 5, 7]);
    }

    #[test]
    fn a_probe_begins_with_the_largest_header_that_the_source_includes() {
        for (source, header) in [
            ("#include <map>\n#include <iostream>\n", Some("iostream")),
            (
                "#include <iostream>\n#include \"bits/stdc++.h\"\n",
                Some("bits/stdc++.h"),
            ),
            ("#include <map>\n", None),
            ("#define _GLIBCXX_DEBUG\n#include <iostream>\n", None),
        ] {
            let args = rule().probe_args(&rule().lines(source.as_bytes()));
            assert_eq!(args.last().map(String::as_str), header, "{source}");
        }
    }

    #[test]
    fn comments_and_spacing_make_no_difference() {
        check(
            "/* é\n */ # pragma\tGCC optimize ( \"O3\" ) // fast\r\n\r\n\
             #pragma comment(linker, \"/STACK:1024\")\n#include <bits/stdc++.h>\r\nint a;\n",
            &["#pragma GCC optimize(\"O3\")", "#include<bits/stdc++.h>"],
        );
    }

    #[test]
    fn a_preamble_ends_with_its_last_header() {
        check(
            "#define NDEBUG\n#include <map>\nusing namespace std;\n#include <ext/rope>\n\
             #pragma GCC target(\"avx2\")\n",
            &[
                "#define NDEBUG",
                "#include<map>",
                "using namespace std;",
                "#include<ext/rope>",
            ],
        );
        check("#pragma GCC optimize(2)\n", &[]);
        check(&"#include <map>\n".repeat(999), &["#include<map>"; 128]);
    }

    #[test]
    fn unsupported_line_ends_the_preamble() {
        for line in [
            "#define int long long",
            "#define NDEBUG",
            "#if 0",
            "int count;",
            "#include \"mine.h\"",
            "#include </dev/stdin>",
            "#include <../../tmp/vector>",
            "#include <vector> int a;",
            "#include <vec/**/tor>",
            "#include <vector> /*\n*/ #include <list>",
            "#include <vector>\r#define set map",
            "#pragma GCC optimize(\"plugin=x\")",
            "#pragma GCC poison set",
            "// continued \\ ",
            "// ended\r#define set map",
            "/* ended *\\\n/ int a; /* */",
            "/* not ended",
        ] {
            let source = format!("#include <map>\n{line}\n#include <set>\n");
            check(&source, &["#include<map>"]);
        }
    }
}
