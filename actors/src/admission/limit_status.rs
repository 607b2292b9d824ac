//! The status of a rate limit or quota, as reported to the client.

use std::time::Duration;

/// How much of one limit is left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitStatus {
    /// `rate`, `minute`, `day` or `address`.
    pub name: &'static str,
    /// The number of requests allowed per window.
    pub limit: u32,
    /// The length of the window. For a token bucket, this is the time to refill completely.
    pub window: Duration,
    /// The number of requests that would pass now.
    pub left: u32,
    /// The time until `left` increases by one; zero if nothing is used.
    pub more_in: Duration,
}
