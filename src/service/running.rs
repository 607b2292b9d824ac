//! Taking in runs without a problem. They are submissions from here on.

mod reading;

use std::time::Duration;

use actors::admission::Receipt;
use judging::drafts::SnippetBody;
use judging::ids::SubmissionId;
use judging::snippets::{Ceilings, File};
use judging::submissions::{Extras, Priority, Submission};
use tokio::time::Instant;
use uuid::Uuid;

pub(crate) use self::reading::Ran;
use super::views::shapes::Status;
use super::views::times;
use super::webhooks::Asked;
use super::{Caller, Refusal, Scope, Service};

/// Between two tries of a request that is held.
const AGAIN: Duration = Duration::from_millis(250);

/// A run that somebody hands in.
#[derive(Clone)]
pub(crate) struct SnippetDraft {
    pub(crate) id: SubmissionId,
    pub(crate) body: SnippetBody,
    /// Whether somebody waits in front of a screen.
    pub(crate) awaited: bool,
    pub(crate) webhook: Option<Box<Asked>>,
    pub(crate) idempotency_key: Option<String>,
}

impl SnippetDraft {
    pub(crate) fn new(body: SnippetBody) -> Self {
        Self {
            id: SubmissionId(Uuid::now_v7()),
            body,
            awaited: false,
            webhook: None,
            idempotency_key: None,
        }
    }
}

impl Service {
    /// The largest limits that a run may ask for.
    pub(crate) fn ceilings(&self) -> Ceilings {
        self.parts.ceilings
    }

    /// How many submissions and runs of a caller's tenant have not ended.
    pub(crate) fn outstanding(&self, caller: &Caller) -> usize {
        self.parts.reception.gate().outstanding_of(&caller.tenant)
    }

    /// Takes a run in: when the answer comes, it is on disk and will be run.
    pub(crate) async fn run(
        &self,
        caller: &Caller,
        draft: SnippetDraft,
    ) -> Result<Receipt, Refusal> {
        self.take(caller, Box::new(self.submission_of_run(caller, draft)?))
            .await
    }

    /// The same for a client that knows no "later": it waits like any other where it cannot go first, and at the door until `deadline`.
    pub(crate) async fn run_patiently(
        &self,
        caller: &Caller,
        draft: SnippetDraft,
        deadline: Instant,
    ) -> Result<Receipt, Refusal> {
        let mut submission = self.submission_of_run(caller, draft)?;
        loop {
            let refusal = match self.take(caller, Box::new(submission.clone())).await {
                Err(refusal) if refusal.retry_after().is_some() => refusal,
                taken => return taken,
            };
            if submission
                .extras
                .snippet
                .as_mut()
                .is_some_and(|head| std::mem::take(&mut head.awaited))
            {
                continue;
            }
            if Instant::now() >= deadline {
                return Err(refusal);
            }
            // Each try copies it, so a large one is tried less often.
            let mib = submission
                .files
                .iter()
                .map(|it| it.content.len() >> 20)
                .sum::<usize>();
            tokio::time::sleep_until(deadline.min(Instant::now() + AGAIN * (1 + mib as u32))).await;
        }
    }

    /// Runs it for a client that has no way to ask again. `None` if it has not begun within `patience`; then it never will.
    /// `reservation` accounts for the draft's memory, and is dropped as soon as the draft is.
    pub(crate) async fn run_held(
        &self,
        caller: &Caller,
        draft: SnippetDraft,
        reservation: impl Sized,
        patience: Duration,
    ) -> Result<Option<Ran>, Refusal> {
        caller.needs(Scope::Read)?;
        let deadline = Instant::now() + patience;
        let id = match self.run_patiently(caller, draft, deadline).await {
            Err(refusal) if refusal.retry_after().is_some() => return Ok(None),
            taken => taken?.submission,
        };
        drop(reservation);
        let mut ran = self
            .ran(
                caller,
                id,
                deadline.saturating_duration_since(Instant::now()),
            )
            .await?;
        if ran.status == Status::Judging {
            // Compiling may take twice its limit by the clock.
            ran = self.ran(caller, id, self.ceilings().time * 4).await?;
        }
        if ran.status == Status::Done {
            return Ok(Some(ran));
        }
        match self.cancel(caller, id).await {
            Err(Refusal::AlreadyJudged) => self.ran(caller, id, Duration::ZERO).await.map(Some),
            _ => Ok(None),
        }
    }

    fn submission_of_run(
        &self,
        caller: &Caller,
        draft: SnippetDraft,
    ) -> Result<Submission, Refusal> {
        caller.needs(Scope::Submit)?;
        let SnippetBody {
            language,
            source,
            entry_point,
            priority,
            mut snippet,
        } = draft.body;
        let language = self.named(&language, true)?;
        self.can_speak(&language.id)?;
        let takes_options = self
            .parts
            .catalogue
            .get(language.id.as_str())
            .is_some_and(|it| it.takes_options());
        if !snippet.compiler_options.is_empty() && !takes_options {
            return Err(Refusal::invalid(format!(
                "{} takes no compiler options",
                language.id
            )));
        }
        if entry_point.as_ref().is_some_and(|it| it.len() > 255) {
            return Err(Refusal::invalid("an entry point has at most 255 bytes"));
        }
        if let Some(source) = source {
            let mut name = language.file_name;
            // A file that the client has named keeps its name.
            while snippet
                .files
                .iter()
                .any(|file| file.path.split('/').next() == Some(&name))
            {
                name.insert(0, '_');
            }
            snippet.files.insert(0, File::source(&name, source));
        }
        snippet.check(self.ceilings())?;
        let priority = caller.priority(priority, false);
        let mut submission = Submission {
            id: draft.id,
            problem: "".into(),
            language: language.id,
            entry_point: entry_point.filter(|name| !name.is_empty()),
            extras: Extras {
                snippet: Some(snippet.head(draft.awaited && priority != Priority::Low)),
                webhook: self.webhook_of_request(caller, draft.webhook)?,
                dialect: language.dialect,
            },
            files: snippet.pack(),
            tenant: caller.tenant.clone(),
            user: caller.user.clone(),
            contest: None,
            team: None,
            priority,
            received_at: times::now(),
            idempotency_key: draft.idempotency_key,
        };
        self.place(caller, &mut submission);
        Ok(submission)
    }
}
