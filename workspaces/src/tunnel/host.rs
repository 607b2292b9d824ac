//! The host's end of a tunnel. It connects to every gateway and serves their calls.

use std::collections::HashSet;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::{BoxStream, FuturesUnordered, StreamExt};
use hyper::header::{AUTHORIZATION, HeaderValue};
use rustls::ClientConfig;
use tokio::io::AsyncWriteExt;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio_tungstenite::Connector;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

use super::{Call, HEARTBEAT_INTERVAL, Stream, drive, receive, send};
use crate::link::{Link, TerminalInput};

/// Maintains a tunnel to `path` on each of the `gateways`, whose certificates `tls` must trust.
/// Never returns.
pub async fn maintain_gateway_tunnels(
    host: Arc<dyn Link>,
    gateways: watch::Receiver<Vec<String>>,
    path: String,
    credentials: HeaderValue,
    tls: Arc<ClientConfig>,
) {
    let tls = &tls;
    let mut open = FuturesUnordered::new();
    let mut called = HashSet::new();
    let mut failing = HashSet::new();
    let mut again = tokio::time::interval(Duration::from_millis(500));
    let host = &host;
    let path = &path;
    let credentials = &credentials;
    let call = |gateway: String| async move {
        // The credentials are never sent without TLS.
        let address = gateway.split_once("://").map_or("", |(_, address)| address);
        let url = format!("wss://{address}{path}");
        let end = serve(host, url, credentials, Connector::Rustls(Arc::clone(tls))).await;
        (end, gateway)
    };
    loop {
        tokio::select! {
            _ = again.tick() => open.extend(gateways.borrow().iter().filter(|it| called.insert((*it).clone())).cloned().map(call)),
            Some((end, gateway)) = open.next() => {
                called.remove(&gateway);
                match end {
                    Ok(()) => drop(failing.remove(&gateway)),
                    Err(error) if failing.insert(gateway.clone()) => tracing::warn!(gateway, %error, "the workspace host failed to connect to a gateway"),
                    Err(_) => {}
                }
            }
        }
    }
}

/// Serves one tunnel until it closes. Fails only if the tunnel could not be established.
async fn serve(
    host: &Arc<dyn Link>,
    url: String,
    credentials: &HeaderValue,
    tls: Connector,
) -> io::Result<()> {
    let mut request = url
        .as_str()
        .into_client_request()
        .map_err(io::Error::other)?;
    request
        .headers_mut()
        .insert(AUTHORIZATION, credentials.clone());
    let (socket, _) = tokio::time::timeout(
        HEARTBEAT_INTERVAL,
        tokio_tungstenite::connect_async_tls_with_config(request, None, true, Some(tls)),
    )
    .await?
    .map_err(io::Error::other)?;
    let mut calls = JoinSet::new();
    let end = drive(socket, yamux::Mode::Server, mpsc::channel(1).1, |stream| {
        while calls.try_join_next().is_some() {}
        calls.spawn(serve_call(Arc::clone(host), stream));
    })
    .await;
    tracing::info!(url, ?end, "a workspace tunnel closed");
    Ok(())
}

async fn serve_call(host: Arc<dyn Link>, mut stream: Stream) -> io::Result<()> {
    match receive(&mut stream).await? {
        Call::Greeting => send(&mut stream, host.greeting()).await?,
        Call::Order(order) => send(&mut stream, &host.order(order).await).await?,
        Call::Changes => send_all(&mut stream, host.changes(), drop).await?,
        Call::Attach(id) => {
            let seat = host.attach(id).ok_or(io::ErrorKind::NotFound)?;
            send_all(&mut stream, seat.frames, seat.keyboard).await?;
        }
        Call::Open(id, stream_target) => {
            let opened = host.open(id, stream_target).await;
            send(&mut stream, &opened.as_ref().err().map(ToString::to_string)).await?;
            tokio::io::copy_bidirectional(&mut stream, &mut opened?).await?;
        }
    }
    stream.shutdown().await
}

/// Sends the items of `all` and receives input, until `all` ends or the gateway disconnects.
async fn send_all(
    stream: &mut Stream,
    mut all: BoxStream<'static, impl serde::Serialize>,
    typed: impl Fn(TerminalInput),
) -> io::Result<()> {
    let (mut reader, mut writer) = tokio::io::split(stream);
    let sending = async {
        while let Some(one) = all.next().await {
            send(&mut writer, &one).await?;
        }
        Ok(())
    };
    let hearing = async {
        loop {
            typed(receive(&mut reader).await?);
        }
    };
    tokio::select! { end = sending => end, end = hearing => end }
}
