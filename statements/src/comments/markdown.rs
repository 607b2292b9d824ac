//! Removes HTML comments from Markdown, and link definitions that serve as comments, such as
//! `[//]: # (text)`. Fenced and inline code is kept.

use std::ops::Range;

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag};

use super::Stripped;
use crate::markdown::{OPTIONS, size};
use crate::patterns::pattern;

/// A comment that contains a code fence hides the comments after it, so the source is parsed again
/// after each round. The last round does not spare code, and neither does one
/// whose text is too large to parse.
const ROUNDS: usize = 4;

pub(crate) fn strip(source: &str) -> Stripped {
    let mut text = source.to_owned();
    let mut is_cut = false;
    for round in 1..=ROUNDS {
        let code = if round < ROUNDS && size::check(&text).is_ok() {
            code_in(&text)
        } else {
            Vec::new()
        };
        let next = outside(&text, &code);
        is_cut |= next.is_cut;
        if next.text.len() == text.len() {
            break;
        }
        text = next.text;
    }
    Stripped { text, is_cut }
}

fn code_in(text: &str) -> Vec<Range<usize>> {
    let events = Parser::new_ext(text, OPTIONS | Options::ENABLE_MATH).into_offset_iter();
    let code = events.filter(|(event, _)| {
        matches!(
            event,
            Event::Code(_) | Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(_)))
        )
    });
    code.map(|(_, range)| range).collect()
}

/// Removes the comments that start outside the ranges in `code`.
fn outside(text: &str, code: &[Range<usize>]) -> Stripped {
    let mut code = code.iter().peekable();
    let last_end = text.rfind("-->");
    let mut kept = String::new();
    let mut at = 0;
    let mut starts_line = true;
    let mut is_cut = false;
    while let Some(letter) = text[at..].chars().next() {
        let rest = &text[at..];
        while code.next_if(|it| it.start < at).is_some() {}
        let mut length = letter.len_utf8();
        if let Some(range) = code.next_if(|it| it.start == at) {
            length = length.max(range.len());
        } else if rest.starts_with("\\<") || rest.starts_with("\\\\") {
            length = 2;
        } else if rest.starts_with("<!--") {
            let end = last_end.filter(|end| *end >= at + 2);
            if let Some(inner) = end.and_then(|_| rest[2..].find("-->")) {
                at += 2 + inner + "-->".len();
                continue;
            }
            // Inside a line, `<!--` without an end is ordinary text.
            if starts_line {
                is_cut = true;
                break;
            }
        } else if starts_line
            && letter == '['
            && let Some(length) = link_comment(rest)
        {
            at += length;
            continue;
        }
        kept.push_str(&rest[..length]);
        starts_line =
            rest[..length].ends_with(['\n', '\r']) || starts_line && " \t>".contains(letter);
        at += length;
    }
    Stripped { text: kept, is_cut }
}

/// Returns the length of a link definition without a destination at the start of `text`.
fn link_comment(text: &str) -> Option<usize> {
    let start = pattern!(r#"^\[[^\]\r\n]+\]:[ \t]*(?:#|<>)(?:[ \t]*([("'])|[ \t]*\r?(?:\n|$))"#);
    let start = start.captures(text)?;
    let closer = match start.get(1).map(|it| it.as_str()) {
        None => return Some(start[0].trim_end().len()),
        Some("(") => ")",
        Some(quote) => quote,
    };
    // The title may continue up to the next blank line.
    let mut length = start[0].len();
    for (index, line) in text[length..].split_inclusive('\n').enumerate() {
        if index > 0 && line.trim().is_empty() {
            break;
        }
        if line.trim_end().ends_with(closer) {
            return Some(length + line.trim_end().len());
        }
        length += line.len();
    }
    Some(length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_are_removed() {
        for (source, expected) in [
            ("a <!-- x --> b <!-->c", "a  b c"),
            ("a\n\n<!-- x\n\nx -->\nb", "a\n\n\nb"),
            ("$5 <!-- x --> or $6", "$5  or $6"),
            ("a\n\n    <!-- x -->", "a\n\n    "),
            (
                "a ``` b <!-- x -->\n\n```\nc\n```",
                "a ``` b \n\n```\nc\n```",
            ),
            ("a <!-- x\n\n```\n--> b <!-- x -->", "a  b "),
            ("[//]: # (x)\n[//]: # \"x\"\r\na", "\n\r\na"),
            ("[comment]: <> (x\nx)\n[x x]: #\na", "\n\na"),
        ] {
            let stripped = strip(source);
            assert_eq!((&*stripped.text, stripped.is_cut), (expected, false));
        }
        let unclosed = strip("a\n<!-- x\n\nx");
        assert_eq!((&*unclosed.text, unclosed.is_cut), ("a\n", true));
    }

    #[test]
    fn code_and_links_are_kept() {
        for source in [
            "`<!-- a -->` and ``b ` <!-- c -->``",
            "~~~\n<!-- a -->\n[//]: # (b)\n~~~",
            "\\<!-- ä -->",
            "a <!-- starts a comment",
            "[top]: #top\n[a]: https://example.org (b)",
        ] {
            assert_eq!(strip(source).text, source);
        }
    }
}
