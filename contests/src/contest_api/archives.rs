//! Unpacks the zip archive in which a client of the Contest API submits its sources.

use std::fmt::Display;
use std::io::{Cursor, Read};

use judging::drafts::{Code, Refusal};
use judging::submissions::SourceFile;
use judging::zips;
use judging::zips::OpenError;

/// The most entries, including directories and hidden files.
const MAX_ENTRIES: usize = 1000;

/// Returns the files of an archive without their directories. Hidden files are left out.
///
/// # Errors
/// Fails if the archive is damaged, or unpacks to more than `max_bytes`.
pub fn unpack_sources(content: &[u8], max_bytes: usize) -> Result<Vec<SourceFile>, Refusal> {
    let opened = zips::open(Cursor::new(content), MAX_ENTRIES);
    let mut archive = opened.map_err(|error| match error {
        OpenError::TooManyEntries => unreadable(format!("it has more than {MAX_ENTRIES} entries")),
        OpenError::Invalid(error) => unreadable(error),
    })?;
    let (mut files, mut left) = (Vec::new(), max_bytes);
    for index in 0..archive.len() {
        let entry = archive.by_index(index).map_err(unreadable)?;
        let path = String::from_utf8_lossy(entry.name_raw()).replace('\\', "/");
        let name = path.rsplit('/').next().unwrap_or_default().to_owned();
        let is_hidden = |part: &str| part.starts_with('.') && part != "." && part != "..";
        if name.is_empty() || path.split('/').any(is_hidden) {
            continue;
        }
        let mut content = Vec::new();
        let mut limited = entry.take((left as u64).saturating_add(1));
        limited.read_to_end(&mut content).map_err(unreadable)?;
        left = left.checked_sub(content.len()).ok_or_else(|| {
            let message = format!("the sources have more than {max_bytes} bytes");
            Refusal::new(Code::SourceTooLarge, message)
        })?;
        files.push(SourceFile { name, content });
    }
    Ok(files)
}

fn unreadable(reason: impl Display) -> Refusal {
    Refusal::new(
        Code::InvalidSource,
        format!("the zip archive cannot be read: {reason}"),
    )
}
