//! A SeaweedFS server on loopback with the bucket `gavel`. `deploy/test` installs it.

use std::fs::{self, File};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

const WEED: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/.cache/tools/seaweedfs/bin/weed"
);
const KEY_ID: &str = "tests";
pub(crate) const SECRET_KEY: &str = "only-for-this-test";
/// Each listens on the port after that of the one before.
const SERVICES: [&str; 4] = ["s3", "master", "volume", "filer"];
const GRPC_OFFSET: u16 = 10_000;
const FLAGS: &str = "-logtostderr server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 \
    -master.telemetry=false -master.peers=none -master.electionTimeout=1s \
    -master.volumeSizeLimitMB=256 -volume.max=32 -volume.minFreeSpace=0 -filer.localSocket=filer.sock \
    -s3 -s3.config=s3.json -s3.port.iceberg=0 -s3.localSocket=s3.sock";

pub(crate) struct Seaweed {
    child: Child,
    port: u16,
    dir: tempfile::TempDir,
}

impl Seaweed {
    pub(crate) fn start() -> Self {
        assert!(
            Path::new(WEED).exists(),
            "{WEED} is missing: run deploy/test"
        );
        let dir = tempfile::tempdir().unwrap();
        let port = free_ports();
        let key = json!({"accessKey": KEY_ID, "secretKey": SECRET_KEY});
        let user = json!({"name": "gavel", "credentials": [key], "actions": ["Admin"]});
        fs::write(
            dir.path().join("s3.json"),
            json!({"identities": [user]}).to_string(),
        )
        .unwrap();
        fs::write(dir.path().join("secret"), format!("{SECRET_KEY}\n")).unwrap();
        let child = spawn(dir.path(), port);
        let server = Self { child, port, dir };
        server.wait_until_ready();
        server
    }

    /// The variables that make Gavel move files here a second after their verdict.
    pub(crate) fn env(&self) -> Vec<(String, String)> {
        let secret = self.dir.path().join("secret");
        let settings = [
            ("ENDPOINT", &*format!("http://127.0.0.1:{}", self.port)),
            ("ACCESS_KEY_ID", KEY_ID),
            ("SECRET_KEY_FILE", secret.to_str().unwrap()),
            ("BUCKET", "gavel"),
            ("PREFIX", "site/"),
            ("KEEP_LOCAL", "1s"),
        ];
        Vec::from(settings.map(|(key, value)| (format!("GAVEL_OBJECT_STORE_{key}"), value.into())))
    }

    /// Returns a client with the settings of [`Seaweed::env`].
    pub(crate) fn tier(&self) -> store::ObjectStoreTier {
        let settings = gavel_config::object_store::ObjectStore {
            endpoint: format!("http://127.0.0.1:{}", self.port),
            access_key_id: KEY_ID.to_owned(),
            secret_key_file: self.dir.path().join("secret"),
            bucket: "gavel".to_owned(),
            prefix: "site/".to_owned(),
            ..Default::default()
        };
        settings.tier().unwrap().unwrap()
    }

    /// Makes the server stop responding, while its connections stay open.
    pub(crate) fn freeze(&self) {
        kill_process(Pid::from_child(&self.child), Signal::STOP).unwrap();
    }

    pub(crate) fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    pub(crate) fn start_again(&mut self) {
        self.child = spawn(self.dir.path(), self.port);
        self.wait_until_ready();
    }

    /// Lists the keys that start with `prefix`, except Gavel's markers.
    pub(crate) fn keys(&self, prefix: &str) -> Vec<String> {
        let listing = self.request("GET", "?list-type=2", "").unwrap();
        let keys = listing
            .split("<Key>")
            .skip(1)
            .filter_map(|it| it.split('<').next());
        let keys = keys.filter(|it| it.starts_with(prefix) && !it.ends_with("/marker"));
        let keys = keys.filter(|it| !it.contains("/users/"));
        keys.map(str::to_owned).collect()
    }

    pub(crate) fn delete(&self, key: &str) {
        self.request("DELETE", &format!("/{key}"), "").unwrap();
    }

    pub(crate) fn put(&self, key: &str, content: &str) {
        self.request("PUT", &format!("/{key}"), content).unwrap();
    }

    fn request(&self, method: &str, path: &str, body: &str) -> Option<String> {
        let output = Command::new("curl")
            .args("-sf -m 30 --noproxy * --aws-sigv4 aws:amz:us-east-1:s3".split(' '))
            .args([
                "-H",
                "x-amz-content-sha256: UNSIGNED-PAYLOAD",
                "-H",
                "content-type: text/plain",
            ])
            .args([
                "-u",
                &format!("{KEY_ID}:{SECRET_KEY}"),
                "-X",
                method,
                "--data-raw",
                body,
            ])
            .arg(format!("http://127.0.0.1:{}/gavel{path}", self.port))
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        output.status.success().then_some(text)
    }

    fn wait_until_ready(&self) {
        let deadline = Instant::now() + Duration::from_secs(90);
        loop {
            self.request("PUT", "", "");
            if self.request("PUT", "/ready", "yes").is_some() {
                return;
            }
            let log = || fs::read_to_string(self.dir.path().join("log")).unwrap();
            assert!(
                Instant::now() < deadline,
                "SeaweedFS is not ready:\n{}",
                log()
            );
            std::thread::sleep(Duration::from_millis(200));
        }
    }
}

impl Drop for Seaweed {
    fn drop(&mut self) {
        self.kill();
        // SeaweedFS has no flag for the location of these sockets.
        for (service, port) in SERVICES.iter().zip(self.port + GRPC_OFFSET..) {
            fs::remove_file(format!("/tmp/seaweedfs-{service}-grpc-{port}.sock")).ok();
        }
    }
}

/// Finds ports below the ephemeral range, so that they are still free at a restart.
fn free_ports() -> u16 {
    let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
    let mut firsts = (10_000 + (std::process::id() % 2000) as u16 * 4..20_000).step_by(4);
    let are_free =
        |first: &u16| (*first..first + 4).all(|it| is_free(it) && is_free(it + GRPC_OFFSET));
    firsts.find(are_free).unwrap()
}

fn spawn(dir: &Path, port: u16) -> Child {
    let log = File::create(dir.join("log")).unwrap();
    let ports = SERVICES.iter().zip(port..);
    Command::new("setpriv")
        .args(["--pdeathsig", "KILL", WEED])
        .args(FLAGS.split(' '))
        .args(ports.map(|(service, port)| format!("-{service}.port={port}")))
        .current_dir(dir)
        .stdout(log.try_clone().unwrap())
        .stderr(log)
        .spawn()
        .unwrap()
}

/// Counts the files in the shards of a data directory's artifacts.
pub(crate) fn local_artifacts(data: &Path) -> usize {
    let entries = data.join("artifacts").read_dir().unwrap().flatten();
    entries
        .filter_map(|it| it.path().read_dir().ok())
        .flatten()
        .count()
}
