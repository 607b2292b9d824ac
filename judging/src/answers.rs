//! Unpacks a zip archive of answers to a submit-answer problem.

use std::io::{Cursor, Read};

use crate::packages::ProblemPackage;
use crate::submissions::{SourceFile, is_file_name};
use crate::zips::{self, OpenError};

/// The maximum number of files, which is more than any problem has testcases.
const MOST_FILES: usize = 10_000;

/// Returns whether `content` starts with the zip signature.
#[must_use]
pub fn is_packed(content: &[u8]) -> bool {
    content.starts_with(b"PK\x03\x04")
}

/// Returns the answers in an archive. Each is named by its full path, with `-` between directories.
///
/// A directory that contains all files is stripped from the names, unless it is a test group of the
/// package. Files whose names are not allowed in a submission are skipped.
///
/// # Errors
/// Returns a message if the archive is damaged or unpacks to more than `most_bytes`.
pub fn unpack(
    package: &ProblemPackage,
    content: &[u8],
    most_bytes: u64,
) -> Result<Vec<SourceFile>, String> {
    let broken = |error| format!("the archive of answers cannot be read: {error}");
    let mut archive =
        zips::open(Cursor::new(content), MOST_FILES).map_err(|error| match error {
            OpenError::TooManyEntries => format!("the archive has more than {MOST_FILES} files"),
            OpenError::Invalid(error) => broken(error),
        })?;
    let mut left = most_bytes;
    let mut files: Vec<(String, Vec<u8>)> = Vec::new();
    for index in 0..archive.len() {
        let entry = archive.by_index(index).map_err(broken)?;
        let name = String::from_utf8_lossy(entry.name_raw()).replace('\\', "/");
        let parts: Vec<&str> = name
            .split('/')
            .filter(|part| !part.is_empty() && *part != ".")
            .collect();
        let is_hidden = parts
            .iter()
            .any(|part| part.starts_with('.') || *part == "__MACOSX");
        if entry.is_dir() || parts.is_empty() || is_hidden {
            continue;
        }
        let mut bytes = Vec::new();
        let read = entry.take(left.saturating_add(1)).read_to_end(&mut bytes);
        read.map_err(|error| format!("the archive of answers cannot be read: {error}"))?;
        left = left
            .checked_sub(bytes.len() as u64)
            .ok_or_else(|| format!("the answers have more than {most_bytes} bytes"))?;
        files.push((parts.join("/"), bytes));
    }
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
