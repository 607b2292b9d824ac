//! Runs the converters of statements in sandboxes. Each job is a run in the converter's internal
//! language, so it passes admission and the scheduler, and reaches a judgehost that has the
//! converter.
//!
//! **Invariant**: these runs belong to a tenant that no account can have, one for each owner of
//! problems. They therefore reach no client's lists, webhooks or quotas, and they take turns with
//! other tenants' work.

use std::time::Duration;

use cluster::rules::presence::Role as MemberRole;
use judging::ids::{ProblemId, SubmissionId, TenantId, Timestamp};
use judging::judgements::VerdictReport;
use judging::outputs::{OutputCompleteness, STDERR, STDOUT};
use judging::run_spec::{File, Input, Limits, MAX_OUTPUT_BYTES, RunSpec};
use judging::submissions::{Extras, Priority, Submission};
use judging::tenants::OPERATOR_TENANT;
use judging::verdicts::Verdict;
use statements::{Converter, ConverterError, ConverterJob, ConverterOutput};
use uuid::Uuid;

use crate::{Caller, Refusal, Role, Service};

/// The end of an internal tenant's name. Real names contain no `~`.
const INTERNAL: &str = "~statements";
/// A statement takes about 40 ms, but mutually recursive macros never finish.
const CPU: Duration = Duration::from_secs(10);
/// The most memory that keeps a run in the default pool.
const MEMORY_BYTES: u64 = 256 << 20;
/// The CPU time and output after which no more converters are started for a package.
const PACKAGE_CPU: Duration = Duration::from_secs(30);
const PACKAGE_BYTES: usize = 32 << 20;
/// How long one attempt waits for a queued run.
const QUEUE_TIMEOUT: Duration = Duration::from_mins(10);
const DAY_MS: i64 = 86_400_000;

/// What the converters of one package have used in one attempt.
#[derive(Default)]
pub(super) struct Allowance {
    cpu: Duration,
    output_bytes: usize,
    /// Set when a job could not be run. The others then wait for the next attempt too.
    postponed: Option<String>,
}

/// Whether the tenant exists only for conversions, the canary or the jury's reruns.
pub(crate) fn is_internal(tenant: &TenantId) -> bool {
    tenant.is_for_reruns()
        || tenant
            .name()
            .is_some_and(|name| name.ends_with(INTERNAL) || name == judging::tenants::CANARY_TENANT)
}

/// Returns the name of the tenant that owns a problem.
pub(super) fn owner_of(problem: &ProblemId) -> &str {
    problem
        .split_tenant_and_name()
        .map_or(OPERATOR_TENANT, |it| it.0)
}

impl Service {
    /// Whether this process or a known member of its cluster has sandboxes.
    pub(crate) fn has_judgehost(&self) -> bool {
        let availability = &self.problems.availability;
        let mut found = availability.pools.is_some();
        if let Some(members) = &availability.members {
            members.for_each_member(|member| found |= member.role == MemberRole::Judgehost);
        }
        found
    }

    /// Runs a converter for a problem and waits for its result.
    pub(super) async fn convert(
        &self,
        problem: &ProblemId,
        job: ConverterJob,
        allowance: &mut Allowance,
    ) -> Result<ConverterOutput, ConverterError> {
        self.check_installed(job.converter)?;
        if let Some(why) = &allowance.postponed {
            return Err(ConverterError::Pending(why.clone()));
        }
        if allowance.cpu >= PACKAGE_CPU || allowance.output_bytes >= PACKAGE_BYTES {
            return Err(ConverterError::Failed(format!(
                "the package's converters have used up their {} s or {} MiB of output",
                PACKAGE_CPU.as_secs(),
                PACKAGE_BYTES >> 20
            )));
        }
        let result = match self.run_converter(problem, job).await {
            Ok(Some(report)) => {
                allowance.cpu += report
                    .runs
                    .iter()
                    .map(|it| it.evidence.cpu)
                    .sum::<Duration>();
                result_of(&report).ok_or_else(|| {
                    let verdict = report.verdict.code();
                    let reason = report.staff_message;
                    tracing::warn!(%problem, verdict, reason, "a converter could not be run");
                    let why = match report.verdict {
                        Verdict::Tle => "the machine was too busy to finish it",
                        _ => "no sandbox could run it; the server log has the reason",
                    };
                    why.to_owned()
                })
            }
            Ok(None) => Err("it is still queued".to_owned()),
            Err(refusal) => Err(refusal.to_one_line()),
        };
        let converted = result
            .map_err(|why| ConverterError::Pending(allowance.postponed.insert(why).clone()))??;
        allowance.output_bytes += converted.output.len() + converted.log.len();
        Ok(converted)
    }

    /// Checks that a single server has the converter. Judgehosts do not announce internal
    /// languages, and pass on the jobs that they cannot run.
    fn check_installed(&self, converter: Converter) -> Result<(), ConverterError> {
        let name = converter.name();
        let availability = &self.problems.availability;
        let (Some(pools), None) = (&availability.pools, &availability.members) else {
            return Ok(());
        };
        let mut toolchains = pools.all().iter().map(|pool| pool.toolchains());
        let language = self.problems.catalogue.get(name);
        let why = if !language.is_some_and(|it| toolchains.any(|one| one.is_installed(it))) {
            "it is not installed where the sandboxes can use it"
        } else if pools.unavailable_reason(name).is_some() {
            "it failed its self-test; the server log has the reason"
        } else {
            return Ok(());
        };
        Err(ConverterError::Unavailable(why.to_owned()))
    }

    /// Returns the report of a job's run, or `None` if it is still queued.
    ///
    /// The idempotency key makes all gateways share one run for each job and day, also across
    /// restarts. If that run is of no use, the job is run again without a key.
    async fn run_converter(
        &self,
        problem: &ProblemId,
        job: ConverterJob,
    ) -> Result<Option<VerdictReport>, Refusal> {
        let tenant = TenantId::named(&format!("{}{INTERNAL}", owner_of(problem)));
        let caller = Caller::new(tenant, "converter".into(), Role::Service.into());
        let mut submission = submission_of(&caller, job, self.now());
        loop {
            let receipt = self.take(&caller, Box::new(submission.clone())).await?;
            let ran = self
                .runs()
                .wait_for_run(&caller, receipt.submission, QUEUE_TIMEOUT)
                .await?;
            let is_useless = |report: &VerdictReport| result_of(report).is_none();
            if !receipt.repeated || !ran.report.as_ref().is_some_and(is_useless) {
                return Ok(ran.report);
            }
            (submission.id, submission.idempotency_key) = (SubmissionId(Uuid::now_v7()), None);
        }
    }
}

fn submission_of(caller: &Caller, job: ConverterJob, now: Timestamp) -> Submission {
    let spec = RunSpec {
        files: vec![File::source("run", job.converter.script())],
        inputs: vec![Input {
            stdin: job.input,
            expected: None,
        }],
        limits: Limits {
            cpu: CPU,
            wall: CPU * 6,
            memory_bytes: Some(MEMORY_BYTES),
            output_bytes: MAX_OUTPUT_BYTES,
            file_bytes: MAX_OUTPUT_BYTES,
            processes: 16,
            ..Limits::default()
        },
        ..RunSpec::default()
    };
    let head = spec.summary(false);
    let files = spec.pack();
    // The key covers the limits too, because other versions of Gavel may have other ones.
    let hash = judging::ids::ContentHash::of(&files[0].content);
    Submission {
        id: SubmissionId(Uuid::now_v7()),
        problem: "".into(),
        language: job.converter.name().into(),
        entry_point: None,
        extras: Extras {
            snippet: Some(head),
            ..Extras::default()
        },
        files,
        tenant: caller.tenant.clone(),
        user: caller.user.clone(),
        contest: None,
        team: None,
        priority: Priority::Normal,
        received_at: now,
        idempotency_key: Some(format!("{hash}-{}", now.0 / DAY_MS)),
    }
}

/// Returns what a run says about its input, or `None` if another run may give another result.
fn result_of(report: &VerdictReport) -> Option<Result<ConverterOutput, ConverterError>> {
    let run = report.runs.first()?;
    let failed = |why: String| Some(Err(ConverterError::Failed(why)));
    let output = run.output(STDOUT)?;
    let log = run.output(STDERR)?;
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    match run.verdict {
        // The run only exceeded its wall-clock time, so the machine was overloaded.
        Verdict::Tle if run.evidence.cpu < report.time_limit => None,
        Verdict::Tle => failed(format!("it took more than {} s", CPU.as_secs())),
        Verdict::Mle => failed(format!("it needs more than {} MiB", MEMORY_BYTES >> 20)),
        Verdict::Ac | Verdict::Rte
            if [output.kept, log.kept].contains(&OutputCompleteness::Expired) =>
        {
            None
        }
        Verdict::Ac if output.kept == OutputCompleteness::Whole => Some(Ok(ConverterOutput {
            output: text(output.content),
            log: text(log.content),
        })),
        Verdict::Ac | Verdict::Ole => {
            failed(format!("it wrote more than {} MiB", MAX_OUTPUT_BYTES >> 20))
        }
        Verdict::Rte if log.content.is_empty() => failed(run.message.clone()),
        Verdict::Rte => failed(format!("{:.300}", text(log.content))),
        _ => None,
    }
}
