//! A judgehost's only HTTP endpoints: liveness, readiness and metrics. They expose no secrets.

use std::io;
use std::net::TcpListener;

use actix_web::{App, HttpResponse, HttpServer, web};
use metrics_exporter_prometheus::PrometheusHandle;

use super::error::{ApiError, Code};
use super::server::RunningServer;
use super::{health, metrics};
use gavel_server::system::System;

/// Starts the server.
///
/// # Errors
/// If the listener cannot be used.
pub(crate) fn start(
    system: &web::Data<System>,
    counters: PrometheusHandle,
    listener: TcpListener,
) -> io::Result<RunningServer> {
    let address = listener.local_addr()?;
    let max_connections = system.connections.members;
    let system = system.clone();
    let counters = web::Data::new(counters);
    let server = HttpServer::new(move || {
        App::new()
            .app_data(system.clone())
            .app_data(counters.clone())
            .route("/healthz", web::get().to(health::healthz))
            .route("/readyz", web::get().to(ready))
            .route("/metrics", web::get().to(metrics::render))
    })
    .workers(1)
    .max_connections(max_connections)
    .disable_signals()
    .listen(listener)?;
    Ok(RunningServer::spawn(address, server.run(), "health"))
}

async fn ready(system: web::Data<System>) -> Result<HttpResponse, ApiError> {
    match system.not_ready_reason() {
        Some(reason) => Err(ApiError::new(Code::Busy, reason)),
        None => Ok(HttpResponse::Ok().body("ready\n")),
    }
}
