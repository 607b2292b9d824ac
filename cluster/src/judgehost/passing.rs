//! Passes on a job that cannot be started here, as a dead letter. A gateway then finds a judgehost
//! that can judge it, or requeues it later. Passing on occupies no slot and does not count against
//! the job's delivery limit.

use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBuilder};
use judging::ids::JudgementId;
use judging::packages::ProblemPackage;
use lapin::Acker;
use store::event_log::LogError;
use tokio::sync::oneshot;

use super::outbox::Receipt;
use super::shared::{Held, Shared};
use crate::messages::{Envelope, passed_job_message};
use crate::operating::AnnouncedPause;
use crate::publisher::Message;
use crate::rules::passing::{MissingResource, PassingHistory};
use crate::topology;

/// Timeout for one publish.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(5);
/// The delays between attempts to publish a job.
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_secs(1))
    .with_max_delay(Duration::from_secs(60))
    .without_max_times();
/// Maximum time to hold a job while publishing fails. The broker requeues a delivery after half an
/// hour.
const MAX_HOLD: Duration = Duration::from_mins(20);

/// A guard for a judgement that this host works on without a slot. The judgement is announced until
/// the guard is dropped, so that it is not considered lost.
pub(super) struct PreparingGuard {
    shared: Arc<Shared>,
    pub(super) judgement: JudgementId,
}

impl PreparingGuard {
    pub(super) fn begin(shared: &Arc<Shared>, judgement: JudgementId) -> Self {
        shared.state.lock().preparing.push(judgement);
        Self {
            shared: Arc::clone(shared),
            judgement,
        }
    }
}

impl Drop for PreparingGuard {
    fn drop(&mut self) {
        let preparing = &mut self.shared.state.lock().preparing;
        if let Some(at) = preparing.iter().position(|id| *id == self.judgement) {
            preparing.swap_remove(at);
        }
    }
}

impl Shared {
    /// Returns what this host lacks to judge a submission, if anything.
    pub(super) fn lacking(
        &self,
        envelope: &Envelope,
        package: Option<&ProblemPackage>,
    ) -> Option<String> {
        (self.lacks)(envelope.without_files(), package)
    }

    /// Like [`Shared::lacking`], but reads the package's programs on a thread that may block.
    pub(super) async fn find_lacking(
        &self,
        envelope: &Envelope,
        package: Option<&Arc<ProblemPackage>>,
    ) -> Option<String> {
        match package.cloned() {
            Some(package) if actors::judge::has_jury_programs(&package) => {
                let lacks = Arc::clone(&self.lacks);
                let head = envelope.without_files().clone();
                let found = supervision::blocking(move || lacks(&head, Some(&*package)));
                // After a failure, judging finds out what is missing.
                found.await.ok().flatten()
            }
            package => self.lacking(envelope, package.as_deref()),
        }
    }

    /// Returns the history to pass a job on with, if a pause keeps it from starting.
    pub(super) fn pausing(
        &self,
        envelope: &Envelope,
        passed: &PassingHistory,
    ) -> Option<PassingHistory> {
        let stops = |pause: &AnnouncedPause| pause.stops(envelope, passed);
        let is_stopped = self.state.lock().problem_pauses.iter().any(stops);
        is_stopped.then(|| passed.clone().record_paused())
    }

    /// Returns the history to pass a job on with, if this host should leave it to one with the
    /// listed toolchains.
    pub(super) fn yielding(
        &self,
        envelope: &Envelope,
        package: Option<&ProblemPackage>,
        passed: &PassingHistory,
    ) -> Option<PassingHistory> {
        let needed = (self.differences)(envelope.without_files(), package);
        let (language, _) = needed
            .iter()
            .find(|(id, differs)| *differs && !passed.waived.contains(id))?;
        let submission = envelope.id();
        tracing::info!(%submission, language, "the API lists another toolchain; passing a job on");
        let mut passed = passed.clone();
        passed.record_toolchain_mismatch(needed.into_iter().map(|language| language.0).collect());
        Some(passed)
    }

    /// Passes a delivery on, and acknowledges it once the broker has confirmed the dead letter.
    pub(super) fn pass_on(
        &self,
        guard: PreparingGuard,
        envelope: &Envelope,
        mut passed: PassingHistory,
        (lack, why): (MissingResource, &str),
        acker: Acker,
    ) {
        let judgement = guard.judgement;
        match lack {
            MissingResource::Ability => {
                tracing::info!(%judgement, why, "a job needs another judgehost; passing it on")
            }
            _ => tracing::warn!(%judgement, why, "a job cannot be started here; passing it on"),
        }
        passed.record_missing_resource(&self.name, lack, why);
        let message = self.passed(judgement, envelope, &passed);
        self.hand_on(guard, message, acker);
    }

    /// Publishes a job that is passed on, and acknowledges its delivery once the broker has
    /// confirmed it.
    pub(super) fn hand_on(&self, guard: PreparingGuard, message: Message, acker: Acker) {
        let judgement = guard.judgement;
        self.settle_later(async move {
            let shared = &guard.shared;
            let began = tokio::time::Instant::now();
            for pause in BACKOFF.build() {
                let published = shared.publisher.publish(message.clone(), PUBLISH_TIMEOUT);
                let Err(error) = published.await else {
                    return shared.acknowledge(acker);
                };
                tracing::warn!(%judgement, %error, "failed to pass a job on; retrying");
                if began.elapsed() > MAX_HOLD {
                    return shared.requeue(acker);
                }
                tokio::time::sleep(pause).await;
            }
        });
    }

    /// Passes on a job that has started, because its program needs more memory or its language
    /// turned out not to work here. The receipt resolves when the broker has confirmed the dead
    /// letter. The delivery is then settled as it is after a verdict.
    pub(super) fn pass_on_late(&self, judgement: JudgementId, held: &Held, why: &str) -> Receipt {
        tracing::info!(%judgement, why, "a started job needs another judgehost; passing it on");
        let mut passed = held.passed.clone();
        passed.record_missing_resource(&self.name, MissingResource::Ability, why);
        passed.needs_memory |= held.lacked_memory;
        self.hand_on_late(self.passed(judgement, &held.envelope, &passed))
    }

    /// Publishes a job that is passed on in place of its verdict.
    pub(super) fn hand_on_late(&self, message: Message) -> Receipt {
        let (sender, receipt) = oneshot::channel();
        let publisher = self.publisher.clone();
        self.settle_later(async move {
            let published = publisher.publish(message, PUBLISH_TIMEOUT).await;
            // If the receiver was dropped, the broker redelivers the job.
            let _ = sender.send(published.map_err(|error| LogError::Failed(error.to_string())));
        });
        receipt
    }

    /// Builds the message of a job that is passed on.
    pub(super) fn passed(
        &self,
        judgement: JudgementId,
        envelope: &Envelope,
        passed: &PassingHistory,
    ) -> Message {
        metrics::counter!("gavel_jobs_passed_on_total").increment(1);
        Message {
            exchange: self.topology.exchange(),
            key: topology::UNSTARTED_JOB_ROUTING_KEY.to_owned(),
            ..passed_job_message(envelope.clone(), judgement, passed, self.clock.now())
        }
    }
}
