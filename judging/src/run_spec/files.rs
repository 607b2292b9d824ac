//! The files of a standalone run, which may be binary, in directories or in a zip archive. The
//! service layer only checks an archive's index. The judge unpacks it.

use std::borrow::Cow;
use std::collections::HashSet;
use std::io::{Cursor, Read};

use serde::{Deserialize, Serialize};

use super::RunSpec;
use crate::codes::Code;
use crate::drafts::DraftError;
use crate::one_line;
use crate::zips::{self, OpenError};

/// The maximum total size of the unpacked files.
pub const MAX_TOTAL_FILE_BYTES: u64 = 10 << 20;
/// The maximum number of files, and separately of directories.
const MAX_FILES: usize = 1000;

/// One file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct File {
    /// The path relative to the working directory.
    pub path: String,
    /// Its bytes.
    #[serde(skip)]
    pub content: Vec<u8>,
    /// Whether the file is passed to the compiler if it is in the standalone run's language. Other
    /// files can still be included, imported and read.
    pub is_source: bool,
}

impl File {
    /// Creates a source file.
    pub fn source(path: &str, content: impl Into<Vec<u8>>) -> Self {
        Self {
            is_source: true,
            ..Self::data_file(path, content)
        }
    }

    /// Creates a file that is not passed to the compiler.
    pub fn data_file(path: &str, content: impl Into<Vec<u8>>) -> Self {
        Self {
            path: normalize_path(path),
            content: content.into(),
            is_source: false,
        }
    }
}

/// Normalises a path to forward slashes and removes `./`.
#[must_use]
pub fn normalize_path(path: &str) -> String {
    let mut plain = String::with_capacity(path.len() + 1);
    for part in path.split(['/', '\\']).filter(|part| *part != ".") {
        plain.push_str(part);
        plain.push('/');
    }
    plain.pop();
    plain
}

/// Rejects a path that could escape the working directory.
pub fn check_path(path: &str) -> Result<(), DraftError> {
    let is_odd = |part| ["", ".", ".."].contains(&part);
    one_line::check(path).map_err(|why| bad_name(path, &why))?;
    if path.len() > 255 || path.split('/').any(is_odd) || path.split('/').count() > 16 {
        return Err(bad_name(
            path,
            "must be a path below the working directory, with at most 255 bytes and 16 components",
        ));
    }
    Ok(())
}

fn bad_name(path: &str, why: &str) -> DraftError {
    DraftError::new(
        Code::InvalidFileName,
        format!("{:?} {why}", format!("{path:.64}")),
    )
}

fn too_large() -> DraftError {
    DraftError::new(
        Code::SourceTooLarge,
        format!(
            "a run can have at most {MAX_FILES} files and {MAX_TOTAL_FILE_BYTES} bytes in total"
        ),
    )
}

fn broken(error: impl std::fmt::Display) -> DraftError {
    DraftError::new(
        Code::InvalidSource,
        format!("the zip archive cannot be read: {error}"),
    )
}

impl RunSpec {
    /// Extracts the archive into `files`.
    ///
    /// # Errors
    /// Fails if the archive is damaged.
    pub fn extract_archive(&mut self) -> Result<(), DraftError> {
        let is_source = !self.files.iter().any(|file| file.is_source);
        let mut files = Vec::new();
        self.each_entry(|path, bytes, entry| {
            let mut content = Vec::new();
            entry
                .take(bytes + 1)
                .read_to_end(&mut content)
                .map_err(broken)?;
            if content.len() as u64 != bytes {
                return Err(broken("a file does not have its declared size"));
            }
            files.push(File {
                path,
                content,
                is_source,
            });
            Ok(())
        })?;
        self.files.append(&mut files);
        self.archive = Vec::new();
        Ok(())
    }

    pub(super) fn check_files(&self) -> Result<(), DraftError> {
        let mut paths = Vec::from_iter(self.files.iter().map(|file| Cow::from(&file.path)));
        self.each_entry(|path, _, _| {
            paths.push(path.into());
            Ok(())
        })?;
        if paths.is_empty() {
            return Err(DraftError::new(
                Code::InvalidRequest,
                "source is missing: send source or files",
            ));
        }
        if paths.len() > MAX_FILES {
            return Err(too_large());
        }
        paths.iter().try_for_each(|path| check_path(path))?;
        let folders = paths
            .iter()
            .flat_map(|path| path.match_indices('/').map(|(end, _)| &path[..end]));
        let mut taken: HashSet<&str> = folders.collect();
        if taken.len() > MAX_FILES {
            return Err(too_large());
        }
        let twice = paths.iter().find(|path| !taken.insert(path));
        twice.map_or(Ok(()), |path| Err(bad_name(path, "appears more than once")))
    }

    /// Visits each file in the archive that no other file overrides, with its size. Fails when the
    /// total size exceeds the limit.
    fn each_entry(
        &self,
        mut visit: impl FnMut(String, u64, &mut dyn Read) -> Result<(), DraftError>,
    ) -> Result<(), DraftError> {
        let own = self
            .files
            .iter()
            .map(|file| file.content.len() as u64)
            .sum();
        let mut left = MAX_TOTAL_FILE_BYTES
            .checked_sub(own)
            .ok_or_else(too_large)?;
        if self.archive.is_empty() {
            return Ok(());
        }
        let max = (4 * MAX_FILES).saturating_sub(self.files.len());
        let mut archive = match zips::open(Cursor::new(&self.archive), max) {
            Ok(archive) => archive,
            Err(OpenError::TooManyEntries) => return Err(too_large()),
            Err(OpenError::Invalid(error)) => return Err(broken(error)),
        };
        for entry in zips::entries(&mut archive).map_err(broken)? {
            let path = normalize_path(&entry.path);
            // Hidden files are kept, because a program may read them.
            if entry.is_dir()
                || path.ends_with('/')
                || path.starts_with("__MACOSX/")
                || self.files.iter().any(|file| file.path == path)
            {
                continue;
            }
            let mut file = archive.by_index(entry.index).map_err(broken)?;
            left = left
                .checked_sub(entry.declared_bytes)
                .ok_or_else(too_large)?;
            visit(path, entry.declared_bytes, &mut file)?;
        }
        Ok(())
    }
}
