//! A background task that keeps failing is reported, and recovers by itself.

use std::fs;

use serde_json::{Value, json};

use crate::common::packages;
use crate::common::people::Caller;
use crate::common::server::{Options, Server};
use crate::common::tasks::{assert_reported, fail_and_recover_all, run_pass, statuses};
use crate::common::waiting::until;

#[test]
fn failure_and_recovery_of_each_task_are_reported() {
    let server = Server::start(Options::default().with("debug.faults=true"));
    let names = fail_and_recover_all(&server);
    for expected in ["erasures", "janitor", "scoring-rules", "webhooks"] {
        assert!(names.iter().any(|name| name == expected), "{names:?}");
    }
}

#[test]
fn erasure_that_cannot_delete_programs_is_reported_and_finishes_later() {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    let options = Options {
        problems: vec![dir.path().to_owned()],
        ..Options::default()
    };
    let server = Server::start(options.with("debug.faults=true"));
    let url = server.url();
    let ada = Caller::default().with("x-gavel-user", "ada");
    ada.follow(url, &ada.submit(url, &json!({})));
    let erase = || Caller::default().send(url, "POST /api/v1/users/ada/erase", &Value::Null);

    // The server cannot write the file that has this name.
    let obstacle = server.data().join("erasure-round.partial");
    fs::create_dir(&obstacle).unwrap();
    assert_eq!(erase().json()["finished"], false);
    until("it is reported", || {
        statuses(url)["erasures"]["failing"] == true
    });
    assert_reported(&server, "erasures", true);
    let error = statuses(url)["erasures"]["error"].to_string();
    assert!(
        error.contains("delete compiled programs: Is a directory"),
        "{error}"
    );

    fs::remove_dir(&obstacle).unwrap();
    run_pass(url, "erasures");
    assert_reported(&server, "erasures", false);
    assert_eq!(erase().json()["finished"], true);
}
