//! The JSON representations of runs.

pub mod run_results;
pub mod standalone;
