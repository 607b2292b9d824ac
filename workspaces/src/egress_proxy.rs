//! The egress proxy, a workspace's only access to the network. It runs in the server and listens on
//! the workspace's loopback interface.
//!
//! **Invariant:** a secret is added only after a request has left the sandbox, and is sent only to
//! its configured URL.

mod guard;
mod secrets;

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt, Limited};
use hyper::body::{Body, Incoming};
use hyper::header::{HOST, HeaderValue};
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::net::{TcpListener, TcpStream, ToSocketAddrs};
use tokio::task::JoinSet;
use url::{Position, Url};
use uuid::Uuid;

use self::guard::Guard;
use crate::config::HostConfig;
use crate::http::{self, ProxyResponse, text_response};
use crate::link::ByteStream;
use crate::metered::{Meter, Metered};
use crate::profiles::Profile;

pub(crate) const PORT: u16 = 3128;
/// Clients reach this URL even if they ignore the proxy variables.
pub(crate) const PROGRESS_URL: &str = "http://127.0.0.1:3128/progress";
const PROXIED_PROGRESS_URL: &str = "http://gavel.internal/progress";
/// The maximum number of open connections. Further ones wait to be accepted.
const CONNECTIONS: usize = 64;

pub(crate) struct EgressProxy {
    pub(crate) id: Uuid,
    pub(crate) profile: Arc<Profile>,
    pub(crate) config: Arc<HostConfig>,
    pub(crate) meter: Arc<Meter>,
    pub(crate) requests: AtomicU64,
    pub(crate) progress: Box<dyn Fn(&Value) + Send + Sync>,
    /// Receives the explanation for each refused host.
    pub(crate) refused: Box<dyn Fn(&str) + Send + Sync>,
}

/// The client and upstream connections after a `CONNECT`. There is no upstream connection if this
/// proxy handles the tunnelled requests itself.
type Tunnel = Mutex<Option<(hyper::upgrade::OnUpgrade, Option<Metered>)>>;

impl EgressProxy {
    /// Serves proxy connections, or forwards all connections to `mirror` if one is given. Dropping
    /// the future closes all of them.
    pub(crate) async fn serve(self: Arc<Self>, listener: TcpListener, mirror: Option<Url>) {
        let mut open = JoinSet::new();
        loop {
            if open.len() >= CONNECTIONS {
                open.join_next().await;
            }
            if let Ok((stream, _)) = listener.accept().await {
                let this = Arc::clone(&self);
                match mirror.clone() {
                    Some(url) => open.spawn(this.forward(stream, url)),
                    None => open.spawn(this.converse(Box::new(stream), true)),
                };
            }
            // Limit the connection rate, because the proxy's work takes CPU time from judging.
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    async fn forward(self: Arc<Self>, mut inside: TcpStream, mirror: Url) {
        if self.admit().await
            && let Ok(mut outside) = self.reach(&mirror).await
        {
            // The client notices a failure as a closed connection.
            let _ = tokio::io::copy_bidirectional(&mut inside, &mut outside).await;
        }
    }

    /// Counts a request. Beyond the limit, it returns false after a delay.
    async fn admit(&self) -> bool {
        let is_admitted = self.requests.fetch_add(1, Ordering::Relaxed) < self.profile.requests;
        if !is_admitted {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        is_admitted
    }

    fn converse(
        self: Arc<Self>,
        stream: Box<dyn ByteStream>,
        may_tunnel: bool,
    ) -> BoxFuture<'static, ()> {
        async move {
            let tunnel = Tunnel::default();
            http::serve(stream, |request| {
                self.response(request, may_tunnel.then_some(&tunnel))
            })
            .await;
            let Some((inside, outside)) = tunnel.into_inner() else {
                return;
            };
            match (inside.await.map(TokioIo::new), outside) {
                (Ok(mut inside), Some(mut outside)) => {
                    drop(tokio::io::copy_bidirectional(&mut inside, &mut outside).await)
                }
                // Node.js tunnels plain HTTP too.
                (Ok(inside), None) => self.converse(Box::new(inside), false).await,
                (Err(_), _) => {}
            }
        }
        .boxed()
    }

    async fn response(&self, request: Request<Incoming>, tunnel: Option<&Tunnel>) -> ProxyResponse {
        if !self.admit().await {
            return text_response(
                StatusCode::TOO_MANY_REQUESTS,
                "this workspace has reached its request limit\n",
            );
        }
        let response = self.pass(request, tunnel).await;
        metrics::counter!("gavel_workspace_requests_total", "passed" => response.is_ok().to_string())
            .increment(1);
        response.unwrap_or_else(|error| {
            tracing::info!(workspace = %self.id, error = %format_args!("{:.300}", error.to_string()), "an outbound workspace request failed");
            let status = if error.kind() == ErrorKind::PermissionDenied { StatusCode::FORBIDDEN } else { StatusCode::BAD_GATEWAY };
            text_response(status, format!("{error}\n"))
        })
    }

    async fn pass(
        &self,
        mut request: Request<Incoming>,
        tunnel: Option<&Tunnel>,
    ) -> io::Result<ProxyResponse> {
        // TRACE would echo the request, including the secret.
        let is_echo = ["TRACE", "TRACK"]
            .iter()
            .any(|it| it.eq_ignore_ascii_case(request.method().as_str()));
        let mut url = target(&request)
            .filter(|_| !is_echo)
            .ok_or(ErrorKind::PermissionDenied)?;
        let name = url.host_str().and_then(|it| it.strip_suffix(".internal"));
        let secret = self
            .config
            .secrets
            .iter()
            .find(|it| Some(&*it.name) == name && self.profile.secrets.contains(&it.name));
        if request.method() == Method::CONNECT {
            let tunnel = tunnel.ok_or(ErrorKind::PermissionDenied)?;
            let outside = if secret.is_some() || name == Some("gavel") {
                None
            } else {
                Some(self.reach(&url).await?)
            };
            *tunnel.lock() = Some((hyper::upgrade::on(request), outside));
            return Ok(text_response(StatusCode::OK, ""));
        }
        if [PROGRESS_URL, PROXIED_PROGRESS_URL].contains(&url.as_str()) {
            return Ok(self.report(request.into_body()).await);
        }
        http::remove_hop_by_hop_headers(request.headers_mut());
        let stream = if let Some(secret) = secret {
            url = secret.target(&url[Position::BeforePath..])?;
            let (name, value) = secret.line()?;
            request.headers_mut().insert(name, value);
            self.connect(&url, format!("{}:{}", host(&url).0, host(&url).1))
                .await?
        } else {
            self.reach(&url).await?
        };
        *request.uri_mut() = url[Position::BeforePath..]
            .parse()
            .map_err(io::Error::other)?;
        request.headers_mut().insert(
            HOST,
            HeaderValue::from_str(&url[Position::BeforeHost..Position::AfterPort])
                .map_err(io::Error::other)?,
        );
        let mut sender = http::client(secrets::secured(stream, &url).await?).await?;
        let mut response = http::passed_on(
            sender
                .send_request(request)
                .await
                .map_err(io::Error::other)?,
        );
        if let Some(secret) = secret {
            response.headers_mut().remove(&secret.header);
        }
        Ok(response)
    }

    async fn report(&self, body: Incoming) -> ProxyResponse {
        const MAX_BYTES: usize = 64 << 10;
        let body = match body.size_hint().lower() <= MAX_BYTES as u64 {
            true => Limited::new(body, MAX_BYTES).collect().await.ok(),
            false => None,
        };
        let body = body.map(|it| it.to_bytes()).unwrap_or_default();
        match judging::json::parse(&body) {
            Ok(report @ Value::Object(_)) => {
                (self.progress)(&report);
                text_response(StatusCode::NO_CONTENT, "")
            }
            _ => text_response(
                StatusCode::BAD_REQUEST,
                "send JSON of at most 64 KiB with progress, status, logs\n",
            ),
        }
    }

    async fn reach(&self, url: &Url) -> io::Result<Metered> {
        let (name, port) = host(url);
        let registries = &self.config.registries;
        let mut hosts = self.profile.hosts.clone();
        if self.profile.registries {
            if registries.is_mirror(name, port) {
                return self.connect(url, format!("{name}:{port}")).await;
            }
            hosts.extend_from_slice(&registries.hosts);
        }
        let guard = Guard {
            hosts: &hosts,
            allow: &self.config.allow,
            advice: &self.advice(name, port),
        };
        let resolve = |name: String| async {
            Ok(tokio::net::lookup_host((name, 0))
                .await?
                .map(|it| it.ip())
                .collect())
        };
        let addresses = guard
            .addresses(name, port, resolve)
            .await
            .inspect_err(|error| {
                if error.kind() == ErrorKind::PermissionDenied {
                    (self.refused)(&error.to_string());
                }
            })?;
        self.connect(url, &addresses[..]).await
    }

    /// Names the setting that would allow a host.
    fn advice(&self, name: &str, port: u16) -> String {
        let entry = match port {
            80 | 443 => name.to_owned(),
            _ => format!("{name}:{port}"),
        };
        if self.profile.clones {
            format!("add https://{entry}/ to workspaces.repositories")
        } else if self.profile.registries {
            let entry = crate::registries::name_of(&entry).unwrap_or(&entry);
            format!("add {entry} to workspaces.registries")
        } else {
            format!("add {entry} to the key hosts in the profile's file")
        }
    }

    async fn connect(&self, url: &Url, addresses: impl ToSocketAddrs) -> io::Result<Metered> {
        let stream =
            tokio::time::timeout(Duration::from_secs(20), TcpStream::connect(addresses)).await??;
        stream.set_nodelay(true)?;
        let mut stream = self.meter.count(stream)?;
        stream.to = Some((self.id, host(url).0.to_owned()));
        Ok(stream)
    }
}

fn host(url: &Url) -> (&str, u16) {
    (
        url.host_str().unwrap_or_default(),
        url.port_or_known_default().unwrap_or_default(),
    )
}

fn target(request: &Request<Incoming>) -> Option<Url> {
    let uri = request.uri();
    let authority = uri
        .authority()
        .map(|it| it.as_str())
        .or_else(|| request.headers().get(HOST)?.to_str().ok())?;
    let scheme = if uri.scheme_str() == Some("https") {
        "https"
    } else {
        "http"
    };
    Url::parse(&format!(
        "{scheme}://{authority}{}",
        uri.path_and_query().map_or("/", |it| it.as_str())
    ))
    .ok()
}
