//! Which subcommands there are, and what their exit codes mean: 0 done, 2 our own failure, anything else is the
//! subcommand's to say.

use std::process::ExitCode;

use actors::store::StoreError;
use clap::{CommandFactory, Parser, Subcommand};

use super::doctor::command as doctor;
use super::{
    admin, app, bench, cancel, demo, judge, lint, manual, race, run, serve, submit,
    validate_output, verify, watch, workspace,
};
use crate::system::Role;

/// Exit code of a failure of ours, bad usage included.
pub(crate) const OWN_FAILURE: u8 = 2;
/// Exit code when the data directory is damaged or incomplete (`EX_DATAERR`): a restart cannot help.
const DAMAGED_DATA: u8 = 65;

/// A judge: runs programs behind walls against testcases and answers with a verdict.
#[derive(Parser)]
#[command(name = "gavel", version, propagate_version = true)]
struct Gavel {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Runs everything in one process: HTTP, actors, sandboxes, queue and store.
    Serve(serve::Args),
    /// Takes submissions in for a cluster and shows their verdicts; judgehosts judge
    Gateway(serve::Args),
    /// Judges for a cluster
    Judgehost(serve::Args),
    /// Manages accounts and keys, and backs up, restores, checks and recovers data
    Admin(admin::Args),
    /// Judges source files on this machine and prints a table
    Judge(judge::Args),
    /// Holds every jury submission of problem packages against the verdict it promises
    Verify(verify::Args),
    /// Lists what deviates from the letter of the problem package format
    Lint(lint::Args),
    /// Posts source files to a server
    Submit(submit::Args),
    /// Has a server run a program on standard input, and prints what it wrote
    Run(run::Args),
    /// Follows a submission to its verdict, or a contest's scoreboard
    Watch(watch::Args),
    /// Cancels a submission that waits or runs
    Cancel(cancel::Args),
    /// Lets teams play the demo contest of a running server
    Demo(demo::Args),
    /// Sandboxes with a terminal, on a server
    #[command(subcommand)]
    Workspace(workspace::Args),
    /// Lets builders race on a repository
    Race(race::Args),
    /// Makes an app of a prompt or a folder, and prints its address
    App(app::Args),
    /// Examines this machine: what is there, what is missing, and the command that mends it
    Doctor(doctor::Args),
    /// The default output validator: compares standard input with an answer; exits with 42 or 43
    ValidateOutput(validate_output::Args),
    /// Measures a part of the program against the bare cost of what it must do
    Bench(bench::Args),
    /// Writes man pages and completions of shells below a `share` directory
    #[command(hide = true)]
    Manual(manual::Args),
}

/// Parses the command line and runs the subcommand.
pub(crate) fn run() -> ExitCode {
    let outcome = match Gavel::parse().command {
        Command::Serve(args) => serve::run(&args, Role::Serve),
        Command::Gateway(args) => serve::run(&args, Role::Gateway),
        Command::Judgehost(args) => serve::run(&args, Role::Judgehost),
        Command::Admin(args) => admin::run(args),
        Command::Judge(args) => judge::run(&args),
        Command::Verify(args) => verify::run(&args),
        Command::Bench(args) => bench::run(args),
        Command::Lint(args) => lint::run(&args),
        Command::Submit(args) => submit::run(&args),
        Command::Run(args) => run::run(&args),
        Command::Watch(args) => watch::run(&args),
        Command::Cancel(args) => cancel::run(&args),
        Command::Demo(args) => demo::run(&args),
        Command::Workspace(args) => workspace::run(&args),
        Command::Race(args) => race::run(&args),
        Command::App(args) => app::run(&args),
        Command::Doctor(args) => doctor::run(&args),
        Command::ValidateOutput(args) => validate_output::run(&args),
        Command::Manual(args) => manual::run(&args, Gavel::command()),
    };
    outcome.unwrap_or_else(|error| {
        anstream::eprintln!("gavel: {error:#}");
        let needs_operator = matches!(
            error.downcast_ref(),
            Some(StoreError::Damaged { .. } | StoreError::Interrupted { .. })
        );
        ExitCode::from(if needs_operator {
            DAMAGED_DATA
        } else {
            OWN_FAILURE
        })
    })
}
