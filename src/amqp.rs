//! The cluster side of a process: its wire to RabbitMQ, and which parts of the `cluster` crate run on it in which role.

mod acceptor;
mod announcing;
mod gateway;
mod shelf;
mod wire;

pub(crate) use gateway::{Gateway, GatewayParts};
pub(crate) use shelf::LocalShelf;
pub(crate) use wire::Wire;
pub(crate) use wire::{broker_config, secret};

pub(crate) use announcing::{gateway_says, host_says, lacks, served_kinds};
