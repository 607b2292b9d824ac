//! Connects the local terminal to a workspace or a race. Sends input and window sizes in raw mode,
//! receives events, and reconnects after a lost connection.

use std::io::{self, IsTerminal, Read, Write};
use std::ops::ControlFlow;
use std::time::Duration;

use anyhow::Context;
use futures_util::{SinkExt, StreamExt};
use rustix::termios::{self, OptionalActions, Termios};
use serde_json::{Value, json};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::Message;

use super::api::Api;
use super::feed::{Broken, FeedEvent, IDLE_TIMEOUT, RECONNECT_TIMEOUT, connect, refused};

/// The detach key, Ctrl-].
const LEAVE: char = '\x1d';
/// Resets terminal modes that a program may have left on, without moving the cursor.
const TIDY: &str = "\x1b7\x1b[?1047l\x1b[r\x1b8\x1b[0m\x1b(B\x0f\x1b>\x1b[4l\x1b[?7;25h\x1b[?1;1000;1002;1003;1006;2004l";

/// Displays events and routes keyboard input.
pub(crate) trait Viewer {
    fn handle_event(&mut self, event: FeedEvent) -> anyhow::Result<ControlFlow<()>>;
    /// Returns the workspaces that should receive this input.
    fn keys(&mut self, keys: &str) -> anyhow::Result<Vec<String>>;
    /// Returns the workspaces and the terminal size that each gets on a screen of `size`.
    fn fit(&mut self, size: (u16, u16)) -> (Vec<String>, (u16, u16));
}

struct Raw(Termios);

impl Raw {
    fn begin() -> Option<Self> {
        let before = size().and_then(|_| termios::tcgetattr(io::stdin()).ok())?;
        let mut raw = before.clone();
        raw.make_raw();
        termios::tcsetattr(io::stdin(), OptionalActions::Now, &raw)
            .ok()
            .map(|()| Self(before))
    }
}

impl Drop for Raw {
    fn drop(&mut self) {
        // Both calls fail if the terminal has been closed.
        let _ = show(TIDY);
        let _ = termios::tcsetattr(io::stdin(), OptionalActions::Now, &self.0);
    }
}

/// Returns the columns and rows, if standard input and output are both terminals.
pub(crate) fn size() -> Option<(u16, u16)> {
    let size = termios::tcgetwinsize(io::stdout())
        .ok()
        .filter(|_| io::stdin().is_terminal())?;
    Some(if size.ws_col == 0 {
        (80, 24)
    } else {
        (size.ws_col, size.ws_row)
    })
}

pub(crate) fn show(text: &str) -> io::Result<()> {
    io::stdout()
        .write_all(text.as_bytes())
        .and_then(|()| io::stdout().flush())
}

/// Runs a terminal session until the viewer ends it or the user detaches.
pub(crate) fn run_session(api: &Api, topic: &Value, viewer: &mut dyn Viewer) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let _raw = Raw::begin();
    let mut keys = keys();
    let sitting = async {
        loop {
            let socket = reach(api).await?;
            if converse(socket, topic, viewer, &mut keys).await?.is_break() {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    runtime.block_on(async {
        let mut terminated = signal(SignalKind::terminate())?;
        tokio::select! { end = sitting => end, _ = terminated.recv() => Ok(()) }
    })
}

type Socket =
    tokio_tungstenite::WebSocketStream<tokio_tungstenite::MaybeTlsStream<tokio::net::TcpStream>>;

/// Connects, with retries. The error includes the reason for the last failure.
async fn reach(api: &Api) -> anyhow::Result<Socket> {
    let mut last = anyhow::anyhow!("the server did not respond");
    let attempts = async {
        loop {
            match connect(api).await {
                Ok(socket) => return Ok(socket),
                Err(Broken::Final(error)) => return Err(error),
                Err(Broken::Connection(error)) => last = error,
            }
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    };
    let reached = tokio::time::timeout(RECONNECT_TIMEOUT, attempts).await;
    reached
        .map_err(|_| last)
        .with_context(|| format!("lost the connection to {}", api.socket_url()))?
}

/// Handles one connection. Returns `Continue` if the connection is lost.
async fn converse(
    mut socket: Socket,
    topic: &Value,
    viewer: &mut dyn Viewer,
    keys: &mut mpsc::Receiver<String>,
) -> anyhow::Result<ControlFlow<()>> {
    let sizes = |viewer: &mut dyn Viewer| {
        let (ids, (cols, rows)) = size().map(|it| viewer.fit(it)).unwrap_or_default();
        Vec::from_iter(ids.iter().map(|id| {
            (
                "terminal_resize",
                json!({"workspaceId": id, "cols": cols, "rows": rows}),
            )
        }))
    };
    let mut resized = signal(SignalKind::window_change())?;
    let mut leaves = false;
    let mut sending = [vec![("subscribe", topic.clone())], sizes(viewer)].concat();
    loop {
        for (kind, payload) in sending.drain(..) {
            if socket
                .send(Message::text(
                    json!({"type": kind, "payload": payload}).to_string(),
                ))
                .await
                .is_err()
            {
                return Ok(ControlFlow::Continue(()));
            }
        }
        if leaves {
            return Ok(ControlFlow::Break(()));
        }
        tokio::select! {
            _ = resized.recv() => {
                // Debounce: dragging a window sends many resize signals.
                tokio::time::sleep(Duration::from_millis(100)).await;
                sending = sizes(viewer);
            }
            Some(keys) = keys.recv() => {
                leaves = keys.contains(LEAVE);
                let data = keys.split(LEAVE).next().unwrap_or_default();
                sending.extend(viewer.keys(data)?.iter().map(|id| ("terminal_input", json!({"workspaceId": id, "data": data}))));
            }
            message = tokio::time::timeout(IDLE_TIMEOUT, socket.next()) => match message {
                Ok(Some(Ok(Message::Text(text)))) => {
                    let event: FeedEvent = serde_json::from_str(&text)?;
                    if event.payload["code"] == "unauthorized" { return Err(refused(&event.payload)); }
                    leaves = viewer.handle_event(event)?.is_break();
                }
                Ok(Some(Ok(_))) => {}
                _ => return Ok(ControlFlow::Continue(())),
            },
        }
    }
}

/// Reads standard input in chunks of whole characters. A chunk fits into one message even when
/// fully escaped.
fn keys() -> mpsc::Receiver<String> {
    let (sender, keys) = mpsc::channel(1);
    std::thread::spawn(move || {
        let mut piece = [0; 2048];
        let mut bytes = Vec::new();
        while let Ok(count @ 1..) = io::stdin().read(&mut piece) {
            bytes.extend(&piece[..count]);
            let whole = bytes.len()
                - bytes
                    .utf8_chunks()
                    .last()
                    .map_or(0, |it| it.invalid().len());
            if sender
                .blocking_send(
                    String::from_utf8_lossy(bytes.drain(..whole).as_slice()).into_owned(),
                )
                .is_err()
            {
                return;
            }
            std::thread::sleep(Duration::from_millis(4));
        }
    });
    keys
}
