//! A `gavel serve` process for one test, with its own port and data. It is removed when the test
//! ends.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// The built program.
pub(crate) const GAVEL: &str = env!("CARGO_BIN_EXE_gavel");

/// A running server.
pub(crate) struct Server {
    child: Child,
    url: String,
    options: Options,
    // Declared last, so that the data outlives the process.
    dir: tempfile::TempDir,
}

/// The server's start options.
#[derive(Clone, Debug, Default)]
pub(crate) struct Options {
    /// Directories with problem packages.
    pub(crate) problems: Vec<PathBuf>,
    /// Directories with contests.
    pub(crate) contests: Vec<PathBuf>,
    /// A working directory to start in, without flags for problems and contests. If unset, the two
    /// fields above apply even when they are empty.
    pub(crate) started_in: Option<PathBuf>,
    /// The data directory. By default, it is next to the log.
    pub(crate) data: Option<PathBuf>,
    /// `key=value` for `--set`.
    pub(crate) set: Vec<String>,
    /// Environment variables.
    pub(crate) env: Vec<(String, String)>,
    /// Whether the server runs all language self-tests itself instead of using cached results.
    pub(crate) tests_languages: bool,
}

impl Options {
    fn data(&self, dir: &Path) -> PathBuf {
        self.data.clone().unwrap_or_else(|| dir.join("data"))
    }

    /// Sets a key of the configuration.
    pub(crate) fn with(mut self, key_and_value: &str) -> Self {
        self.set.push(key_and_value.to_owned());
        self
    }
}

impl Server {
    /// Starts a server and waits until it listens.
    pub(crate) fn start(options: Options) -> Self {
        Self::try_start(options).unwrap_or_else(did_not_start)
    }

    /// Starts a server and waits until it listens. Returns its exit status and log if it exits
    /// first.
    pub(crate) fn try_start(options: Options) -> Result<Self, (ExitStatus, String)> {
        let dir = tempfile::tempdir().unwrap();
        if !options.tests_languages {
            super::languages::recall(&options.data(dir.path()));
        }
        let (child, url) = spawn(dir.path(), &options)?;
        Ok(Self {
            child,
            url,
            options,
            dir,
        })
    }

    /// `http://127.0.0.1:PORT`.
    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// Returns the data directory.
    pub(crate) fn data(&self) -> PathBuf {
        self.options.data(self.dir.path())
    }

    /// Kills the process and waits for it to exit.
    pub(crate) fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    /// Restarts the server with the same data, on another port.
    pub(crate) fn start_again(&mut self) {
        let (child, url) = spawn(self.dir.path(), &self.options).unwrap_or_else(did_not_start);
        self.child = child;
        self.url = url;
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(crate) fn terminate(&mut self) -> ExitStatus {
        self.signal(rustix::process::Signal::TERM);
        self.wait(Duration::from_secs(30))
    }

    /// Returns the process id.
    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Sends a signal.
    pub(crate) fn signal(&self, signal: rustix::process::Signal) {
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, signal).unwrap();
    }

    /// Waits for the process to exit.
    pub(crate) fn wait(&mut self, max_wait: Duration) -> ExitStatus {
        let deadline = Instant::now() + max_wait;
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status;
            }
            assert!(
                Instant::now() < deadline,
                "the server did not end:\n{}",
                self.log()
            );
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    /// Returns the log so far.
    pub(crate) fn log(&self) -> String {
        std::fs::read_to_string(self.dir.path().join("log")).unwrap_or_default()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
        if std::thread::panicking() {
            let log = self.log();
            let from = log.len().saturating_sub(8_000);
            eprintln!(
                "--- end of the server's log\n{}",
                log.get(from..).unwrap_or(&log)
            );
        }
    }
}

/// Returns the flags for problems and contests, using an empty directory if there are none.
fn directories(dir: &Path, options: &Options) -> Vec<PathBuf> {
    let empty = dir.join("none");
    std::fs::create_dir_all(&empty).unwrap();
    let mut flags = Vec::new();
    for (flag, dirs) in [
        ("--problems", &options.problems),
        ("--contests", &options.contests),
    ] {
        let none = [empty.clone()];
        let dirs = if dirs.is_empty() { &none[..] } else { dirs };
        flags.extend(dirs.iter().flat_map(|given| [flag.into(), given.clone()]));
    }
    flags
}

fn did_not_start<T>((status, log): (ExitStatus, String)) -> T {
    panic!("the server did not start ({status}):\n{log}")
}

fn spawn(dir: &Path, options: &Options) -> Result<(Child, String), (ExitStatus, String)> {
    let log = File::options()
        .create(true)
        .append(true)
        .open(dir.join("log"))
        .unwrap();
    // Use a service's umask, so that files are private unless the server sets their mode.
    let mut command = Command::new("/bin/sh");
    command
        .args(["-c", "umask 077; exec \"$0\" \"$@\"", GAVEL])
        .args(["serve", "--listen", "127.0.0.1:0"])
        .arg("--data")
        .arg(options.data(dir));
    if options.started_in.is_none() {
        command.args(directories(dir, options));
    }
    // Warming up would take CPU time from other tests. A test's own settings take precedence.
    command.envs([
        ("GAVEL_WARM_PREAMBLE_CACHE", "0"),
        ("GAVEL_WARM_SPARE_COMPILERS", "0"),
    ]);
    for set in &options.set {
        command.args(["--set", set]);
    }
    // Remove the tests' own variables, because the program rejects unknown ones.
    let of_tests =
        |name: &String| name.starts_with("GAVEL_TEST_") || name.starts_with("GAVEL_RABBITMQ_");
    for name in std::env::vars().map(|(name, _)| name).filter(of_tests) {
        command.env_remove(name);
    }
    let mut child = command
        .envs(options.env.iter().cloned())
        .current_dir(options.started_in.as_deref().unwrap_or(dir))
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(log)
        .spawn()
        .unwrap();
    let mut line = String::new();
    BufReader::new(child.stdout.take().unwrap())
        .read_line(&mut line)
        .unwrap();
    let Some(url) = line.trim().strip_prefix("listening on ") else {
        if !line.is_empty() {
            child.kill().ok();
        }
        let status = child.wait().unwrap();
        let log = std::fs::read_to_string(dir.join("log")).unwrap_or_default();
        return Err((status, line + &log));
    };
    Ok((child, url.to_owned()))
}
