//! Starts and stops server processes, for the benchmarks and the tests of the whole program.

use std::io::{self, BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A running server. It is killed when this is dropped.
pub struct ServerProcess {
    child: Child,
    url: String,
}

/// Why a server is not running.
#[derive(Debug, thiserror::Error)]
pub enum LaunchError {
    /// The process could not be created or observed.
    #[error("failed to start a server")]
    Spawn(#[from] io::Error),
    /// The process did not announce itself.
    #[error("the server ended before it listened ({status}) {output}")]
    Ended {
        /// Its exit status.
        status: ExitStatus,
        /// What it printed instead.
        output: String,
    },
}

impl ServerProcess {
    /// Starts a server and waits until it prints `listening on URL`.
    pub fn start(command: Command) -> Result<Self, LaunchError> {
        Self::spawn(command, |line| {
            Some(line.strip_prefix("listening on ")?.to_owned())
        })
    }

    /// Starts `gavel judgehost`. It prints no address, so a free port is chosen for its health
    /// routes.
    pub fn start_judgehost(mut command: Command) -> Result<Self, LaunchError> {
        let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
        command.args(["--set", &format!("cluster.health={address}")]);
        Self::spawn(command, |line| {
            line.starts_with("judging as ")
                .then(|| format!("http://{address}"))
        })
    }

    fn spawn(
        mut command: Command,
        read_url: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, LaunchError> {
        let mut child = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut stdout = BufReader::new(child.stdout.take().expect("it is piped"));
        let mut server = Self {
            child,
            url: String::new(),
        };
        let mut output = String::new();
        stdout.read_line(&mut output)?;
        let Some(url) = read_url(output.trim()) else {
            if !output.is_empty() {
                server.kill();
            }
            let status = server.child.wait()?;
            return Err(LaunchError::Ended { status, output });
        };
        server.url = url;
        std::thread::spawn(move || io::copy(&mut stdout, &mut io::sink()));
        Ok(server)
    }

    /// Returns the base URL, such as `http://127.0.0.1:PORT`.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Returns the process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Sends a signal.
    pub fn signal(&self, signal: Signal) -> io::Result<()> {
        Ok(kill_process(Pid::from_child(&self.child), signal)?)
    }

    /// Kills the process, unless it has ended, and waits for it.
    pub fn kill(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }

    /// Waits for the process to exit. Returns `None` if it still runs after `timeout`.
    pub fn wait(&mut self, timeout: Duration) -> io::Result<Option<ExitStatus>> {
        let deadline = Instant::now() + timeout;
        while self.child.try_wait()?.is_none() && Instant::now() < deadline {
            std::thread::sleep(POLL_INTERVAL);
        }
        self.child.try_wait()
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        self.kill();
    }
}
