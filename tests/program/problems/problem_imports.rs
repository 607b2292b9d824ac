//! Uploads of problems from other systems, and the jobs that build their tests.

use std::io::Write;
use std::path::Path;

use serde_json::{Value, json};

use crate::access::Site;
use crate::common::http::post_bytes;
use crate::common::imports::{archive, polygon, write};
use crate::common::owners::uploader;
use crate::common::packages::zipped;
use crate::common::people::{Caller, gavel};
use crate::common::server::{Options, Server};
use crate::common::tasks::panic_after_start;
use crate::common::waiting::until;

/// A build that outlasts its test.
const SLOW: [&str; 4] = ["20"; 4];

fn await_cleanup(server: &Server) {
    let jobs = server.data().join("packages/.imports");
    until("the jobs' files are removed", || {
        jobs.read_dir().unwrap().next().is_none()
    });
}

fn hydro(dir: &Path, config: &str) {
    write(dir, "problem.yaml", "title: Sum\npid: P1\n");
    write(dir, "testdata/config.yaml", config);
    write(dir, "testdata/a1.in", "1 2\n");
    write(dir, "testdata/a1.out", "3\n");
}

#[test]
fn a_job_survives_its_client_and_a_kill() {
    let mut server = Server::start(Options::default());
    let anyone = Caller::default();
    let body = archive(&["0", "3"]);
    let host = server.url().replace("http://", "");
    let head = format!(
        "POST /api/v1/problems?id=sum&timeLimitMs=1500 HTTP/1.1\r\nhost: {host}\r\n\
         content-type: application/zip\r\ncontent-length: {}\r\n\r\n",
        body.len()
    );
    let mut client = std::net::TcpStream::connect(host).unwrap();
    client
        .write_all(&[head.as_bytes(), &body].concat())
        .unwrap();
    let newest = || anyone.get(server.url(), "problem-imports").json()["imports"][0].clone();
    until("the job exists", || newest().is_object());
    drop(client);
    let job = format!("problem-imports/{}", newest()["id"].as_str().unwrap());
    anyone.await_import(server.url(), &job, "status", "running");
    server.kill();
    assert!(!server.data().join("packages/sum").exists());

    server.start_again();
    let view = anyone.await_import(server.url(), &job, "status", "succeeded");
    assert_eq!([&view["done"], &view["result"]["testcases"]], [2, 2]);
    assert_eq!(
        anyone.get(server.url(), "problems/sum").json()["timeLimitMs"],
        1500.0
    );
    let test = anyone.get(server.url(), "problems/sum/testcases/2").json();
    assert_eq!([&test["input"], &test["output"]], ["1 1\n", "2\n"]);
    await_cleanup(&server);
}

#[test]
fn a_retry_after_a_kill_does_not_undo_later_changes() {
    let mut server = Server::start(Options::default());
    let anyone = Caller::default();
    let dir = tempfile::tempdir().unwrap();
    hydro(&dir.path().join("1"), "time: 1s\n");
    polygon(&dir.path().join("2"), &SLOW);
    let body = zipped(dir.path(), "");
    let host = server.url().replace("http://", "");
    let head = format!(
        "POST /api/v1/problems?id=set HTTP/1.1\r\nhost: {host}\r\nidempotency-key: k\r\n\
         content-type: application/zip\r\ncontent-length: {}\r\n\r\n",
        body.len()
    );
    let mut client = std::net::TcpStream::connect(host).unwrap();
    client
        .write_all(&[head.as_bytes(), &body].concat())
        .unwrap();
    let newest = |url: &str| anyone.get(url, "problem-imports").json()["imports"][0].clone();
    until("one problem is stored and one is being built", || {
        newest(server.url())["status"] == "running"
            && anyone.get(server.url(), "problems/set-1").status == 200
    });
    server.kill();
    server.start_again();

    let url = server.url();
    let edit = json!({"name": "Later"});
    anyone.send(url, "PATCH /api/v1/problems/set-1", &edit);
    let job = format!("problem-imports/{}", newest(url)["id"].as_str().unwrap());
    assert_eq!(anyone.cancel_import(url, &job).status, 200);
    let retry = anyone
        .with("idempotency-key", "k")
        .post_zip(url, "problems?id=set", &body);
    assert_eq!(retry.status, 201, "{retry:?}");
    assert_eq!(retry.json()["collection"]["refused"][0]["id"], "set-2");
    assert_eq!(anyone.get(url, "problems/set-1").json()["name"], "Later");
    assert_eq!(newest(url)["status"], "cancelled");
}

#[test]
fn an_import_job_is_private_to_its_tenant_and_cancelled_by_later_changes() {
    panic_after_start("imports");
    let site = Site::open(&["access.problem_quota=1MiB"]).closed();
    let url = site.url();
    let [key, other] = ["a", "b"].map(|it| uploader(&site.server.data(), it));
    let first = key.start_import(url, "own", &SLOW);
    assert_eq!(key.start_import(url, "own", &SLOW), first);
    other.get(url, &first).refused(404, "not_found");
    other.cancel_import(url, &first).refused(404, "not_found");
    assert_eq!(
        other.get(url, "problem-imports").json()["imports"],
        json!([])
    );

    let second = key.start_import(url, "own", &SLOW[1..]);
    assert_eq!(key.get(url, &first).json()["status"], "cancelled");
    let body = json!({"id": "own", "testcases": [{"input": "1\n", "output": "1\n"}]});
    assert_eq!(key.send(url, "POST /api/v1/problems", &body).status, 201);
    key.await_import(url, &second, "status", "cancelled");
    let third = key.start_import(url, "own", &SLOW);
    assert_eq!(
        key.send(url, "DELETE /api/v1/problems/own", &Value::Null)
            .status,
        204
    );
    key.await_import(url, &third, "status", "cancelled");
    let fourth = key.start_import(url, "own", &SLOW);
    assert_eq!(
        key.cancel_import(url, &fourth).json()["status"],
        "cancelled"
    );

    let dir = tempfile::tempdir().unwrap();
    polygon(dir.path(), &["0"]);
    write(dir.path(), "files/gen.py", "print(' ' * 2000000, 1)\n");
    key.post_zip(url, "problems?id=own", &zipped(dir.path(), ""))
        .refused(422, "package_build");
    assert_eq!(key.get(url, "problems/own").status, 404);
    let made = key.post_zip(url, "problems?id=own", &archive(&["0"]));
    assert_eq!(made.status, 201, "{made:?}");
    let fields = ["id", "sourceFormat", "visibility"].map(|it| made.json()[it].take());
    assert_eq!(fields, ["own", "polygon", "private"]);
    await_cleanup(&site.server);
}

#[test]
fn hydro_and_polygon_packages_import_by_collection_contest_and_cli() {
    let dir = tempfile::tempdir().unwrap();
    let anyone = Caller::default();
    let set = dir.path().join("set");
    let contest = dir.path().join("contest");
    hydro(&set.join("1"), "time: 1s\n");
    hydro(&set.join("2"), "type: objective\n");
    hydro(&set.join("3"), "time: 2s\n");
    let server = Server::start(Options {
        problems: vec![set.clone()],
        ..Options::default()
    });
    let url = server.url();
    assert_eq!(
        anyone.get(url, "problems").json()["broken"][2]["code"],
        "package_foreign"
    );
    let all = anyone
        .post_zip(url, "problems?id=set", &zipped(&set, "export/"))
        .json();
    assert_eq!(all["collection"]["stored"][1]["id"], "set-3", "{all}");
    assert_eq!(all["collection"]["refused"][0]["id"], "set-2", "{all}");
    for kind in ["application/xml", "application/octet-stream"] {
        let refused = post_bytes(url, "/api/v1/problems", b"<fps><item/></fps>", kind, &[]);
        refused.refused(422, "package_unsupported");
        assert!(refused.text.contains("FPS"), "{refused:?}");
    }

    let yaml = "id: cup\nname: Cup\nstart_time: 2099-01-01T09:00:00Z\nduration: 5:00:00\n";
    write(&contest, "contest.yaml", yaml);
    polygon(&contest.join("problems/built"), &["0"]);
    hydro(&contest.join("problems/given"), "time: 1s\n");
    for state in ["created", "unchanged"] {
        let report = anyone
            .post_zip(url, "contest-imports", &zipped(&contest, ""))
            .json();
        assert_eq!(
            [0, 1].map(|it| &report["problems"][it]["state"]),
            [state; 2],
            "{report}"
        );
        until("the job has succeeded", || {
            anyone
                .get(url, "problem-imports")
                .text
                .contains("succeeded")
        });
    }

    let package = dir.path().join("add-7$linux");
    for (delay, expected) in [("0", "add: new version"), ("never", "ValueError")] {
        polygon(&package, &[delay]);
        let output = gavel(&format!("problem upload --url {url}"))
            .arg(&package)
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(text.contains(expected), "{text}");
        assert_eq!(output.status.success(), delay == "0", "{text}");
    }
}
