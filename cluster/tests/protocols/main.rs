//! Tests of the cluster's protocols: in a simulation, over sockets, and on a real broker.

#![cfg(test)]

mod fold;
#[cfg(feature = "system-tests")]
mod intake;
mod model;
mod simulation;
mod transfer;
#[cfg(feature = "system-tests")]
mod wire;
