//! Exact arithmetic for scores.
//!
//! A score is the decimal number that was written, and sums and shares are rational numbers. Only
//! the final result is rounded to the nearest `f64`. So ten times 0.1 is 1, and three thirds of 100
//! are 100.

use num_bigint::BigInt;
use num_rational::BigRational;
use num_traits::{One, ToPrimitive, Zero, pow};

/// An exact score.
pub(super) type Exact = BigRational;

/// Returns the decimal number that `number` prints as, or 0 if it is not finite.
pub(super) fn exact(number: f64) -> Exact {
    if !number.is_finite() {
        return Exact::zero();
    }
    // The shortest decimal that round-trips equals the written number, for up to 15 digits.
    let printed = number.to_string();
    let (negative, digits) = match printed.strip_prefix('-') {
        Some(rest) => (true, rest),
        None => (false, printed.as_str()),
    };
    let (whole, part) = digits.split_once('.').unwrap_or((digits, ""));
    let digits: BigInt = format!("{whole}{part}").parse().unwrap_or_default();
    let value = Exact::new(digits, pow(BigInt::from(10), part.len()));
    if negative { -value } else { value }
}

/// Returns the fraction with a small denominator that rounds to `number`, so that
/// 33.333333333333336 is a third of 100. Without one, it is the same as [`exact`].
pub(super) fn simplest(number: f64) -> Exact {
    const MAX_DENOMINATOR: f64 = 1e6;
    // The last two convergents of the continued fraction. They are whole numbers below 2^53.
    let mut before = (0.0, 1.0);
    let mut last = (1.0, 0.0);
    let mut rest = number;
    while (0.0..=1e9).contains(&rest) {
        let term = rest.floor();
        (before, last) = (last, (term * last.0 + before.0, term * last.1 + before.1));
        if last.1 > MAX_DENOMINATOR {
            break;
        }
        if last.0 / last.1 == number {
            return Exact::new(BigInt::from(last.0 as u64), BigInt::from(last.1 as u64));
        }
        rest = 1.0 / (rest - term);
    }
    exact(number)
}

/// The nearest `f64`.
pub(super) fn nearest(score: &Exact) -> f64 {
    // Most scores are integers, which convert exactly up to 2^53 without a division.
    if score.denom().is_one() {
        return score.numer().to_f64().unwrap_or(f64::MAX);
    }
    score.to_f64().unwrap_or(f64::MAX)
}

/// Rounds a value with a very long denominator to the nearest `f64`. Otherwise each step of a long
/// product, or of a sum of unrelated fractions, would take more time than the one before.
pub(super) fn bounded(value: Exact) -> Exact {
    const MAX_DENOMINATOR_BITS: u64 = 256;
    match value.denom().bits() > MAX_DENOMINATOR_BITS {
        true => exact(nearest(&value)),
        false => value,
    }
}

/// Adds scores in linear time.
pub(super) fn total(scores: impl Iterator<Item = Exact>) -> Exact {
    scores.fold(Exact::zero(), |sum, score| bounded(sum + score))
}

/// A whole number.
pub(super) fn whole(number: usize) -> Exact {
    Exact::from_integer(BigInt::from(number))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn decimal_scores_add_up_exactly() {
        let tenth = exact(0.1);
        assert_eq!(nearest(&(0..10).map(|_| tenth.clone()).sum()), 1.0);
        let third = exact(100.0) / whole(3);
        assert_eq!(nearest(&(&third + &third + &third)), 100.0);
        assert_eq!(nearest(&exact(-12.75)), -12.75);
        assert_eq!(nearest(&exact(f64::INFINITY)), 0.0);
        assert_eq!(nearest(&exact(1e300)), 1e300);
    }

    proptest! {
        #[test]
        fn exact_fraction_is_recovered_from_its_rounded_value(points in 0usize..10_000, shares in 1usize..100_000) {
            let share = whole(points) / whole(shares);
            prop_assert_eq!(simplest(nearest(&share)), share);
        }

        #[test]
        fn floats_round_trip_through_exact_numbers(number in prop::num::f64::NORMAL | prop::num::f64::SUBNORMAL | prop::num::f64::ZERO) {
            prop_assert_eq!(nearest(&exact(number)), number);
            prop_assert_eq!(nearest(&simplest(number)), number);
        }
    }
}
