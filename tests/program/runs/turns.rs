//! Programs that hang, and clients that disconnect.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{Open, bash, has, merged, rows};

const SYNCHRONOUS: &str = r#"
"/api/v1/runs?wait=60"           {"language": "bash", "source": "sleep 50", "timeLimitMs": 30000}
"/judge0/submissions?wait=true"  {"language_id": 46, "source_code": "sleep 50", "wall_time_limit": 20}
"/piston/execute"                {"language": "bash", "version": "*", "files": [{"content": "sleep 50"}]}
"/sandboxfusion/run_code"        {"language": "bash", "code": "sleep 50", "run_timeout": 60}
"/dify/v1/sandbox/run"           {"language": "python3", "code": "import time; time.sleep(50)"}
"#;

#[test]
fn a_correct_program_overtakes_the_tests_of_one_that_hangs() {
    let open = Open::only("bash", &["pools.container.max_concurrent=1"]);
    let hangs = |test: u32| {
        merged(
            bash("sleep 50"),
            &json!({"stdin": test.to_string(), "wallTimeLimitMs": 1000}),
        )
    };
    let hanging = open.batch("runs", (0..30).map(hangs));
    for id in open.batch("runs", vec![bash("true"); 10]) {
        assert_eq!(open.ended(&id)["outcome"], "OK");
    }
    assert_eq!(
        open.get(&format!("/api/v1/runs/{}", hanging[7]))["status"],
        "queued"
    );
    // The turns of cancelled runs neither block nor lose the remaining run.
    for id in &hanging[..29] {
        open.ask(&format!("POST /api/v1/submissions/{id}/cancel"));
    }
    assert_eq!(open.ended(&hanging[29])["outcome"], "TLE");
}

/// Sends a request without reading the response. Returns the connection and the id of the new run.
fn begin(open: &Open, path: &str, headers: &str, body: &Value) -> (TcpStream, String) {
    let newest = || open.get("/judge0/submissions?fields=token")["submissions"][0]["token"].clone();
    let (before, body) = (newest(), body.to_string());
    let address = open.server.url().trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).unwrap();
    let credentials = open.credentials(path).0.into_iter();
    let credentials: String = credentials
        .flat_map(|(name, value)| [name.to_owned(), ": ".to_owned(), value, "\r\n".to_owned()])
        .collect();
    let request = format!(
        "POST {path} HTTP/1.1\r\nHost: {address}\r\nContent-Type: application/json\r\n\
         Connection: close\r\n{credentials}{headers}Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes()).unwrap();
    let deadline = Instant::now() + Duration::from_secs(30);
    while newest() == before {
        assert!(Instant::now() < deadline, "{path} created no run");
        std::thread::sleep(Duration::from_millis(20));
    }
    (stream, newest().as_str().unwrap().to_owned())
}

#[test]
fn a_run_is_cancelled_only_if_nobody_can_get_its_result() {
    let set = [
        "piston.run_timeout=60s",
        "dify.timeout=60s",
        "canary.interval=0s",
    ];
    let open = Open::only("bash,python3", &set);
    for [path, body] in rows(SYNCHRONOUS) {
        // Without lingering, closing resets the connection.
        for linger in [None, Some(Duration::ZERO)] {
            let (stream, id) = begin(&open, path.as_str().unwrap(), "", &body);
            rustix::net::sockopt::set_socket_linger(&stream, linger).unwrap();
            drop(stream);
            has(&open.ended(&id), &json!({"message": "~cancelled"}));
        }
    }
    let (path, slow) = ("/api/v1/runs?wait=60", bash("sleep 1"));
    let (_, repeatable) = begin(&open, path, "Idempotency-Key: a\r\n", &slow);
    assert_eq!(open.ended(&repeatable)["outcome"], "OK");

    let (mut half_closed, _) = begin(&open, path, "", &slow);
    half_closed.shutdown(Shutdown::Write).unwrap();
    let mut response = String::new();
    half_closed.read_to_string(&mut response).unwrap();
    assert!(
        response.starts_with("HTTP/1.1 200") && response.contains(r#""outcome":"OK""#),
        "{response}"
    );
}
