//! Converts a short Markdown text that has no files, such as the rules of a contest.

use pulldown_cmark::{CodeBlockKind, Event, HeadingLevel, LinkType, Options, Parser, Tag};

/// Deeper elements lose their tags.
const MAX_DEPTH: usize = 12;
/// The total length of link targets. A reference can repeat a long one.
const MAX_LINK_BYTES: usize = 16_000;

/// Returns HTML that is safe to embed. Line breaks are kept, HTML stays text, an image becomes its
/// description, and links lead only to web pages and mail addresses.
#[must_use]
pub fn prose_to_html(source: &str) -> String {
    let mut open = Vec::new();
    let mut link_bytes = 0;
    let parser = Parser::new_ext(source, Options::ENABLE_STRIKETHROUGH);
    let events = parser.filter_map(|event| match event {
        Event::Start(tag) => {
            let tag = allowed(tag, &mut link_bytes).filter(|_| open.len() < MAX_DEPTH);
            open.push(tag.as_ref().map(Tag::to_end));
            tag.map(Event::Start)
        }
        Event::End(_) => open.pop().flatten().map(Event::End),
        Event::Html(text) | Event::InlineHtml(text) => Some(Event::Text(text)),
        Event::SoftBreak => Some(Event::HardBreak),
        other => Some(other),
    });
    let mut html = String::new();
    pulldown_cmark::html::push_html(&mut html, events);
    html
}

fn allowed<'a>(mut tag: Tag<'a>, link_bytes: &mut usize) -> Option<Tag<'a>> {
    match &mut tag {
        Tag::Image { .. } => return None,
        Tag::HtmlBlock => return Some(Tag::Paragraph),
        // The name of the language would become a class.
        Tag::CodeBlock(kind) => *kind = CodeBlockKind::Indented,
        Tag::Heading { level, .. } => *level = HeadingLevel::H3,
        Tag::Link {
            link_type,
            dest_url,
            title,
            ..
        } => {
            *link_bytes += dest_url.len() + title.len();
            let starts = ["https://", "http://", "mailto:", "/"];
            let is_safe =
                *link_type == LinkType::Email || starts.iter().any(|it| dest_url.starts_with(it));
            if !is_safe || *link_bytes > MAX_LINK_BYTES {
                return None;
            }
        }
        _ => {}
    }
    Some(tag)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(source: &str, expected: &str) {
        assert_eq!(prose_to_html(source).replace('\n', ""), expected);
    }

    #[test]
    fn formatting_and_links_are_kept() {
        check(
            "# A\n**b**\nc",
            "<h3>A</h3><p><strong>b</strong><br />c</p>",
        );
        check("[a](/run)", r#"<p><a href="/run">a</a></p>"#);
    }

    #[test]
    fn scripts_and_images_become_text() {
        check(
            "<script>a</script>",
            "<p>&lt;script&gt;a&lt;/script&gt;</p>",
        );
        check("[a](javascript:b) ![c](/d) <i>", "<p>a c &lt;i&gt;</p>");
    }

    #[test]
    fn nesting_and_repeated_links_are_limited() {
        let links = format!("[a]: /{}\n\n{}", "b".repeat(4000), "[a] ".repeat(900));
        for source in [">".repeat(8000), links] {
            assert!(prose_to_html(&source).len() < 20_000);
        }
    }
}
