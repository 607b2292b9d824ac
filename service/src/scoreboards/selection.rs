//! Selects the rows of a scoreboard: a range of positions, plus one team wherever it stands.
//!
//! A range counts rows instead of comparing ranks. All teams share rank 1 when a contest starts, so
//! a comparison of ranks would select all of them.

use actors::scoreboard::Table;
use judging::contests::Contest;
use judging::drafts;

use crate::{Caller, Refusal};

/// The highest position that a range may name. It is far above the size of any contest.
const LAST_POSITION: u64 = 1_000_000;

/// The rows that a client asks for. The default is the whole scoreboard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Range {
    /// The first position, counted from 1.
    pub from: Option<u64>,
    /// The last position, inclusive.
    pub to: Option<u64>,
    /// The team to include in place of the caller's own.
    pub team: Option<String>,
}

/// A validated [`Range`].
#[derive(Clone, Debug)]
pub(super) struct Selection {
    /// Positions counted from 0, or `None` for the whole scoreboard.
    positions: Option<std::ops::Range<usize>>,
    /// The team that is always included, as an index into the contest's teams.
    own: Option<usize>,
}

impl Selection {
    pub(super) fn new(range: &Range, caller: &Caller, contest: &Contest) -> Result<Self, Refusal> {
        let (from, to) = (range.from.unwrap_or(1), range.to.unwrap_or(LAST_POSITION));
        if from < 1 || from > to || to > LAST_POSITION {
            return Err(Refusal::invalid(format!(
                "from and to must be between 1 and {LAST_POSITION}, and from must not exceed to"
            )));
        }
        let index = |id: &String| contest.teams.iter().position(|team| team.id.0 == *id);
        let unknown =
            || drafts::Refusal::new(drafts::Code::UnknownTeam, "the contest has no such team");
        let own = match &range.team {
            Some(id) => Some(index(id).ok_or_else(unknown)?),
            // Another tenant may use the same id for a different team.
            None if caller.is_of(&contest.tenant) => caller.rights.team.as_ref().and_then(index),
            None => None,
        };
        let positions = range.from.or(range.to);
        let positions = positions.map(|_| from as usize - 1..to as usize);
        Ok(Self { positions, own })
    }

    pub(super) fn is_whole(&self) -> bool {
        self.positions.is_none()
    }

    /// Returns the team that is included beside the range.
    pub(super) fn own(&self) -> Option<usize> {
        self.own
    }

    /// Returns the selected teams, best first, as indices into the table's lines.
    pub(super) fn teams(&self, table: &Table) -> Vec<usize> {
        let Some(positions) = &self.positions else {
            return table.order.clone();
        };
        let all = table.order.iter().copied().enumerate();
        let selected = all.filter(|(at, team)| positions.contains(at) || self.own == Some(*team));
        selected.map(|(_, team)| team).collect()
    }
}
