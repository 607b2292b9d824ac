//! What spare compilers cost when no slot is idle. The baseline is a server without them.

use anyhow::anyhow;

use super::cases::Case;
use super::{run_all, start};
use crate::figures::Figure;
use crate::first::millis;

/// With two clients for each CPU, a run is waiting whenever a slot becomes free.
const CLIENTS_PER_CPU: usize = 2;

/// Returns the mean time per run. The order of the rounds cancels a drift in the machine's speed.
pub(super) fn measure(case: &Case, divisor: u32) -> anyhow::Result<Figure> {
    let mut programs = (case.programs)(&case.trial()?.source);
    programs.truncate(programs.len().div_ceil(divisor as usize));
    let without = || round(case, &programs, &["warm.spare_compilers=0"]);
    let with = || round(case, &programs, &[]);
    let first = without()?;
    let figure = with()?.midpoint(with()?);
    let last = without()?;
    let baseline = first.midpoint(last);
    Ok(Figure::new("warm", case.name, "ms", baseline, figure))
}

/// Lets every client run new sources, one after another, on a new server.
fn round(case: &Case, programs: &[String], settings: &[&str]) -> anyhow::Result<f64> {
    let dir = tempfile::tempdir()?;
    let gavel = start(dir.path(), case, settings)?;
    let clients = CLIENTS_PER_CPU * std::thread::available_parallelism()?.get();
    let client = &|number: usize| {
        let mut programs = programs.iter().enumerate();
        programs.try_for_each(|(index, program)| {
            run_all(&gavel, case, &[format!("{program}// {number} {index}\n")])
        })
    };
    let total = millis(|| {
        std::thread::scope(|scope| {
            let threads = Vec::from_iter((0..clients).map(|it| scope.spawn(move || client(it))));
            let mut results = threads.into_iter().map(|thread| thread.join());
            results.try_for_each(|it| it.map_err(|_| anyhow!("a client panicked"))?)
        })
    })?;
    Ok(total / (clients * programs.len()) as f64)
}
