//! The recorded operations, and their check against the model with the crate `todc-utils`.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use todc_utils::{Action, Specification, WGLChecker};

use super::model::{Fields, Object, Outcome, Request};

/// The checker's timeout for one object. A check that does not end fails the test.
const CHECK_TIMEOUT: Duration = Duration::from_secs(60);
/// How often each of [`REQUIRED`] must occur. A cluster that only answers 503 is linearizable too.
const MINIMUM: usize = 5;
const REQUIRED: [&str; 20] = [
    "Contest Create Done",
    "Contest Create Refused",
    "Contest Delete Done",
    "Contest Edit Done",
    "Contest EditIf Done",
    "Contest EditIf Refused",
    "Contest Read Found",
    "Key Create Done",
    "Key Create Refused",
    "Key Read Found",
    "Key Revoke Done",
    "Key Use Absent",
    "Key Use Found",
    "Problem Edit Done",
    "Problem EditIf Done",
    "Problem EditIf Refused",
    "Problem Read Found",
    "Problem Upload Done",
    "Submission Create Done",
    "Submission Read Found",
];

/// A request and its outcome. The times count from the start of the clients.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operation {
    pub(super) gateway: &'static str,
    pub(super) began: Duration,
    pub(super) ended: Duration,
    pub(super) request: Request,
    pub(super) outcome: Outcome,
}

#[derive(Default)]
pub(super) struct History {
    pub(super) objects: BTreeMap<Object, Vec<Operation>>,
    /// The number of successful writes.
    pub(super) writes: usize,
    counts: BTreeMap<String, usize>,
}

impl History {
    pub(super) fn add(&mut self, object: &Object, operation: Operation) {
        let Operation {
            request, outcome, ..
        } = operation;
        let label = [variant(object.kind), variant(request), variant(outcome)].join(" ");
        *self.counts.entry(label).or_default() += 1;
        self.writes += usize::from(outcome == Outcome::Done);
        if request.is_write() || outcome != Outcome::Unknown {
            self.objects
                .entry(object.clone())
                .or_default()
                .push(operation);
        }
    }

    pub(super) fn has_every_outcome(&self) -> bool {
        REQUIRED
            .iter()
            .all(|label| self.counts.get(*label) >= Some(&MINIMUM))
    }

    pub(super) fn summary(&self) -> String {
        let all: usize = self.counts.values().sum();
        format!("{all} operations: {:#?}", self.counts)
    }

    /// Describes the first object whose operations fit no sequential order.
    pub(super) fn violation(&self) -> Option<String> {
        self.objects.iter().find_map(|(object, operations)| {
            let step = |it: &Operation| Step {
                operation: *it,
                placed: Arc::default(),
            };
            let mut steps: Vec<Step> = operations.iter().map(step).collect();
            steps.sort_by_key(|step| step.operation.began);
            let Some(is_linearizable) = check(&steps) else {
                panic!("the checker did not finish {object:?}:\n{}", table(&steps));
            };
            (!is_linearizable)
                .then(|| format!("{object:?} is not linearizable:\n{}", table(&steps)))
        })
    }
}

/// An operation for the checker.
#[derive(Clone, Debug)]
struct Step {
    operation: Operation,
    /// Whether the operation fitted into any order that the checker tried.
    placed: Arc<AtomicBool>,
}

impl Specification for Step {
    type State = Option<Fields>;
    type Operation = Self;

    fn init() -> Self::State {
        None
    }

    fn apply(step: &Self, state: &Self::State) -> (bool, Self::State) {
        let (correct, next) = step.operation.request.apply(*state);
        let fits = [correct, Outcome::Unknown].contains(&step.operation.outcome);
        step.placed.fetch_or(fits, Ordering::Relaxed);
        (fits, next)
    }
}

/// Returns whether the steps are linearizable, or `None` after the timeout.
fn check(steps: &[Step]) -> Option<bool> {
    let mut actions = Vec::new();
    for (id, step) in steps.iter().enumerate() {
        // A write that never took effect fits after all other operations.
        let ended = match step.operation.outcome {
            Outcome::Unknown => Duration::MAX,
            _ => step.operation.ended,
        };
        actions.push((step.operation.began, (id, Action::Call(step.clone()))));
        actions.push((ended, (id, Action::Response(step.clone()))));
    }
    actions.sort_by_key(|(time, _)| *time);
    let actions = actions.into_iter().map(|(_, action)| action).collect();
    let history = todc_utils::History::from_actions(actions);
    let (sender, result) = mpsc::channel();
    std::thread::spawn(move || sender.send(WGLChecker::<Step>::is_linearizable(history)));
    result.recv_timeout(CHECK_TIMEOUT).ok()
}

/// Lists the operations. The violation is at or shortly before the first line with `not placed`.
fn table(steps: &[Step]) -> String {
    let lines = steps.iter().map(
        |Step {
             operation: it,
             placed,
         }| {
            let [began, ended] = [it.began, it.ended].map(|time| time.as_secs_f64());
            let note = if placed.load(Ordering::Relaxed) {
                ""
            } else {
                " (not placed)"
            };
            let gateway = it.gateway;
            let request = it.request;
            let outcome = it.outcome;
            format!("{began:9.4} {ended:9.4} {gateway} {request:?} -> {outcome:?}{note}")
        },
    );
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns the name of an enum's variant.
fn variant(value: impl Debug) -> String {
    format!("{value:?}").split('(').next().unwrap().to_owned()
}
