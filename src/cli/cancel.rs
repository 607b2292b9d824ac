//! `gavel cancel`: cancels a queued or running submission.

use std::process::ExitCode;

use anyhow::anyhow;
use serde_json::Value;

use super::submit::ServerArgs;

use gavel_service::{Refusal, parse_submission_id};

/// Arguments of `gavel cancel`.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// A submission's id
    submission: String,
    #[command(flatten)]
    server: ServerArgs,
}

/// Cancels the submission. The exit code is 0 on success and 1 if it already has a verdict.
///
/// # Errors
/// When the server is unreachable or rejects the request for another reason.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let id =
        parse_submission_id(&args.submission).map_err(|refusal| anyhow!(refusal.to_one_line()))?;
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
