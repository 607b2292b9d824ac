//! Assembles a running Gavel: starts and connects the actors, takes submissions from RabbitMQ, and
//! verifies problem packages.

#![forbid(unsafe_code)]
#![expect(missing_docs, reason = "only this workspace uses the crate")]

pub mod amqp;
pub mod service_manager;
pub mod system;
pub mod verify;
