//! Configuration, layered as defaults < `gavel.toml` < `GAVEL_*` < flags. All errors are reported
//! together.

#![forbid(unsafe_code)]
#![expect(missing_docs, reason = "only this workspace uses the crate")]

pub mod access;
pub mod canary;
pub mod check;
mod check_pools;
pub mod cluster;
pub mod exposed;
pub mod issuers;
pub mod judge0;
pub mod layers;
mod lines;
pub mod machine;
pub mod model;
pub mod object_store;
mod places;
pub mod pools;
pub mod runs;
pub mod share;
mod shared_settings;
#[cfg(test)]
mod shipped;
pub mod units;
mod unlisted;
pub mod warm;
pub mod workspaces;
