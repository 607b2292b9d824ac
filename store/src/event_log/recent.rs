//! Caches the newest events in memory, so that followers of the log do not read from disk.

use std::collections::VecDeque;
use std::sync::Arc;

use judging::events::{Event, Sequenced};
use parking_lot::RwLock;

/// Maximum number of cached events. A follower that lags further behind reads the database.
const MAX_EVENTS: usize = 4096;
/// Maximum size of the cached events, including source files.
const MAX_BYTES: usize = 8 << 20;

#[derive(Default)]
struct Ring {
    events: VecDeque<(Arc<Sequenced>, usize)>,
    bytes: usize,
}

/// A bounded, contiguous cache of the end of the log.
#[derive(Default)]
pub(crate) struct Recent {
    ring: RwLock<Ring>,
}

impl Recent {
    pub(crate) fn push(&self, events: &[Arc<Sequenced>]) {
        let mut ring = self.ring.write();
        for event in events {
            let bytes = weight(&event.event);
            ring.bytes += bytes;
            ring.events.push_back((Arc::clone(event), bytes));
        }
        while ring.events.len() > MAX_EVENTS || ring.bytes > MAX_BYTES {
            let Some((_, bytes)) = ring.events.pop_front() else {
                break;
            };
            ring.bytes -= bytes;
        }
    }

    /// Empties the cache.
    pub(crate) fn clear(&self) {
        *self.ring.write() = Ring::default();
    }

    /// Returns up to `limit` events after `since`, or `None` if the cache does not reach back that
    /// far.
    pub(crate) fn after(&self, since: u64, limit: usize) -> Option<Vec<Arc<Sequenced>>> {
        let ring = self.ring.read();
        let (first, _) = ring.events.front()?;
        if first.seq > since + 1 {
            return None;
        }
        let from = ring.events.partition_point(|(event, _)| event.seq <= since);
        Some(
            ring.events
                .range(from..)
                .take(limit)
                .map(|(event, _)| Arc::clone(event))
                .collect(),
        )
    }
}

/// Estimates the size of an event in bytes.
pub(crate) fn weight(event: &Event) -> usize {
    const OBJECT: usize = 256;
    OBJECT
        + match event {
            Event::SubmissionAccepted(submission) => submission
                .files
                .iter()
                .map(|file| file.content.len() + 64)
                .sum(),
            Event::JudgingStarted { judgehost, .. } => judgehost.len(),
            Event::Compiled { compile, .. } => compile.message.len(),
            Event::RunJudged { run, .. } => {
                run.message.len() + run.judge_message.as_ref().map_or(0, String::len)
            }
            Event::Amended(amendment) => amendment.reason.as_ref().map_or(0, String::len),
            Event::Judged(report) => {
                let text = |text: &Option<String>| text.as_ref().map_or(0, String::len);
                let runs = report.runs.iter();
                let runs: usize = runs
                    .map(|run| {
                        let attached = run.attachments.iter().map(|a| a.content.len() + 64);
                        OBJECT
                            + run.message.len()
                            + text(&run.judge_message)
                            + attached.sum::<usize>()
                    })
                    .sum();
                let compile = report
                    .compile
                    .as_ref()
                    .map_or(0, |compile| compile.message.len());
                runs + compile + text(&report.staff_message)
            }
        }
}
