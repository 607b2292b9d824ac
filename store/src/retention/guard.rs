//! Puts deletion by age on hold where a jump of the clock would make a period delete something.
//!
//! The guard compares the clock with the last time that it accepted. That is in a file. In a
//! cluster it is also in a record (`sharing.rs`), which then takes the place of the file. After a
//! jump, periods delete only what has also expired by the expected time, and each cleanup reports
//! whether the clock would delete more.
//!
//! **Invariant**: only a confirmation accepts a jump, even one that causes no hold. A restart does
//! not, so a period that is set later is protected too.

mod installing;
mod sharing;

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;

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

/// The kinds of data that separate cleanups delete after a period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExpiringData {
    /// Submissions, runs and their outputs.
    Submissions,
    /// Replaced versions of problems.
    Versions,
    /// Ended workspaces and their recordings.
    Workspaces,
}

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
    /// The data of which more has expired by the clock than by the expected time.
    at_risk: BTreeSet<ExpiringData>,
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

    /// Returns the time that the clock should show, if it has jumped ahead.
    fn expected_time(&self) -> Option<Timestamp> {
        let mut state = self.state.lock();
        let now = self.clock.now();
        let monotonic = self.clock.monotonic_ms();
        let elapsed = monotonic.saturating_sub(std::mem::replace(&mut state.checked_ms, monotonic));
        let expected = Timestamp(state.accepted.time.0.saturating_add_unsigned(elapsed));
        if expected < self.max_jump.cutoff(now) {
            state.accepted.time = expected;
            return Some(expected);
        }
        state.accepted.time = now;
        state.at_risk.clear();
        None
    }

    /// Returns one sentence for each reason why this server may delete nothing now.
    fn hold_reasons(&self) -> Vec<String> {
        let Some(expected) = self.expected_time() else {
            return Vec::new();
        };
        if self.state.lock().at_risk.is_empty() {
            return Vec::new();
        }
        let now = self.clock.now();
        let days = now.abs_diff(expected).as_secs() / DAY_SECONDS;
        vec![format!(
            "the clock shows {}, which is {days} days later than expected: it is wrong, or the server was off that long",
            format_time(now)
        )]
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
        self.expected_time();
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
