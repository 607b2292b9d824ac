//! Runs the command of a workspace that is not an app, and explains its result.

use std::time::Duration;

use super::environment::{FAILURE_FILE, NOTE_FILE};
use super::failure::Failure;
use super::life::Life;
use super::room::ActiveSandbox;
use crate::profiles::Finish;
use crate::state::Reason;

/// The failure file could be a pipe that never delivers anything.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

impl Life {
    /// Fails if a program that the profile needs is not on the sandbox's `PATH`.
    pub(super) async fn check_needs(&self, room: &ActiveSandbox) -> Result<(), Failure> {
        for name in &self.running.profile.needs {
            let search = ["sh", "-c", r#"command -v "$0" || true"#, name];
            if room.output(&search, 4096).await?.is_empty() {
                return Err(Failure::Described(format!(
                    "{name} is not installed; add its directory to workspaces.tools"
                )));
            }
        }
        Ok(())
    }

    /// Records the finishing time, if `how` is the way in which this profile finishes.
    pub(super) fn finish(&self, how: Finish) {
        if self.running.profile.finish == how {
            self.running
                .change(|it| it.bell = self.started.get().map(|at| at.elapsed()));
        }
    }

    pub(super) async fn run_command(
        &self,
        room: &ActiveSandbox,
    ) -> Result<(Reason, String), Failure> {
        let code = room.run(&self.running.profile.command).await?;
        let (reason, mut message) = self.exited(code);
        if code == 0 {
            self.finish(Finish::Exit);
        }
        if self.running.profile.finish == Finish::Exit {
            let file = if code == 0 { NOTE_FILE } else { FAILURE_FILE };
            let read = ["sh", "-c", r#"head -c 400 "$0" 2>/dev/null"#, file];
            if let Ok(Ok(cause)) = tokio::time::timeout(READ_TIMEOUT, room.output(&read, 400)).await
                && !cause.is_empty()
            {
                message += &format!(": {}", String::from_utf8_lossy(&cause));
            }
        }
        Ok((reason, message))
    }
}
