//! Gives a program its input as a file and collects its output file, for problems that name them.
//!
//! **Invariant**: whatever a program leaves in place of its output file results in a verdict. The
//! sandbox returns only regular files and follows no link.

use std::sync::Arc;

use judging::validators::Decision;
use sandboxes::outcome::{CapturedOutput, Outcome};
use sandboxes::sandbox::{
    BackendError, Content, DIR_WITH_GIVEN_FILES, PlacedFile, RequestedFile, Sandbox,
};

use super::feedback::Feedback;
use super::pass::{PassEnding, Turn};
use super::prepared::Prepared;
use crate::sandbox::SandboxHandle;

impl Prepared<'_> {
    /// Whether the program's input or output is in files of its working directory.
    pub(super) fn has_named_files(&self) -> bool {
        self.package.input_file.is_some() || self.has_output_files()
    }

    /// Whether files that the program writes are judged.
    pub(super) fn has_output_files(&self) -> bool {
        self.package.output_file.is_some() || self.package.file_output
    }

    /// The input of a pass as a file for the working directory, if the problem names one.
    pub(super) fn input_file(&self, turn: &Turn<'_>) -> Option<PlacedFile> {
        Some(PlacedFile {
            path: self.package.input_file.clone()?,
            content: Content::File(Arc::clone(&turn.input)),
            executable: false,
        })
    }

    /// Replaces the standard output of the last run by its output file, if the problem names one,
    /// and empties the work directory. If there is no such file, returns the ending for a run that
    /// has otherwise succeeded.
    pub(super) async fn collect_output(
        &self,
        sandbox: &mut SandboxHandle,
        outcome: &mut Outcome,
    ) -> Result<Option<PassEnding>, BackendError> {
        let Some(name) = &self.package.output_file else {
            return Ok(None);
        };
        // One byte more than the limit shows that it was exceeded.
        let max_bytes = self.limits.output_bytes.saturating_add(1);
        let wanted = [RequestedFile {
            name: name.clone(),
            max_bytes,
            remove: false,
        }];
        let taken = match sandbox.take(DIR_WITH_GIVEN_FILES, &wanted).await {
            Ok(mut files) => files.pop().ok_or("was not created"),
            Err(BackendError::Refused(_)) => Err("is not a readable regular file"),
            Err(error) => return Err(error),
        };
        sandbox.reset_work(&[]).await?;
        match taken {
            Ok(taken) => {
                outcome.stdout = CapturedOutput::of_file(taken.file, taken.len.min(max_bytes));
                Ok(None)
            }
            Err(reason) => {
                let feedback = Feedback {
                    team_message: Some(format!("the output file {name} {reason}")),
                    ..Feedback::default()
                };
                Ok(Some(PassEnding::Judged(Decision::Reject, feedback)))
            }
        }
    }
}
