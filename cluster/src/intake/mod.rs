//! Submissions over RabbitMQ: parses a message into a [`SubmissionRequest`] and builds the replies.
//!
//! `read` and its callees are pure and use neither broker nor clock. `amqp`, `parking`, `parked`
//! and `service` are the only modules that use lapin. `answering` sends verdicts as they arrive.
//!
//! Invariants: no message makes parsing panic. The sender is the user that the broker verified,
//! never one that the message claims. A reply goes only to a queue that belongs to the producer or
//! has an unguessable name.

pub mod acceptor;
pub mod amqp;
pub mod answering;

mod celery;
mod cloud_events;
mod incoming;
mod opened;
mod origin;
pub mod parked;
mod parking;
mod problem;
mod reply;
mod request;
pub mod service;
mod waiting;

pub use amqp::verdict_reply;
pub use incoming::{HeaderValue, Incoming, IntakeBounds, Producer};
pub use problem::{Code, Problem};
pub use reply::{Reply, accepted, judged, rejected};
pub use request::{SubmissionRequest, address, read};

#[cfg(test)]
mod tests;
