//! Admission control: decides whether a submission is accepted now. [`AdmissionGate`] checks rate
//! limits, quotas, circuit breakers and load. [`SubmissionAcceptor`] stores admitted submissions.
//! The [`AdmissionActor`] actor keeps the gate's counts up to date.
//!
//! The order is: idempotency, token bucket, quota, circuit breaker, load shedding, expected wait,
//! deferral, storage. Authentication and validation happen earlier. Every refusal has a stable
//! code, a message and a retry delay.

mod actor;
mod addresses;
mod checks;
mod client;
mod clients;
mod config;
mod drain;
mod gate;
mod limit_status;
mod line;
mod load;
mod marks;
mod quota;
mod reception;
mod refusal;
mod shedding;
#[cfg(test)]
mod tests;
mod token_bucket;
mod usage;

pub use actor::AdmissionActor;
pub use addresses::{AddressLimiter, client_network};
pub use checks::AdmissionDecision;
pub use client::{AdmissionClient, LimitPolicy};
pub use config::AdmissionConfig;
pub use drain::DrainRate;
pub use gate::{AdmissionGate, AdmissionTicket, BreakerOutcome, GateStatus};
pub use limit_status::LimitStatus;
pub use line::QueuePosition;
pub use quota::{QuotaLimits, QuotaLog, QuotaWindow};
pub use reception::{Receipt, SubmissionAcceptor};
pub use refusal::AdmissionError;
pub use shedding::{LoadShedder, SheddingConfig, WaitingCounts};
pub use token_bucket::{BucketLimits, TokenBucket};
pub use usage::{LimitUsage, UsageOutbox, UsageReport};
