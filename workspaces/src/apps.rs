//! The reverse proxy for apps. It forwards HTTP and WebSocket requests to the port of the workspace
//! that the `Host` header names.
//!
//! **Invariant:** apps are untrusted. An app's content is served only under its own host name, and
//! this listener serves nothing of the judge itself.

mod address;
mod dotfiles;

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::Limited;
use hyper::body::{Body, Incoming};
use hyper::client::conn::http1::SendRequest;
use hyper::header::{self, HeaderName, HeaderValue};
use hyper::upgrade::OnUpgrade;
use hyper::{HeaderMap, Method, Request, StatusCode};
use hyper_util::rt::TokioIo;
use judging::ids::ContentHash;
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

pub use self::address::{AppUrlPattern, is_app_origin};
use crate::directory::WorkspaceDirectory;
use crate::http::{self, ProxyResponse, text_response};
use crate::link::StreamTarget;
use crate::state::{Reason, State, Workspace};

/// The name of the query parameter, and later the cookie, that holds the token of a signed app.
const TOKEN: &str = "gavel_token";
const MAX_BODY: usize = 32 << 20;
/// How long an app may take to send the response headers.
const RESPONSE_TIMEOUT: Duration = Duration::from_mins(2);

const CLEAR_SITE_DATA: HeaderName = HeaderName::from_static("clear-site-data");
const ORIGIN_AGENT_CLUSTER: HeaderName = HeaderName::from_static("origin-agent-cluster");
const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

/// The settings and dependencies of the app listener.
pub struct AppListener {
    /// The directory in which apps are looked up.
    pub directory: Arc<WorkspaceDirectory>,
    /// The pattern of the apps' host names.
    pub addresses: AppUrlPattern,
    /// The maximum number of open connections. Further ones wait to be accepted.
    pub max_connections: usize,
    /// Whether a peer is a trusted proxy, whose `X-Forwarded-For` header is kept.
    pub is_proxy: Box<dyn Fn(IpAddr) -> bool + Send + Sync>,
}

/// One client connection.
struct ClientConnection {
    apps: Arc<AppListener>,
    /// The client's IP address.
    peer: HeaderValue,
    is_proxy: bool,
    /// The app that the previous request was for.
    last: Mutex<Option<AppConnection>>,
    upgraded: Mutex<Option<(OnUpgrade, OnUpgrade, watch::Receiver<Workspace>)>>,
}

/// An app and the reusable connection to it. A browser sends many requests in a row to one app.
struct AppConnection {
    host: HeaderValue,
    state: watch::Receiver<Workspace>,
    kept: Option<SendRequest<Limited<Incoming>>>,
}

impl AppListener {
    /// Accepts and serves connections. Never returns.
    pub async fn serve(self: Arc<Self>, listener: TcpListener) {
        let mut visits = JoinSet::new();
        loop {
            tokio::select! {
                Some(_) = visits.join_next() => {}
                accepted = listener.accept(), if visits.len() < self.max_connections => match accepted {
                    Ok((stream, peer)) => drop(visits.spawn(Arc::clone(&self).visit(stream, peer.ip()))),
                    Err(_) => tokio::time::sleep(Duration::from_millis(50)).await,
                },
            }
        }
    }

    async fn visit(self: Arc<Self>, stream: TcpStream, peer: IpAddr) -> Option<()> {
        stream.set_nodelay(true).ok()?;
        rustix::net::sockopt::set_tcp_user_timeout(&stream, 60_000).ok()?;
        let visit = ClientConnection {
            peer: peer.to_string().parse().ok()?,
            is_proxy: (self.is_proxy)(peer),
            apps: self,
            last: Mutex::default(),
            upgraded: Mutex::default(),
        };
        http::serve(stream, |request| visit.response(request)).await;
        let (visitor, app, mut state) = visit.upgraded.into_inner()?;
        let mut visitor = TokioIo::new(visitor.await.ok()?);
        let mut app = TokioIo::new(app.await.ok()?);
        tokio::select! { _ = tokio::io::copy_bidirectional(&mut visitor, &mut app) => None, _ = state.wait_for(|it| it.status.has_ended()) => None }
    }
}

impl ClientConnection {
    async fn response(&self, request: Request<Incoming>) -> ProxyResponse {
        let Some(mut asked) = self.asked(&request) else {
            return notice(
                StatusCode::NOT_FOUND,
                "There is no app here",
                "Its address may be mistyped.",
            );
        };
        if let Some(response) = self.instead(&request, &asked.state.borrow()) {
            return response;
        }
        let passed = tokio::time::timeout(RESPONSE_TIMEOUT, self.pass(request, &mut asked)).await;
        *self.last.lock() = Some(asked);
        match passed {
            Ok(Ok(response)) => response,
            Ok(Err(error)) => notice(
                StatusCode::BAD_GATEWAY,
                "This app is not responding",
                &error.to_string(),
            ),
            Err(_) => notice(
                StatusCode::GATEWAY_TIMEOUT,
                "This app is not responding",
                "The request timed out after two minutes.",
            ),
        }
    }

    /// Looks up the app that a request is for.
    fn asked(&self, request: &Request<Incoming>) -> Option<AppConnection> {
        let host = request.headers().get(header::HOST);
        let host = host.filter(|_| request.method() != Method::CONNECT)?;
        let last = self.last.lock().take();
        // A workspace that was removed from the directory gets no more updates, so look it up
        // again.
        last.filter(|it| it.host == host && it.state.has_changed().is_ok())
            .or_else(|| {
                let id = self.apps.addresses.app(host.to_str().ok()?)?;
                let state = self.apps.directory.watch(id);
                Some(AppConnection {
                    // Copy the value, so that it does not keep the connection's read buffer alive.
                    host: HeaderValue::from_bytes(host.as_bytes()).ok()?,
                    state: state.filter(|it| it.borrow().head.is_app)?,
                    kept: None,
                })
            })
    }

    /// Returns the proxy's own response if the request must not be forwarded to the app.
    fn instead(
        &self,
        request: &Request<Incoming>,
        Workspace { head, status }: &Workspace,
    ) -> Option<ProxyResponse> {
        if let Some(reason) = status.reason {
            let text = match reason {
                Reason::Expired => "Its time is up.",
                Reason::Cancelled => "Its owner has removed it.",
                Reason::Idle => "It was not used for too long.",
                Reason::Completed | Reason::Failed | Reason::Limit => "It has stopped running.",
            };
            return Some(with(
                notice(StatusCode::GONE, "This app is gone", text),
                "clear-site-data",
                "\"storage\"",
            ));
        }
        if status.state < State::Ready {
            return Some(retry_notice(
                "This app is being created",
                &format!("{} %", status.progress),
            ));
        }
        if status.restarting {
            let title = match status.is_applying_follow_up_prompt() {
                true => "This app is being changed",
                false => "This app is restarting",
            };
            return Some(retry_notice(title, "Please wait."));
        }
        if status.hides_dotfiles && dotfiles::is_hidden(request.uri().path()) {
            return Some(text_response(StatusCode::NOT_FOUND, "404 Not Found\n"));
        }
        if request.body().size_hint().lower() > MAX_BODY as u64 {
            return Some(text_response(
                StatusCode::PAYLOAD_TOO_LARGE,
                "the request body exceeds the limit of 32 MiB\n",
            ));
        }
        let pair = format!("{TOKEN}={}", head.token?);
        // Compare hashes, so that the timing reveals nothing about the token.
        let is_it =
            |given: &[u8]| ContentHash::of(given.trim_ascii()) == ContentHash::of(pair.as_bytes());
        if request.uri().query().is_some_and(|it| is_it(it.as_bytes())) {
            let secure = if self.apps.addresses.scheme == "https" {
                "; Secure"
            } else {
                ""
            };
            return Some(with(
                with(text_response(StatusCode::SEE_OTHER, ""), "location", "/"),
                "set-cookie",
                &format!("{pair}; Path=/; HttpOnly; SameSite=Lax{secure}"),
            ));
        }
        let mut cookies = request
            .headers()
            .get_all(header::COOKIE)
            .iter()
            .flat_map(|it| it.as_bytes().split(|it| *it == b';'));
        (!cookies.any(is_it)).then(|| {
            notice(
                StatusCode::FORBIDDEN,
                "This app is private",
                "Open it with the full link, including the token.",
            )
        })
    }

    async fn pass(
        &self,
        mut request: Request<Incoming>,
        asked: &mut AppConnection,
    ) -> io::Result<ProxyResponse> {
        let wants_socket = request
            .headers()
            .get(header::UPGRADE)
            .is_some_and(|it| it.as_bytes().eq_ignore_ascii_case(b"websocket"));
        let visitor = wants_socket.then(|| hyper::upgrade::on(&mut request));
        self.forward(request.headers_mut(), &asked.host, wants_socket);
        let mut response = self
            .send(asked, request.map(|body| Limited::new(body, MAX_BODY)))
            .await?;
        // An app may set cookies only for its own host, and must not clear those of other hosts.
        without(response.headers_mut(), header::SET_COOKIE, |at, name| {
            at > 0 && name.eq_ignore_ascii_case(b"domain")
        });
        response.headers_mut().remove(CLEAR_SITE_DATA);
        response.headers_mut().insert(
            ORIGIN_AGENT_CLUSTER,
            const { HeaderValue::from_static("?1") },
        );
        // The URL is what grants access to the app, so it must not leak through `Referer`.
        response
            .headers_mut()
            .entry(header::REFERRER_POLICY)
            .or_insert(const { HeaderValue::from_static("same-origin") });
        if response.status() != StatusCode::SWITCHING_PROTOCOLS {
            return Ok(http::passed_on(response));
        }
        *self.upgraded.lock() = Some((
            visitor.ok_or(io::ErrorKind::InvalidData)?,
            hyper::upgrade::on(&mut response),
            asked.state.clone(),
        ));
        Ok(response.map(http_body_util::Either::Left))
    }

    async fn send(
        &self,
        asked: &mut AppConnection,
        mut request: Request<Limited<Incoming>>,
    ) -> io::Result<hyper::Response<Incoming>> {
        loop {
            let is_fresh = asked.kept.is_none();
            let mut app = match asked.kept.take() {
                Some(mut app) => {
                    if app.ready().await.is_ok() {
                        app
                    } else {
                        continue;
                    }
                }
                None => {
                    let head = asked.state.borrow().head.clone();
                    // This future is large and rarely needed, so it is boxed.
                    let stream_target =
                        Box::pin(self.apps.directory.open_stream(&head, StreamTarget::Port));
                    Box::pin(http::client(stream_target.await?)).await?
                }
            };
            match app.try_send_request(request).await {
                Ok(response) => {
                    asked.kept = Some(app);
                    return Ok(response);
                }
                // hyper returns the request only if none of it was sent, so a retry is safe.
                Err(mut error) => {
                    request = error
                        .take_message()
                        .filter(|_| !is_fresh)
                        .ok_or_else(|| io::Error::other(error.into_error()))?
                }
            }
        }
    }

    fn forward(&self, headers: &mut HeaderMap, host: &HeaderValue, wants_socket: bool) {
        http::remove_hop_by_hop_headers(headers);
        headers.remove(header::FORWARDED);
        without(headers, header::COOKIE, |_, name| {
            name == TOKEN.as_bytes() || name.ends_with(b"gavel_session")
        });
        if !self.is_proxy || !headers.contains_key(FORWARDED_FOR) {
            headers.insert(FORWARDED_FOR, self.peer.clone());
        }
        headers.insert(FORWARDED_HOST, host.clone());
        let scheme = HeaderValue::from_static(self.apps.addresses.scheme);
        headers.insert(FORWARDED_PROTO, scheme);
        if wants_socket {
            headers.insert(header::CONNECTION, HeaderValue::from_static("Upgrade"));
            headers.insert(header::UPGRADE, HeaderValue::from_static("websocket"));
        }
    }
}

/// Removes name-value pairs from a cookie header. `goes` selects them by position and name.
fn without(headers: &mut HeaderMap, header: HeaderName, goes: impl Fn(usize, &[u8]) -> bool) {
    for (_, line) in headers.iter_mut().filter(|it| *it.0 == header) {
        let pairs = line.as_bytes().split(|it| *it == b';').enumerate();
        let kept = pairs
            .filter(|(at, pair)| {
                !goes(
                    *at,
                    pair.split(|it| *it == b'=')
                        .next()
                        .unwrap_or_default()
                        .trim_ascii(),
                )
            })
            .map(|it| it.1);
        *line = HeaderValue::from_bytes(Vec::from_iter(kept).join(&b';').trim_ascii())
            .expect("parts of a valid header value are valid");
    }
}

fn notice(status: StatusCode, title: &str, text: &str) -> ProxyResponse {
    let page = include_str!("apps/notice.html")
        .replace("TITLE", title)
        .replace("TEXT", &quick_xml::escape::escape(text));
    with(
        with(
            text_response(status, page),
            "content-type",
            "text/html; charset=utf-8",
        ),
        "cache-control",
        "no-store",
    )
}

/// Returns a notice that browsers reload until the app responds.
fn retry_notice(title: &str, text: &str) -> ProxyResponse {
    with(
        notice(StatusCode::SERVICE_UNAVAILABLE, title, text),
        "refresh",
        "2",
    )
}

fn with(mut response: ProxyResponse, name: &'static str, value: &str) -> ProxyResponse {
    response
        .headers_mut()
        .insert(name, value.parse().expect("callers pass only ASCII"));
    response
}
