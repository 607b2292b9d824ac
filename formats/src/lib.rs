//! Converts problems from the formats of other systems into ordinary packages.
//!
//! An importer reads a [`source::ProblemDir`] into a [`model::Problem`]. The writer turns that into
//! a package and a [`plan::BuildPlan`] for the missing tests. The caller runs the plan in
//! sandboxes, calls [`finish_conversion`], and loads the package like any other.
//!
//! **Invariants**: No program is run here. The package depends only on the contents of the problem
//! and on the [`Options`]. A rule that affects verdicts is either kept or refused by name.

#![forbid(unsafe_code)]

mod cms;
mod conversion;
mod detection;
mod dmoj;
mod finishing;
mod hydro;
mod leftovers;
mod limits;
pub mod model;
mod nodes;
mod olympiad;
mod pass_fail;
pub mod plan;
mod polygon;
pub mod source;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod tps;
mod writer;

pub use self::conversion::{Converted, Options, WORK_DIR, convert};
pub use self::detection::{
    FPS_UNSUPPORTED_MESSAGE, SourceFormat, detect, find_foreign_problems, is_fps,
};
pub use self::finishing::finish_conversion;
