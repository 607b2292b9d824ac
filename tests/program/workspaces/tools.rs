//! Development tools in a workspace, and what a workspace learns about its machine.

use serde_json::json;

use super::builders::{TOP, own_cpu, race};
use super::{WorkspaceFixture, shell};
use crate::common::http::{delete, get, post};
use crate::common::waiting::until;
use crate::common::workspaces::{ALL, when};

#[test]
fn common_tools_work_and_asciinema_reads_the_recording() {
    let script = std::fs::read_to_string(format!("{TOP}/testdata/builders/tools.sh")).unwrap();
    let profile = "command = ['bash', 'tools.sh']\nmemory = '1GiB'";
    let fixture = WorkspaceFixture::with(
        &[("repo/tools.sh", &script), ("profiles/tools.toml", profile)],
        &[&own_cpu()],
    );
    let result = race(&fixture, json!({"contenders": ["tools"]}))["toolsResult"].take();
    assert!(
        result["exitCode"] == 0 && result["logs"] == json!(["java", "node"]),
        "{result}"
    );
    let recording = |version| {
        get(
            fixture.url(),
            &format!(
                "{}?version={version}",
                result["recording"].as_str().unwrap()
            ),
        )
    };
    recording(1).refused(400, "invalid_request");
    std::fs::write(fixture.dir.path().join("a.cast"), recording(2).text).unwrap();
    let played = shell(
        fixture.dir.path(),
        "HOME=. LC_ALL=C.UTF-8 asciinema play --speed 1000 a.cast",
    );
    assert!(played.contains("Apache Maven"), "{played}");
}

#[test]
fn installed_tools_keep_their_absolute_paths_and_are_read_only() {
    let fixture = WorkspaceFixture::with(&[], &[&own_cpu()]);
    let tools = shell(
        fixture.dir.path(),
        r"cd tools; chmod 777 .; ln -s /bin/sh shell; ln -s $PWD/script linked
        printf '#!%s/shell\necho works' $PWD >script; chmod +x script; pwd",
    );
    let mut seat = fixture.shell("shell");
    assert_eq!(seat.runs("linked; /opt/tools/0/linked"), "works\nworks");
    assert!(seat.runs(&format!("touch {tools}/a")).contains("Read-only"));
    assert_eq!(seat.runs(&format!("ls {tools}/..")), "tools");
}

#[test]
fn proc_and_netlink_show_nothing_of_the_machine() {
    let fixture = WorkspaceFixture::with(&[], &[&own_cpu()]);
    let mut seat = fixture.shell("shell");
    assert_eq!(
        seat.runs("find /proc/[!0-9]* ! -type l -exec stat -fc %T {} + | sort -u"),
        "tmpfs"
    );
    assert_eq!(seat.runs("find /proc/[!0-9]* ! -type l -writable"), "");
    for protocol in [4, 6, 12, 15] {
        let shown = seat.runs(&format!(
            "python3 -c 'import socket; socket.socket(16, 3, {protocol})'"
        ));
        assert!(shown.contains("PermissionError"), "{shown}");
    }
    // The memory in use is the workspace's own, and follows its files.
    let used = "$(free -m | awk '/Mem/ {print int($3 / 100)}')";
    let script =
        format!("echo {used}; head -c 100M /dev/zero >a; until [ {used} = 1 ]; do sleep 0.1; done");
    assert_eq!(seat.runs(&script), "0");
}

#[test]
fn a_throttled_workspace_says_so() {
    let fixture = WorkspaceFixture::with(&[], &["admission.user_bucket.burst=1000"]);
    let id = fixture.shell("shell").id;
    let run = json!({"language": "bash", "source": "sleep 1"});
    for _ in actors::pool::resources::allowed_cpus() {
        assert_eq!(post(fixture.url(), "/api/v1/runs", &run, &[]).status, 202);
    }
    until("it says that it is throttled", || {
        let view = when(fixture.url(), &id, "ready");
        view["throttled"] == true && view["notices"].to_string().contains("workspaces.cpus")
    });
    until("the throttling ends", || {
        when(fixture.url(), &id, "ready")["notices"] == json!([])
    });
    let ended = delete(fixture.url(), &format!("{ALL}/{id}")).json();
    assert!(
        ended["throttledSeconds"].as_f64() > Some(0.0)
            && ended["notices"].to_string().contains("was throttled"),
        "{ended}"
    );
}
