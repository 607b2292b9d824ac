//! Serves the web UI built from `web/`, embedded in the binary or from `http.page`. It contains no
//! data, so it needs no authentication.

use std::borrow::Cow;
use std::io::Read;
use std::path::Path;

use actix_web::http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_SECURITY_POLICY, VARY,
};
use actix_web::{HttpRequest, HttpResponse, web};
use rust_embed::RustEmbed;

use super::error::ApiError;
use super::routes::Routes;
use gavel_server::system::System;
use gavel_service::Refusal;

// Declares `Built`, the embedded files of the web UI. `build.rs` chooses their directory.
include!(concat!(env!("OUT_DIR"), "/web_ui.rs"));

/// The routes of `web/src/Pages.svelte`.
const ADDRESSES: [&str; 10] = [
    "GET /apps",
    "GET /jobs",
    "GET /jobs/{id}",
    "GET /",
    "GET /progress",
    "GET /run",
    "GET /sign-in",
    "GET /system",
    "GET /problems/{id}",
    "GET /contests/{rest:.+}",
];
/// The editor and the terminal create style sheets, so styles get a nonce. Scripts do not.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self' 'nonce-NONCE'; img-src 'self' data:; font-src 'self'; \
    connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

pub(super) fn add(all: &mut Routes) {
    ADDRESSES.into_iter().for_each(|line| all.add(line, index));
    all.add(r"GET /assets/{name:[\w.-]+}", asset);
}

async fn index(system: web::Data<System>) -> HttpResponse {
    let html = read(&system.http.page, "index.html").await;
    let html = String::from_utf8_lossy(
        html.as_deref()
            .unwrap_or(include_bytes!("web_ui/missing.html")),
    );
    let nonce = uuid::Uuid::new_v4().simple().to_string();
    HttpResponse::Ok()
        .content_type("text/html; charset=utf-8")
        .insert_header((CONTENT_SECURITY_POLICY, POLICY.replace("NONCE", &nonce)))
        .insert_header(("cross-origin-opener-policy", "same-origin"))
        .body(html.replace("NONCE", &nonce))
}

/// Serves an asset. Assets are stored compressed and named by content hash.
async fn asset(
    system: web::Data<System>,
    request: HttpRequest,
    name: web::Path<String>,
) -> Result<HttpResponse, ApiError> {
    let packed = read(&system.http.page, &format!("assets/{name}.gz"))
        .await
        .ok_or(Refusal::NoSuch("file"))?;
    let mut response = HttpResponse::Ok();
    response
        .insert_header((CACHE_CONTROL, "public, max-age=31536000, immutable"))
        .insert_header((VARY, "Accept-Encoding"));
    response.content_type(match name.rsplit('.').next() {
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("woff2") => "font/woff2",
        _ => "text/plain; charset=utf-8",
    });
    let accepted = request
        .headers()
        .get(ACCEPT_ENCODING)
        .and_then(|it| it.to_str().ok());
    if accepted.is_some_and(|it| it.contains("gzip")) {
        return Ok(response
            .insert_header((CONTENT_ENCODING, "gzip"))
            .body(packed));
    }
    let mut plain = Vec::new();
    flate2::read::GzDecoder::new(&*packed)
        .read_to_end(&mut plain)
        .map_err(|error| ApiError::internal("unpack an asset", &error))?;
    Ok(response.body(plain))
}

/// Whether this build contains the web UI.
#[must_use]
pub fn has_built_in_web_ui() -> bool {
    Built::get("index.html").is_some()
}

async fn read(directory: &Path, name: &str) -> Option<Cow<'static, [u8]>> {
    if directory.as_os_str().is_empty() {
        return Built::get(name).map(|file| file.data);
    }
    tokio::fs::read(directory.join(name))
        .await
        .ok()
        .map(Cow::Owned)
}
