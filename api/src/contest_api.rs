//! The routes of the ICPC Contest API. Its own specification describes them, so they are not in the
//! OpenAPI document. `tests/program/contests/secrecy.rs` fails if it lacks one of them.

mod domjudge;
mod reading;
mod writing;

use actix_web::http::header::{ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue};
use actix_web::middleware::NormalizePath;
use actix_web::{HttpResponse, HttpResponseBuilder, ResponseError, web};
use contests::contest_api::Version;
use gavel_server::system::System;
use serde_json::json;

use crate::error::ApiError;
use crate::routes::Routes;
use crate::v1::contests::logos;

/// The base path of each version, in matching order.
const BASES: [(&str, Version); 2] = [("/api/2026-01", Version::V2026), ("/api", Version::V2023)];

type ApiResult = Result<HttpResponse, ApiError>;

/// Registers the routes. They must follow all others below `/api`.
pub(crate) fn mount(app: &mut web::ServiceConfig) {
    domjudge::mount(app);
    for (base, version) in BASES {
        let mut all = Routes::default();
        all.add("GET ", reading::information);
        all.add("GET /contests", reading::contests);
        all.add("GET /contests/{id}", reading::contest);
        all.add("PATCH /contests/{id}", writing::patch);
        all.add("GET /contests/{id}/event-feed", reading::event_feed);
        all.add("GET /contests/{id}/{endpoint}", reading::endpoint);
        all.add("POST /contests/{id}/{endpoint}", writing::create);
        all.add("GET /contests/{id}/{endpoint}/{object}", reading::object);
        all.add(
            "GET /contests/{id}/submissions/{object}/files",
            reading::files,
        );
        all.add("GET /contests/{id}/teams/{team}/logo", logos::read);
        let scope = web::scope(base).app_data(web::ThinData(version));
        app.service(
            scope
                .configure(|app| all.mount(app))
                .wrap(NormalizePath::trim()),
        );
    }
}

/// Converts an error into a response, in the format of the Contest API if `path` belongs to it.
pub(crate) fn error_response(path: &str, error: &ApiError) -> HttpResponse {
    let first = path
        .strip_prefix("/api/")
        .and_then(|rest| rest.split('/').next());
    let response = error.error_response();
    if path != "/api"
        && !path.starts_with(domjudge::BASE)
        && !matches!(first, Some("" | "contests" | "2026-01"))
    {
        return response;
    }
    let body = json!({"code": response.status().as_u16(), "message": error.message()});
    response.set_body(body.to_string()).map_into_boxed_body()
}

/// Begins a response that every site may read. Browsers apply `*` only to requests without
/// credentials, so it is left out where such a request gets more than the public's view.
fn shared_response(system: &System) -> HttpResponseBuilder {
    let mut response = HttpResponse::Ok();
    if !system.http.behind_access_control
        && !system
            .service()
            .access()
            .is_authentication_disabled()
            .unwrap_or(true)
    {
        response.insert_header((ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*")));
    }
    response
}
