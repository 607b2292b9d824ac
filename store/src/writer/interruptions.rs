//! Counts judging attempts that were interrupted by a requested shutdown, so that they are not held
//! against the submission. The counts are stored in a file next to the database and survive
//! restarts until the judgement ends.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use judging::events::Event;
use judging::ids::JudgementId;
use parking_lot::Mutex;

/// The interrupted attempts of one store.
pub(crate) struct InterruptedAttempts {
    file: PathBuf,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Attempts interrupted in earlier processes.
    before: HashMap<JudgementId, u32>,
    /// Judgements that this process has started and not finished.
    begun: HashSet<JudgementId>,
    is_asked_to_end: bool,
}

impl InterruptedAttempts {
    /// Loads the counts from `dir`. An unreadable file is treated as empty.
    pub(crate) fn open(dir: &Path) -> Self {
        let file = dir.join("excused.json");
        let noted = fs::read(&file).unwrap_or_default();
        let noted: Vec<(JudgementId, u32)> = serde_json::from_slice(&noted).unwrap_or_default();
        let state = State {
            before: noted.into_iter().collect(),
            ..State::default()
        };
        Self {
            file,
            state: Mutex::new(state),
        }
    }

    /// Updates the state from a durable event.
    pub(crate) fn apply_event(&self, event: &Event) {
        match event {
            Event::JudgingStarted { judgement, .. } => {
                self.state.lock().begun.insert(*judgement);
            }
            Event::Judged(report) => {
                let mut state = self.state.lock();
                state.begun.remove(&report.judgement);
                state.before.remove(&report.judgement);
            }
            _ => {}
        }
    }

    pub(crate) fn of(&self, judgement: JudgementId) -> u32 {
        let state = self.state.lock();
        state.before.get(&judgement).copied().unwrap_or_default()
    }

    /// Saves the running judgements as soon as a shutdown is requested, because the process may be
    /// killed before they finish.
    pub(crate) fn keep(&self) {
        let mut state = self.state.lock();
        state.is_asked_to_end = true;
        self.write(&state);
    }

    /// Saves the judgements that are still running when the store closes.
    pub(crate) fn end(&self) {
        let state = self.state.lock();
        if state.is_asked_to_end {
            self.write(&state);
        }
    }

    fn write(&self, state: &State) {
        let mut excused = state.before.clone();
        for judgement in &state.begun {
            *excused.entry(*judgement).or_default() += 1;
        }
        let excused: Vec<_> = excused.into_iter().collect();
        let written = serde_json::to_vec(&excused)
            .map_err(std::io::Error::from)
            .and_then(|excused| fs::write(&self.file, excused));
        if let Err(error) = written {
            tracing::warn!(%error, "failed to record the shutdown; running judgements will count an extra attempt");
        }
    }
}
