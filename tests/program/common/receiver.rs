//! A webhook receiver on loopback with configurable misbehaviour.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use aws_lc_rs::hmac;
use judging::bytes::from_base64;
use parking_lot::Mutex;
use rustix::net::{AddressFamily, SocketFlags, SocketType};
use serde_json::Value;

pub(crate) const OK: &str = "HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n";
pub(crate) const FAILS: &str =
    "HTTP/1.1 500 Broken\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
pub(crate) const HANGS: &str = "";

/// A received request and the response to it.
#[derive(Clone, Debug)]
pub(crate) struct ReceivedRequest {
    pub(crate) line: String,
    pub(crate) headers: HashMap<String, String>,
    pub(crate) body: Value,
    bytes: Vec<u8>,
    pub(crate) answer: &'static str,
    pub(crate) at: Instant,
}

impl ReceivedRequest {
    /// Whether it has a valid signature for a `whsec_` secret.
    pub(crate) fn is_signed_with(&self, secret: &str) -> bool {
        let [id, at, signature] =
            ["id", "timestamp", "signature"].map(|it| &self.headers[&format!("webhook-{it}")]);
        let key = hmac::Key::new(hmac::HMAC_SHA256, &from_base64(&secret[6..]).unwrap());
        let signed = [format!("{id}.{at}.").as_bytes(), &self.bytes].concat();
        hmac::verify(&key, &signed, &from_base64(&signature[3..]).unwrap()).is_ok()
    }
}

#[derive(Default)]
struct State {
    answer: Option<&'static str>,
    received: Vec<ReceivedRequest>,
}

pub(crate) struct Receiver {
    socket: TcpListener,
    state: Arc<Mutex<State>>,
}

impl Receiver {
    /// Reserves a port but refuses connections until `answers` is called.
    pub(crate) fn down() -> Self {
        let socket = rustix::net::socket_with(
            AddressFamily::INET,
            SocketType::STREAM,
            SocketFlags::CLOEXEC,
            None,
        )
        .unwrap();
        rustix::net::bind(&socket, &SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
        Self {
            socket: socket.into(),
            state: Arc::default(),
        }
    }

    pub(crate) fn with(answer: &'static str) -> Self {
        let receiver = Self::down();
        receiver.answers(answer);
        receiver
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}/hook", self.socket.local_addr().unwrap())
    }

    /// Responds with these bytes from now on.
    pub(crate) fn answers(&self, answer: &'static str) {
        if self.state.lock().answer.replace(answer).is_some() {
            return;
        }
        rustix::net::listen(&self.socket, 128).unwrap();
        let socket = self.socket.try_clone().unwrap();
        let state = Arc::clone(&self.state);
        std::thread::spawn(move || {
            for stream in socket.incoming().flatten() {
                let state = Arc::clone(&state);
                std::thread::spawn(move || serve(&stream, &state));
            }
        });
    }

    /// Waits until `count` requests have received the given response, and returns them.
    pub(crate) fn wait_for_requests(&self, answer: &str, count: usize) -> Vec<ReceivedRequest> {
        let began = Instant::now();
        loop {
            let all = Vec::from_iter(
                self.state
                    .lock()
                    .received
                    .iter()
                    .filter(|it| it.answer == answer)
                    .cloned(),
            );
            if all.len() >= count {
                return all;
            }
            assert!(
                began.elapsed().as_secs() < 120,
                "{} of {count} came",
                all.len()
            );
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

fn serve(mut stream: &TcpStream, state: &Mutex<State>) -> Option<()> {
    let mut reader = BufReader::new(stream);
    let mut lines = reader.by_ref().lines().map_while(Result::ok);
    let line = lines.next()?;
    let headers: HashMap<_, _> = lines
        .map_while(|it| {
            it.split_once(": ")
                .map(|(name, value)| (name.to_lowercase(), value.to_owned()))
        })
        .collect();
    let length = headers
        .get("content-length")
        .map_or(0, |it| it.parse().unwrap());
    let mut bytes = Vec::new();
    reader.by_ref().take(length).read_to_end(&mut bytes).ok()?;
    let body = serde_json::from_slice(&bytes).unwrap_or_default();
    let answer = state.lock().answer?;
    state.lock().received.push(ReceivedRequest {
        line,
        headers,
        body,
        bytes,
        answer,
        at: Instant::now(),
    });
    if answer == HANGS {
        reader.read_to_end(&mut Vec::new()).ok()?;
    }
    stream.write_all(answer.as_bytes()).ok()
}
