//! Custom graders (legacy, "Graders"): programs of the package that add up the results of a group.

use std::fs::File;
use std::io::Write;
use std::sync::Arc;

use judging::evidence::{Evidence, Exit, Stop};
use judging::grading::{GraderCall, GraderReply};
use judging::rules::SignalName;
use sandboxes::excerpt::text_excerpt;
use sandboxes::outcome::Outcome;
use sandboxes::sandbox::{BackendError, Sandbox, format_error_chain};

use super::SlotRuns;
use crate::judge::errors::{AttemptError, RunError};
use crate::judge::evidence::evidence;
use crate::judge::jury::JuryProgram;
use crate::judge::repeats::run_jury_program;

/// How much of a grader's output is read. The result is a single line.
const RESULT_BYTES: u64 = 4 << 10;
/// How much of a failed grader's standard error is shown to staff.
const STDERR_BYTES: usize = 4 << 10;

impl SlotRuns<'_> {
    /// Runs the grader of each group whose results are known, until no group waits for one.
    pub(super) async fn ask_graders(&self) -> Result<(), RunError> {
        while let Some(call) = self.shared.next_grader() {
            match self.ask_grader(&call).await? {
                Ok(reply) => self.shared.record_grader(call.group, reply),
                Err(reason) => self.shared.blame(reason),
            }
        }
        Ok(())
    }

    /// Runs the grader of one group in a sandbox of its own. The inner error says, for staff, why
    /// the grader gave no result.
    async fn ask_grader(&self, call: &GraderCall) -> Result<Result<GraderReply, String>, RunError> {
        let Some(grader) = &self.prepared.grader else {
            return Ok(Err("there is no grader".to_owned()));
        };
        let JuryProgram {
            name,
            program,
            limits,
            ..
        } = grader;
        let group = match call.name.as_str() {
            "" => "data",
            name => name,
        };
        let failed = |what: String| Ok(Err(format!("the grader {name} of {group} {what}")));
        let mut sandbox = self.lease.sandbox().await?;
        let files = program.files();
        if !files.is_empty() {
            sandbox.place(files).await?;
        }
        let results = results(call).map_err(|e| RunError::Attempt(AttemptError::Output(e)))?;
        let run = program.run(&call.arguments, Some(results), limits.clone(), false);
        let outcome = match run_jury_program(&mut sandbox, run).await {
            Ok(outcome) => outcome,
            Err(error @ BackendError::NotExecutable { .. }) => {
                return failed(format!(
                    "cannot be executed: {}",
                    format_error_chain(&error)
                ));
            }
            Err(error) => return Err(error.into()),
        };
        let Some(evidence) = evidence(&outcome) else {
            return Err(BackendError::Lost("a grader was cancelled".to_owned()).into());
        };
        if let Some(what) = went_wrong(&evidence) {
            return failed(format!("{what}{}", stderr(&outcome)));
        }
        let answer = outcome.stdout.read_prefix(RESULT_BYTES);
        let answer = answer.map_err(|e| RunError::Attempt(AttemptError::Output(e)))?;
        match GraderReply::read(&answer) {
            Ok(reply) => Ok(Ok(reply)),
            Err(what) => failed(format!("gave no result: {what}{}", stderr(&outcome))),
        }
    }
}

/// The standard input of a grader.
fn results(call: &GraderCall) -> std::io::Result<Arc<File>> {
    let mut file = File::from(rustix::fs::memfd_create(
        "gavel-results",
        rustix::fs::MemfdFlags::CLOEXEC,
    )?);
    file.write_all(call.input.as_bytes())?;
    Ok(Arc::new(file))
}

/// Why the run of a grader gave no result: "on success, the grader must exit with exit code 0".
fn went_wrong(evidence: &Evidence) -> Option<String> {
    match (evidence.stop, evidence.exit) {
        _ if evidence.oom_kills > 0 => Some("exceeded its memory limit".to_owned()),
        (Some(Stop::CpuLimit | Stop::WallLimit), _) => Some("exceeded its time limit".to_owned()),
        (Some(Stop::Idle), _) => Some("hung without using the CPU".to_owned()),
        (Some(Stop::OutputLimit), _) => Some("wrote too much output".to_owned()),
        (None, Exit::Code(0)) => None,
        (None, Exit::Code(code)) => Some(format!("exited with code {code}")),
        (None, Exit::Signal(signal)) => Some(format!("was killed by {}", SignalName(signal))),
    }
}

fn stderr(outcome: &Outcome) -> String {
    let message = String::from_utf8_lossy(&outcome.stderr);
    let message = message.trim();
    match message.is_empty() {
        true => String::new(),
        false => format!(": {}", text_excerpt(message, STDERR_BYTES)),
    }
}
