//! WebSocket clients that do not read.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::json;

use super::socket::Socket;
use crate::cluster::fixture::client::Program;
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::rows::row;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT};
use crate::common::waiting::within;

/// Enough slow clients that buffering for them would show: 40 times 24 frames of 60 kB is 58 MB.
const SLOW: usize = 40;
const FRAMES: usize = 24;
/// The allowed memory growth, far below 58 MB and far above noise.
const GROWTH_KB: u64 = 24 << 10;

#[test]
fn clients_that_do_not_read_cost_nothing_and_are_dropped() {
    let _row = row(
        25,
        "WebSocket clients that never read: memory flat, others unaffected, then dropped",
    );
    let fixture = Fixture::new();
    let gateway = fixture.start(
        fixture
            .member("gateway", "g1")
            .set("websocket.user_timeout=5s"),
    );
    gateway.ready();
    let host = fixture.judgehost("j1");
    // One warm-up round covers one-time allocations.
    let warm: Vec<_> = (0..4).map(|at| fixture.submit(&wordy(at))).collect();
    fixture.all_agree(&[&gateway], &warm);
    drop(host);
    let ids: Vec<String> = (0..FRAMES)
        .map(|at| fixture.submit(&wordy(at + 100)).id)
        .collect();
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    let mut slow: Vec<TcpStream> = (0..SLOW).map(|_| deaf(&gateway, &ids)).collect();
    let mut good = Socket::connect(gateway.url());
    good.follow(&ids, 0);
    within("all are there", WAIT_TIMEOUT, || {
        gateway.metric("gavel_sessions") == SLOW as f64 + 1.0
    });
    let before = resident_kb(&gateway);
    let _host = fixture.judgehost("j2");
    good.until_verdicts(ids.len());
    let after = resident_kb(&gateway);
    eprintln!("resident: {before} kB before, {after} kB after");
    assert!(
        after < before + GROWTH_KB,
        "{before} kB before, {after} kB after"
    );
    within("those who do not read are dropped", WAIT_TIMEOUT, || {
        gateway.metric("gavel_sessions") <= 1.0
    });
    // Only the slow clients were disconnected.
    let next = fixture.submit(&Program::right("after"));
    good.follow(&[&next.id], 0);
    good.until_verdicts(ids.len() + 1);
    for socket in &mut slow {
        socket.set_read_timeout(Some(WAIT_TIMEOUT)).unwrap();
        let mut rest = Vec::new();
        // Either a close or a reset ends the read.
        let _ = socket.read_to_end(&mut rest);
        assert!(rest.len() < FRAMES * 60_000, "it was sent everything");
    }
}

/// Returns an invalid program that produces a lot of compiler output.
fn wordy(at: usize) -> Program {
    Program {
        language: "cpp",
        source: format!("#error {at} {}\n", "words ".repeat(8_000)),
        verdict: "CE",
        ..Program::right("")
    }
}

/// Connects a client that subscribes to everything and reads nothing. Its receive window is small,
/// so unread data stays at the server.
fn deaf(gateway: &Member, ids: &[&str]) -> TcpStream {
    let address = gateway.url().trim_start_matches("http://").to_owned();
    let socket = rustix::net::socket(
        rustix::net::AddressFamily::INET,
        rustix::net::SocketType::STREAM,
        None,
    )
    .unwrap();
    rustix::net::sockopt::set_socket_recv_buffer_size(&socket, 4096).unwrap();
    let to: std::net::SocketAddrV4 = address.parse().unwrap();
    rustix::net::connect(&socket, &to).unwrap();
    let mut stream = TcpStream::from(socket);
    let request = format!(
        "GET /ws HTTP/1.1\r\nHost: {address}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
         Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).unwrap();
    let mut response = [0; 12];
    stream.read_exact(&mut response).unwrap();
    assert_eq!(&response, b"HTTP/1.1 101");
    for id in ids {
        let payload = json!({"submissionId": id, "since": 0});
        let text = json!({"type": "subscribe", "payload": payload}).to_string();
        // A mask of zeros is valid.
        let mut frame = vec![0x81, 0x80 | 126];
        frame.extend(u16::try_from(text.len()).unwrap().to_be_bytes());
        frame.extend([0; 4]);
        frame.extend(text.as_bytes());
        stream.write_all(&frame).unwrap();
    }
    stream
}

/// Returns a member's resident memory in kB.
fn resident_kb(member: &Member) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", member.pid())).unwrap();
    let line = status.lines().find(|line| line.starts_with("VmRSS:"));
    let kilobytes = line.unwrap().split_whitespace().nth(1);
    kilobytes.unwrap().parse().unwrap()
}
