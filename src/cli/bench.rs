//! `gavel bench`: the flags. What is measured is in the crate `benches`.

use std::process::ExitCode;

use super::machines;

/// Which bench.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Its name; `list` names them all, `all` runs them all
    name: String,
    /// One JSON object per case
    #[arg(long)]
    json: bool,
    /// A tenth of the length: shows that a bench works, its numbers are rough
    #[arg(long)]
    quick: bool,
    /// Only this part: of `cluster` latency, throughput, urgency, judgehosts or replay; of `first` a language
    #[arg(long)]
    part: Option<String>,
    /// The broker for `cluster`: amqp://user:password@host:5672/
    #[arg(
        long,
        env = "GAVEL_BENCH_AMQP",
        value_name = "URL",
        hide_env_values = true
    )]
    amqp: Option<String>,
}

/// Runs it.
///
/// # Errors
/// When there is no such bench, or it fails.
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
