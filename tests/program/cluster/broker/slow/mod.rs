//! Failure matrix rows that need three nodes, their own block device or several minutes.

mod consumer_timeout;
mod power;
mod three_nodes;
