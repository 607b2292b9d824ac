//! Output of `gavel admin retention`.

use anstream::println;
use comfy_table::Table;
use serde_json::Value;

use super::show::text;
use crate::client::api::parse;
use gavel_service::access::retention::{
    DryRunView, RetentionPeriods, RetentionRequest, RetentionView,
};

pub(super) fn show(request: &RetentionRequest, answer: &Value) -> anyhow::Result<()> {
    match request {
        RetentionRequest::DryRun(_) => dry_run(&parse(answer)?),
        _ => periods(&parse(answer)?),
    }
    Ok(())
}

fn periods(view: &RetentionView) {
    let cells = |it: &RetentionPeriods| {
        [&it.practice, &it.contests, &it.outputs]
            .map(|period| period.as_ref().map_or("default".to_owned(), text))
    };
    let mut rows = vec![("(default)", cells(&view.defaults))];
    rows.extend(
        view.tenants
            .iter()
            .map(|it| (&*it.tenant, cells(&it.periods))),
    );
    table(rows);
    for user in &view.unfinished_erasures {
        println!("The erasure of {} is not finished.", text(user));
    }
    for reason in &view.holds {
        println!("Deletion is on hold because {}.", text(reason));
    }
    if !view.holds.is_empty() {
        println!(
            "Correct that, or run gavel admin retention dry-run and then gavel admin retention confirm."
        );
    }
}

fn dry_run(view: &DryRunView) {
    if view.tenants.is_empty() {
        println!("Found nothing that would be deleted.");
    } else {
        println!("This many submissions and large outputs would be deleted:");
        table(view.tenants.iter().map(|it| {
            let counts = [&it.practice, &it.contests, &it.outputs].map(text);
            (it.tenant.as_deref().unwrap_or("(none)"), counts)
        }));
    }
    if view.incomplete {
        println!("Counting stopped early, so more may be deleted.");
    }
}

fn table<'a>(rows: impl IntoIterator<Item = (&'a str, [String; 3])>) {
    let mut table = Table::new();
    table.set_header(["tenant", "practice", "contests", "outputs"]);
    for (tenant, [practice, contests, outputs]) in rows {
        table.add_row([text(&tenant), practice, contests, outputs]);
    }
    println!("{table}");
}
