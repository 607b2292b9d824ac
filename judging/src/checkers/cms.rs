//! Reads the result of a checker that follows CMS and TPS: it exits with 0, prints a score from 0
//! to 1 as its first line of standard output, and a message on standard error.

use super::{Checked, Points, Printed};
use crate::validators::Decision;

/// Reads the result of a checker that exited with `code`. `Err` says what it did wrong.
pub(super) fn read(code: i32, printed: Printed<'_>) -> Result<Checked, String> {
    if code != 0 {
        return Err(format!(
            "exited with code {code}, but a CMS checker must exit with 0"
        ));
    }
    let line = printed.stdout.lines().next().unwrap_or_default().trim();
    let score = line.parse::<f64>().ok();
    let Some(score) = score.filter(|score| (0.0..=1.0).contains(score)) else {
        let shown = format!("{line:.64}");
        return Err(format!(
            "printed {shown:?}, but a CMS checker must print a score from 0 to 1"
        ));
    };
    Ok(Checked {
        decision: if score > 0.0 {
            Decision::Accept
        } else {
            Decision::Reject
        },
        points: (score > 0.0 && score < 1.0).then_some(Points::Fraction(score)),
        message: printed.stderr.trim().to_owned(),
    })
}
