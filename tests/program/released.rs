//! A data directory that the first released version wrote opens whole, and every answer is what that version gave.
//! `testdata/released/make` makes the archive.

use std::path::Path;
use std::process::Command;

use serde_json::{Map, Value};

use crate::common::feed::Feed;
use crate::common::http::{get, post};
use crate::common::server::{Options, Server};

/// Whether `new` has all that `old` has.
fn keeps(old: &Value, new: &Value) -> bool {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => old
            .iter()
            .all(|(name, old)| new.get(name).is_some_and(|new| keeps(old, new))),
        (Value::Array(old), Value::Array(new)) => {
            old.len() == new.len() && old.iter().zip(new).all(|(old, new)| keeps(old, new))
        }
        _ => old == new,
    }
}

#[test]
fn its_store_opens_whole() {
    let dir = tempfile::tempdir().unwrap();
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/released/b6c2cbd.tar.gz");
    let unpacked = Command::new("tar")
        .arg("-xzf")
        .arg(archive)
        .current_dir(&dir)
        .status();
    assert!(unpacked.unwrap().success());
    let options = Options {
        data: Some(dir.path().join("data")),
        contests: vec![dir.path().join("contests")],
        ..Options::default()
    };
    let server = Server::start(
        options
            .with("retention.keep_days=0")
            .with("retention.keep_contest_days=0"),
    );
    let noted = std::fs::read(dir.path().join("noted.json")).unwrap();
    let noted: Value = serde_json::from_slice(&noted).unwrap();
    let answers: &Map<_, _> = noted["answers"].as_object().unwrap();
    assert!(answers.len() > 10);
    for (path, old) in answers {
        let new = get(server.url(), path).json();
        assert!(keeps(old, &new), "{path}\n{old}\n{new}");
    }
    let headers = [("x-gavel-user", "late"), ("idempotency-key", "once")];
    let again = post(
        server.url(),
        "/api/v1/submissions",
        &noted["waiting"]["body"],
        &headers,
    );
    assert_eq!(again.json()["id"], noted["waiting"]["id"]);
    let mut feed = Feed::connect(server.url());
    feed.follow_submission(noted["waiting"]["id"].as_str().unwrap(), 0);
    assert_eq!(
        feed.until("verdict").pop().unwrap()["payload"]["verdict"],
        "AC"
    );
}
