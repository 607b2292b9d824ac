//! One judge over many machines: facts in a RabbitMQ stream, jobs in quorum queues, packages over HTTP.
//!
//! docs/guides/cluster.md has the rules that it keeps, docs/internals/cluster.md the reasons for its design. Nothing here judges, and nothing
//! here decides what a verdict means.

#![forbid(unsafe_code)]

pub mod broker;
pub mod gateway;
pub mod intake;
pub mod judgehost;
pub mod messages;
pub mod publisher;
pub mod rules;
pub mod stream_log;
pub mod threads;
pub mod topology;
pub mod transfer;
