//! Accepts runs without a problem. After this point they are handled as submissions.

mod capacity;
mod files;
pub(crate) mod parts;
mod problem_limits;
mod reading;
pub mod views;

use std::time::Duration;

use actors::admission::Receipt;
use judging::codes::Code;
use judging::drafts::RunRequestBody;
use judging::ids::SubmissionId;
use judging::run_spec::{File, MaxLimits};
use judging::submissions::{Extras, Priority, Submission};
use tokio::time::Instant;
use uuid::Uuid;

pub use self::files::RunFile;
use self::parts::RunParts;
pub use self::reading::RunState;
use super::webhooks::WebhookRequest;
use super::{Caller, Refusal, Scope, Service};
use crate::submissions::views::shapes::Status;

/// The retry interval for a request that is waiting for admission.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Accepts and reads runs. A run is admitted, shown and cancelled as a submission, so this borrows
/// the service.
pub struct Runs<'a> {
    service: &'a Service,
    parts: &'a RunParts,
}

/// A run that has not been validated yet.
#[derive(Clone)]
pub struct RunDraft {
    pub id: SubmissionId,
    pub body: RunRequestBody,
    /// Whether a client is waiting interactively for the result.
    pub awaited: bool,
    /// Whether an exceeded rate limit or quota is an error instead of a reason to wait.
    pub reports_rate_limit: bool,
    pub webhook: Option<Box<WebhookRequest>>,
    pub idempotency_key: Option<String>,
}

impl RunDraft {
    pub fn new(body: RunRequestBody) -> Self {
        Self {
            id: SubmissionId(Uuid::now_v7()),
            body,
            awaited: false,
            reports_rate_limit: false,
            webhook: None,
            idempotency_key: None,
        }
    }
}

/// How long a request may wait for its run.
#[derive(Clone, Copy)]
pub enum RunDeadline {
    /// The run must start within this time, and may then finish.
    Start(Duration),
    /// The run must start within this time, and then finish within the same time.
    EachPhase(Duration),
    /// The run must finish within this time, because the client stops waiting soon afterwards.
    Answer(Duration),
}

fn is_rate_limit(refusal: &Refusal) -> bool {
    let limits = [Code::RateLimited, Code::QuotaMinute, Code::QuotaDay];
    matches!(refusal, Refusal::NotNow(error) if limits.contains(&error.code))
}

impl<'a> Runs<'a> {
    pub(crate) fn new(service: &'a Service, parts: &'a RunParts) -> Self {
        Self { service, parts }
    }

    /// Returns the maximum limits that a run may request.
    pub fn max_limits(&self) -> MaxLimits {
        self.parts.ceilings
    }

    /// Returns the number of unfinished submissions and runs of the caller's tenant.
    pub fn unfinished_count(&self, caller: &Caller) -> usize {
        self.parts
            .reception
            .gate()
            .outstanding_count_for_tenant(&caller.tenant)
    }

    /// Accepts a run. When this returns, the run is on disk and will be executed.
    pub async fn submit(&self, caller: &Caller, draft: RunDraft) -> Result<Receipt, Refusal> {
        let run = Box::new(self.submission_of_run(caller, draft).await?);
        self.service.take(caller, run).await
    }

    /// Accepts a run whose id may already have been submitted, here or at another gateway.
    pub async fn submit_deduplicated_by_id(
        &self,
        caller: &Caller,
        draft: RunDraft,
    ) -> Result<Receipt, Refusal> {
        let run = Box::new(self.submission_of_run(caller, draft).await?);
        self.service.take_by_id(caller, run, |_| Ok(())).await
    }

    /// Accepts a run for a client that cannot retry. If it is refused as an interactive run, it is
    /// queued normally. Admission is retried until `deadline`.
    pub async fn submit_with_retries(
        &self,
        caller: &Caller,
        draft: RunDraft,
        deadline: Instant,
    ) -> Result<Receipt, Refusal> {
        let reports_limit = draft.reports_rate_limit;
        let submission = self.submission_of_run(caller, draft).await?;
        self.take_with_retries(caller, submission, reports_limit, deadline)
            .await
    }

    async fn take_with_retries(
        &self,
        caller: &Caller,
        mut submission: Submission,
        reports_limit: bool,
        deadline: Instant,
    ) -> Result<Receipt, Refusal> {
        loop {
            let refusal = match self
                .service
                .take(caller, Box::new(submission.clone()))
                .await
            {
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
            if Instant::now() >= deadline || reports_limit && is_rate_limit(&refusal) {
                return Err(refusal);
            }
            // Each attempt copies the submission, so large ones are retried less often.
            let mib = submission
                .files
                .iter()
                .map(|it| it.content.len() >> 20)
                .sum::<usize>();
            tokio::time::sleep_until(
                deadline.min(Instant::now() + RETRY_INTERVAL * (1 + mib as u32)),
            )
            .await;
        }
    }

    /// Executes a run for a client that cannot poll, and keeps it for a day at most. If the run
    /// misses the deadline, it is cancelled and `None` is returned. `reservation` accounts for the
    /// draft's memory, and is dropped as soon as the draft is.
    pub async fn submit_and_wait(
        &self,
        caller: &Caller,
        draft: RunDraft,
        reservation: impl Sized,
        deadline: RunDeadline,
    ) -> Result<Option<RunState>, Refusal> {
        caller.require_scope(Scope::Read)?;
        let (max_wait, extra_if_started) = match deadline {
            // Compilation may take twice its limit in wall-clock time.
            RunDeadline::Start(wait) => (wait, self.max_limits().time * 4),
            RunDeadline::EachPhase(wait) => (wait, wait),
            RunDeadline::Answer(wait) => (wait, Duration::ZERO),
        };
        let until = Instant::now() + max_wait;
        let reports_limit = draft.reports_rate_limit;
        let time_limit = draft.body.spec.limits.wall;
        let mut submission = self.submission_of_run(caller, draft).await?;
        submission.extras.is_unfetchable = true;
        let taking = self.take_with_retries(caller, submission, reports_limit, until);
        let id = match taking.await {
            Err(refusal) if reports_limit && is_rate_limit(&refusal) => return Err(refusal),
            Err(refusal) if refusal.retry_after().is_some() => return Ok(None),
            taken => taken?.submission,
        };
        drop(reservation);
        let unfinished_at_start = self.unfinished_count(caller);
        let left = until.saturating_duration_since(Instant::now());
        let mut ran = self.wait_for_run(caller, id, left).await?;
        if ran.status == Status::Judging {
            ran = self.wait_for_run(caller, id, extra_if_started).await?;
        }
        if ran.status == Status::Done {
            return Ok(Some(ran));
        }
        if matches!(deadline, RunDeadline::Answer(_)) {
            let unfinished = self.unfinished_count(caller).max(unfinished_at_start);
            capacity::warn_of_missed_deadline(unfinished, time_limit, max_wait);
        }
        match self.service.cancel_submission(caller, id).await {
            Err(Refusal::AlreadyJudged) => self
                .wait_for_run(caller, id, Duration::ZERO)
                .await
                .map(Some),
            _ => Ok(None),
        }
    }

    async fn submission_of_run(
        &self,
        caller: &Caller,
        draft: RunDraft,
    ) -> Result<Submission, Refusal> {
        caller.require_scope(Scope::Submit)?;
        let RunRequestBody {
            language,
            source,
            entry_point,
            priority,
            unbuffered,
            mut spec,
            problem,
            metadata,
        } = draft.body;
        let language = self.service.named(&language, true)?;
        self.service.check_language_available(&language.id)?;
        let definition = self.parts.catalogue.get(language.id.as_str());
        let takes_options = definition.is_some_and(|it| it.accepts_compiler_options());
        if !spec.compiler_options.is_empty() && !takes_options {
            return Err(
                Refusal::invalid(format!("{} takes no compiler options", language.id))
                    .with_field("/compilerOptions"),
            );
        }
        if unbuffered {
            let option = definition.and_then(|it| it.run.unbuffered.clone());
            let refusal = || Refusal::invalid(format!("{} has no unbuffered mode", language.id));
            spec.runtime_options.push(option.ok_or_else(refusal)?);
        }
        if entry_point.as_ref().is_some_and(|it| it.len() > 255) {
            return Err(
                Refusal::invalid("the entry point must be at most 255 bytes")
                    .with_field("/entryPoint"),
            );
        }
        if let Some(source) = source {
            let name = unused_name(language.file_name, &spec.files);
            spec.files.insert(0, File::source(&name, source));
        }
        let mut max = self.max_limits();
        if let Some((problem, stated)) = problem {
            let limits = self.limits_of_problem(caller, &problem, &language.id, stated);
            (spec.limits, max) = Box::pin(limits).await?;
        }
        spec.check(max)?;
        let priority = caller.priority(priority, false);
        let mut submission = Submission {
            id: draft.id,
            problem: "".into(),
            language: language.id,
            entry_point: entry_point.filter(|name| !name.is_empty()),
            extras: Extras {
                snippet: Some(spec.summary(draft.awaited && priority != Priority::Low)),
                webhook: self.service.webhooks().of_request(caller, draft.webhook)?,
                dialect: language.dialect,
                metadata,
                ..Extras::default()
            },
            files: spec.pack(),
            tenant: caller.tenant.clone(),
            user: caller.user.clone(),
            contest: None,
            team: None,
            priority,
            received_at: self.service.now(),
            idempotency_key: draft.idempotency_key,
        };
        self.service.place(caller, &mut submission)?;
        Ok(submission)
    }
}

/// Changes a source's default name while it clashes with a file that the client named.
fn unused_name(mut name: String, files: &[File]) -> String {
    while files
        .iter()
        .any(|file| file.path.split('/').next() == Some(&name))
    {
        // Test frameworks find their files by how the names begin and end, as in `test_main.py`.
        name.insert(name.find('_').unwrap_or(0), '_');
    }
    name
}
