//! The gateway's end of a tunnel, which implements [`Link`] for a remote host.

use std::io;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt};
use serde::de::DeserializeOwned;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::Role;
use tokio_util::io::InspectReader;
use uuid::Uuid;

use super::{Call, STREAMS, Stream, drive, receive, send};
use crate::directory::WorkspaceDirectory;
use crate::link::{
    ByteStream, HostGreeting, HostOrder, Link, Refused, StreamTarget, TerminalConnection,
    TerminalInput,
};
use crate::state::Workspace;

/// The capacity of the input queue, equal to the largest burst that a session may send.
const TYPED: usize = 1024;

struct Remote {
    greeting: HostGreeting,
    calls: Calls,
}

#[derive(Clone)]
struct Calls {
    wanted: mpsc::Sender<oneshot::Sender<Stream>>,
    permits: Arc<Semaphore>,
}

/// Serves a host's WebSocket after the handshake, until the connection closes.
pub async fn accept(socket: impl ByteStream, directory: Arc<WorkspaceDirectory>) {
    let socket = WebSocketStream::from_raw_socket(socket, Role::Server, None).await;
    let (wanted, asked) = mpsc::channel(1);
    let calls = Calls {
        wanted,
        permits: Arc::new(Semaphore::new(STREAMS)),
    };
    // This is a separate task so that it still removes the host from the directory after the
    // connection has closed.
    let hearing = tokio::spawn(async move {
        let greeting: HostGreeting = receive(&mut calls.make(Call::Greeting).await?).await?;
        tracing::info!(host = greeting.name, "a workspace host connected");
        directory
            .register_host(Arc::new(Remote { greeting, calls }))
            .await;
        io::Result::Ok(())
    });
    let end = tokio::select! { end = drive(socket, yamux::Mode::Client, asked, drop) => end, end = hearing => end.unwrap_or(Ok(())) };
    tracing::info!(?end, "a workspace host disconnected");
}

impl Calls {
    async fn make(&self, call: Call) -> io::Result<Box<dyn ByteStream>> {
        let place = Arc::clone(&self.permits)
            .try_acquire_owned()
            .map_err(io::Error::other)?;
        let (opened, stream) = oneshot::channel();
        self.wanted
            .send(opened)
            .await
            .map_err(|_| io::ErrorKind::HostUnreachable)?;
        let mut stream = stream.await.map_err(|_| io::ErrorKind::HostUnreachable)?;
        send(&mut stream, &call).await?;
        // The closure holds the permit for as long as the stream exists.
        Ok(Box::new(InspectReader::new(stream, move |_| {
            let _held = &place;
        })))
    }

    /// Makes a call and streams the host's messages, while forwarding input from `typed`.
    fn hear<T: DeserializeOwned + Send + 'static>(
        &self,
        call: Call,
        mut typed: mpsc::Receiver<TerminalInput>,
    ) -> BoxStream<'static, T> {
        let calls = self.clone();
        let opening = async move {
            let (reader, mut writer) = tokio::io::split(calls.make(call).await.ok()?);
            tokio::spawn(async move {
                while let Some(input) = typed.recv().await
                    && send(&mut writer, &input).await.is_ok()
                {}
            });
            Some(stream::unfold(reader, |mut reader| async {
                Some((receive(&mut reader).await.ok()?, reader))
            }))
        };
        stream::once(opening)
            .flat_map(stream::iter)
            .flatten()
            .boxed()
    }
}

impl Link for Remote {
    fn greeting(&self) -> &HostGreeting {
        &self.greeting
    }

    fn changes(&self) -> BoxStream<'static, Workspace> {
        self.calls.hear(Call::Changes, mpsc::channel(1).1)
    }

    fn order(&self, order: HostOrder) -> BoxFuture<'_, Result<Vec<Workspace>, Refused>> {
        let asked = async { receive(&mut self.calls.make(Call::Order(order)).await?).await };
        asked
            .map(|it| {
                it.unwrap_or_else(|_| {
                    Err(Refused::NotNow(format!(
                        "the host {} is not responding",
                        self.greeting.name
                    )))
                })
            })
            .boxed()
    }

    fn attach(&self, id: Uuid) -> Option<TerminalConnection> {
        let (keys, typed) = mpsc::channel(TYPED);
        Some(TerminalConnection {
            frames: self.calls.hear(Call::Attach(id), typed),
            keyboard: Box::new(move |input| drop(keys.try_send(input))),
        })
    }

    fn open(
        &self,
        id: Uuid,
        stream_target: StreamTarget,
    ) -> BoxFuture<'_, io::Result<Box<dyn ByteStream>>> {
        async move {
            let mut stream = self.calls.make(Call::Open(id, stream_target)).await?;
            receive::<Option<String>>(&mut stream)
                .await?
                .map_or(Ok(stream), |why| Err(io::Error::other(why)))
        }
        .boxed()
    }
}
