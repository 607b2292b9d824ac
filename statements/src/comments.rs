//! Removes the comments from statement sources. Juries discuss solutions there, because no typeset
//! statement shows them.
//!
//! **Invariants**: The work is linear in the length of the source. A comment that is never closed
//! extends to the end of the source.

mod markdown;
mod tex;

use std::cell::Cell;
use std::path::Path;

use judging::text;

use crate::directory::{self, MAX_SOURCE_BYTES};

pub(crate) use self::markdown::strip as of_markdown;
pub(crate) use self::tex::{Lines, strip as of_tex};

/// A source without its comments.
pub(crate) struct Stripped {
    pub(crate) text: String,
    /// Whether a comment was never closed, so that the rest of the source is gone.
    pub(crate) is_cut: bool,
}

/// Returns the `text` of the statement at `path` without its comments. `root` is the directory of
/// its package. Blocks, because a file that TeX includes can define what is hidden.
#[must_use]
pub fn public_source(root: &Path, path: &Path, text: &str) -> String {
    let format = path.extension().and_then(|it| it.to_str());
    if format != Some("tex") {
        return without_comments(format.unwrap_or_default(), text);
    }
    let remaining = Cell::new(MAX_SOURCE_BYTES);
    let read = |name: &str| {
        // Each name costs an extra kilobyte, which stops a file that includes itself.
        remaining.set(remaining.get().checked_sub(1024)?);
        let root = root.canonicalize().ok()?;
        let parent = path.parent()?;
        let find = |name: &str| directory::find(&root, parent, name);
        let file = find(&format!("{name}.tex")).or_else(|| find(name))?;
        let text = directory::text(&file).ok()?;
        remaining.set(remaining.get().saturating_sub(text.len()));
        Some(text)
    };
    tex::strip_including(text, Lines::Dropped, &read).text
}

/// Removes the comments from a file with the extension `md`, `html` or `svg`. Any other text is
/// returned unchanged.
fn without_comments(format: &str, text: &str) -> String {
    match format {
        "md" => of_markdown(text).text,
        "html" | "svg" => String::from_utf8_lossy(&of_markup(text.as_bytes())).into_owned(),
        _ => text.to_owned(),
    }
}

/// Removes the comments from an SVG file. It keeps the encoding that it declares, unless it is
/// UTF-16.
pub(crate) fn of_svg(bytes: &[u8]) -> Result<Vec<u8>, String> {
    let converted = text::as_utf8(bytes);
    // A browser could read it as UTF-16, in which no comment would have been found.
    if converted.contains(&0) {
        return Err("is not UTF-8: save it as UTF-8".to_owned());
    }
    if !text::is_utf16(bytes) {
        return Ok(of_markup(bytes));
    }
    // A byte-order mark overrides the encoding in the XML declaration.
    Ok(["\u{feff}".as_bytes(), &of_markup(&converted)].concat())
}

/// Removes the comments from HTML or XML in an encoding that extends ASCII.
fn of_markup(mut rest: &[u8]) -> Vec<u8> {
    let through = |bytes: &[u8], end: &[u8]| {
        let found = bytes.windows(end.len()).position(|it| it == end);
        found.map(|at| at + end.len())
    };
    let mut kept = Vec::with_capacity(rest.len());
    let mut has_sections = true;
    while !rest.is_empty() {
        if let Some(comment) = rest.strip_prefix(b"<!--") {
            rest = &comment[through(comment, b"-->").unwrap_or(comment.len())..];
            continue;
        }
        let mut length = 1 + rest[1..].iter().take_while(|it| **it != b'<').count();
        if has_sections && rest.starts_with(b"<![CDATA[") {
            let section = through(rest, b"]]>");
            (has_sections, length) = (section.is_some(), section.unwrap_or(length));
        }
        kept.extend_from_slice(&rest[..length]);
        rest = &rest[length..];
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_loses_only_its_comments() {
        for (text, expected) in [
            ("<p>ä<!-- x\n-->b<!-- y --></p>", "<p>äb</p>"),
            ("a<!-- never closed", "a"),
            ("<![CDATA[<!-- a -->]]><!-- x -->", "<![CDATA[<!-- a -->]]>"),
            ("<![CDATA[ <!-- x -->", "<![CDATA[ "),
        ] {
            assert_eq!(without_comments("html", text), expected);
        }
        assert_eq!(without_comments("txt", "5% <!--"), "5% <!--");
    }

    #[test]
    fn an_svg_in_utf_16_loses_its_comments_or_is_refused() {
        for encode in [u16::to_le_bytes, u16::to_be_bytes] {
            let bytes = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(encode));
            let marked = of_svg(&bytes("\u{feff}<svg><!-- x -->ä</svg>"));
            assert_eq!(marked.unwrap(), "\u{feff}<svg>ä</svg>".as_bytes());
            assert!(of_svg(&bytes("<svg><!-- x --></svg>")).is_err());
        }
    }
}
