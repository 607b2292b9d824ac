//! Converts Markdown to HTML in which formulas are still TeX.
//!
//! **Invariant**: Every character of the text is shown as it was written, or is reported.

mod delimiters;
mod literals;
pub(crate) mod size;
mod tags;
#[cfg(test)]
mod tests;

use std::collections::HashSet;
use std::ops::Range;

use pulldown_cmark::{
    CodeBlockKind, Event, LinkType, Options, Parser, Tag, TagEnd, TextMergeWithOffset,
};
use regex_lite::Captures;

use self::delimiters::{BAR, FORMULA_END, FORMULA_START, Formula};
use crate::directory::Directory;
use crate::html::MAX_TAGS;
use crate::patterns::pattern;
use crate::{formulas, words};

pub(crate) const OPTIONS: Options = Options::ENABLE_TABLES
    .union(Options::ENABLE_FOOTNOTES)
    .union(Options::ENABLE_STRIKETHROUGH);

/// Converts a source that has no comments, or returns which limit it exceeds.
pub(crate) fn to_html(
    source: &str,
    language: &str,
    directory: &mut Directory<'_, '_>,
) -> Result<String, String> {
    size::check(source)?;
    let (source, formulas) = delimiters::extract(source, directory.has_dmoj_notation());
    let parser = Parser::new_ext(&source, OPTIONS);
    let definitions = parser.reference_definitions().iter();
    let definitions = Vec::from_iter(definitions.map(|(_, it)| it.clone().into_static()));
    let mut converter = Converter {
        source: &source,
        language,
        directory,
        placed: vec![false; formulas.len()],
        formulas,
        text: Vec::new(),
        notes: Vec::new(),
        accounted: vec![false; source.len()],
        image_urls: HashSet::new(),
        commands: HashSet::new(),
        lists: Vec::new(),
        false_links: Vec::new(),
        previous_end: 0,
        tags_left: tags::MAX_KEPT,
        in_note: false,
        in_code: false,
        in_table: false,
    };
    for (event, range) in TextMergeWithOffset::new(parser.into_offset_iter()) {
        converter.convert(event, range);
        if converter.text.len() + converter.notes.len() > MAX_TAGS {
            return Err(format!(
                "the Markdown exceeds {MAX_TAGS} tags and pieces of text"
            ));
        }
    }
    for definition in definitions {
        // Markdown also takes a line like `[Note]: important` for a definition.
        let target = &*definition.dest;
        if target.contains(['/', '#', '@']) || converter.image_urls.contains(target) {
            converter.accounted[definition.span].fill(true);
        }
    }
    converter.report_dropped_lines();
    let mut html = String::new();
    let events = converter.text.into_iter().chain(converter.notes);
    pulldown_cmark::html::push_html(&mut html, events);
    Ok(html
        .replace("{{nextsample}}", r#"<div class="samplehere"></div>"#)
        .replace("{{remainingsamples}}", r#"<div class="samplesrest"></div>"#))
}

/// Turns the parser's events into those that are shown.
struct Converter<'a, 'd, 'j> {
    /// The source, with placeholders for its formulas.
    source: &'a str,
    language: &'a str,
    directory: &'a mut Directory<'d, 'j>,
    formulas: Vec<Formula>,
    /// Whether each formula has been shown. Entities can repeat a placeholder.
    placed: Vec<bool>,
    text: Vec<Event<'a>>,
    /// The footnotes, which follow the text.
    notes: Vec<Event<'a>>,
    /// Whether each byte of the source is shown, is markup, or has been reported.
    accounted: Vec<bool>,
    image_urls: HashSet<String>,
    /// The words with a backslash that have been checked.
    commands: HashSet<String>,
    /// The numbering of each open list.
    lists: Vec<Option<Numbering>>,
    /// For each open link, its kind if it is shown as text.
    false_links: Vec<Option<LinkType>>,
    /// Where the last content ended in the source.
    previous_end: usize,
    tags_left: usize,
    in_note: bool,
    in_code: bool,
    in_table: bool,
}

struct Numbering {
    /// The number that a browser gives to the next item.
    next: u64,
    /// The number that the author gave to the last one.
    written: Option<u64>,
}

impl<'a> Converter<'a, '_, '_> {
    fn convert(&mut self, event: Event<'a>, range: Range<usize>) {
        if !matches!(event, Event::Start(_) | Event::End(_)) {
            self.accounted[range.clone()].fill(true);
        }
        let end = match event {
            Event::Start(_) => range.start,
            _ => range.end,
        };
        match event {
            Event::Start(tag) => self.start(tag, range),
            Event::End(tag) => self.end(tag, range),
            Event::Text(code) if self.in_code => {
                self.push(Event::Text(self.as_written(&code).into()));
            }
            Event::Code(code) => self.push(Event::Code(self.as_written(&code).into())),
            Event::Text(text) => self.push_text(&text, false),
            // Backticks in a formula can make a comment look like code, which is not stripped.
            Event::InlineHtml(html) if html.starts_with("<!--") => {}
            Event::Html(html) | Event::InlineHtml(html) => self.push_text(&html, true),
            other => self.push(other),
        }
        self.previous_end = end;
    }

    fn start(&mut self, mut tag: Tag<'a>, range: Range<usize>) {
        let written = &self.source[range.clone()];
        if let Some(delimiter) = literals::delimiter(self.source, &range, tag.to_end()) {
            return self.push(Event::Text(delimiter.into()));
        }
        match &mut tag {
            Tag::HtmlBlock => return self.push(Event::Start(Tag::Paragraph)),
            Tag::Table(_) => self.in_table = true,
            Tag::FootnoteDefinition(_) => {
                self.in_note = true;
                let label = written.find("]:").unwrap_or(0);
                self.accounted[range.start..range.start + label].fill(true);
            }
            Tag::CodeBlock(kind) => {
                self.in_code = true;
                self.accounted[range].fill(true);
                if let CodeBlockKind::Fenced(info) = kind {
                    self.read_fence(info);
                }
            }
            Tag::List(first) => {
                let numbering = first.map(|next| Numbering {
                    next,
                    written: None,
                });
                self.lists.push(numbering);
            }
            Tag::Item => {
                if let Some(number) = self.irregular_number(range) {
                    return self.push(Event::Html(format!("<li value=\"{number}\">").into()));
                }
            }
            Tag::Image { dest_url, .. } => {
                self.accounted[range].fill(true);
                self.image_urls.insert(dest_url.to_string());
                let url = self.as_written(dest_url);
                *dest_url = tags::image_name(&url, self.directory).into();
            }
            Tag::Link {
                link_type,
                dest_url,
                ..
            } => {
                self.accounted[range].fill(true);
                let is_false = literals::is_false_link(*link_type, dest_url);
                self.false_links.push(is_false.then_some(*link_type));
                if is_false {
                    return self.push(Event::Text(written[..1].into()));
                }
                *dest_url = self.as_written(dest_url).into();
            }
            _ => {}
        }
        self.push(Event::Start(tag));
    }

    fn end(&mut self, tag: TagEnd, range: Range<usize>) {
        if let Some(delimiter) = literals::delimiter(self.source, &range, tag) {
            return self.push(Event::Text(delimiter.into()));
        }
        // What follows the last content, such as the target of a link.
        let tail = self.previous_end.min(range.end)..range.end;
        let rest = &self.source[tail.clone()];
        match tag {
            TagEnd::HtmlBlock => return self.push(Event::End(TagEnd::Paragraph)),
            TagEnd::Table => self.in_table = false,
            TagEnd::CodeBlock => self.in_code = false,
            TagEnd::List(_) => drop(self.lists.pop()),
            TagEnd::Link => match self.false_links.pop().flatten() {
                Some(LinkType::Autolink) => return self.push(Event::Text(">".into())),
                Some(_) => return self.push_text(&rest[rest.find("](").unwrap_or(0)..], false),
                None => {}
            },
            TagEnd::TableRow if rest.contains(|it: char| it != '|' && !it.is_whitespace()) => {
                self.accounted[tail].fill(true);
                let row = self.as_written(&self.source[range]);
                let what = "this row has more cells than the table's heading, and loses the last";
                self.directory.record_missing(&format!("{what}: {row}"));
            }
            _ => {}
        }
        self.push(Event::End(tag));
        self.in_note &= tag != TagEnd::FootnoteDefinition;
    }

    fn push(&mut self, event: Event<'a>) {
        match self.in_note {
            true => self.notes.push(event),
            false => self.text.push(event),
        }
    }

    /// Adds text or HTML with the formulas in it.
    fn push_text(&mut self, text: &str, is_html: bool) {
        let text = text.replace(BAR, "|");
        for (index, piece) in text.split(FORMULA_START).enumerate() {
            let mut plain = piece;
            if let Some((number, rest)) = piece.split_once(FORMULA_END).filter(|_| index > 0) {
                self.push_formula(number);
                plain = rest;
            }
            self.report_tex(plain);
            let event = match is_html {
                true => {
                    let html = tags::filter(plain, &mut self.tags_left, self.directory);
                    Event::InlineHtml(html.into())
                }
                false => Event::Text(plain.to_owned().into()),
            };
            self.push(event);
        }
    }

    fn push_formula(&mut self, number: &str) {
        let index = number.parse::<usize>().ok();
        let Some(index) = index.filter(|index| self.placed.get(*index) == Some(&false)) else {
            return;
        };
        self.placed[index] = true;
        let formula = &self.formulas[index];
        // Other renderers need the bars in a table to be escaped.
        let tex = match self.in_table {
            true => formula.tex.replace(r"\|", "|"),
            false => formula.tex.clone(),
        };
        self.push(match formula.is_display {
            true => Event::DisplayMath(tex.into()),
            false => Event::InlineMath(tex.into()),
        });
    }

    /// Replaces the placeholders in `text` by what the author wrote.
    fn as_written(&self, text: &str) -> String {
        let placeholders = pattern!("\u{fdd0}([0-9]+)\u{fdd1}");
        let restored = placeholders.replace_all(text, |found: &Captures<'_>| {
            let index = found[1].parse::<usize>().ok();
            let formula = index.and_then(|index| self.formulas.get(index));
            formula.map_or("", |formula| formula.written.as_str())
        });
        restored.replace(BAR, "|")
    }

    /// Reads the words after an opening fence. Hydro shows samples in code blocks of the kinds
    /// `input1` and `output1`.
    fn read_fence(&mut self, info: &str) {
        if let Some(parts) = pattern!(r"^(in|out)put(\d{1,3})$").captures(info) {
            let word = words::of(self.language)[usize::from(&parts[1] == "out")];
            let caption = format!("<p><strong>{word} {}</strong></p>", &parts[2]);
            self.push(Event::Html(caption.into()));
        } else if info.starts_with(|it: char| !it.is_ascii_alphabetic() && it != '{') {
            let what = "is not shown; begin the code on the line after the fence";
            self.directory
                .record_missing(&format!("\"{info:.60}\" {what}"));
        }
    }

    /// Returns the number of the list item at `range` if a browser would show another one. A list
    /// that repeats one number asks for counting.
    fn irregular_number(&mut self, range: Range<usize>) -> Option<u64> {
        let numbering = self.lists.last_mut()?.as_mut()?;
        let marker = pattern!(r"^[\s>]*(\d+)").captures(&self.source[range.clone()])?;
        self.accounted[range.start..range.start + marker[0].len()].fill(true);
        let written: u64 = marker[1].parse().ok()?;
        let is_regular = written == numbering.next || numbering.written == Some(written);
        numbering.next = if is_regular { numbering.next } else { written } + 1;
        numbering.written = Some(written);
        (!is_regular).then_some(written)
    }

    /// Reports the TeX commands in a text outside of formulas. Paths and escapes such as `\n` have
    /// backslashes too.
    fn report_tex(&mut self, text: &str) {
        if !text.contains('\\') {
            return;
        }
        for found in pattern!(r"(\\[a-zA-Z]{2,})(\{?)").captures_iter(text) {
            let name = &found[1];
            let has_argument = !found[2].is_empty();
            let stands_alone = name == text && name.len() > 4;
            let is_new = self.commands.insert(name.to_owned());
            if has_argument || stands_alone || is_new && formulas::is_command(name) {
                let what = "is TeX, and is shown as it is written; put formulas between $ signs";
                self.directory.record_missing(&format!("{name:.40} {what}"));
            }
        }
    }

    fn report_dropped_lines(&mut self) {
        let mut start = 0;
        for line in self.source.split_inclusive('\n') {
            let is_dropped = |(at, letter): (usize, char)| {
                letter.is_alphanumeric() && !self.accounted[start + at]
            };
            if line.char_indices().any(is_dropped) {
                let line = self.as_written(line);
                let what = "Markdown takes this line for a link definition, and does not show it";
                self.directory.record_missing(&format!("{what}: {line}"));
            }
            start += line.len();
        }
    }
}
