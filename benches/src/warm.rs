//! `warm`: the time to run a new program with the fork server, a precompiled preamble or a spare
//! compiler. The baseline is a shell script with the plain commands, as in `first`. `--part`
//! selects one case.

mod cases;
mod loaded;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use serde_json::json;

use self::cases::{CASES, Case, Technique};
use super::children::Server;
use super::contestant::Contestant;
use super::figures::{Figure, Output};
use super::first::{is_on, millis};
use super::http_load::{Connection, on_this_thread, post};
use super::problems;

/// The timeout for background work on which a case depends.
const READY_TIMEOUT: Duration = Duration::from_mins(5);

pub(super) fn run(output: &mut Output) -> anyhow::Result<()> {
    let is_chosen = |case: &&Case| output.part.as_ref().is_none_or(|part| part == case.name);
    let chosen = Vec::from_iter(CASES.iter().filter(is_chosen));
    let names = CASES.map(|case| case.name).join(", ");
    ensure!(!chosen.is_empty(), "--part must be one of: {names}");
    for case in chosen {
        // Each case has its own server, so that no background work reaches into the next one.
        let dir = tempfile::tempdir()?;
        let gavel = start(dir.path(), case, &[])?;
        if is_on(&gavel, case.language)? {
            let figure = match case.technique {
                Technique::SpareUnderLoad => loaded::measure(case, output.divisor),
                _ => measure(dir.path(), &gavel, case, output.divisor),
            };
            output.show(&figure.with_context(|| format!("failed to measure {}", case.name))?)?;
        } else {
            anstream::eprintln!("{}: not installed here, so left out", case.name);
        }
    }
    Ok(())
}

/// Starts a server with only the language of the case, and waits for its self-test.
fn start(dir: &Path, case: &Case, settings: &[&str]) -> anyhow::Result<Server> {
    problems::write(&dir.join("problems"), problems::SUM, case.inputs)?;
    let only = format!("languages.only={}", case.language);
    let own = ["canary.interval=0s", "admission.run_wait_seconds=300"];
    let settings = [problems::OPEN_ADMISSION, &own, &[only.as_str()], settings].concat();
    let gavel = Server::gavel(dir, &settings)?;
    super::idle::wait_for_self_tests(&gavel)?;
    Ok(gavel)
}

/// Returns the mean times of the rounds, which differ in their programs.
fn measure(dir: &Path, gavel: &Server, case: &Case, divisor: u32) -> anyhow::Result<Figure> {
    let trial = case.trial()?;
    let mut programs = (case.programs)(&trial.source);
    programs.truncate(programs.len().div_ceil(divisor as usize));
    let has_spare = matches!(
        case.technique,
        Technique::Spare | Technique::SpareInterpreter
    );
    let concurrency = match case.is_submission || has_spare {
        true => 1,
        false => std::thread::available_parallelism()?.get(),
    };
    // Trailing empty lines make a distinct source in every language.
    let mut lines = 1..;
    let mut fresh = |program: &str, count| {
        let lines = lines.by_ref().take(count);
        Vec::from_iter(lines.map(|lines| program.to_owned() + &"\n".repeat(lines)))
    };
    if case.technique == Technique::Preamble {
        for (index, program) in programs.iter().enumerate() {
            run_all(gavel, case, &fresh(program, 2))?;
            wait_for(gavel, "gavel_preambles", index + 1)?;
        }
    } else {
        run_all(gavel, case, &fresh(&programs[0], 1))?;
    }
    let mut baseline = 0.0;
    let mut figure = 0.0;
    for (round, program) in programs.iter().enumerate() {
        match case.technique {
            Technique::Spare => wait_for(gavel, "gavel_spare_compilers", 1)?,
            Technique::SpareInterpreter => wait_for(gavel, "gavel_spare_interpreters", round + 1)?,
            _ => {}
        }
        let sources = fresh(program, concurrency);
        baseline += millis(|| trial.by_scripts(dir, &sources))? / programs.len() as f64;
        figure += millis(|| run_all(gavel, case, &sources))? / programs.len() as f64;
    }
    Ok(Figure::new("warm", case.name, "ms", baseline, figure))
}

/// Runs the sources concurrently, and checks their outputs.
fn run_all(gavel: &Server, case: &Case, sources: &[String]) -> anyhow::Result<()> {
    let inputs = (1..=case.inputs).map(problems::sum_case);
    let inputs = inputs.map(|(input, answer)| json!({"stdin": input, "expectedOutput": answer}));
    let inputs = Vec::from_iter(inputs);
    let run = async |source: &String| {
        if case.is_submission {
            let body =
                json!({"problem": problems::SUM, "language": case.language, "source": source});
            return Contestant::connect(gavel.address)
                .await?
                .submit(&body)
                .await;
        }
        let mut body = match &inputs[..] {
            [one] => one.clone(),
            several => json!({"inputs": several}),
        };
        (body["language"], body["source"]) = (json!(case.language), json!(source));
        let request = post("/api/v1/runs?wait=120", &body.to_string());
        let mut connection = Connection::open(gavel.address).await?;
        let (status, run) = connection.json(&request).await?;
        ensure!(run["outcome"] == "AC", "{status}: {:.900}", run.to_string());
        Ok(())
    };
    let runs = sources.iter().map(run);
    on_this_thread(futures_util::future::try_join_all(runs)).map(drop)
}

/// Waits until a gauge has reached `value`.
pub(super) fn wait_for(gavel: &Server, gauge: &str, value: usize) -> anyhow::Result<()> {
    let url = format!("http://{}/metrics", gavel.address);
    let began = Instant::now();
    loop {
        let text = ureq::get(&url).call()?.body_mut().read_to_string()?;
        let line = text.lines().find(|line| line.starts_with(gauge));
        if line.and_then(|it| it.rsplit(' ').next()?.parse().ok()) >= Some(value) {
            return Ok(());
        }
        ensure!(began.elapsed() < READY_TIMEOUT, "{gauge} is below {value}");
        std::thread::sleep(Duration::from_millis(100));
    }
}
