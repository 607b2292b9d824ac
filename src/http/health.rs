//! `/healthz`: the process answers. `/readyz`: it is worth asking.

use actix_web::{HttpResponse, Responder, web};

use super::error::{ApiError, Code};
use crate::system::System;

/// The process answers; nothing more is promised.
#[utoipa::path(get, path = "/healthz", tag = "system", responses((status = 200, body = String, description = "the process answers")))]
pub(crate) async fn healthz() -> impl Responder {
    HttpResponse::Ok()
        .content_type("text/plain; charset=utf-8")
        .body("ok\n")
}

/// It is worth asking: it is not stopping, not every language is off, and what it shows is up to date. Of a cluster whose broker is away
/// everything can be read, so its gateways are ready, although submissions are answered with 503.
#[utoipa::path(get, path = "/readyz", tag = "system",
    responses((status = 200, body = String, description = "it answers, and is up to date"), (status = 503, body = super::error::ErrorBody)))]
pub(crate) async fn readyz(system: web::Data<System>) -> Result<HttpResponse, ApiError> {
    if system.is_draining() {
        return Err(ApiError::new(Code::Draining, "the server is stopping"));
    }
    if let Some(trouble) = system.trouble() {
        return Err(ApiError::new(Code::Busy, trouble));
    }
    Ok(HttpResponse::Ok()
        .content_type("text/plain; charset=utf-8")
        .body("ready\n"))
}
