//! Validates drafts, which are submissions that have not been accepted yet.
//!
//! This module checks files and their names, sizes and encodings.

mod body;

use std::collections::HashSet;

pub use self::body::{Body, Fields, Names, SnippetBody, prefers_strict, unknown_field_warnings};
use crate::answers::is_packed;
use crate::bytes::from_base64;
use crate::codes::Code;
use crate::submissions::{SourceFile, is_file_name};
use crate::text;

/// The reason why a draft is rejected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{sentence}")]
pub struct DraftError {
    /// The stable code for programs.
    pub code: Code,
    /// The human-readable message.
    pub sentence: String,
    /// The JSON pointer to the invalid field, or `None` if the error concerns the whole draft.
    pub at: Option<String>,
}

impl DraftError {
    /// Creates a rejection with a human-readable message.
    #[must_use]
    pub fn new(code: Code, sentence: impl Into<String>) -> Self {
        Self {
            code,
            sentence: sentence.into(),
            at: None,
        }
    }

    /// Sets the JSON pointer to the invalid field.
    #[must_use]
    pub fn at(mut self, pointer: impl Into<String>) -> Self {
        self.at = Some(pointer.into());
        self
    }
}

/// Size limits for a submission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The maximum total size of all files.
    pub source_bytes: usize,
    /// The maximum number of files.
    pub files: usize,
}

/// One file of a request, with either text in `content` or bytes in `contentBase64`.
#[derive(Clone, Debug)]
pub struct FileDraft {
    /// The file name.
    pub name: String,
    /// The content as text.
    pub content: Option<String>,
    /// The content in base64.
    pub content_base64: Option<String>,
}

impl FileDraft {
    fn read(self, at: &str) -> Result<SourceFile, DraftError> {
        check_name(&self.name).map_err(|refusal| refusal.at(format!("{at}/name")))?;
        let (content, field) = match (self.content, self.content_base64) {
            (Some(text), None) => (text.into_bytes(), "content"),
            (None, Some(encoded)) => {
                let decoded = from_base64(&encoded).map_err(|error| {
                    let sentence =
                        format!("contentBase64 of {:?} is not base64: {error}", self.name);
                    DraftError::new(Code::InvalidRequest, sentence)
                        .at(format!("{at}/contentBase64"))
                });
                (decoded?, "contentBase64")
            }
            _ => {
                let sentence = format!("{:?} needs content or contentBase64", self.name);
                return Err(DraftError::new(Code::InvalidRequest, sentence).at(at));
            }
        };
        let file = SourceFile {
            name: self.name,
            content,
        };
        if !is_packed(&file.content) {
            check_text(&file).map_err(|refusal| refusal.at(format!("{at}/{field}")))?;
        }
        Ok(file)
    }
}

/// The source code of a submission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// A single unnamed source. Its file gets the language's default file name.
    Lone(Vec<u8>),
    /// Files with their names.
    Files(Vec<SourceFile>),
}

impl Source {
    /// Reads the source from either the `source` or the `files` field. A zip archive passes the
    /// text check; whether the problem accepts archives is checked later.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`], [`Code::InvalidFileName`] or [`Code::InvalidSource`].
    pub fn read(source: Option<String>, files: Option<Vec<FileDraft>>) -> Result<Self, DraftError> {
        let invalid = |sentence| DraftError::new(Code::InvalidRequest, sentence);
        match (source, files) {
            (Some(source), None) => {
                let content = source.into_bytes();
                if content.contains(&0) && !is_packed(&content) {
                    let sentence = "the source is not text: it contains a NUL byte";
                    return Err(DraftError::new(Code::InvalidSource, sentence).at("/source"));
                }
                Ok(Self::Lone(content))
            }
            (None, Some(files)) => {
                let files = files.into_iter().enumerate();
                let read = files.map(|(index, file)| file.read(&format!("/files/{index}")));
                Ok(Self::Files(read.collect::<Result<_, _>>()?))
            }
            (Some(_), Some(_)) => Err(invalid("send source or files, not both").at("/files")),
            (None, None) => Err(invalid("source is missing: send source or files").at("/source")),
        }
    }

    /// Returns the files. `usual_name` is the language's default file name.
    #[must_use]
    pub fn into_files(self, usual_name: &str) -> Vec<SourceFile> {
        match self {
            Self::Lone(content) => vec![SourceFile {
                name: usual_name.to_owned(),
                content,
            }],
            Self::Files(files) => files,
        }
    }

    /// Checks the source against the size limits and the rules for file names.
    ///
    /// # Errors
    /// As [`check_files`].
    pub fn check(&self, bounds: Bounds) -> Result<(), DraftError> {
        match self {
            Self::Lone(content) => check_size(content.len(), bounds),
            Self::Files(files) => check_files(files, bounds),
        }
    }
}

/// Checks files against the size limits and the rules for file names.
///
/// # Errors
/// [`Code::InvalidRequest`], [`Code::InvalidFileName`] or [`Code::SourceTooLarge`].
pub fn check_files(files: &[SourceFile], bounds: Bounds) -> Result<(), DraftError> {
    if files.is_empty() || files.len() > bounds.files {
        let sentence = format!("send 1 to {} files", bounds.files);
        return Err(DraftError::new(Code::InvalidRequest, sentence).at("/files"));
    }
    let mut names = HashSet::new();
    for (index, file) in files.iter().enumerate() {
        let at = |refusal: DraftError| refusal.at(format!("/files/{index}/name"));
        check_name(&file.name).map_err(at)?;
        if files.len() > 1 && !names.insert(file.name.as_str()) {
            let sentence = format!("two files are named {:?}", file.name);
            return Err(at(DraftError::new(Code::InvalidFileName, sentence)));
        }
    }
    check_size(files.iter().map(|file| file.content.len()).sum(), bounds)
}

/// Rejects sources that are not text. They may be UTF-16, which is converted for the compiler.
///
/// # Errors
/// [`Code::InvalidSource`].
pub fn check_texts(files: &[SourceFile]) -> Result<(), DraftError> {
    files.iter().try_for_each(check_text)
}

/// Like [`check_texts`], for answers. They are compared as they are, so UTF-16 is rejected.
///
/// # Errors
/// [`Code::InvalidSource`].
pub fn check_answers(files: &[SourceFile]) -> Result<(), DraftError> {
    if let Some(file) = files.iter().find(|file| text::is_utf16(&file.content)) {
        let sentence = format!("{:?} is UTF-16: save it as UTF-8", file.name);
        return Err(DraftError::new(Code::InvalidSource, sentence));
    }
    check_texts(files)
}

fn check_text(file: &SourceFile) -> Result<(), DraftError> {
    if text::as_utf8(&file.content).contains(&0) {
        let sentence = format!(
            "{:?} is not text: it contains a NUL byte; if it is a source, save it as UTF-8",
            file.name
        );
        return Err(DraftError::new(Code::InvalidSource, sentence));
    }
    Ok(())
}

fn check_size(bytes: usize, bounds: Bounds) -> Result<(), DraftError> {
    let most = bounds.source_bytes;
    if bytes > most {
        let sentence = format!("the source has {bytes} bytes, more than the {most} allowed");
        return Err(DraftError::new(Code::SourceTooLarge, sentence));
    }
    Ok(())
}

fn check_name(name: &str) -> Result<(), DraftError> {
    if is_file_name(name) {
        return Ok(());
    }
    let shown: String = name.chars().take(64).collect();
    let sentence = format!(
        "{shown:?} is not a valid file name: use at most 255 bytes, without directories, control characters or a leading '.'"
    );
    Err(DraftError::new(Code::InvalidFileName, sentence))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(content: &[u8]) -> [SourceFile; 1] {
        [SourceFile {
            name: "a.py".to_owned(),
            content: content.to_vec(),
        }]
    }

    #[test]
    fn a_source_may_be_utf16_but_an_answer_may_not() {
        for content in [b"\xff\xfe1\0", b"\xfe\xff\x001"] {
            assert_eq!(check_texts(&files(content)), Ok(()));
            let refused = check_answers(&files(content)).unwrap_err();
            assert_eq!(refused.sentence, "\"a.py\" is UTF-16: save it as UTF-8");
        }
        for content in [&b"1\0"[..], b"\xff\xfe\0\0", b"\xff\xfe1\0\0"] {
            let refused = check_texts(&files(content)).unwrap_err();
            assert!(refused.sentence.contains("NUL"), "{refused}");
        }
    }
}
