//! A process's RabbitMQ connection, and the parts of the `cluster` crate that each role runs on it.

mod acceptor;
mod announcing;
mod gateway;
mod shelf;
mod wire;

pub use gateway::{Gateway, GatewayParts};
pub use shelf::LocalShelf;
pub use wire::ClusterLink;
pub use wire::{broker_config, secret};

pub(crate) use announcing::{gateway_announcer, host_announcer, lacks, served_kinds};
