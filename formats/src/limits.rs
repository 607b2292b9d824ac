//! Settles the limits of an imported problem.
//!
//! **Invariant**: a limit of the problem applies to at least one test.

use crate::Options;
use crate::model::Problem;
use crate::source::ProblemDir;

pub(crate) fn apply(source: &ProblemDir, problem: &mut Problem, options: &Options) {
    let times = problem.tests.iter_mut().map(|it| &mut it.time_limit);
    let time = settle(&mut problem.time_limit, times.collect(), options.time_limit);
    let sizes = problem.tests.iter_mut().map(|it| &mut it.memory_bytes);
    let memory = settle(
        &mut problem.memory_bytes,
        sizes.collect(),
        options.memory_bytes,
    );
    for (what, effect) in [("time", time), ("memory", memory)] {
        if let Some(effect) = effect {
            source.warn(
                "",
                format!("the given {what} limit {effect} the limits of single tests"),
            );
        }
    }
}

/// Sets one limit of the problem and its tests. If tests differ, says what `given` does to them.
fn settle<T: Copy + Ord>(
    general: &mut Option<T>,
    own: Vec<&mut Option<T>>,
    given: Option<T>,
) -> Option<&'static str> {
    if own.iter().all(|it| it.is_some()) {
        *general = own.iter().filter_map(|it| **it).max();
    }
    let differs = own.iter().any(|it| it.is_some() && **it != *general);
    if general.replace(given?).is_none() {
        return differs.then_some("does not replace");
    }
    for limit in own {
        *limit = None;
    }
    differs.then_some("also replaces")
}
