//! Writes the statements of a problem, as Markdown or PDF, and their images.
//!
//! **Invariant**: a field changes one language in one form, text or PDF, and no other file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::body::{ProblemBody, StatementImage};
use super::editor::Editor;
use super::error::{DefinitionError, invalid};
use super::reading::source_text;
use crate::bytes::from_base64;
use crate::packages::{ProblemPackage, is_valid_io_file_name};

/// The size of the largest source that is converted to HTML.
const MAX_TEXT_BYTES: usize = 256 << 10;
const MAX_TRANSLATIONS: usize = 64;
const ENGLISH: &str = "en";
/// The limits of the images and PDFs that a package's statements can show.
const MAX_IMAGES: usize = 64;
const MAX_FILE_BYTES: usize = 32 << 20;
const IMAGE_EXTENSIONS: [&str; 7] = ["png", "jpg", "jpeg", "gif", "webp", "svg", "pdf"];

impl Editor<'_> {
    /// Replaces the statements and images that `body` names.
    pub(super) fn set_statements(
        &mut self,
        body: &ProblemBody,
        stored: Option<&ProblemPackage>,
    ) -> Result<(), DefinitionError> {
        let main = stored.map_or(ENGLISH, main_language_of);
        if let Some(text) = &body.statement {
            self.set_text("statement", main, text, stored)?;
        }
        if let Some(encoded) = &body.statement_pdf {
            self.set_pdf(main, encoded, stored)?;
        }
        for (index, (language, text)) in body.translations.iter().flatten().enumerate() {
            if index == MAX_TRANSLATIONS {
                let reason = format!("there can be at most {MAX_TRANSLATIONS}");
                return Err(invalid("translations", reason));
            }
            let field = format!("translations.{language:.64}");
            if !is_language_code(language) {
                let reason = "must be the code of a language, such as de or pt-BR";
                return Err(invalid(field, reason));
            }
            if language == main && body.statement.is_some() {
                return Err(invalid(field, "is the language of statement"));
            }
            self.set_text(&field, language, text, stored)?;
        }
        match &body.statement_images {
            Some(images) => self.set_images(self.statement_directory(), images),
            None => Ok(()),
        }
    }

    /// Replaces the text in one language, whatever its format. An empty text removes it.
    fn set_text(
        &mut self,
        field: &str,
        language: &str,
        text: &str,
        stored: Option<&ProblemPackage>,
    ) -> Result<(), DefinitionError> {
        if text.len() > MAX_TEXT_BYTES {
            return Err(invalid(field, "must be at most 256 KiB"));
        }
        if let Some(stored) = stored {
            let markdown = find(stored, language, "md");
            if markdown.and_then(source_text).as_deref() == Some(text) {
                return Ok(());
            }
            // A LaTeX statement may be the only file with the title.
            if find(stored, language, "tex").is_some() && stored.name != stored.id.as_str() {
                let title = self.metadata.entry("name");
                title.or_insert_with(|| stored.name.as_str().into());
            }
        }
        for extension in ["tex", "md", "html"] {
            self.remove_statement(language, extension)?;
        }
        if !text.is_empty() {
            let dir = self.statement_directory();
            self.write(&format!("{dir}/problem.{language}.md"), text)?;
        }
        Ok(())
    }

    /// Replaces the PDF in one language. Empty content removes it.
    fn set_pdf(
        &self,
        language: &str,
        encoded: &str,
        stored: Option<&ProblemPackage>,
    ) -> Result<(), DefinitionError> {
        if encoded.is_empty() {
            return self.remove_statement(language, "pdf");
        }
        let content = decode("statementPdf", encoded, "pdf")?;
        if let Some(old) = stored.and_then(|it| find(it, language, "pdf"))
            && old.metadata()?.len() == content.len() as u64
            && std::fs::read(old)? == content
        {
            return Ok(());
        }
        self.remove_statement(language, "pdf")?;
        let dir = self.statement_directory();
        Ok(self.write(&format!("{dir}/problem.{language}.pdf"), content)?)
    }

    fn remove_statement(&self, language: &str, extension: &str) -> Result<(), DefinitionError> {
        for dir in ["statement", "problem_statement"] {
            self.remove(&format!("{dir}/problem.{language}.{extension}"))?;
            // A file without a language is English.
            if language == ENGLISH {
                self.remove(&format!("{dir}/problem.{extension}"))?;
            }
        }
        if language == ENGLISH && extension == "pdf" {
            self.remove("problem.pdf")?;
            self.remove("statement.pdf")?;
        }
        Ok(())
    }

    fn statement_directory(&self) -> &'static str {
        directory(&self.path(""), self.is_legacy)
    }

    fn set_images(&self, dir: &str, images: &[StatementImage]) -> Result<(), DefinitionError> {
        if images.len() > MAX_IMAGES {
            let reason = format!("there can be at most {MAX_IMAGES}");
            return Err(invalid("statementImages", reason));
        }
        let stored = images_in(&self.path(dir));
        for (index, image) in images.iter().enumerate() {
            let name_field = format!("statementImages[{index}].name");
            let content_field = format!("statementImages[{index}].contentBase64");
            let Some(extension) = image_extension(&image.name) else {
                let reason = "must have only ASCII letters, digits, '.', '-' and '_', end in .png, \
                    .jpg, .jpeg, .gif, .webp, .svg or .pdf, and not be that of a statement";
                return Err(invalid(name_field, reason));
            };
            if images[..index].iter().any(|other| other.name == image.name) {
                return Err(invalid(name_field, "an earlier image has the same name"));
            }
            match &image.content_base64 {
                Some(encoded) => {
                    let content = decode(&content_field, encoded, extension)?;
                    self.write(&format!("{dir}/{}", image.name), content)?;
                }
                None if stored.contains(&image.name) => {}
                None => {
                    let reason = "is missing, and the problem has no image of this name";
                    return Err(invalid(content_field, reason));
                }
            }
        }
        for name in stored {
            if images.iter().all(|image| image.name != name) {
                self.remove(&format!("{dir}/{name}"))?;
            }
        }
        Ok(())
    }
}

/// Returns the sorted names of the images beside a package's statements. Blocks.
pub(super) fn images_of(package: &ProblemPackage) -> Vec<String> {
    let dir = directory(&package.root, package.format.is_legacy());
    images_in(&package.root.join(dir))
}

/// Returns the language that readers get if they ask for none: English, or else the first.
pub(super) fn main_language<'a>(languages: impl Iterator<Item = &'a str>) -> &'a str {
    let main = languages.min_by_key(|language| (*language != ENGLISH, *language));
    main.unwrap_or(ENGLISH)
}

/// Returns the language of a package's main statement.
pub(super) fn main_language_of(package: &ProblemPackage) -> &str {
    main_language(package.statements.iter().map(|it| it.language.as_str()))
}

/// Returns each language of a package's statements, with its text if that is Markdown. Blocks.
pub(super) fn texts_of(package: &ProblemPackage) -> BTreeMap<String, Option<String>> {
    let main = main_language_of(package);
    let languages = package.statements.iter().map(|it| it.language.as_str());
    let others = BTreeSet::from_iter(languages.filter(|language| *language != main));
    let shown = others.into_iter().take(MAX_TRANSLATIONS).chain([main]);
    let text = |language| find(package, language, "md").and_then(source_text);
    shown.map(|it| (it.to_owned(), text(it))).collect()
}

/// Returns the file of the statement in one language and format.
pub(super) fn find<'a>(
    package: &'a ProblemPackage,
    language: &str,
    extension: &str,
) -> Option<&'a Path> {
    let own = package
        .statements
        .iter()
        .filter(|it| it.language == language);
    own.map(|statement| statement.path.as_path())
        .find(|path| path.extension().is_some_and(|it| it == extension))
}

fn is_language_code(code: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    (2..=35).contains(&code.len()) && code.bytes().all(is_allowed)
}

/// Returns the directory of the package's format, unless only that of the other format exists.
fn directory(root: &Path, is_legacy: bool) -> &'static str {
    let mut names = ["statement", "problem_statement"];
    if is_legacy {
        names.reverse();
    }
    let existing = names.into_iter().find(|name| root.join(name).is_dir());
    existing.unwrap_or(names[0])
}

fn images_in(dir: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let files = entries.filter(|entry| entry.path().is_file());
    let mut names = Vec::from_iter(files.filter_map(|file| file.file_name().into_string().ok()));
    names.retain(|name| image_extension(name).is_some());
    names.sort();
    names
}

/// Returns the extension in lower case, if an image may have this name.
fn image_extension(name: &str) -> Option<&'static str> {
    let (_, written) = name.rsplit_once('.')?;
    let is_statement = name.starts_with("problem.") && written == "pdf";
    let mut known = IMAGE_EXTENSIONS.into_iter();
    let extension = known.find(|extension| written.eq_ignore_ascii_case(extension));
    extension.filter(|_| is_valid_io_file_name(name) && !is_statement)
}

/// Decodes a file, and checks that it can be shown as what its extension says.
fn decode(field: &str, encoded: &str, extension: &str) -> Result<Vec<u8>, DefinitionError> {
    let content = from_base64(encoded);
    let content = content.map_err(|error| invalid(field, format!("is not base64: {error}")))?;
    if content.len() > MAX_FILE_BYTES {
        return Err(invalid(field, "must be at most 32 MiB"));
    }
    let contains = |bytes: &[u8], part: &[u8]| bytes.windows(part.len()).any(|it| it == part);
    let (is_valid, expected) = match extension {
        "pdf" => {
            let start = &content[..content.len().min(1024)];
            (contains(start, b"%PDF"), "a PDF")
        }
        "svg" => {
            let is_svg = contains(&content, b"<svg") || contains(&content, b"<\0s\0v\0g");
            (is_svg, "an SVG image")
        }
        // Browsers recognise these formats by their content, whatever the extension.
        _ => {
            let signatures: [&[u8]; 4] = [b"\x89PNG", b"\xff\xd8\xff", b"GIF8", b"RIFF"];
            let is_image = signatures.iter().any(|start| content.starts_with(start));
            (is_image, "a PNG, JPEG, GIF or WebP image")
        }
    };
    match is_valid {
        true => Ok(content),
        false => Err(invalid(field, format!("is not {expected}"))),
    }
}
