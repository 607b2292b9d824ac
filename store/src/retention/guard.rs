//! Puts all deletion by age on hold while the clock looks wrong.
//!
//! The guard compares it with the last time that it accepted. That is in a file. In a cluster it is
//! also in a record (`sharing.rs`), which then takes the place of the file.
//!
//! **Invariant**: only a confirmation or the removal of the cause ends a hold. A restart does not.

mod installing;
mod sharing;

use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use judging::ids::Timestamp;
use judging::times::format_time;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use supervision::clock::Clock;

use crate::retention::policy::{DAY_SECONDS, Period, Periods};

/// The guard's file in the data directory.
pub const GUARD_FILE: &str = "retention.json";
/// How far the time in the file may be behind.
const SAVE_INTERVAL_MS: u64 = 3_600_000;

/// The content of the file and of the record.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Accepted {
    time: Timestamp,
    /// In the record: why the leader deletes nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    holds: Vec<String>,
}

struct State {
    accepted: Accepted,
    /// The monotonic time of `accepted.time`, in milliseconds.
    checked_ms: u64,
    /// The time in the file, if this process has written it.
    saved: Option<Timestamp>,
    /// The record as it was last read.
    shared: Option<Accepted>,
}

/// Decides whether anything may be deleted because of its age.
pub struct RetentionGuard {
    periods: Periods,
    max_jump: Period,
    directory: PathBuf,
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
}

impl RetentionGuard {
    /// Returns the configured periods.
    pub fn periods(&self) -> Periods {
        self.periods
    }

    /// Returns one sentence for each reason why this server may delete nothing now.
    fn hold_reasons(&self) -> Vec<String> {
        let mut state = self.state.lock();
        let now = self.clock.now();
        let monotonic = self.clock.monotonic_ms();
        let elapsed = monotonic.saturating_sub(std::mem::replace(&mut state.checked_ms, monotonic));
        let accepted = &mut state.accepted;
        let mut holds = Vec::new();
        accepted.time.0 = accepted.time.0.saturating_add_unsigned(elapsed);
        if accepted.time < self.max_jump.cutoff(now) {
            let days =
                Duration::from_millis(now.0.abs_diff(accepted.time.0)).as_secs() / DAY_SECONDS;
            holds.push(format!(
                "the clock shows {}, which is {days} days later than expected: it is wrong, or the server was off that long",
                format_time(now)
            ));
        } else {
            accepted.time = now;
        }
        holds
    }

    /// Accepts the current clock. Blocks.
    pub fn confirm_clock(&self) {
        let mut state = self.state.lock();
        state.accepted = Accepted {
            time: self.clock.now(),
            holds: Vec::new(),
        };
        state.saved = None;
        drop(state);
        self.hold_reasons();
        self.save_if_due();
    }

    /// Updates the file. Blocks. A failure is only logged, because a full disk needs the cleanup.
    pub fn save_if_due(&self) {
        let mut state = self.state.lock();
        let time = state.accepted.time;
        if state
            .saved
            .is_some_and(|saved| saved.0.abs_diff(time.0) < SAVE_INTERVAL_MS)
        {
            return;
        }
        state.saved = Some(time);
        if let Err(error) = self.write(&state.accepted) {
            tracing::warn!(%error, "failed to write {GUARD_FILE}; the next start may put deletion on hold");
        }
    }

    fn write(&self, accepted: &Accepted) -> io::Result<()> {
        let mut file = tempfile::NamedTempFile::new_in(&self.directory)?;
        file.write_all(&serde_json::to_vec(accepted)?)?;
        file.as_file().sync_data()?;
        file.persist(self.directory.join(GUARD_FILE))?;
        Ok(())
    }
}
