//! Requeues a job if its submission arrived through the stream but the broker never confirmed that
//! the job is in a queue.
//!
//! The sweeper would also do this, but only after minutes. A client that retries a failed request
//! gets the response that its submission is accepted, and should not wait for minutes because a
//! broker crashed. If the job was in its queue after all, it is judged twice and the first verdict
//! counts.

use std::sync::Arc;
use std::time::Duration;

use judging::ids::{JudgementId, SubmissionId};

use super::sweeping::enqueue_job;
use crate::rules::Millis;
use crate::stream_log::{PUBLISH_TIMEOUT, Shared};
use crate::topology::JobQueue;

/// Interval between checks.
const EVERY: Duration = Duration::from_secs(1);
/// The original request may still be publishing the job until this time has passed.
const SETTLED_BY_NOW: Duration = PUBLISH_TIMEOUT.saturating_add(Duration::from_secs(2));
/// A submission that has not arrived through the stream after this time was never stored.
const NEVER_STORED: Millis = 600_000;

pub(super) async fn run(shared: &Arc<Shared>) {
    let age = Millis::try_from(SETTLED_BY_NOW.as_millis()).unwrap_or(Millis::MAX);
    loop {
        tokio::time::sleep(EVERY).await;
        for (id, old) in shared.doubts.older_than(age, shared.now()) {
            if settle(shared, id).await || old > NEVER_STORED {
                shared.doubts.settled(id);
            }
        }
    }
}

/// Requeues the job if necessary. Returns whether the submission needs no further attention.
async fn settle(shared: &Arc<Shared>, id: SubmissionId) -> bool {
    let judgement = JudgementId {
        submission: id,
        generation: 1,
    };
    if shared.store.has_verdict(judgement).unwrap_or(false) {
        return true;
    }
    let Ok(Some(submission)) = shared.store.submission(id) else {
        return false;
    };
    let queue = JobQueue::of((shared.route)(&submission).pool, &submission);
    enqueue_job(shared, judgement, queue).await
}
