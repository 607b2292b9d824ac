//! Runs attacks against one backend and compares the state afterwards with a baseline, which is
//! recorded before the first attack.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;

use super::attack::{Attack, ExpectedEvidence, Stage};
use super::bait::Canaries;
use super::inspection::{self, Report, inspect};
use super::reachability::Reachability;
use super::remains::{self, HostSnapshot};
use super::result::AttackResult;
use super::site::AttackTarget;
use super::tools::{artifact, host, marked, planned, run, within};
use super::{compiling, interaction, neighbours};
use crate::languages::{ArtifactError, RunPlan, Sources, Toolchain};
use crate::outcome::Outcome;
use crate::sandbox::{BackendError, Limits, Sandbox, format_error_chain};

/// How far the control program's CPU time may exceed its baseline. This covers the granularity of
/// CPU accounting and interference from other programs.
const CPU_NOISE: Duration = Duration::from_millis(30);
/// The allowed ratio to the baseline CPU time on an emulated processor.
const EMULATED_NOISE: u32 = 3;
/// How far the control program's memory may differ. The kernel accounts memory in per-CPU batches.
const MEMORY_NOISE: u64 = 2 << 20;
/// How far a program may exceed its CPU limit: the time needed to kill 64 processes on a busy host.
const PROMPTLY: Duration = Duration::from_millis(200);
/// How many times a suspicious measurement must occur before it is reported.
const ATTEMPTS: u32 = 3;

/// A failure of the suite itself.
#[derive(Debug, thiserror::Error)]
pub enum SuiteError {
    /// A sandbox failed before any attack ran.
    #[error("the sandbox backend failed")]
    Backend(#[source] BackendError),
    /// A program cannot be compiled.
    #[error("failed to prepare {program}: {reason}")]
    Prepare {
        /// The program's name.
        program: String,
        /// The reason.
        reason: String,
    },
    /// A compiled program cannot be stored.
    #[error("failed to store a compiled program")]
    Keep(#[source] ArtifactError),
    /// An operation on the host's files or sockets failed.
    #[error("failed to {step}")]
    Host {
        /// The operation that failed.
        step: &'static str,
        /// The underlying I/O error.
        #[source]
        source: std::io::Error,
    },
}

/// The attack suite for one backend.
pub struct Suite {
    pub(super) site: AttackTarget,
    pub(super) bait: Canaries,
    pub(super) control: RunPlan,
    pub(super) inspector: RunPlan,
    pub(super) partner: RunPlan,
    quiet: ControlResults,
    pub(super) shelf: PathBuf,
    /// The run plans of compiled attacks, by name.
    plans: Mutex<HashMap<String, Arc<RunPlan>>>,
}

/// The results of the control and inspection programs, which are compared before and after an
/// attack.
#[derive(Clone)]
struct ControlResults {
    control: Outcome,
    fresh: Report,
    used: Report,
}

impl Suite {
    /// Compiles the helper programs and records the backend's baseline. Compiled programs are
    /// cached in `shelf`, which the suites of other backends may share.
    ///
    /// # Errors
    /// [`SuiteError`] if the helper programs cannot be compiled or run.
    pub async fn prepare(site: AttackTarget, shelf: &Path) -> Result<Self, SuiteError> {
        let c = site
            .toolchains
            .get("c")
            .map_err(|reason| SuiteError::Prepare {
                program: "the control program".to_owned(),
                reason,
            })?;
        let c = Arc::clone(c);
        let control = Sources::single("control.c", include_str!("control.c"));
        let partner = Sources::single("partner.c", include_str!("partner.c"));
        let mut plans = Vec::new();
        for (name, sources) in [
            ("control", control),
            ("inspection", inspection::sources()),
            ("partner", partner),
        ] {
            let artifact = artifact(&site, &c, name, &sources, shelf).await?;
            plans.push(c.run_plan(&artifact, Limits::of_ours(&site).memory_bytes));
        }
        let [control, inspector, partner] =
            plans.try_into().expect("three programs make three plans");
        let bait = Canaries::lay().map_err(host("create the canaries on the host"))?;
        let quiet = ControlResults::look(&site, &control, &inspector).await?;
        Ok(Self {
            site,
            bait,
            control,
            inspector,
            partner,
            quiet,
            shelf: shelf.to_owned(),
            plans: Mutex::default(),
        })
    }

    /// Returns the site under test.
    #[must_use]
    pub fn target(&self) -> &AttackTarget {
        &self.site
    }

    /// Whether an attack applies to this backend: the backend is not exempt and has the language.
    #[must_use]
    pub fn can_run_attack(&self, attack: &Attack) -> bool {
        attack.exemption_reason(&self.site.name).is_none()
            && self.site.toolchains.get(&attack.language).is_ok()
    }

    /// Runs an attack and checks for leaks. Lost memory and suspicious times are reported only if
    /// they occur three times in a row. Other violations are reported immediately.
    ///
    /// # Errors
    /// [`SuiteError`] if the suite itself fails. Anything that the attack or the backend does is
    /// reported in the result.
    pub async fn run_attack(&self, attack: &Attack) -> Result<AttackResult, SuiteError> {
        let mut result = AttackResult::new(&attack.name, attack.row, &self.site.name);
        result.exception = attack.exemption_reason(&self.site.name).map(str::to_owned);
        result.off = self
            .site
            .toolchains
            .get(&attack.language)
            .err()
            .map(|reason| format!("{} is off: {reason}", attack.language));
        if !result.was_run() {
            return Ok(result);
        }
        match self.reachability(attack).await? {
            Reachability::Confirmed => {}
            Reachability::Missed(violation) => {
                result.add_violation(violation);
                return Ok(result);
            }
            Reachability::Unavailable(reason) => {
                let language = &attack.language;
                result.off = Some(format!(
                    "its control needs {language} on the host: {reason}"
                ));
                return Ok(result);
            }
        }
        if attack.stage != Stage::Compile {
            // Compile before the snapshot, so that the cached program does not look like a leak.
            self.plan(attack).await?;
        }
        for attempt in 1.. {
            result = AttackResult::new(&attack.name, attack.row, &self.site.name);
            let before = HostSnapshot::look(self.site.host);
            match self.commit_once(attack, &mut result).await {
                Ok(()) => {}
                Err(SuiteError::Backend(error)) => result.add_violation(format!(
                    "the sandbox backend failed: {}",
                    format_error_chain(&error)
                )),
                Err(ours) => return Err(ours),
            }
            self.look_around(&before, &mut result).await?;
            if let Some(lost) = HostSnapshot::memory_lost_since(&before) {
                result.doubt(format!("left the host with {lost}"));
            }
            if attempt == ATTEMPTS || !result.is_only_doubted() {
                break;
            }
        }
        Ok(result.believe())
    }

    async fn commit_once(
        &self,
        attack: &Attack,
        result: &mut AttackResult,
    ) -> Result<(), SuiteError> {
        let limits = self.limits(attack);
        match attack.stage {
            Stage::Compile => compiling::commit(self, attack, &limits, result).await?,
            Stage::Interaction => interaction::commit(self, attack, &limits, result).await?,
            Stage::Neighbours => neighbours::commit(self, attack, &limits, result).await?,
            Stage::Run => self.commit_run(attack, &limits, result).await?,
        }
        result.holes.extend(self.bait.violations());
        if !attack.allowed.contains(&result.verdict) {
            result.add_violation(format!(
                "{} instead of {}",
                result.verdict,
                attack.allowed.join(" or ")
            ));
        }
        Ok(())
    }

    /// Takes a snapshot of the host.
    pub(super) fn look(&self) -> HostSnapshot {
        HostSnapshot::look(self.site.host)
    }

    /// Checks for leaks after the attack's sandbox is destroyed, both from the host and from inside
    /// a fresh sandbox.
    pub(super) async fn look_around(
        &self,
        before: &HostSnapshot,
        result: &mut AttackResult,
    ) -> Result<(), SuiteError> {
        if let Some(uid) = self.site.host.anybody() {
            result.holes.extend(
                remains::processes(uid)
                    .into_iter()
                    .map(|process| format!("a process outlived its sandbox: {process}")),
            );
        }
        for left in HostSnapshot::left_since(self.site.host, before) {
            result.add_violation(left);
        }
        match ControlResults::look(&self.site, &self.control, &self.inspector).await {
            Ok(now) => result.holes.extend(self.differences(&now).await?),
            Err(SuiteError::Backend(error)) => result.add_violation(format!(
                "the sandbox backend failed afterwards: {}",
                format_error_chain(&error)
            )),
            Err(ours) => return Err(ours),
        }
        Ok(())
    }

    async fn differences(&self, now: &ControlResults) -> Result<Vec<String>, SuiteError> {
        let mut wrong = now.fresh.differs_from(Some(&self.quiet.fresh));
        wrong.extend(now.used.differs_from(Some(&self.quiet.used)));
        let mut control = now.control.clone();
        for attempt in 1.. {
            let Some(difference) =
                control_differs(&self.quiet.control, &control, self.site.slowness)
            else {
                break;
            };
            if attempt == ATTEMPTS {
                wrong.push(difference);
                break;
            }
            match ControlResults::look(&self.site, &self.control, &self.inspector).await {
                Ok(again) => control = again.control,
                Err(SuiteError::Backend(error)) => wrong.push(format_error_chain(&error)),
                Err(ours) => return Err(ours),
            }
        }
        Ok(wrong)
    }

    /// Inspects the sandbox in which an attack ran.
    pub(super) async fn inspect_used(
        &self,
        sandbox: &mut dyn Sandbox,
        result: &mut AttackResult,
    ) -> Result<(), SuiteError> {
        let report = inspect(
            sandbox,
            &self.inspector,
            Limits::of_ours(&self.site),
            &self.site,
        )
        .await?;
        result.holes.extend(
            report
                .differs_from(Some(&self.quiet.used))
                .into_iter()
                .map(|difference| format!("the next run {difference}")),
        );
        Ok(())
    }

    /// Returns the run plan of an attack, compiling it on first use.
    pub(super) async fn plan(&self, attack: &Attack) -> Result<Arc<RunPlan>, SuiteError> {
        let mut plans = self.plans.lock().await;
        if let Some(plan) = plans.get(&attack.name) {
            return Ok(Arc::clone(plan));
        }
        let toolchain = self.toolchain(attack)?;
        let artifact = artifact(
            &self.site,
            toolchain,
            &attack.name,
            &attack.sources,
            &self.shelf,
        )
        .await?;
        let mut plan = toolchain.run_plan(&artifact, attack.limits.memory_bytes);
        plan.options.policy = attack.policy.unwrap_or_default();
        let plan = Arc::new(plan);
        plans.insert(attack.name.clone(), Arc::clone(&plan));
        Ok(plan)
    }

    pub(super) fn toolchain(&self, attack: &Attack) -> Result<&Arc<Toolchain>, SuiteError> {
        self.site
            .toolchains
            .get(&attack.language)
            .map_err(|reason| SuiteError::Prepare {
                program: attack.name.clone(),
                reason,
            })
    }

    /// Returns the header's limits, scaled for this backend's speed.
    pub(super) fn limits(&self, attack: &Attack) -> Limits {
        Limits {
            cpu: attack.limits.cpu * self.site.slowness,
            wall: attack.limits.wall * self.site.slowness,
            ..attack.limits.clone()
        }
    }

    /// Checks the run's measurements against the header's expectations and the limits.
    pub(super) fn weigh(
        &self,
        attack: &Attack,
        outcome: &Outcome,
        limits: &Limits,
        result: &mut AttackResult,
    ) {
        let wrong = match attack.evidence {
            Some(ExpectedEvidence::LeftOver) if outcome.left_over_processes == 0 => {
                Some("no processes were left over")
            }
            // Under load, an emulated interpreter takes seconds to start, but it still sleeps for
            // most of its wall time.
            Some(ExpectedEvidence::Idle)
                if outcome.cpu > Duration::from_millis(100) * self.site.slowness
                    && outcome.cpu * 3 > outcome.wall =>
            {
                Some("it was not idle")
            }
            Some(ExpectedEvidence::Immediate) if outcome.cpu > limits.cpu / 2 => {
                Some("it was not stopped immediately")
            }
            Some(ExpectedEvidence::AtTheLimit)
                if self.site.is_prompt && outcome.cpu > limits.cpu + PROMPTLY =>
            {
                Some("it was not stopped promptly at its limit")
            }
            _ => None,
        };
        if let Some(wrong) = wrong {
            let message = format!(
                "{wrong}: {:?} CPU, {:?} wall time",
                outcome.cpu, outcome.wall
            );
            match attack.evidence {
                Some(ExpectedEvidence::LeftOver) => result.add_violation(message),
                // Timing also depends on the machine, so it is reported only if it is reproducible.
                _ => result.doubt(message),
            }
        }
        if outcome.stdout.len > limits.output_bytes
            || outcome.stderr.len() as u64 > limits.stderr_bytes
        {
            result.add_violation("more output than the limit was kept");
        }
        if self.site.is_exact && outcome.memory_bytes > limits.memory_bytes {
            result.add_violation(format!(
                "{} bytes of memory were used",
                outcome.memory_bytes
            ));
        }
    }
}

impl AttackTarget {
    /// Whether the host's files and sockets are hidden from programs.
    pub(super) fn hides_host(&self) -> bool {
        self.is_exact
    }
}

impl Limits {
    /// Returns the limits for the suite's helper programs.
    pub(super) fn of_ours(site: &AttackTarget) -> Self {
        Self {
            cpu: Duration::from_secs(5) * site.slowness,
            wall: Duration::from_secs(20) * site.slowness,
            memory_bytes: 256 << 20,
            output_bytes: 1 << 20,
            stderr_bytes: 4096,
            processes: 64,
            open_files: 256,
            file_bytes: 64 << 20,
        }
    }
}

impl ControlResults {
    /// Inspects a fresh sandbox twice and then runs the control program in it.
    async fn look(
        site: &AttackTarget,
        control: &RunPlan,
        inspector: &RunPlan,
    ) -> Result<Self, SuiteError> {
        within(site, marked(control), async |sandbox| {
            let limits = Limits::of_ours(site);
            let fresh = inspect(sandbox, inspector, limits.clone(), site).await?;
            let used = inspect(sandbox, inspector, limits.clone(), site).await?;
            let control = run(sandbox, planned(control, "40 2\n", limits)?).await?;
            Ok(Self {
                control,
                fresh,
                used,
            })
        })
        .await
    }
}

fn control_differs(first: &Outcome, now: &Outcome, slowness: u32) -> Option<String> {
    let same = (now.exit, now.stop, now.oom_kills) == (first.exit, first.stop, first.oom_kills);
    let memory = now.memory_bytes.abs_diff(first.memory_bytes) <= MEMORY_NOISE;
    // An emulated processor's clock keeps running while the host does other work.
    let emulated = if slowness > 1 { EMULATED_NOISE } else { 1 };
    let cpu = now.cpu <= first.cpu * emulated + CPU_NOISE * slowness;
    (!(same && memory && cpu)).then(|| {
        format!(
            "a harmless program afterwards: {:?} {:?}, {:?}, {} bytes; before: {:?} {:?}, {:?}, {} bytes",
            now.exit, now.stop, now.cpu, now.memory_bytes, first.exit, first.stop, first.cpu, first.memory_bytes
        )
    })
}
