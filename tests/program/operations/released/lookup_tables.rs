//! A store of 0.4.0 gives the same progress before and after its lookup tables are built, also if
//! the server is killed after each step of that.

use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::time::Duration;

use serde_json::{Map, Value};

use super::{keeping_everything, unpack};
use crate::common::people::{Caller, admin};
use crate::common::server::{Options, Server};
use crate::common::waiting::until;

fn read_json(path: &Path) -> Map<String, Value> {
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// A score can now be a team's total, which is rounded to millionths.
fn rounded(mut progress: Value) -> Value {
    let problems = progress.get_mut("problems").and_then(Value::as_array_mut);
    for problem in problems.into_iter().flatten() {
        let score = problem["bestScore"].as_f64();
        problem["bestScore"] = score.map(|exact| format!("{exact:.6}")).into();
    }
    progress
}

#[test]
fn user_progress_after_an_upgrade_matches_the_responses_of_0_4_0() {
    let dir = unpack("ac02c12");
    let data = dir.path().join("data");
    let options = || Options {
        contests: vec![dir.path().join("contests")],
        ..keeping_everything(&data).with("pools.judging=false")
    };
    // One step for the records and one for the times of submissions.
    for _ in 0..2 {
        let dying = options()
            .with("debug.faults=true")
            .with("debug.die_at=store.derived_step");
        let status = match Server::try_start(dying) {
            Ok(mut server) => server.wait(Duration::from_secs(30)),
            Err((status, _)) => status,
        };
        assert_eq!(status.signal(), Some(9));
    }
    // The responses of 0.4.0 on the same archive, without judging.
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/released");
    let expected = read_json(&released.join("ac02c12-progress.json"));
    let who = Caller::of(&read_json(&dir.path().join("noted.json"))["key"]);
    let compare = |server: &Server| {
        for (path, old) in &expected {
            let new = who.get(server.url(), path).json();
            assert_eq!(rounded(new), rounded(old.clone()), "{path}");
        }
    };
    let mut server = Server::start(options());
    compare(&server);
    compare(&server);
    assert!(server.terminate().success());
    admin(&data, "check");

    let backup = dir.path().join("backup");
    let restored = dir.path().join("restored");
    admin(&data, &format!("backup {} --data-only", backup.display()));
    admin(&restored, &format!("restore {}", backup.display()));
    let server = Server::start(Options {
        data: Some(restored),
        ..options()
    });
    compare(&server);
    until("the tables are built again", || {
        server.log().contains("the lookup tables are built")
    });
    compare(&server);
}
