//! A restart reads only the problem packages that have changed.

use std::fs;

use serde_json::json;

use crate::common::http::{get, post_bytes};
use crate::common::packages::{Package, zipped};
use crate::common::people::try_admin;
use crate::common::server::{Options, Server};
use crate::submissions::answers;

/// Much more than everything else that a start reads.
const INPUT_BYTES: usize = 64 << 20;

/// The number of bytes that the server has read (proc_pid_io(5)).
fn bytes_read(server: &Server) -> usize {
    let counters = fs::read_to_string(format!("/proc/{}/io", server.pid())).unwrap();
    let first = counters.lines().next().unwrap();
    first.strip_prefix("rchar: ").unwrap().parse().unwrap()
}

fn verdict(server: &Server, problem: &str) -> String {
    let body = json!({"problem": problem, "language": "python3", "source": "print(1)"});
    let done = answers::judged(server, &body);
    done["verdict"].as_str().unwrap().to_owned()
}

fn restart(server: &mut Server) {
    assert!(server.terminate().success());
    server.start_again();
}

#[test]
fn unchanged_test_data_is_not_read_and_changed_data_is_noticed() {
    let dir = tempfile::tempdir().unwrap();
    Package::new(dir.path(), "own", 64).testcase("secret/1", &" ".repeat(INPUT_BYTES), "1\n");
    let mut server = Server::start(Options {
        problems: vec![dir.path().to_owned()],
        ..Options::default()
    });
    assert!(bytes_read(&server) > INPUT_BYTES);
    // The verdict waits for the trial of the conversion, which links the files of the copy.
    assert_eq!(verdict(&server, "own"), "AC");
    let archive = zipped(&dir.path().join("own"), "");
    let path = "/api/v1/problems?id=sent";
    let sent = post_bytes(server.url(), path, &archive, "application/zip", &[]);
    assert_eq!(sent.status, 201, "{sent:?}");

    restart(&mut server);
    let read = bytes_read(&server);
    assert!(read < INPUT_BYTES, "{read}");
    assert_eq!(["own", "sent"].map(|id| verdict(&server, id)), ["AC", "AC"]);
    let before = bytes_read(&server);
    assert!(try_admin(&server.data(), "check").status.success());
    assert!(bytes_read(&server) - before > INPUT_BYTES);

    let hash =
        |server: &Server| get(server.url(), "/api/v1/problems/own").json()["package"].clone();
    let old = hash(&server);
    let version = format!("packages/sent/{}/sent", old.as_str().unwrap());
    for root in [dir.path().join("own"), server.data().join(version)] {
        fs::write(root.join("data/secret/1.ans"), "2\n").unwrap();
    }
    restart(&mut server);
    assert_ne!(hash(&server), old);
    let listed = get(server.url(), "/api/v1/problems").json();
    assert_eq!(listed["broken"][0]["code"], "package_version_changed");
}
