//! A process's RabbitMQ connection, and the parts of the `cluster` crate that each role runs on it.

mod acceptor;
mod announcing;
mod gateway;
mod link;
mod local_content;

pub use gateway::Gateway;
pub(crate) use gateway::watch_broker;
pub use link::ClusterLink;
pub use link::broker_config;
pub(crate) use link::load_cluster_secret;
pub use local_content::LocalContentStore;

pub(crate) use announcing::{
    differences, gateway_announcer, host_announcer, is_unlisted, lacks, served_kinds,
};
