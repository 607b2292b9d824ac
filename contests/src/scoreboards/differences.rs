//! What differs between two versions of a ranking, as a whole and within a window of rows. The
//! cost depends on the changed lines, and only logarithmically on the number of teams.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use super::lines::{Score, UnrankedRow};
use super::{RankShift, RowOrder, Standings};

/// The difference between two versions of [`Standings`] of one epoch.
#[derive(Debug, Default)]
pub struct StandingsDiff {
    /// The lines that only the older version has, best first.
    pub removed: Vec<Arc<UnrankedRow>>,
    /// The lines that only the newer version has, best first.
    pub added: Vec<Arc<UnrankedRow>>,
    shifts: Vec<Shift>,
}

/// Moves the lines that are worse than `after` and no worse than `through`.
#[derive(Debug)]
struct Shift {
    after: Score,
    through: Option<Score>,
    ranks: RankShift,
}

/// Consecutive lines of an [`RowOrder`].
pub struct RowWindow<'a> {
    order: &'a RowOrder,
    positions: Range<usize>,
    /// The first and the last line, unless there are none.
    ends: Option<(&'a Arc<UnrankedRow>, &'a Arc<UnrankedRow>)>,
}

impl StandingsDiff {
    /// Compares two versions.
    #[must_use]
    pub fn between(old: &Standings, new: &Standings) -> Self {
        let mut found = Self::default();
        // How many more teams have each score, overall and in each group.
        let mut gains = BTreeMap::<Option<&String>, BTreeMap<Score, i64>>::new();
        for (line, [had, _]) in new.all.0.differences(&old.all.0, |(), ()| true) {
            let (lines, by) = match had {
                Some(()) => (&mut found.removed, -1),
                None => (&mut found.added, 1),
            };
            lines.push(Arc::clone(line));
            let mut groups = Vec::from_iter(line.team.groups.iter().map(Some).chain([None]));
            groups.sort_unstable();
            groups.dedup();
            for group in groups {
                *gains
                    .entry(group)
                    .or_default()
                    .entry(line.score)
                    .or_default() += by;
            }
        }
        for (group, gains) in gains {
            if let Some(order) = group.map_or(Some(&old.all), |name| old.groups.get(name)) {
                found.add_shifts(group, order, gains);
            }
        }
        found
    }

    /// Returns the shifts that may concern the lines of a window of the older version.
    pub fn rank_shifts(&self, window: &RowWindow<'_>) -> Vec<RankShift> {
        let concerns = |shift: &&Shift| {
            window.ends.is_some_and(|(first, last)| {
                last.score > shift.after && shift.through.is_none_or(|it| first.score <= it)
            })
        };
        let shifts = self.shifts.iter().filter(concerns);
        shifts.map(|it| it.ranks.clone()).collect()
    }

    /// Returns whether a line that did not change may have another rank.
    #[must_use]
    pub fn has_rank_shifts(&self) -> bool {
        !self.shifts.is_empty()
    }

    /// Estimates the number of rows whose content or rank has changed.
    #[must_use]
    pub fn estimated_changed_rows(&self) -> usize {
        let shifts = self.shifts.iter().map(|it| &it.ranks);
        let overall = shifts.filter(|it| it.group.is_none());
        self.added.len() + overall.map(|it| it.to + 1 - it.from).sum::<u32>() as usize
    }

    fn add_shifts(&mut self, group: Option<&String>, old: &RowOrder, gains: BTreeMap<Score, i64>) {
        let count = |worst: Score| old.0.partition_point(|line| line.score <= worst);
        let mut gains = gains.into_iter().filter(|it| it.1 != 0).peekable();
        let mut by = 0;
        while let Some((after, gain)) = gains.next() {
            by += gain;
            let through = gains.peek().map(|it| it.0);
            let ranks = RankShift {
                from: count(after) as u32 + 1,
                to: through.map_or(old.team_count(), count) as u32,
                by,
                group: group.cloned(),
            };
            if by != 0 && ranks.from <= ranks.to {
                self.shifts.push(Shift {
                    after,
                    through,
                    ranks,
                });
            }
        }
    }
}

impl<'a> RowWindow<'a> {
    /// Selects the lines at these positions, as far as they exist.
    #[must_use]
    pub fn new(order: &'a RowOrder, positions: Range<usize>) -> Self {
        let end = positions.end.min(order.team_count());
        let positions = positions.start.min(end)..end;
        let at = |position: usize| Some(order.0.iter_from(position).next()?.0);
        let ends = match positions.is_empty() {
            true => None,
            false => at(positions.start).zip(at(end - 1)),
        };
        Self {
            order,
            positions,
            ends,
        }
    }

    /// Returns the lines that a window of another version lacks, by their position. `changed` has
    /// the lines that only this version has, best first.
    #[must_use]
    pub fn rows_missing_from(
        &self,
        other: &Self,
        changed: &'a [Arc<UnrankedRow>],
    ) -> BTreeMap<usize, &'a Arc<UnrankedRow>> {
        let order = self.order;
        let Range { start, end } = self.positions.clone();
        let (Some((first, last)), Some((its_first, its_last))) = (self.ends, other.ends) else {
            return order.slice(start..end).collect();
        };
        // An unchanged line is in the other window if it lies between the ends of that window.
        let before = start..order.position(its_first).min(end);
        let behind = order.0.partition_point(|it| it <= its_last).max(start)..end;
        let inside = changed[changed.partition_point(|it| it < first)..].iter();
        let inside = inside
            .take_while(|it| *it <= last)
            .filter(|it| order.contains(it));
        let inside = inside.map(|it| (order.position(it), it));
        inside
            .chain(order.slice(before))
            .chain(order.slice(behind))
            .collect()
    }
}
