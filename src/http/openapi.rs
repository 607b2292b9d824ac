//! `/api/openapi.json`: the interface, described by the handlers themselves.

use std::sync::LazyLock;

use actix_web::{HttpResponse, Responder};
use utoipa::OpenApi;

use super::{
    admin, contests, create, health, languages, metrics, problems, signing_in, submissions, system,
    uploads, verification,
};

/// The document.
#[derive(OpenApi)]
#[openapi(
    info(
        title = "Gavel",
        description = "A judge: programs in, verdicts with evidence out."
    ),
    paths(
        create::create,
        submissions::list,
        submissions::read,
        submissions::source,
        submissions::cancel,
        problems::list,
        problems::read,
        uploads::upload,
        uploads::versions,
        uploads::delete,
        uploads::delete_version,
        verification::verify,
        languages::list,
        contests::list,
        contests::read,
        contests::scoreboard,
        system::read,
        signing_in::sign_in,
        signing_in::sign_out,
        signing_in::whoami,
        admin::list_tenants,
        admin::add_tenant,
        admin::set_tenant,
        admin::remove_tenant,
        admin::adopt,
        admin::list_users,
        admin::add_user,
        admin::set_user,
        admin::remove_user,
        admin::set_password,
        admin::list_keys,
        admin::add_key,
        admin::revoke_key,
        health::healthz,
        health::readyz,
        metrics::metrics,
    )
)]
struct Document;

/// The document as JSON.
pub(crate) async fn document() -> impl Responder {
    static TEXT: LazyLock<String> =
        LazyLock::new(|| Document::openapi().to_json().unwrap_or_default());
    HttpResponse::Ok()
        .content_type("application/json")
        .body(TEXT.as_str())
}
