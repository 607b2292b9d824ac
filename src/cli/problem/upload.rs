//! `gavel problem upload`: sends a directory, an archive or a JSON file to a server.

use std::path::PathBuf;

use anyhow::Context;
use serde_json::{Map, Value, json};

use super::local::{LocalProblem, Waivers, default_id};
use super::{VISIBILITIES, imports};
use crate::cli::submit::ServerArgs;

/// Arguments of `gavel problem upload`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// A directory, a .zip or .kpp archive, or a .json file
    path: PathBuf,
    /// The problem's id, or a prefix for several [default: the name of the directory or file]
    #[arg(long)]
    id: Option<String>,
    /// The title
    #[arg(long)]
    name: Option<String>,
    /// Who may read it and submit to it [default: unchanged; private for a new problem]
    #[arg(long, value_parser = VISIBILITIES)]
    visibility: Option<String>,
    /// The CPU time limit of a run, in seconds
    #[arg(long, value_name = "SECONDS")]
    time_limit: Option<f64>,
    /// The memory limit of a run, in MiB
    #[arg(long, value_name = "MIB")]
    memory_limit: Option<u32>,
    /// How output is compared with the answer
    #[arg(long, value_parser = ["tokens", "lines", "exact", "tolerance"])]
    comparison: Option<String>,
    /// The absolute or relative error that numbers may have
    #[arg(long, value_name = "ERROR")]
    tolerance: Option<f64>,
    /// The file that programs read in place of standard input
    #[arg(long, value_name = "NAME")]
    input_file: Option<String>,
    /// The file that programs write in place of standard output
    #[arg(long, value_name = "NAME")]
    output_file: Option<String>,
    /// Whether Python starts once for a submission and forks for each testcase
    #[arg(long, value_name = "BOOL")]
    fork_server: Option<bool>,
    /// Drops the points of another system's problem, so that a submission must pass every test
    #[arg(long)]
    pass_fail: bool,
    #[command(flatten)]
    waivers: Waivers,
    /// Does not wait for a job that builds the tests or tries the programs
    #[arg(long)]
    no_wait: bool,
    /// Prints JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArgs,
}

impl Args {
    /// The flags that were given, as fields of the API.
    fn settings(&self) -> Map<String, Value> {
        let all = [
            ("id", json!(self.id)),
            ("name", json!(self.name)),
            ("visibility", json!(self.visibility)),
            (
                "timeLimitMs",
                json!(self.time_limit.map(|it| (it * 1000.0).round() as u64)),
            ),
            (
                "memoryLimitBytes",
                json!(self.memory_limit.map(|it| u64::from(it) << 20)),
            ),
            ("comparison", json!(self.comparison)),
            ("tolerance", json!(self.tolerance)),
            ("inputFile", json!(self.input_file)),
            ("outputFile", json!(self.output_file)),
            ("forkServer", json!(self.fork_server)),
            ("passFail", json!(self.pass_fail.then_some(true))),
        ];
        let given = all.into_iter().filter(|(_, value)| !value.is_null());
        let given = given.map(|(name, value)| (name.to_owned(), value));
        given.chain(self.waivers.settings()).collect()
    }
}

pub(super) fn run(args: &Args) -> anyhow::Result<()> {
    let api = args.server.api()?;
    let shown = args.path.display();
    let path = args
        .path
        .canonicalize()
        .with_context(|| format!("failed to read {shown}"))?;
    let problem = LocalProblem::read(&args.path, &default_id(&path), &args.waivers)?;
    let response = problem.send(&api, &args.settings(), None, &[])?;
    imports::finish(&api, response.read()?, !args.no_wait, args.json)
}
