//! Selects what a caller gets of a scoreboard: a range of positions, plus one team wherever it
//! stands. Before the start, only staff get the cells, which name the problems.
//!
//! A range counts rows instead of comparing ranks. All teams share rank 1 when a contest starts, so
//! a comparison of ranks would select all of them.

use actors::scoreboard::{Table, View};
use contests::scoreboards::Row;
use contests::{Contest, Phase};
use judging::codes::Code;
use judging::drafts;
use judging::ids::TeamId;

use crate::contests::standings::RangeView;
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
    /// Only the teams of this group. Positions then count within it.
    pub group: Option<String>,
}

/// A validated [`Range`].
#[derive(Clone, Debug)]
pub(super) struct Selection {
    /// Positions counted from 0, or `None` for the whole scoreboard.
    positions: Option<std::ops::Range<usize>>,
    group: Option<String>,
    /// The team that is always included.
    own: Option<TeamId>,
    pub(super) is_staff: bool,
}

impl Selection {
    pub(super) fn new(
        range: &Range,
        caller: &Caller,
        contest: &Contest,
        view: View,
    ) -> Result<Self, Refusal> {
        let (from, to) = (range.from.unwrap_or(1), range.to.unwrap_or(LAST_POSITION));
        if from < 1 || from > to || to > LAST_POSITION {
            return Err(Refusal::invalid(format!(
                "from and to must be between 1 and {LAST_POSITION}, and from must not exceed to"
            )));
        }
        let named = range.team.as_deref().map(TeamId::from);
        if named.as_ref().is_some_and(|id| !has_row(contest, view, id)) {
            let sentence = "the contest has no such team";
            return Err(drafts::DraftError::new(Code::UnknownTeam, sentence).into());
        }
        let is_part = range.from.or(range.to).is_some() || range.group.is_some();
        Ok(Self {
            positions: is_part.then(|| from as usize - 1..to as usize),
            group: range.group.clone(),
            own: named.or_else(|| caller.team_in(contest)),
            is_staff: caller.is_staff_of(contest),
        })
    }

    pub(super) fn is_whole(&self) -> bool {
        self.positions.is_none()
    }

    /// Whether the caller may know the problems.
    pub(super) fn has_cells(&self, table: &Table) -> bool {
        self.is_staff || table.phase != Phase::Before
    }

    /// Returns the sequence number to show, given the position in the log.
    pub(super) fn seq(&self, table: &Table, position: u64) -> u64 {
        if self.is_staff {
            position
        } else {
            table.public_seq
        }
    }

    /// Describes the selection, unless it is the whole scoreboard.
    pub(super) fn view(&self, table: &Table) -> Option<RangeView> {
        let own = self.own.as_ref();
        let own = own.filter(|id| has_row(&table.contest, table.view, id));
        (!self.is_whole()).then(|| RangeView {
            team_count: table
                .lines
                .iter()
                .filter(|it| self.is_member(&it.row))
                .count(),
            team_id: own.map(ToString::to_string),
        })
    }

    /// Returns the selected teams, best first, as indices into the table's lines.
    pub(super) fn teams(&self, table: &Table) -> Vec<usize> {
        let Some(positions) = &self.positions else {
            return table.order.clone();
        };
        let row = |team: &usize| &table.lines[*team].row;
        let members = table.order.iter().filter(|team| self.is_member(row(team)));
        let is_own = |team| self.own.as_ref() == Some(&row(team).team_id);
        let selected = members
            .enumerate()
            .filter(|(at, team)| positions.contains(at) || is_own(team));
        selected.map(|(_, team)| *team).collect()
    }

    fn is_member(&self, row: &Row) -> bool {
        let has = |group: &String| row.groups.iter().any(|it| it.name == *group);
        self.group.as_ref().is_none_or(has)
    }
}

fn has_row(contest: &Contest, view: View, team: &TeamId) -> bool {
    let team = contest.teams.get(team);
    team.is_some_and(|team| view == View::Jury || team.status.is_public())
}
