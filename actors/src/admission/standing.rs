//! What a client is told of a limit, whichever kind it is.

use std::time::Duration;

/// How much of one limit is left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Standing {
    /// `rate`, `minute`, `day` or `address`.
    pub name: &'static str,
    /// How many it allows in a window.
    pub limit: u32,
    /// That window; of a bucket the time in which it fills.
    pub window: Duration,
    /// How many would pass now.
    pub left: u32,
    /// Until that is one more; zero when nothing is used.
    pub more_in: Duration,
}
