//! The `judge` and `sandbox` workloads next to two busy workspaces. The baseline, measured
//! alternately, is the same next to two idle workspaces.

use std::time::Duration;

use anyhow::ensure;
use sandboxes::bench::{Programs, compare_with_unsandboxed};
use sandboxes::native::{NativeBackend, NativeConfig};
use sandboxes::root::RootPlan;
use sandboxes::sandbox::Slot;

use super::fixture::{Fixture, figure};
use super::terminals::press;
use crate::figures::{Output, median, micros};
use crate::judge::judge_all;

pub(super) async fn run(fixture: &Fixture, output: &mut Output) -> anyhow::Result<()> {
    let programs = Programs::compile(fixture.dir.path())?;
    let backend = NativeBackend::new(NativeConfig::new(RootPlan::default()))?;
    let mut rates = [Vec::new(), Vec::new()];
    let mut runs = [Vec::new(), Vec::new()];
    let count = 200 / output.divisor as usize;
    judge_all(fixture.gavel.address, count).await?;
    for is_busy in (0..40 / output.divisor as usize).map(|it| it % 2) {
        let mut shells = [fixture.shell().await?, fixture.shell().await?];
        for shell in &mut shells {
            press(shell, ["\n", "while :; do :; done\n"][is_busy]).await?;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
        rates[is_busy].push(judge_all(fixture.gavel.address, count).await?);
        runs[is_busy].extend(micros(
            &compare_with_unsandboxed(
                &backend,
                Slot::nth(0),
                &programs.nothing,
                count,
                Duration::ZERO,
            )
            .await?
            .figure_ns,
        ));
        for (_, id) in shells {
            ensure!(
                fixture.end(&id).await?["cpuMs"].as_f64() > Some(30.0)
                    || is_busy == 0
                    || output.divisor > 1,
                "a workspace was not busy"
            );
        }
    }
    output.show(&figure(
        "judge beside two busy ones",
        "1/s",
        median(&mut rates[0]),
        median(&mut rates[1]),
    ))?;
    output.show(&figure(
        "a run beside two busy ones",
        "us",
        median(&mut runs[0]),
        median(&mut runs[1]),
    ))
}
