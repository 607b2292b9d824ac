//! Tracks the runs of one judgement across slots: which testcase is next, and the result of each.
//! Results can arrive in any order, but their events are appended in judging order.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use judging::events::Event;
use judging::grading::{Grade, GraderCall, GraderReply, Grading, TestcaseResult};
use judging::ids::JudgementId;
use judging::judgements::RunReport;
use judging::verdicts::Verdict;
use tokio::sync::Notify;

use super::prepared::Prepared;
use super::progress::Progress;
use super::spreading::{SharedRuns, Taken};
use super::traces::{Trace, TraceBudget};

/// A judged testcase.
pub(super) struct Judged {
    pub(super) report: RunReport,
    pub(super) result: TestcaseResult,
    /// Set when the package, not the submission, is at fault: the reason for staff.
    pub(super) fault: Option<String>,
    /// The traces of a failure. They are attached in judging order, because the first get the most.
    pub(super) traces: Vec<Trace>,
}

/// The state that all slots of a judgement share. They run on one thread, and never hold a borrow
/// while they wait.
pub(super) struct JudgementRuns<'a> {
    judgement: JudgementId,
    grading: RefCell<Grading>,
    order: RefCell<InOrder>,
    progress: &'a RefCell<Progress>,
    fault: RefCell<Option<String>>,
    /// Notified after every change, for slots that wait for others.
    pub(super) changed: Notify,
    trace_budget: &'a TraceBudget,
    /// The testcases that the judgement's own slot has queued behind its current one.
    ahead: RefCell<VecDeque<usize>>,
    /// Whether a helper has started. From then on, each slot takes one testcase at a time.
    is_spread: Cell<bool>,
    ended: Cell<usize>,
    /// The earliest testcase that has asked for a transcript.
    transcribed: Cell<usize>,
}

/// Replays results that arrive in any order as if the testcases were judged sequentially.
struct InOrder {
    replay: Grading,
    awaiting: Option<usize>,
    done: Vec<Option<Judged>>,
    reported: Vec<usize>,
}

impl<'a> JudgementRuns<'a> {
    pub(super) fn new(
        judgement: JudgementId,
        prepared: &'a Prepared<'_>,
        progress: &'a RefCell<Progress>,
        grading: Grading,
    ) -> Self {
        let order = InOrder {
            replay: grading.clone(),
            awaiting: None,
            done: prepared.package.testcases.iter().map(|_| None).collect(),
            reported: Vec::new(),
        };
        Self {
            judgement,
            grading: RefCell::new(grading),
            order: RefCell::new(order),
            progress,
            fault: RefCell::new(None),
            changed: Notify::new(),
            trace_budget: &prepared.trace_budget,
            ahead: RefCell::default(),
            is_spread: Cell::default(),
            ended: Cell::default(),
            transcribed: Cell::new(usize::MAX),
        }
    }

    fn next(&self) -> Option<usize> {
        if self.fault.borrow().is_some() {
            return None;
        }
        self.grading.borrow_mut().start_next_testcase()
    }

    /// Takes the next testcase to run, or returns `None` if none can start now.
    pub(super) fn take(&self) -> Option<Taken<'_>> {
        self.next().map(|index| Taken { index, runs: self })
    }

    /// Adds the next testcase to those that are queued ahead, unless slots share the testcases.
    pub(super) fn push_ahead(&self) -> Option<usize> {
        let next = if self.is_spread() { None } else { self.next() };
        self.ahead.borrow_mut().extend(next);
        next
    }

    /// Takes the oldest testcase that is queued ahead.
    pub(super) fn pop_ahead(&self) -> Option<Taken<'_>> {
        let index = self.ahead.borrow_mut().pop_front()?;
        Some(Taken { index, runs: self })
    }

    pub(super) fn last_ahead(&self) -> Option<usize> {
        self.ahead.borrow().back().copied()
    }

    pub(super) fn needs_all_ahead(&self) -> bool {
        self.ahead.borrow().iter().all(|it| self.still_needs(*it))
    }

    /// Requeues the testcases that are queued ahead. Their slot discards the runs.
    pub(super) fn requeue_ahead(&self) {
        self.ahead
            .take()
            .into_iter()
            .for_each(|it| self.requeue(it));
    }

    pub(super) fn is_spread(&self) -> bool {
        self.is_spread.get()
    }

    fn still_needs(&self, testcase: usize) -> bool {
        self.fault.borrow().is_none() && self.grading.borrow().still_needs(testcase)
    }

    /// Returns when the results of other slots have made a started testcase needless.
    pub(super) async fn until_needless(&self, testcase: usize) {
        while !self.is_spread() || self.still_needs(testcase) {
            self.changed.notified().await;
        }
    }

    /// Whether there is nothing more to be judged.
    pub(super) fn is_finished(&self) -> bool {
        self.fault.borrow().is_some() || self.grading.borrow().is_finished()
    }

    /// Records the result of a testcase.
    pub(super) fn record(&self, testcase: usize, judged: Judged) {
        self.ended.set(self.ended.get() + 1);
        self.grading.borrow_mut().record(testcase, judged.result);
        let mut order = self.order.borrow_mut();
        order.done[testcase] = Some(judged);
        self.advance(&mut order);
    }

    /// The grader to run next, when a group waits for one.
    pub(super) fn next_grader(&self) -> Option<GraderCall> {
        if self.fault.borrow().is_some() {
            return None;
        }
        self.grading.borrow().next_grader_call()
    }

    /// Records the result of a grader.
    pub(super) fn record_grader(&self, group: usize, reply: GraderReply) {
        self.grading.borrow_mut().record_grader_reply(group, reply);
        let mut order = self.order.borrow_mut();
        order.replay.record_grader_reply(group, reply);
        self.advance(&mut order);
    }

    fn advance(&self, order: &mut InOrder) {
        let fault = order.advance(
            self.judgement,
            self.trace_budget,
            &mut self.progress.borrow_mut(),
        );
        if let Some(reason) = fault {
            self.fault.borrow_mut().get_or_insert(reason);
        }
        self.changed.notify_waiters();
    }

    /// Records why the package is at fault.
    pub(super) fn blame(&self, reason: String) {
        self.fault.borrow_mut().get_or_insert(reason);
        self.changed.notify_waiters();
    }

    /// Whether a testcase that is not accepted may be the first such, which gets a transcript.
    pub(super) fn wants_transcript(&self, testcase: usize) -> bool {
        self.transcribed.set(self.transcribed.get().min(testcase));
        self.transcribed.get() == testcase
    }

    /// The grade and the runs, as if testcases had been judged one after the other, and the reason
    /// if the package is at fault.
    pub(super) fn finish(self) -> (Option<Grade>, Vec<RunReport>, Option<String>) {
        let InOrder {
            mut done, reported, ..
        } = self.order.into_inner();
        let runs = reported.iter().filter_map(|index| done[*index].take());
        let runs = runs.map(|judged| judged.report).collect();
        (
            self.grading.into_inner().grade(),
            runs,
            self.fault.into_inner(),
        )
    }
}

impl SharedRuns for JudgementRuns<'_> {
    fn ended(&self) -> usize {
        self.ended.get()
    }

    fn take_for_helper(&self) -> Option<Taken<'_>> {
        self.is_spread.set(true);
        self.requeue_ahead();
        self.take()
    }

    fn requeue(&self, testcase: usize) {
        self.grading.borrow_mut().requeue(testcase);
        self.changed.notify_waiters();
    }
}

impl InOrder {
    /// Reports each result that is next in judging order. Returns why the package is at fault, but
    /// only if that is the verdict: a validator may have failed on a testcase that judging in order
    /// never reaches.
    fn advance(
        &mut self,
        judgement: JudgementId,
        budget: &TraceBudget,
        progress: &mut Progress,
    ) -> Option<String> {
        loop {
            // A grader's reply decides which testcase is next.
            if self.awaiting.is_none() && self.replay.next_grader_call().is_some() {
                return None;
            }
            let turn = self
                .awaiting
                .take()
                .or_else(|| self.replay.start_next_testcase())?;
            let Some(judged) = &mut self.done[turn] else {
                self.awaiting = Some(turn);
                return None;
            };
            self.replay.record(turn, judged.result);
            self.reported.push(turn);
            // Attachments and further measurements are only sent with the verdict.
            let run = RunReport {
                details: judged.report.details.without_measurements(),
                attachments: Vec::new(),
                ..judged.report.clone()
            };
            progress.add(Event::RunJudged {
                judgement,
                run: Box::new(run),
            });
            let traces = std::mem::take(&mut judged.traces);
            if !traces.is_empty() {
                judged.report.attachments.extend(budget.keep(traces, false));
            }
            let decided = |grade: Grade| grade.verdict != Verdict::Je;
            if judged.fault.is_some() && !self.replay.grade().is_some_and(decided) {
                return judged.fault.clone();
            }
        }
    }
}
