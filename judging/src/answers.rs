//! Unpacks a zip archive of answers to a submit-answer problem.

use crate::packages::ProblemPackage;
use crate::submissions::{SourceFile, is_file_name};
use crate::zips::{self, Entry, ReadError};

/// The maximum number of files, which is more than any problem has testcases.
const MAX_FILES: usize = 10_000;

/// Returns whether `content` starts with the zip signature.
#[must_use]
pub fn has_zip_signature(content: &[u8]) -> bool {
    content.starts_with(b"PK\x03\x04")
}

/// Returns the answers in an archive. Each is named by its full path, with `-` between directories.
///
/// A directory that contains all files is stripped from the names, unless it is a test group of the
/// package. Files whose names are not allowed in a submission are skipped.
///
/// # Errors
/// Returns a message if the archive is damaged or unpacks to more than `max_bytes`.
pub fn unpack(
    package: &ProblemPackage,
    content: &[u8],
    max_bytes: u64,
) -> Result<Vec<SourceFile>, String> {
    let is_answer =
        |entry: &Entry| entry.is_visible_file() && entry.path_components().all(|it| it != "..");
    let files = zips::read_files(content, MAX_FILES, max_bytes, is_answer);
    let mut files = files.map_err(|error| match error {
        ReadError::TooManyEntries => format!("the archive has more than {MAX_FILES} files"),
        ReadError::TooLarge => format!("the answers have more than {max_bytes} bytes"),
        ReadError::Invalid(reason) => format!("the archive of answers cannot be read: {reason}"),
    })?;
    while let Some(top) = common_directory(&files)
        && !is_group(package, &top)
    {
        files
            .iter_mut()
            .for_each(|(path, _)| drop(path.drain(..=top.len())));
    }
    let named = files.into_iter().map(|(path, content)| SourceFile {
        name: path.replace('/', "-"),
        content,
    });
    Ok(named.filter(|file| is_file_name(&file.name)).collect())
}

/// Returns the top-level directory that contains all files, if there is one.
fn common_directory(files: &[(String, Vec<u8>)]) -> Option<String> {
    let mut directories = files.iter().map(|(path, _)| Some(path.split_once('/')?.0));
    let first = directories.next()??;
    directories
        .all(|other| other == Some(first))
        .then(|| first.to_owned())
}

fn is_group(package: &ProblemPackage, name: &str) -> bool {
    let mut groups = package.groups.iter();
    groups.any(|group| group.name.split('/').any(|part| part == name))
}
