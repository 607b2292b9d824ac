//! A gateway or a judgehost of one test: a child process with its own data, killed when it is
//! dropped.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustix::process::Signal;

use super::client::{self, Reply};

/// The gateways' URLs by name. A gateway's port changes when it restarts.
pub(crate) type Directory = Arc<Mutex<BTreeMap<String, String>>>;

/// The timeout for a member to become ready.
const PATIENCE: Duration = Duration::from_secs(60);

/// A member's start options.
#[derive(Clone, Debug)]
pub(crate) struct Start {
    /// `gateway`, `judgehost` or `serve`.
    pub(crate) role: &'static str,
    /// The executable: the current build, except in upgrade tests.
    pub(crate) program: PathBuf,
    pub(crate) name: String,
    pub(crate) data: PathBuf,
    /// The log file.
    pub(crate) log: PathBuf,
    pub(crate) arguments: Vec<String>,
    pub(crate) env: Vec<(String, String)>,
}

/// A running member.
pub(crate) struct Member {
    pub(crate) start: Start,
    child: Child,
    /// The base URL of `/readyz` and `/metrics`, and of a gateway's API.
    url: String,
    directory: Directory,
}

impl Member {
    /// Starts the member and waits until it reports that it is running. See also [`Member::ready`].
    pub(crate) fn start(start: Start, directory: Directory) -> Self {
        let (child, url) = spawn(&start);
        let member = Self {
            start,
            child,
            url,
            directory,
        };
        member.list();
        member
    }

    /// `http://127.0.0.1:PORT`.
    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// Returns the process id.
    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    fn has_api(&self) -> bool {
        self.start.role != "judgehost"
    }

    fn list(&self) {
        if self.has_api() {
            let name = self.start.name.clone();
            self.directory.lock().insert(name, self.url.clone());
        }
    }

    /// Waits until the member is ready.
    pub(crate) fn ready(&self) {
        self.becomes_ready(PATIENCE);
    }

    /// Waits until the member is ready, with the given timeout.
    pub(crate) fn becomes_ready(&self, patience: Duration) {
        let deadline = Instant::now() + patience;
        let mut last = None;
        while last
            .as_ref()
            .is_none_or(|reply: &Reply| reply.status != 200)
        {
            assert!(
                Instant::now() < deadline,
                "{} is not ready: {last:?}",
                self.start.name
            );
            std::thread::sleep(Duration::from_millis(50));
            last = client::get(&self.url, "/readyz");
        }
    }

    /// Whether the member is ready for work.
    pub(crate) fn is_ready(&self) -> bool {
        client::get(&self.url, "/readyz").is_some_and(|reply| reply.status == 200)
    }

    /// Sends a signal: `Signal::STOP` freezes, `Signal::CONT` thaws.
    pub(crate) fn signal(&self, signal: Signal) {
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, signal).unwrap();
    }

    /// Kills the process and waits for it to exit.
    pub(crate) fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
        self.directory.lock().remove(&self.start.name);
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(crate) fn terminate(&mut self, patience: Duration) -> ExitStatus {
        self.signal(Signal::TERM);
        let status = self.wait(patience);
        self.directory.lock().remove(&self.start.name);
        status
    }

    /// Waits for the process to exit.
    pub(crate) fn wait(&mut self, patience: Duration) -> ExitStatus {
        let deadline = Instant::now() + patience;
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status;
            }
            assert!(Instant::now() < deadline, "{} did not end", self.start.name);
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    /// Whether the process is running.
    pub(crate) fn lives(&mut self) -> bool {
        self.child.try_wait().unwrap().is_none()
    }

    /// Restarts the member with the same data.
    pub(crate) fn start_again(&mut self) {
        assert!(!self.lives(), "{} still runs", self.start.name);
        let (child, url) = spawn(&self.start);
        self.child = child;
        self.url = url;
        self.list();
    }

    /// Returns a counter or gauge from `/metrics`, summed over its labels, or 0 if it is absent.
    pub(crate) fn metric(&self, name: &str) -> f64 {
        let reply = client::get(&self.url, "/metrics").unwrap();
        assert_eq!(reply.status, 200, "{reply:?}");
        let value = |line: &str| {
            let rest = line.strip_prefix(name)?;
            rest.starts_with([' ', '{'])
                .then(|| rest.rsplit(' ').next()?.parse::<f64>().ok())?
        };
        reply.text.lines().filter_map(value).sum()
    }

    /// Returns the log so far.
    pub(crate) fn log(&self) -> String {
        std::fs::read_to_string(&self.start.log).unwrap_or_default()
    }

    /// Waits until the log contains `what`.
    pub(crate) fn logs(&self, what: &str, patience: Duration) {
        let deadline = Instant::now() + patience;
        while !self.log().contains(what) {
            let name = &self.start.name;
            assert!(Instant::now() < deadline, "{name} did not log {what:?}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
        self.directory.lock().remove(&self.start.name);
        if let Some(directory) = std::env::var_os("GAVEL_TEST_LOGS") {
            let kept = PathBuf::from(directory).join(format!("{}.log", self.start.name));
            std::fs::copy(&self.start.log, kept).ok();
        }
        if std::thread::panicking() {
            let log = self.log();
            let from = log.floor_char_boundary(log.len().saturating_sub(6_000));
            let (name, end) = (&self.start.name, log.get(from..).unwrap_or(&log));
            eprintln!("--- end of the log of {name}\n{end}");
        }
    }
}

fn spawn(start: &Start) -> (Child, String) {
    let log = &start.log;
    std::fs::create_dir_all(&start.data).unwrap();
    let file = File::options().create(true).append(true).open(log);
    let mut command = Command::new(&start.program);
    command
        .arg(start.role)
        .args(["--name", &start.name])
        .arg("--data")
        .arg(&start.data)
        .args(&start.arguments);
    let health = (start.role == "judgehost").then(free_port);
    if let Some(port) = health {
        let key = format!("cluster.health=127.0.0.1:{port}");
        command.args(["--set", &key]);
    }
    // Remove the tests' `GAVEL_` variables, because the program rejects unknown ones.
    for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("GAVEL_")) {
        command.env_remove(name);
    }
    let mut child = command
        .envs(start.env.iter().cloned())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(file.unwrap())
        .spawn()
        .unwrap();
    let mut line = String::new();
    BufReader::new(child.stdout.take().unwrap())
        .read_line(&mut line)
        .unwrap();
    let url = match health {
        Some(port) => line
            .starts_with("judging as ")
            .then(|| format!("http://127.0.0.1:{port}")),
        None => line.trim().strip_prefix("listening on ").map(str::to_owned),
    };
    let Some(url) = url else {
        child.kill().ok();
        child.wait().ok();
        let said = std::fs::read_to_string(log).unwrap_or_default();
        panic!("{} did not start: {line:?}\n{said}", start.name);
    };
    (child, url)
}

/// Returns a port that was free a moment ago. A judgehost does not print its port.
fn free_port() -> u16 {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.local_addr().unwrap().port()
}
