//! A test fixture with all the actors between a job and its verdict, started on the test's own
//! arbiter.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use actix::Addr;
use judging::events::Event;
use judging::ids::{JudgementId, LanguageId, ProblemId, SubmissionId, TenantId, Timestamp, UserId};
use judging::judgements::VerdictReport;
use judging::submissions::{Priority, SourceFile, Submission};
use sandboxes::languages::Catalogue;
use sandboxes::native::{MAX_NATIVE_PROGRAM_BYTES, NativeBackend, NativeConfig};
use sandboxes::root::{HostFs, PasswdEntry, RootPlan};
use sandboxes::sandbox::{Backend, Slot};
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};
use tempfile::TempDir;
use uuid::Uuid;

use super::{MemoryJobs, MemoryLog, Script, ScriptedBackend};
use crate::breaker::BreakerConfig;
use crate::compile_cache::CompileCache;
use crate::job_source::Job;
use crate::judge::{
    JudgeEnvironment, JudgingOptions, MeasurementLocks, OptionsBySubmission, PrecompiledPackages,
    TranscriptMode,
};
use crate::pool::{
    FallbackStep, HostResources, Pool, PoolBounds, PoolConfig, PoolHandle, PoolKind, Pools,
    Routing, WarmTarget,
};
use crate::problems::ProblemLibrary;
use crate::scheduler::Scheduler;
use crate::toolchains::Toolchains;

const FIRST_UID: u32 = 70_000;

const TOY: &str = r#"
id = "toy"
name = "Toy"
extensions = ["toy", "py"]
source.default = "main.toy"
artifact = "sources"
programs.toy = ["/usr/bin/toy"]
version.args = ["{toy}", "--version"]
run.args = ["{toy}", "{entry}"]

[entry]
kind = "file"
prefer = ["main.toy"]

[[compile]]
args = ["{toy}", "--check", "{sources}"]

[self_test]
source = "sum"
"#;

/// A problem package to be written.
pub(crate) struct Package {
    pub(crate) id: &'static str,
    pub(crate) yaml: &'static str,
    /// Input and answer of each secret testcase.
    pub(crate) testcases: Vec<(String, String)>,
    /// Path below the package and content.
    pub(crate) files: Vec<(&'static str, String)>,
    pub(crate) time_limit: Option<&'static str>,
}

impl Package {
    /// A pass-fail problem: print the number that is the input. Inputs are 1 to `count`.
    pub(crate) fn echo(id: &'static str, count: u32) -> Self {
        Self {
            id,
            yaml: "name: Echo\n",
            testcases: (1..=count)
                .map(|n| (n.to_string(), n.to_string()))
                .collect(),
            files: Vec::new(),
            time_limit: Some("1"),
        }
    }

    pub(crate) fn write(&self, problems: &Path) {
        let root = problems.join(self.id);
        let write = |path: &str, content: &str| {
            let path = root.join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, content).unwrap();
        };
        write("problem.yaml", self.yaml);
        for (index, (input, answer)) in self.testcases.iter().enumerate() {
            write(&format!("data/secret/{:03}.in", index + 1), input);
            write(&format!("data/secret/{:03}.ans", index + 1), answer);
        }
        for (path, content) in &self.files {
            write(path, content);
        }
        if let Some(limit) = self.time_limit {
            write(".timelimit", limit);
        }
    }
}

pub(crate) struct World {
    pub(crate) env: Arc<JudgeEnvironment>,
    pub(crate) scheduler: Addr<Scheduler>,
    pub(crate) pool: PoolHandle,
    pub(crate) script: Arc<Script>,
    pub(crate) log: Arc<MemoryLog>,
    pub(crate) jobs: Arc<MemoryJobs>,
    pub(crate) supervision: Supervision,
    pub(crate) dir: TempDir,
}

/// A pool of containers with `live` slots kept ready.
fn pool_config(
    host: &HostResources,
    toolchains: Toolchains,
    slots: Vec<Slot>,
    live: usize,
) -> PoolConfig {
    PoolConfig {
        kind: PoolKind::Container,
        host: host.clone(),
        memory_bytes: 0,
        target: WarmTarget {
            min: live,
            spare: 1,
        },
        health_check: Duration::from_hours(1),
        toolchains,
        origin: "host".to_owned(),
        sandbox_bytes: None,
        budget_cause: "the test machine is small; use a larger one".to_owned(),
        max_leases: slots.len(),
        slots,
        bounds: PoolBounds {
            default_memory_bytes: 256 << 20,
            max_memory_bytes: 1 << 30,
            max_compile_memory_bytes: 2 << 30,
            max_program_bytes: MAX_NATIVE_PROGRAM_BYTES,
        },
        breaker: BreakerConfig::default(),
    }
}

impl World {
    /// Creates a judgehost with `slots` scripted slots and these problems. Its toolchains are not
    /// tested yet.
    pub(crate) fn new(slots: u32, packages: &[Package]) -> Self {
        Self::warm(slots, slots, packages)
    }

    /// Like `new`, with `live` slots kept ready.
    pub(crate) fn warm(slots: u32, live: u32, packages: &[Package]) -> Self {
        Self::scripted(slots, live, packages, &["host"])
    }

    /// Like `new`, plus a trusted pool that has no language but is the first pool's fallback.
    pub(crate) fn with_a_mute_pool(slots: u32, packages: &[Package]) -> Self {
        Self::scripted(slots, slots, packages, &["host", "mute"])
    }

    /// Like `with_a_mute_pool`, but the first pool is the one without a language.
    pub(crate) fn with_a_mute_first_pool(slots: u32, packages: &[Package]) -> Self {
        Self::scripted(slots, slots, packages, &["mute", "host"])
    }

    /// Creates a pool for each of these roots. Only `host` has the language.
    fn scripted(slots: u32, live: u32, packages: &[Package], roots: &[&str]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(dir.path().join("host/usr/bin")).unwrap();
        std::fs::write(dir.path().join("host/usr/bin/toy"), "").unwrap();
        let script = Arc::new(Script::default());
        let backend = Arc::new(ScriptedBackend(Arc::clone(&script)));
        let toolchains = roots.iter().map(|root| {
            let catalogue = vec![("toy.toml".to_owned(), TOY.to_owned())];
            let catalogue = Catalogue::from_texts(catalogue).unwrap();
            Toolchains::new(catalogue, HostFs::rooted_at(dir.path().join(root)))
        });
        let toolchains = toolchains.collect();
        let slots = (0..slots).map(|index| Slot { index, cpu: index }).collect();
        let live = live as usize;
        Self::start(dir, packages, backend, script, toolchains, slots, live)
    }

    /// Creates a judgehost with the native backend and this machine's toolchains. Under nextest it
    /// has one slot, whose CPU and user no concurrent test shares.
    pub(crate) fn real(packages: &[Package]) -> Self {
        let Ok(turn) = std::env::var("NEXTEST_TEST_GLOBAL_SLOT") else {
            return Self::real_on_every_cpu(packages);
        };
        let own = Slot::nth(turn.parse().unwrap());
        Self::native(packages, &[own.cpu], FIRST_UID + own.index)
    }

    /// Like `real`, with a slot on every CPU, for tests that `.config/nextest.toml` gives the whole
    /// machine.
    pub(crate) fn real_on_every_cpu(packages: &[Package]) -> Self {
        Self::native(packages, &crate::pool::resources::allowed_cpus(), FIRST_UID)
    }

    fn native(packages: &[Package], cpus: &[u32], first_uid: u32) -> Self {
        let slots = crate::pool::slots_on_cpus(cpus, u32::MAX);
        let accounts = slots.iter().map(|slot| PasswdEntry {
            name: format!("slot{}", slot.index),
            id: first_uid + slot.index,
        });
        let accounts: Vec<_> = accounts.collect();
        let host = HostFs::local();
        let catalogue = Catalogue::load().unwrap();
        let root = RootPlan::of_host(&host, &catalogue, &accounts);
        let config = NativeConfig {
            first_uid,
            ..NativeConfig::new(root)
        };
        let backend = Arc::new(NativeBackend::new(config).unwrap());
        let dir = tempfile::tempdir().unwrap();
        let toolchains = vec![Toolchains::new(catalogue, host)];
        let live = slots.len();
        Self::start(
            dir,
            packages,
            backend,
            Arc::default(),
            toolchains,
            slots,
            live,
        )
    }

    fn start(
        dir: TempDir,
        packages: &[Package],
        backend: Arc<dyn Backend>,
        script: Arc<Script>,
        toolchains: Vec<Toolchains>,
        slots: Vec<Slot>,
        live: usize,
    ) -> Self {
        let mut toolchains = toolchains.into_iter();
        for package in packages {
            package.write(&dir.path().join("problems"));
        }
        let clock = SystemClock::shared();
        let supervision = Supervision::new(Faults::on(), |escalation| panic!("{escalation:?}"));
        let host = HostResources::new(8 << 30);
        let config = pool_config(&host, toolchains.next().unwrap(), slots, live);
        let others = toolchains.map(|toolchains| {
            let kind = PoolKind::Trusted;
            let config = config.clone();
            // On CPUs of its own, so that it is never busy because the first one is.
            let after = config.slots.len() as u32;
            let slots = config.slots.iter().map(|slot| Slot {
                cpu: slot.cpu + after,
                ..*slot
            });
            let config = PoolConfig {
                kind,
                toolchains,
                slots: slots.collect(),
                ..config
            };
            let backend = Arc::new(ScriptedBackend(Arc::default()));
            Pool::start(config, backend, Arc::clone(&clock), &supervision)
        });
        let others: Vec<_> = others.collect();
        let mut routing = Routing::default();
        let link = |other: &PoolHandle| FallbackStep {
            from: PoolKind::Container,
            to: other.kind(),
        };
        routing.fallbacks.0.extend(others.iter().map(link));
        let pool = Pool::start(config, backend, Arc::clone(&clock), &supervision);
        let log = Arc::new(MemoryLog::default());
        let jobs = Arc::new(MemoryJobs::default());
        let env = Arc::new(JudgeEnvironment {
            judgehost: "here".to_owned(),
            library: ProblemLibrary::load(vec![dir.path().join("problems")], dir.path()),
            cache: CompileCache::open(&dir.path().join("cache"), 64 << 20).unwrap(),
            pools: Pools::new(host, pool.clone(), others, routing),
            events: log.clone(),
            jobs: jobs.clone(),
            clock,
            testlib: std::env::var_os("GAVEL_TEST_TESTLIB").map(Into::into),
            measuring: MeasurementLocks::default(),
            precompiled_packages: PrecompiledPackages::default(),
            options: OptionsBySubmission::default(),
            transcripts: TranscriptMode::default(),
            fork_policy: crate::judge::ForkPolicy::default(),
            repeat_margin: 0.1,
            spreads: true,
            build_time_limit: Duration::from_secs(30),
        });
        assert_eq!(env.library.load_report().broken, []);
        let scheduler = Scheduler::start(Arc::clone(&env), &supervision);
        Self {
            env,
            scheduler,
            pool,
            script,
            log,
            jobs,
            supervision,
            dir,
        }
    }

    /// Starts another pool on the same machine and CPUs, with the same backend.
    pub(crate) fn beside(&self, kind: PoolKind) -> PoolHandle {
        let config = PoolConfig {
            kind,
            ..self.pool.config().clone()
        };
        let backend = Arc::new(ScriptedBackend(Arc::clone(&self.script)));
        Pool::start(config, backend, SystemClock::shared(), &self.supervision)
    }

    /// Submits a program in the toy language as a first attempt.
    pub(crate) fn submit(&self, problem: &str, program: &str) -> SubmissionId {
        self.submit_attempt(problem, "toy", program, 1)
    }

    /// Judges one file in a language of this machine.
    pub(crate) async fn judge_file(
        &self,
        problem: &str,
        language: &str,
        name: &str,
        source: &str,
    ) -> VerdictReport {
        self.judge_files(problem, language, &[(name, source)]).await
    }

    /// Judges files in a language of this machine.
    pub(crate) async fn judge_files(
        &self,
        problem: &str,
        language: &str,
        files: &[(&str, &str)],
    ) -> VerdictReport {
        self.judge_with_entry(problem, language, None, files).await
    }

    /// Like `judge_files`, with an entry point.
    pub(crate) async fn judge_with_entry(
        &self,
        problem: &str,
        language: &str,
        entry_point: Option<&str>,
        files: &[(&str, &str)],
    ) -> VerdictReport {
        let id = self.submit_files(problem, language, entry_point, files, 1);
        self.verdict(id).await
    }

    /// Like `judge_file`, with judging options.
    pub(crate) async fn judge_with_options(
        &self,
        problem: &str,
        language: &str,
        name: &str,
        source: &str,
        options: JudgingOptions,
    ) -> VerdictReport {
        let id = self.submit_files(problem, language, None, &[(name, source)], 1);
        let _held = self.env.options.set_scoped(id, options);
        self.verdict(id).await
    }

    /// Submits one file in a language of this machine as a first attempt.
    pub(crate) fn submit_source(
        &self,
        problem: &str,
        language: &str,
        name: &str,
        source: &str,
    ) -> SubmissionId {
        self.submit_files(problem, language, None, &[(name, source)], 1)
    }

    pub(crate) fn submit_attempt(
        &self,
        problem: &str,
        language: &str,
        program: &str,
        attempt: u32,
    ) -> SubmissionId {
        let files = [("main.toy", program)];
        self.submit_files(problem, language, None, &files, attempt)
    }

    fn submit_files(
        &self,
        problem: &str,
        language: &str,
        entry_point: Option<&str>,
        files: &[(&str, &str)],
        attempt: u32,
    ) -> SubmissionId {
        let file = |(name, content): &(&str, &str)| SourceFile {
            name: (*name).to_owned(),
            content: content.as_bytes().to_vec(),
        };
        let id = SubmissionId(Uuid::now_v7());
        let submission = Submission {
            id,
            problem: ProblemId::from(problem),
            language: LanguageId::from(language),
            entry_point: entry_point.map(str::to_owned),
            files: files.iter().map(file).collect(),
            tenant: TenantId::from("tests"),
            user: UserId::from("tester"),
            contest: None,
            team: None,
            priority: Priority::Normal,
            received_at: Timestamp(0),
            idempotency_key: None,
            extras: Default::default(),
        };
        self.jobs.push(Job {
            judgement: JudgementId {
                submission: id,
                generation: 1,
            },
            submission: Arc::new(submission),
            package: None,
            attempt,
        });
        id
    }

    /// Waits for the verdict of a submission.
    pub(crate) async fn verdict(&self, id: SubmissionId) -> VerdictReport {
        loop {
            let grown = self.log.grown.notified();
            let found = self.log.events().into_iter().find_map(|event| match event {
                Event::Judged(report) if report.judgement.submission == id => Some(*report),
                _ => None,
            });
            if let Some(found) = found {
                return found;
            }
            grown.await;
        }
    }

    /// Submits and waits.
    pub(crate) async fn judge(&self, problem: &str, program: &str) -> VerdictReport {
        let id = self.submit(problem, program);
        self.verdict(id).await
    }

    /// The events of a submission, by name.
    pub(crate) fn story(&self, id: SubmissionId) -> Vec<String> {
        let events = self
            .log
            .events()
            .into_iter()
            .filter(|event| event.submission() == id);
        events
            .map(|event| match event {
                Event::SubmissionAccepted(_) => "accepted".to_owned(),
                Event::JudgingStarted { attempt, .. } => format!("started {attempt}"),
                Event::Compiled { compile, .. } => format!("compiled {}", compile.success),
                Event::RunJudged { run, .. } => format!("{} {}", run.testcase, run.verdict),
                Event::Judged(report) => format!("judged {}", report.verdict),
                Event::Amended(amendment) => amendment.action.name().to_owned(),
            })
            .collect()
    }
}
