//! Timeouts for silent clients, and clients that are delayed because the server pauses.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::json;

use crate::common::feed::Feed;
use crate::common::packages;
use crate::common::server::{Options, Server};

const REQUEST_MORE: &str = "GET /healthz HTTP/1.1\r\nhost: localhost\r\n\r\n";
const REQUEST: &str = "GET /healthz HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n";

fn impatient() -> Server {
    impatient_with(Options::default())
}

fn impatient_with(options: Options) -> Server {
    let options = options.with("http.request_timeout=1s");
    Server::start(
        options
            .with("http.keep_alive=5s")
            .with("websocket.ping_interval=1s"),
    )
}

fn connect(server: &Server, says: &str) -> TcpStream {
    let address = server.url().trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(says.as_bytes()).unwrap();
    stream
        .set_read_timeout(Some(Duration::from_secs(20)))
        .unwrap();
    stream
}

fn answer(mut stream: TcpStream) -> String {
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer
}

#[test]
fn incomplete_request_gets_408_and_is_closed() {
    let server = impatient();
    let halves = [0, 30].map(|length| connect(&server, &REQUEST[..length]));
    // A connection that has sent a request may stay idle for longer.
    let mut idle = connect(&server, REQUEST_MORE);
    for half in halves {
        let answer = answer(half);
        assert!(answer.starts_with("HTTP/1.1 408 "), "{answer}");
        assert!(answer.contains("\"code\":\"request_timeout\""), "{answer}");
    }
    std::thread::sleep(Duration::from_secs(1));
    idle.write_all(REQUEST.as_bytes()).unwrap();
    let answer = answer(idle);
    assert_eq!(answer.matches("HTTP/1.1 200 ").count(), 2, "{answer}");
}

#[test]
fn stalled_body_does_not_hold_its_connection() {
    let server = impatient();
    let head = "POST /api/v1/submissions HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n";
    let body = connect(&server, &format!("{head}content-length: 100\r\n\r\n{{"));
    let unread = connect(&server, &head.replace("/submissions", "/nowhere"));
    let mut unread = unread;
    let mut second = connect(&server, REQUEST_MORE);
    unread
        .write_all(b"transfer-encoding: chunked\r\n\r\n5\r\nab")
        .unwrap();
    second.write_all(b"GET /hea").unwrap();
    let body = answer(body);
    assert!(body.starts_with("HTTP/1.1 408 "), "{body}");
    assert!(body.contains("\"code\":\"request_timeout\""), "{body}");
    assert!(answer(unread).starts_with("HTTP/1.1 404 "));
    let second = answer(second);
    assert_eq!(second.matches("HTTP/1.1 ").count(), 1, "{second}");
}

/// The bodies of pipelined requests are first polled when there is nothing left to read.
#[test]
fn pipelined_requests_are_answered_and_a_stalled_one_times_out() {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    let server = impatient_with(Options {
        problems: vec![dir.path().to_owned()],
        ..Options::default()
    });
    let post = |body: &str, length: usize| {
        let head = "POST /api/v1/submissions HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json";
        format!("{head}\r\ncontent-length: {length}\r\n\r\n{body}")
    };
    let body = json!({"problem": "sum", "language": "c", "source": "int main() {}"}).to_string();
    let whole = post(&body, body.len());
    let answers = answer(connect(&server, &format!("{whole}{whole}{}", post("", 9))));
    let statuses = answers.split("HTTP/1.1 ").skip(1).map(|it| &it[..3]);
    assert_eq!(Vec::from_iter(statuses), ["202", "202", "408"], "{answers}");
}

/// The body takes twice as long as the timeout for a silent request.
#[test]
fn slow_but_steady_body_is_accepted() {
    let server = impatient();
    let head = "POST /api/v1/submissions HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-type: application/json\r\n";
    let mut slow = connect(&server, &format!("{head}content-length: 65536\r\n\r\n"));
    for _ in 0..8 {
        std::thread::sleep(Duration::from_millis(250));
        slow.write_all(&[b' '; 8192]).unwrap();
    }
    let answer = answer(slow);
    assert!(answer.contains("malformed_json"), "{answer}");
}

#[test]
fn websocket_session_survives_a_server_pause() {
    let server = impatient();
    let mut feed = Feed::connect(server.url());
    std::thread::sleep(Duration::from_millis(200));
    server.signal(Signal::STOP);
    std::thread::sleep(Duration::from_secs(5));
    server.signal(Signal::CONT);
    std::thread::sleep(Duration::from_millis(500));
    feed.send(&json!({"type": "ping"}));
    assert_eq!(feed.next().unwrap()["type"], "pong");
}

#[test]
fn requests_are_answered_after_a_server_pause() {
    let server = impatient();
    let mut streams: Vec<TcpStream> = (0..8).map(|_| connect(&server, "")).collect();
    std::thread::sleep(Duration::from_millis(200));
    server.signal(Signal::STOP);
    for stream in &mut streams {
        stream.write_all(REQUEST.as_bytes()).unwrap();
    }
    streams.extend((0..8).map(|_| connect(&server, REQUEST)));
    std::thread::sleep(Duration::from_secs(3));
    server.signal(Signal::CONT);
    streams.extend((0..8).map(|_| connect(&server, REQUEST)));
    for stream in streams {
        let answer = answer(stream);
        assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    }
}
