//! Runs the command of a workspace that is not an app, and explains its result.

use std::future::pending;

use super::active_sandbox::ActiveSandbox;
use super::environment::{FAILURE_FILE, NOTE_FILE};
use super::failure::Failure;
use super::life::{End, Life};
use crate::profiles::Finish;
use crate::state::{Reason, until};

impl Life {
    /// Fails if a program that the profile needs is not on the sandbox's `PATH`.
    pub(super) async fn check_needs(&self, sandbox: &ActiveSandbox) -> Result<(), Failure> {
        for name in &self.running.profile.needs {
            let search = ["sh", "-c", r#"command -v "$0" || true"#, name];
            if sandbox.output(&search, 4096).await?.is_empty() {
                return Err(Failure::Described(format!(
                    "{name} is not installed; add its directory to workspaces.tools"
                )));
            }
        }
        Ok(())
    }

    /// Records the finishing time, if `how` is the way in which this profile finishes.
    pub(super) fn finish(&self, how: Finish) {
        let sandbox = self.running.sandbox.lock().clone();
        if let Some(watch) = self.started.get()
            && self.running.profile.finish == how
        {
            let withheld = self
                .running
                .head
                .job
                .and(sandbox)
                .map(|it| watch.withheld(&it));
            self.running.change(|it| {
                it.bell = Some(watch.began.elapsed());
                it.withheld = withheld.or(it.withheld);
            });
        }
    }

    pub(super) async fn run_command(&self, sandbox: ActiveSandbox) -> Result<End, Failure> {
        let end = tokio::select! {
            code = sandbox.run(&self.running.profile.command) => self.explain(&sandbox, code?).await,
            () = self.outlasts_bell() => (Reason::Completed, "it rang the bell".to_owned()),
        };
        match self.running.head.job {
            Some(_) => self.check_build(sandbox, end).await,
            None => Ok(end),
        }
    }

    pub(super) async fn rings(&self) {
        // Waiting cannot fail, because the workspace owns the sender.
        let _ = self
            .running
            .status
            .subscribe()
            .wait_for(|it| it.bell.is_some())
            .await;
    }

    /// Returns when a contender has kept running for long enough after its bell.
    async fn outlasts_bell(&self) {
        if self.running.head.job.is_none() {
            return pending().await;
        }
        self.rings().await;
        let left = self
            .running
            .status
            .borrow()
            .expires_at
            .map_or(self.ttl, until);
        tokio::time::sleep(self.running.profile.after_bell.0.min(left)).await;
    }

    async fn explain(&self, sandbox: &ActiveSandbox, code: i32) -> End {
        let (reason, message) = self.exited(code);
        if code == 0 {
            self.finish(Finish::Exit);
        }
        if self.running.profile.finish != Finish::Exit {
            return (reason, message);
        }
        (reason, with_note(sandbox, code, &message).await)
    }
}

/// Adds to `message` what a command that exited with `code` wrote about its result.
pub(super) async fn with_note(sandbox: &ActiveSandbox, code: i32, message: &str) -> String {
    let file = if code == 0 { NOTE_FILE } else { FAILURE_FILE };
    match sandbox.read_note(file).await.as_str() {
        "" => message.to_owned(),
        note => format!("{message}: {note}"),
    }
}
