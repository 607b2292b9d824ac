//! The output of `gavel problem`.

use anstream::{eprintln, println};
use comfy_table::Table;
use gavel_service::problems::SeenBy;
use gavel_service::problems::UploadedView;
use serde::Serialize;
use serde_json::{Value, json};

use crate::cli::table::plain;
use crate::client::api::parse;

pub(super) fn list(list: &Value, json: bool) {
    if json {
        return println!("{list}");
    }
    let mut table = Table::new();
    table.set_header(["id", "name", "owner", "visibility", "testcases"]);
    for problem in items(&list["problems"]) {
        table.add_row(
            ["id", "name", "owner", "visibility", "testcaseCount"].map(|it| text(&problem[it])),
        );
    }
    println!("{table}");
    for broken in items(&list["broken"]) {
        eprintln!("broken: {}", text(&broken["message"]));
    }
}

pub(super) fn problem(problem: &Value, json: bool) {
    if json {
        return println!("{problem}");
    }
    let field = |name: &str| text(&problem[name]);
    let time = problem["timeLimitMs"]
        .as_f64()
        .map(|ms| format!("{} s", ms / 1000.0));
    let mib = problem["memoryLimitBytes"].as_u64().unwrap_or(0) >> 20;
    println!("{}: {}", field("id"), field("name"));
    println!("owner:       {}", field("owner"));
    println!("visibility:  {}", field("visibility"));
    readers(problem);
    if problem["showFailedTestcase"] == true {
        println!("feedback:    learners see the failed testcase");
    }
    println!("type:        {}", field("type"));
    println!(
        "limits:      {}, {mib} MiB",
        time.as_deref().unwrap_or("time not measured yet")
    );
    println!(
        "testcases:   {} (samples: {})",
        field("testcaseCount"),
        field("sampleCount")
    );
    for version in items(&problem["versions"]) {
        let note = if version["active"] == true {
            " (in use)"
        } else {
            ""
        };
        println!(
            "version:     {} {}{note}",
            text(&version["hash"]),
            text(&version["uploadedAt"])
        );
    }
    warnings(items(&problem["warnings"]));
}

/// Says who really sees a problem, which its contests and its embargo decide too.
pub(super) fn readers(problem: &Value) {
    if let Ok(seen_by) = parse::<SeenBy>(&problem["seenBy"]) {
        println!("seen now by: {}", seen_by.in_words());
    }
    if let Some(until) = problem["embargoUntil"].as_str() {
        println!("embargo:     until {}", text(&until));
    }
}

pub(super) fn uploaded(response: &Value, json: bool) -> anyhow::Result<()> {
    if json {
        println!("{response}");
        return Ok(());
    }
    let version: UploadedView = parse(response)?;
    let id = text(&version.id);
    let hash = text(&version.hash);
    let testcases = version.testcases;
    let visibility = text(&version.visibility);
    let what = match version.previous_hash.as_ref().map(text) {
        _ if version.created => format!("new version {hash:.12} is in use"),
        Some(previous) if previous != hash => {
            format!("returned from version {previous:.12} to the older version {hash:.12}")
        }
        _ if version.changed => format!("version {hash:.12} is in use"),
        _ => format!("nothing changed; version {hash:.12} stays in use"),
    };
    println!("{id}: {what}; testcases: {testcases}; visibility: {visibility}");
    let mut others = version.warnings;
    if let Some(report) = &version.report {
        crate::cli::reporting::print(&id, report);
        let lines = report.lines();
        others.retain(|it| !lines.contains(it));
    }
    warnings(&others);
    Ok(())
}

pub(super) fn warnings(all: &[impl Serialize]) {
    for warning in all {
        eprintln!("warning: {}", text(warning));
    }
}

pub(in crate::cli) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Formats a field without the control characters that a problem's author could have put in it.
pub(in crate::cli) fn text(value: &impl Serialize) -> String {
    match &json!(value) {
        Value::String(text) => plain(text).to_string(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}
