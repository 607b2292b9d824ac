//! Moves the files that a submission has written to its output validator, in a problem of the type
//! `file-output` (2025-09, "Working directory").
//!
//! **Invariant**: whatever a program leaves in its directory results in a verdict. The sandbox
//! returns only regular files and follows no link.

use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use judging::validators::Decision;
use sandboxes::sandbox::{
    BackendError, CollectLimits, CollectedFile, Content, DIR_WITH_GIVEN_FILES, PlacedFile, Sandbox,
};

use super::calling::placed;
use super::errors::{AttemptError, RunError};
use super::feedback::Feedback;
use super::pass::{PassEnding, Turn};
use super::prepared::Prepared;
use crate::sandbox::SandboxHandle;

/// How many files a run may add to its directory. Each takes a descriptor of the judgehost.
const MAX_NEW_FILES: usize = 100;
/// How many files one request can put into a directory.
const FILES_PER_REQUEST: usize = 64;
/// How a sandbox begins its refusal of files that are too large.
const TOO_LARGE: &str = "files of more than";
const COMPARED_BYTES: u64 = 64 << 10;

/// What a run has written into its directory.
#[derive(Default)]
pub(super) struct WrittenFiles {
    /// The files that it created or changed. `None` in other kinds of problems.
    pub(super) files: Option<Arc<[PlacedFile]>>,
    /// Their total size, which counts as output.
    pub(super) bytes: u64,
    /// The ending of a run that has otherwise succeeded, if its files cannot be judged.
    pub(super) rejection: Option<PassEnding>,
}

impl Prepared<'_> {
    /// Takes the files that the last run has written, and empties the work directory.
    pub(super) async fn collect_written_files(
        &self,
        sandbox: &mut SandboxHandle,
        turn: &Turn<'_>,
    ) -> Result<WrittenFiles, RunError> {
        if !self.package.file_output {
            return Ok(WrittenFiles::default());
        }
        let unreadable = |error| RunError::Attempt(AttemptError::Output(error));
        let given = self.given_files(turn).await?;
        let given_bytes = given.iter().map(|file| size(&file.content));
        let given_bytes = given_bytes.sum::<io::Result<u64>>().map_err(unreadable)?;
        let limits = CollectLimits {
            files: u32::try_from(given.len() + MAX_NEW_FILES).unwrap_or(u32::MAX),
            total_bytes: given_bytes + self.limits.output_bytes,
        };
        let collected = match sandbox.collect(DIR_WITH_GIVEN_FILES, limits).await {
            Ok(files) => Ok(files),
            Err(BackendError::Refused(reason)) => Err(reason),
            Err(error) => return Err(error.into()),
        };
        sandbox.reset_work(&[]).await?;
        match collected {
            Ok(files) => supervision::blocking(move || without_unchanged(files, &given))
                .await
                .map_err(|error| unreadable(error.into()))?
                .map_err(unreadable),
            Err(reason) if reason.starts_with(TOO_LARGE) => Ok(WrittenFiles {
                bytes: self.limits.output_bytes + 1,
                ..WrittenFiles::default()
            }),
            Err(reason) => Ok(rejected(&reason)),
        }
    }
}

/// Makes the written files the content of a validator's working directory. Its `own` files take
/// precedence, so that no submission can replace them.
pub(super) async fn give_to_validator(
    sandbox: &mut SandboxHandle,
    written: &[PlacedFile],
    own: &[PlacedFile],
) -> Result<(), BackendError> {
    // This removes the files of an earlier pass.
    sandbox.populate_dir(Vec::new(), true).await?;
    let is_free = |file: &&PlacedFile| !own.iter().any(|it| collides(&it.path, &file.path));
    let files = Vec::from_iter(written.iter().filter(is_free).chain(own).cloned());
    for some in files.chunks(FILES_PER_REQUEST) {
        sandbox.populate_dir(some.to_vec(), true).await?;
    }
    Ok(())
}

/// Whether two files have the same path, or one is in the place of the other's directory.
fn collides(one: &str, other: &str) -> bool {
    let mut parts = one.split('/').zip(other.split('/'));
    parts.all(|(left, right)| left == right)
}

fn rejected(reason: &str) -> WrittenFiles {
    let feedback = Feedback {
        team_message: Some(format!("its working directory cannot be judged: {reason}")),
        ..Feedback::default()
    };
    WrittenFiles {
        rejection: Some(PassEnding::Judged(Decision::Reject, feedback)),
        ..WrittenFiles::default()
    }
}

/// Leaves out the files that are as they were given. Blocks.
fn without_unchanged(found: Vec<CollectedFile>, given: &[PlacedFile]) -> io::Result<WrittenFiles> {
    let mut files = Vec::new();
    let mut bytes = 0;
    for file in found {
        let content = Content::File(Arc::new(file.file));
        let original = given.iter().find(|it| it.path == file.path);
        if let Some(original) = original
            && is_same(&original.content, &content)?
        {
            continue;
        }
        bytes += file.len;
        files.push(placed(&file.path, content));
    }
    Ok(WrittenFiles {
        files: Some(files.into()),
        bytes,
        rejection: None,
    })
}

fn is_same(one: &Content, other: &Content) -> io::Result<bool> {
    let bytes = size(one)?;
    if bytes != size(other)? {
        return Ok(false);
    }
    for offset in (0..bytes).step_by(COMPARED_BYTES as usize) {
        let length = (bytes - offset).min(COMPARED_BYTES) as usize;
        if read_at(one, offset, length)? != read_at(other, offset, length)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn size(content: &Content) -> io::Result<u64> {
    match content {
        Content::Bytes(bytes) => Ok(bytes.len() as u64),
        Content::File(file) | Content::Shown(file) => Ok(file.metadata()?.len()),
    }
}

fn read_at(content: &Content, offset: u64, length: usize) -> io::Result<Vec<u8>> {
    match content {
        Content::Bytes(bytes) => Ok(bytes[offset as usize..][..length].to_vec()),
        Content::File(file) | Content::Shown(file) => {
            let mut piece = vec![0; length];
            file.read_exact_at(&mut piece, offset)?;
            Ok(piece)
        }
    }
}
