//! Describes an edit of a contest for the audit log.

use std::collections::BTreeSet;

use contests::{Contest, Schedule};
use serde_json::{Value, json};

use crate::views::times::iso;

/// The most teams that one description names.
const NAMED_TEAMS: usize = 20;

/// Returns each field that differs, with its old and new value.
pub(super) fn describe(old: &Contest, new: &Contest) -> String {
    let mut parts = fields("", &times(&old.schedule), &times(&new.schedule));
    parts.extend(fields("", &json!(old.settings), &json!(new.settings)));
    if old.problems != new.problems {
        parts.push(format!(
            "problems: [{}] -> [{}]",
            problems(old),
            problems(new)
        ));
    }
    let teams = new.teams.changes_since(&old.teams);
    for change in teams.iter().take(NAMED_TEAMS) {
        match *change {
            [Some(old), Some(new)] => {
                parts.extend(fields(
                    &format!("team {} ", new.id),
                    &json!(**old),
                    &json!(**new),
                ));
            }
            [None, Some(new)] => parts.push(format!("team {} added", new.id)),
            [old, None] => parts.extend(old.map(|old| format!("team {} removed", old.id))),
        }
    }
    if teams.len() > NAMED_TEAMS {
        parts.push(format!("{} more teams", teams.len() - NAMED_TEAMS));
    }
    let (had, has) = (&old.teams, &new.teams);
    for (what, count) in [
        ("members", has.members.changes_since(&had.members).len()),
        (
            "organisations",
            has.organizations.changes_since(&had.organizations).len(),
        ),
        ("groups", has.groups.changes_since(&had.groups).len()),
    ] {
        parts.extend((count > 0).then(|| format!("{what} changed: {count}")));
    }
    parts.join("; ")
}

/// Returns the labels and ids of the problems.
pub(super) fn problems(contest: &Contest) -> String {
    let all = contest.problems.iter().map(|it| match it.points {
        Some(points) => format!("{} {} ({points})", it.label, it.id),
        None => format!("{} {}", it.label, it.id),
    });
    Vec::from_iter(all).join(", ")
}

fn times(schedule: &Schedule) -> Value {
    let pauses = schedule
        .pauses
        .iter()
        .map(|it| [iso(it.from), iso(it.until)]);
    json!({
        "startTime": iso(schedule.start),
        "endTime": iso(schedule.end),
        "window": schedule.window.map(judging::times::format_reltime),
        "extraTimeEndedAt": schedule.cutoff.map(iso),
        "freezeTime": schedule.freeze.map(iso),
        "thawTime": schedule.thaw.map(iso),
        "pausedAt": schedule.paused_at.map(iso),
        "pauses": Vec::from_iter(pauses),
        "finalisedAt": schedule.finalised.map(iso),
    })
}

fn fields(prefix: &str, old: &Value, new: &Value) -> Vec<String> {
    let names = [old, new].into_iter().filter_map(Value::as_object);
    let names = BTreeSet::from_iter(names.flat_map(|it| it.keys()));
    let shown = |value: &Value| match value {
        Value::Null => "none".to_owned(),
        Value::String(text) => format!("{text:.200}"),
        other => format!("{:.200}", other.to_string()),
    };
    let changed = names.into_iter().filter(|name| old[name] != new[name]);
    let line = |name: &String| {
        format!(
            "{prefix}{name}: {} -> {}",
            shown(&old[name]),
            shown(&new[name])
        )
    };
    changed.map(line).collect()
}
