//! HTTP helpers shared by the egress proxy and the reverse proxy for apps.

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use http_body_util::{Either, Full};
use hyper::body::{Body, Bytes, Incoming};
use hyper::client::conn::http1::SendRequest;
use hyper::header::{self, CONNECTION, CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::{HeaderMap, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};

use crate::link::ByteStream;

/// The buffer size of a connection. It also limits the size of the headers.
const BUFFER: usize = 64 << 10;

static HOP_BY_HOP_HEADERS: [HeaderName; 6] = [
    CONNECTION,
    HeaderName::from_static("keep-alive"),
    header::PROXY_AUTHORIZATION,
    HeaderName::from_static("proxy-connection"),
    header::TE,
    header::UPGRADE,
];

pub(crate) type ProxyResponse = Response<Either<Incoming, Full<Bytes>>>;

pub(crate) fn text_response(status: StatusCode, text: impl ToString) -> ProxyResponse {
    let mut response = Response::new(Either::Right(Full::from(text.to_string())));
    *response.status_mut() = status;
    response.headers_mut().insert(
        CONTENT_TYPE,
        HeaderValue::from_static("text/plain; charset=utf-8"),
    );
    response
}

/// Serves requests on a connection until it is closed or upgraded.
pub(crate) async fn serve<F: Future<Output = ProxyResponse>>(
    stream: impl ByteStream + 'static,
    response: impl Fn(Request<Incoming>) -> F,
) {
    let service = hyper::service::service_fn(move |request| {
        futures_util::FutureExt::map(response(request), Ok::<_, Infallible>)
    });
    let mut server = hyper::server::conn::http1::Builder::new();
    server
        .timer(TokioTimer::new())
        .header_read_timeout(Duration::from_secs(30))
        .max_buf_size(BUFFER);
    if let Err(error) = server
        .serve_connection(TokioIo::new(stream), service)
        .with_upgrades()
        .await
    {
        tracing::debug!(%error, "a proxy connection failed");
    }
}

pub(crate) async fn client<B>(stream: impl ByteStream + 'static) -> io::Result<SendRequest<B>>
where
    B: Body<Data: Send, Error: Into<Box<dyn std::error::Error + Send + Sync>>> + Send + 'static,
{
    let made = hyper::client::conn::http1::Builder::new()
        .max_buf_size(BUFFER)
        .title_case_headers(true)
        .handshake(TokioIo::new(stream))
        .await;
    let (sender, connection) = made.map_err(io::Error::other)?;
    tokio::spawn(connection.with_upgrades());
    Ok(sender)
}

/// Removes hop-by-hop headers (RFC 9110, 7.6.1).
pub(crate) fn remove_hop_by_hop_headers(headers: &mut HeaderMap) {
    if !headers.keys().any(|name| HOP_BY_HOP_HEADERS.contains(name)) {
        return;
    }
    let named = headers.remove(CONNECTION);
    let named = named
        .as_ref()
        .and_then(|it| it.to_str().ok())
        .unwrap_or_default()
        .split(',')
        .map(str::trim);
    for name in named.chain(HOP_BY_HOP_HEADERS.iter().map(HeaderName::as_str)) {
        headers.remove(name);
    }
}

/// Prepares an upstream response for forwarding to the client.
pub(crate) fn passed_on(mut response: Response<Incoming>) -> ProxyResponse {
    remove_hop_by_hop_headers(response.headers_mut());
    *response.version_mut() = hyper::Version::HTTP_11;
    response.map(Either::Left)
}
