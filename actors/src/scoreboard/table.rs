//! An immutable version of one view of a scoreboard. Consecutive versions share their unchanged
//! rows.
//!
//! **Invariant**: within an epoch, a row that differs between two versions has a version above the
//! older one. The changes since any earlier version can therefore be read from the newest table.

use std::sync::{Arc, OnceLock};

use contests::scoreboards::{Row, Scoreboard, View};
use contests::{Contest, Phase};
use uuid::Uuid;

/// The rows of one view of a scoreboard.
#[derive(Debug, PartialEq)]
pub struct Table {
    /// The contest.
    pub contest: Arc<Contest>,
    /// The phase of the contest during this epoch.
    pub phase: Phase,
    /// The sequence number of the last event that changed the public view. Unlike the position in
    /// the log, it tells nothing about frozen verdicts.
    pub public_seq: u64,
    /// The view: jury or public.
    pub view: View,
    /// A random number that changes whenever subscribers need a snapshot. Versions of different
    /// epochs cannot be compared.
    pub epoch: u64,
    /// Grows when a row of this view changes, and for no other reason.
    pub version: u64,
    /// Indices into `lines`, best team first.
    pub order: Vec<usize>,
    /// One line per team. Within an epoch, a team keeps its index.
    pub lines: Vec<Arc<Line>>,
}

/// A team's row in a [`Table`].
#[derive(Debug, PartialEq)]
pub struct Line {
    /// The row.
    pub row: Row,
    /// The version of the table in which the row last changed.
    pub version: u64,
    encoded: [OnceLock<String>; 2],
}

impl Line {
    fn new(row: Row, version: u64) -> Arc<Self> {
        Arc::new(Self {
            row,
            version,
            encoded: Default::default(),
        })
    }

    /// Returns the encoded row, with or without its cells. The first caller encodes it, and all
    /// others share the result.
    pub fn encoded(&self, has_cells: bool, encode: impl FnOnce(&Row) -> String) -> &str {
        self.encoded[usize::from(has_cells)].get_or_init(|| match has_cells {
            true => encode(&self.row),
            false => encode(&Row {
                problems: Vec::new(),
                ..self.row.clone()
            }),
        })
    }
}

impl Table {
    /// Starts an epoch with the current rows.
    pub fn first(scoreboard: &mut Scoreboard, view: View, phase: Phase, public_seq: u64) -> Self {
        scoreboard.changes(view);
        let order = scoreboard.order(view).to_vec();
        let mut rows: Vec<_> = order.iter().zip(scoreboard.rows(view)).collect();
        rows.sort_unstable_by_key(|(team, _)| **team);
        let lines = rows.into_iter().map(|(_, row)| Line::new(row, 0)).collect();
        Self {
            contest: Arc::clone(scoreboard.contest()),
            phase,
            public_seq,
            view,
            epoch: Uuid::new_v4().as_u64_pair().1,
            version: 0,
            order,
            lines,
        }
    }

    /// Returns the next version, with the changes that the scoreboard has collected.
    #[must_use]
    pub fn next(&self, scoreboard: &mut Scoreboard, public_seq: u64) -> Self {
        let (version, mut lines) = (self.version + 1, self.lines.clone());
        let mut changed = scoreboard.changes(self.view);
        let order = scoreboard.order(self.view).to_vec();
        // New teams have the next indices.
        changed.sort_unstable_by_key(|(team, _)| *team);
        for (team, row) in changed {
            match lines.get_mut(team) {
                Some(line) => *line = Line::new(row, version),
                None => lines.push(Line::new(row, version)),
            }
        }
        Self {
            contest: Arc::clone(scoreboard.contest()),
            phase: self.phase,
            public_seq,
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
