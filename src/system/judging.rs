//! The half of a system that judges: pools, the scheduler, and where their work comes from.

use std::sync::Arc;
use std::time::Duration;

use actix::Addr;
use actors::autoscaler::Autoscaler;
use actors::clock::Clock;
use actors::event_log::EventLog;
use actors::job_source::{Classify, EmbeddedJobSource, JobSource, Weights};
use actors::judge::measure::{LimitMeasurer, MeasureLimits};
use actors::judge::{Environment, MadeAhead, Measuring, OptionsBySubmission};
use actors::language_tester::{LanguageTester, LeaveOff};
use actors::pool::Pools;
use actors::problems::ProblemLibrary;
use actors::scheduler::{Drain, Scheduler};
use actors::store::Store;
use actors::supervision::Supervision;
use anyhow::Context;
use cluster::judgehost::{AmqpJobs, HostLog, HostParts, SelfTest};
use futures_util::FutureExt;
use sandboxes::languages::Catalogue;

use super::settings::{compile_cache, name, testlib};
use super::{Keeping, Launch, pools};
use crate::amqp::{self, LocalShelf, Wire};
use crate::config::model::Config;

/// What the broker gets to take the last verdicts; they are kept in the outbox.
const LAST_WORDS: Duration = Duration::from_secs(10);

/// The half that judges.
pub(crate) struct Judging {
    /// Where slots come from.
    pub(crate) pools: Pools,
    /// Gives reports and drains.
    pub(crate) scheduler: Addr<Scheduler>,
    /// Submissions that are judged other than usual.
    pub(crate) options: OptionsBySubmission,
    /// What checks of packages run in.
    pub(crate) environment: Arc<Environment>,
    _autoscaler: Addr<Autoscaler>,
    background: Option<(Addr<LanguageTester>, Addr<LimitMeasurer>)>,
    /// What is pulled from the broker, in a cluster.
    pub(crate) jobs: Option<AmqpJobs>,
}

impl Judging {
    /// Lets running judgements end within `deadline`, gives the rest back, and destroys every sandbox.
    pub(crate) async fn stop(&self, deadline: Duration) {
        if let Some(jobs) = &self.jobs {
            jobs.stop_pulling();
        }
        if let Some((tester, measurer)) = &self.background {
            // One that is gone has left off.
            let _ = tokio::join!(tester.send(LeaveOff), measurer.send(LeaveOff));
        }
        let asked = self.scheduler.send(Drain { deadline });
        match tokio::time::timeout(deadline + Duration::from_secs(2), asked).await {
            Ok(Ok(report)) => tracing::info!(
                finished = report.finished,
                given_back = report.given_back,
                "drained"
            ),
            Ok(Err(error)) => tracing::error!(%error, "the scheduler could not drain"),
            Err(_) => tracing::error!("the scheduler did not drain in time"),
        }
        if let Some(jobs) = &self.jobs
            && tokio::time::timeout(deadline.min(LAST_WORDS), jobs.drained())
                .await
                .is_err()
        {
            tracing::warn!("the broker has not taken every verdict; they wait in the outbox");
        }
        if tokio::time::timeout(Duration::from_secs(5), self.pools.shut())
            .await
            .is_err()
        {
            tracing::error!("not every sandbox is gone");
        }
    }
}

/// What has time limits measured that nobody knows yet, in the background, whenever it is called. Does nothing where nobody judges.
pub(super) fn measure(judging: Option<&Judging>) -> Arc<dyn Fn() + Send + Sync> {
    let background = judging.and_then(|half| half.background.as_ref());
    let measurer = background.map(|(_, measurer)| measurer.clone());
    Arc::new(move || {
        if let Some(measurer) = &measurer {
            // A full mailbox holds the same message already.
            let _ = measurer.try_send(MeasureLimits);
        }
    })
}

/// What a half is made from.
pub(crate) struct Half<'a> {
    pub(crate) config: &'a Config,
    pub(crate) launch: &'a Launch,
    pub(crate) supervision: &'a Supervision,
    pub(crate) clock: &'a Arc<dyn Clock>,
    pub(crate) problems: &'a ProblemLibrary,
}

impl Half<'_> {
    /// Starts the half that judges: for a cluster where there is a wire, else for the store beside it.
    pub(super) fn judging(
        &self,
        keeping: Option<&Keeping>,
        wire: Option<&Wire>,
        walls: Vec<pools::Standing>,
        catalogue: &Catalogue,
    ) -> anyhow::Result<Judging> {
        let (config, cache) = (self.config, &self.launch.cache);
        let pools = pools::start(
            config,
            walls,
            catalogue,
            cache,
            self.clock,
            self.supervision,
        )?;
        if let Some(wire) = wire {
            return self.in_cluster(wire, pools, keeping.map(|half| half.store.clone()));
        }
        let keeping = keeping.context("jobs come from a store or from a broker")?;
        let classify = classify(self.problems, &pools);
        let jobs = EmbeddedJobSource::open(&keeping.store, Weights::default(), classify)
            .context("failed to open the queue")?;
        self.start(pools, Arc::clone(&keeping.log), Arc::new(jobs), None)
    }

    /// Judges what is pulled from the broker.
    fn in_cluster(
        &self,
        wire: &Wire,
        pools: Pools,
        store: Option<Store>,
    ) -> anyhow::Result<Judging> {
        let transfer = wire.transfer(self.config)?;
        let shelf = LocalShelf::new(self.problems.clone(), store);
        let parts = HostParts {
            broker: wire.broker.clone(),
            topology: wire.topology.clone(),
            publisher: wire.publisher.clone(),
            clock: Arc::clone(self.clock),
            name: wire.name.clone(),
            slots: pools.slots(),
            kinds: amqp::served_kinds(&pools),
            outbox: self.config.paths.data.join("outbox"),
            transfer,
            shelf: Arc::new(shelf),
            lacks: amqp::lacks(&pools),
            self_test: self_test(&pools),
            faults: self.supervision.faults().clone(),
        };
        let jobs = wire.enter(|| AmqpJobs::open(parts));
        let jobs = jobs.context("failed to open the outbox")?;
        let pulled = jobs.clone();
        wire.part("jobs", move || cluster::judgehost::run(pulled.clone()))?;
        let log = Arc::new(HostLog::new(&jobs));
        self.start(pools, log, Arc::new(jobs.clone()), Some(jobs))
    }

    /// Starts everything between a job and its verdict.
    fn start(
        &self,
        pools: Pools,
        events: Arc<dyn EventLog>,
        jobs: Arc<dyn JobSource>,
        amqp: Option<AmqpJobs>,
    ) -> anyhow::Result<Judging> {
        let (config, supervision) = (self.config, self.supervision);
        let options = OptionsBySubmission::default();
        let environment = Arc::new(Environment {
            judgehost: name(config),
            library: self.problems.clone(),
            cache: compile_cache(&self.launch.compiled, config)?,
            pools: pools.clone(),
            events,
            jobs,
            clock: Arc::clone(self.clock),
            testlib: testlib(config),
            measuring: Measuring::default(),
            made_ahead: MadeAhead::default(),
            options: options.clone(),
            transcripts: config.judging.transcripts.into(),
        });
        let autoscaler = Autoscaler::start(
            pools::autoscale(&config.pools.autoscale),
            &pools,
            Arc::clone(&environment.jobs),
            Arc::clone(&environment.clock),
            supervision,
        );
        let scheduler = Scheduler::start(Arc::clone(&environment), supervision);
        if !config.pools.judging {
            tracing::warn!("judging is off: what is accepted waits");
            let deadline = Duration::ZERO;
            scheduler.try_send(Drain { deadline })?;
        }
        let background = self.launch.in_background.then(|| {
            let tester = LanguageTester::start(pools.all().to_vec(), supervision);
            (
                tester,
                LimitMeasurer::start(Arc::clone(&environment), supervision),
            )
        });
        Ok(Judging {
            pools,
            scheduler,
            options,
            environment,
            _autoscaler: autoscaler,
            background,
            jobs: amqp,
        })
    }
}

/// Whether any back end of this machine still runs a program.
fn self_test(pools: &Pools) -> SelfTest {
    let pools = pools.clone();
    Arc::new(move || {
        let pools = pools.clone();
        Box::pin(async move {
            // A pool whose back end is known to be broken answers when that works again: nobody waits for it beside one that works.
            let tests = pools.all().iter().map(|pool| pool.self_test().boxed());
            let first = futures_util::future::select_ok(tests);
            first.await.map(|((), _)| ())
        })
    })
}

/// Which pool a submission should go to, as far as can be told before its package is opened for judging.
fn classify(problems: &ProblemLibrary, pools: &Pools) -> Classify {
    let (problems, pools) = (problems.clone(), pools.clone());
    Arc::new(move |submission| {
        let package = problems.get(&submission.problem);
        let memory = submission.memory_asked(package.as_deref());
        pools.wanted(
            &submission.full_user(),
            submission.language.as_str(),
            memory,
        )
    })
}
