//! Programs that hang, and clients that disconnect.

use std::assert_matches;
use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{RunsFixture, bash, has, merged, rows};

const SYNCHRONOUS: &str = r#"
"/api/v1/runs?wait=60"           {"language": "bash", "source": "sleep 50", "timeLimitMs": 30000}
"/judge0/submissions?wait=true"  {"language_id": 46, "source_code": "sleep 50", "wall_time_limit": 20}
"/piston/execute"                {"language": "bash", "version": "*", "files": [{"content": "sleep 50"}]}
"/sandboxfusion/run_code"        {"language": "bash", "code": "sleep 50", "run_timeout": 60}
"/dify/v1/sandbox/run"           {"language": "python3", "code": "import time; time.sleep(50)"}
"#;

#[test]
fn quick_runs_overtake_hanging_ones_whatever_their_sources_are() {
    let open = RunsFixture::only("bash", &["pools.container.max_concurrent=1"]);
    let hangs = |test: u32| {
        let run = bash(&format!("sleep 50 # {test}"));
        merged(run, &json!({"wallTimeLimitMs": 4000}))
    };
    let hanging = open.batch("runs", (0..10).map(hangs));
    assert_eq!(open.run(&bash("true"))["outcome"], "OK");
    let has_ended = |id: &&String| open.get(&format!("/api/v1/runs/{id}"))["status"] == "done";
    assert!(hanging.iter().filter(has_ended).count() <= 4);

    // Cancelled runs do not block the last one, which gets its whole limit.
    for id in &hanging[..9] {
        open.ask(&format!("POST /api/v1/submissions/{id}/cancel"));
    }
    let last = open.ended(&hanging[9]);
    assert_eq!(last["outcome"], "TLE");
    assert!(last["wallMs"].as_f64().unwrap() >= 4000.0, "{last}");
}

#[test]
fn a_preempted_run_restarts_without_the_files_of_its_first_attempt() {
    let open = RunsFixture::only("bash", &["pools.container.max_concurrent=1"]);
    let counts = |number: u32| {
        let run = bash("cat >> seen; cat seen; sleep 2; echo ' end'");
        merged(run, &json!({"stdin": number.to_string()}))
    };
    for (number, id) in open.batch("runs", (0..3).map(counts)).iter().enumerate() {
        let expected = json!({"outcome": "OK", "stdout": format!("{number} end\n")});
        has(&open.ended(id), &expected);
    }
    let url = open.server.judging_process().url();
    let metrics = open
        .credentials("/metrics")
        .send(url, "GET /metrics", &Value::Null)
        .text;
    let mut lines = metrics.lines();
    let stopped = lines.find_map(|line| line.strip_prefix("gavel_runs_stopped_total "));
    assert_matches!(stopped, Some("1" | "2" | "3"));
}

/// Sends a request without reading the response. Returns the connection and the id of the new run.
fn begin(open: &RunsFixture, path: &str, headers: &str, body: &Value) -> (TcpStream, String) {
    let newest = || open.get("/judge0/submissions?fields=token")["submissions"][0]["token"].clone();
    let before = newest();
    let body = body.to_string();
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
    let open = RunsFixture::only("bash,python3", &set);
    for [path, body] in rows(SYNCHRONOUS) {
        // Without lingering, closing resets the connection.
        for linger in [None, Some(Duration::ZERO)] {
            let (stream, id) = begin(&open, path.as_str().unwrap(), "", &body);
            rustix::net::sockopt::set_socket_linger(&stream, linger).unwrap();
            drop(stream);
            has(&open.ended(&id), &json!({"message": "~cancelled"}));
        }
    }
    let path = "/api/v1/runs?wait=60";
    let slow = bash("sleep 1");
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
