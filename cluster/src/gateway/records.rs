//! Writes records and commits through the stream.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, TryFutureExt};
use judging::records::{Commit, RecordSet};
use store::event_log::LogError;
use store::records::{RecordError, RecordLog};

use super::members::Members;
use super::{ReadBarrier, StaleReason, roster};
use crate::broker::BrokerState;
use crate::messages::StreamMessage;
use crate::rules::presence::Role;
use crate::stream_log::{PUBLISH_TIMEOUT, StreamLog};

/// The routing key of records. It is bound to the stream and the journal, and judgehosts may not
/// publish with it.
const KEY: &str = "ev.record";
/// Interval between checks whether writing can start.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The record log of a cluster, backed by the stream.
#[derive(Clone)]
pub struct StreamRecordLog {
    /// The event log of this gateway.
    pub log: StreamLog,
    /// The other processes of the cluster.
    pub members: Arc<Members>,
    /// The read barrier of this gateway.
    pub barrier: Arc<ReadBarrier>,
    /// The setting `debug.skip_commit_conditions`.
    pub skips_conditions: bool,
    /// The setting `debug.skip_read_barrier`.
    pub skips_barrier: bool,
}

impl RecordLog for StreamRecordLog {
    fn append(&self, set: RecordSet) -> BoxFuture<'_, Result<(), RecordError>> {
        Box::pin(async move {
            let message = StreamMessage::Record(set);
            let published = self.log.shared.publish_event(&message, KEY).await;
            published.map(drop).map_err(|error| self.explain(error))
        })
    }

    fn commit(&self, mut commit: Commit) -> BoxFuture<'_, Result<bool, RecordError>> {
        Box::pin(async move {
            if self.is_blocked() {
                return Err(RecordError::CutOff);
            }
            match roster::await_members(&self.members).await {
                Err(_) if !self.log.shared.has_broker() => return Err(RecordError::CutOff),
                known => known?,
            }
            let repaired = tokio::time::timeout(PUBLISH_TIMEOUT, async {
                while self.is_anyone_repairing() {
                    tokio::time::sleep(POLL_INTERVAL).await;
                }
                self.barrier.repaired_stream().await
            });
            repaired.await.map_err(|_| RecordError::Behind)?;
            if self.skips_conditions {
                commit.conditions.clear();
            }
            self.log
                .shared
                .commit(commit)
                .await
                .map_err(|error| self.explain(error))
        })
    }

    fn is_shared(&self) -> bool {
        true
    }

    fn catch_up(&self) -> Option<BoxFuture<'_, Result<(), RecordError>>> {
        let passed = self
            .barrier
            .wait_until_current()
            .map_err(|stale| match stale {
                StaleReason::Behind => RecordError::Behind,
                StaleReason::CutOff(_) => RecordError::CutOff,
            });
        (!self.skips_barrier).then(|| passed.boxed())
    }
}

impl StreamRecordLog {
    fn is_blocked(&self) -> bool {
        matches!(
            *self.log.shared.broker.state().borrow(),
            BrokerState::Blocked { .. }
        )
    }

    /// Names the broker if its alarm has kept a write from being sent.
    fn explain(&self, error: LogError) -> RecordError {
        match error {
            LogError::Busy if self.is_blocked() => RecordError::CutOff,
            error => RecordError::Write(error),
        }
    }

    fn is_anyone_repairing(&self) -> bool {
        let mut found = false;
        self.members.for_each_member(|member| {
            found |= member.role == Role::Gateway && member.state.repairing
        });
        found
    }
}
