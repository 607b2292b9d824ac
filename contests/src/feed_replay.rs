//! Replays the Contest API event feed of any system, from version 2020-03 on, and scores it.
//!
//! **Invariants**: only the last state of each object counts, so references may point forwards.
//! Whatever is skipped and could change the result gives an error or a warning.

mod lines;
mod objects;
mod scoring;
#[cfg(test)]
mod tests;

pub use self::objects::Feed;
pub use self::scoring::{Cutoff, Standings};

/// The reason why a feed cannot be scored.
#[derive(Debug, thiserror::Error)]
pub enum FeedError {
    /// Reading failed.
    #[error("failed to read it")]
    Read(#[source] std::io::Error),
    /// A line other than the last is not an event.
    #[error("line {line} is not an event: {reason}")]
    Line {
        /// Its number, starting at 1.
        line: u64,
        /// What is wrong with it.
        reason: String,
    },
    /// The feed exceeds a limit, which is given with its unit.
    #[error("it has more than {0} {1}")]
    TooLarge(usize, &'static str),
    /// No event describes the contest.
    #[error("it has no contest; expected a whole event feed, with one JSON event on each line")]
    NoContest,
    /// A property of the contest is needed, and cannot be used.
    #[error("the contest's {0} is missing or invalid")]
    Property(&'static str),
}
