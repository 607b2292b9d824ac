//! The jury's work: evidence, decisions and rejudgings.

pub(crate) mod amending;
pub(crate) mod decisions;
pub(crate) mod evidence;
mod kept;
pub(crate) mod outdated;
pub(crate) mod parts;
pub(crate) mod rejudgings;
mod unreachable;
pub mod views;
