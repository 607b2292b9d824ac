//! Prepares a statement in HTML for [`crate::html::finish`], which sanitises it. Such a statement
//! is often a whole web page, with scripts, buttons and formulas for MathJax.
//!
//! **Invariants**: The tags of the result are balanced and their depth is limited, so the
//! sanitiser's work is too. What a browser shows is kept or reported, except for styles, controls,
//! and the title and the samples that the page shows anyway.

mod formulas;
#[cfg(test)]
mod tests;
mod tokens;

use std::collections::HashSet;

use html5ever::LocalName;
use html5ever::tokenizer::Tag;
use quick_xml::escape::escape;
use regex_lite::Captures;

use self::formulas::Notation;
use self::tokens::Piece;
use crate::directory::Directory;
use crate::examples::shows;
use crate::html::MAX_DEPTH;
use crate::patterns::pattern;

const VOID: &str = "area base br col embed hr img input link meta param source track wbr";
/// The elements whose content is no part of the statement.
const INVISIBLE: &str = "button noscript script select style template textarea title";
/// The classes of the controls in Google's archive.
const CONTROLS: &str = "material-icons sample-header-copy-button sample-header-download-button";
/// The elements whose content is lost.
const UNSUPPORTED: &str = "audio canvas embed iframe math object svg video";
/// The elements that end the previous one of their group, whose end tag is optional.
const SIBLINGS: [&str; 5] = ["p", "li", "dt dd", "td th", "tr"];
/// The elements outside of which no such sibling is.
const CONTAINERS: &str = "blockquote div dl ol table ul";
/// The classes that Google's archive and Polygon give to samples.
const SAMPLES: &str = "sampleio-wrapper sample-test";
const ATTRIBUTES: &str = "align alt class colspan height href id rowspan src start style type \
    value width";

/// Converts a source, or returns which limit it exceeds. `titles` are the names of the problem.
pub(crate) fn to_html(
    source: &str,
    titles: &[&str],
    directory: &mut Directory<'_, '_>,
) -> Result<String, String> {
    let source = with_drawings_as_images(source, directory);
    let mut page = Page {
        notation: Notation::of(&source),
        allowed: ammonia::Builder::default().clone_tags(),
        titles,
        directory,
        open: Vec::new(),
        blocks: Vec::new(),
        html: String::new(),
    };
    for piece in tokens::of(&source) {
        match piece {
            Piece::Start(tag) => page.start(&tag)?,
            Piece::End(name) => page.end(&name),
            Piece::Text(text) => page.text(&text),
        }
    }
    page.close_from(0);
    Ok(page.html)
}

/// A page that is being converted.
struct Page<'a, 'd, 'j> {
    notation: Notation,
    /// The elements that the sanitiser keeps.
    allowed: HashSet<&'static str>,
    titles: &'a [&'a str],
    directory: &'a mut Directory<'d, 'j>,
    open: Vec<OpenElement>,
    /// The text of each `<pre>` so far.
    blocks: Vec<String>,
    html: String,
}

struct OpenElement {
    name: LocalName,
    /// Whether it or an element around it is left out with its content.
    is_hidden: bool,
    is_samples: bool,
    /// The lengths of [`Page::html`] and [`Page::blocks`] before it.
    html_start: usize,
    first_block: usize,
}

impl Page<'_, '_, '_> {
    fn start(&mut self, tag: &Tag) -> Result<(), String> {
        let name = &*tag.name;
        self.close_sibling_of(name);
        if self.open.len() >= MAX_DEPTH {
            return Err(format!("the HTML exceeds {MAX_DEPTH} levels of nesting"));
        }
        let is_invisible = self.is_hidden() || is_invisible(tag);
        let is_unsupported = has(UNSUPPORTED, name);
        if is_unsupported && !is_invisible {
            let what = format!("the element <{name}> is not shown; use an image or a formula");
            self.directory.record_missing(&what);
        }
        let element = OpenElement {
            name: tag.name.clone(),
            is_hidden: is_invisible || is_unsupported,
            is_samples: has_class(tag, SAMPLES),
            html_start: self.html.len(),
            first_block: self.blocks.len(),
        };
        // Only SVG and MathML have empty elements of any name.
        let is_void = has(VOID, name) || tag.self_closing && is_unsupported;
        if !element.is_hidden && self.allowed.contains(name) {
            let attributes = self.attributes(tag);
            let slash = if is_void { " /" } else { "" };
            self.html += &format!("<{name}{attributes}{slash}>");
            self.blocks.extend((name == "pre").then(String::new));
        }
        let is_empty = is_void || tag.self_closing && element.is_hidden;
        self.open.extend((!is_empty).then_some(element));
        Ok(())
    }

    fn end(&mut self, name: &str) {
        if let Some(depth) = self.open.iter().rposition(|open| &*open.name == name) {
            self.close_from(depth);
        }
    }

    fn text(&mut self, text: &str) {
        if self.is_hidden() {
            return;
        }
        let is_in = |names| self.open.iter().any(|open| has(names, &open.name));
        let is_code = is_in("code kbd samp tt");
        if is_in("pre") {
            self.blocks
                .last_mut()
                .into_iter()
                .for_each(|block| block.push_str(text));
            self.html += &escape(text);
        } else {
            self.html += &self.notation.mark_formulas(text, is_code);
        }
    }

    fn is_hidden(&self) -> bool {
        self.open.last().is_some_and(|open| open.is_hidden)
    }

    fn attributes(&mut self, tag: &Tag) -> String {
        let mut kept = String::new();
        for attribute in &tag.attrs {
            let name = &*attribute.name.local;
            let value = &*attribute.value;
            if name == "href" && self.directory.find(value).is_some() {
                let what = format!("the link to {value:.100} is lost; move it to attachments/");
                self.directory.record_missing(&what);
            }
            let value = match value.strip_prefix("data:").filter(|_| name == "src") {
                Some(data) => self.directory.embed(&data.replace(char::is_whitespace, "")),
                None => value.to_owned(),
            };
            if has(ATTRIBUTES, name) {
                kept += &format!(" {name}=\"{}\"", escape(value));
            }
        }
        kept
    }

    fn close_sibling_of(&mut self, name: &str) {
        let Some(siblings) = SIBLINGS.iter().find(|group| has(group, name)) else {
            return;
        };
        let ends_search =
            |open: &OpenElement| has(siblings, &open.name) || has(CONTAINERS, &open.name);
        if let Some(depth) = self.open.iter().rposition(ends_search)
            && has(siblings, &self.open[depth].name)
        {
            self.close_from(depth);
        }
    }

    /// Closes the element at this depth, and all within it.
    fn close_from(&mut self, depth: usize) {
        for element in self.open.split_off(depth).into_iter().rev() {
            if element.is_hidden || !self.allowed.contains(&*element.name) {
                continue;
            }
            match self.replacement_of(&element) {
                Some(replacement) => self.html.replace_range(element.html_start.., &replacement),
                None => self.html += &format!("</{}>", element.name),
            }
        }
    }

    /// Returns what replaces a complete element that the web UI shows itself.
    fn replacement_of(&self, element: &OpenElement) -> Option<String> {
        if &*element.name == "h1" {
            let (_, content) = self.html[element.html_start..].split_once('>')?;
            let is_title = self
                .titles
                .iter()
                .any(|title| escape(*title) == content.trim());
            return is_title.then(String::new);
        }
        let (pairs, rest) = self.blocks[element.first_block..].as_chunks();
        let is_shown = |[input, output]: &[String; 2]| {
            let mut samples = self.directory.samples.iter();
            samples.any(|sample| shows(sample, input, output))
        };
        let has_only_pairs = element.is_samples && !pairs.is_empty() && rest.is_empty();
        (has_only_pairs && pairs.iter().all(is_shown))
            .then(|| r#"<div class="samplehere"></div>"#.repeat(pairs.len()))
    }
}

/// Replaces each `<svg>` that is valid as a file by an image, in which browsers run no scripts.
fn with_drawings_as_images(source: &str, directory: &mut Directory<'_, '_>) -> String {
    let replace = |found: &Captures<'_>| match found.name("svg") {
        Some(svg) if is_svg_file(svg.as_str()) => match directory.embed_svg(svg.as_str()) {
            Some(name) => format!("<img src=\"{name}\">"),
            None => svg.as_str().to_owned(),
        },
        _ => found[0].to_owned(),
    };
    let drawings = pattern!(r"(?s)<!--.*?(?:-->|$)|(?<svg><svg\b.*?</svg>)");
    drawings.replace_all(source, replace).into_owned()
}

fn is_svg_file(svg: &str) -> bool {
    use quick_xml::events::Event;
    use quick_xml::name::ResolveResult;

    let mut reader = quick_xml::NsReader::from_str(svg);
    let mut depth = 0_usize;
    loop {
        match reader.read_resolved_event() {
            Ok((ResolveResult::Bound(_), Event::Start(_))) => depth += 1,
            Ok((_, Event::End(_))) => depth = depth.saturating_sub(1),
            Ok((_, Event::Eof)) => return depth == 0,
            Ok((ResolveResult::Unknown(_), _) | (_, Event::Start(_))) | Err(_) => return false,
            Ok(_) => {}
        }
    }
}

fn is_invisible(tag: &Tag) -> bool {
    let style = attribute(tag, "style").unwrap_or_default();
    has(INVISIBLE, &tag.name)
        || has_class(tag, CONTROLS)
        || attribute(tag, "hidden").is_some()
        || pattern!(r"(?i)display\s*:\s*none").is_match(style)
}

fn has_class(tag: &Tag, wanted: &str) -> bool {
    let classes = attribute(tag, "class").unwrap_or_default();
    classes.split_whitespace().any(|class| has(wanted, class))
}

fn attribute<'t>(tag: &'t Tag, name: &str) -> Option<&'t str> {
    let found = tag.attrs.iter().find(|one| &*one.name.local == name)?;
    Some(&found.value)
}

fn has(words: &str, word: &str) -> bool {
    words.split(' ').any(|known| known == word)
}
