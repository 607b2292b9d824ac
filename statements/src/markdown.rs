//! Converts Markdown to HTML and leaves formulas unchanged. Embedded HTML is treated as text.

use pulldown_cmark::{CowStr, Event, Options, Parser, Tag, TagEnd};
use regex_lite::Captures;

use crate::patterns::pattern;

pub(crate) const OPTIONS: Options = Options::ENABLE_TABLES
    .union(Options::ENABLE_FOOTNOTES)
    .union(Options::ENABLE_STRIKETHROUGH)
    .union(Options::ENABLE_MATH)
    .union(Options::ENABLE_SMART_PUNCTUATION);

/// Converts a source that has no comments.
pub(crate) fn to_html(source: &str) -> String {
    let source = tighten(source);
    let (mut text, mut notes, mut in_note) = (Vec::new(), Vec::new(), false);
    for event in Parser::new_ext(&source, OPTIONS) {
        in_note |= matches!(event, Event::Start(Tag::FootnoteDefinition(_)));
        let to = if in_note { &mut notes } else { &mut text };
        in_note &= event != Event::End(TagEnd::FootnoteDefinition);
        to.push(match event {
            Event::Html(html) | Event::InlineHtml(html) => raw(html),
            Event::Start(Tag::HtmlBlock) => Event::Start(Tag::Paragraph),
            Event::End(TagEnd::HtmlBlock) => Event::End(TagEnd::Paragraph),
            other => other,
        });
    }
    let mut html = String::new();
    pulldown_cmark::html::push_html(&mut html, text.into_iter().chain(notes));
    html.replace("{{nextsample}}", r#"<div class="samplehere"></div>"#)
        .replace("{{remainingsamples}}", r#"<div class="samplesrest"></div>"#)
}

fn raw(html: CowStr<'_>) -> Event<'_> {
    if pattern!(r"^<br ?/?>\s*$").is_match(&html) {
        Event::HardBreak
    } else {
        Event::Text(html)
    }
}

/// Outside code, trims `$ x $` so that it is parsed as a formula.
fn tighten(source: &str) -> String {
    let pieces = pattern!(
        r"(?s:```.*?```|~~~.*?~~~|\$\$.*?\$\$)|`[^`\n]*`|\\\$|\$((?:[^$\n]|\n[^$\n])+)\$(\d?)"
    );
    let replace = |it: &Captures<'_>| match it.get(1).map(|formula| formula.as_str().trim()) {
        // If a digit follows, the two dollar signs belong to prices.
        Some(formula) if it[2].is_empty() && !formula.is_empty() => format!("${formula}$"),
        _ => it[0].to_owned(),
    };
    pieces.replace_all(source, replace).into_owned()
}
