//! The fixture: a broker, one topology for Gavel and one for the bare client, and sample messages.

use std::time::Duration;

use anyhow::Context;
use cluster::broker::{Broker, BrokerConfig, ConnectionPurpose};
use cluster::messages::{Envelope, StreamMessage, VerdictMessage};
use cluster::topology::Topology;
use judging::ids::{
    ContentHash, JudgementId, LanguageId, ProblemId, SubmissionId, TenantId, Timestamp, UserId,
};
use judging::judgements::{Provenance, VerdictReport};
use judging::submissions::{Priority, SourceFile, Submission};
use judging::verdicts::Verdict;
use lapin::options::{ExchangeDeleteOptions, QueueDeleteOptions, QueuePurgeOptions};
use lapin::{Connection, ConnectionProperties};
use supervision::clock::{Clock, SystemClock};
use uuid::Uuid;

use super::super::children::Server;
use super::super::figures::Output;
use super::super::problems;
use super::producer::Producer;

/// The file with the members' secret, in the fixture's directory.
const SECRET_FILE: &str = "secret";

/// The broker and topologies of a run.
pub(super) struct Fixture {
    pub(super) broker: Broker,
    /// Gavel's topology.
    pub(super) topology: Topology,
    /// The bare client's topology.
    pub(super) bare: Topology,
    url: String,
    dir: tempfile::TempDir,
}

/// Returns the broker URL.
pub(super) fn url(output: &Output) -> anyhow::Result<String> {
    let url = output.amqp.clone().filter(|url| !url.is_empty());
    url.context("this bench needs a broker: --amqp URL or GAVEL_BENCH_AMQP; deploy/rabbitmq start makes one and prints its URL")
}

impl Fixture {
    pub(super) async fn new(url: String) -> anyhow::Result<Self> {
        let config = BrokerConfig::new(std::slice::from_ref(&url), "gavel-bench")?;
        let run = Uuid::now_v7().simple().to_string();
        let fixture = Self {
            broker: Broker::new(config),
            topology: Topology::new(format!("gavel.bench.{run}")),
            bare: Topology::new(format!("gavel.bench.{run}.bare")),
            url,
            dir: tempfile::tempdir()?,
        };
        let connection = fixture
            .broker
            .connect_once(ConnectionPurpose::Publish)
            .await;
        let connection = connection.context("the bench's broker cannot be used")?;
        for topology in [&fixture.topology, &fixture.bare] {
            topology.declare(&connection).await?;
        }
        problems::write_sum(&fixture.dir.path().join("problems"))?;
        // A temporary file is readable only by its owner.
        let secret = tempfile::NamedTempFile::new_in(fixture.dir.path())?;
        std::fs::write(&secret, Uuid::new_v4().to_string())?;
        secret.persist(fixture.dir.path().join(SECRET_FILE))?;
        Ok(fixture)
    }

    /// Returns the setting that names the secret of the members.
    fn secret_setting(&self) -> String {
        let file = self.dir.path().join(SECRET_FILE);
        format!("cluster.secret_file={}", file.display())
    }

    /// Creates a directory that is deleted with the fixture.
    pub(super) fn dir(&self, name: &str) -> anyhow::Result<std::path::PathBuf> {
        let dir = self.dir.path().join(name);
        std::fs::create_dir_all(&dir)?;
        Ok(dir)
    }

    /// Returns a handle to the broker that shares no connection with others.
    pub(super) fn own_broker(&self, name: &str) -> anyhow::Result<Broker> {
        Ok(Broker::new(BrokerConfig::new(
            std::slice::from_ref(&self.url),
            name,
        )?))
    }

    /// Opens a connection for the bare client.
    pub(super) async fn connect(&self) -> anyhow::Result<Connection> {
        let connected = Connection::connect(&self.url, ConnectionProperties::default()).await;
        connected.context("the bare client could not connect")
    }

    /// Starts a gateway process that serves HTTP on a free port.
    pub(super) async fn gateway(&self, name: &str) -> anyhow::Result<Server> {
        let problems = self.dir.path().join("problems");
        let data = self.dir(&format!("{name}/data"))?;
        let url = self.url.clone();
        let prefix = format!("amqp.prefix={}", self.topology.prefix());
        let secret = self.secret_setting();
        let name = name.to_owned();
        let started = tokio::task::spawn_blocking(move || {
            // The sockets of `ws_load` do not respond to pings, and a stub cannot judge a canary.
            let own = [
                prefix.as_str(),
                secret.as_str(),
                "cluster.listen=127.0.0.1:0",
                "websocket.ping_interval=1h",
                "shutdown.notice=0ms",
                "canary.interval=0s",
            ];
            let settings = [problems::OPEN_ADMISSION, &own].concat();
            Server::gateway(&url, &name, &data, &problems, &settings)
        });
        started.await?
    }

    /// Starts a judgehost process that is pinned to one CPU.
    pub(super) async fn judgehost(
        &self,
        name: &str,
        data: &std::path::Path,
        cpu: u32,
    ) -> anyhow::Result<Server> {
        let problems = self.dir.path().join("problems");
        let data = data.to_owned();
        let url = self.url.clone();
        let prefix = format!("amqp.prefix={}", self.topology.prefix());
        let secret = self.secret_setting();
        let name = name.to_owned();
        let started = tokio::task::spawn_blocking(move || {
            Server::judgehost(&url, &name, &data, &problems, cpu, &[&prefix, &secret])
        });
        started.await?
    }

    /// Creates a producer that submits to `topology`.
    pub(super) async fn producer(&self, topology: &Topology) -> anyhow::Result<Producer> {
        Producer::new(&self.url, self.connect().await?, topology).await
    }

    /// Discards the jobs that are still queued.
    pub(super) async fn empty_jobs(&self) -> anyhow::Result<()> {
        let connection = self.connect().await?;
        let channel = connection.create_channel().await?;
        for topology in [&self.topology, &self.bare] {
            let queues = topology.queue_names().into_iter();
            for queue in queues.filter(|queue| queue.contains(".job.")) {
                let options = QueuePurgeOptions::default();
                channel.queue_purge(queue.into(), options).await?;
            }
        }
        Ok(())
    }

    /// Replaces the stream with an empty one.
    pub(super) async fn renew_stream(&self, topology: &Topology) -> anyhow::Result<()> {
        let connection = self.connect().await?;
        let channel = connection.create_channel().await?;
        let stream = topology.event_stream();
        let options = QueueDeleteOptions::default();
        channel.queue_delete(stream.into(), options).await?;
        Ok(topology.declare(&connection).await?)
    }

    /// Deletes everything on the broker.
    pub(super) async fn remove(&self) -> anyhow::Result<()> {
        let connection = self.connect().await?;
        let channel = connection.create_channel().await?;
        for topology in [&self.topology, &self.bare] {
            for queue in topology.queue_names() {
                let options = QueueDeleteOptions::default();
                channel.queue_delete(queue.into(), options).await?;
            }
            for exchange in topology.exchange_names() {
                let options = ExchangeDeleteOptions::default();
                channel.exchange_delete(exchange.into(), options).await?;
            }
        }
        Ok(())
    }
}

/// Builds a submission as a gateway would.
pub(super) fn submission(id: SubmissionId) -> Submission {
    Submission {
        id,
        problem: ProblemId(problems::SUM.to_owned()),
        language: LanguageId("c".to_owned()),
        entry_point: None,
        files: vec![SourceFile {
            name: "main.c".to_owned(),
            content: problems::SUM_SOURCE.as_bytes().to_vec(),
        }],
        tenant: TenantId("gavel".to_owned()),
        user: UserId("bench".to_owned()),
        contest: None,
        team: None,
        priority: Priority::Normal,
        received_at: now(),
        idempotency_key: None,
        extras: Default::default(),
    }
}

/// Builds the verdict of the stub judge.
pub(super) fn verdict(judgement: JudgementId, host: &str) -> VerdictReport {
    let now = now();
    VerdictReport {
        judgement,
        verdict: Verdict::Ac,
        decided_by: Default::default(),
        score: None,
        compile: None,
        runs: Vec::new(),
        testcase_count: 0,
        time_limit: Duration::from_secs(1),
        memory_limit_bytes: 256 << 20,
        message: String::new(),
        staff_message: None,
        provenance: Some(Provenance {
            judgehost: host.to_owned(),
            pool: "trusted".to_owned(),
            backend: "none".to_owned(),
            fallback: None,
            time_factor: 1.0,
            language_version: String::new(),
            package: ContentHash::of(b""),
            validator: None,
            attempt: 1,
        }),
        started_at: now,
        ended_at: now,
    }
}

/// Builds the two events of a new submission: its acceptance and its verdict.
pub(super) fn events() -> [StreamMessage; 2] {
    let id = SubmissionId(Uuid::now_v7());
    let (of, _) = Envelope::pack(submission(id));
    let judgement = JudgementId {
        submission: id,
        generation: 1,
    };
    let report = verdict(judgement, "bench");
    let judged = VerdictMessage {
        report,
        of: of.clone(),
    };
    [
        StreamMessage::Accepted(Box::new(of)),
        StreamMessage::Judged(Box::new(judged)),
    ]
}

/// Returns the current wall-clock time.
pub(super) fn now() -> Timestamp {
    SystemClock::new().now()
}
