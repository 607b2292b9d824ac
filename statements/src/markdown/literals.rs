//! Recognises text that Markdown reads as markup although its author meant the characters, such as
//! the asterisks of `2*a*b` and the brackets of `f[i](x)`.

use std::ops::Range;

use pulldown_cmark::{LinkType, TagEnd};

use super::delimiters::{FORMULA_END, FORMULA_START};

/// Returns the delimiter of the emphasis or strikethrough at `range`, if it is to be shown.
pub(super) fn delimiter<'a>(source: &'a str, range: &Range<usize>, tag: TagEnd) -> Option<&'a str> {
    let written = &source[range.clone()];
    let length = match tag {
        TagEnd::Emphasis => 1,
        TagEnd::Strong => 2,
        // DMOJ writes formulas between single tildes.
        TagEnd::Strikethrough => return (!written.starts_with("~~")).then_some("~"),
        _ => return None,
    };
    let before = &source[..range.start];
    let after = &source[range.end..];
    let inner = written.get(length..written.len().checked_sub(length)?)?;
    let is_quoted = ['"', '\'']
        .into_iter()
        .any(|quote| before.ends_with(quote) && inner.starts_with(quote));
    let opens_in_product = is_between_operands(before, inner);
    let closes_in_product = is_between_operands(inner, after);
    let is_literal = match tag {
        TagEnd::Strong => opens_in_product && closes_in_product,
        _ => {
            let is_drawing = inner.bytes().all(|byte| byte.is_ascii_punctuation());
            // The `*i*` of `*i*th` is emphasis.
            opens_in_product || closes_in_product && inner.contains(' ') || is_drawing
        }
    };
    (is_literal || is_quoted).then(|| &written[..length])
}

fn is_between_operands(left: &str, right: &str) -> bool {
    left.ends_with(|it: char| it.is_ascii_alphanumeric() || [')', ']', FORMULA_END].contains(&it))
        && right.starts_with(|it: char| {
            it.is_ascii_alphanumeric() || ['(', FORMULA_START].contains(&it)
        })
}

/// Returns whether a link leads nowhere, like `f[i](x)` and `<std::string>`.
pub(super) fn is_false_link(kind: LinkType, target: &str) -> bool {
    let has_scheme = |url: url::Url| ["http", "https", "mailto"].contains(&url.scheme());
    let leads_somewhere = target.starts_with('#') || url::Url::parse(target).is_ok_and(has_scheme);
    matches!(kind, LinkType::Inline | LinkType::Autolink) && !leads_somewhere
}
