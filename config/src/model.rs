//! All configuration keys and their defaults. Each can be set in the file, by an environment
//! variable or by a flag.

use std::net::SocketAddr;
use std::path::PathBuf;

use actors::admission::AdmissionConfig;
use actors::judge::{ForkPolicy, TranscriptMode};
use serde::{Deserialize, Serialize};
use store::retention::policy::RetentionConfig;

use super::access::{Access, ProxyHeader, Tls};
use super::canary::Canary;
use super::cluster::{Amqp, Cluster};
use super::object_store::ObjectStore;
use super::places::KeySources;
use super::pools::Pools;
use super::runs::{Dify, Jobe, Judge0, Piston, Runs, SandboxFusion, Webhooks};
use super::units::{Size, TimeSpan, socket_address};
use super::warm::Warm;
use super::workspaces::{Apps, Workspaces};

/// The whole configuration.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Directories.
    pub paths: Paths,
    /// The HTTP server.
    pub http: Http,
    /// WebSocket sessions.
    pub websocket: WebSocket,
    /// Authentication and authorisation.
    pub access: Access,
    /// Rate limits, quotas and load shedding.
    pub admission: AdmissionConfig,
    /// Judging settings.
    pub judging: Judging,
    /// Runs of code without a problem.
    pub runs: Runs,
    /// Webhook delivery.
    pub webhooks: Webhooks,
    /// The Judge0-compatible API.
    pub judge0: Judge0,
    /// The Piston-compatible API.
    pub piston: Piston,
    /// The SandboxFusion-compatible API.
    pub sandboxfusion: SandboxFusion,
    /// The Dify-compatible sandbox API.
    pub dify: Dify,
    /// The Jobe-compatible API, for Moodle CodeRunner.
    pub jobe: Jobe,
    /// Workspaces: sandboxes with terminals.
    pub workspaces: Workspaces,
    /// Web apps served from workspace ports.
    pub apps: Apps,
    /// The languages.
    pub languages: Languages,
    /// The pools: sandbox backends, slots and budgets.
    pub pools: Pools,
    /// Precompiled preambles and spare compilers.
    pub warm: Warm,
    /// The database.
    pub store: Store,
    /// S3-compatible storage for sources, outputs and backups.
    pub object_store: ObjectStore,
    /// The RabbitMQ connection of a cluster.
    pub amqp: Amqp,
    /// This process's identity in a cluster.
    pub cluster: Cluster,
    /// How long results are kept.
    pub retention: RetentionConfig,
    /// Logs.
    pub log: Log,
    /// The periodic test of judging.
    pub canary: Canary,
    /// Graceful shutdown.
    pub shutdown: Shutdown,
    /// Fault injection for testing Gavel. Off by default.
    pub debug: Debug,
    /// The sources of selected keys, for error messages.
    #[serde(skip)]
    pub places: KeySources,
}

/// Directories.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Paths {
    /// Directory for persistent data: the database, source files, compiled programs and uploaded
    /// packages.
    pub data: PathBuf,
    /// Directories with one problem package per subdirectory. Archives are ignored; upload them
    /// instead. If the default directory is missing, the built-in problems are served.
    #[serde(deserialize_with = "one_or_many")]
    pub problems: Vec<PathBuf>,
    /// Directories that symlinks in `paths.problems` may point into, for example for shared headers
    /// and validators.
    #[serde(deserialize_with = "one_or_many")]
    pub linked: Vec<PathBuf>,
    /// Directories with contest files. If the default directory is missing, a built-in contest
    /// accompanies the built-in problems.
    #[serde(deserialize_with = "one_or_many")]
    pub contests: Vec<PathBuf>,
}

impl Default for Paths {
    fn default() -> Self {
        Self {
            data: "data".into(),
            problems: vec!["testdata/problems".into()],
            linked: Vec::new(),
            contests: vec!["testdata/contests".into()],
        }
    }
}

/// The HTTP server.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Http {
    /// Address and port for the API and WebSocket. Port 0 picks a free port.
    #[serde(deserialize_with = "socket_address")]
    pub listen: SocketAddr,
    /// Declares that `http.listen` is reachable only through an authenticating proxy. Required to
    /// listen on a non-loopback address without accounts.
    pub behind_access_control: bool,
    /// Number of worker threads. 0: one per CPU.
    pub workers: usize,
    /// Maximum open connections across all workers. Further clients get 503. Nine tenths of them
    /// can be WebSocket sessions. It is lowered if the limit of open files requires that.
    pub max_connections: usize,
    /// Maximum request body size, except for package uploads.
    pub max_body: Size,
    /// [Memory shared by concurrent request bodies](http.md#request-bodies).
    pub body_budget: Size,
    /// Maximum size of an uploaded problem package archive.
    pub max_package: Size,
    /// Maximum total size of a submission's source files.
    pub max_source: Size,
    /// Maximum files per submission, up to 64.
    pub max_files: usize,
    /// Timeout for a client to send a request.
    pub request_timeout: TimeSpan,
    /// Timeout for idle connections.
    pub keep_alive: TimeSpan,
    /// Whether `admission.quota` applies to HTTP users. Rate limits always apply.
    pub quotas: bool,
    /// Origins allowed to make cross-origin (CORS) requests, such as `https://contest.example.org`.
    /// A server without accounts also answers their host names.
    #[serde(deserialize_with = "one_or_many")]
    pub allowed_origins: Vec<String>,
    /// URL at which browsers reach this server, such as `https://judge.example.org`.
    pub public_url: String,
    /// Directory with a build of the [web UI](../start/install.md#cargo-install). Empty: use the
    /// embedded build.
    pub page: PathBuf,
    /// Proxy addresses and networks whose `Forwarded` and `X-Forwarded-For` headers are trusted.
    #[serde(deserialize_with = "one_or_many")]
    pub trusted_proxies: Vec<String>,
    /// The header that those proxies set: `x-forwarded-for`, `forwarded` or `both`.
    pub proxy_header: ProxyHeader,
    /// TLS.
    pub tls: Tls,
}

impl Default for Http {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], 8080)),
            behind_access_control: false,
            workers: 0,
            max_connections: 10_000,
            // base64 grows a source by a third, JSON escapes may double it
            max_body: Size(1 << 20),
            // fits six maximum-size bodies concurrently, with a quarter left for small ones
            body_budget: Size(128 << 20),
            // the largest real packages have a few hundred megabytes of testcases
            max_package: Size(1 << 30),
            max_source: Size(256 << 10),
            max_files: 64,
            request_timeout: TimeSpan::secs(10),
            keep_alive: TimeSpan::secs(30),
            quotas: false,
            allowed_origins: Vec::new(),
            public_url: String::new(),
            page: PathBuf::new(),
            trusted_proxies: Vec::new(),
            proxy_header: ProxyHeader::Both,
            tls: Tls::default(),
        }
    }
}

/// The languages.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Languages {
    /// Directory with custom language definitions, one TOML file each. A definition replaces the
    /// bundled language with the same id. Empty: none.
    pub dir: PathBuf,
    /// Enables only these languages, also for validators. Empty: all.
    #[serde(deserialize_with = "one_or_many")]
    pub only: Vec<String>,
    /// Directory for the environments that `gavel env` builds. Empty: `environments` in the data
    /// directory.
    pub environments: PathBuf,
}

impl Config {
    /// Returns the directory of the environments.
    #[must_use]
    pub fn environments_dir(&self) -> PathBuf {
        match self.languages.environments.as_os_str().is_empty() {
            true => self.paths.data.join("environments"),
            false => self.languages.environments.clone(),
        }
    }

    /// Gives a command a temporary data directory, and keeps the environments of the real one.
    pub fn use_scratch_data(&mut self, scratch: PathBuf) {
        if self.environments_dir().is_dir() {
            self.languages.environments = self.environments_dir();
        }
        self.paths.data = scratch;
    }
}

/// WebSocket sessions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct WebSocket {
    /// Maximum concurrent sessions. 0: as many as `http.max_connections` allows.
    pub max_sessions: usize,
    /// Maximum size of a client frame. Subscriptions are small.
    pub max_frame: Size,
    /// Messages a client may send in a burst.
    pub inbound_burst: u32,
    /// Messages per second a client may send.
    pub inbound_per_second: u32,
    /// How often the server pings.
    pub ping_interval: TimeSpan,
    /// Closes a connection when sent data remains unacknowledged for this long.
    pub user_timeout: TimeSpan,
}

impl Default for WebSocket {
    fn default() -> Self {
        Self {
            max_sessions: 0,
            max_frame: Size(16 << 10),
            inbound_burst: 128,
            inbound_per_second: 20,
            ping_interval: TimeSpan::secs(20),
            user_timeout: TimeSpan::secs(15),
        }
    }
}

/// Judging settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Judging {
    /// Multiplier for time limits set by packages: use 2 on a machine half as fast as the jury's.
    /// Limits measured on this machine need no factor.
    pub time_factor: f64,
    /// Time limit multipliers per language, such as `python3=2`. They override the factors in the
    /// language definitions.
    #[serde(deserialize_with = "one_or_many")]
    pub(crate) language_factors: Vec<String>,
    /// Location of `testlib.h`, for checkers that do not bundle it. Empty: the compiler's include
    /// path.
    pub testlib: PathBuf,
    /// Which runs of interactive problems are recorded for staff. `rejected`: a rerun of a
    /// judgement's first failed testcase; `always`: every judged run, which slows long
    /// interactions; `off`: none.
    pub transcripts: TranscriptPolicy,
    /// A run that exceeds its CPU limit by at most this fraction is repeated once, and the second
    /// run counts. Between 0 and 0.5; 0 turns it off.
    pub repeat_margin: f64,
    /// Whether idle slots take over testcases of slow submissions, and inputs of slow runs.
    pub spread: bool,
    /// CPU time of one run of a generator, input validator or main solution while the tests of an
    /// imported problem are built. At most one hour.
    pub build_time_limit: TimeSpan,
    /// Where Python starts once and forks for each input. `runs`: for runs, checkers, and the
    /// problems and contests that enable it; `practice`: also outside contests; `always`; `never`.
    pub fork_server: ForkPolicy,
    /// How often an idle judgehost times its calibration program, in seconds; 0 means never.
    pub calibration_seconds: u64,
    /// A judgehost is reported if its calibration time exceeds its best one, or differs from that
    /// of the other judgehosts, by more than this fraction.
    pub calibration_tolerance: f64,
}

/// Which runs of interactive problems are recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TranscriptPolicy {
    /// None.
    Off,
    /// A rerun of the first failed testcase.
    #[default]
    Rejected,
    /// Every judged run.
    Always,
}

impl From<TranscriptPolicy> for TranscriptMode {
    fn from(policy: TranscriptPolicy) -> Self {
        match policy {
            TranscriptPolicy::Off => Self::Off,
            TranscriptPolicy::Rejected => Self::Rejected,
            TranscriptPolicy::Always => Self::Always,
        }
    }
}

impl Default for Judging {
    fn default() -> Self {
        Self {
            time_factor: 1.0,
            language_factors: Vec::new(),
            testlib: PathBuf::new(),
            transcripts: TranscriptPolicy::default(),
            repeat_margin: 0.1,
            spread: true,
            build_time_limit: TimeSpan::secs(30),
            fork_server: ForkPolicy::default(),
            calibration_seconds: 600,
            calibration_tolerance: 0.2,
        }
    }
}

impl Judging {
    /// Returns the per-language time factors, or `None` if an entry is invalid.
    pub fn time_factors_by_language(&self) -> Option<Vec<(String, f64)>> {
        let read = |text: &String| {
            let (language, factor) = text.split_once('=')?;
            let factor: f64 = factor.trim().parse().ok()?;
            is_valid_time_factor(factor).then(|| (language.trim().to_owned(), factor))
        };
        self.language_factors.iter().map(read).collect()
    }
}

/// Whether `factor` is a valid time limit multiplier.
pub fn is_valid_time_factor(factor: f64) -> bool {
    (0.01..=1_000.0).contains(&factor)
}

/// The database.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Store {
    /// Database cache size. It uses about twice this value, and more after
    /// reads of many different old submissions.
    pub cache: Size,
    /// Interval between checks for obsolete records, old versions of problems and unused space.
    pub maintenance_interval: TimeSpan,
    /// Compact the database when half of its submissions are gone, most of its file is unused, or
    /// the disk is full. The compaction that follows an erasure happens in any case.
    pub auto_compact: bool,
    /// How long an unused version of a problem is kept after it was replaced. The newest ten always
    /// stay. `0s`: forever.
    pub keep_versions: TimeSpan,
}

impl Default for Store {
    fn default() -> Self {
        Self {
            cache: Size(4 << 20),
            maintenance_interval: TimeSpan::secs(3600),
            auto_compact: true,
            keep_versions: TimeSpan::secs(0),
        }
    }
}

/// The log output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// `Human` on a terminal, otherwise `Json`.
    Auto,
    /// One JSON object per line.
    Json,
    /// Human-readable lines.
    Human,
}

/// Logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Log {
    /// `auto` (human-readable on a terminal, otherwise JSON), `json` or `human`.
    pub format: LogFormat,
    /// Log filter in `tracing-subscriber` syntax, such as `info,gavel_api=debug`.
    pub filter: String,
}

impl Default for Log {
    fn default() -> Self {
        Self {
            format: LogFormat::Auto,
            filter: "info".to_owned(),
        }
    }
}

/// Graceful shutdown.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Shutdown {
    /// Time for running judgements to finish before they are requeued.
    pub drain: TimeSpan,
    /// Cluster gateways: how long requests are still served after `/readyz` has begun to fail.
    pub notice: TimeSpan,
}

impl Default for Shutdown {
    fn default() -> Self {
        Self {
            drain: TimeSpan::secs(10),
            notice: TimeSpan::secs(2),
        }
    }
}

/// Fault injection for testing Gavel. The other keys take effect only with `faults`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Debug {
    /// Enables [fault injection](../operate/monitoring.md#failure-handling) for operators.
    pub faults: bool,
    /// Kills a judgehost with SIGKILL when it starts a submission whose source contains this text.
    /// Empty: disabled.
    pub poison: String,
    /// Kills the process with SIGKILL at this point: `verdict-confirmed`, `verdict-noted` or
    /// `reply-due`. Empty: disabled.
    pub die_at: String,
    /// Delay before a gateway republishes a job that has no verdict and is in no queue. 0: the
    /// default of some minutes.
    pub sweep_after: TimeSpan,
    /// Delay before a stream that no gateway can attach to is recreated. 0: the default of one
    /// minute.
    pub reseed_after: TimeSpan,
    /// Commits are moved from the redo files into the database in batches of this size. 0: the
    /// default of some megabytes.
    pub redo_batch: Size,
    /// The database's snapshot is advanced when this much log follows it. 0: the default of about a
    /// hundred megabytes.
    pub replay_limit: Size,
    /// Gateways publish commits without their conditions, so simultaneous edits get lost.
    pub skip_commit_conditions: bool,
    /// Gateways answer without the read barrier, so requests can miss acknowledged changes.
    pub skip_read_barrier: bool,
}

impl Debug {
    /// Returns the switches that take effect: none without `faults`.
    #[must_use]
    pub fn effective(&self) -> Self {
        if self.faults {
            self.clone()
        } else {
            Self::default()
        }
    }
}

/// Deserialises a list from an array, a single value or a comma-separated string.
pub(super) fn one_or_many<'de, D, T>(deserializer: D) -> Result<Vec<T>, D::Error>
where
    D: serde::Deserializer<'de>,
    T: for<'a> From<&'a str>,
{
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum OneOrMany {
        One(String),
        Many(Vec<String>),
    }
    let texts = match OneOrMany::deserialize(deserializer) {
        Ok(OneOrMany::One(text)) => text.split(',').map(|part| part.trim().to_owned()).collect(),
        Ok(OneOrMany::Many(texts)) => texts,
        Err(_) => {
            return Err(serde::de::Error::custom(
                "expected a string or a list of strings",
            ));
        }
    };
    Ok(texts
        .iter()
        .filter(|text| !text.is_empty())
        .map(|text| T::from(text))
        .collect())
}
