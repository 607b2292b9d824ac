//! Request bodies take bounded memory, alone and together.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use base64::Engine;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};

use crate::common::http::{Response, get, post, post_bytes};
use crate::common::packages;
use crate::common::server::{Options, Server};

const MIB: usize = 1 << 20;
const JSON: &str = "application/json";
const RUNS: &str = "/api/v1/runs";
const JUDGE0: &str = "/judge0/submissions";

/// The routes that take large bodies, with the status and a field of their refusal.
const ROUTES: [(&str, u16, &str); 9] = [
    ("/api/v1/submissions", 413, "code"),
    ("/api/v1/submissions/batch", 413, "code"),
    (RUNS, 413, "code"),
    ("/api/v1/runs/batch", 413, "code"),
    (JUDGE0, 413, "error"),
    ("/judge0/submissions/batch", 413, "error"),
    ("/piston/execute", 400, "stack"),
    ("/sandboxfusion/run_code", 413, "detail"),
    ("/dify/v1/sandbox/run", 200, "message"),
];

/// A server that accepts work and does not judge it, so that only requests change its memory.
struct Measured {
    server: Server,
    _problems: tempfile::TempDir,
}

impl Measured {
    fn with(set: &[&str]) -> Self {
        let problems = tempfile::tempdir().unwrap();
        packages::sum(problems.path());
        let options = Options {
            problems: vec![problems.path().to_owned()],
            ..Options::default()
        };
        let default = [
            "pools.judging=false",
            "http.workers=1",
            "http.max_body=16MiB",
            "piston.max_body=16MiB",
        ];
        Self {
            server: Server::start(
                default
                    .iter()
                    .chain(set)
                    .fold(options, |all, it| all.with(it)),
            ),
            _problems: problems,
        }
    }

    /// Leaves out the pages of the executable, which are loaded as its code first runs.
    fn peak_bytes(&self) -> usize {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.server.pid()));
        let status = status.unwrap();
        let bytes = |name: &str| {
            let line = status.lines().find_map(|it| it.strip_prefix(name));
            let kib = line.unwrap().trim().trim_end_matches(" kB");
            kib.parse::<usize>().unwrap() << 10
        };
        bytes("VmHWM:").saturating_sub(bytes("RssFile:"))
    }

    /// Fails if `requests` raise the peak of resident memory by more than `mib`.
    #[track_caller]
    fn within(&self, mib: usize, requests: impl FnOnce()) {
        let before = self.peak_bytes();
        requests();
        let grown = self.peak_bytes().saturating_sub(before) / MIB;
        assert!(grown <= mib, "the peak grew by {grown} MiB");
    }

    fn post(&self, path: &str, kind: &str, body: impl AsRef<[u8]>) -> Response {
        post_bytes(self.server.url(), path, body.as_ref(), kind, &[])
    }

    fn post_gzip(&self, path: &str, body: &[u8]) -> Response {
        let headers = [("content-encoding", "gzip")];
        post_bytes(self.server.url(), path, body, JSON, &headers)
    }

    fn connect(&self, head: &str) -> TcpStream {
        let address = self.server.url().trim_start_matches("http://");
        let mut stream = TcpStream::connect(address).unwrap();
        stream
            .set_read_timeout(Some(Duration::from_secs(20)))
            .unwrap();
        write!(stream, "{head}\r\nhost: {address}\r\n\r\n").unwrap();
        stream
    }

    /// Announces a body of `length` bytes and sends `sent` of them.
    fn stall(&self, length: usize, sent: usize) -> TcpStream {
        let head = format!("POST {RUNS} HTTP/1.1\r\ncontent-type: {JSON}");
        let mut stream = self.connect(&format!("{head}\r\ncontent-length: {length}"));
        stream.write_all(&vec![b' '; sent]).unwrap();
        stream
    }

    /// Waits until the series of a metric add up to `expected`.
    #[track_caller]
    fn await_metric(&self, name: &str, expected: usize) {
        let deadline = Instant::now() + Duration::from_secs(20);
        loop {
            let metrics = get(self.server.url(), "/metrics").text;
            let series = metrics.lines().filter(|it| it.starts_with(name));
            let values = series.map(|it| it.rsplit(' ').next()?.parse::<usize>().ok());
            if values.reduce(|a, b| Some(a? + b?)) == Some(Some(expected)) {
                return;
            }
            assert!(
                Instant::now() < deadline,
                "{name} is not {expected}: {metrics}"
            );
        }
    }
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// A list of about `bytes` bytes.
fn list(element: &str, bytes: usize) -> String {
    let others = format!("{element},").repeat(bytes / (element.len() + 1));
    format!("[{others}{element}]")
}

fn run_with(stdin_bytes: usize) -> String {
    let stdin = "x".repeat(stdin_bytes);
    format!(r#"{{"language":"bash","source":"true","stdin":"{stdin}"}}"#)
}

#[test]
fn many_small_values_are_refused_on_every_route() {
    let server = Measured::with(&[]);
    let keys = String::from_iter((0..MIB / 5).map(|key| format!(r#""{key}":0,"#)));
    let nested = "[".repeat(100) + &"]".repeat(100);
    let lists = [r#"{"":0}"#, "0", "[]", r#""""#, &nested].map(|it| list(it, 2 * MIB));
    server.within(40, || {
        for shape in lists.iter().chain([&format!(r#"{{{keys}"":0}}"#)]) {
            let body = gzip(format!(r#"{{"items":[{{"files":{shape}}}]}}"#).as_bytes());
            for (path, status, field) in ROUTES {
                let response = server.post_gzip(path, &body);
                assert_eq!(response.status, status, "{path}: {response:?}");
                assert!(response.json()[field].is_string(), "{path}: {response:?}");
                assert!(
                    response.text.contains("too many JSON values"),
                    "{response:?}"
                );
            }
        }
    });
}

#[test]
fn compressed_bodies_are_inflated_only_up_to_the_limit() {
    let server = Measured::with(&["runs.max_body=2MiB", "http.max_body=2MiB"]);
    // Small enough for the limit of the routes that take 4 KiB, and far too large for them.
    let small = gzip(&vec![b' '; 3 * MIB]);
    let large = gzip(&vec![b' '; 100 * MIB]);
    server.within(30, || {
        for (path, status, _) in ROUTES {
            let response = server.post_gzip(path, &large);
            assert_eq!(response.status, status, "{path}: {response:?}");
            assert!(response.text.contains("larger than"), "{response:?}");
        }
        for path in ["/api/v1/session", "/api/v1/webhooks", "/api/jobs"] {
            for body in [&small, &large] {
                server.post_gzip(path, body).refused(413, "body_too_large");
            }
        }
    });
    assert_eq!(
        server
            .post_gzip(RUNS, &gzip(run_with(MIB).as_bytes()))
            .status,
        202
    );
}

#[test]
fn forms_have_a_limited_number_of_fields() {
    let server = Measured::with(&[]);
    let part = |at| format!("--b\r\ncontent-disposition: form-data; name={at}\r\n\r\n\r\n");
    let parts = String::from_iter((0..50_000).map(part)) + "--b--\r\n";
    let fields = String::from_iter((0..600_000).map(|at| format!("{at}&")));
    server.within(30, || {
        for (kind, body) in [
            ("multipart/form-data; boundary=b", parts),
            ("application/x-www-form-urlencoded", fields),
        ] {
            let response = server.post(JUDGE0, kind, body);
            assert_eq!(
                response.json(),
                json!({"error": "the form has more than 1000 fields"})
            );
        }
    });
}

#[test]
fn long_strings_are_not_multiplied_by_splitting_or_quoting() {
    let server = Measured::with(&[]);
    let long = |text: &str| text.repeat(3 * MIB);
    let file = json!({"name": long("/"), "content": ""});
    let code = json!({"code": "", "language": "bash", "run_timeout": long("\u{7f}")});
    server.within(35, || {
        for (path, body, status) in [
            (RUNS, json!({"language": "bash", "files": [file]}), 422),
            (JUDGE0, json!({"fields": long(",")}), 400),
            ("/sandboxfusion/run_code", code, 422),
        ] {
            let response = server.post(path, JSON, body.to_string());
            assert_eq!(response.status, status, "{path}: {:.200}", response.text);
            assert!(response.text.len() < 4096, "{path}: {:.200}", response.text);
        }
    });
}

/// An archive whose directory has 60 entries with 16,000 empty extra fields each.
fn archive_with_large_directory() -> Vec<u8> {
    let mut directory = Vec::new();
    for name in 0..60 {
        let mut header = [0; 46];
        header[..4].copy_from_slice(b"PK\x01\x02");
        header[28] = 1;
        header[30..32].copy_from_slice(&64_000_u16.to_le_bytes());
        directory.extend([&header[..], &[b'A' + name], &b"zz\0\0".repeat(16_000)].concat());
    }
    let size = u32::try_from(directory.len()).unwrap().to_le_bytes();
    [
        &directory[..],
        b"PK\x05\x06\0\0\0\0\x3c\0\x3c\0",
        &size,
        &[0; 6],
    ]
    .concat()
}

#[test]
fn the_directory_of_an_archive_is_limited_while_it_is_read() {
    let server = Measured::with(&[]);
    let archive = base64::prelude::BASE64_STANDARD.encode(archive_with_large_directory());
    let body = format!(r#"{{"language":"bash","zipBase64":"{archive}"}}"#);
    server.within(45, || {
        server
            .post(RUNS, JSON, body)
            .refused(413, "source_too_large")
    });
}

#[test]
fn a_large_websocket_frame_is_refused_at_its_header() {
    let server = Measured::with(&[]);
    let mut stream = server.connect(
        "GET /ws HTTP/1.1\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
         sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==",
    );
    let header = [&[0x81, 0xff][..], &(1_u64 << 40).to_be_bytes(), &[0; 4]].concat();
    stream.write_all(&header).unwrap();
    let mut received = Vec::new();
    // The close code 1009 and its reason.
    while !received.ends_with(b"\x03\xf1the message is too large") {
        let mut byte = [0];
        stream.read_exact(&mut byte).unwrap();
        received.extend(byte);
    }
    assert!(received.starts_with(b"HTTP/1.1 101"));
}

#[test]
fn concurrent_bodies_share_a_budget() {
    let server = Measured::with(&["http.body_budget=4MiB", "http.request_timeout=60s"]);
    let _silent = [(); 8].map(|()| server.stall(16 * MIB, 0));
    assert_eq!(server.post(RUNS, JSON, run_with(MIB)).status, 202);

    let stalled = server.stall(16 * MIB, 3 * MIB);
    server.await_metric("gavel_http_body_bytes", 3 * MIB);
    let large = gzip(run_with(MIB).as_bytes());
    for response in [
        server.post(RUNS, JSON, run_with(MIB)),
        server.post_gzip(RUNS, &large),
    ] {
        response.refused(503, "too_many_bodies");
        assert_eq!(response.header("retry-after"), Some("1"));
    }
    for (path, status, field) in [
        (JUDGE0, 503, "error"),
        ("/piston/execute", 503, "message"),
        ("/sandboxfusion/run_code", 504, "detail"),
        ("/dify/v1/sandbox/run", 503, "message"),
    ] {
        let response = server.post_gzip(path, &large);
        assert_eq!(
            (response.status, response.header("retry-after")),
            (status, Some("1"))
        );
        assert!(response.json()[field].is_string(), "{response:?}");
    }
    assert_eq!(server.post(RUNS, JSON, run_with(256 << 10)).status, 202);

    drop(stalled);
    server.await_metric("gavel_http_body_bytes", 0);
    assert_eq!(server.post_gzip(RUNS, &large).status, 202);
}

#[test]
fn a_request_that_waits_for_its_verdict_holds_no_budget() {
    let server = Measured::with(&[]);
    let text = "x".repeat(100_000);
    let file = json!({"content": text});
    let requests = [
        (
            "/api/v1/runs?wait=60",
            json!({"language": "bash", "source": text, "priority": "low"}),
        ),
        (
            "/judge0/submissions?wait=true",
            json!({"language_id": 46, "source_code": text}),
        ),
        (
            "/piston/execute",
            json!({"language": "bash", "version": "*", "files": [file]}),
        ),
        (
            "/sandboxfusion/run_code",
            json!({"language": "bash", "code": text, "run_timeout": 60}),
        ),
        (
            "/dify/v1/sandbox/run",
            json!({"language": "python3", "code": text}),
        ),
    ];
    let _waiting = requests.map(|(path, body)| {
        let body = body.to_string();
        let head = format!("POST {path} HTTP/1.1\r\ncontent-type: {JSON}");
        let mut stream = server.connect(&format!("{head}\r\ncontent-length: {}", body.len()));
        stream.write_all(body.as_bytes()).unwrap();
        stream
    });
    server.await_metric("gavel_admitted_total", 5);
    server.await_metric("gavel_http_body_bytes", 0);
}

#[test]
fn the_largest_batches_are_accepted() {
    let server = Measured::with(&[
        "admission.shedding.high_water=5000",
        "judge0.settings=MAX_QUEUE_SIZE=5000",
    ]);
    let files = |count| (0..count).map(|at| json!({"name": format!("{at}.py"), "content": ""}));
    let item =
        json!({"problem": "sum", "language": "python3", "files": Value::from_iter(files(64))});
    let items = json!({"items": vec![item; 1000]});
    let response = post(
        server.server.url(),
        "/api/v1/submissions/batch",
        &items,
        &[],
    )
    .json();
    let taken = response["items"].as_array().unwrap().iter();
    assert_eq!(
        taken.filter(|it| it["id"].is_string()).count(),
        1000,
        "{:.300}",
        response.to_string()
    );

    let run = json!({"language": "python3", "files": Value::from_iter(files(1000)), "args": vec![""; 7281]});
    assert_eq!(server.post(RUNS, JSON, run.to_string()).status, 202);

    let testcases = vec![json!({"stdin": "", "expected_output": ""}); 100];
    let one = json!({"language_id": 46, "source_code": "true", "test_cases": testcases});
    let batch = json!({"submissions": vec![one; 20]}).to_string();
    let response = server.post("/judge0/submissions/batch", JSON, batch);
    assert_eq!(response.text.matches("token").count(), 20, "{response:?}");
}
