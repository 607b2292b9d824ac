//! What somebody hands in, and the submission it becomes.

use judging::answers;
use judging::drafts::{self, Body, Bounds, Code, check_files, check_texts};
use judging::ids::{SubmissionId, Timestamp};
use judging::packages::ProblemPackage;
use judging::submissions::{Priority, SourceFile, Submission};
use uuid::Uuid;

use super::languages::Spoken;
use super::views::times;
use super::{Caller, Service};

/// What is handed in, in no edge's words.
#[derive(Clone)]
pub(crate) struct Draft {
    /// Chosen by the edge: for a message that comes twice it has to be the same.
    pub(crate) id: SubmissionId,
    /// What is to be judged, and for what.
    pub(crate) body: Body,
    /// What counts in a contest.
    pub(crate) received_at: Timestamp,
    /// Makes a repeated request harmless.
    pub(crate) idempotency_key: Option<String>,
}

impl Service {
    /// The submission that a draft becomes: its language exists, everything it brings is sound.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`], [`Code::UnknownLanguage`], [`Code::InvalidFileName`], [`Code::InvalidSource`] or [`Code::SourceTooLarge`].
    pub(super) fn submission(
        &self,
        caller: &Caller,
        draft: Draft,
    ) -> Result<Submission, drafts::Refusal> {
        let language = self.spoken(&draft)?;
        let mut submission = draft.into_submission(caller, language);
        let package = self.parts.problems.get(&submission.problem);
        submission.files = sound(submission.files, package.as_deref(), self.parts.usual)?;
        Ok(submission)
    }
}

impl Draft {
    /// One that comes now, for the first time.
    pub(crate) fn new(body: Body) -> Self {
        Self {
            id: SubmissionId(Uuid::now_v7()),
            body,
            received_at: times::now(),
            idempotency_key: None,
        }
    }

    pub(super) fn into_submission(self, caller: &Caller, language: Spoken) -> Submission {
        let body = self.body;
        let usual = Priority::usual(body.entry.is_some());
        let (contest, team) = body.entry.unzip();
        Submission {
            id: self.id,
            problem: body.problem,
            language: language.id,
            entry_point: body.entry_point.filter(|name| !name.is_empty()),
            files: body.source.into_files(&language.file_name),
            tenant: caller.tenant.clone(),
            user: caller.user.clone(),
            contest,
            team,
            priority: body.priority.unwrap_or(usual),
            received_at: self.received_at,
            idempotency_key: self.idempotency_key,
        }
    }
}

/// Files as they are kept. The package's own limit holds where it is larger than the usual one, and answers are taken out of an archive,
/// unless there are too many of them for single files.
fn sound(
    files: Vec<SourceFile>,
    package: Option<&ProblemPackage>,
    usual: Bounds,
) -> Result<Vec<SourceFile>, drafts::Refusal> {
    let own = package.and_then(ProblemPackage::handed_in_bytes);
    let own = own.map_or(0, |bytes| usize::try_from(bytes).unwrap_or(usize::MAX));
    let bounds = Bounds {
        source_bytes: usual.source_bytes.max(own),
        ..usual
    };
    let answered = package.filter(|package| package.kind.submit_answer);
    if let (Some(package), [file]) = (answered, &files[..])
        && answers::is_packed(&file.content)
    {
        let unpacked = answers::unpack(package, &file.content, bounds.source_bytes as u64);
        let unpacked =
            unpacked.map_err(|sentence| drafts::Refusal::new(Code::InvalidSource, sentence))?;
        if unpacked.len() > bounds.files {
            return Ok(files);
        }
        check_files(&unpacked, bounds)?;
        check_texts(&unpacked)?;
        return Ok(unpacked);
    }
    check_files(&files, bounds)?;
    check_texts(&files)?;
    Ok(files)
}
