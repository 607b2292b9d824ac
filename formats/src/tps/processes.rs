//! Checks an export that does not say how many processes its manager talks to.

use crate::model::Program;
use crate::olympiad::settings::Settings;
use crate::olympiad::{Result, programs};

/// Code that is followed by a number, with the least number that implies a second process.
/// A manager has two arguments for each process, and may have one more for a log.
const SIGNS: [(&str, u32); 6] = [
    ("argv[", 4),
    ("if(argc<", 5),
    ("if(argc!=", 5),
    ("assert(argc==", 5),
    ("num_processes=", 2),
    ("num_procs=", 2),
];

/// Refuses the task if the manager's source shows that one process is too few, and warns otherwise.
pub(super) fn check_single(settings: &Settings<'_>, manager: &Program) -> Result<()> {
    let source = settings.source;
    if let Some(main) = manager.files.first()
        && needs_several(&programs::bare_code(source, main)?)
    {
        let reason = "the manager talks to several processes; add their number as num_processes";
        return Err(source.unsupported_error(settings.path, reason));
    }
    settings.warn("runs one process; add num_processes if the manager needs more");
    Ok(())
}

fn needs_several(code: &str) -> bool {
    let after = |sign: &'static str| code.split(sign).skip(1);
    // The IOI's managers call registerManager(name, processes, argc, argv).
    let mut registered = after("registermanager(").filter_map(|rest| rest.split(',').nth(1));
    registered.any(|count| leading_number(count) > 1)
        || SIGNS
            .into_iter()
            .any(|(sign, least)| after(sign).any(|rest| leading_number(rest) >= least))
}

/// Returns the number that `text` begins with, or 0.
fn leading_number(text: &str) -> u32 {
    let digits = text.split(|letter: char| !letter.is_ascii_digit()).next();
    digits.and_then(|it| it.parse().ok()).unwrap_or(0)
}
