//! A server with the tenants `a` and `b`, whose date a test can change.

use serde_json::Value;

use super::people::{Caller, admin};
use super::server::{Options, Server};
use crate::cluster::fixture::clock::Clock;

/// These make the cleanups frequent, and keep a change of the date from putting them on hold.
const EAGER: [&str; 3] = [
    "retention.every_seconds=1",
    "store.maintenance_interval=1s",
    "retention.max_clock_jump_days=0",
];

pub(crate) struct DatedServer {
    pub(crate) server: Server,
    clock: Clock,
    _dir: tempfile::TempDir,
}

impl DatedServer {
    pub(crate) fn start(settings: &[&str]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let all = EAGER.iter().chain(settings);
        let mut options = all.fold(Options::default(), |all, one| all.with(one));
        let clock = Clock::install_in(&mut options.env, &dir.path().join("clock"));
        let server = Server::start(options);
        for line in ["init", "tenant add a", "tenant add b"] {
            admin(&server.data(), line);
        }
        Self {
            server,
            clock,
            _dir: dir,
        }
    }

    /// Sets the clock to this many days after the real time.
    pub(crate) fn set_day(&self, day: i64) {
        self.clock.set(day * 86_400);
    }

    pub(crate) fn url(&self) -> &str {
        self.server.url()
    }

    pub(crate) fn admin(&self, line: &str) -> Value {
        admin(&self.server.data(), line)
    }

    /// Creates the API key or account that `line` describes, and returns its caller.
    pub(crate) fn who(&self, line: &str) -> Caller {
        Caller::of(&self.admin(line))
    }

    /// Returns how often the store was compacted.
    pub(crate) fn compactions(&self) -> usize {
        self.server.log().matches("the store was compacted").count()
    }
}
