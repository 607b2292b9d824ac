//! Parses a small XML document into a tree.
//!
//! **Invariant**: a document type is refused, so no entity is expanded and nothing else is read.

use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};

/// The maximum nesting of elements.
const MAX_DEPTH: usize = 32;
/// The maximum number of elements.
const MAX_ELEMENTS: usize = 50_000;
/// The maximum number of attributes of an element.
const MAX_ATTRIBUTES: usize = 32;

/// An element with everything in it.
#[derive(Debug, Default)]
pub(super) struct Element {
    pub(super) name: String,
    attributes: Vec<(String, String)>,
    pub(super) children: Vec<Self>,
    pub(super) text: String,
}

impl Element {
    /// Returns an attribute, unless it is missing or empty.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        let (_, value) = self.attributes.iter().find(|(key, _)| key == name)?;
        Some(value.as_str()).filter(|value| !value.is_empty())
    }

    /// Returns the elements at a path of child names, such as `tests/test`.
    pub(super) fn all(&self, path: &str) -> Vec<&Self> {
        path.split('/').fold(vec![self], |parents, name| {
            let children = parents.into_iter().flat_map(|parent| &parent.children);
            children.filter(|child| child.name == name).collect()
        })
    }

    /// Returns the first element at a path.
    pub(super) fn first(&self, path: &str) -> Option<&Self> {
        self.all(path).first().copied()
    }
}

/// Returns the root element, or a message with the line of the fault.
pub(super) fn parse(text: &str) -> Result<Element, String> {
    let mut reader = Reader::from_str(text);
    reader.config_mut().expand_empty_elements = true;
    document(&mut reader).map_err(|reason| {
        let before = text.bytes().take(reader.buffer_position() as usize);
        let line = 1 + before.filter(|byte| *byte == b'\n').count();
        format!("invalid XML in line {line}: {reason}")
    })
}

fn document(reader: &mut Reader<&[u8]>) -> Result<Element, String> {
    let mut current = Element::default();
    let mut parents = Vec::new();
    let mut count = 0;
    loop {
        match reader.read_event().map_err(|error| error.to_string())? {
            Event::Start(_) if parents.len() == MAX_DEPTH => {
                return Err(format!("more than {MAX_DEPTH} levels of elements"));
            }
            Event::Start(_) if count == MAX_ELEMENTS => {
                return Err(format!("more than {MAX_ELEMENTS} elements"));
            }
            Event::Start(tag) => {
                count += 1;
                parents.push(std::mem::replace(&mut current, element(&tag)?));
            }
            Event::End(_) => {
                let parent = parents.pop().ok_or("an end tag has no start tag")?;
                let child = std::mem::replace(&mut current, parent);
                current.children.push(child);
            }
            Event::Text(part) => current.text.push_str(&part),
            Event::CData(part) => current.text.push_str(&part),
            Event::GeneralRef(name) => {
                let reference = format!("&{};", &*name);
                let unknown = |_| format!("the entity {reference} is not defined");
                current
                    .text
                    .push_str(&unescape(&reference).map_err(unknown)?);
            }
            Event::DocType(_) => {
                return Err("a DOCTYPE and its entities are not allowed; remove them".to_owned());
            }
            Event::Eof if !parents.is_empty() => {
                return Err(format!("<{}> is not closed", current.name));
            }
            Event::Eof => {
                let root = current
                    .children
                    .pop()
                    .filter(|_| current.children.is_empty());
                return root.ok_or_else(|| "there must be one root element".to_owned());
            }
            _ => {}
        }
    }
}

fn element(tag: &BytesStart<'_>) -> Result<Element, String> {
    let mut attributes = Vec::new();
    for attribute in tag.attributes() {
        if attributes.len() == MAX_ATTRIBUTES {
            return Err(format!("more than {MAX_ATTRIBUTES} attributes"));
        }
        let attribute = attribute.map_err(|error| error.to_string())?;
        let value = attribute.normalized_value(XmlVersion::Implicit1_0);
        let value = value.map_err(|error| error.to_string())?;
        attributes.push((attribute.key.0.to_owned(), value.into_owned()));
    }
    Ok(Element {
        name: tag.name().0.to_owned(),
        attributes,
        ..Element::default()
    })
}
