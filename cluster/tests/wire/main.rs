//! Tests against the real broker at `GAVEL_TEST_AMQP`. `deploy/rabbitmq` injects faults into the
//! broker named by `GAVEL_RABBITMQ_NAME` (`default`):
//!
//! ```text
//! GAVEL_TEST_AMQP=$(deploy/rabbitmq start | head -1) cargo test -p cluster --test wire
//! ```

#[cfg(test)]
mod connecting;
#[cfg(test)]
mod declaring;
#[cfg(test)]
mod faults;
#[cfg(test)]
mod judging;
#[cfg(test)]
mod publishing;
#[cfg(test)]
mod support;
