//! The failure matrix. Each row is one test against the built program, a real broker
//! (`deploy/rabbitmq`) and the native sandbox backend.
//!
//! Tests are named `row_NN_what_happens`. Rows that need several minutes or three nodes are in
//! modules named `slow`. `deploy/test cluster` runs a selection, or all but the slow rows with
//! `--full`. `deploy/test --failures` runs everything and prints the table.

#[cfg(test)]
mod broker;
#[cfg(test)]
mod chaos;
#[cfg(test)]
#[path = "../common/mod.rs"]
#[expect(dead_code, reason = "tests of single programs use the rest of it")]
mod common;
#[cfg(test)]
mod fixture;
#[cfg(test)]
mod members;
