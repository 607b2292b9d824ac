//! Collects the files that a run returns to its client.

use judging::judgements::Attachment;
use judging::outputs::{self, OVERSIZED_FILE, attach};
use judging::snippets::{Snippet, check_path};
use sandboxes::sandbox::{BackendError, Content, FURNISHED_DIR, PlacedFile, Sandbox, WantedFile};

use crate::judge::errors::AttemptError;
use crate::judge::output::read_all;
use crate::sandbox::SandboxHandle;

/// Collects the files that the snippet asks for, with at most `room` bytes together. Patterns
/// skip the `supplied` files that the program has not changed.
pub(super) async fn files(
    sandbox: &mut SandboxHandle,
    snippet: &Snippet,
    supplied: &[PlacedFile],
    mut room: u64,
) -> Result<Vec<Attachment>, AttemptError> {
    let mut attachments = Vec::new();
    let mut seen = Vec::new();
    for wanted in &snippet.fetch {
        let directory = wanted.trim_end_matches(|letter| letter != '/');
        for (name, content) in read(sandbox, &format!("{FURNISHED_DIR}/{wanted}"), room).await? {
            let path = format!("{directory}{name}");
            let is_unchanged = supplied.iter().any(|file| {
                file.path == path
                    && matches!(&file.content, Content::Bytes(it) if Some(it) == content.as_ref())
            });
            if (is_unchanged && path != *wanted)
                || seen.contains(&path)
                || check_path(&path).is_err()
            {
                continue;
            }
            attachments.push(match content {
                Some(content) => {
                    room -= content.len() as u64;
                    attach(&outputs::file(&path), content, false)
                }
                None => attach(&format!("{OVERSIZED_FILE}{path}"), Vec::new(), false),
            });
            seen.push(path);
            if seen.len() == snippet.most_fetched() {
                return Ok(attachments);
            }
        }
    }
    Ok(attachments)
}

/// Reads the regular files that match an absolute path. Returns the name of each, and its content
/// if that fits into what the earlier ones leave of `room`.
pub(super) async fn read(
    sandbox: &mut SandboxHandle,
    pattern: &str,
    mut room: u64,
) -> Result<Vec<(String, Option<Vec<u8>>)>, AttemptError> {
    let (directory, name) = pattern.rsplit_once('/').unwrap_or_default();
    let wanted = [WantedFile {
        name: name.to_owned(),
        most_bytes: room,
        remove: false,
    }];
    let taken = match sandbox.take(directory, &wanted).await {
        Err(BackendError::Refused(_)) => Vec::new(),
        taken => taken.map_err(AttemptError::Backend)?,
    };
    let mut files = Vec::new();
    for one in taken {
        let content = room.checked_sub(one.len).map(|left| {
            room = left;
            read_all(&one.file, one.len)
        });
        files.push((one.path, content.transpose().map_err(AttemptError::Output)?));
    }
    Ok(files)
}
