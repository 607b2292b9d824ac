//! The static validator (2025-09, "Static validator"): it judges the sources of a submission, in a
//! directory that holds them.

use judging::checkers::CallingConvention;
use judging::validators::Decision;
use sandboxes::languages::Sources;
use sandboxes::sandbox::{BackendError, Content, PlacedFile, Sandbox, WORK_DIR};

use super::feedback::Feedback;
use super::jury::JuryProgram;
use super::repeats::run_jury_program;
use super::validator::{FEEDBACK, ValidatorRole, conclude};
use crate::pool::SlotLease;

/// The static validator of a package and the submission it judges.
pub(super) struct SourcesCheck {
    pub(super) program: JuryProgram,
    /// Code of the submission's language.
    pub(super) language: String,
    /// Its main file or class.
    pub(super) entry_point: String,
    /// Its files, included ones among them.
    pub(super) sources: Sources,
}

impl SourcesCheck {
    /// Runs the validator with the arguments of one static validation testcase. Each run gets its
    /// own sandbox, because there are few.
    pub(super) async fn ask(
        &self,
        lease: &SlotLease,
        args: &[String],
    ) -> Result<(Decision, Feedback), BackendError> {
        let JuryProgram {
            name,
            program,
            limits,
            ..
        } = &self.program;
        let mut sandbox = lease.sandbox().await?;
        let files = program.files();
        if !files.is_empty() {
            sandbox.place(files).await?;
        }
        sandbox.reset_work(&[FEEDBACK]).await?;
        let sources = self.sources.files.iter().map(|file| PlacedFile {
            path: file.name.clone(),
            content: Content::Bytes(file.content.clone()),
            executable: false,
        });
        sandbox.populate_dir(sources.collect(), false).await?;
        let own = [
            self.language.clone(),
            self.entry_point.clone(),
            format!("{WORK_DIR}/{FEEDBACK}/"),
        ];
        let args: Vec<String> = own.into_iter().chain(args.iter().cloned()).collect();
        let run = program.run(&args, None, limits.clone(), true);
        let outcome = run_jury_program(&mut sandbox, run).await;
        let who = ValidatorRole {
            title: "static validator",
            name,
            convention: CallingConvention::Kattis,
        };
        conclude(&mut sandbox, &who, limits, outcome).await
    }
}
