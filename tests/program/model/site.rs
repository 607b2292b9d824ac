//! A server in this process, with its own runtime. Its actors run while the test waits for a call.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use actix::SystemRunner;
use gavel_config::model::Config;
use gavel_config::units::Size;
use gavel_server::system::{LaunchOptions, Role, System};
use gavel_service::Service;
use judging::ids::Timestamp;
use store::Store;
use store::event_log::EventLog;
use supervision::clock::{Clock, SystemClock};
use tempfile::TempDir;

/// A call that takes longer has hung.
const TIMEOUT: Duration = Duration::from_secs(60);
const TMPFS: &str = "/dev/shm";
/// The tmpfs of a container is often too small.
const MIN_TMPFS_BYTES: u64 = 1 << 30;

/// Runs like the machine's clock, which the server's timers need, and can also skip ahead.
#[derive(Debug, Default)]
struct SkippingClock {
    machine: SystemClock,
    skipped_ms: AtomicI64,
}

impl Clock for SkippingClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.machine.now().0 + self.skipped_ms.load(Ordering::Relaxed))
    }

    fn monotonic(&self) -> Duration {
        self.machine.monotonic()
            + Duration::from_millis(self.skipped_ms.load(Ordering::Relaxed).unsigned_abs())
    }
}

pub(super) struct Site {
    clock: Arc<SkippingClock>,
    pub(super) config: Config,
    running: Option<(SystemRunner, System)>,
    _dir: TempDir,
}

impl Site {
    /// Prepares a server without starting it.
    pub(super) fn new() -> Self {
        let tmpfs = rustix::fs::statvfs(TMPFS)
            .ok()
            .filter(|it| it.f_bavail * it.f_frsize >= MIN_TMPFS_BYTES);
        let dir = tmpfs.and_then(|_| tempfile::tempdir_in(TMPFS).ok());
        let dir = dir.unwrap_or_else(|| tempfile::tempdir().unwrap());
        let mut config = Config::default();
        config.paths.data = dir.path().join("data");
        config.paths.problems.clear();
        config.paths.contests.clear();
        config.judging.calibration_seconds = 0;
        config.warm.preamble_cache = Size(0);
        config.warm.spare_compilers = 0;
        Self {
            config,
            running: None,
            clock: Arc::default(),
            _dir: dir,
        }
    }

    pub(super) fn start(&mut self, is_judging: bool) {
        self.config.pools.judging = is_judging;
        let launch = LaunchOptions {
            role: Role::Serve,
            cache: self.config.paths.data.clone(),
            compiled: self.config.paths.data.clone(),
            time_limit: None,
            in_background: true,
            judge0_callback: gavel_api::compat::judge0::callback_body,
        };
        let runner = actix::System::new();
        let starting = System::start_with_test_doubles(
            &self.config,
            launch,
            super::sandbox::substitutes(self.clock.clone()),
        );
        let system = runner.block_on(Box::pin(starting)).unwrap();
        self.running = Some((runner, system));
    }

    pub(super) fn stop(&mut self) {
        if let Some((runner, system)) = self.running.take() {
            runner.block_on(async move { system.stop(TIMEOUT).await });
            // This ends the threads of the background tasks.
            actix::System::current().stop();
            runner.run().unwrap();
        }
    }

    pub(super) fn skip(&self, time: Duration) {
        self.clock
            .skipped_ms
            .fetch_add(time.as_millis().try_into().unwrap(), Ordering::Relaxed);
    }

    pub(super) fn is_judging(&self) -> bool {
        self.config.pools.judging
    }

    pub(super) fn system(&self) -> &System {
        &self.running.as_ref().unwrap().1
    }

    pub(super) fn service(&self) -> &Arc<Service> {
        self.system().service()
    }

    pub(super) fn store(&self) -> &Store {
        self.system().store().unwrap()
    }

    pub(super) fn wait<T>(&self, call: impl Future<Output = T>) -> T {
        let mut output = None;
        self.run(Box::pin(async { output = Some(call.await) }));
        output.unwrap()
    }

    /// Is not generic, so that the runtime's code is compiled once.
    fn run(&self, call: futures_util::future::LocalBoxFuture<'_, ()>) {
        let limited = async { tokio::time::timeout(TIMEOUT, call).await };
        self.running
            .as_ref()
            .unwrap()
            .0
            .block_on(limited)
            .expect("the server hangs");
    }

    /// Checks a condition after each event, until it holds.
    pub(super) fn until(&self, holds: impl Fn() -> bool) {
        let mut events = self.store().event_log().watch();
        while !holds() {
            self.wait(events.changed()).unwrap();
        }
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        self.stop();
    }
}
