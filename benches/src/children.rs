//! The measured servers. Each is a child process that stops when its handle is dropped.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use rustix::process::Signal;

use crate::launcher::{LaunchError, ServerProcess};

/// A running server.
pub(super) struct Server {
    process: ServerProcess,
    /// The listening address.
    pub(super) address: SocketAddr,
    /// The time from spawn to the first response on `/readyz`, if the server has that route.
    pub(super) started_in: Duration,
}

impl Server {
    /// Starts `gavel serve` on a free port with its data below `dir` and further `KEY=VALUE`
    /// settings.
    pub(super) fn gavel(dir: &Path, settings: &[&str]) -> anyhow::Result<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["serve", "--listen", "127.0.0.1:0"]);
        // The sockets of `ws_load` do not respond to pings. On a slow machine, the first would be
        // closed before the last is open.
        command.args(["--set", "websocket.ping_interval=1h"]);
        for (flag, name) in [
            ("--data", "data"),
            ("--problems", "problems"),
            ("--contests", "contests"),
        ] {
            let path = dir.join(name);
            std::fs::create_dir_all(&path)?;
            command.arg(flag).arg(path);
        }
        for setting in settings {
            command.args(["--set", setting]);
        }
        Self::start(command, ServerProcess::start)?.ready()
    }

    /// Starts `gavel gateway` at the broker `url` on a free port.
    pub(super) fn gateway(
        url: &str,
        name: &str,
        data: &Path,
        problems: &Path,
        settings: &[&str],
    ) -> anyhow::Result<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["gateway", "--listen", "127.0.0.1:0", "--name", name]);
        // The URL is not passed as an argument, because every user can read those.
        command.env("GAVEL_AMQP_URLS", url);
        command
            .arg("--data")
            .arg(data)
            .arg("--problems")
            .arg(problems);
        for setting in settings {
            command.args(["--set", setting]);
        }
        Self::start(command, ServerProcess::start)?.ready()
    }

    /// Starts `gavel judgehost` with the broker `url`, pinned to one CPU.
    pub(super) fn judgehost(
        url: &str,
        name: &str,
        data: &Path,
        problems: &Path,
        cpu: u32,
        settings: &[&str],
    ) -> anyhow::Result<Self> {
        let mut command = Command::new("taskset");
        command.args(["--cpu-list", &cpu.to_string()]);
        command.arg(std::env::current_exe()?);
        command.args(["judgehost", "--name", name]);
        command.env("GAVEL_AMQP_URLS", url);
        command
            .arg("--data")
            .arg(data)
            .arg("--problems")
            .arg(problems);
        for setting in settings {
            command.args(["--set", setting]);
        }
        Self::start(command, ServerProcess::start_judgehost)?.ready()
    }

    /// Starts the bare actix server of [`super::bare`].
    pub(super) fn bare() -> anyhow::Result<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["bench", super::bare::SERVER]);
        Self::start(command, ServerProcess::start)
    }

    fn start(
        mut command: Command,
        launch: fn(Command) -> Result<ServerProcess, LaunchError>,
    ) -> anyhow::Result<Self> {
        // GAVEL_BENCH_AMQP is for the benchmark and is not a server setting.
        command
            .env(
                "GAVEL_LOG",
                std::env::var_os("GAVEL_LOG").unwrap_or("error".into()),
            )
            .env_remove("GAVEL_BENCH_AMQP");
        let begin = Instant::now();
        let process = launch(command)?;
        let address = process.url().trim_start_matches("http://").parse();
        Ok(Self {
            address: address.context("failed to read the server's address")?,
            process,
            started_in: begin.elapsed(),
        })
    }

    /// Waits until `/readyz` succeeds.
    fn ready(mut self) -> anyhow::Result<Self> {
        let begin = Instant::now();
        let url = format!("{}/readyz", self.process.url());
        while ureq::get(&url).call().is_err() {
            if begin.elapsed() > Duration::from_secs(30) {
                bail!("the server did not become ready");
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        self.started_in += begin.elapsed();
        Ok(self)
    }

    /// Ends the process as a crash would.
    pub(super) fn kill(&self) -> std::io::Result<()> {
        self.process.signal(Signal::KILL)
    }

    /// The process id.
    pub(super) fn pid(&self) -> u32 {
        self.process.pid()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.process.signal(Signal::TERM).ok();
        self.process.wait(Duration::from_secs(10)).ok();
    }
}

/// Runs `gavel admin` for the server whose data is below `dir`, and returns its output.
pub(super) fn admin(dir: &Path, line: &str) -> anyhow::Result<String> {
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("admin").args(line.split(' ')).env_clear();
    let output = command.arg("--data").arg(dir.join("data")).output()?;
    if !output.status.success() {
        bail!("{}", String::from_utf8_lossy(&output.stderr));
    }
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}
