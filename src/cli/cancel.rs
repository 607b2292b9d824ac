//! `gavel cancel`: ends a submission that waits or runs.

use std::process::ExitCode;

use anyhow::anyhow;
use serde_json::Value;

use super::submit::ServerArgs;

use crate::service::{Refusal, submission_id};

/// What to cancel.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// A submission's id
    submission: String,
    #[command(flatten)]
    server: ServerArgs,
}

/// Cancels; the exit code is 0 when it is cancelled, and 1 when its verdict came first.
///
/// # Errors
/// When the server cannot be reached, or refuses for another reason.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let id = submission_id(&args.submission).map_err(|refusal| anyhow!(refusal.in_a_line()))?;
    let api = args.server.api()?;
    let answer = api.ask(
        "POST",
        &format!("/api/v1/submissions/{id}/cancel"),
        None,
        &[],
    )?;
    if answer.body["code"] == Refusal::AlreadyJudged.code() {
        anstream::eprintln!("gavel: {}", answer.refusal());
        return Ok(ExitCode::FAILURE);
    }
    answer.read::<Value>()?;
    anstream::println!("{id} is cancelled");
    Ok(ExitCode::SUCCESS)
}
