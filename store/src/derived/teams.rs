//! Keeps the [figures](TeamCounts) of each contest's teams, and reads a contest apart from its
//! teams.

use std::collections::BTreeSet;

use contests::records::{
    is_final_submission_ids_record, is_team_set_record, parse_team_record, split_key,
};
use contests::{Figure, TeamCounts};
use judging::ids::ContestId;
use judging::records::{CONTEST, RecordSet};

use super::Section;
use super::sources::Source;
use super::state::State;
use crate::database::tables::Table;
use crate::schema::codec::decode_among;
use crate::schema::keys;
use crate::schema::layouts::RecordRow;
use crate::writer::fold::Batch;
use crate::{Store, StoreError};

/// All contests without their teams.
#[derive(Debug, Default)]
pub struct ContestsWithoutTeams {
    /// Their records, except those that [belong to the teams](is_team_set_record), and all but the
    /// first of the final entries.
    pub records: Vec<RecordSet>,
    /// The contests that have such records.
    pub with_teams: BTreeSet<ContestId>,
}

/// The key of a count goes on with its figure as JSON.
fn figures_key(contest: &ContestId) -> Vec<u8> {
    Section::TeamFigures.key(&[&keys::text(contest.as_str())])
}

fn count_in(value: &[u8]) -> u64 {
    value.try_into().map_or(0, u64::from_be_bytes)
}

impl Batch<'_> {
    pub(super) fn reflect_in_figures(
        &mut self,
        record: &RecordRow,
        is_added: bool,
    ) -> Result<(), StoreError> {
        if record.kind != CONTEST {
            return Ok(());
        }
        let (contest, part) = split_key(&record.key);
        for figure in parse_team_record(part, &record.value)
            .iter()
            .flat_map(Figure::all_of_team)
        {
            let json = serde_json::to_vec(&figure).expect("a figure has no map");
            let key = [figures_key(&contest), json].concat();
            let before = self
                .value(Table::Derived, &key)?
                .map_or(0, |value| count_in(&value));
            let count = before.saturating_add_signed(if is_added { 1 } else { -1 });
            let value = (count > 0).then(|| count.to_be_bytes().to_vec());
            self.writes.insert(Table::Derived.key(&key), value);
        }
        Ok(())
    }
}

impl Store {
    /// Returns the figures of a contest's teams.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn team_counts(&self, contest: &ContestId) -> Result<TeamCounts, StoreError> {
        let mut figures = TeamCounts::default();
        if !self.shared.with(State::read)?.has(Source::Contests) {
            for record in self.team_records(contest)? {
                if let Some(team) = parse_team_record(split_key(&record.key).1, &record.value) {
                    figures.adjust_counts(&team, true);
                }
            }
            return Ok(figures);
        }
        let prefix = figures_key(contest);
        self.shared.with(|db| {
            for row in db.prefix(Table::Derived, &prefix) {
                let (key, value) = row?;
                if let Ok(figure) = serde_json::from_slice(&key[prefix.len()..]) {
                    figures.set(figure, count_in(&value) as usize);
                }
            }
            Ok(figures)
        })
    }

    /// Returns the records of a contest that [belong to its teams](is_team_set_record). No commit
    /// waits for this, so the result may have a part of one.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn team_records(&self, contest: &ContestId) -> Result<Vec<RecordSet>, StoreError> {
        let prefix = keys::record(CONTEST, &format!("{contest}/"));
        self.shared.with(|db| {
            let mut records = Vec::new();
            for row in db.prefix(Table::Records, &prefix) {
                let record = decode_among::<RecordRow>("records", &row?.1);
                let record = record.filter(|record| is_team_set_record(split_key(&record.key).1));
                records.extend(record.map(RecordSet::from));
            }
            Ok(records)
        })
    }

    /// Returns all contests without their teams. The result never has only a part of a commit.
    ///
    /// # Errors
    /// [`StoreError`] when the store cannot be read.
    pub fn read_contests_omitting_teams(&self) -> Result<ContestsWithoutTeams, StoreError> {
        let mut from = keys::record(CONTEST, "");
        // No text contains this byte.
        let behind = |prefix: Vec<u8>| [prefix, vec![u8::MAX]].concat();
        let end = behind(from.clone());
        self.shared.with(|db| {
            let _between_commits = self.shared.commits.read();
            let mut heads = ContestsWithoutTeams::default();
            while let Some(row) = db.range(Table::Records, &from, &end).next() {
                let (key, value) = row?;
                from = [key, vec![0]].concat();
                let Some(record) = decode_among::<RecordRow>("records", &value) else {
                    continue;
                };
                let (contest, part) = split_key(&record.key);
                if is_final_submission_ids_record(part) {
                    from = behind(keys::record(CONTEST, &format!("{contest}/final/")));
                }
                match part.split_once('/').filter(|_| is_team_set_record(part)) {
                    Some((sort, _)) => {
                        from = behind(keys::record(CONTEST, &format!("{contest}/{sort}/")));
                        heads.with_teams.insert(contest);
                    }
                    None => heads.records.push(RecordSet::from(record)),
                }
            }
            Ok(heads)
        })
    }
}
