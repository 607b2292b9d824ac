//! The token with which a client resumes a scoreboard.
//!
//! A sequence number cannot serve for that. Several topics share the numbers, so a number does not
//! say which version of a scoreboard the client has, or that it has one at all.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};

use actors::scoreboard::Table;

use super::selection::Selection;
use crate::Refusal;

/// Identifies the rows that a client has. It depends only on the view that the client reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cursor {
    epoch: u64,
    pub(super) version: u64,
    /// A hash of the selected teams, or 0 for the whole scoreboard.
    teams: u64,
}

impl Cursor {
    /// Returns the cursor of a client that has the rows of `teams` from `table`.
    pub(super) fn new(table: &Table, selection: &Selection, teams: &[usize]) -> Self {
        let hash = || {
            let (mut hasher, mut sorted) = (DefaultHasher::new(), teams.to_vec());
            sorted.sort_unstable();
            sorted.hash(&mut hasher);
            hasher.finish()
        };
        let teams = if selection.is_whole() { 0 } else { hash() };
        Self {
            epoch: table.epoch,
            version: table.version,
            teams,
        }
    }

    pub(super) fn parse(text: &str) -> Result<Self, Refusal> {
        let number = |part| u64::from_str_radix(part, 16).ok();
        let parts: Vec<_> = text.splitn(3, '-').map(number).collect();
        match parts[..] {
            [Some(epoch), Some(version), Some(teams)] => Ok(Self {
                epoch,
                version,
                teams,
            }),
            _ => Err(Refusal::invalid(
                "invalid cursor: pass the one that came with the scoreboard",
            )),
        }
    }

    /// Whether `table` has the same epoch, and is at least as new.
    pub(super) fn precedes(&self, table: &Table) -> bool {
        self.epoch == table.epoch && self.version <= table.version
    }

    pub(super) fn has_teams_of(&self, other: &Self) -> bool {
        self.teams == other.teams
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{:x}-{:x}-{:x}", self.epoch, self.version, self.teams)
    }
}
