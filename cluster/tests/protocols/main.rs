//! Tests of the cluster's protocols: in a simulation, over sockets, and on a real broker.

#![cfg(test)]

mod fold;
mod intake;
mod model;
mod simulation;
mod transfer;
mod wire;
