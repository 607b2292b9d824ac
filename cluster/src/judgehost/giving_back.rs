//! Gives jobs back when this host stops or is sick.
//!
//! **Invariant**: that counts against no limit of the job. The broker would count a requeued
//! delivery, so the job is passed on instead, and a gateway queues it again.

use std::sync::Arc;

use judging::ids::JudgementId;
use lapin::Acker;

use super::passing::PreparingGuard;
use super::shared::{Held, Shared};
use crate::messages::Envelope;
use crate::rules::passing::PassingHistory;
use crate::rules::sickness::HostSickness;

impl Shared {
    /// Records the result of a check.
    pub(super) fn change_sickness(&self, change: impl FnOnce(&mut HostSickness)) {
        let mut state = self.state.lock();
        let before = state.sickness.clone();
        change(&mut state.sickness);
        let after = state.sickness.clone();
        drop(state);
        if before == after {
            return;
        }
        match after.reason() {
            reason if reason == before.reason() => {}
            Some(reason) => tracing::error!(%reason, "this judgehost leaves its work to others"),
            None => tracing::info!("this judgehost has recovered and takes work again"),
        }
        self.work_ended.notify_waiters();
        self.wake.notify_one();
    }

    /// Waits until this host is shutting down, or is too sick to start a job.
    pub(super) async fn until_unable(&self, needs_download: bool) {
        loop {
            let changed = self.work_ended.notified();
            if self.is_stopping() || self.state.lock().sickness.prevents(needs_download) {
                return;
            }
            changed.await;
        }
    }

    /// Gives back a job that is not held.
    pub(super) fn give_back(
        &self,
        guard: PreparingGuard,
        envelope: &Envelope,
        passed: PassingHistory,
        acker: Acker,
    ) {
        let judgement = guard.judgement;
        tracing::info!(%judgement, "giving a job back");
        let message = self.passed(judgement, envelope, &passed.record_given_back());
        self.hand_on(guard, message, acker);
    }

    pub(super) fn give_back_held(self: &Arc<Self>, judgement: JudgementId, held: Held) {
        let guard = PreparingGuard::begin(self, judgement);
        self.give_back(guard, &held.envelope, held.passed, held.acker);
    }

    /// Gives back the jobs that have not started.
    pub(super) fn give_back_unstarted(self: &Arc<Self>) {
        let mut state = self.state.lock();
        let unstarted = std::mem::take(&mut state.unstarted).into_iter();
        let held = unstarted.filter_map(|(_, job)| state.held.remove_entry(&job.judgement));
        let held = Vec::from_iter(held);
        drop(state);
        for (judgement, held) in held {
            self.give_back_held(judgement, held);
        }
    }

    /// Gives back all held jobs, and returns them. That includes those with a verdict, because a
    /// stalled outbox cannot send it.
    pub(super) fn give_back_all(self: &Arc<Self>) -> Vec<JudgementId> {
        let mut state = self.state.lock();
        state.unstarted.clear();
        let held = std::mem::take(&mut state.held);
        drop(state);
        let judgements = Vec::from_iter(held.keys().copied());
        for (judgement, held) in held {
            self.give_back_held(judgement, held);
        }
        judgements
    }
}
