//! Reads the names, statements, examples and published materials.
//!
//! **Invariant**: an image is copied only if a statement uses it. The same directories hold the
//! tutorial and its images, which are secret.

use std::collections::BTreeSet;

use judging::packages::{LintRule, PackageError};

use super::Package;
use crate::model::{Content, NamedFile, Problem, Sample, Statement};
use crate::source::ProblemDir;
use crate::writer::names;

/// The maximum number of statement languages.
const MAX_LANGUAGES: usize = 100;
/// The maximum number of images in a statement.
const MAX_IMAGES: usize = 200;
/// The maximum number of files among which its images are searched.
const MAX_FILES: usize = 1000;
/// The parts of a statement in order, with the commands of olymp.sty that begin them.
const SECTIONS: [(&str, &str); 6] = [
    ("legend", ""),
    ("input", "\\InputFile\n\n"),
    ("output", "\\OutputFile\n\n"),
    ("interaction", "\\Interaction\n\n"),
    ("scoring", "\\Scoring\n\n"),
    ("notes", "\\Note\n\n"),
];
/// The extensions of images, in the order of preference.
const IMAGES: [&str; 7] = ["png", "jpg", "jpeg", "svg", "gif", "webp", "pdf"];
/// Polygon's names of languages with their ISO 639-1 codes.
const CODES: &str = "afrikaans:af albanian:sq arabic:ar armenian:hy azerbaijani:az belarusian:be \
    bengali:bn bosnian:bs bulgarian:bg catalan:ca chinese:zh croatian:hr czech:cs danish:da \
    dutch:nl english:en estonian:et finnish:fi french:fr georgian:ka german:de greek:el hebrew:he \
    hindi:hi hungarian:hu icelandic:is indonesian:id italian:it japanese:ja kazakh:kk korean:ko \
    kyrgyz:ky latvian:lv lithuanian:lt macedonian:mk malay:ms mongolian:mn norwegian:no \
    persian:fa polish:pl portuguese:pt romanian:ro russian:ru serbian:sr slovak:sk slovene:sl \
    slovenian:sl spanish:es swedish:sv tajik:tg thai:th turkish:tr turkmen:tk ukrainian:uk \
    uzbek:uz vietnamese:vi";

pub(super) fn read(package: &Package<'_>, problem: &mut Problem) -> Result<(), PackageError> {
    let root = &package.root;
    let source = package.source;
    let mut languages = BTreeSet::from_iter(source.dirs("statement-sections")?);
    for element in [root.all("names/name"), root.all("statements/statement")].concat() {
        let language = element.get("language").unwrap_or("english");
        languages.insert(language.to_owned());
        if let Some(name) = element.get("value") {
            problem.names.insert(code(language), name.to_owned());
        }
    }
    if languages.len() > MAX_LANGUAGES {
        return Err(package.error(format!("has more than {MAX_LANGUAGES} languages")));
    }
    let mut languages = Vec::from_iter(languages);
    languages.sort_by_key(|language| language != "english");
    for language in &languages {
        statements(package, language, problem)?;
        for dir in ["statement-sections", "statements"] {
            if problem.samples.is_empty() {
                problem.samples = examples(source, &format!("{dir}/{language}"))?;
            }
        }
    }
    if let Some(name) = root.get("short-name").filter(|_| problem.names.is_empty()) {
        problem.names.insert("en".to_owned(), name.to_owned());
    }
    attachments(package, problem)
}

/// Adds the PDF of a language, and the first of its sections, its whole TeX file and its HTML.
fn statements(
    package: &Package<'_>,
    language: &str,
    problem: &mut Problem,
) -> Result<(), PackageError> {
    let source = package.source;
    let code = code(language);
    let dir = format!("statement-sections/{language}");
    if let Some(name) = source.find(&format!("{dir}/name.tex"))?
        && !problem.names.contains_key(&code)
    {
        let name = source.text_of(&name)?.trim().to_owned();
        problem.names.insert(code.clone(), name);
    }
    let mut texts = vec![("tex", sections(source, &dir), dir)];
    for (extension, kind) in [("tex", "application/x-tex"), ("html", "text/html")] {
        if let Some(file) = declared(package, language, kind)? {
            let dir = file.path().rsplit_once('/').map_or(".", |it| it.0);
            texts.push((extension, source.text_of(&file), dir.to_owned()));
        }
    }
    texts.retain(|(_, text, _)| !text.as_ref().is_ok_and(|it| it.trim().is_empty()));
    let mut contents = Vec::new();
    if let Some((extension, text, dir)) = texts.into_iter().next() {
        // Only the text that is used must be readable.
        let text = text?;
        let mut files = source.files(&dir)?;
        files.extend(source.files(&format!("statements/{language}"))?);
        if files.len() > MAX_FILES {
            return Err(source.limit_error(&dir, "files", MAX_FILES as u64));
        }
        let text = with_images(&text, extension, &files, &mut problem.statement_files);
        contents.push((extension, Content::from_bytes(text)));
    }
    contents.extend(declared(package, language, "application/pdf")?.map(|it| ("pdf", it)));
    for (extension, content) in contents {
        let language = code.clone();
        problem.statements.push(Statement {
            language,
            extension,
            content,
        });
    }
    Ok(())
}

fn sections(source: &ProblemDir, dir: &str) -> Result<String, PackageError> {
    let mut whole = String::new();
    for (name, heading) in SECTIONS {
        let file = source.find(&format!("{dir}/{name}.tex"))?;
        let text = source.text_of(&file.unwrap_or_else(Content::empty))?;
        if !text.trim().is_empty() {
            whole += &format!("{heading}{}\n\n", text.trim());
        }
    }
    Ok(whole)
}

/// Returns the statement of a media type, if the descriptor lists it and the package contains it.
fn declared(
    package: &Package<'_>,
    language: &str,
    kind: &str,
) -> Result<Option<Content>, PackageError> {
    let mut all = package.root.all("statements/statement").into_iter();
    let found = all.find(|it| it.get("language") == Some(language) && it.get("type") == Some(kind));
    let Some(path) = found.and_then(|it| it.get("path")) else {
        return Ok(None);
    };
    let file = package.source.find(path)?;
    if file.is_none() {
        package
            .source
            .warn_as(path, LintRule::Missing, "is missing and is left out");
    }
    Ok(file)
}

/// Adds the `files` that `text` shows to `used`, and returns the text with their new names. These
/// are numbered, because two languages may have different images of the same name.
fn with_images(
    text: &str,
    extension: &str,
    files: &[NamedFile],
    used: &mut Vec<NamedFile>,
) -> String {
    let (command, open, close) = match extension {
        "tex" => ("\\includegraphics", '{', '}'),
        _ => (" src=", '"', '"'),
    };
    let mut pieces: Vec<String> = text
        .splitn(MAX_IMAGES + 1, command)
        .map(Into::into)
        .collect();
    for piece in &mut pieces[1..] {
        if let Some((options, rest)) = piece.split_once(open)
            && let Some((wanted, rest)) = rest.split_once(close)
            && let Some(file) = image(files, wanted.trim().trim_start_matches("./"))
        {
            let known = used
                .iter()
                .position(|it| it.content.path() == file.content.path());
            let name = format!(
                "{}-{}",
                known.unwrap_or(used.len()) + 1,
                names::valid(&file.name)
            );
            *piece = format!("{options}{open}{name}{close}{rest}");
            if known.is_none() {
                used.push(NamedFile::new(name, file.content.clone()));
            }
        }
    }
    pieces.join(command)
}

/// Finds an image, whose extension TeX lets authors omit.
fn image<'f>(files: &'f [NamedFile], wanted: &str) -> Option<&'f NamedFile> {
    IMAGES.iter().find_map(|extension| {
        files.iter().find(|file| {
            let (stem, own) = file.name.rsplit_once('.').unwrap_or_default();
            let is_named = file.name.eq_ignore_ascii_case(wanted) || stem == wanted;
            is_named && own.eq_ignore_ascii_case(extension)
        })
    })
}

/// Reads the examples, which authors may have written differently from the sample tests.
fn examples(source: &ProblemDir, dir: &str) -> Result<Vec<Sample>, PackageError> {
    let mut samples = Vec::new();
    loop {
        let path = format!("{dir}/example.{:02}", samples.len() + 1);
        match source.find(&path)?.zip(source.find(&format!("{path}.a"))?) {
            Some((input, answer)) => samples.push(Sample { input, answer }),
            None => return Ok(samples),
        }
    }
}

/// Publishes only what the authors marked as public. Polygon's attachments may be their notes.
fn attachments(package: &Package<'_>, problem: &mut Problem) -> Result<(), PackageError> {
    let root = &package.root;
    let source = package.source;
    for element in [
        root.all("materials/material"),
        root.all("files/attachments/file"),
    ]
    .concat()
    {
        let Some(path) = element.get("path") else {
            continue;
        };
        if source.find(path)?.is_none() {
            source.warn_as(path, LintRule::Missing, "is missing and is left out");
        } else if element.get("publish") == Some("with-statement") {
            problem.attachments.push(source.named_file(path)?);
        } else {
            source.warn(
                path,
                "is left out, because it is not published with the statement",
            );
        }
    }
    Ok(())
}

fn code(language: &str) -> String {
    let mut codes = CODES.split(' ').filter_map(|pair| pair.split_once(':'));
    let found = codes.find(|(name, _)| name.eq_ignore_ascii_case(language));
    found.map_or(language, |(_, code)| code).to_owned()
}
