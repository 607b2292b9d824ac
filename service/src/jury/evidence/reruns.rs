//! Runs a submission on all testcases for the jury.
//!
//! A rerun is a copy of the submission, without its contest, in a tenant to which no account
//! belongs. It therefore passes admission and the scheduler like any job, and changes nothing that
//! others see. Its idempotency key links it to the original judgement, so that all gateways agree
//! on one rerun without a further index.

use judging::ids::{JudgementId, SubmissionId, TenantId};
use judging::judgements::VerdictReport;
use judging::outputs::OutputCompleteness;
use judging::submissions::{Extras, Priority, Submission};
use judging::verdicts::Verdict;
use store::{Store, StoreError, SubmissionState};
use uuid::Uuid;

use super::{Inspected, gone};
use crate::jury::views::evidence::RerunView;
use crate::operations::audit;
use crate::operations::audit::Subject;
use crate::submissions::views::shapes::{RunView, Status};
use crate::views::times;
use crate::{Caller, Refusal, Role, Scope, Service};

/// The maximum number of stored reruns of one judgement.
const MAX_RERUNS: usize = 8;

/// The state of a rerun.
pub(super) struct Rerun {
    status: Status,
    pub(super) report: Option<VerdictReport>,
}

impl Rerun {
    /// Whether another rerun would show nothing new.
    fn is_useful(&self) -> bool {
        self.report.as_ref().is_none_or(|report| {
            let mut outputs = report.runs.iter().flat_map(|run| run.outputs());
            report.verdict != Verdict::Je
                && outputs.all(|(_, it)| it.kept != OutputCompleteness::Expired)
        })
    }

    fn view(&self, of: JudgementId) -> RerunView {
        let report = self.report.as_ref();
        RerunView {
            submission_id: of.submission.to_string(),
            generation: of.generation,
            status: self.status,
            verdict: report.map(|it| it.verdict.to_string()),
            staff_message: report.and_then(|it| it.staff_message.clone()),
            testcase_count: report.map(|it| it.testcase_count),
            time_limit_ms: report.map(|it| times::millis(it.time_limit)),
            runs: report
                .iter()
                .flat_map(|it| &it.runs)
                .map(RunView::from)
                .collect(),
        }
    }
}

impl Service {
    /// Starts a rerun of a judgement, unless there is a useful one. Returns its state.
    pub async fn start_rerun(
        &self,
        caller: &Caller,
        id: SubmissionId,
        generation: Option<u32>,
    ) -> Result<RerunView, Refusal> {
        let inspected = self
            .judgement_for_jury(caller, id, generation, Scope::Judge)
            .await?;
        let judgement = inspected.report.judgement;
        let tenant = inspected.submission.tenant.for_reruns();
        let (latest, unused_key) = self.reruns(&inspected).await?;
        if let Some(rerun) = latest.filter(Rerun::is_useful) {
            return Ok(rerun.view(judgement));
        }
        let conflict = |message: &str| Refusal::Conflict(message.to_owned());
        if inspected.report.verdict == Verdict::Ce {
            return Err(conflict("this submission did not compile"));
        }
        let version = inspected.version()?;
        if self.package_of(&inspected).await?.is_none() {
            return Err(conflict(&gone(version)));
        }
        let too_many = || {
            conflict(&format!(
                "this judgement was already run {MAX_RERUNS} times"
            ))
        };
        let key = unused_key.ok_or_else(too_many)?;
        let original = self.blocking(move |store| store.submission(id)).await?;
        let original = original.ok_or(Refusal::NoSubmission)?;
        let jury = Caller::new(tenant.clone(), original.user.clone(), Role::Service.into());
        let copy = Submission {
            id: SubmissionId(Uuid::now_v7()),
            tenant,
            contest: None,
            team: None,
            priority: Priority::Normal,
            received_at: self.now(),
            idempotency_key: Some(key),
            extras: Extras {
                dialect: original.extras.dialect.clone(),
                fork_server: original.extras.fork_server,
                incarnations: original.extras.incarnations,
                rerun_with: Some(Box::new(version)),
                ..Extras::default()
            },
            ..original
        };
        self.take(&jury, Box::new(copy)).await?;
        if let Some(contest) = &inspected.submission.contest {
            let subject = Subject::Contest(contest);
            let detail = id.to_string();
            audit::note(
                &self.jury.records,
                caller,
                subject,
                "run-remaining",
                &detail,
            )
            .await;
        }
        let status = Status::Queued;
        let report = None;
        Ok(Rerun { status, report }.view(judgement))
    }

    /// Returns the state of the latest rerun of a judgement.
    pub async fn rerun_status(
        &self,
        caller: &Caller,
        id: SubmissionId,
        generation: Option<u32>,
    ) -> Result<RerunView, Refusal> {
        let inspected = self
            .judgement_for_jury(caller, id, generation, Scope::Read)
            .await?;
        let rerun = self.latest_rerun(&inspected).await?;
        let rerun = rerun.ok_or(Refusal::NoSuch("run of the remaining testcases"))?;
        Ok(rerun.view(inspected.report.judgement))
    }

    pub(super) async fn latest_rerun(&self, of: &Inspected) -> Result<Option<Rerun>, Refusal> {
        Ok(self.reruns(of).await?.0)
    }

    /// Returns the latest rerun, and an idempotency key for another one.
    async fn reruns(&self, of: &Inspected) -> Result<(Option<Rerun>, Option<String>), Refusal> {
        let tenant = of.submission.tenant.for_reruns();
        let judgement = of.report.judgement;
        self.blocking(move |store| look_up(store, &tenant, judgement))
            .await
    }
}

fn look_up(
    store: &Store,
    tenant: &TenantId,
    of: JudgementId,
) -> Result<(Option<Rerun>, Option<String>), StoreError> {
    let mut known = Vec::new();
    let mut unused_key = None;
    for number in 1..=MAX_RERUNS {
        let key = format!("{of} {number}");
        match store.idempotency_entry(tenant, &key)? {
            Some(one) => known.push(one),
            None => unused_key = unused_key.or(Some(key)),
        }
    }
    let latest = known.into_iter().max_by_key(|it| it.seq);
    let Some(found) = latest
        .map(|it| store.submission_view(it.submission))
        .transpose()?
        .flatten()
    else {
        return Ok((None, unused_key));
    };
    let (status, report) = match found.state {
        SubmissionState::Queued => (Status::Queued, None),
        SubmissionState::Judging { .. } => (Status::Judging, None),
        SubmissionState::Judged(summary) => match store.judgement(summary.judgement)? {
            None => return Ok((None, unused_key)),
            report => (Status::Done, report),
        },
    };
    Ok((Some(Rerun { status, report }), unused_key))
}
