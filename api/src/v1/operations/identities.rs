//! The report of the migration to permanent identities.

use actix_web::web;
use gavel_service::Service;
use gavel_service::identities::IdentityReport;

use crate::error::ApiError;
use crate::middleware::identity::Authenticated;

/// Lists the problem ids that had changed their meaning before the upgrade to version 0.3.0.
#[utoipa::path(get, path = "/api/v1/admin/identities", operation_id = "read_identity_report", tag = "admin",
    responses((status = 200, body = IdentityReport)))]
pub(crate) async fn report(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
) -> Result<web::Json<IdentityReport>, ApiError> {
    Ok(web::Json(service.identity_report(&caller).await?))
}
