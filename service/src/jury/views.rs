//! The JSON representations of the jury's work.

pub mod decisions;
pub mod evidence;
pub mod rejudgings;
