//! What somebody hands in, and the submission it becomes.

use std::sync::Arc;

use judging::answers;
use judging::drafts::{self, Body, Bounds, Code, check_files, check_texts};
use judging::ids::{ProblemId, SubmissionId, TenantId, Timestamp};
use judging::packages::ProblemPackage;
use judging::submissions::{Extras, SourceFile, Submission};
use uuid::Uuid;

use super::languages::Spoken;
use super::views::times;
use super::webhooks::Asked;
use super::{Caller, Refusal, Scope, Service};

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
    /// Whom to tell of it.
    pub(crate) webhook: Option<Box<Asked>>,
}

impl Service {
    /// The submission that a draft becomes: its language exists, everything it brings is sound.
    ///
    /// # Errors
    /// [`Code::InvalidRequest`], [`Code::UnknownLanguage`], [`Code::InvalidFileName`], [`Code::InvalidSource`] or [`Code::SourceTooLarge`].
    pub(super) fn submission(
        &self,
        caller: &Caller,
        mut draft: Draft,
        package: Option<&ProblemPackage>,
    ) -> Result<Box<Submission>, Refusal> {
        caller.needs(Scope::Submit)?;
        let language = self.spoken(&draft, package)?;
        let webhook = self.webhook_of_request(caller, draft.webhook.take())?;
        let mut submission = draft.into_submission(caller, language);
        submission.extras.webhook = webhook;
        self.place(caller, &mut submission);
        submission.files = sound(submission.files, package, self.parts.usual)?;
        Ok(Box::new(submission))
    }

    /// The most bytes that unpacking a draft's archive of answers adds to it; 0 if it has none.
    pub(crate) fn unpacked_bytes(&self, draft: &Draft) -> usize {
        let content = match &draft.body.source {
            drafts::Source::Lone(content) => content,
            drafts::Source::Files(files) if files.len() == 1 => &files[0].content,
            drafts::Source::Files(_) => return 0,
        };
        if !answers::is_packed(content) {
            return 0;
        }
        let package = self.parts.problems.get(&draft.body.problem);
        source_bytes(package.as_deref(), self.parts.usual)
    }

    /// The package of a problem that a caller may know of.
    pub(super) fn package(
        &self,
        caller: &Caller,
        problem: &ProblemId,
    ) -> Option<Arc<ProblemPackage>> {
        let package = self.parts.problems.get(problem);
        package.filter(|_| self.shows(caller, problem))
    }

    /// Puts a submission into its tenant, if it has one.
    pub(super) fn place(&self, caller: &Caller, submission: &mut Submission) {
        let Some(tenant) = caller.tenant.name() else {
            return;
        };
        let contest = submission.contest.as_ref().filter(|_| caller.is_operator());
        let contest = contest.and_then(|id| self.parts.contests.by_id.get(id));
        if let Some(contest) = contest.filter(|contest| contest.tenant != tenant) {
            // It counts there, so the judges there must see it.
            submission.user = submission.full_user();
            submission.tenant = TenantId::named(&contest.tenant);
        }
        // The store knows keys by tenant, and each user has its own.
        if let Some(key) = &mut submission.idempotency_key {
            *key = format!("{} {key}", submission.user);
        }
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
            webhook: None,
        }
    }

    pub(super) fn into_submission(self, caller: &Caller, language: Spoken) -> Submission {
        let body = self.body;
        let priority = caller.priority(body.priority, body.entry.is_some());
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
            priority,
            received_at: self.received_at,
            idempotency_key: self.idempotency_key,
            extras: Extras {
                dialect: language.dialect,
                ..Extras::default()
            },
        }
    }
}

/// The most bytes that all files of a submission may have.
fn source_bytes(package: Option<&ProblemPackage>, usual: Bounds) -> usize {
    let own = package.and_then(ProblemPackage::handed_in_bytes);
    let own = own.map_or(0, |bytes| usize::try_from(bytes).unwrap_or(usize::MAX));
    usual.source_bytes.max(own)
}

/// Files as they are kept. The package's own limit holds where it is larger than the usual one, and answers are taken out of an archive,
/// unless there are too many of them for single files.
fn sound(
    files: Vec<SourceFile>,
    package: Option<&ProblemPackage>,
    usual: Bounds,
) -> Result<Vec<SourceFile>, drafts::Refusal> {
    let bounds = Bounds {
        source_bytes: source_bytes(package, usual),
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
