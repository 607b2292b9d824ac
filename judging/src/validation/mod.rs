//! The default output validator, exactly as the 2025-09 problem package format specifies it
//! ("Default output validator specification"), with the additional flag `line_sensitive`.
//!
//! It works on bytes, not Unicode. It takes linear time and constant memory, and no input makes it
//! panic. A [`ComparisonPreset`] replaces it by the comparison of another judge, which needs both
//! files in memory.

mod compare;
mod decimal;
mod flags;
mod floats;
#[cfg(test)]
mod naive;
mod presets;
mod windows;

pub use compare::{Comparison, Difference, DifferenceKind, compare};
pub use flags::{FlagError, Flags, Tolerance};
pub(crate) use floats::parse_float;
pub use presets::{ComparisonPreset, StandardChecker, ToleranceKind};
pub use windows::compare_readers;
