//! Collects the files that a run returns to its client.

use judging::judgements::Attachment;
use judging::outputs::{self, OVERSIZED_FILE_PREFIX, output_attachment};
use judging::run_spec::{RunSpec, check_path};
use sandboxes::sandbox::{
    BackendError, Content, DIR_WITH_GIVEN_FILES, PlacedFile, RequestedFile, Sandbox,
};

use crate::judge::errors::AttemptError;
use crate::judge::output::read_all;
use crate::sandbox::SandboxHandle;

/// Collects the files that the standalone run asks for, with at most `remaining` bytes together.
/// Patterns skip the `supplied` files that the program has not changed.
pub(super) async fn files(
    sandbox: &mut SandboxHandle,
    spec: &RunSpec,
    supplied: &[PlacedFile],
    mut remaining: u64,
) -> Result<Vec<Attachment>, AttemptError> {
    let mut attachments = Vec::new();
    let mut seen = Vec::new();
    for wanted in &spec.fetch {
        let directory = wanted.trim_end_matches(|letter| letter != '/');
        for (name, content) in read(
            sandbox,
            &format!("{DIR_WITH_GIVEN_FILES}/{wanted}"),
            remaining,
        )
        .await?
        {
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
                    remaining -= content.len() as u64;
                    output_attachment(&outputs::file_output_name(&path), content, false)
                }
                None => {
                    output_attachment(&format!("{OVERSIZED_FILE_PREFIX}{path}"), Vec::new(), false)
                }
            });
            seen.push(path);
            if seen.len() == spec.max_fetched_files() {
                return Ok(attachments);
            }
        }
    }
    Ok(attachments)
}

/// Reads the regular files that match an absolute path. Returns the name of each, and its content
/// if that fits into what the earlier ones leave of `remaining`.
pub(super) async fn read(
    sandbox: &mut SandboxHandle,
    pattern: &str,
    mut remaining: u64,
) -> Result<Vec<(String, Option<Vec<u8>>)>, AttemptError> {
    let (directory, name) = pattern.rsplit_once('/').unwrap_or_default();
    let wanted = [RequestedFile {
        name: name.to_owned(),
        max_bytes: remaining,
        remove: false,
    }];
    let taken = match sandbox.take(directory, &wanted).await {
        Err(BackendError::Refused(_)) => Vec::new(),
        taken => taken.map_err(AttemptError::Backend)?,
    };
    let mut files = Vec::new();
    for one in taken {
        let content = remaining.checked_sub(one.len).map(|left| {
            remaining = left;
            read_all(&one.file, one.len)
        });
        files.push((one.path, content.transpose().map_err(AttemptError::Output)?));
    }
    Ok(files)
}
