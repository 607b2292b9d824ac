//! The organisations and groups of teams. A team has their names, and an import adds records with
//! their ids and details. A name without a record gets an id that is derived from it.

use std::collections::{BTreeMap, HashMap};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{IdMap, Team, Teams};
use crate::contest_api::{hashed_identifier, to_api_identifier, without_nulls};

/// The most organisations of a contest, and the most groups.
pub const MAX_AFFILIATIONS: usize = 10_000;

/// An organisation or a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Affiliation {
    /// The name on the scoreboard. No two groups have the same.
    pub name: String,
    /// Properties of the Contest API, such as `icpc_id`, `country` and a shorter `name`.
    #[serde(default)]
    pub properties: BTreeMap<String, String>,
}

/// Finds the ids of either the organisations or the groups of a contest.
struct Index<'a> {
    records: &'a IdMap<Affiliation>,
    by_name: HashMap<&'a str, &'a str>,
}

/// Describes teams, organisations and groups as the Contest API and contest packages do.
pub struct AffiliationDirectory<'a> {
    teams: &'a Teams,
    organizations: Index<'a>,
    groups: Index<'a>,
}

/// Organisations or groups by their id, each as an object and with its teams.
pub type AffiliationListing<'a> = BTreeMap<String, (Value, Vec<&'a Team>)>;

impl<'a> Index<'a> {
    fn new(records: &'a IdMap<Affiliation>) -> Self {
        let by_name = records.iter().map(|(id, it)| (&*it.name, &**id)).collect();
        Self { records, by_name }
    }

    fn id(&self, name: &str, given: Option<&str>) -> String {
        let derived = to_api_identifier(name);
        let first = given.unwrap_or(&*derived);
        match self.by_name.get(name) {
            _ if self.records.get(first).is_some_and(|it| it.name == name) => first.to_owned(),
            Some(id) => (*id).to_owned(),
            None if self.records.contains_key(&*derived) => hashed_identifier(name),
            None => derived.to_string(),
        }
    }

    /// `uses` has each team with a name and an id that it refers to.
    fn list(
        &self,
        uses: impl Iterator<Item = (&'a Team, &'a str, Option<&'a str>)>,
        object: impl Fn(&str, &str) -> Value,
    ) -> AffiliationListing<'a> {
        let mut all = AffiliationListing::new();
        for (id, record) in self.records.iter() {
            let mut data = object(id, &record.name);
            for (property, value) in &record.properties {
                data[property] = json!(value);
            }
            all.insert(id.clone(), (data, Vec::new()));
        }
        for (team, name, given) in uses {
            let entry = all.entry(self.id(name, given));
            let (_, teams) = entry.or_insert_with_key(|id| (object(id, name), Vec::new()));
            teams.push(team);
        }
        all
    }
}

impl<'a> AffiliationDirectory<'a> {
    /// Indexes the records of these teams.
    #[must_use]
    pub fn new(teams: &'a Teams) -> Self {
        Self {
            teams,
            organizations: Index::new(&teams.organizations),
            groups: Index::new(&teams.groups),
        }
    }

    /// Returns the id of a group.
    #[must_use]
    pub fn group_id(&self, name: &str) -> String {
        self.groups.id(name, None)
    }

    /// Returns all groups.
    #[must_use]
    pub fn groups(&self) -> AffiliationListing<'a> {
        let teams = self.teams.in_insertion_order().into_iter();
        let uses = teams.flat_map(|team| team.groups.iter().map(move |it| (&**team, &**it, None)));
        self.groups
            .list(uses, |id, name| json!({"id": id, "name": name}))
    }

    /// Returns all organisations.
    #[must_use]
    pub fn organizations(&self) -> AffiliationListing<'a> {
        let uses = self
            .teams
            .in_insertion_order()
            .into_iter()
            .filter_map(|team| {
                let name = team.organization.as_deref()?;
                Some((&**team, name, team.organization_id.as_deref()))
            });
        let object = |id: &str, name: &str| json!({"id": id, "name": name, "formal_name": name});
        self.organizations.list(uses, object)
    }

    /// Returns the object of a team.
    #[must_use]
    pub fn team_to_json(&self, team: &Team) -> Value {
        let mut data = without_nulls(json!({
            "id": team.id,
            "icpc_id": team.icpc_id,
            "label": team.label.as_ref().unwrap_or(&team.id.0),
            "name": team.registered_name.as_ref().unwrap_or(&team.name),
            "display_name": team.registered_name.as_ref().map(|_| &team.name),
            "hidden": !team.status.is_ranked(),
        }));
        let mut groups = Vec::new();
        for id in team.groups.iter().map(|it| self.group_id(it)) {
            if !groups.contains(&id) {
                groups.push(id);
            }
        }
        let name = team.organization.as_ref();
        let given = team.organization_id.as_deref();
        data["organization_id"] = json!(name.map(|it| self.organizations.id(it, given)));
        data["group_ids"] = json!(groups);
        data
    }
}
