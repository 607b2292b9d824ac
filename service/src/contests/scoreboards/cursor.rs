//! The token with which a client resumes a scoreboard.
//!
//! A sequence number cannot serve for that. Several topics share the numbers, so a number does not
//! say which version of a scoreboard the client has, or that it has one at all.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};

use actors::scoreboard::ScoreboardTable;

use crate::Refusal;

/// Identifies the rows that a client has. It depends only on the view that the client reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cursor {
    epoch: u64,
    pub(super) version: u64,
    /// A hash of the key of the selection.
    selection: u64,
}

impl Cursor {
    /// Returns the cursor of a client that has the selected rows of `table`.
    pub(super) fn new(table: &ScoreboardTable, selection: &str) -> Self {
        let mut hasher = DefaultHasher::new();
        selection.hash(&mut hasher);
        Self {
            epoch: table.epoch,
            version: table.version,
            selection: hasher.finish(),
        }
    }

    pub(super) fn parse(text: &str) -> Result<Self, Refusal> {
        let number = |part| u64::from_str_radix(part, 16).ok();
        let parts: Vec<_> = text.splitn(3, '-').map(number).collect();
        match parts[..] {
            [Some(epoch), Some(version), Some(selection)] => Ok(Self {
                epoch,
                version,
                selection,
            }),
            _ => Err(Refusal::invalid(
                "invalid cursor: pass the one that came with the scoreboard",
            )),
        }
    }

    /// Whether a delta can lead from this cursor to `other`.
    pub(super) fn leads_to(&self, other: &Self) -> bool {
        (self.epoch, self.selection) == (other.epoch, other.selection)
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            to,
            "{:x}-{:x}-{:x}",
            self.epoch, self.version, self.selection
        )
    }
}
