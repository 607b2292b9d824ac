//! Checks the build of a contender that claims to be done.
//!
//! **Invariant:** a build counts as passed only by the exit code of a command that Gavel started:
//! its own build script, or the check of the race or the profile.

use std::time::Duration;

use supervision::clock::wall_now;

use super::active_sandbox::{ActiveSandbox, READ_TIMEOUT};
use super::command::with_note;
use super::environment::TESTS_FILE;
use super::failure::Failure;
use super::life::{End, Life};
use super::throttling::{Stopwatch, within};
use crate::profiles::BUILD_SCRIPT;
use crate::state::{Check, Reason};

const CHECK_SCRIPT: &str = include_str!("check.sh");
/// The terminal may deliver a bell this long after its program has exited.
const BELL_DELAY: Duration = Duration::from_secs(2);

impl Life {
    /// Returns how a contender ends whose own command ended with `end`.
    pub(super) async fn check_build(
        &self,
        sandbox: ActiveSandbox,
        end: End,
    ) -> Result<End, Failure> {
        let running = &self.running;
        let has_succeeded = end.0 == Reason::Completed;
        let named = running
            .options
            .check
            .as_ref()
            .or(running.profile.check.as_ref());
        if running.profile.is_builder() && (named.is_none() || !has_succeeded) {
            let check = match (sandbox.read_note(TESTS_FILE).await.as_str(), has_succeeded) {
                ("started", true) => Check::Passed,
                ("started", false) => Check::Failed,
                _ => Check::Untested,
            };
            running.change(|it| it.check = Some(check));
            return Ok(end);
        }
        if !has_succeeded
            || named.is_some_and(|it| it.trim().is_empty())
            || tokio::time::timeout(BELL_DELAY, self.rings())
                .await
                .is_err()
        {
            running.change(|it| it.check = Some(Check::Untested));
            return Ok(end);
        }
        running.change(|it| it.expires_at = Some(wall_now() + self.ttl));
        let checked = within(
            &sandbox.sandbox,
            self.ttl,
            self.run_check(&sandbox, named, &end.1),
        )
        .await;
        let late = || (Check::Failed, "its check did not finish in time".to_owned());
        let (check, message) = checked.transpose()?.unwrap_or_else(late);
        running.change(|it| it.check = Some(check));
        Ok(match check {
            Check::Failed => (Reason::Failed, message),
            _ => (Reason::Completed, message),
        })
    }

    /// Records that a builder ran out of time during the tests, which then count as failed.
    pub(super) async fn note_unfinished_tests(&self) {
        let running = &self.running;
        let asking = async {
            let script = format!("grep -qs started {TESTS_FILE}");
            running
                .start_script(&script)
                .await
                .ok()?
                .0
                .wait()
                .await
                .ok()
        };
        if running.head.job.is_some()
            && running.profile.is_builder()
            && tokio::time::timeout(READ_TIMEOUT, asking).await == Ok(Some(0))
        {
            running.change(|it| it.check = Some(Check::Failed));
        }
    }

    async fn run_check(
        &self,
        sandbox: &ActiveSandbox,
        named: Option<&String>,
        message: &str,
    ) -> Result<(Check, String), Failure> {
        self.running.stop_programs().await?;
        // The scripts are arguments, because the contender could have changed any file.
        let commit = self
            .running
            .status
            .borrow()
            .commit
            .clone()
            .unwrap_or_default();
        let (kind, script) = named.map_or(("tests", BUILD_SCRIPT), |it| ("named", it.as_str()));
        let args = ["sh", "-c", CHECK_SCRIPT, "check", &commit, kind, script];
        let watch = Stopwatch::start(&sandbox.sandbox);
        let code = sandbox.run(&args.map(str::to_owned)).await?;
        let time = watch.counted(&sandbox.sandbox);
        if code != 0 {
            self.running.change(|it| it.exit_code = Some(code));
            let message = format!("its check failed with exit code {code}");
            return Ok((Check::Failed, with_note(sandbox, code, &message).await));
        }
        if named.is_none() && sandbox.read_note(TESTS_FILE).await != "started" {
            return Ok((Check::Untested, with_note(sandbox, 0, message).await));
        }
        self.running.change(|it| it.check_time = time);
        Ok((Check::Passed, message.to_owned()))
    }
}
