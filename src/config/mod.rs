//! Configuration, layered as defaults < `gavel.toml` < `GAVEL_*` < flags. All errors are reported
//! together.

pub(crate) mod access;
pub(crate) mod check;
mod check_pools;
pub(crate) mod cluster;
pub(crate) mod exposed;
pub(crate) mod judge0;
pub(crate) mod layers;
mod lines;
pub(crate) mod machine;
#[cfg(test)]
mod manual;
pub(crate) mod model;
mod places;
pub(crate) mod pools;
mod renamed;
pub(crate) mod runs;
#[cfg(test)]
mod shipped;
pub(crate) mod units;
pub(crate) mod workspaces;
