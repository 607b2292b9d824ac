//! Reads the result of a checker or interactor that follows testlib 0.9.44.
//!
//! | exit code | status line on standard error | meaning |
//! |---|---|---|
//! | 0 | `ok` | accepted |
//! | 1, 2, 4, 8 | `wrong answer`, `wrong output format`, `unexpected eof` | wrong answer |
//! | 7 | `points X` | X points |
//! | K, or 50 + K | `partially correct (K)` | K points |
//! | 3 | `FAIL` | judge error |
//!
//! The exit code alone is not enough: other judges change the header so that it always exits with
//! 0. Source: `testlib.h`, functions `InStream::quit` and `resultExitCode`.

use super::{CheckerOutput, CheckerResult, Points, TestlibRole};
use crate::validators::Decision;

/// Advice for staff when a checker seems to follow another convention.
const ADVICE: &str = "if it follows another convention, set validator_convention in problem.yaml \
    or checker.convention in JSON";
/// How Python and Java report an uncaught exception. They then exit with 1, as for a wrong answer.
const CRASHES: [&str; 2] = [
    "Traceback (most recent call last):",
    "Exception in thread \"",
];

/// A parsed status line.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Status {
    Ok,
    Wrong,
    Fail,
    Points(f64),
    Partial(u32),
}

/// Reads the result of a program that exited with `code`. `Err` says what it did wrong.
pub(super) fn read(
    code: i32,
    printed: CheckerOutput<'_>,
    role: TestlibRole,
    declared: bool,
) -> Result<CheckerResult, String> {
    let statuses = statuses(printed.stderr);
    let find = |wanted: &dyn Fn(Status) -> bool| statuses.iter().find(|it| wanted(it.0)).copied();
    let checked = |decision, points: Option<f64>, message: &str| CheckerResult {
        decision,
        points: points.map(Points::Absolute),
        message: message.trim().to_owned(),
    };
    // A message may quote the contestant's output, so all status lines after the first one that
    // rejects or gives points are ignored. The checker's own debugging output may precede it.
    let verdict = find(&|it| it != Status::Ok && (code == 7 || !matches!(it, Status::Points(_))));
    let has_code = |k: u32| {
        [k, k.wrapping_add(50)]
            .iter()
            .any(|it| (it % 256).cast_signed() == code)
    };
    match (code, verdict) {
        (_, Some((Status::Partial(k), message))) if has_code(k) => {
            Ok(checked(Decision::Accept, Some(k.into()), message))
        }
        (7, Some((Status::Points(points), message))) => {
            Ok(checked(Decision::Accept, Some(points), message))
        }
        (7, _) => Err("gave points without a number".to_owned()),
        (3, _) | (_, Some((Status::Fail, _))) => {
            Err("says that the jury's data is wrong".to_owned())
        }
        (1 | 2 | 4 | 8, Some((Status::Wrong, message))) => {
            Ok(checked(Decision::Reject, None, message))
        }
        (0 | 1 | 2 | 4 | 8, Some(_)) => Err(disagreement(code)),
        (0, None) => {
            let ok = find(&|it| it == Status::Ok).map(|(_, message)| message);
            let is_silent = printed.stderr.trim().is_empty();
            // testlib makes a checker print its status, but lets an interactor just return.
            // Handwritten checkers print their `ok` on standard output too.
            let may_be_silent = role == TestlibRole::Interactor || printed.stdout.trim() == "ok";
            let needs_no_status = declared || (may_be_silent && is_silent);
            let gives_points = ok.is_none() && !statuses.is_empty();
            if gives_points || reports_as_cms(printed, ok.is_some()) {
                return Err(disagreement(code));
            }
            let message = ok.or(needs_no_status.then_some(printed.stderr));
            let no_ok = || format!("exited with code 0 without testlib's \"ok\"; {ADVICE}");
            Ok(checked(Decision::Accept, None, message.ok_or_else(no_ok)?))
        }
        (1 | 2 | 4 | 8, None) if CRASHES.iter().any(|it| printed.stderr.contains(it)) => {
            Err("crashed".to_owned())
        }
        (1 | 2 | 4 | 8, None) if statuses.is_empty() => {
            Ok(checked(Decision::Reject, None, printed.stderr))
        }
        (1 | 2 | 4 | 8, None) => Err(disagreement(code)),
        _ => Err(format!(
            "exited with code {code}, which testlib does not define"
        )),
    }
}

fn disagreement(code: i32) -> String {
    format!("exited with code {code}, which does not agree with what it printed; {ADVICE}")
}

/// Returns whether the checker printed a CMS score or a standard CMS message. A score of 1 does not
/// contradict `ok`.
fn reports_as_cms(printed: CheckerOutput<'_>, says_ok: bool) -> bool {
    let score = printed.stdout.trim().parse::<f64>().ok();
    let is_score = |it: f64| (0.0..1.0).contains(&it) || (it == 1.0 && !says_ok);
    score.is_some_and(is_score) || printed.stderr.starts_with("translate:")
}

/// Returns every line that starts like a status line, with the text from there to the end.
fn statuses(stderr: &str) -> Vec<(Status, &str)> {
    let starts = stderr.match_indices('\n').map(|(at, _)| at + 1);
    let starts = std::iter::once(0).chain(starts);
    starts.filter_map(|at| status(&stderr[at..])).collect()
}

fn status(text: &str) -> Option<(Status, &str)> {
    let after = |words: &str| {
        let rest = text.strip_prefix(words)?;
        let is_whole = rest.is_empty() || rest.starts_with(char::is_whitespace);
        is_whole.then_some(rest)
    };
    for (words, status) in [
        ("ok", Status::Ok),
        ("wrong answer", Status::Wrong),
        ("wrong output format", Status::Wrong),
        ("unexpected eof", Status::Wrong),
        ("FAIL", Status::Fail),
    ] {
        if let Some(message) = after(words) {
            return Some((status, message));
        }
    }
    if let Some(rest) = text.strip_prefix("partially correct (") {
        let (number, message) = rest.split_at(rest.find(|it: char| !it.is_ascii_digit())?);
        return Some((
            Status::Partial(number.parse().ok()?),
            message.strip_prefix(')')?,
        ));
    }
    let rest = after("points")?.trim_start();
    let (number, message) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
    let points: f64 = number.parse().ok()?;
    points
        .is_finite()
        .then_some((Status::Points(points), message))
}
