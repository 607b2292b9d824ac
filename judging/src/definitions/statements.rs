//! Writes the English statement of a problem, as Markdown or PDF, and the images of its statements.

use std::path::Path;

use super::body::{ProblemBody, StatementImage};
use super::editor::Editor;
use super::error::{DefinitionError, invalid};
use crate::bytes::from_base64;
use crate::packages::{ProblemPackage, is_valid_io_file_name};

/// The size of the largest source that is converted to HTML.
const MAX_TEXT_BYTES: usize = 256 << 10;
/// The limits of the images and PDFs that a package's statements can show.
const MAX_IMAGES: usize = 64;
const MAX_FILE_BYTES: usize = 32 << 20;
const IMAGE_EXTENSIONS: [&str; 7] = ["png", "jpg", "jpeg", "gif", "webp", "svg", "pdf"];

impl Editor<'_> {
    /// Replaces the English statement, whatever its format, and the images. Translations stay.
    pub(super) fn set_statement(&self, body: &ProblemBody) -> Result<(), DefinitionError> {
        let dir = directory(&self.path(""), self.is_legacy);
        let text = body.statement.as_deref();
        if text.is_some_and(|text| text.len() > MAX_TEXT_BYTES) {
            return Err(invalid("statement", "must be at most 256 KiB"));
        }
        let pdf = body.statement_pdf.as_deref();
        let new_pdf = pdf.filter(|encoded| !encoded.is_empty());
        if text.is_some() || new_pdf.is_some() {
            self.remove_english("tex")?;
            self.remove_english("md")?;
        }
        if text.is_some() || pdf.is_some() {
            self.remove_english("pdf")?;
            self.remove("problem.pdf")?;
        }
        if let Some(text) = text.filter(|text| !text.is_empty()) {
            self.write(&format!("{dir}/problem.en.md"), text)?;
        }
        if let Some(encoded) = new_pdf {
            let content = decode("statementPdf", encoded, "pdf")?;
            self.write(&format!("{dir}/problem.en.pdf"), content)?;
        }
        match &body.statement_images {
            Some(images) => self.set_images(dir, images),
            None => Ok(()),
        }
    }

    fn remove_english(&self, extension: &str) -> Result<(), DefinitionError> {
        for dir in ["statement", "problem_statement"] {
            for stem in ["problem", "problem.en"] {
                self.remove(&format!("{dir}/{stem}.{extension}"))?;
            }
        }
        Ok(())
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

/// Returns whether a package has an English statement in one of these formats.
pub(super) fn has_english(package: &ProblemPackage, extensions: &[&str]) -> bool {
    let english = package.statements.iter().filter(|it| it.language == "en");
    english
        .filter_map(|statement| statement.path.extension()?.to_str())
        .any(|extension| extensions.contains(&extension))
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
