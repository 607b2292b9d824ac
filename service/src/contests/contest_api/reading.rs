//! The endpoints of the Contest API that return JSON.

use std::sync::Arc;

use actors::scoreboard::{ScoreboardTable, View};
use contests::contest_api::{Version, contest_state_to_json, contest_time, scoreboard_rows};
use contests::{Contest, Phase, contest_api};
use judging::ids::{ContestId, Timestamp};
use serde_json::Value;

use super::access::{access, account, properties};
use super::objects::{Kind, Object, Viewer};
use super::projection::Projection;
use crate::views::times::iso;
use crate::{Caller, Refusal, Scope, Service};

/// More filters than any endpoint has properties to filter by.
const MAX_FILTERS: usize = 8;

impl Service {
    /// Returns the contests that the caller may see.
    pub fn api_contests(&self, caller: &Caller, version: Version) -> Result<Value, Refusal> {
        caller.require_scope(Scope::Read)?;
        let contests = self.contests.registry.current();
        let visible = contests.by_id.values().filter(|it| caller.watches(it));
        Ok(visible
            .map(|it| contest_api::contest_to_json(version, it, caller.is_staff_of(it), self.now()))
            .collect())
    }

    /// Returns one contest.
    pub fn api_contest(
        &self,
        caller: &Caller,
        (version, id): (Version, &ContestId),
    ) -> Result<Value, Refusal> {
        let contest = self.watched(caller, id, View::Public)?;
        Ok(contest_api::contest_to_json(
            version,
            &contest,
            caller.is_staff_of(&contest),
            self.now(),
        ))
    }

    /// Returns the JSON of an endpoint below a contest.
    pub async fn api_endpoint_json(
        self: &Arc<Self>,
        caller: &Caller,
        (version, id): (Version, &ContestId),
        name: &str,
        query: Vec<(String, String)>,
    ) -> Result<String, Refusal> {
        let contest = self.watched(caller, id, View::Public)?;
        let viewer = Viewer::new(caller, version, &contest, self.now());
        match name {
            "access" => Ok(access(self, caller, &contest, &viewer).to_string()),
            "account" => Ok(account(self, caller, &contest)?.to_string()),
            "state" => Ok(contest_state_to_json(&contest.schedule, self.now()).to_string()),
            "scoreboard" => {
                self.board_for(caller, id, View::Public)?;
                let group = query.into_iter().find(|(name, _)| name == "group_id");
                self.api_scoreboard(contest, viewer, group.map(|it| it.1))
                    .await
            }
            _ => {
                let kind = collection(name)?;
                let matches = filter(query, &properties(kind, &contest, &viewer))?;
                let wanted = move |it: &Object| it.kind == kind && matches(it.data());
                Ok(format!(
                    "[{}]",
                    self.select_objects(contest, viewer, wanted).await?
                ))
            }
        }
    }

    /// Returns the JSON of one element of a collection.
    pub async fn api_object_json(
        self: &Arc<Self>,
        caller: &Caller,
        (version, id): (Version, &ContestId),
        (name, object): (&str, &str),
    ) -> Result<String, Refusal> {
        let contest = self.watched(caller, id, View::Public)?;
        let viewer = Viewer::new(caller, version, &contest, self.now());
        let model = Object::new(collection(name)?, object, Value::Null);
        let wanted = move |it: &Object| it.kind == model.kind && it.key() == model.key();
        let found = self.select_objects(contest, viewer, wanted).await?;
        Some(found)
            .filter(|it| !it.is_empty())
            .ok_or(Refusal::NoSuch("object"))
    }

    /// Returns the wanted objects that the viewer sees, separated by commas.
    async fn select_objects(
        self: &Arc<Self>,
        contest: Arc<Contest>,
        viewer: Viewer,
        wanted: impl Fn(&Object) -> bool + Send + 'static,
    ) -> Result<String, Refusal> {
        let projection = Projection::of(self, contest).await?;
        self.build_response(move || {
            let content = projection.content.read();
            let history = content.history_for(&viewer);
            let sections = content.sections.iter().flat_map(|it| it.iter());
            let visible = sections
                .filter(|it| viewer.sees(it))
                .chain(history.current());
            Ok(Vec::from_iter(visible.filter(|it| wanted(it)).map(Object::data)).join(","))
        })
        .await
    }

    async fn api_scoreboard(
        self: &Arc<Self>,
        contest: Arc<Contest>,
        viewer: Viewer,
        group: Option<String>,
    ) -> Result<String, Refusal> {
        let now = self.now();
        let service = Arc::clone(self);
        self.build_response(move || {
            let group = group
                .map(|id| group_name(&contest, &viewer, &id))
                .transpose()?;
            let view = if viewer.is_staff {
                View::Jury
            } else {
                View::Public
            };
            let snapshot = service
                .contests
                .boards
                .snapshot(&contest.id, view)
                .ok_or_else(|| service.no_board(&contest.id))?;
            Ok(scoreboard(&snapshot.table, &viewer, group, now))
        })
        .await
    }

    async fn build_response(
        &self,
        build: impl FnOnce() -> Result<String, Refusal> + Send + 'static,
    ) -> Result<String, Refusal> {
        let permit = Arc::clone(&self.contests.projections.reads)
            .acquire_owned()
            .await;
        self.blocking(move |_| {
            // The work goes on if the client disconnects.
            let _permit = permit;
            Ok(build())
        })
        .await?
    }
}

fn collection(name: &str) -> Result<Kind, Refusal> {
    let found = Kind::ALL
        .into_iter()
        .find(|it| it.is_collection() && it.name() == name);
    found.ok_or(Refusal::NoSuch("endpoint"))
}

/// Returns a test of an object's JSON for the filters in a query. It can search the text, because
/// that is compact and has no unescaped quotes within strings.
fn filter(
    mut query: Vec<(String, String)>,
    properties: &[&str],
) -> Result<impl Fn(&str) -> bool + use<>, Refusal> {
    query.retain(|(name, _)| name.ends_with("_id"));
    if query.len() > MAX_FILTERS {
        return Err(Refusal::invalid(format!(
            "a request can have at most {MAX_FILTERS} filters"
        )));
    }
    let mut patterns = Vec::new();
    for (name, value) in query {
        if !properties.contains(&name.as_str()) {
            return Err(Refusal::invalid(format!(
                "this endpoint has no property {name:.40}"
            )));
        }
        patterns.push(match value.is_empty() {
            true => (format!(r#""{name}":""#), false),
            false => (format!(r#""{name}":{}"#, Value::from(value)), true),
        });
    }
    Ok(move |json: &str| {
        patterns
            .iter()
            .all(|(text, occurs)| json.contains(text) == *occurs)
    })
}

fn group_name<'a>(contest: &'a Contest, viewer: &Viewer, id: &str) -> Result<&'a String, Refusal> {
    let teams = contest.teams.iter().filter(|team| {
        viewer.is_staff || team.status.is_public() || viewer.team.as_ref() == Some(&team.id)
    });
    let directory = contests::AffiliationDirectory::new(&contest.teams);
    let found = teams
        .flat_map(|it| &it.groups)
        .find(|name| directory.group_id(name) == id);
    found.ok_or_else(|| Refusal::invalid("group_id: there is no such group"))
}

fn scoreboard(
    table: &ScoreboardTable,
    viewer: &Viewer,
    group: Option<&String>,
    now: Timestamp,
) -> String {
    let ranked = table.rows().filter(|it| it.status.is_ranked());
    // A tree of values for all rows at once would take many times the memory of their text.
    let rows = ranked.filter_map(|line| {
        let rank = match group {
            Some(name) => line.groups.iter().find(|it| it.name == *name)?.rank,
            None => line.rank,
        };
        let mut row = scoreboard_rows(viewer.version, &[&line]).pop()?;
        row["rank"] = rank.into();
        if table.phase == Phase::Before && !viewer.is_staff {
            row["problems"] = Value::Array(Vec::new());
        }
        Some(row.to_string())
    });
    let schedule = &table.contest.schedule;
    format!(
        r#"{{"time":"{}","contest_time":"{}","state":{},"rows":[{}]}}"#,
        iso(now),
        contest_time(schedule, now),
        contest_state_to_json(schedule, now),
        Vec::from_iter(rows).join(",")
    )
}
