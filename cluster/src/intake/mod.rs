//! What other services hand in over RabbitMQ: from the bytes of a message to a [`SubmissionRequest`], and from what became of it to a reply.
//!
//! `read` and what it calls is pure: no broker, no clock. `amqp`, `parking` and `service` are the only files that know the client library;
//! `answering` tells verdicts as they come.
//!
//! Invariants: no message makes reading panic; who a message is from is what the broker verified, never what it says of itself;
//! a reply goes only to a queue that belongs to the producer or has a name nobody guesses.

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
