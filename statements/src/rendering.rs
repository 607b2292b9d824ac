//! Renders each statement of a package in the best available form: HTML, otherwise its PDF,
//! otherwise its source.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::time::Duration;

use judging::packages::{ProblemPackage, constants, list_package_entries};

use crate::converters::{ConvertFn, Jobs};
use crate::directory::{self, Directory, LinkedFile};
use crate::downloads::Downloads;
use crate::samples::{Sample, Samples};
use crate::{budget, comments, formulas, html, markdown, tex, web_page};

/// The maximum number of languages that are rendered.
const MAX_LANGUAGES: usize = 32;
/// The CPU time for all statements of a package, without the converters. A real one takes
/// milliseconds.
const MAX_CPU: Duration = Duration::from_secs(10);

/// The statements, samples and files that contestants see.
#[derive(Debug, Default)]
pub struct Statements {
    /// The statements by language code.
    pub by_language: BTreeMap<String, RenderedContent>,
    /// The images and PDFs by the last segment of their URL.
    pub linked: BTreeMap<String, LinkedFile>,
    /// The samples in judging order.
    pub samples: Vec<Sample>,
    /// The attachments and sample files.
    pub downloads: Downloads,
    /// False if a converter could not be run, so that a later attempt may give more.
    pub is_final: bool,
    /// The number of languages beyond [`MAX_LANGUAGES`].
    left_out: usize,
}

/// A statement in one language.
#[derive(Clone, Debug, Default)]
pub struct RenderedContent {
    /// The HTML, without a title.
    pub html: Option<String>,
    /// The URL of the PDF.
    pub pdf: Option<String>,
    /// The source without comments, if there is neither HTML nor a PDF.
    pub text: Option<String>,
    /// Descriptions of the content that could not be converted.
    pub missing: Vec<String>,
    /// Whether some of that content is waiting for a converter.
    pub is_pending: bool,
}

impl Statements {
    /// Renders the statements of a package. Linked files will be served below `url`. `convert`
    /// supplies the results of the converters. This call blocks.
    ///
    /// # Errors
    /// Fails if the rendering thread cannot be started or panics.
    pub fn render<'a>(
        package: &ProblemPackage,
        url: &str,
        convert: &'a mut ConvertFn<'a>,
    ) -> io::Result<Self> {
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new()
                .stack_size(formulas::STACK)
                .spawn_scoped(scope, move || {
                    Self::collect(package, url, Jobs::new(convert))
                })?;
            thread
                .join()
                .map_err(|_| io::Error::other("converting a statement panicked"))
        })
    }

    /// Returns warnings for the jury about content that contestants do not get.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        let missing = self.by_language.iter().flat_map(|(language, one)| {
            one.missing
                .iter()
                .map(move |what| format!("statement ({language}): {what}"))
        });
        let languages = (self.left_out > 0)
            .then(|| format!("statements in more than {MAX_LANGUAGES} languages are not shown"));
        missing
            .chain(languages)
            .chain(self.downloads.warnings.iter().cloned())
    }

    /// Returns about how much memory this value can take.
    pub fn memory_bytes(&self) -> usize {
        let statements = self
            .by_language
            .values()
            .flat_map(|it| [&it.html, &it.text]);
        let samples = self.samples.iter();
        let samples = samples.flat_map(|it| [&it.input, &it.output, &it.interaction]);
        let texts = statements.chain(samples).flatten().map(String::len);
        let images = self.linked.values().map(|it| it.content.memory_bytes());
        texts.chain(images).sum::<usize>() + self.downloads.memory_bytes()
    }

    fn collect(package: &ProblemPackage, url: &str, mut jobs: Jobs<'_>) -> Self {
        let root = package.root.canonicalize();
        let root = root.as_deref().unwrap_or(&package.root);
        let members = list_package_entries(root, &package.leniency);
        let listed = members.as_deref().unwrap_or_default();
        let samples = Samples::of(
            root,
            listed,
            package.kind.interactive || package.kind.multi_pass,
        );
        let languages = BTreeSet::from_iter(package.statements.iter().map(|it| &it.language));
        let mut all = Self {
            samples: samples.shown(),
            downloads: Downloads::of(root, listed, samples.offered()),
            left_out: languages.len().saturating_sub(MAX_LANGUAGES),
            ..Self::default()
        };
        budget::start(MAX_CPU);
        for language in languages.into_iter().take(MAX_LANGUAGES) {
            let directory = Directory {
                root,
                path: root,
                url,
                linked: &mut all.linked,
                jobs: &mut jobs,
                samples: &all.samples,
                missing: Vec::new(),
            };
            let rendered = render(package, language, directory);
            all.by_language.insert(language.clone(), rendered);
        }
        all.is_final = jobs.is_final && members.is_ok();
        all
    }
}

fn render<'a>(
    package: &'a ProblemPackage,
    language: &str,
    mut directory: Directory<'a, '_>,
) -> RenderedContent {
    let file = |extension: &'static str| {
        let own = package
            .statements
            .iter()
            .filter(|it| it.language == language);
        let mut paths = own.map(|it| it.path.as_path());
        let path = paths.find(|it| it.extension().is_some_and(|it| it == extension));
        Some((extension, path?))
    };
    let pending = directory.jobs.pending;
    let pdf = file("pdf").filter(|_| !budget::is_spent());
    let pdf = pdf.and_then(|(_, path)| directory.pdf(path));
    let mut html = None::<String>;
    let mut text = None;
    if let Some((format, path)) = ["md", "tex", "html"].into_iter().find_map(file) {
        directory.path = Path::parent(path).unwrap_or(directory.root);
        let source = directory.text(path).map_err(|error| error.to_string());
        let made = source.as_ref().map_err(String::clone);
        match made.and_then(|it| to_html(package, language, format, it, &mut directory)) {
            Ok(made) => html = Some(made),
            Err(why) => directory.record_missing(&why),
        }
        let has_title = source.as_ref().is_ok_and(|it| it.contains(r"\problemname"));
        if html.as_ref().is_some_and(|it| it.trim().is_empty()) && !has_title {
            directory.record_missing("it has no text");
        }
        let source = source.ok().filter(|_| html.is_none() && pdf.is_none());
        text = source.map(|it| comments::public_source(directory.root, path, &it));
    }
    RenderedContent {
        html,
        pdf,
        text,
        is_pending: directory.jobs.pending > pending,
        missing: directory.missing,
    }
}

fn to_html(
    package: &ProblemPackage,
    language: &str,
    format: &str,
    source: &str,
    directory: &mut Directory<'_, '_>,
) -> Result<String, String> {
    let within_budget = || match budget::is_spent() {
        true => Err("the package's statements take too much time or memory to convert".to_owned()),
        false => Ok(()),
    };
    within_budget()?;
    let html = if format == "md" {
        let source = directory.uncommented(comments::of_markdown(source));
        let source = constants::substitute(source.as_bytes(), &package.constants);
        directory::check_expanded(&source)?;
        markdown::to_html(&String::from_utf8_lossy(&source), language, directory)?
    } else if format == "html" {
        let names = package.names.values().chain([&package.name]);
        let titles = Vec::from_iter(names.map(String::as_str));
        web_page::to_html(source, &titles, directory)?
    } else {
        tex::to_html(source, language, &package.constants, directory)?
    };
    html::check_size(&html)?;
    let html = html::finish(&html, directory);
    within_budget().map(|()| html)
}
