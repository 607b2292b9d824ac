//! A WebSocket client that records how the connection was closed.

use std::future::ready;
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream};

/// The timeout for one message.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(60);

/// An event's submission id, type and sequence number.
pub(super) type Seen = (String, String, u64);

/// The socket and the events that it has received.
pub(super) struct Socket {
    runtime: Runtime,
    socket: WebSocketStream<MaybeTlsStream<TcpStream>>,
    seen: Vec<Seen>,
}

impl Socket {
    /// Connects to `/ws`.
    pub(super) fn connect(base: &str) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        let url = format!("ws{}/ws", base.trim_start_matches("http"));
        let connected = runtime.block_on(tokio_tungstenite::connect_async(url));
        Self {
            runtime,
            socket: connected.unwrap().0,
            seen: Vec::new(),
        }
    }

    /// Subscribes to submissions from the sequence number `since`.
    pub(super) fn follow(&mut self, ids: &[&str], since: u64) {
        for id in ids {
            let payload = json!({"submissionId": id, "since": since});
            let message = json!({"type": "subscribe", "payload": payload}).to_string();
            let sent = self.socket.send(Message::text(message));
            self.runtime.block_on(sent).unwrap();
        }
    }

    fn next(&mut self) -> Message {
        // Pings would extend the wait forever.
        let mut messages =
            (&mut self.socket).filter(|it| ready(!matches!(it, Ok(Message::Ping(_)))));
        let next = async { tokio::time::timeout(MESSAGE_TIMEOUT, messages.next()).await };
        let next = self.runtime.block_on(next).expect("a message in time");
        next.expect("a close frame before the end").unwrap()
    }

    /// Reads the next message. Returns the code and reason if it is a close frame.
    fn step(&mut self) -> Option<(u16, String)> {
        match self.next() {
            Message::Text(text) => {
                let message: Value = serde_json::from_str(&text).unwrap();
                if let Some(id) = message["payload"]["submissionId"].as_str() {
                    let kind = message["type"].as_str().unwrap().to_owned();
                    let seq = message["seq"].as_u64().unwrap();
                    self.seen.push((id.to_owned(), kind, seq));
                }
                None
            }
            Message::Close(frame) => {
                let frame = frame.expect("a reason");
                Some((frame.code.into(), frame.reason.to_string()))
            }
            _ => None,
        }
    }

    /// Reads until `many` verdicts have arrived.
    pub(super) fn until_verdicts(&mut self, many: usize) {
        let is_verdict = |seen: &&Seen| seen.1 == "verdict";
        while self.seen.iter().filter(is_verdict).count() < many {
            assert_eq!(self.step(), None, "the connection ended");
        }
    }

    /// Reads until all `ids` have a verdict, on this socket or already in `seen`, and adds the new
    /// events to `seen`.
    pub(super) fn until_verdicts_in(&mut self, seen: &mut Vec<Seen>, ids: &[&str]) {
        loop {
            seen.append(&mut self.seen);
            let is_over = |id: &&str| seen.iter().any(|one| one.0 == **id && one.1 == "verdict");
            if ids.iter().all(is_over) {
                return;
            }
            assert_eq!(self.step(), None, "the connection ended");
        }
    }

    /// Reads until the socket closes. Returns all events, the close code and the reason.
    pub(super) fn end(mut self) -> (Vec<Seen>, u16, String) {
        loop {
            if let Some((code, reason)) = self.step() {
                return (self.seen, code, reason);
            }
        }
    }
}
