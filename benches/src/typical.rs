//! `typical`: the time from a new source to its verdict, on problems of real shape. The baseline is
//! the warm compilation plus the bare runs that the verdict needs, scheduled ideally on the CPUs.
//! `--part` selects one case.

mod baseline;
mod cases;
mod design;

use std::path::Path;

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use self::baseline::{Bare, ideal_schedule};
use self::cases::{CASES, Case};
use crate::children::Server;
use crate::contestant::Contestant;
use crate::figures::{Figure, Output, median};
use crate::http_load::on_this_thread;
use crate::{first, idle, problems, warm};

const ROUNDS: u32 = 5;
const PROBLEM: &str = "typical";

pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let part = output.part.clone();
    let is_chosen = |name: &str| part.as_ref().is_none_or(|it| it == name);
    let names = Vec::from_iter(CASES.iter().map(|it| it.name).chain(["design", "loaded"]));
    ensure!(
        names.iter().any(|it| is_chosen(it)),
        "--part must be one of: {}",
        names.join(", ")
    );
    for case in CASES.iter().filter(|it| is_chosen(it.name)) {
        measure(case, output).with_context(|| format!("failed to measure {}", case.name))?;
    }
    if is_chosen("design") {
        design::measure(output)?;
    }
    if is_chosen("loaded") {
        // This order cancels a drift in the machine's speed.
        let round = |spreads| loaded(spreads, ROUNDS.div_ceil(output.divisor));
        let before = round(false)?;
        let with = round(true)?;
        let after = round(false)?;
        output.show(&Figure::new(
            "typical",
            "loaded",
            "ms",
            before.midpoint(after),
            with,
        ))?;
    }
    Ok(())
}

/// Starts a server on the problems in `dir`, and waits for its self-tests.
fn start(dir: &Path, languages: &str, settings: &[&str]) -> anyhow::Result<Server> {
    let only = format!("languages.only={languages}");
    let own = [
        "canary.interval=0s",
        "judging.calibration_seconds=0",
        only.as_str(),
    ];
    let gavel = Server::gavel(dir, &[problems::OPEN_ADMISSION, &own, settings].concat())?;
    idle::wait_for_self_tests(&gavel)?;
    Ok(gavel)
}

/// Judges the source with a number, and returns the wait in milliseconds and the submission.
async fn judge(gavel: &Server, case: &Case, number: u32) -> anyhow::Result<(f64, Value)> {
    let source = format!("{}// {number}\n", case.source);
    let body = json!({"problem": PROBLEM, "language": case.language.id, "source": source});
    let contestant = Contestant::connect(gavel.address).await?;
    contestant.judged("bench", &body, case.verdict).await
}

fn runs(view: &Value) -> &[Value] {
    view["runs"].as_array().map_or(&[], Vec::as_slice)
}

fn cpu_ms(view: &Value) -> f64 {
    runs(view)
        .iter()
        .filter_map(|it| it["cpuMs"].as_f64())
        .sum()
}

fn measure(case: &Case, output: &mut Output) -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let language = case.language.id;
    let package = case.write(&dir.path().join("problems"))?;
    let gavel = start(dir.path(), &format!("{language},python3"), &[])?;
    if !first::is_on(&gavel, language)? {
        anstream::eprintln!("{}: not installed here, so left out", case.name);
        return Ok(());
    }
    let bare = Bare::compile(case, &package)?;
    let cpus = actors::pool::resources::allowed_cpus();
    // This compiles the checker, and shows which testcases the verdict needs.
    let (_, view) = on_this_thread(judge(&gavel, case, 0))?;
    let needed = Vec::from_iter(runs(&view).iter().filter_map(|it| it["ordinal"].as_u64()));
    ensure!(
        needed.len() == case.needed,
        "{} testcases were judged",
        needed.len()
    );
    let mut baselines = Vec::new();
    let mut waits = Vec::new();
    let mut used = Vec::new();
    for round in 1..=ROUNDS.div_ceil(output.divisor) {
        if language == "java" {
            warm::wait_for(&gavel, "gavel_spare_compilers", 1)?;
        }
        let ideal = ideal_schedule(bare.times(&needed, &cpus)?, cpus.len());
        let (wait, view) = on_this_thread(judge(&gavel, case, round))?;
        baselines.push(
            view["compile"]["wallMs"]
                .as_f64()
                .context("no compile time")?
                + ideal,
        );
        waits.push(wait);
        used.push(cpu_ms(&view));
    }
    let wait = median(&mut waits);
    output.show(&Figure::new(
        "typical",
        case.name,
        "ms",
        median(&mut baselines),
        wait,
    ))?;
    if case.name == cases::COMPUTING.name {
        let name = "computing, against its CPU time";
        output.show(&Figure::new("typical", name, "ms", median(&mut used), wait))?;
    }
    Ok(())
}

/// Returns the time per submission while two clients for each CPU submit one after another.
fn loaded(spreads: bool, rounds: u32) -> anyhow::Result<f64> {
    let dir = tempfile::tempdir()?;
    let case = &cases::LOADED;
    case.write(&dir.path().join("problems"))?;
    let gavel = start(
        dir.path(),
        case.language.id,
        &[&format!("judging.spread={spreads}")],
    )?;
    let clients = 2 * u32::try_from(std::thread::available_parallelism()?.get())?;
    let client = async |number: u32| {
        for round in 0..rounds {
            judge(&gavel, case, number * rounds + round).await?;
        }
        anyhow::Ok(())
    };
    let all = futures_util::future::try_join_all((0..clients).map(&client));
    Ok(first::millis(|| on_this_thread(all).map(drop))? / f64::from(clients * rounds))
}
