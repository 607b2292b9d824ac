//! The deletion of workspaces and their recordings.

use std::time::{Duration, Instant};

use serde_json::json;

use super::{SHELL, WorkspaceFixture};
use crate::common::http::{delete, get, post};
use crate::common::people::admin;
use crate::common::tasks::panic_after_start;
use crate::common::waiting::until;
use crate::common::workspaces::ALL;

/// Returns whether a workspace has its record and its recording.
fn remains(fixture: &WorkspaceFixture, id: &str) -> [bool; 2] {
    let recording = fixture.server.data().join(format!("workspaces/{id}.cast"));
    [
        get(fixture.url(), &format!("{ALL}/{id}")).status == 200,
        recording.exists(),
    ]
}

#[test]
fn an_erasure_ends_a_workspace_and_deletes_its_recording() {
    panic_after_start("workspace-records");
    let fixture = WorkspaceFixture::with(&[("profiles/sh.toml", SHELL)], &[]);
    let id = fixture.shell("sh").id;
    assert_eq!(remains(&fixture, &id), [true; 2]);
    assert!(
        get(fixture.url(), "/api/v1/users/127.0.0.1/export")
            .text
            .contains(&id)
    );
    let erased = post(
        fixture.url(),
        "/api/v1/users/127.0.0.1/erase",
        &json!({}),
        &[],
    );
    assert_eq!(erased.json()["workspaces"], 1);
    until("both are deleted", || remains(&fixture, &id) == [false; 2]);
}

/// Sweeps are a minute apart. The server that starts later shows when the other has had its own.
#[test]
fn recordings_expire_unless_deletion_is_on_hold() {
    let [held, free] = [true, false].map(|is_held| {
        let mut fixture =
            WorkspaceFixture::with(&[("profiles/sh.toml", SHELL)], &["workspaces.keep=1s"]);
        let id = fixture.shell("sh").id;
        delete(fixture.url(), &format!("{ALL}/{id}"));
        assert!(fixture.server.terminate().success());
        if is_held {
            let long_ago = json!({"time": 0, "periods": {}}).to_string();
            std::fs::write(fixture.server.data().join("retention.json"), long_ago).unwrap();
        }
        fixture.server.start_again();
        (fixture, id)
    });
    let await_deletion = |(fixture, id): &(WorkspaceFixture, String)| {
        let began = Instant::now();
        while remains(fixture, id) != [false; 2] {
            assert!(began.elapsed().as_secs() < 90, "it was not deleted");
            std::thread::sleep(Duration::from_millis(500));
        }
    };
    await_deletion(&free);
    assert_eq!(remains(&held.0, &held.1), [true; 2]);
    admin(&held.0.server.data(), "retention confirm");
    await_deletion(&held);
}
