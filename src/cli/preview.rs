//! `--dry-run` of the commands that correct a contest.

use gavel_service::contests::previews::{ClockSpan, ContestPreview};
use judging::urls::escaped;
use serde_json::Value;

use super::rejudge::{print_table, rank};
use super::submit::ServerArgs;
use super::table::plain;
use crate::client::api::parse;

/// Prints what a correction would change.
pub(super) fn run(
    server: &ServerArgs,
    json: bool,
    contest: &str,
    correction: &Value,
) -> anyhow::Result<()> {
    let path = format!("/api/v1/contests/{}/preview", escaped(contest));
    let response: Value = server
        .api()?
        .ask("POST", &path, Some(correction), &[])?
        .read()?;
    if json {
        anstream::println!("{response}");
        return Ok(());
    }
    let preview: ContestPreview = parse(&response)?;
    warn(&preview.warnings);
    let ranks = preview
        .ranks
        .into_iter()
        .map(|it| [it.team_name, rank(&it.before), rank(&it.after)]);
    let added = preview.added.into_iter().map(|it| {
        [
            it.team_name,
            "not in the results".to_owned(),
            rank(&it.result),
        ]
    });
    let removed = preview.removed.into_iter().map(|it| {
        [
            it.team_name,
            rank(&it.result),
            "leaves the results".to_owned(),
        ]
    });
    let clocks = preview
        .clocks
        .into_iter()
        .map(|it| [it.team_name, span(it.before), span(it.after)]);
    let rows = Vec::from_iter(removed.chain(added).chain(ranks).chain(clocks));
    if rows.is_empty() {
        anstream::println!("no score, rank or clock would change");
    }
    print_table(["team", "before", "after"], rows.into_iter());
    anstream::println!("this was a dry run; nothing has changed");
    Ok(())
}

pub(super) fn warn(warnings: &[String]) {
    for warning in warnings {
        anstream::eprintln!("warning: {}", plain(warning));
    }
}

fn span(clock: Option<ClockSpan>) -> String {
    clock.map_or_else(
        || "not started".to_owned(),
        |it| format!("{} to {}", it.start_time, it.end_time),
    )
}
