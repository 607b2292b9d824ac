//! Keeps the balloons of a contest in the order of their list. An index is built at its first use,
//! and then follows the scoreboard and the store's journal.

use std::cmp::Reverse;
use std::sync::Arc;

use actors::scoreboard::ScoreboardTable;
use contests::scoreboards::{CompactCell, Standings, StandingsDiff, UnrankedRow};
use contests::{Contest, Search, SharedMap};
use judging::records::BALLOON;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use store::records::{RecordError, Records};

use super::{Balloon, Delivery};
use crate::contests::records::DELIVERED_BALLOONS;
use crate::paging::{Page, Pager};
use crate::views::times;

/// The most contests whose index is kept. Each holds on to one version of a scoreboard.
const MAX_CONTESTS: usize = 16;

/// A balloon's section, its minute, its team and its problem.
pub(super) type Key = (Section, u64, String, String);

/// A part of the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Section {
    Due,
    Delivered,
    /// The delivered balloons again, by the time of their delivery.
    Latest(Reverse<i64>),
}

/// The indexes, the most recently used one first.
#[derive(Default)]
pub(in crate::contests) struct BalloonIndexes(Mutex<Vec<Index>>);

#[derive(Clone)]
pub(super) struct Index {
    /// The store's journal count that it reflects.
    count: u64,
    epoch: u64,
    contest: Arc<Contest>,
    standings: Arc<Standings>,
    /// By `{team}/{problem}`.
    deliveries: SharedMap<String, Delivery>,
    order: SharedMap<Key, (Arc<UnrankedRow>, CompactCell)>,
}

impl BalloonIndexes {
    /// Returns the index of a table, with every delivery that is stored. Blocks.
    pub(super) fn current(
        &self,
        records: &Records,
        table: &ScoreboardTable,
    ) -> Result<Index, RecordError> {
        let id = &table.contest.id;
        let prefix = DELIVERED_BALLOONS.with_prefix([id]);
        let known = self
            .0
            .lock()
            .iter()
            .find(|it| it.contest.id == *id)
            .cloned();
        let known = known.filter(|it| it.epoch == table.epoch);
        let since = known.as_ref().map_or(u64::MAX, |it| it.count);
        let (count, keys) = records.store().changed_record_keys_since(since);
        let mut index = Index::empty(table);
        if let Some((known, keys)) = known.zip(keys) {
            index = known;
            for (_, key) in keys.iter().filter(|it| it.0 == BALLOON) {
                if let Some(name) = key.strip_prefix(prefix.text.as_str()) {
                    index.deliver(name, records.get(&DELIVERED_BALLOONS.key_from_stored(key))?);
                }
            }
        } else {
            for (key, delivery) in records.all_with_prefix(&prefix)? {
                index.deliver(&key[prefix.text.len()..], Some(delivery));
            }
        }
        index.follow(table);
        index.count = count;
        let mut all = self.0.lock();
        all.retain(|it| it.contest.id != *id);
        all.insert(0, index.clone());
        all.truncate(MAX_CONTESTS);
        Ok(index)
    }
}

impl Index {
    /// Only the whole list has ties in the order of the ranks, which can change between two pages.
    pub(super) fn page(
        &self,
        pager: &Pager<Key>,
        is_whole: bool,
        search: &Search,
        delivered: Option<bool>,
    ) -> Page<Balloon> {
        let latest = |at| Section::Latest(Reverse(at));
        let (first, last) = match delivered {
            None => (Section::Due, Section::Delivered),
            Some(false) => (Section::Due, Section::Due),
            Some(true) => (latest(i64::MAX), latest(i64::MIN)),
        };
        let start: Key = (first, 0, String::new(), String::new());
        let matches = |line: &UnrankedRow| {
            let team = self.contest.teams.get(&line.team.id);
            let location = team.and_then(|it| it.location.as_deref());
            search.matches(&line.team.name) || location.is_some_and(|it| search.matches(it))
        };
        let later = self
            .order
            .iter_after(pager.after.as_ref().max(Some(&start)));
        let found = later
            .take_while(|(key, _)| key.0 <= last)
            .filter(|(_, solve)| matches(&solve.0));
        let mut page = pager.page_of(found, |it| it.0.clone());
        if is_whole {
            page.items
                .sort_by_key(|&(key, solve)| (key.0, key.1, &solve.0, solve.1.problem));
        }
        page.map(|(key, (line, cell))| {
            let team = self.contest.teams.get(&line.team.id);
            let problem = &self.contest.problems[cell.problem];
            let delivery = self
                .deliveries
                .get(&format!("{}/{}", line.team.id, problem.id));
            Balloon {
                team: line.team.id.to_string(),
                team_name: line.team.name.clone(),
                location: team.and_then(|team| team.location.clone()),
                problem: problem.id.to_string(),
                label: problem.label.clone(),
                rgb: problem.rgb.clone(),
                color: problem.color.clone(),
                minute: key.1,
                first_to_solve: cell.first_to_solve,
                delivered_at: delivery.map(|it| times::iso(it.at)),
                delivered_by: delivery.map(|it| it.by.clone()),
            }
        })
    }

    fn empty(table: &ScoreboardTable) -> Self {
        Self {
            count: 0,
            epoch: table.epoch,
            contest: Arc::clone(&table.contest),
            standings: Arc::default(),
            deliveries: SharedMap::default(),
            order: SharedMap::default(),
        }
    }

    /// Moves to another table of the same epoch, which has the same problems.
    fn follow(&mut self, table: &ScoreboardTable) {
        let difference = StandingsDiff::between(&self.standings, &table.standings);
        difference.removed.iter().for_each(|it| self.set(it, false));
        difference.added.iter().for_each(|it| self.set(it, true));
        self.contest = Arc::clone(&table.contest);
        self.standings = Arc::clone(&table.standings);
    }

    fn deliver(&mut self, name: &str, delivery: Option<Delivery>) {
        let team = name.split('/').next().unwrap_or_default();
        let line = self.standings.row_of_team(&team.into()).cloned();
        line.iter().for_each(|it| self.set(it, false));
        match delivery {
            Some(delivery) => self.deliveries.insert(name.to_owned(), delivery),
            None => self.deliveries.remove(name),
        };
        line.iter().for_each(|it| self.set(it, true));
    }

    /// Adds or removes the balloons of a team.
    fn set(&mut self, line: &Arc<UnrankedRow>, is_added: bool) {
        for cell in solves(line) {
            let team = &line.team.id;
            let problem = &self.contest.problems[cell.problem].id;
            let sections = match self.deliveries.get(&format!("{team}/{problem}")) {
                Some(it) => vec![Section::Delivered, Section::Latest(Reverse(it.at.0))],
                None => vec![Section::Due],
            };
            let minute = cell.time.unwrap_or(0);
            for section in sections {
                let key = (section, minute, team.to_string(), problem.to_string());
                match is_added {
                    true => self.order.insert(key, (Arc::clone(line), *cell)),
                    false => self.order.remove(&key),
                };
            }
        }
    }
}

/// Returns the cells that earn a balloon.
pub(super) fn solves(line: &UnrankedRow) -> impl Iterator<Item = &CompactCell> {
    let cells = line.results.cells.iter();
    cells.filter(move |it| it.solved && !line.team.is_virtual)
}

#[cfg(test)]
mod tests {
    use contests::Phase;
    use contests::scoreboards::{Scoreboard, ScoreboardEvent, View};
    use judging::ids::{JudgementId, SubmissionId, Timestamp};
    use judging::verdicts::Verdict;

    use super::*;
    use crate::paging::PageQuery;

    fn solve(board: &mut Scoreboard, team: &str, minute: u8) -> SubmissionId {
        let submission = SubmissionId(uuid::Uuid::from_u128(minute.into()));
        board.apply(&ScoreboardEvent::Submitted {
            submission,
            team: team.into(),
            problem: "p".into(),
            at: Timestamp(i64::from(minute) * 60_000),
        });
        board.apply(&ScoreboardEvent::Judged {
            judgement: JudgementId {
                submission,
                generation: 1,
            },
            outcome: Verdict::Ac.into(),
        });
        submission
    }

    /// Reads the list in pages of one balloon.
    fn teams(index: &Index) -> String {
        let mut query = PageQuery::default().with_default_limit(1);
        let mut found = String::new();
        loop {
            let pager = query.to_pager("balloons").unwrap();
            let page = index.page(&pager, false, &Search::default(), None);
            found.extend(page.items.into_iter().map(|it| it.team));
            query.cursor = page.next_cursor;
            if query.cursor.is_none() {
                return found;
            }
        }
    }

    #[test]
    fn pages_follow_solves_and_deliveries() {
        let text = "{id: c, start_time: now, duration: 5h, problems: [{id: p}], \
            teams: [{id: a}, {id: b}, {id: c}]}";
        let mut board = Scoreboard::new(Arc::new(Contest::parse(text, Timestamp(0)).unwrap()));
        solve(&mut board, "b", 2);
        let submission = solve(&mut board, "a", 3);
        let table =
            ScoreboardTable::start_epoch(&mut board, View::Public, Phase::Running, Timestamp(0));
        let mut index = Index::empty(&table);
        index.follow(&table);
        assert_eq!(teams(&index), "ba");
        let at = Timestamp(0);
        let by = "runner".to_owned();
        index.deliver("b/p", Some(Delivery { at, by }));
        assert_eq!(teams(&index), "ab");
        board.apply(&ScoreboardEvent::Withdrawn { submission });
        solve(&mut board, "b", 1);
        solve(&mut board, "c", 4);
        index.follow(&table.next_version(&mut board));
        assert_eq!(teams(&index), "cb");
        index.deliver("b/p", None);
        assert_eq!(teams(&index), "bc");
    }
}
