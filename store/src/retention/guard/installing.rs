//! Creates the guard of a store from its file, or from the stored submissions.

use std::collections::BTreeMap;
use std::sync::Arc;

use judging::ids::Timestamp;
use parking_lot::Mutex;
use supervision::clock::Clock;

use super::{Accepted, GUARD_FILE, KEYS, PeriodSetting, RetentionGuard, State};
use crate::retention::policy::{DAY_SECONDS, Period, Periods, Policy, RetentionConfig};
use crate::{CleanupTarget, Store, StoreError};

/// How many chunks of its oldest submissions are examined when a store has no file.
const EXAMINED_CHUNKS: usize = 20;

impl RetentionGuard {
    /// Creates the guard of a store. `others` are the periods of data outside the store.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn install(
        store: &Store,
        config: &RetentionConfig,
        others: &[PeriodSetting],
        clock: Arc<dyn Clock>,
    ) -> Result<Arc<Self>, StoreError> {
        let periods = config.periods();
        let defaults = RetentionConfig::default().periods();
        let own = [0, 1, 2].map(|at| PeriodSetting {
            key: KEYS[at],
            value: periods[at],
            default: defaults[at],
        });
        let file = std::fs::read(store.directory().join(GUARD_FILE)).unwrap_or_default();
        let accepted = match serde_json::from_slice(&file) {
            Ok(accepted) => accepted,
            Err(_) => infer(store, periods, clock.now())?,
        };
        let guard = Arc::new(Self {
            periods,
            settings: [&own, others].concat(),
            max_jump: Period::of_seconds(u64::from(config.max_clock_jump_days) * DAY_SECONDS),
            directory: store.directory().to_owned(),
            state: Mutex::new(State {
                accepted,
                checked_ms: clock.monotonic_ms(),
                saved: None,
                shared: None,
            }),
            clock,
        });
        store.set_retention_guard(Arc::clone(&guard));
        // The first check adopts the cluster's record, and sets the metric.
        let _holds = store.retention_hold_reasons();
        guard.save_if_due();
        Ok(guard)
    }
}

/// Guesses the time and periods of a store without the guard's file. A submission that should
/// have been deleted a day before the newest one arrived shows that its period was longer.
fn infer(store: &Store, periods: Periods, now: Timestamp) -> Result<Accepted, StoreError> {
    let time = store
        .newest_head()?
        .map_or(now, |head| head.submission.received_at);
    let earlier = Period::of_seconds(DAY_SECONDS).cutoff(time);
    let policy = Policy::read(store, periods)?;
    let mut periods = BTreeMap::new();
    let mut after = 0;
    for _ in 0..EXAMINED_CHUNKS {
        for head in store.submission_heads_after(after)? {
            after = head.seq;
            if head.result.is_some()
                && !head.submission.tenant.is_for_reruns()
                && head.submission.received_at
                    < policy.cutoff(CleanupTarget::Submissions, &head.submission, earlier)
            {
                let key = KEYS
                    [CleanupTarget::Submissions.retention_category_of(&head.submission) as usize];
                periods.insert(key.to_owned(), Period::Forever);
            }
        }
    }
    Ok(Accepted {
        time,
        periods,
        holds: Vec::new(),
    })
}
