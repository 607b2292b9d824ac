//! Compares two judgehosts with one, each pinned to its own CPU, in submissions per second from the
//! intake to the reply. The program computes for a while in the native sandbox, as contest programs
//! do. The broker, the gateway and the producer run on the same two CPUs.

use std::path::Path;
use std::process::Command;

use anyhow::{bail, ensure};

use super::super::children::Server;
use super::super::figures::{Figure, Output, median};
use super::super::idle;
use super::fixture::Fixture;

const ROUNDS: usize = 3;
const SUBMISSIONS: u32 = 40;
/// The number of submissions in flight, enough to keep every judgehost busy.
const WINDOW: usize = 16;

/// A program that uses 50 ms of CPU time on each testcase.
const SOURCE: &str = "#include <stdio.h>\n#include <time.h>\n\nint main(void) {\n    while (clock() < CLOCKS_PER_SEC / 20) {}\n    long a, b;\n    if (scanf(\"%ld %ld\", &a, &b) != 2)\n        return 1;\n    printf(\"%ld\\n\", a + b);\n    return 0;\n}\n";

pub(super) async fn measure(fixture: &Fixture, output: &mut Output) -> anyhow::Result<()> {
    let cpus = actors::pool::resources::allowed_cpus();
    let &[one, other, ..] = cpus.as_slice() else {
        bail!("two judgehosts need two CPUs");
    };
    let _gateway = fixture.gateway("judgehosts").await?;
    fixture.empty_jobs().await?;
    let known = fixture.dir("languages")?;
    let tested = known.clone();
    tokio::task::spawn_blocking(move || test_languages(&tested)).await??;
    let mut producer = fixture.producer(&fixture.topology).await?.of(SOURCE);
    let number = (SUBMISSIONS / output.divisor).max(4) as usize;
    let mut baselines = Vec::new();
    let mut figures = Vec::new();
    for round in 0..ROUNDS {
        let first = host(fixture, &known, one, round).await?;
        producer.all(4, WINDOW).await?;
        baselines.push(producer.all(number, WINDOW).await?);
        let second = host(fixture, &known, other, round).await?;
        // Warm up: a new judgehost compiles the program once.
        producer.all(8, WINDOW).await?;
        figures.push(producer.all(2 * number, WINDOW).await?);
        drop((first, second));
    }
    let baseline = median(&mut baselines);
    let figure = median(&mut figures);
    let case = "two judgehosts against one";
    output.show(&Figure::new("cluster", case, "1/s", baseline, figure))
}

/// Runs the language self-tests in a separate server, so that they do not run during a measurement.
fn test_languages(dir: &Path) -> anyhow::Result<()> {
    let server = Server::gavel(dir, &[])?;
    idle::wait_for_self_tests(&server)
}

/// Starts a judgehost on one CPU, with cached language self-test results.
async fn host(fixture: &Fixture, known: &Path, cpu: u32, round: usize) -> anyhow::Result<Server> {
    let name = format!("cpu{cpu}-{round}");
    let data = fixture.dir(&name)?;
    let copied = Command::new("cp")
        .arg("-r")
        .arg(known.join("data/languages"))
        .arg(&data)
        .status()?;
    ensure!(
        copied.success(),
        "failed to copy what is known of languages"
    );
    fixture.judgehost(&name, &data, cpu).await
}
