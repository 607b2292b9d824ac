//! Directories, uploads and commands get one answer from the gate, and it reads little.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use crate::common::http::{Response, ask, get, post, post_bytes};
use crate::common::packages::{Package, zipped};
use crate::common::people::gavel;
use crate::common::server::{Options, Server};

/// Prints the length of the first line, and nothing if that has no break.
const LENGTH: &str = "read -r line && echo ${#line}";

fn serve(problems: &Path) -> Server {
    let options = Options {
        problems: vec![problems.to_owned()],
        ..Options::default()
    };
    Server::start(options.with("languages.only=bash"))
}

fn upload(server: &Server, query: &str, root: &Path) -> Response {
    let path = format!("/api/v1/problems?{query}");
    post_bytes(
        server.url(),
        &path,
        &zipped(root, ""),
        "application/zip",
        &[],
    )
}

fn verdict(server: &Server, problem: &str) -> Value {
    let body = json!({"problem": problem, "language": "bash", "source": LENGTH});
    post(server.url(), "/api/v1/submissions?wait=60", &body, &[]).json()["verdict"].take()
}

#[test]
fn a_directory_from_windows_is_judged_from_a_copy_that_follows_its_changes() {
    let dir = tempfile::tempdir().unwrap();
    let package = Package::new(dir.path(), "length", 64);
    package.testcase("secret/1", "abc\r\n", "\u{feff}3\r\n");
    package.testcase("secret/2", "ab", "2");
    let root = dir.path().join("length");
    let mut server = serve(dir.path());
    assert_eq!(verdict(&server, "length"), "AC");
    assert_eq!(fs::read(root.join("data/secret/1.in")).unwrap(), b"abc\r\n");

    let uploaded = upload(&server, "id=same", &root).json();
    assert_eq!(uploaded["report"]["normalisedCount"], 4, "{uploaded}");
    let served = get(server.url(), "/api/v1/problems/length").json();
    assert_eq!(uploaded["hash"], served["package"]);

    package.testcase("secret/2", "ab", "5");
    assert!(server.terminate().success());
    server.start_again();
    assert_eq!(verdict(&server, "length"), "WA");
    let copies = fs::read_dir(server.data().join("converted-packages")).unwrap();
    assert_eq!(copies.count(), 1);
}

#[test]
fn a_skipped_test_is_refused_everywhere_until_the_package_waives_it() {
    let dir = tempfile::tempdir().unwrap();
    let package = Package::new(dir.path(), "length", 64);
    package.testcase("secret/1", "abc\n", "3\n");
    package.testcase("secret/1 (2)", "ab\n", "2\n");
    let root = dir.path().join("length");
    for is_waived in [false, true] {
        if is_waived {
            fs::write(root.join("gavel.yaml"), "waive: [data/secret]\n").unwrap();
        }
        let server = serve(dir.path());
        let listed = get(server.url(), "/api/v1/problems").json();
        let linted = gavel("lint").arg(&root).output().unwrap();
        let uploaded = upload(&server, "id=copy", &root);
        let refusals = [
            listed["broken"].to_string(),
            String::from_utf8(linted.stdout).unwrap(),
            uploaded.text,
        ];
        for text in refusals {
            assert_eq!(
                text.contains("verdicts could be wrong"),
                !is_waived,
                "{text}"
            );
        }
        assert_eq!(linted.status.success(), is_waived);
        assert_eq!(uploaded.status == 201, is_waived);
        assert_eq!(
            listed["problems"].as_array().unwrap().len(),
            usize::from(is_waived)
        );
    }
}

#[test]
fn an_upload_reads_its_tests_at_most_three_times_and_an_edit_not_at_all() {
    const BYTES: u64 = 16 << 20;
    let dir = tempfile::tempdir().unwrap();
    let package = Package::new(dir.path(), "large", 64);
    package.testcase("secret/1", "abc\n", "3\n");
    package.testcase("secret/2", &"7\n".repeat(BYTES as usize / 2), "1\n");
    let root = dir.path().join("large");
    let server = Server::start(Options::default().with("languages.only=bash"));
    let times_read = |request: &dyn Fn() -> Response| {
        let read = || {
            let counters = fs::read_to_string(format!("/proc/{}/io", server.pid())).unwrap();
            let bytes = counters.lines().find_map(|it| it.strip_prefix("rchar: "));
            bytes.unwrap().parse::<u64>().unwrap()
        };
        let before = read();
        let response = request();
        assert!(response.status < 300, "{response:?}");
        ((read() - before) as f64 / BYTES as f64).round() as u64
    };
    // This waits for the toolchain's first use, which reads files too.
    times_read(&|| upload(&server, "id=first", &root));
    assert_eq!(verdict(&server, "first"), "AC");

    for query in ["id=large", "id=large&timeLimitMs=3000"] {
        assert!(
            times_read(&|| upload(&server, query, &root)) <= 3,
            "{query}"
        );
    }
    for (line, body) in [
        ("PATCH /api/v1/problems/large", json!({"name": "Renamed"})),
        (
            "POST /api/v1/problems/large/testcases",
            json!({"input": "a", "output": "1"}),
        ),
    ] {
        assert_eq!(
            times_read(&|| ask(server.url(), line, &[], &body)),
            0,
            "{line}"
        );
    }
}
