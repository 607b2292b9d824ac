//! An immutable version of one view of a scoreboard. Consecutive versions share their unchanged
//! rows.
//!
//! **Invariant**: within an epoch, a row that differs between two versions has a version above the
//! older one. The changes since any earlier version can therefore be read from the newest table.

use std::sync::{Arc, OnceLock};

use judging::ids::ContestId;
use judging::scoreboards::{Row, Scoreboard, View};
use uuid::Uuid;

/// The rows of one view of a scoreboard.
#[derive(Debug, PartialEq)]
pub struct Table {
    /// The contest.
    pub contest_id: ContestId,
    /// The view: jury or public.
    pub view: View,
    /// A random number that changes whenever subscribers need a snapshot. Versions of different
    /// epochs cannot be compared.
    pub epoch: u64,
    /// Grows when a row of this view changes, and for no other reason.
    pub version: u64,
    /// Indices into `lines`, best team first.
    pub order: Vec<usize>,
    /// One line per team, in the order of the contest's teams.
    pub lines: Vec<Arc<Line>>,
}

/// A team's row in a [`Table`].
#[derive(Debug, PartialEq)]
pub struct Line {
    /// The row.
    pub row: Row,
    /// The version of the table in which the row last changed.
    pub version: u64,
    encoded: OnceLock<String>,
}

impl Line {
    fn new(row: Row, version: u64) -> Arc<Self> {
        Arc::new(Self {
            row,
            version,
            encoded: OnceLock::new(),
        })
    }

    /// Returns the encoded row. The first caller encodes it, and all others share the result.
    pub fn encoded(&self, encode: impl FnOnce(&Row) -> String) -> &str {
        self.encoded.get_or_init(|| encode(&self.row))
    }
}

impl Table {
    /// Starts an epoch with the current rows.
    pub fn first(scoreboard: &mut Scoreboard, view: View) -> Self {
        scoreboard.changes(view);
        let order = scoreboard.order(view).to_vec();
        let mut rows: Vec<_> = order.iter().zip(scoreboard.rows(view)).collect();
        rows.sort_unstable_by_key(|(team, _)| **team);
        let lines = rows.into_iter().map(|(_, row)| Line::new(row, 0)).collect();
        Self {
            contest_id: scoreboard.contest().id.clone(),
            view,
            epoch: Uuid::new_v4().as_u64_pair().1,
            version: 0,
            order,
            lines,
        }
    }

    /// Returns the next version, with the changes that the scoreboard has collected.
    #[must_use]
    pub fn next(&self, scoreboard: &mut Scoreboard) -> Self {
        let (version, mut lines) = (self.version + 1, self.lines.clone());
        let changed = scoreboard.changes(self.view);
        let order = scoreboard.order(self.view).to_vec();
        // Both lists have the best team first.
        let mut teams = order.iter().copied();
        for row in changed {
            if let Some(team) = teams.find(|team| lines[*team].row.team_id == row.team_id) {
                lines[team] = Line::new(row, version);
            }
        }
        Self {
            contest_id: self.contest_id.clone(),
            view: self.view,
            epoch: self.epoch,
            version,
            order,
            lines,
        }
    }

    /// Returns all lines, best team first.
    pub fn ranked(&self) -> impl Iterator<Item = &Line> {
        self.order.iter().map(|team| &*self.lines[*team])
    }
}
