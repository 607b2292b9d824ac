//! Flags of `gavel bench`. The benchmarks are in the `benches` crate.

use std::process::ExitCode;

use super::machines;

/// Arguments of `gavel bench`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// The benchmark to run; `list` lists them all and `all` runs them all
    name: String,
    /// Prints one JSON object per case
    #[arg(long)]
    json: bool,
    /// Runs for a tenth of the usual time; the results are only approximate
    #[arg(long)]
    quick: bool,
    /// Runs one part: latency, throughput, reads, urgency, judgehosts, fleet or replay for
    /// `cluster`; terminals, apps or judging for `workspaces`; a language for `first`; a case for
    /// `typical` and `warm`; the number of submissions for `growth`; the percentage of the full
    /// size for `round`
    #[arg(long)]
    part: Option<String>,
    /// The broker for `cluster` and `round`: amqp://user:password@host:5672/
    #[arg(
        long,
        env = "GAVEL_BENCH_AMQP",
        value_name = "URL",
        hide_env_values = true
    )]
    amqp: Option<String>,
}

/// Runs the benchmark.
///
/// # Errors
/// When the benchmark is unknown or fails.
pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    benches::run(&benches::Options {
        name: args.name,
        json: args.json,
        quick: args.quick,
        part: args.part,
        amqp: args.amqp,
        machines: || Ok(machines::installed()?.0),
    })?;
    Ok(ExitCode::SUCCESS)
}
