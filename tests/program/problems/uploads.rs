//! Problem packages over HTTP: uploaded, judged with, replaced, verified, deleted, and refused when
//! they break a rule.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use crate::common::http::{Response, delete, get, post, post_bytes};
use crate::common::packages::{self, Package, zipped};
use crate::common::server::{Options, Server};
use crate::submissions::answers;

const PROBLEMS: &str = "/api/v1/problems";
const ZIP: &str = "application/zip";

/// The package `sum` whose one secret testcase has this answer.
fn sum(dir: &Path, answer: &str) -> Vec<u8> {
    let package = Package::new(dir, "sum", 64);
    package.testcase("secret/01", "20 22\n", answer);
    zipped(&dir.join("sum"), "")
}

fn upload(server: &Server, query: &str, archive: &[u8]) -> Response {
    post_bytes(
        server.url(),
        &format!("{PROBLEMS}{query}"),
        archive,
        ZIP,
        &[],
    )
}

/// Submits the sum and waits for the verdict.
fn judged(server: &Server) -> Value {
    let body = json!({"problem": "sum", "language": "python3", "source": "print(sum(map(int, input().split())))"});
    answers::judged(server, &body)
}

#[test]
fn an_uploaded_problem_keeps_its_versions_across_a_restart_until_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let mut server = Server::start(Options::default());
    let right = sum(dir.path(), "42\n");
    let wrong = sum(dir.path(), "43\n");
    let made = upload(&server, "?id=sum", &right);
    assert_eq!(made.status, 201, "{made:?}");
    let first = made.json();
    assert_eq!(
        (&first["id"], &first["format"], &first["testcases"]),
        (&json!("sum"), &json!("legacy"), &json!(1))
    );
    assert!(first["warnings"].is_array());
    assert_eq!(made.header("location"), Some("/api/v1/problems/sum"));
    let listed = get(server.url(), PROBLEMS).json();
    assert_eq!(
        listed["problems"][0]["package"], first["hash"],
        "{listed:#}"
    );
    assert_eq!(listed["problems"][0]["uploaded"], true);
    let ac = judged(&server);
    assert_eq!(
        (&ac["verdict"], &ac["provenance"]["package"]),
        (&json!("AC"), &first["hash"]),
        "{ac:#}"
    );
    assert_eq!(upload(&server, "?id=sum", &right).status, 200);
    let second = upload(&server, "?id=sum", &wrong);
    assert_eq!(second.status, 201, "{second:?}");
    let second = second.json();
    assert_eq!(judged(&server)["verdict"], "WA");
    let versions = |server: &Server| {
        let read = get(server.url(), "/api/v1/problems/sum/versions").json();
        let all = read["versions"].as_array().unwrap().clone();
        all.iter()
            .map(|version| (version["hash"].clone(), version["active"] == true))
            .collect::<Vec<_>>()
    };
    let both = [
        (second["hash"].clone(), true),
        (first["hash"].clone(), false),
    ];
    assert_eq!(versions(&server), both);
    server.kill();
    server.start_again();
    assert_eq!(versions(&server), both);
    let path = format!(
        "/api/v1/problems/sum/versions/{}",
        second["hash"].as_str().unwrap()
    );
    assert_eq!(delete(server.url(), &path).status, 204);
    delete(server.url(), &path).refused(404, "version_not_found");
    assert_eq!(judged(&server)["verdict"], "AC");
    assert_eq!(delete(server.url(), "/api/v1/problems/sum").status, 204);
    get(server.url(), "/api/v1/problems/sum").refused(404, "problem_not_found");
    delete(server.url(), "/api/v1/problems/sum").refused(404, "problem_not_found");
}

#[test]
fn an_archive_names_its_problem_by_query_file_or_directory() {
    let dir = tempfile::tempdir().unwrap();
    let server = Server::start(Options::default());
    let archive = sum(dir.path(), "42\n");
    upload(&server, "", &archive).refused(422, "invalid_problem_id");
    upload(&server, "?id=..%2Fsum", &archive).refused(422, "invalid_problem_id");
    let inside = zipped(&dir.path().join("sum"), "inside/");
    assert_eq!(upload(&server, "", &inside).json()["id"], "inside");
    let named = [(
        "Content-Disposition",
        "attachment; filename=\"disposed.kpp\"",
    )];
    let answer = post_bytes(server.url(), PROBLEMS, &archive, ZIP, &named);
    assert_eq!(answer.json()["id"], "disposed", "{answer:?}");
    let mut form = b"--frontier\r\nContent-Disposition: form-data; name=\"note\"\r\n\r\nhello\r\n--frontier\r\nContent-Disposition: form-data; \
        name=\"file\"; filename=\"formed.zip\"\r\nContent-Type: application/zip\r\n\r\n"
        .to_vec();
    form.extend(&archive);
    form.extend(b"\r\n--frontier--\r\n");
    let answer = post_bytes(
        server.url(),
        PROBLEMS,
        &form,
        "multipart/form-data; boundary=frontier",
        &[],
    );
    assert_eq!(answer.json()["id"], "formed", "{answer:?}");

    // Archives of different problems often have the same directory name.
    let other = zipped(&dir.path().join("sum"), "inside/");
    let same = post_bytes(server.url(), PROBLEMS, &other, ZIP, &named).json();
    assert!(!same["warnings"].to_string().contains("replaces"), "{same}");
    sum(dir.path(), "43\n");
    let other = zipped(&dir.path().join("sum"), "inside/");
    let replacing = post_bytes(server.url(), PROBLEMS, &other, ZIP, &named).json();
    let warnings = replacing["warnings"].to_string();
    assert!(
        warnings.contains("with ?id=disposed to create a separate problem"),
        "{warnings}"
    );
}

#[test]
fn invalid_upload_is_refused_with_file_and_rule() {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(&dir.path().join("configured"));
    let server = Server::start(
        Options {
            problems: vec![dir.path().join("configured")],
            ..Options::default()
        }
        .with("http.max_package=20KiB"),
    );
    let refused = |archive: &[u8], status, code, named: &str| {
        let answer = upload(&server, "?id=sum", archive);
        answer.refused(status, code);
        assert!(
            answer.text.contains(named),
            "{named:?} is not in {}",
            answer.text
        );
    };
    refused(b"no archive at all", 422, "package_archive_invalid", "zip");
    refused(&[0; 50_000], 413, "package_too_large", "http.max_package");
    let escaping = zipped(&dir.path().join("configured/sum"), "../");
    refused(&escaping, 422, "package_archive_entry", "../");
    sum(dir.path(), "42\n");
    fs::remove_file(dir.path().join("sum/data/secret/01.ans")).unwrap();
    refused(
        &zipped(&dir.path().join("sum"), ""),
        422,
        "package_missing_answer",
        "01.in",
    );
    let json = post(server.url(), PROBLEMS, &json!({}), &[]);
    json.refused(400, "invalid_request");
    post_bytes(server.url(), PROBLEMS, b"", "text/plain", &[])
        .refused(415, "unsupported_media_type");
    let foreign = [("Origin", "https://evil.example")];
    post_bytes(server.url(), PROBLEMS, b"", ZIP, &foreign).refused(403, "forbidden_origin");
    // The configured problem still exists and cannot be deleted.
    delete(server.url(), "/api/v1/problems/sum").refused(409, "problem_not_uploaded");
    let versions = get(server.url(), "/api/v1/problems/sum/versions").json();
    assert_eq!(versions["versions"][0]["source"], "directory");
    assert_eq!(judged(&server)["verdict"], "AC");
}

/// Sends the start of a request that never ends, and returns the status line of its response.
fn early_status(server: &Server, path: &str, headers: &str, start: &str) -> String {
    let address = server.url().trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).unwrap();
    let timeout = Duration::from_secs(20);
    stream.set_read_timeout(Some(timeout)).unwrap();
    let request = format!("POST {path} HTTP/1.1\r\nHost: {address}\r\n{headers}\r\n\r\n{start}");
    stream.write_all(request.as_bytes()).unwrap();
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line).unwrap();
    line
}

#[test]
fn oversized_archive_is_refused_before_it_has_arrived() {
    const FORM: &str = "multipart/form-data; boundary=b";
    let server = Server::start(Options::default().with("http.max_package=20KiB"));
    for path in [PROBLEMS, "/api/v1/contest-imports"] {
        for kind in [ZIP, "application/octet-stream", FORM] {
            let headers = format!("Content-Type: {kind}\r\nContent-Length: 2000000");
            let status = early_status(&server, path, &headers, "");
            assert!(status.contains("413"), "{path} {kind}: {status}");
        }
    }
    // Without a length, the fields before the file count too.
    let field = "--b\r\nContent-Disposition: form-data; name=\"note\"\r\n\r\n";
    let chunk = format!("{field}{}", "x".repeat((1 << 20) + (20 << 10)));
    let headers = format!("Content-Type: {FORM}\r\nTransfer-Encoding: chunked");
    let start = format!("{:x}\r\n{chunk}\r\n", chunk.len());
    let status = early_status(&server, PROBLEMS, &headers, &start);
    assert!(status.contains("413"), "{status}");
}

#[test]
fn problem_with_pending_submissions_is_not_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let server = Server::start(Options::default().with("pools.judging=false"));
    assert_eq!(
        upload(&server, "?id=sum", &sum(dir.path(), "42\n")).status,
        201
    );
    let body = json!({"problem": "sum", "language": "python3", "source": "print(3)"});
    assert_eq!(
        post(server.url(), "/api/v1/submissions", &body, &[]).status,
        202
    );
    delete(server.url(), "/api/v1/problems/sum").refused(409, "problem_in_use");
    assert_eq!(
        delete(server.url(), "/api/v1/problems/sum?force=true").status,
        204
    );
}

#[test]
fn a_problem_is_verified_on_the_server() {
    let dir = tempfile::tempdir().unwrap();
    let package = Package::new(dir.path(), "sum", 64);
    package.testcase("secret/01", "20 22\n", "42\n");
    fs::create_dir(dir.path().join("sum/submissions/wrong_answer")).unwrap();
    fs::write(
        dir.path().join("sum/submissions/wrong_answer/one.py"),
        "print(1)\n",
    )
    .unwrap();
    let server = Server::start(Options {
        problems: vec![dir.path().to_owned()],
        ..Options::default()
    });
    let answer = post_bytes(
        server.url(),
        "/api/v1/problems/sum/verify",
        b"",
        "text/plain",
        &[],
    );
    assert_eq!(answer.status, 200, "{answer:?}");
    let lines: Vec<Value> = answer
        .text
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(lines.len(), 3, "{lines:#?}");
    assert!(
        lines[..2].iter().all(|line| line["ok"] == true),
        "{lines:#?}"
    );
    assert_eq!(
        (&lines[2]["summary"], &lines[2]["asPromised"]),
        (&json!(true), &json!(2))
    );
    post_bytes(
        server.url(),
        "/api/v1/problems/none/verify",
        b"",
        "text/plain",
        &[],
    )
    .refused(404, "problem_not_found");
}

#[test]
fn a_package_that_can_never_be_judged_is_refused() {
    let server = Server::start(Options::default());
    let right = ("submissions/accepted/a.sh", "echo 3");
    let wrong = ("submissions/accepted/a.sh", "echo 4");
    let custom = (
        "problem.yaml",
        "validation: custom\nlimits: {time_limit: 1}\n",
    );
    let checks_only = "validation: custom interactive\nlimits: {time_limit: 1}\n";
    let checker = "#include \"testlib.h\"\nint main() { registerTestlibCmd(); }\n";
    let cases: [(&[_], &str, &str); 5] = [
        (&[], "package_no_time_limit", "limits.time_limit"),
        (&[wrong], "package_no_time_limit", "accepted/a.sh"),
        (
            &[custom, ("output_validators/v.c", "int main(")],
            "package_program",
            "v.c:1",
        ),
        (
            &[
                ("problem.yaml", checks_only),
                ("output_validators/v.cpp", checker),
            ],
            "package_rule",
            "needs an interactor",
        ),
        (&[right], "", ""),
    ];
    for (files, code, reason) in cases {
        let dir = tempfile::tempdir().unwrap();
        let default = [
            ("problem.yaml", "name: T\n"),
            ("data/secret/1.in", ""),
            ("data/secret/1.ans", "3"),
        ];
        for (name, content) in default.iter().chain(files) {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        let answer = upload(&server, "?id=t", &zipped(dir.path(), ""));
        if code.is_empty() {
            assert_eq!(answer.status, 201, "{answer:?}");
            continue;
        }
        answer.refused(422, code);
        assert!(
            answer.json()["message"].to_string().contains(reason),
            "{answer:?}"
        );
        assert_eq!(get(server.url(), &format!("{PROBLEMS}/t")).status, 404);
    }
}
