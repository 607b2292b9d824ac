//! The list of a contest's teams. Those of a finished contest stay encoded until they are used:
//! looking up a team decodes that one, and listing or changing them decodes all.
//!
//! **Invariant**: decoding does not read the store, so it cannot fail or see a later version.

use std::sync::{Arc, OnceLock};

use judging::ids::TeamId;

use super::Team;
use crate::SharedMap;
use crate::records::parse_team;

#[derive(Clone, Debug, Default)]
pub(super) struct List {
    /// They are empty while there is `encoded`.
    maps: Maps,
    encoded: Option<Arc<Encoded>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Maps {
    pub(super) by_id: SharedMap<TeamId, Arc<Team>>,
    /// The number of teams with each position.
    pub(super) positions: SharedMap<u64, usize>,
}

#[derive(Debug, Default)]
struct Encoded {
    /// Sorted by id.
    records: Vec<Record>,
    maps: OnceLock<Maps>,
}

#[derive(Debug)]
struct Record {
    id: TeamId,
    value: Box<str>,
    team: OnceLock<Arc<Team>>,
}

impl List {
    pub(super) fn get(&self, id: &TeamId) -> Option<&Arc<Team>> {
        let records = self.records();
        match records.binary_search_by(|it| it.id.cmp(id)) {
            Ok(at) => Some(records[at].team()),
            Err(_) => self.maps.by_id.get(id),
        }
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = &TeamId> {
        self.records()
            .iter()
            .map(|it| &it.id)
            .chain(self.maps.by_id.keys())
    }

    pub(super) fn len(&self) -> usize {
        self.records().len() + self.maps.by_id.len()
    }

    pub(super) fn decoded(&self) -> &Maps {
        let Some(encoded) = &self.encoded else {
            return &self.maps;
        };
        encoded.maps.get_or_init(|| {
            let mut maps = Maps::default();
            for record in &encoded.records {
                maps.insert(Arc::clone(record.team()));
            }
            maps
        })
    }

    pub(super) fn decoded_mut(&mut self) -> &mut Maps {
        if self.encoded.is_some() {
            self.maps = self.decoded().clone();
            self.encoded = None;
        }
        &mut self.maps
    }

    /// Appends a valid record. Returns false if it is out of order, or the list is in use.
    pub(super) fn push_encoded(&mut self, id: &TeamId, value: &str) -> bool {
        if !self.maps.by_id.is_empty() || self.records().last().is_some_and(|it| it.id >= *id) {
            return false;
        }
        let unshared = Arc::get_mut(self.encoded.get_or_insert_default());
        let Some(encoded) = unshared.filter(|it| it.maps.get().is_none()) else {
            return false;
        };
        encoded.records.push(Record {
            id: id.clone(),
            value: value.into(),
            team: OnceLock::new(),
        });
        true
    }

    pub(super) fn differences<'a>(
        &'a self,
        old: &'a Self,
    ) -> impl Iterator<Item = [Option<&'a Arc<Team>>; 2]> {
        let (had, has) = match (&old.encoded, &self.encoded) {
            (Some(one), Some(other)) if Arc::ptr_eq(one, other) => (&old.maps, &self.maps),
            _ => (old.decoded(), self.decoded()),
        };
        has.by_id
            .differences(&had.by_id, |one, other| one == other)
            .map(|it| it.1)
    }

    fn records(&self) -> &[Record] {
        self.encoded
            .as_ref()
            .map(|it| it.records.as_slice())
            .unwrap_or_default()
    }
}

impl PartialEq for List {
    fn eq(&self, other: &Self) -> bool {
        self.differences(other).next().is_none()
    }
}

impl Eq for List {}

impl Maps {
    /// Returns the team that it replaces.
    pub(super) fn insert(&mut self, team: Arc<Team>) -> Option<Arc<Team>> {
        self.positions.count(team.position, true);
        let old = self.by_id.insert(team.id.clone(), team)?;
        self.positions.count(old.position, false);
        Some(old)
    }

    pub(super) fn remove(&mut self, id: &TeamId) -> Option<Arc<Team>> {
        let old = self.by_id.remove(id)?;
        self.positions.count(old.position, false);
        Some(old)
    }
}

impl Record {
    fn team(&self) -> &Arc<Team> {
        self.team.get_or_init(|| {
            Arc::new(parse_team(&self.value).expect("it was parsed when it was added"))
        })
    }
}

#[cfg(test)]
mod tests {
    use judging::ids::Timestamp;

    use crate::records::{Assembly, split_key, writes};
    use crate::{Contest, TeamStatus};

    #[test]
    fn the_teams_of_a_finished_contest_are_decoded_on_demand() {
        let text = "{id: c, start_time: now, duration: 100m, problems: [{id: p}], \
            teams: [{id: c}, {id: a}, {id: b, extra_time: 30m}]}";
        let original = Contest::parse(text, Timestamp(0)).unwrap();
        let (mut assembly, now) = (Assembly::default(), Timestamp(86_400_000));
        for write in writes(None, &original).concat() {
            assembly
                .load(split_key(&write.key).1, &write.value, now)
                .unwrap();
        }
        assembly.load("team/deleted", "", now).unwrap();
        assert!(assembly.load("team/e", "{}", now).is_err());
        let loaded = assembly.contest(&original.id).unwrap();
        let teams = &loaded.teams;
        assert_eq!(loaded.schedule.close(), Timestamp(130 * 60_000));
        assert_eq!(
            [
                teams.len(),
                teams.ids().count(),
                teams.count(TeamStatus::Ranked)
            ],
            [3; 3]
        );
        assert_eq!(teams.get(&"b".into()), original.teams.get(&"b".into()));
        assert!(teams.changes_since(teams).is_empty());
        let decoded = teams
            .list
            .records()
            .iter()
            .map(|it| it.team.get().is_some());
        assert_eq!(Vec::from_iter(decoded), [false, true, false]);

        assembly.set("team/b", "").unwrap();
        let edited = assembly.contest(&original.id).unwrap().teams;
        assert_eq!(
            edited.changes_since(teams),
            [[teams.get(&"b".into()), None]]
        );
        assert_eq!(edited.next_position() + 1, teams.next_position());
        assert_eq!(*teams, original.teams);
    }
}
