//! Ranks, ranks within groups, and medals. They follow from the order of the teams.

use std::cmp::Reverse;
use std::collections::HashMap;

use super::attempts::Points;
use super::{Medal, Row};
use crate::{Medals, Team};

/// Sorts teams best first. Teams with equal scores share a rank.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Score {
    pub(super) tier: u8,
    /// Under ICPC rules, the number of solved problems.
    pub(super) points: Reverse<Points>,
    pub(super) seconds: u64,
    /// Under ICPC rules, the minute of the last solve.
    pub(super) last_solved: u64,
}

/// The place of one team.
pub(super) struct Standing {
    rank: u32,
    medal: Option<Medal>,
    groups: Vec<u32>,
}

/// Assigns the places to teams that it gets best first.
pub(super) struct Ranking<'a> {
    medals: Medals,
    overall: Counter,
    groups: HashMap<&'a str, Counter>,
}

#[derive(Default)]
struct Counter {
    teams: u32,
    last: Option<(Score, u32)>,
}

impl Counter {
    fn rank(&mut self, score: Score) -> u32 {
        self.teams += 1;
        let tied = self.last.filter(|(last, _)| *last == score);
        self.last.insert(tied.unwrap_or((score, self.teams))).1
    }
}

impl<'a> Ranking<'a> {
    pub(super) fn new(medals: Medals) -> Self {
        Self {
            medals,
            overall: Counter::default(),
            groups: HashMap::new(),
        }
    }

    pub(super) fn place(&mut self, team: &'a Team, score: Score) -> Standing {
        let rank = self.overall.rank(score);
        let gold = u32::from(self.medals.gold);
        let silver = gold + u32::from(self.medals.silver);
        let medal = match rank {
            _ if score.tier > 0 || score.points.0 == 0 => None,
            _ if rank <= gold => Some(Medal::Gold),
            _ if rank <= silver => Some(Medal::Silver),
            _ => (rank <= silver + u32::from(self.medals.bronze)).then_some(Medal::Bronze),
        };
        let groups = team.groups.iter();
        let groups = groups.map(|name| self.groups.entry(name).or_default().rank(score));
        Standing {
            rank,
            medal,
            groups: groups.collect(),
        }
    }
}

impl Standing {
    pub(super) fn is_in(&self, row: &Row) -> bool {
        (row.rank, row.medal) == (self.rank, self.medal)
            && row.groups.iter().map(|it| &it.rank).eq(&self.groups)
    }

    pub(super) fn write_to(self, row: &mut Row) {
        (row.rank, row.medal) = (self.rank, self.medal);
        for (group, rank) in row.groups.iter_mut().zip(self.groups) {
            group.rank = rank;
        }
    }
}
