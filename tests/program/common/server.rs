//! A `gavel serve` process for one test, with its own port and data. It is removed when the test
//! ends.

use std::ops::{Deref, DerefMut};
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use super::process::{Process, StartFailure, command, did_not_start};
use super::{backends, languages, tasks};

/// The built program.
pub(crate) const GAVEL: &str = env!("CARGO_BIN_EXE_gavel");

/// A running server.
pub(crate) struct Server {
    process: Process,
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
    /// `key=value` for `--set`. Without `languages.only`, the server has [`languages::DEFAULT`].
    pub(crate) set: Vec<String>,
    /// Environment variables.
    pub(crate) env: Vec<(String, String)>,
    /// Whether the server runs its language self-tests itself instead of using cached results.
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
    pub(crate) fn try_start(mut options: Options) -> Result<Self, StartFailure> {
        let panics = tasks::take_planned();
        options
            .set
            .extend(panics.map(|_| "debug.faults=true".to_owned()));
        let dir = tempfile::tempdir().unwrap();
        if !options.tests_languages {
            languages::recall(&options.data(dir.path()), &options.set);
        }
        let process = spawn(dir.path(), &options)?;
        if let Some(names) = panics {
            tasks::panic_each(process.url(), names);
        }
        Ok(Self {
            process,
            options,
            dir,
        })
    }

    /// Returns the data directory.
    pub(crate) fn data(&self) -> PathBuf {
        self.options.data(self.dir.path())
    }

    /// Restarts the server with the same data, on another port.
    pub(crate) fn start_again(&mut self) {
        self.process = spawn(self.dir.path(), &self.options).unwrap_or_else(did_not_start);
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(crate) fn terminate(&mut self) -> ExitStatus {
        self.signal(rustix::process::Signal::TERM);
        self.wait(Duration::from_secs(30))
    }
}

impl Deref for Server {
    type Target = Process;

    fn deref(&self) -> &Process {
        &self.process
    }
}

impl DerefMut for Server {
    fn deref_mut(&mut self) -> &mut Process {
        &mut self.process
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

fn spawn(dir: &Path, options: &Options) -> Result<Process, StartFailure> {
    let mut command = command(GAVEL.as_ref(), "serve", &options.data(dir));
    command.args(["--listen", "127.0.0.1:0"]);
    if options.started_in.is_none() {
        command.args(directories(dir, options));
    }
    // Warming up would take CPU time from other tests. A test's own settings take precedence.
    command.envs([
        ("GAVEL_WARM_PREAMBLE_CACHE", "0"),
        ("GAVEL_WARM_SPARE_COMPILERS", "0"),
        ("GAVEL_LANGUAGES_ONLY", languages::DEFAULT),
    ]);
    for set in backends::default_settings().iter().chain(&options.set) {
        command.args(["--set", set]);
    }
    command.envs(options.env.iter().cloned());
    command.current_dir(options.started_in.as_deref().unwrap_or(dir));
    Process::start(command, "serve", dir.join("log"))
}
