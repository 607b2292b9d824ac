//! Renders each statement of a package in the best available form: HTML, otherwise its PDF,
//! otherwise its source.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;

use judging::packages::{ProblemPackage, constants};

use crate::directory::{self, Attachment, Directory};
use crate::patterns::pattern;
use crate::samples::{self, Sample};
use crate::{formulas, html, markdown, tex};

/// The statements, attachments and samples that contestants see.
#[derive(Debug, Default)]
pub struct Statements {
    /// The statements by language code.
    pub by_language: BTreeMap<String, Rendered>,
    /// The attachments by the last segment of their URL.
    pub attachments: BTreeMap<String, Attachment>,
    /// The samples in judging order.
    pub samples: Vec<Sample>,
}

/// A statement in one language.
#[derive(Clone, Debug, Default)]
pub struct Rendered {
    /// The HTML, without a title.
    pub html: Option<String>,
    /// The URL of the PDF.
    pub pdf: Option<String>,
    /// The source without comments, if there is neither HTML nor a PDF.
    pub text: Option<String>,
    /// Descriptions of the content that could not be converted.
    pub missing: Vec<String>,
}

impl Statements {
    /// Converts the statements of a package. Attachments will be served below `url`. This call
    /// blocks.
    ///
    /// # Errors
    /// Fails if the conversion thread cannot be started or panics.
    pub fn of(package: &ProblemPackage, url: &str) -> io::Result<Self> {
        let work = || {
            let mut all = Self {
                samples: samples::of(package),
                ..Self::default()
            };
            for language in BTreeSet::from_iter(package.statements.iter().map(|it| &it.language)) {
                let rendered = all.render(package, language, url);
                all.by_language.insert(language.clone(), rendered);
            }
            all
        };
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new()
                .stack_size(formulas::STACK)
                .spawn_scoped(scope, work)?;
            thread
                .join()
                .map_err(|_| io::Error::other("converting a statement panicked"))
        })
    }

    /// Returns warnings for the jury about content that is missing from any statement.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        self.by_language.iter().flat_map(|(language, one)| {
            one.missing
                .iter()
                .map(move |what| format!("statement ({language}): {what}"))
        })
    }

    fn render(&mut self, package: &ProblemPackage, language: &str, url: &str) -> Rendered {
        let file = |extension: &str| {
            let mut paths = package
                .statements
                .iter()
                .filter(|it| it.language == language)
                .map(|it| it.path.as_path());
            paths.find(|it| it.extension().is_some_and(|it| it == extension))
        };
        let source = file("md").or_else(|| file("tex"));
        let path = source.and_then(Path::parent).unwrap_or(&package.root);
        let mut directory = Directory {
            path,
            url,
            attachments: &mut self.attachments,
            missing: Vec::new(),
        };
        let pdf = file("pdf").and_then(|path| directory.pdf(path));
        let text = source.and_then(|path| {
            directory::text(path)
                .map_err(|error| directory.record_missing(&error.to_string()))
                .ok()
        });
        let html = text.as_ref().and_then(|text| match file("md") {
            Some(_) => Some(markdown::to_html(&String::from_utf8_lossy(
                &constants::substitute(text.as_bytes(), &package.constants),
            ))),
            None => tex::to_html(text, language, &package.constants, &mut directory)
                .map_err(|error| directory.record_missing(&format!("pandoc {error}")))
                .ok(),
        });
        let text = text.filter(|_| html.is_none() && pdf.is_none());
        Rendered {
            text: text.map(|text| pattern!(r"(\\.)|%.*").replace_all(&text, "$1").into_owned()),
            html: html.map(|html| html::finish(&html, &mut directory)),
            pdf,
            missing: directory.missing,
        }
    }
}
