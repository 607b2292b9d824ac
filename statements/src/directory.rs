//! The directory of a statement. It provides the text files and images that the statement may use,
//! and records those that are missing.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::Command;

use judging::ids::ContentHash;

use crate::converters::convert;

/// The maximum size of a source. Real statements have about 8 kB.
pub(crate) const MOST_SOURCE: usize = 256 << 10;
const MOST_FILE: u64 = 32 << 20;
const MOST_FILES: usize = 64;
const PDF: &str = "application/pdf";
const SVG: &str = "image/svg+xml";
/// The supported extensions, in the order in which they are tried for a name without one.
const KINDS: [(&str, &str); 7] = [
    ("svg", SVG),
    ("png", "image/png"),
    ("jpg", "image/jpeg"),
    ("jpeg", "image/jpeg"),
    ("gif", "image/gif"),
    ("webp", "image/webp"),
    ("pdf", PDF),
];

/// An image or PDF that a statement links to.
#[derive(Debug)]
pub struct Attachment {
    /// Its `Content-Type`.
    pub media_type: &'static str,
    /// The content or its location.
    pub content: Content,
}

/// The bytes of an attachment.
#[derive(Debug)]
pub enum Content {
    /// A file of the package.
    File(PathBuf),
    /// An SVG image converted from a PDF in the package.
    Made(String),
}

pub(crate) struct Directory<'a> {
    pub(crate) path: &'a Path,
    /// The base URL of attachments.
    pub(crate) url: &'a str,
    pub(crate) attachments: &'a mut BTreeMap<String, Attachment>,
    pub(crate) missing: Vec<String>,
}

impl Directory<'_> {
    /// Records one short line about content that is missing from the statement.
    pub(crate) fn record_missing(&mut self, what: &str) {
        let line = Vec::from_iter(what.split_whitespace()).join(" ");
        let line = line
            .chars()
            .filter(|it| !it.is_control())
            .take(200)
            .collect();
        if self.missing.len() < 20 && !self.missing.contains(&line) {
            self.missing.push(line);
        }
    }

    pub(crate) fn find(&self, name: &str) -> Option<PathBuf> {
        let real = self.path.join(name.trim()).canonicalize().ok()?;
        (real.starts_with(self.path) && real.is_file()).then_some(real)
    }

    /// Attaches an image and returns its URL. The name may be URL-encoded.
    pub(crate) fn picture(&mut self, name: &str) -> Option<String> {
        let decoded: String = url::form_urlencoded::parse(name.as_bytes())
            .map(|it| it.0)
            .collect();
        let longer = KINDS.iter().flat_map(|(it, _)| {
            [
                format!("{name}.{it}"),
                format!("{name}.{}", it.to_uppercase()),
            ]
        });
        let found = [name.to_owned(), decoded]
            .into_iter()
            .chain(longer)
            .find_map(|name| {
                let path = self.find(&name)?;
                let extension = path.extension()?;
                Some((
                    KINDS
                        .iter()
                        .find(|it| extension.eq_ignore_ascii_case(it.0))?,
                    path,
                ))
            });
        let attached = match found {
            Some(((_, PDF), path)) => self.attach(&path, ("svg", SVG), drawn),
            Some((kind, path)) => self.attach(&path, *kind, kept),
            None => Err("is not in the statement's directory".to_owned()),
        };
        attached
            .map_err(|why| self.record_missing(&format!("the picture {name} {why}")))
            .ok()
    }

    /// Attaches the PDF version of a statement and returns its URL.
    pub(crate) fn pdf(&mut self, path: &Path) -> Option<String> {
        self.attach(path, ("pdf", PDF), kept)
            .map_err(|why| self.record_missing(&format!("the PDF {why}")))
            .ok()
    }

    /// Attaches a file under a name derived from its content, so that all gateways use the same
    /// name.
    fn attach(
        &mut self,
        path: &Path,
        (extension, media_type): (&str, &'static str),
        make: fn(&Path, &[u8]) -> Result<Content, String>,
    ) -> Result<String, String> {
        let bytes =
            beginning(path, MOST_FILE + 1).map_err(|error| format!("cannot be read: {error}"))?;
        let name = format!("{:.24}.{extension}", ContentHash::of(&bytes).to_string());
        if !self.attachments.contains_key(&name) {
            if bytes.len() as u64 > MOST_FILE || self.attachments.len() >= MOST_FILES {
                return Err(format!(
                    "exceeds the limit of {MOST_FILES} files of {} MiB each",
                    MOST_FILE >> 20
                ));
            }
            self.attachments.insert(
                name.clone(),
                Attachment {
                    media_type,
                    content: make(path, &bytes)?,
                },
            );
        }
        Ok(format!("{}/{name}", self.url))
    }
}

fn kept(path: &Path, _: &[u8]) -> Result<Content, String> {
    Ok(Content::File(path.to_owned()))
}

fn drawn(_: &Path, pdf: &[u8]) -> Result<Content, String> {
    let svg = convert(
        Command::new("pdftocairo").args(["-svg", "-f", "1", "-l", "1", "-", "-"]),
        pdf,
    );
    svg.map(Content::Made)
        .map_err(|error| format!("needs pdftocairo, which {error}"))
}

pub(crate) fn beginning(path: &Path, most: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(most).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads a source file. Text that is not UTF-8 or UTF-16 is decoded as Latin-1.
pub(crate) fn text(path: &Path) -> io::Result<String> {
    let bytes = beginning(path, MOST_SOURCE as u64 + 1)?;
    if bytes.len() > MOST_SOURCE {
        return Err(io::Error::other(format!(
            "it is longer than {} KiB",
            MOST_SOURCE >> 10
        )));
    }
    let text = judging::text::decode(&bytes).map_or_else(
        |_| bytes.iter().copied().map(char::from).collect(),
        |it| it.0,
    );
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}
