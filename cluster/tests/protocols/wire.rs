//! Tests against the real broker at `GAVEL_TEST_AMQP`. `deploy/rabbitmq` injects faults into the
//! broker named by `GAVEL_RABBITMQ_NAME` (`default`):
//!
//! ```text
//! only=wire:: deploy/test cluster
//! ```

mod connecting;
mod declaring;
mod faults;
mod judging;
mod publishing;
mod support;
