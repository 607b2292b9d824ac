//! `gavel evidence`: shows the jury the testcases of a submission.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::anyhow;
use comfy_table::{Cell, Table};
use gavel_service::jury::views::evidence::{
    Excerpt, FailedTestcaseView, RerunView, TestcaseEvidence,
};
use gavel_service::parse_submission_id;
use gavel_service::submissions::views::shapes::{RunView, Status};
use serde::Deserialize;
use serde_json::Value;

use super::submit::ServerArgs;
use super::table::{self, plain};
use crate::client::api::{Api, parse};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How many lines of a file are printed. `--json` has the rest.
const SHOWN_LINES: usize = 20;

/// Arguments of `gavel evidence`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// A submission's id
    submission: String,
    /// The number of a testcase, from 1 [default: lists the testcases]
    testcase: Option<u32>,
    /// Runs all testcases first and shows those runs; the verdict does not change
    #[arg(long)]
    run_remaining: bool,
    /// The judgement to show; needs a testcase or --run-remaining [default: the current one]
    #[arg(long, value_name = "N")]
    generation: Option<u32>,
    /// Prints the server's response
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

/// A submission or a rerun.
#[derive(Deserialize)]
struct Listed {
    status: String,
    #[serde(default)]
    runs: Vec<RunView>,
    #[serde(rename = "staffMessage")]
    staff_message: Option<String>,
}

/// Prints the testcases of a submission, or the evidence of one.
///
/// # Errors
/// When the server is unreachable or rejects a request.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let id =
        parse_submission_id(&args.submission).map_err(|refusal| anyhow!(refusal.to_one_line()))?;
    let (api, base) = (args.server.api()?, format!("/api/v1/submissions/{id}"));
    let generation = args.generation.map(|it| format!("generation={it}&"));
    let query = format!(
        "{}rerun={}",
        generation.unwrap_or_default(),
        args.run_remaining
    );
    let rerun = args
        .run_remaining
        .then(|| rerun(&api, &format!("{base}/run-remaining?{query}")));
    let response = match (args.testcase, rerun.transpose()?) {
        (Some(ordinal), _) => ask(&api, "GET", &format!("{base}/runs/{ordinal}?{query}"))?,
        (None, Some(rerun)) => rerun,
        (None, None) if args.generation.is_some() => {
            anyhow::bail!("--generation needs a testcase or --run-remaining")
        }
        (None, None) => ask(&api, "GET", &base)?,
    };
    match (args.json, args.testcase) {
        (true, _) => anstream::println!("{response}"),
        (false, Some(_)) => print_testcase(&serde_json::from_value(response)?),
        (false, None) => print_list(&serde_json::from_value(response)?),
    }
    Ok(ExitCode::SUCCESS)
}

fn ask(api: &Api, method: &str, path: &str) -> anyhow::Result<Value> {
    api.ask(method, path, None, &[])?.read()
}

/// Starts a rerun and waits for its results.
fn rerun(api: &Api, path: &str) -> anyhow::Result<Value> {
    let mut state = ask(api, "POST", path)?;
    while parse::<RerunView>(&state)?.status != Status::Done {
        std::thread::sleep(POLL_INTERVAL);
        state = ask(api, "GET", path)?;
    }
    Ok(state)
}

fn print_list(listed: &Listed) {
    let mut rows = table::fitted(Table::new());
    rows.set_header(["", "testcase", "verdict", "CPU", ""]);
    for run in &listed.runs {
        let message = run.judge_message.as_deref().unwrap_or(&run.message);
        rows.add_row([
            Cell::new(run.ordinal),
            Cell::new(plain(&run.testcase)),
            table::verdict(&run.verdict),
            Cell::new(cpu(run)),
            Cell::new(plain(message.lines().next().unwrap_or_default())),
        ]);
    }
    match listed.runs.is_empty() {
        true => anstream::println!(
            "no testcase was run; the status is {}",
            plain(&listed.status)
        ),
        false => anstream::println!("{rows}"),
    }
    if let Some(message) = &listed.staff_message {
        anstream::println!("{}", plain(message));
    }
}

fn cpu(run: &RunView) -> String {
    let first = run
        .first_measurement
        .map(|it| format!(" (first {})", table::time(it.cpu_ms)));
    let withheld = run
        .withheld_ms
        .map(|it| format!(" ({} withheld)", table::time(it)));
    table::time(run.cpu_ms) + &first.unwrap_or_default() + &withheld.unwrap_or_default()
}

fn print_testcase(evidence: &TestcaseEvidence) {
    let name = evidence.testcase.as_deref().unwrap_or("unknown");
    anstream::println!("testcase {}: {}", evidence.ordinal, plain(name));
    if let Some(run) = &evidence.run {
        anstream::println!("{} in {}: {}", run.verdict, cpu(run), plain(&run.message));
        if let Some(message) = &run.judge_message {
            anstream::println!("{}", plain(message));
        }
    }
    for (title, excerpt) in [
        ("input", &evidence.input),
        ("answer", &evidence.answer),
        ("output", &evidence.output),
        ("returned value", &evidence.return_value),
        ("standard error", &evidence.stderr),
    ] {
        excerpt.iter().for_each(|it| print_excerpt(title, it));
    }
    for excerpt in &evidence.validator {
        let title = format!("validator: {}", excerpt.name.as_deref().unwrap_or_default());
        print_excerpt(&title, excerpt);
    }
    for line in evidence
        .diff
        .iter()
        .flat_map(|it| &it.lines)
        .take(SHOWN_LINES)
    {
        anstream::println!(
            "--- difference in line {}, column {}",
            line.line,
            line.column
        );
        for (side, text) in [("answer", &line.expected), ("output", &line.actual)] {
            anstream::println!(
                "{side}: {}",
                plain(text.as_deref().unwrap_or("(no such line)"))
            );
        }
    }
    for note in &evidence.notes {
        anstream::println!("note: {}", plain(note));
    }
}

/// Prints the testcase that a submission failed and a hint, if its problem shows them. The verdict
/// matters more, so an error prints nothing.
pub(super) fn print_failed_testcase(api: &Api, id: &str) {
    let response =
        api.get::<FailedTestcaseView>(&format!("/api/v1/submissions/{id}/failed-testcase"));
    let Ok(Some(view)) = response else {
        return;
    };
    if let Some(failed) = view.testcase {
        anstream::println!("testcase {}: {}", failed.ordinal, plain(&failed.name));
        print_excerpt("input", &failed.input);
        for (title, excerpt) in [("answer", &failed.answer), ("output", &failed.output)] {
            excerpt.iter().for_each(|it| print_excerpt(title, it));
        }
    }
    if let Some(hint) = view.hint {
        anstream::println!("--- hint for testcase {}", hint.ordinal);
        for line in hint.text.lines() {
            anstream::println!("{}", plain(line));
        }
    }
}

fn print_excerpt(title: &str, excerpt: &Excerpt) {
    anstream::println!("--- {}", plain(title));
    let text = excerpt
        .text
        .as_deref()
        .unwrap_or("(not text; --json has it in base64)");
    let mut lines = text.lines();
    for line in lines.by_ref().take(SHOWN_LINES) {
        anstream::println!("{}", plain(line));
    }
    if excerpt.truncated || lines.next().is_some() {
        anstream::println!("…");
    }
}
