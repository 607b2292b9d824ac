//! What a client knows of a contest, from its event feed or from its endpoints.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{COLLECTIONS, Client};

/// Each property that refers to other objects, with their type.
const REFERENCES: [(&str, &str); 13] = [
    ("team_id", "teams"),
    ("team_ids", "teams"),
    ("from_team_id", "teams"),
    ("to_team_id", "teams"),
    ("to_team_ids", "teams"),
    ("group_ids", "groups"),
    ("organization_id", "organizations"),
    ("problem_id", "problems"),
    ("language_id", "languages"),
    ("submission_id", "submissions"),
    ("judgement_id", "judgements"),
    ("judgement_type_id", "judgement-types"),
    ("reply_to_id", "clarifications"),
];

/// Objects by type and id.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Replica(BTreeMap<(String, String), Value>);

impl Replica {
    pub(super) fn of_events<'a>(lines: impl IntoIterator<Item = &'a Value>) -> Self {
        let mut replica = Self::default();
        lines.into_iter().for_each(|line| replica.apply(line));
        replica
    }

    pub(super) fn of_endpoints(client: &Client) -> Self {
        let kinds = ["contest", "state"].iter().chain(&COLLECTIONS);
        let lines =
            kinds.map(|it| json!({"type": it, "data": client.get(&it.replace("contest", ""))}));
        Self::of_events(&Vec::from_iter(lines))
    }

    /// Keeps only submissions, judgements and runs.
    pub(super) fn results(mut self) -> Self {
        self.0
            .retain(|(kind, _), _| ["submissions", "judgements", "runs"].contains(&kind.as_str()));
        self
    }

    /// Applies a notification, which may only refer to known objects.
    fn apply(&mut self, line: &Value) {
        let kind = line["type"].as_str().unwrap();
        match &line["data"] {
            Value::Null => drop(self.0.remove(&key(kind, &line["id"]))),
            Value::Array(all) => {
                self.0.retain(|(known, _), _| known != kind);
                all.iter().for_each(|it| self.put(kind, &it["id"], it));
            }
            object => self.put(kind, &line["id"], object),
        }
    }

    fn put(&mut self, kind: &str, id: &Value, object: &Value) {
        id.as_str()
            .inspect(|id| contests::check_id(id, id).unwrap());
        for (property, target) in REFERENCES {
            let value = &object[property];
            for id in value
                .as_array()
                .map_or(std::slice::from_ref(value), Vec::as_slice)
            {
                assert!(
                    id.is_null() || self.0.contains_key(&key(target, id)),
                    "{property}: {object}"
                );
            }
        }
        self.0.insert(key(kind, id), object.clone());
    }
}

fn key(kind: &str, id: &Value) -> (String, String) {
    (kind.to_owned(), id.to_string())
}
