//! Submitting answers without a language, as files or an archive, up to the size that the package
//! allows.

use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::common::http::{get, post};
use crate::common::packages::Package;
use crate::common::server::{GAVEL, Options, Server};

const SUBMISSIONS: &str = "/api/v1/submissions";

/// Writes the problem `sums`, for which two answers are submitted.
fn sums(dir: &Path) {
    let package = Package::new(dir, "sums", 64);
    package.testcase("secret/01", "20 22\n", "42\n");
    package.testcase("secret/02", "1 2\n", "3\n");
    let yaml =
        "problem_format_version: 2025-09\ntype: submit-answer\nname: Sums\nlimits: {output: 2}\n";
    std::fs::write(dir.join("sums/problem.yaml"), yaml).unwrap();
}

fn server(dir: &Path) -> Server {
    Server::start(Options {
        problems: vec![dir.to_owned()],
        ..Options::default()
    })
}

/// Submits and waits for the verdict.
pub(crate) fn judged(server: &Server, body: &Value) -> Value {
    judged_within(server, body, Duration::from_secs(60))
}

/// Like [`judged`], with another timeout.
pub(crate) fn judged_within(server: &Server, body: &Value, timeout: Duration) -> Value {
    let made = post(server.url(), SUBMISSIONS, body, &[]);
    assert_eq!(made.status, 202, "{made:?}");
    let path = format!("{SUBMISSIONS}/{}", made.json()["id"].as_str().unwrap());
    let deadline = Instant::now() + timeout;
    loop {
        let read = get(server.url(), &path).json();
        if !read["verdict"].is_null() {
            return read;
        }
        assert!(Instant::now() < deadline, "{read:#}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Files with their contents in base64.
fn files(files: &[(&str, &[u8])]) -> Value {
    let file = |(name, content): &(&str, &[u8])| json!({"name": name, "contentBase64": STANDARD.encode(content)});
    files.iter().map(file).collect()
}

#[test]
fn answers_need_no_language_and_may_come_in_an_archive() {
    let dir = tempfile::tempdir().unwrap();
    sums(dir.path());
    let server = server(dir.path());
    let both: [(&str, &[u8]); 2] = [("01.out", b"42"), ("02.out", b"3")];
    let done = judged(&server, &json!({"problem": "sums", "files": files(&both)}));
    assert_eq!(
        (&done["verdict"], &done["language"]),
        (&json!("AC"), &json!("answer"))
    );
    for language in ["answer", "text", "bash"] {
        let body = json!({"problem": "sums", "language": language, "files": files(&both)});
        assert_eq!(judged(&server, &body)["verdict"], "AC", "{language}");
    }
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (name, content) in both {
        let options = zip::write::SimpleFileOptions::default();
        archive
            .start_file(format!("my answers/{name}"), options)
            .unwrap();
        archive.write_all(content).unwrap();
    }
    let packed = archive.finish().unwrap().into_inner();
    let packed = files(&[("answers.zip", &packed)]);
    let done = judged(&server, &json!({"problem": "sums", "files": packed}));
    assert_eq!(done["verdict"], "AC", "{done:#}");
    let program = json!({"problem": "sums", "language": "bash", "files": packed});
    assert_eq!(judged(&server, &program)["verdict"], "AC");

    let file = dir.path().join("01.out");
    std::fs::write(&file, "42\n").unwrap();
    let submit = |extra: &[&str]| {
        let mut command = Command::new(GAVEL);
        command.args([
            "submit",
            "--url",
            server.url(),
            "--problem",
            "sums",
            "--watch",
        ]);
        command.args(extra).output().unwrap()
    };
    let one = submit(&[file.to_str().unwrap()]);
    assert_eq!(one.status.code(), Some(1), "one of two answers: {one:?}");
    std::fs::write(dir.path().join("02.out"), "3\n").unwrap();
    let two = submit(&[
        file.to_str().unwrap(),
        dir.path().join("02.out").to_str().unwrap(),
    ]);
    assert_eq!(two.status.code(), Some(0), "{two:?}");
}

#[test]
fn package_can_raise_the_source_size_limit() {
    let dir = tempfile::tempdir().unwrap();
    sums(dir.path());
    let yaml = "name: Long\nlimits: {code: 1024}\n";
    let package = Package::new(dir.path(), "long", 64);
    package.testcase("secret/01", "1 2\n", "3\n");
    std::fs::write(dir.path().join("long/problem.yaml"), yaml).unwrap();
    Package::new(dir.path(), "short", 64).testcase("secret/01", "1 2\n", "3\n");
    let server = server(dir.path());
    let program = |problem: &str, bytes: usize| {
        let source = format!("print(3)  # {}", "x".repeat(bytes));
        json!({"problem": problem, "language": "python3", "source": source})
    };
    assert_eq!(
        judged(&server, &program("long", 900 << 10))["verdict"],
        "AC"
    );
    let refused =
        |body: &Value, code| post(server.url(), SUBMISSIONS, body, &[]).refused(413, code);
    refused(&program("short", 900 << 10), "source_too_large");
    refused(&program("long", 1100 << 10), "source_too_large");
    refused(&program("long", 4 << 20), "body_too_large");
    let response = |bytes: usize| {
        let long = [b" ".repeat(bytes), b"42".to_vec()].concat();
        json!({"problem": "sums", "files": files(&[("01.out", &long), ("02.out", b"3")])})
    };
    assert_eq!(judged(&server, &response(1 << 20))["verdict"], "AC");
    refused(&response(2 << 20), "source_too_large");
}

/// A program without a language is still refused.
#[test]
fn a_program_without_a_language_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    sums(dir.path());
    Package::new(dir.path(), "sum", 64).testcase("secret/01", "1 2\n", "3\n");
    let server = server(dir.path());
    let body = |problem: &str| json!({"problem": problem, "source": "print(3)"});
    let check = |body: Value, status, code| {
        post(server.url(), SUBMISSIONS, &body, &[]).refused(status, code);
    };
    check(body("sum"), 400, "invalid_request");
    check(body("nowhere"), 422, "unknown_problem");
    let response = json!({"problem": "sum", "language": "answer", "source": "3"});
    check(response, 422, "unknown_language");
}
