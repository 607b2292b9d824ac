//! The HTTP server: routes, limits, the guard around everything.

use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use actix_cors::Cors;
use actix_web::dev::{Server, ServerHandle};
use actix_web::error::QueryPayloadError;
use actix_web::http::header::{LOCATION, RETRY_AFTER};
use actix_web::middleware::from_fn;
use actix_web::{App, HttpServer, web};
use metrics_exporter_prometheus::PrometheusHandle;
use rustls::ServerConfig;

use super::connections::{self, Patience};
use super::crowding::Crowd;
use super::error::{ApiError, Code};
use super::{create, guard, origin, rate_limits, routes};
use crate::config::model::Config;
use crate::system::System;

/// Bodies of requests that are no submissions.
const SMALL_BODY: usize = 4 << 10;

/// A server that listens.
pub(crate) struct Running {
    /// Where it listens; the port is the real one when 0 was asked for.
    pub(crate) address: SocketAddr,
    handle: ServerHandle,
}

impl Running {
    /// Lets a server that is bound serve.
    pub(super) fn spawn(address: SocketAddr, server: Server, name: &'static str) -> Self {
        let handle = server.handle();
        actix::spawn(async move {
            if let Err(error) = server.await {
                tracing::error!(name, %error, "a listener ended");
            }
        });
        Self { address, handle }
    }

    /// Accepts no more connections, lets requests end, then returns.
    pub(crate) async fn stop(&self) {
        self.handle.stop(true).await;
    }
}

/// Starts to serve.
///
/// # Errors
/// When the listener cannot be used.
pub(crate) fn start(
    config: &Config,
    system: &web::Data<System>,
    counters: PrometheusHandle,
    listener: TcpListener,
    tls: Option<ServerConfig>,
) -> std::io::Result<Running> {
    let address = listener.local_addr()?;

    let counters = web::Data::new(counters);
    let system = system.clone();
    let http = config.http.clone();
    let workers = match http.workers {
        0 => std::thread::available_parallelism()?.get(),
        workers => workers,
    };
    let max_body = http.max_body.bytes();
    let patience = Patience {
        request: http.request_timeout.0,
        idle: http.keep_alive.0,
        acknowledgement: config.websocket.user_timeout.0,
    };
    let (crowd, host) = (Crowd::default(), system.clone());
    let server = HttpServer::new(move || {
        App::new()
            .wrap(cors(system.clone()))
            .wrap(from_fn(guard::guard))
            .app_data(web::PayloadConfig::new(max_body))
            .app_data(system.clone())
            .app_data(web::Data::from(system.service().clone()))
            .app_data(web::Data::from(system.service().access().clone()))
            .app_data(counters.clone())
            .app_data(
                web::JsonConfig::default()
                    .limit(SMALL_BODY)
                    .error_handler(|error, _| ApiError::from(&error).into()),
            )
            .app_data(
                web::QueryConfig::default().error_handler(|error, _| bad_query(&error).into()),
            )
            .configure(routes::configure)
    })
    .workers(workers)
    .max_connections(http.max_connections.div_ceil(workers))
    // Ours instead: connections.rs.
    .client_request_timeout(Duration::ZERO)
    .keep_alive(http.keep_alive.0)
    .shutdown_timeout(3)
    .disable_signals()
    .client_disconnect_timeout(Duration::from_secs(1))
    .on_connect(move |io, connection| {
        connections::watch(io, connection, patience);
        if let Some(stream) = connections::socket_of(io) {
            crowd.seat(stream, connection, &host);
        }
    });
    let server = match tls {
        Some(tls) => server
            .tls_handshake_timeout(patience.request)
            .listen_rustls_0_23(listener, tls)?,
        None => server.listen(listener)?,
    };
    Ok(Running::spawn(address, server.run(), "api"))
}

/// Lets the pages that may call this server do so: browsers ask first, and need to be told what they may read.
fn cors(system: web::Data<System>) -> Cors {
    // The cookie of something in front is not ours to hand to other pages.
    let cors = match system.http.behind_access_control {
        true => Cors::default(),
        false => Cors::default().supports_credentials(),
    };
    cors.allowed_origin_fn(move |_, head| origin::check(head.headers(), &system).is_ok())
        .allowed_methods(["GET", "HEAD", "POST", "PATCH", "DELETE"])
        .allow_any_header()
        .expose_headers([
            LOCATION,
            RETRY_AFTER,
            create::OFFSET,
            guard::REQUEST_ID,
            rate_limits::LEFT,
            rate_limits::POLICY,
        ])
        .max_age(3600)
}

fn bad_query(error: &QueryPayloadError) -> ApiError {
    ApiError::new(
        Code::InvalidRequest,
        format!("the query is not understood: {error}"),
    )
}
