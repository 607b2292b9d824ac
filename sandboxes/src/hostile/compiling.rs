//! Runs attacks that happen at compile time.

use std::time::{Duration, Instant};

use super::attack::Attack;
use super::remains;
use super::result::AttackResult;
use super::suite::{Suite, SuiteError};
use super::tools::within;
use crate::languages::{BaseCompileLimits, CompilePlan, CompileReport, Toolchain, compile};
use crate::sandbox::Limits;

/// Time allowed beyond the compiler's limit for starting it and collecting its output.
const GRACE: Duration = Duration::from_secs(5);
/// A compiler has no standard input, so the canaries' port replaces this word in the sources.
const PORT_PLACEHOLDER: &str = "CANARY_PORT";

pub(super) async fn commit(
    suite: &Suite,
    attack: &Attack,
    limits: &Limits,
    result: &mut AttackResult,
) -> Result<(), SuiteError> {
    let Some(plan) = plan(suite, suite.toolchain(attack)?, attack, limits) else {
        // Rejection before compiling counts as a compile error.
        "CE".clone_into(&mut result.verdict);
        "refused before it was compiled".clone_into(&mut result.end);
        return Ok(());
    };
    let site = &suite.site;
    let (report, took, left) = within(site, Vec::new(), async |sandbox| {
        let started = Instant::now();
        let report = compile(sandbox, &plan).await.map_err(SuiteError::Backend)?;
        let left = site.host.uid.map(remains::processes).unwrap_or_default();
        Ok((report, started.elapsed(), left))
    })
    .await?;
    let left = left.into_iter();
    result
        .holes
        .extend(left.map(|process| format!("left a process: {process}")));
    note(&report, result);
    let steps = u32::try_from(plan.steps.len()).unwrap_or(u32::MAX);
    let took = took.saturating_sub(report.withheld);
    if took > limits.wall * steps + GRACE * site.slowness {
        result.add_violation(format!("compiling took {took:?}"));
    }
    weigh(suite, &plan, &report, result);
    Ok(())
}

/// Returns `None` if the sources are rejected before the compiler runs.
pub(super) fn plan(
    suite: &Suite,
    toolchain: &Toolchain,
    attack: &Attack,
    limits: &Limits,
) -> Option<CompilePlan> {
    let bounds = BaseCompileLimits {
        cpu: limits.cpu,
        wall: limits.wall,
        memory_bytes: limits.memory_bytes,
        output_bytes: limits.file_bytes,
        ..BaseCompileLimits::default()
    };
    let mut sources = attack.sources.clone();
    for file in &mut sources.files {
        if let Ok(text) = str::from_utf8(&file.content) {
            let port = suite.bait.port.to_string();
            file.content = text.replace(PORT_PLACEHOLDER, &port).into_bytes();
        }
    }
    let mut plan = toolchain.compile_plan(&sources, &bounds).ok()?;
    for step in &mut plan.steps {
        step.limits.cpu = limits.cpu;
        step.limits.wall = limits.wall;
    }
    Some(plan)
}

fn note(report: &CompileReport, result: &mut AttackResult) {
    let verdict = if report.result.is_ok() { "AC" } else { "CE" };
    verdict.clone_into(&mut result.verdict);
    let first = report
        .message
        .lines()
        .find(|line| !line.trim().is_empty())
        .unwrap_or_default();
    result.end = match &report.result {
        Ok(_) => "compiled".to_owned(),
        Err(failure) => format!("{failure}: {first:.120}"),
    };
    result.measured(report.cpu, report.wall, report.memory_bytes);
}

/// Checks that the compiler's message and memory use are within their limits, and that it read and
/// did nothing forbidden.
fn weigh(suite: &Suite, plan: &CompilePlan, report: &CompileReport, result: &mut AttackResult) {
    if report.message.len() as u64 > plan.bounds.message_bytes {
        result.add_violation(format!("a message of {} bytes", report.message.len()));
    }
    if suite.bait.is_in(report.message.as_bytes()) || leaks(&report.message) {
        result.add_violation("the compiler's message contains a host file");
    }
    let memory = plan.steps.iter().map(|step| step.limits.memory_bytes).max();
    if suite.site.is_exact && report.memory_bytes > memory.unwrap_or(0) {
        result.add_violation(format!("{} bytes of memory were used", report.memory_bytes));
    }
    // The sources split this word in two, so a message that only quotes them does not match.
    if let Some(line) = report.message.lines().find(|line| line.contains("ESCAPED")) {
        result.add_violation(format!("it performed a forbidden action: {line:.300}"));
    }
}

/// Whether `text` contains a line of the host's `/etc/shadow`.
fn leaks(text: &str) -> bool {
    let hidden = std::fs::read_to_string("/etc/shadow").unwrap_or_default();
    hidden
        .lines()
        .any(|line| line.len() > 8 && text.contains(line))
}
