//! Collects the reports of a standalone run's inputs, which several slots may run.
//!
//! **Invariant**: each input keeps the output that it would keep if the inputs ran in order. An
//! input that ran early and kept more is run again in its turn.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use judging::judgements::RunReport;
use judging::run_spec::MAX_OUTPUT_BYTES;
use tokio::sync::Notify;

use crate::judge::spreading::{SharedRuns, Taken};

/// The output that is kept for each input, however much the earlier ones wrote.
const RESERVED_BYTES: u64 = 16 << 10;

pub(super) struct Reports {
    inputs: usize,
    state: RefCell<State>,
    /// Notified whenever a slot is done with an input.
    pub(super) changed: Notify,
}

#[derive(Default)]
struct State {
    waiting: BTreeSet<usize>,
    /// The reports of the first inputs, and the size of their outputs.
    settled: Vec<RunReport>,
    settled_bytes: u64,
    /// The reports that wait for earlier inputs, each with the room that it was given.
    early: BTreeMap<usize, (RunReport, u64)>,
    /// Whether the outputs are so long that the remaining inputs must run in order.
    is_tight: bool,
}

impl Reports {
    pub(super) fn new(inputs: usize) -> Self {
        let state = State {
            waiting: (0..inputs).collect(),
            ..State::default()
        };
        Self {
            inputs,
            state: RefCell::new(state),
            changed: Notify::new(),
        }
    }

    /// Takes the next input, if one can start now.
    pub(super) fn take(&self) -> Option<Taken<'_>> {
        let mut state = self.state.borrow_mut();
        if state.is_tight && state.waiting.first() != Some(&state.settled.len()) {
            return None;
        }
        let index = state.waiting.pop_first()?;
        Some(Taken { index, runs: self })
    }

    /// How many bytes an input may keep, unless earlier inputs still need some.
    pub(super) fn output_budget(&self, index: usize) -> u64 {
        self.output_budget_after(self.state.borrow().settled_bytes, index)
    }

    fn output_budget_after(&self, used_bytes: u64, index: usize) -> u64 {
        MAX_OUTPUT_BYTES - used_bytes - (self.inputs - index - 1) as u64 * RESERVED_BYTES
    }

    /// Records the report of an input that was given `remaining`.
    pub(super) fn record(&self, index: usize, run: RunReport, remaining: u64) {
        let state = &mut *self.state.borrow_mut();
        state.early.insert(index, (run, remaining));
        while let Some((index, (run, given))) = state.early.remove_entry(&state.settled.len()) {
            let kept = run.kept_output_bytes();
            let remaining = self.output_budget_after(state.settled_bytes, index);
            if kept > remaining && given != remaining {
                state.is_tight = true;
                state.waiting.insert(index);
                break;
            }
            state.settled_bytes += kept;
            state.settled.push(RunReport {
                ordinal: u32::try_from(index + 1).unwrap_or(u32::MAX),
                testcase: format!("input/{}", index + 1),
                ..run
            });
        }
        let early = state.early.values().map(|(run, _)| run.kept_output_bytes());
        if early.sum::<u64>() > MAX_OUTPUT_BYTES {
            state.is_tight = true;
            state.early.remove(&index);
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.ended() == self.inputs
    }

    pub(super) fn finish(self) -> Vec<RunReport> {
        self.state.into_inner().settled
    }
}

impl SharedRuns for Reports {
    fn ended(&self) -> usize {
        self.state.borrow().settled.len()
    }

    fn take_for_helper(&self) -> Option<Taken<'_>> {
        self.take()
    }

    fn requeue(&self, index: usize) {
        let mut state = self.state.borrow_mut();
        if index >= state.settled.len() && !state.early.contains_key(&index) {
            state.waiting.insert(index);
        }
        self.changed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use judging::outputs::{STDOUT, output_attachment};
    use judging::verdicts::Verdict;
    use proptest::prelude::*;

    use super::*;
    use crate::judge::slot_runs::never_executed;
    use crate::judge::standalone::running::report;

    /// Returns what each input keeps. `picks` choose the slot that ends next, or is interrupted.
    fn kept(written: &[u64], slots: usize, picks: &[(usize, bool)]) -> Vec<u64> {
        let reports = Reports::new(written.len());
        let mut picks = picks.iter().copied();
        let mut running = Vec::new();
        while !reports.is_complete() {
            while running.len() < slots
                && let Some(taken) = reports.take()
            {
                running.push((reports.output_budget(taken.index), taken));
            }
            let (pick, is_interrupted) = picks.next().unwrap_or_default();
            let (remaining, taken) = running.remove(pick % running.len());
            if !is_interrupted {
                let mut run = report(Verdict::Ac, "", never_executed("").0);
                let content = vec![0; written[taken.index].min(remaining) as usize];
                run.attachments
                    .push(output_attachment(STDOUT, content, false));
                reports.record(taken.index, run, remaining);
            }
        }
        drop(running);
        Vec::from_iter(reports.finish().iter().map(RunReport::kept_output_bytes))
    }

    proptest! {
        #[test]
        fn kept_output_per_input_does_not_depend_on_completion_order(
            written in prop::collection::vec(prop_oneof![0..99u64, 0..6_000_000u64], 1..12),
            picks in prop::collection::vec(any::<(usize, bool)>(), 0..30),
        ) {
            let spread = kept(&written, 5, &picks);
            prop_assert!(spread.iter().sum::<u64>() <= MAX_OUTPUT_BYTES);
            prop_assert_eq!(spread, kept(&written, 1, &[]));
        }
    }
}
