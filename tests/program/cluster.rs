//! Tests of a cluster: the built program on a real broker (`deploy/rabbitmq`), with the native
//! sandbox backend.
//!
//! The rows of the failure matrix are named `row_NN_what_happens`. Rows that need several minutes
//! or three nodes are in the module `broker::slow`. `deploy/test --failures` runs all rows and
//! prints the table.

mod broker;
mod chaos;
pub(crate) mod fixture;
mod guides;
mod linearizability;
mod machines;
mod members;
mod sickness;
