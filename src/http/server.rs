//! The HTTP server: routes, limits, the guard around everything.

use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use actix_cors::Cors;
use actix_web::dev::{Server, ServerHandle};
use actix_web::error::QueryPayloadError;
use actix_web::http::header::{LOCATION, RETRY_AFTER};
use actix_web::middleware::from_fn;
use actix_web::{App, FromRequest, Handler, HttpServer, Resource, Responder, web};
use metrics_exporter_prometheus::PrometheusHandle;

use super::connections::{self, Patience};
use super::error::{ApiError, Code};
use super::{
    contests, create, guard, health, languages, metrics, openapi, origin, problems, submissions,
    system, uploads, verification, websocket,
};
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
    let server = HttpServer::new(move || {
        App::new()
            .wrap(cors(http.allowed_origins.clone()))
            .wrap(from_fn(guard::guard))
            .app_data(web::PayloadConfig::new(max_body))
            .app_data(system.clone())
            .app_data(web::Data::from(system.service().clone()))
            .app_data(counters.clone())
            .app_data(
                web::JsonConfig::default()
                    .limit(SMALL_BODY)
                    .error_handler(|error, _| ApiError::from(&error).into()),
            )
            .app_data(
                web::QueryConfig::default().error_handler(|error, _| bad_query(&error).into()),
            )
            .configure(routes)
    })
    .workers(workers)
    .max_connections(http.max_connections.div_ceil(workers))
    // Ours instead: connections.rs.
    .client_request_timeout(Duration::ZERO)
    .keep_alive(http.keep_alive.0)
    .shutdown_timeout(3)
    .disable_signals()
    .client_disconnect_timeout(Duration::from_secs(1))
    .on_connect(move |io, connection| connections::watch(io, connection, patience))
    .listen(listener)?;
    Ok(Running::spawn(address, server.run(), "api"))
}

fn routes(app: &mut web::ServiceConfig) {
    app.service(read_at("/healthz", health::healthz))
        .service(read_at("/metrics", metrics::metrics))
        .service(
            read_at("/api/v1/submissions", submissions::list).route(web::post().to(create::create)),
        )
        .service(read_at("/api/v1/submissions/{id}", submissions::read))
        .service(read_at(
            "/api/v1/submissions/{id}/source",
            submissions::source,
        ))
        .service(
            web::resource("/api/v1/submissions/{id}/cancel")
                .route(web::post().to(submissions::cancel)),
        )
        .configure(problem_routes)
        .service(read_at("/api/v1/languages", languages::list))
        .service(read_at("/api/v1/contests", contests::list))
        .service(read_at("/api/v1/contests/{id}", contests::read))
        .service(read_at(
            "/api/v1/contests/{id}/scoreboard",
            contests::scoreboard,
        ))
        .service(read_at("/api/v1/system", system::read))
        .service(web::resource("/api/v1/system/faults").route(web::post().to(system::plant)))
        .service(read_at("/api/openapi.json", openapi::document))
        .service(read_at("/readyz", health::readyz))
        .service(web::resource("/ws").route(web::get().to(websocket::open)))
        .default_service(web::to(nothing_here));
}

fn problem_routes(app: &mut web::ServiceConfig) {
    app.service(read_at("/api/v1/problems", problems::list).route(web::post().to(uploads::upload)))
        .service(
            read_at("/api/v1/problems/{id}", problems::read)
                .route(web::delete().to(uploads::delete)),
        )
        .service(read_at("/api/v1/problems/{id}/versions", uploads::versions))
        .service(
            web::resource("/api/v1/problems/{id}/versions/{hash}")
                .route(web::delete().to(uploads::delete_version)),
        )
        .service(
            web::resource("/api/v1/problems/{id}/verify")
                .route(web::post().to(verification::verify)),
        );
}

/// Something that can be read; `HEAD` says how the answer would begin. Other methods are answered with those there are.
fn read_at<F, Args>(path: &str, handler: F) -> Resource
where
    F: Handler<Args>,
    Args: FromRequest + 'static,
    F::Output: Responder + 'static,
{
    web::resource(path)
        .route(web::get().to(handler.clone()))
        .route(web::head().to(handler))
}

/// Lets the pages that may call this server do so: browsers ask first, and need to be told what they may read.
fn cors(allowed: Vec<String>) -> Cors {
    Cors::default()
        .allowed_origin_fn(move |origin, _| {
            origin
                .to_str()
                .is_ok_and(|origin| origin::is_allowed(origin, &allowed))
        })
        .allowed_methods(["GET", "HEAD", "POST", "DELETE"])
        .allow_any_header()
        .expose_headers([LOCATION, RETRY_AFTER, create::OFFSET, guard::REQUEST_ID])
        .max_age(3600)
}

fn bad_query(error: &QueryPayloadError) -> ApiError {
    ApiError::new(
        Code::InvalidRequest,
        format!("the query is not understood: {error}"),
    )
}

async fn nothing_here() -> Result<actix_web::HttpResponse, ApiError> {
    Err(ApiError::new(
        Code::NotFound,
        "there is nothing at this address",
    ))
}
