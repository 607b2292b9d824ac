//! One run of a server: its real store, janitor and accounts, connected to the modelled stream.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use actors::contests::{LoadedContestFiles, Registry};
use actors::janitor::{Cleaner, ExpiryStream, UnsentVerdicts};
use actors::problems::ProblemLibrary;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use gavel_config::model::Config;
use gavel_service::access::{Access, Issuers};
use judging::ids::Timestamp;
use parking_lot::Mutex;
use store::event_log::LogError;
use store::records::Records;
use store::retention::guard::RetentionGuard;
use store::retention::policy::RetentionConfig;
use store::{Expiry, ExpiryStart, Store, StoreError, SubmissionHead};
use supervision::clock::ManualClock;

use super::stream::Stream;
use crate::messages::StreamMessage;
use crate::stream_log::detached::Detached;
use crate::stream_log::handover::{
    self, RevocationReplayRequest, RevocationReplayer, Sink, SinkRecords,
};
use crate::stream_log::reader::Received;
use crate::stream_log::{Shared, folding, tests};

/// What a server is started with.
#[derive(Clone)]
pub(super) struct Setup {
    pub(super) name: String,
    pub(super) clock: Arc<ManualClock>,
    pub(super) retention: RetentionConfig,
    pub(super) contest_files: LoadedContestFiles,
    pub(super) stream: Arc<Stream>,
}

pub(super) struct Process {
    pub(super) link: Arc<Link>,
    pub(super) records: Records,
    pub(super) cleaner: Cleaner,
    pub(super) access: Arc<Access>,
}

/// A replica's connection to the stream.
pub(super) struct Link {
    pub(super) shared: Arc<Shared>,
    /// The next offset, while it is attached.
    pub(super) next: Mutex<Option<u64>>,
    pub(super) is_leader: AtomicBool,
    stream: Arc<Stream>,
    reading: tokio::sync::Mutex<()>,
}

impl Process {
    pub(super) fn start(dir: &Path, setup: &Setup, is_alone: bool) -> Self {
        let log = tests::named_log(dir, &setup.name, setup.clock.clone());
        let store = log.shared.store.clone();
        let link = Arc::new(Link {
            shared: Arc::clone(&log.shared),
            next: Mutex::default(),
            is_leader: AtomicBool::new(false),
            stream: Arc::clone(&setup.stream),
            reading: tokio::sync::Mutex::default(),
        });
        let records = if is_alone {
            Records::new(&store, store.clone())
        } else {
            Records::new(&store, SinkRecords::new(&store, &(link.clone() as _)))
        };
        let cleaner = Cleaner {
            guard: RetentionGuard::install(&store, &setup.retention, setup.clock.clone()).unwrap(),
            problems: ProblemLibrary::load(Vec::new(), dir),
            contests: Registry::open(&store, setup.contest_files.clone()).unwrap(),
            records: records.clone(),
            followed: Arc::new(|| u64::MAX),
            awaits_webhook: Arc::new(|_, _| false),
            stream: (!is_alone).then(|| link.clone() as _),
            store,
        };
        log.set_cleaner(cleaner.clone());
        let mut config = Config::default();
        config.paths.data = dir.to_owned();
        let contests = Arc::clone(&cleaner.contests);
        Self {
            access: Access::new(&config, records.clone(), contests, Issuers::default(), None),
            link,
            records,
            cleaner,
        }
    }

    pub(super) fn store(&self) -> &Store {
        &self.link.shared.store
    }

    /// Makes one pass of the janitor.
    pub(super) async fn clean(&self) {
        self.cleaner.coordinate_expiry().await.unwrap();
        self.cleaner.advance_erasures().await.unwrap();
        self.cleaner.delete_expired().await.unwrap();
        self.cleaner.purge_obsolete_rows().await.unwrap();
    }

    /// Hands the previous stores over, and fails after `max` messages.
    pub(super) async fn hand_over(&self, max: usize) -> Result<(), Detached> {
        let access = Arc::clone(&self.access);
        let restrictions: RevocationReplayer = Arc::new(move |repeat: RevocationReplayRequest| {
            let access = Arc::clone(&access);
            Box::pin(async move {
                let lines = access.reapply_revocations_and_erasures(
                    repeat.old,
                    repeat.records,
                    repeat.is_restore,
                );
                lines
                    .await
                    .map_err(|error| actors::format_error_chain(&error))
            })
        });
        let sink = Arc::new(FailingSink {
            link: Arc::clone(&self.link),
            left: Mutex::new(max),
            has_failed: AtomicBool::new(false),
        });
        match handover::run(self.store(), sink.clone(), Some(&restrictions)).await {
            Err(error) if !sink.has_failed.load(Ordering::Relaxed) => panic!("{error}"),
            ended => ended,
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.store().close();
    }
}

impl Link {
    /// Applies up to `max` messages. Returns whether it has missed one on purpose.
    pub(super) async fn read(&self, max: usize, misses: bool) -> Result<bool, Detached> {
        let _reading = self.reading.lock().await;
        let mut group = self.stream.read(self.next.lock().unwrap(), max);
        let Some(last) = group.last() else {
            return Ok(false);
        };
        *self.next.lock() = Some(last.position.offset + 1);
        let missed = group.iter_mut().find(|one| misses && is_change(one));
        let has_missed = missed.map(|one| one.message.take()).is_some();
        folding::fold(&self.shared, group).await?;
        Ok(has_missed)
    }

    pub(super) fn publish_only(&self, message: StreamMessage) {
        let now = self.shared.clock.now();
        self.stream.push(message, now, self.shared.named_history());
    }

    fn publish_now(&self, message: StreamMessage) -> BoxFuture<'_, Result<(), LogError>> {
        let sent = self.send(message, self.shared.clock.now());
        let failed = |error: Detached| LogError::Failed(error.to_string());
        sent.map(move |sent| sent.map_err(failed)).boxed()
    }
}

fn is_change(received: &Received) -> bool {
    matches!(
        received.message,
        Some(
            StreamMessage::Accepted(_)
                | StreamMessage::Judged(_)
                | StreamMessage::Commit(_)
                | StreamMessage::Expiry(_)
        )
    )
}

impl Sink for Link {
    fn send(&self, message: StreamMessage, at: Timestamp) -> BoxFuture<'_, Result<(), Detached>> {
        self.stream.push(message, at, self.shared.named_history());
        Box::pin(async move { self.read(usize::MAX, false).await.map(drop) })
    }
}

impl ExpiryStream for Link {
    fn gateway(&self) -> &str {
        &self.shared.name
    }

    fn is_current(&self) -> bool {
        *self.next.lock() > self.stream.end()
    }

    fn is_leader(&self) -> bool {
        self.is_leader.load(Ordering::Relaxed)
    }

    fn can_start(&self) -> bool {
        self.shared.agreement().standing.history.is_some()
    }

    /// The simulation has no producers.
    fn unsent_verdicts(&self, _: &[SubmissionHead]) -> Result<UnsentVerdicts, StoreError> {
        Ok(UnsentVerdicts::new())
    }

    fn start(&self, start: ExpiryStart) -> BoxFuture<'_, Result<(), LogError>> {
        self.publish_now(StreamMessage::ExpiryStart(start))
    }

    fn publish(&self, expiry: Expiry) -> BoxFuture<'_, Result<(), LogError>> {
        self.publish_now(StreamMessage::Expiry(expiry))
    }
}

struct FailingSink {
    link: Arc<Link>,
    left: Mutex<usize>,
    has_failed: AtomicBool,
}

impl Sink for FailingSink {
    fn send(&self, message: StreamMessage, at: Timestamp) -> BoxFuture<'_, Result<(), Detached>> {
        if let StreamMessage::Judged(judged) = &message {
            let store = &self.link.shared.store;
            let is_purged = !store.has_submission(judged.of.id()).unwrap()
                && store.has_purged(judged.of.without_files()).unwrap();
            assert!(!is_purged, "a purged submission is handed over");
        }
        let mut left = self.left.lock();
        if *left == 0 {
            self.has_failed.store(true, Ordering::Relaxed);
            return Box::pin(async { Err(Detached::Silent) });
        }
        *left -= 1;
        self.link.send(message, at)
    }
}
