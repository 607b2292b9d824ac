//! Turns a delivery into a job that is ready to run: parses it, checks whether this host has
//! already judged it, and fetches the files that it needs.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::job_source::Job;
use actors::pool::PoolKind;
use judging::ids::{JudgementId, Timestamp};
use judging::judgements::VerdictReport;
use judging::packages::ProblemPackage;
use judging::submissions::Submission;
use lapin::Acker;
use lapin::message::Delivery;

use super::outbox_file::Name;
use super::passing::PreparingGuard;
use super::shared::{Held, Shared};
use crate::messages::{
    Envelope, GENERATION_HEADER, StreamMessage, VerdictMessage, integer_header,
    read_passing_history,
};
use crate::rules::delivery::{
    DeliveryAction, MAX_JOB_QUEUE_DELIVERIES, SourceQueue, delivery_action,
};
use crate::rules::passing::{MissingResource, PassingHistory};
use crate::transfer::TransferError;

/// Timeout for preparing a job. The broker requeues a delivery after half an hour.
const FETCHING: Duration = Duration::from_mins(20);
/// While preparing takes longer, the host checks that it reaches a gateway at all.
const SLOW_DOWNLOAD: Duration = Duration::from_secs(1);

/// Processes a delivery. Its job becomes ready to run, or the delivery is settled.
pub(super) async fn receive(
    shared: &Arc<Shared>,
    pool: PoolKind,
    origin: SourceQueue,
    delivery: Delivery,
) {
    let kind = delivery.properties.kind().as_ref();
    let kind = kind.map_or("", |kind| kind.as_str());
    let envelope = match StreamMessage::read(kind, &delivery.data) {
        Ok(StreamMessage::Accepted(envelope)) => Arc::new(*envelope),
        Ok(_) | Err(_) => {
            tracing::error!(kind, "a job cannot be read: it goes to the dead letters");
            return shared.refuse(delivery.acker);
        }
    };
    let generation = integer_header(&delivery.properties, GENERATION_HEADER).unwrap_or(1);
    let judgement = JudgementId {
        submission: envelope.id(),
        generation: u32::try_from(generation).unwrap_or(1),
    };
    let name = Name {
        judgement,
        content: envelope.content_hash(),
    };
    let count = integer_header(&delivery.properties, "x-delivery-count");
    let count = count.and_then(|count| u64::try_from(count).ok());
    let mut passed = read_passing_history(&delivery.properties).unwrap_or_default();
    let attempt = match delivery_action(origin, count, shared.outbox.has(name)) {
        DeliveryAction::RepublishStored => return republish(shared, name, delivery.acker),
        DeliveryAction::ReenterQuarantine => {
            passed.deliveries = passed.deliveries.saturating_add(MAX_JOB_QUEUE_DELIVERIES);
            let message = shared.passed(judgement, &envelope, &passed);
            return shared.hand_on(
                PreparingGuard::begin(shared, judgement),
                message,
                delivery.acker,
            );
        }
        DeliveryAction::Judge { attempt } | DeliveryAction::Quarantined { attempt } => attempt,
    };
    if envelope
        .metadata
        .expires_at
        .is_some_and(&*shared.has_passed)
    {
        return expire(shared, name, envelope, delivery.acker);
    }
    passed.deliveries = passed.deliveries.saturating_add(attempt - 1);
    let arrived = Arrived {
        pool,
        origin,
        name,
        envelope,
        passed,
        acker: delivery.acker,
        guard: PreparingGuard::begin(shared, judgement),
    };
    // Fetch in the background, because it can take minutes and the slot could run other jobs. A
    // quarantined job must run alone, so it keeps its slot.
    if origin == SourceQueue::Job && arrived.must_be_fetched_for(shared) {
        let shared = Arc::clone(shared);
        tokio::spawn(async move {
            arrived.get_ready(&shared).await;
            shared.wake.notify_one();
        });
    } else {
        arrived.get_ready(shared).await;
    }
}

/// A received job that needs judging.
struct Arrived {
    pool: PoolKind,
    origin: SourceQueue,
    name: Name,
    envelope: Arc<Envelope>,
    passed: PassingHistory,
    acker: Acker,
    /// Announces the job, which would otherwise be considered lost.
    guard: PreparingGuard,
}

impl Arrived {
    /// Returns whether files must be fetched and the limit on background fetches allows it. The
    /// limit leaves jobs to hosts that may already have the files.
    fn must_be_fetched_for(&self, shared: &Shared) -> bool {
        self.needs_download(shared) && shared.state.lock().preparing.len() <= shared.slots
    }

    fn needs_download(&self, shared: &Shared) -> bool {
        let problem = &self.envelope.without_files().problem;
        let package = self.envelope.metadata.package;
        let is_here = package.is_none_or(|hash| shared.shelf.has(problem, hash));
        !is_here || self.envelope.external_file_hashes().next().is_some()
    }

    /// Makes the job ready to run, or passes it on.
    async fn get_ready(self, shared: &Arc<Shared>) {
        let judgement = self.name.judgement;
        if let Some(lack) = self.passed.known_lack_of(&shared.name) {
            let why = self.passed.why.clone();
            let lacking = (lack, why.as_str());
            return shared.pass_on(self.guard, &self.envelope, self.passed, lacking, self.acker);
        }
        let prepared = tokio::select! {
            biased;
            () = shared.until_unable(self.needs_download(shared)) => None,
            prepared = prepared(shared, self.name, &self.envelope, &self.passed) => Some(prepared),
            never = report_slowness(shared) => match never {},
        };
        let Some(prepared) = prepared else {
            return shared.give_back(self.guard, &self.envelope, self.passed, self.acker);
        };
        match prepared {
            Ok((submission, package)) => {
                let yielding = shared
                    .pausing(&self.envelope, &self.passed)
                    .or_else(|| shared.yielding(&self.envelope, package.as_deref(), &self.passed));
                if let Some(passed) = yielding {
                    let message = shared.passed(judgement, &self.envelope, &passed);
                    return shared.hand_on(self.guard, message, self.acker);
                }
                let job = Job {
                    judgement,
                    submission: Arc::new(submission),
                    package: package.clone(),
                    attempt: attempt_of(self.origin, self.passed.deliveries.saturating_add(1)),
                };
                let held = Held {
                    acker: self.acker,
                    envelope: self.envelope,
                    pool: self.pool,
                    origin: self.origin,
                    passed: self.passed,
                    attempt: job.attempt,
                    package,
                    leaving: false,
                    lacked_memory: false,
                    since: Instant::now(),
                };
                if let Some(traceparent) = &held.envelope.metadata.traceparent {
                    tracing::info!(%judgement, traceparent, "received a job that belongs to a trace");
                }
                let older = shared.state.lock().hold(job, held);
                older.into_iter().for_each(|one| shared.acknowledge(one));
                if shared.is_stopping() {
                    shared.give_back_unstarted();
                }
            }
            Err(Unready::Awaits(passed)) => {
                let message = shared.passed(judgement, &self.envelope, &passed);
                shared.hand_on(self.guard, message, self.acker);
            }
            Err(Unready::Lacks((lack, why))) => {
                if lack == MissingResource::Content {
                    let mut state = shared.state.lock();
                    state.health.record_failed_download();
                    state.has_download_trouble = true;
                }
                let lacking = (lack, why.as_str());
                shared.pass_on(self.guard, &self.envelope, self.passed, lacking, self.acker);
            }
        }
    }
}

async fn report_slowness(shared: &Shared) -> Infallible {
    loop {
        tokio::time::sleep(SLOW_DOWNLOAD).await;
        shared.state.lock().has_download_trouble = true;
    }
}

/// Returns the attempt number for the scheduler, which gives up after three failures. A job from
/// quarantine is on its last attempt.
fn attempt_of(origin: SourceQueue, attempt: u32) -> u32 {
    match origin {
        SourceQueue::Job => attempt.min(actors::scheduler::MAX_ATTEMPTS),
        SourceQueue::Quarantine => actors::scheduler::MAX_ATTEMPTS,
    }
}

/// Republishes the verdict of a job that this host has judged, and that was redelivered because its
/// acknowledgement was lost.
fn republish(shared: &Arc<Shared>, name: Name, acker: Acker) {
    tracing::info!(judgement = %name.judgement, "the job was already judged here; republishing its verdict");
    metrics::counter!("gavel_verdicts_republished_total").increment(1);
    let Some(sent) = shared.outbox.send_again(name) else {
        return shared.requeue(acker);
    };
    let shared = Arc::clone(shared);
    tokio::spawn(async move {
        if matches!(sent.await, Ok(Ok(()))) {
            shared.acknowledge(acker);
        } else {
            shared.requeue(acker);
        }
    });
}

/// Ends a job that expired before it was judged.
fn expire(shared: &Arc<Shared>, name: Name, envelope: Arc<Envelope>, acker: Acker) {
    metrics::counter!("gavel_jobs_expired_total").increment(1);
    let now = shared.clock.now();
    let report = expired(name.judgement, now);
    let of = envelope.as_ref().clone();
    let message = StreamMessage::Judged(Box::new(VerdictMessage { report, of }));
    let sent = shared.outbox.send(message, name);
    let shared = Arc::clone(shared);
    tokio::spawn(async move {
        if matches!(sent.await, Ok(Ok(()))) {
            shared.acknowledge(acker);
        } else {
            shared.requeue(acker);
        }
    });
}

fn expired(judgement: JudgementId, now: Timestamp) -> VerdictReport {
    let reason = "the expiry time that its producer set has passed".to_owned();
    VerdictReport {
        message: "expired before it was judged".to_owned(),
        ..VerdictReport::judge_error(judgement, reason, now)
    }
}

/// The kind of thing that a job lacks to start, and the reason.
type Lacking = (MissingResource, String);

/// Why a job cannot start here.
enum Unready {
    Lacks(Lacking),
    /// It needs an environment, and is passed on with this history.
    Awaits(Box<PassingHistory>),
}

impl From<Lacking> for Unready {
    fn from(lacking: Lacking) -> Self {
        Self::Lacks(lacking)
    }
}

/// Fetches everything that judging needs beyond the message, or returns why the job cannot start
/// here.
async fn prepared(
    shared: &Arc<Shared>,
    name: Name,
    envelope: &Envelope,
    passed: &PassingHistory,
) -> Result<(Submission, Option<Arc<ProblemPackage>>), Unready> {
    let other = {
        let state = shared.state.lock();
        let held = state.held.get(&name.judgement);
        held.is_some_and(|held| held.envelope.content_hash() != name.content)
    };
    if other {
        let why = "a different submission with the same id is being judged here";
        return Err((MissingResource::Content, why.to_owned()).into());
    }
    let fetching = async {
        let package = package(shared, envelope).await?;
        if !shared.catch_up_with_environments(envelope).await {
            let passed = passed.clone().record_awaited_environments(Vec::new());
            return Err(Unready::Awaits(Box::new(passed)));
        }
        let checked_at = Instant::now();
        let lacking = shared.find_lacking(envelope, package.as_ref()).await;
        let failed_since = lacking.is_some().then_some(checked_at);
        let awaiting =
            shared.awaiting_environment(envelope, package.as_deref(), passed, failed_since);
        if let Some(passed) = awaiting {
            return Err(Unready::Awaits(Box::new(passed)));
        }
        if let Some(lacking) = lacking {
            let why = format!("{} lacks {lacking}", shared.name);
            return Err((MissingResource::Ability, why).into());
        }
        Ok((submission(shared, envelope).await?, package))
    };
    let fetched = tokio::time::timeout(FETCHING, fetching).await;
    // The download continues, so the package is available when the job is redelivered.
    let late = |_| {
        (
            MissingResource::Content,
            "timed out fetching its package".to_owned(),
        )
    };
    fetched.map_err(late)?
}

const NOWHERE: &str = "it is not available locally, and fetching it requires cluster.secret_file";

/// Returns the package version that the job names, from local storage or from a gateway.
async fn package(
    shared: &Arc<Shared>,
    envelope: &Envelope,
) -> Result<Option<Arc<ProblemPackage>>, Lacking> {
    if envelope.without_files().is_standalone_run() {
        return Ok(None);
    }
    let problem = &envelope.without_files().problem;
    let wanted = envelope.metadata.package;
    let shelf = &shared.shelf;
    let broken = |why| (MissingResource::Content, why);
    let Some(hash) = wanted else {
        let any = shelf.package(problem, None).map_err(broken)?;
        let none = || format!("its job names no version of problem {problem}, and none is here");
        return any.map(Some).ok_or_else(|| (MissingResource::Gone, none()));
    };
    if shelf.has(problem, hash) {
        return shelf.package(problem, wanted).map_err(broken);
    }
    let own = Arc::clone(shelf);
    let id = problem.clone();
    let found = supervision::blocking(move || own.package(&id, wanted)).await;
    if let Some(package) = found.map_err(aborted)?.map_err(broken)? {
        return Ok(Some(package));
    }
    let nowhere = || {
        let why = format!("package {hash} of {problem}: {NOWHERE}");
        (MissingResource::Content, why)
    };
    let transfer = shared.transfer.as_ref().ok_or_else(nowhere)?;
    let mut package = transfer.package(problem, hash).await;
    while let Err(error) = &package
        && make_room(shared, error).await
    {
        package = transfer.package(problem, hash).await;
    }
    let package = package.map_err(|error| lacking(&error))?;
    let own = Arc::clone(shelf);
    let id = problem.clone();
    let installed = supervision::blocking(move || {
        own.install(&id, package)?;
        let installed = own.package(&id, wanted)?;
        let gone = || "the package was evicted immediately after it was installed".to_owned();
        installed.map(Some).ok_or_else(gone)
    });
    installed.await.map_err(aborted)?.map_err(broken)
}

/// Frees what a download has lacked, if that was space. Returns whether to try it again.
async fn make_room(shared: &Arc<Shared>, error: &TransferError) -> bool {
    match error {
        TransferError::Full { .. } => shared.shelf.close_idle(),
        TransferError::Disk { source, .. } if store::disk_space::is_disk_full(source) => {
            let shared = Arc::clone(shared);
            let evicted = supervision::blocking(move || shared.evict_packages());
            evicted.await.unwrap_or(false)
        }
        _ => false,
    }
}

/// Returns the submission with all its files.
async fn submission(shared: &Shared, envelope: &Envelope) -> Result<Submission, Lacking> {
    let mut contents = std::collections::HashMap::new();
    for hash in envelope.external_file_hashes() {
        let content = match (shared.shelf.artifact(hash), &shared.transfer) {
            (Some(content), _) => content,
            (None, Some(transfer)) => {
                let content = transfer.fetch_artifact(hash).await;
                content.map_err(|error| lacking(&error))?
            }
            (None, None) => {
                return Err((
                    MissingResource::Content,
                    format!("content {hash}: {NOWHERE}"),
                ));
            }
        };
        contents.insert(hash, content);
    }
    envelope.unpack(|hash| {
        let content = contents.get(&hash).cloned();
        content.ok_or_else(|| {
            (
                MissingResource::Content,
                format!("content {hash} is not available here"),
            )
        })
    })
}

fn lacking(error: &TransferError) -> Lacking {
    let lack = match error {
        TransferError::NotFound(_) => MissingResource::Gone,
        _ => MissingResource::Content,
    };
    (lack, error.to_string())
}

fn aborted(error: tokio::task::JoinError) -> Lacking {
    let why = format!("the task that reads the package was aborted: {error}");
    (MissingResource::Content, why)
}
