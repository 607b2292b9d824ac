//! Post-processes a converter's HTML. It sanitises the HTML, converts formulas, resolves images,
//! starts headings at `<h2>` and replaces inline styles with classes.

use std::collections::{BTreeMap, BTreeSet};

use quick_xml::escape::{resolve_xml_entity, unescape_with};
use regex_lite::Captures;

use crate::directory::Directory;
use crate::formulas;
use crate::patterns::pattern;

/// The allowed classes. Others could imitate the styles of the surrounding web UI.
const CLASSES: [&str; 12] = [
    "math",
    "inline",
    "display",
    "math-inline",
    "math-display",
    "center",
    "smallcaps",
    "samplehere",
    "samplesrest",
    "plainfigure",
    "sidefigure",
    "figurecaption",
];
/// The prefix of every id, so that ids cannot collide with those of the web UI.
const PREFIX: &str = "statement-";

/// The maximum size of a converter's HTML.
const MAX_BYTES: usize = 2 << 20;
/// The sanitiser's work for a tag grows with the number of open elements, so both are limited.
pub(crate) const MAX_TAGS: usize = 100_000;
pub(crate) const MAX_DEPTH: usize = 200;

type Attributes = BTreeMap<String, String>;

/// Checks that a converter's HTML is cheap enough to sanitise.
pub(crate) fn check_size(html: &str) -> Result<(), String> {
    let mut tags = 0;
    let mut depth = 0_usize;
    let mut deepest = 0;
    for tag in html.split('<').skip(1) {
        let is_void = tag.split('>').next().is_some_and(|it| it.ends_with('/'));
        depth = match tag.starts_with('/') {
            true => depth.saturating_sub(1),
            false => depth + usize::from(!is_void),
        };
        (tags, deepest) = (tags + 1, deepest.max(depth));
    }
    if html.len() > MAX_BYTES || tags > MAX_TAGS || deepest > MAX_DEPTH {
        let mib = MAX_BYTES >> 20;
        return Err(format!(
            "the HTML exceeds {mib} MiB, {MAX_TAGS} tags or {MAX_DEPTH} levels of nesting"
        ));
    }
    Ok(())
}

pub(crate) fn finish(html: &str, directory: &mut Directory<'_, '_>) -> String {
    // pandoc uses `<embed>` for PDF images.
    let html = formulas::convert(&clean(&html.replace("<embed ", "<img ")), directory);
    let levels: BTreeSet<&str> = pattern!("<h[1-6]")
        .find_iter(&html)
        .map(|it| &it.as_str()[1..])
        .collect();
    let mut divisions = Vec::new();
    // In sanitised HTML, `<` only starts tags, and every attribute value is in double quotes.
    let tags = pattern!(r#"<(/?)(\w+)((?:\s+[\w-]+="[^"]*")*)\s*(/?)>"#);
    let rewritten = tags.replace_all(&html, |tag: &Captures<'_>| {
        let pairs = pattern!(r#"([\w-]+)="([^"]*)""#).captures_iter(&tag[3]);
        let mut attributes: Attributes = pairs
            .map(|it| (it[1].to_owned(), it[2].to_owned()))
            .collect();
        let name = match &tag[2] {
            "div" if tag[1].is_empty() => {
                divisions.push(element_of(attributes.get("class")));
                element_of(attributes.get("class")).to_owned()
            }
            "div" => divisions.pop().unwrap_or("div").to_owned(),
            "img" if picture(&mut attributes, directory).is_none() => return String::new(),
            name => levels
                .iter()
                .position(|it| *it == name)
                .map_or(name.to_owned(), |at| format!("h{}", (at + 2).min(6))),
        };
        restyle(&name, &mut attributes);
        let attributes: String = attributes
            .iter()
            .map(|(key, value)| format!(" {key}=\"{value}\""))
            .collect();
        format!("<{}{name}{attributes}{}>", &tag[1], &tag[4])
    });
    let rewritten = pattern!(r"<th(?: [^>]*)?></th>").replace_all(&rewritten, "<td></td>");
    pattern!(r"<p>\s*</p>\n?")
        .replace_all(&rewritten, "")
        .into_owned()
}

fn clean(html: &str) -> String {
    let mut cleaner = ammonia::Builder::default();
    cleaner
        .url_schemes(["http", "https", "mailto"].into())
        .add_generic_attributes(["id", "style"])
        .id_prefix(Some(PREFIX));
    cleaner
        .add_allowed_classes("div", CLASSES)
        .add_allowed_classes("span", CLASSES)
        .add_tag_attributes("ol", ["type"])
        .add_tag_attributes("li", ["value"]);
    cleaner.attribute_filter(|_, name, value| match (name, value.strip_prefix('#')) {
        ("href", Some(id)) => Some(format!("#{PREFIX}{id}").into()),
        ("href", None) => url::Url::parse(value).is_ok().then_some(value.into()),
        _ => Some(value.into()),
    });
    cleaner.clean(html).to_string()
}

fn element_of(class: Option<&String>) -> &'static str {
    match class.map(String::as_str) {
        Some("plainfigure" | "sidefigure") => "figure",
        Some("figurecaption") => "figcaption",
        _ => "div",
    }
}

fn picture(attributes: &mut Attributes, directory: &mut Directory<'_, '_>) -> Option<()> {
    let source = attributes.entry("src".to_owned()).or_default();
    *source = directory.picture(&unescape(source))?;
    attributes
        .entry("alt".to_owned())
        .or_insert_with(|| "image".to_owned());
    Some(())
}

/// Converts the relevant parts of a `style` into attributes and classes that a strict
/// Content-Security-Policy allows.
fn restyle(element: &str, attributes: &mut Attributes) {
    let style = attributes.remove("style").unwrap_or_default();
    let mut classes = Vec::from_iter(attributes.remove("class").filter(|all| !all.is_empty()));
    for (property, value) in style.split(';').filter_map(|it| it.split_once(':')) {
        match (property.trim(), value.trim()) {
            (side @ ("width" | "height"), length) if element == "img" => {
                attributes.extend(extent(length).map(|it| (side.to_owned(), it)))
            }
            ("color", colour) if element == "mrow" => {
                attributes.extend([("mathcolor".to_owned(), colour.to_owned())])
            }
            ("text-align", side @ ("left" | "right" | "center")) => {
                classes.push(format!("align-{side}"))
            }
            (side @ ("padding-left" | "padding-right"), "0") => classes.push(format!("no-{side}")),
            (side @ ("border-left" | "border-right" | "border-top" | "border-bottom"), _) => {
                classes.push(side.to_owned())
            }
            _ => {}
        }
    }
    if !classes.is_empty() {
        attributes.insert("class".to_owned(), classes.join(" "));
    }
}

/// Converts a CSS length to pixels or a percentage.
fn extent(length: &str) -> Option<String> {
    let units = [
        ("%", 1.0, "%"),
        ("cm", 37.8, ""),
        ("mm", 3.78, ""),
        ("in", 96.0, ""),
        ("pt", 1.33, ""),
        ("em", 16.0, ""),
        ("px", 1.0, ""),
    ];
    units.iter().find_map(|(unit, factor, sign)| {
        Some(format!(
            "{:.0}{sign}",
            length.strip_suffix(unit)?.parse::<f64>().ok()? * factor
        ))
    })
}

/// Reverses the sanitiser's escaping.
pub(crate) fn unescape(text: &str) -> String {
    let resolve = |entity: &str| match entity {
        "nbsp" => Some(" "),
        _ => resolve_xml_entity(entity),
    };
    unescape_with(text, resolve).map_or_else(|_| text.to_owned(), String::from)
}
