//! Unpacks the zip archive in which a client of the Contest API submits its sources.

use std::fmt::Display;

use judging::codes::Code;
use judging::drafts::DraftError;
use judging::submissions::SourceFile;
use judging::zips::{self, Entry, ReadError};

/// The most entries, including directories and hidden files.
const MAX_ENTRIES: usize = 1000;

/// Returns the files of an archive without their directories. Hidden files are left out.
///
/// # Errors
/// Fails if the archive is damaged, or unpacks to more than `max_bytes`.
pub fn unpack_sources(content: &[u8], max_bytes: usize) -> Result<Vec<SourceFile>, DraftError> {
    let files = zips::read_files(
        content,
        MAX_ENTRIES,
        max_bytes as u64,
        Entry::is_visible_file,
    );
    let files = files.map_err(|error| match error {
        ReadError::TooManyEntries => unreadable(format!("it has more than {MAX_ENTRIES} entries")),
        ReadError::TooLarge => {
            let message = format!("the sources have more than {max_bytes} bytes");
            DraftError::new(Code::SourceTooLarge, message)
        }
        ReadError::Invalid(reason) => unreadable(reason),
    })?;
    let sources = files.into_iter().map(|(path, content)| SourceFile {
        name: path.rsplit('/').next().unwrap_or_default().to_owned(),
        content,
    });
    Ok(sources.collect())
}

fn unreadable(reason: impl Display) -> DraftError {
    DraftError::new(
        Code::InvalidSource,
        format!("the zip archive cannot be read: {reason}"),
    )
}
