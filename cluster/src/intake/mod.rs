//! Submissions over RabbitMQ: parses a message into a [`SubmissionRequest`] and builds the replies.
//!
//! `read` and its callees are pure and use neither broker nor clock. `amqp`, `parking`, `parked`,
//! `service` and `settling` are the only modules that use lapin. [`crate::outbound`] sends the
//! verdicts.
//!
//! Invariants: no message makes parsing panic. The sender is the user that the broker verified,
//! never one that the message claims. A reply goes only to a queue that belongs to the producer or
//! has an unguessable name.

pub mod acceptor;
pub mod amqp;

mod amqp_value;
mod celery;
mod cloud_events;
mod incoming;
mod message_type;
mod nestjs;
mod opened;
mod origin;
pub mod parked;
mod parking;
mod problem;
mod properties;
mod reply;
mod request;
pub mod service;
mod settling;
mod waiting;

pub use incoming::{HeaderValue, IncomingMessage, IntakeBounds, ProducerPermissions};
pub use judging::codes::Code;
pub use problem::ProblemDetails;
pub use reply::{Reply, ResultPayload, accepted_reply, rejected_reply};
pub use request::{RequestedWork, SubmissionRequest, parse_submission_request, reply_address};

#[cfg(test)]
mod tests;
