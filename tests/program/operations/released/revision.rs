//! A stored version keeps its verdicts when the package format changes, until its files are
//! uploaded again. `testdata/released/make-revision` creates the data.
//!
//! The problems `plain` and `driven` expect what a submission prints. `driven` includes a `Main.sh`
//! that prints something else, and that the release did not start.

use serde_json::{Value, json};
use tempfile::TempDir;

use super::{keeping_everything, unpack};
use crate::common::http::post_bytes;
use crate::common::people::{Caller, admin};
use crate::common::server::Server;

struct Upgraded {
    server: Server,
    operator: Caller,
    noted: Value,
    dir: TempDir,
}

impl Upgraded {
    /// Starts a server with the data directory `data` of `dir`.
    fn start(dir: TempDir, data: &str) -> Self {
        let noted = std::fs::read(dir.path().join("noted.json")).unwrap();
        let noted: Value = serde_json::from_slice(&noted).unwrap();
        let options = keeping_everything(&dir.path().join(data));
        Self {
            server: Server::start(options.with("languages.only=bash")),
            operator: Caller::bearer(noted["key"].as_str().unwrap()),
            noted,
            dir,
        }
    }

    fn send(&self, line: &str, body: &Value) -> Value {
        let line = line.replace(' ', " /api/v1/");
        let response = self.operator.send(self.server.url(), &line, body);
        assert!(response.status < 300, "{response:?}");
        response.json()
    }

    /// Repeats the submission that the release has accepted.
    fn verdict(&self, problem: &str) -> Value {
        let request = &self.noted[problem]["request"];
        self.send("POST submissions?wait=60", request)["verdict"].take()
    }

    fn outdated(&self, problem: &str) -> u64 {
        let found = self.send(&format!("GET problems/{problem}/outdated"), &Value::Null);
        let groups = found["groups"].as_array().unwrap().iter();
        groups.map(|it| it["submissions"].as_u64().unwrap()).sum()
    }

    /// Uploads the archive that the release got, and returns the hash of the version.
    fn upload_again(&self, problem: &str) -> Value {
        let archive = std::fs::read(self.dir.path().join(format!("{problem}.zip"))).unwrap();
        let path = format!("/api/v1/problems?id={problem}");
        let url = self.server.url();
        let headers = self.operator.headers();
        let response = post_bytes(url, &path, &archive, "application/zip", &headers);
        assert!(response.status < 300, "{response:?}");
        response.json()["hash"].take()
    }
}

#[test]
fn a_stored_version_keeps_its_verdicts_until_its_files_are_uploaded_again() {
    let mut site = Upgraded::start(unpack("246838ef-revision"), "data");
    assert_eq!(site.noted["driven"]["verdict"], "AC");
    assert_eq!(site.verdict("driven"), "AC");
    site.send("PATCH problems/driven", &json!({"name": "Renamed"}));
    assert_eq!(site.verdict("driven"), "AC");
    assert_eq!(site.outdated("driven"), 0);

    assert_eq!(site.upload_again("plain"), site.noted["plain"]["hash"]);
    assert_eq!(site.outdated("plain"), 0);

    assert_ne!(site.upload_again("driven"), site.noted["driven"]["hash"]);
    assert_eq!(site.outdated("driven"), 3);
    assert_eq!(site.verdict("driven"), "WA");

    // The revision is a part of the version, so it outlasts an edit, a backup and a restore.
    site.send("PATCH problems/driven", &json!({"name": "Renamed"}));
    let [backup, restored] = ["new.tar", "restored"].map(|it| site.dir.path().join(it));
    admin(&site.server.data(), &format!("backup {}", backup.display()));
    assert!(site.server.terminate().success());
    admin(&restored, &format!("restore {}", backup.display()));
    let site = Upgraded::start(site.dir, "restored");
    assert_eq!(site.verdict("driven"), "WA");
}

#[test]
fn a_version_from_a_released_backup_keeps_its_verdicts() {
    let dir = unpack("246838ef-revision");
    let [backup, restored] = ["data.tar", "restored"].map(|it| dir.path().join(it));
    admin(&restored, &format!("restore {}", backup.display()));
    let site = Upgraded::start(dir, "restored");
    assert_eq!(site.verdict("driven"), "AC");
    assert_eq!(site.outdated("driven"), 0);
}
