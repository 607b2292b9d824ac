//! An immutable version of one view of a scoreboard. Consecutive versions share their unchanged
//! lines, so each can also keep the recent ones for clients that resume.

use std::sync::Arc;

use contests::scoreboards::{Row, Scoreboard, Standings, View};
use contests::{Contest, Phase, SharedMap};
use judging::ids::Timestamp;
use uuid::Uuid;

/// An earlier version is kept for this many changes of lines. Each holds on to about 2 kB.
const KEPT_CHANGES: u64 = 1024;

/// The rows of one view of a scoreboard.
#[derive(Clone, Debug)]
pub struct ScoreboardTable {
    /// The contest.
    pub contest: Arc<Contest>,
    /// The phase of the contest during this epoch.
    pub phase: Phase,
    /// When this epoch began. The freeze and the thaw each begin one.
    pub began: Timestamp,
    /// See [`Scoreboard::public_seq`].
    pub public_seq: u64,
    /// The view: jury or public.
    pub view: View,
    /// A random number that changes whenever subscribers need a snapshot. Versions of different
    /// epochs cannot be compared.
    pub epoch: u64,
    /// Grows when a row of this view changes, and for no other reason.
    pub version: u64,
    /// The ranking.
    pub standings: Arc<Standings>,
    /// Earlier rankings by their version, each with the scoreboard's revision that replaced it.
    earlier: SharedMap<u64, (u64, Arc<Standings>)>,
}

impl ScoreboardTable {
    /// Starts an epoch with the current rows.
    pub fn start_epoch(
        scoreboard: &mut Scoreboard,
        view: View,
        phase: Phase,
        began: Timestamp,
    ) -> Self {
        Self {
            contest: Arc::clone(scoreboard.contest()),
            began,
            phase,
            public_seq: scoreboard.public_seq(),
            view,
            epoch: Uuid::new_v4().as_u64_pair().1,
            version: 0,
            standings: Arc::new(scoreboard.standings(view)),
            earlier: SharedMap::default(),
        }
    }

    /// Returns the next version, with the changes that the scoreboard has collected.
    #[must_use]
    pub fn next_version(&self, scoreboard: &mut Scoreboard) -> Self {
        let revision = scoreboard.revision(self.view);
        let mut earlier = self.earlier.clone();
        for _ in self
            .earlier
            .values()
            .take_while(|it| it.0 + KEPT_CHANGES < revision)
        {
            earlier.pop_first();
        }
        earlier.insert(self.version, (revision, Arc::clone(&self.standings)));
        Self {
            contest: Arc::clone(scoreboard.contest()),
            public_seq: scoreboard.public_seq(),
            version: self.version + 1,
            standings: Arc::new(scoreboard.standings(self.view)),
            earlier,
            ..*self
        }
    }

    /// Returns the ranking of this version or of a recent one.
    #[must_use]
    pub fn standings_of(&self, version: u64) -> Option<&Arc<Standings>> {
        match version == self.version {
            true => Some(&self.standings),
            false => self.earlier.get(&version).map(|it| &it.1),
        }
    }

    /// Returns all rows, best team first.
    pub fn rows(&self) -> impl Iterator<Item = Row> {
        self.standings.rows(&self.contest)
    }
}

impl PartialEq for ScoreboardTable {
    fn eq(&self, other: &Self) -> bool {
        (self.epoch, self.version) == (other.epoch, other.version)
    }
}
