//! Reads the results of DMOJ's bridged checkers and interactors, in which the exit code decides.

use super::{CheckerOutput, CheckerResult, Points, Protocol};
use crate::validators::Decision;

/// Reads the result of a program that exited with `code`. `Err` says what it did wrong.
pub(super) fn read(
    protocol: Protocol,
    code: i32,
    printed: CheckerOutput<'_>,
) -> Result<CheckerResult, String> {
    use Protocol::{Coci, DmojTestlib, Peg};
    let message = printed.both();
    let after = |prefix: &'static str| {
        printed
            .stderr
            .lines()
            .filter_map(move |it| it.strip_prefix(prefix))
    };
    let points = match (protocol, code) {
        (Peg, 0 | 1) => {
            let part = peg_fraction(printed.stdout).unwrap_or(f64::from(code == 0));
            return Ok(CheckerResult::fraction(part, &message));
        }
        (_, 0) => None,
        (_, 1) | (DmojTestlib | Coci, 2) => return Ok(CheckerResult::fraction(0.0, &message)),
        (DmojTestlib | Coci, 3) => return Err("says that the jury's data is wrong".to_owned()),
        (DmojTestlib, 7) => {
            let points = after("points ").find_map(|it| super::number(it.split(' ').next()?));
            Some(Points::Absolute(
                points.ok_or("exited with code 7 without \"points N\"")?,
            ))
        }
        (Coci, 7) => {
            let part = after("partial ").find_map(|it| {
                let (above, below) = it.split_once('/')?;
                Some(super::number(above)? / super::number(below)?)
            });
            let part = part.filter(|it| (0.0..=1.0).contains(it));
            let part = part.ok_or("exited with code 7 without \"partial A/B\" from 0 to 1")?;
            (part < 1.0).then_some(Points::Fraction(part))
        }
        _ => return Err(super::undefined(protocol, code)),
    };
    Ok(CheckerResult {
        decision: Decision::Accept,
        points,
        message,
    })
}

/// Returns the first positive quotient of two numbers on adjacent lines.
fn peg_fraction(stdout: &str) -> Option<f64> {
    let numbers = stdout.lines().map(super::number);
    let pairs = numbers.clone().zip(numbers.skip(1));
    let mut quotients = pairs.filter_map(|(above, below)| Some(above? / below?));
    quotients.find(|it| it.is_finite() && *it > 0.0)
}
