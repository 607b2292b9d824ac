//! Submits a small program periodically, and reports whether it was judged correctly.
//!
//! The canary is a run, so it needs no problem. It passes admission, the log, the queue, the
//! compiler and a sandbox like any other. Its tenant is internal, so no client sees it.

use std::sync::Arc;
use std::time::Instant;

use gavel_config::canary::Canary;
use judging::drafts::RunRequestBody;
use judging::ids::TenantId;
use judging::run_spec::{Input, RunSpec};
use judging::submissions::Priority;
use judging::tenants::CANARY_TENANT;
use judging::verdicts::Verdict;
use sandboxes::languages::Language;
use uuid::Uuid;

use crate::runs::{RunDeadline, RunDraft};
use crate::{Caller, Role, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

/// Languages that are cheap to judge and usually installed.
const PREFERRED: [&str; 4] = ["c", "cpp", "python3", "bash"];

/// Submits the canaries, unless they are disabled. A wrong verdict is the result of a pass, and has
/// its own metric.
#[derive(Clone)]
pub struct CanaryJob {
    service: Arc<Service>,
    config: Canary,
    failing: metrics::Gauge,
    duration: metrics::Gauge,
}

impl CanaryJob {
    pub fn new(service: Arc<Service>, config: Canary) -> Self {
        Self {
            service,
            config,
            failing: metrics::gauge!("gavel_canary_failing"),
            duration: metrics::gauge!("gavel_canary_duration_seconds"),
        }
    }
}

impl Job for CanaryJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(self.config.interval.0).first_after(self.config.interval.0)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        if self.config.interval.0.is_zero() || !self.service.operations.is_judging {
            return Ok(Next::WhenWorkArrives);
        }
        let began = Instant::now();
        let result = self.service.judge_canary(&self.config).await;
        if let Err(reason) = &result {
            tracing::error!(reason, "the canary was not judged correctly");
            metrics::counter!("gavel_canary_failures_total").increment(1);
        }
        self.duration.set(began.elapsed());
        self.failing.set(u8::from(result.is_err()));
        metrics::counter!("gavel_canaries_total").increment(1);
        Ok(Next::Interval)
    }
}

impl Service {
    async fn judge_canary(&self, config: &Canary) -> Result<(), String> {
        let offered = match config.language.as_str() {
            "" => PREFERRED
                .into_iter()
                .find_map(|name| self.offered_language(name))
                .or_else(|| self.offered_languages().next())
                .ok_or("no language is available")?,
            name => self
                .offered_language(name)
                .ok_or("canary.language is not an available language")?,
        };
        let caller = Caller::new(
            TenantId::named(CANARY_TENANT),
            "canary".into(),
            Role::Service.into(),
        );
        let mut body = program(&offered.language);
        let max_time = self.runs().max_limits().time;
        let limits = &mut body.spec.limits;
        limits.cpu = limits.cpu.min(max_time);
        limits.wall = limits.wall.min(max_time);
        let deadline = RunDeadline::EachPhase(config.timeout.0);
        let ran = self
            .runs()
            .submit_and_wait(&caller, RunDraft::new(body), (), deadline)
            .await;
        let ran = ran.map_err(|refusal| refusal.to_one_line())?;
        let report = ran
            .and_then(|it| it.report)
            .ok_or_else(|| format!("it got no verdict within {}", config.timeout))?;
        if report
            .runs
            .iter()
            .map(|run| run.verdict)
            .eq([Verdict::Ac, Verdict::Wa])
        {
            return Ok(());
        }
        Err(format!(
            "it got {} in {}: {}",
            report.verdict,
            offered.language.id,
            report.staff_message.unwrap_or(report.message)
        ))
    }
}

/// Returns the language's self-test with two inputs. The second expects a wrong output, which
/// detects a judge that accepts everything.
fn program(language: &Language) -> RunRequestBody {
    let test = &language.self_test;
    // Random blank lines make the source new to the compile cache.
    let random = Uuid::new_v4().as_u128();
    let blank = String::from_iter((0..32).map(|bit| {
        if (random >> bit) & 1 == 0 {
            "\n"
        } else {
            " \n"
        }
    }));
    let input = |expected: &str| Input {
        stdin: test.input.clone().into_bytes(),
        expected: Some(expected.into()),
    };
    RunRequestBody {
        problem: None,
        metadata: None,
        language: language.id.clone(),
        source: Some(format!("{}{blank}", test.source).into_bytes()),
        entry_point: None,
        priority: Some(Priority::High),
        unbuffered: false,
        spec: RunSpec {
            inputs: vec![input(&test.output), input("a wrong answer")],
            ..RunSpec::default()
        },
    }
}
