//! Failure matrix rows for gateways and judgehosts, and other tests of their cooperation.

mod access;
mod admission;
mod backups;
mod cancelling;
mod doctor;
mod draining;
mod fairness;
mod feeds;
mod gateways;
mod judgehosts;
mod leaders;
mod looks;
mod poison;
mod records;
mod refusals;
mod released;
mod replicas;
mod replies;
mod runs;
mod secrets;
mod socket;
mod streams;
mod unlike;
mod uploads;
mod watchers;
mod workspaces;
