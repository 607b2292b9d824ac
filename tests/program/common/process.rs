//! A server, gateway or judgehost with a log file. A failing test prints the end of the log.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

use benches::launcher::{LaunchError, ServerProcess};
use rustix::process::Signal;

/// The exit status and the log of a process that did not start.
pub(crate) type StartFailure = (ExitStatus, String);

/// A running process. It is killed when this is dropped.
pub(crate) struct Process {
    server: ServerProcess,
    log: PathBuf,
}

/// Returns the command for a role: `serve`, `gateway` or `judgehost`.
pub(crate) fn command(program: &Path, role: &str, data: &Path) -> Command {
    // Use a service's umask, so that files are private unless the server sets their mode.
    let mut command = Command::new("/bin/sh");
    // A test can set limits for the process with the commands in `BEFORE_START`.
    command.args([
        "-ec",
        "umask 077; eval \"$BEFORE_START\"; exec \"$0\" \"$@\"",
    ]);
    command.arg(program).args([role, "--data"]).arg(data);
    remove_gavel_variables(&mut command);
    command
}

/// The program rejects the tests' own variables, and a developer's settings must not apply.
pub(crate) fn remove_gavel_variables(command: &mut Command) {
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("GAVEL_")) {
        command.env_remove(name);
    }
}

pub(crate) fn did_not_start<T>((status, log): StartFailure) -> T {
    panic!("the server did not start ({status}):\n{log}")
}

impl Process {
    /// Starts a [`command`] and waits until the process announces itself.
    pub(crate) fn start(
        mut command: Command,
        role: &str,
        log: PathBuf,
    ) -> Result<Self, StartFailure> {
        command.stderr(
            File::options()
                .create(true)
                .append(true)
                .open(&log)
                .unwrap(),
        );
        let started = match role {
            "judgehost" => ServerProcess::start_judgehost(command),
            _ => ServerProcess::start(command),
        };
        match started {
            Ok(server) => Ok(Self { server, log }),
            Err(LaunchError::Ended { status, output }) => {
                Err((status, output + &std::fs::read_to_string(log).unwrap()))
            }
            Err(LaunchError::Spawn(error)) => panic!("failed to start gavel {role}: {error}"),
        }
    }

    /// `http://127.0.0.1:PORT`.
    pub(crate) fn url(&self) -> &str {
        self.server.url()
    }

    /// Returns the process id.
    pub(crate) fn pid(&self) -> u32 {
        self.server.pid()
    }

    /// Sends a signal: `Signal::STOP` freezes, `Signal::CONT` thaws.
    pub(crate) fn signal(&self, signal: Signal) {
        self.server.signal(signal).unwrap();
    }

    /// Kills the process and waits for it to exit.
    pub(crate) fn kill(&mut self) {
        self.server.kill();
    }

    /// Waits for the process to exit.
    pub(crate) fn wait(&mut self, timeout: Duration) -> ExitStatus {
        let status = self.server.wait(timeout).unwrap();
        status.unwrap_or_else(|| panic!("the server at {} did not end", self.url()))
    }

    /// Whether the process is running.
    pub(crate) fn lives(&mut self) -> bool {
        self.server.wait(Duration::ZERO).unwrap().is_none()
    }

    /// Returns the log so far.
    pub(crate) fn log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Whether any line has that level. A warning may quote a broker's `INTERNAL_ERROR`.
    pub(crate) fn has_logged_an_error(&self) -> bool {
        self.log().contains(r#""level":"ERROR""#)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = self.log();
            let from = log.floor_char_boundary(log.len().saturating_sub(8_000));
            eprintln!("--- end of {}\n{}", self.log.display(), &log[from..]);
        }
    }
}
