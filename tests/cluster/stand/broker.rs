//! Test brokers and their faults, implemented by `deploy/rabbitmq`.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, OnceLock};

/// The variable that names an already running broker, so that each test process need not start its
/// own.
const NAMED: &str = "GAVEL_TEST_RABBITMQ_NAME";

/// A broker with one or three nodes. It is removed when it is dropped or the test process is
/// killed.
pub(crate) struct Broker {
    name: String,
    urls: Vec<String>,
    /// Removes the broker when its standard input closes, which also happens if no destructor runs.
    guardian: Option<Child>,
}

fn script() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("deploy/rabbitmq")
}

/// Runs `deploy/rabbitmq` and returns what it prints.
fn rabbitmq(name: &str, command: &str, arguments: &[&str]) -> String {
    let output = Command::new(script())
        .args([command, "--name", name])
        .args(arguments)
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let told = String::from_utf8_lossy(&output.stderr).into_owned();
    let what = format!("deploy/rabbitmq {command} {arguments:?}");
    assert!(output.status.success(), "{what}: {told}");
    String::from_utf8(output.stdout).unwrap()
}

impl Broker {
    /// Returns the single node that this process's tests share, and starts it on first use. Tests
    /// are isolated by their prefixes.
    pub(crate) fn shared() -> Arc<Self> {
        static SHARED: OnceLock<Arc<Broker>> = OnceLock::new();
        let make = || match std::env::var(NAMED) {
            Ok(name) => Arc::new(Self::start(&name, &[], false)),
            Err(_) => Arc::new(Self::own("shared", &[])),
        };
        let broker = Arc::clone(SHARED.get_or_init(make));
        // Restart any node that the previous test left stopped.
        rabbitmq(&broker.name, "start", &[]);
        broker
    }

    /// Starts a broker for one test, with options for `deploy/rabbitmq start`.
    pub(crate) fn own(what: &str, options: &[&str]) -> Self {
        let name = format!("test-{}-{what}", std::process::id());
        Self::start(&name, options, true)
    }

    fn start(name: &str, options: &[&str], ours: bool) -> Self {
        let guardian = ours.then(|| guardian(name));
        let urls = rabbitmq(name, "start", options);
        Self {
            name: name.to_owned(),
            urls: urls.lines().map(str::to_owned).collect(),
            guardian,
        }
    }

    /// The URLs of all nodes, the first node first.
    pub(crate) fn urls(&self) -> &[String] {
        &self.urls
    }

    /// Returns the CA certificate if the nodes use TLS.
    pub(crate) fn authority(&self) -> Option<PathBuf> {
        let has_tls = self.urls.iter().any(|url| url.starts_with("amqps:"));
        has_tls.then(|| self.run("ca", &[]).trim().into())
    }

    /// Runs a `deploy/rabbitmq` command (`kill`, `resume`, `settle`, ...) and returns its output.
    pub(crate) fn run(&self, command: &str, arguments: &[&str]) -> String {
        rabbitmq(&self.name, command, arguments)
    }

    /// Returns the log of node `number`.
    pub(crate) fn log(&self, number: u32) -> String {
        let directory = script()
            .parent()
            .and_then(Path::parent)
            .unwrap()
            .join(format!(".cache/rabbitmq/{}/{number}/log", self.name));
        let mut files: Vec<PathBuf> = std::fs::read_dir(directory)
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.extension().is_some_and(|extension| extension == "log"))
            .collect();
        files.sort();
        files
            .iter()
            .map(|file| String::from_utf8_lossy(&std::fs::read(file).unwrap()).into_owned())
            .collect()
    }

    /// Whether a node pauses when it is in the minority.
    pub(crate) fn pauses(&self) -> bool {
        let version = self.ctl(1, &["--quiet", "version"]);
        let mut numbers = version.trim().split('.').map(|word| word.parse().unwrap());
        let newest: (u32, u32) = (numbers.next().unwrap(), numbers.next().unwrap());
        newest < (4, 2)
    }

    /// `rabbitmqctl` on node `number`.
    pub(crate) fn ctl(&self, number: u32, arguments: &[&str]) -> String {
        self.run("ctl", &[&[number.to_string().as_str()], arguments].concat())
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        if let Some(mut guardian) = self.guardian.take() {
            drop(guardian.stdin.take());
            guardian.wait().ok();
        }
    }
}

fn guardian(name: &str) -> Child {
    use std::os::unix::process::CommandExt;
    let mut command = Command::new("sh");
    command
        .args(["-c", "read -r _; exec \"$0\" wipe --name \"$1\""])
        .arg(script())
        .arg(name)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    // Use a separate process group, so that a signal to the tests does not kill the cleanup.
    command.process_group(0).spawn().unwrap()
}
