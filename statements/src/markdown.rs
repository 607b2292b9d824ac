//! Converts Markdown to HTML and leaves formulas unchanged. Embedded HTML is treated as text,
//! except for images, line breaks, subscripts, superscripts and centring.

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};
use regex_lite::Captures;

use crate::directory::Directory;
use crate::patterns::pattern;
use crate::words;

pub(crate) const OPTIONS: Options = Options::ENABLE_TABLES
    .union(Options::ENABLE_FOOTNOTES)
    .union(Options::ENABLE_STRIKETHROUGH)
    .union(Options::ENABLE_MATH)
    .union(Options::ENABLE_SMART_PUNCTUATION);

/// The number of `<sub>`, `<sup>` and `<center>` tags that are kept. They need not be balanced, so
/// the check of the HTML's nesting cannot bound the work that they cause.
const MAX_KEPT_TAGS: usize = 1000;

/// Converts a source that has no comments.
pub(crate) fn to_html(source: &str, language: &str, directory: &mut Directory<'_, '_>) -> String {
    let source = tighten(source);
    let (mut text, mut notes, mut in_note) = (Vec::new(), Vec::new(), false);
    let (mut tags_left, mut in_code) = (MAX_KEPT_TAGS, false);
    for mut event in Parser::new_ext(&source, OPTIONS) {
        in_note |= matches!(event, Event::Start(Tag::FootnoteDefinition(_)));
        let to = if in_note { &mut notes } else { &mut text };
        in_note &= event != Event::End(TagEnd::FootnoteDefinition);
        if let Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(kind))) = &event {
            to.extend(sample_caption(kind, language));
        }
        if let Event::Start(Tag::Image { dest_url, .. }) = &mut event {
            *dest_url = file_name(dest_url).to_owned().into();
        }
        match &event {
            Event::Start(Tag::CodeBlock(_)) => in_code = true,
            Event::End(TagEnd::CodeBlock) => in_code = false,
            Event::Text(text) if !in_code => report_tex(text, directory),
            _ => {}
        }
        to.push(match event {
            Event::Html(html) | Event::InlineHtml(html) => raw(&html, &mut tags_left),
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

/// Reports a TeX command outside of formulas. Statements that are typeset through LaTeX have them.
fn report_tex(text: &str, directory: &mut Directory<'_, '_>) {
    let commands = pattern!(r"\\[a-zA-Z]{2,}\{|^\\[a-zA-Z]{4,}$");
    if text.contains('\\')
        && let Some(found) = commands.find(text)
    {
        let name = found.as_str().trim_end_matches('{');
        directory.record_missing(&format!("{name:.40} is TeX, and is shown as it is written"));
    }
}

/// Keeps the supported tags, and escapes the rest.
fn raw(html: &str, tags_left: &mut usize) -> Event<'static> {
    let tags = pattern!(
        r#"(?i)(?<kept></?su[bp]>|</?center>)|(?<break><br ?/?>)|<img\s(?<image>[^<>]*)>|[<>&]"#
    );
    let html = tags.replace_all(html, |tag: &Captures<'_>| {
        if tag.name("kept").is_some() && *tags_left > 0 {
            *tags_left -= 1;
            tag[0].to_owned()
        } else if tag.name("break").is_some() {
            "<br />\n".to_owned()
        } else {
            let image = tag.name("image").and_then(|it| image(it.as_str()));
            image.unwrap_or_else(|| ammonia::clean_text(&tag[0]))
        }
    });
    Event::InlineHtml(html.into_owned().into())
}

/// Rebuilds an `<img>` with only its source, description and size.
fn image(attributes: &str) -> Option<String> {
    let pairs = pattern!(r#"\b(src|alt|width|height)\s*=\s*("[^"]*"|'[^']*'|[^\s"']+)"#);
    let mut kept = String::new();
    for pair in pairs.captures_iter(attributes).take(4) {
        let value = ammonia::clean_text(file_name(pair[2].trim_matches(['"', '\''])));
        kept += &format!(" {}=\"{value}\"", &pair[1]);
    }
    kept.contains(" src=").then(|| format!("<img{kept} />"))
}

/// Hydro refers to the files of a problem as `file://NAME`, which may have a query.
fn file_name(url: &str) -> &str {
    let name = url
        .strip_prefix("file://")
        .and_then(|it| it.split('?').next());
    name.unwrap_or(url)
}

/// Hydro shows samples in code blocks of the kinds `input1` and `output1`.
fn sample_caption(kind: &str, language: &str) -> Option<Event<'static>> {
    let parts = pattern!(r"^(in|out)put(\d{1,3})$").captures(kind)?;
    let word = words::of(language)[usize::from(&parts[1] == "out")];
    Some(Event::Html(
        format!("<p><strong>{word} {}</strong></p>", &parts[2]).into(),
    ))
}

/// Outside code, trims `$ x $` so that it is parsed as a formula, and removes the size from
/// `![](a.png =200x)` so that it is parsed as an image.
fn tighten(source: &str) -> String {
    let pieces = pattern!(
        r"(?s:```.*?```|~~~.*?~~~|\$\$.*?\$\$)|`[^`\n]*`|\\\$|\$((?:[^$\n]|\n[^$\n])+)\$(\d?)|(\]\([^\s()]+) =[\d%]*x[\d%]*\)"
    );
    let replace = |it: &Captures<'_>| match it.get(1).map(|formula| formula.as_str().trim()) {
        // If a digit follows, the two dollar signs belong to prices.
        Some(formula) if it[2].is_empty() && !formula.is_empty() => format!("${formula}$"),
        None if it.get(3).is_some() => format!("{})", &it[3]),
        _ => it[0].to_owned(),
    };
    pieces.replace_all(source, replace).into_owned()
}
