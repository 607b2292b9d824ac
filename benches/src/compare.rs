//! `compare`: the speed of the default validator. The baseline reads both texts once or, for
//! identical texts, compares memory.

use std::hint::black_box;
use std::time::Instant;

use judging::validation::{Flags, compare, compare_readers};

use super::figures::{Figure, Output, median, percentile};

/// The number of rounds. The two sides alternate, so that both see the same machine load.
const ROUNDS: u32 = 40;

/// Measures accepted outputs: some that differ from their answers only in white space, and
/// identical ones that are read as files.
///
/// # Errors
/// Fails if a figure cannot be printed.
pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    differing(output)?;
    equal(output)
}

/// Measures identical texts. Their sizes are multiples of the validator's window, or slightly less.
/// The last text has no white space.
fn equal(output: &mut Output) -> anyhow::Result<()> {
    let lines = |bytes: usize| "1234567\n".repeat(bytes / 8).into_bytes();
    for (case, text) in [
        ("1,048,568 equal bytes", lines(1_048_568)),
        ("1,048,576 equal bytes", lines(1_048_576)),
        ("64 MiB of equal lines", lines(64 << 20)),
        ("8 MiB of one equal word", vec![b'x'; 8 << 20]),
    ] {
        let got = text.clone();
        let flags = Flags::default();
        let mut baseline = Vec::new();
        let mut ours = Vec::new();
        let mut both = [got.clone(), text.clone()];
        for _ in 0..ROUNDS / output.divisor {
            baseline.push(timed(|| {
                both[0].copy_from_slice(black_box(&got));
                both[1].copy_from_slice(black_box(&text));
                black_box(both[0] == both[1]);
            }));
            ours.push(timed(|| {
                let _ = black_box(compare_readers(&got[..], &text[..], &flags));
            }));
        }
        let figure = Figure::new(
            "compare",
            case,
            "ms",
            median(&mut baseline),
            median(&mut ours),
        );
        output.show(&figure.with_p99(percentile(&mut ours, 0.99)))?;
    }
    Ok(())
}

fn differing(output: &mut Output) -> anyhow::Result<()> {
    let answer: String = (0..200_000)
        .map(|number| format!("{}.5\n", number * 7))
        .collect();
    let got = answer.replace('\n', " \n");
    let exact = Flags::default();
    let tolerant = Flags::parse(&["float_tolerance", "1e-6"])?;
    for (case, flags) in [("text 2 MB", &exact), ("numbers 2 MB", &tolerant)] {
        let mut baseline = Vec::new();
        let mut ours = Vec::new();
        for _ in 0..ROUNDS / output.divisor {
            baseline.push(timed(|| {
                let both = got.bytes().chain(answer.bytes());
                black_box(both.fold(0u64, |sum, byte| sum.wrapping_add(u64::from(byte))));
            }));
            ours.push(timed(|| {
                black_box(compare(got.as_bytes(), answer.as_bytes(), flags));
            }));
        }
        let figure = Figure::new(
            "compare",
            case,
            "ms",
            median(&mut baseline),
            median(&mut ours),
        );
        output.show(&figure.with_p99(percentile(&mut ours, 0.99)))?;
    }
    Ok(())
}

/// Returns the duration of `work` in milliseconds.
fn timed(work: impl FnOnce()) -> f64 {
    let began = Instant::now();
    work();
    began.elapsed().as_secs_f64() * 1e3
}
