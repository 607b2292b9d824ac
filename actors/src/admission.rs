//! Admission control: decides whether a submission is accepted now. [`AdmissionGate`] checks rate
//! limits, quotas, circuit breakers and load. [`Reception`] stores admitted submissions. The
//! [`Admission`] actor keeps the gate's counts up to date.
//!
//! The order is: idempotency, token bucket, quota, circuit breaker, load shedding, expected wait,
//! fairness, storage. Authentication and validation happen earlier. Every refusal has a stable
//! code, a message and a retry delay.

mod actor;
mod addresses;
mod checks;
mod client;
mod clients;
mod config;
mod drain;
mod fairness;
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

pub use actor::Admission;
pub use addresses::{AddressLimiter, network};
pub use checks::Admitted;
pub use client::{Client, Rule};
pub use config::AdmissionConfig;
pub use drain::DrainRate;
pub use fairness::{FairnessConfig, goes_direct, max_min};
pub use gate::{AdmissionGate, GateStatus, Outcome, Ticket};
pub use limit_status::LimitStatus;
pub use line::Place;
pub use quota::{QuotaLimits, QuotaLog, QuotaWindow};
pub use reception::{Receipt, Reception};
pub use refusal::AdmissionError;
pub use shedding::{Shedding, SheddingConfig, Waiting};
pub use token_bucket::{BucketLimits, TokenBucket};
pub use usage::{Usage, UsageOutbox, UsageReport};
