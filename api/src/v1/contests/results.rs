//! The resolver and the exports of a contest.

use actix_web::body::SizedStream;
use actix_web::http::header::ContentDisposition;
use actix_web::{HttpResponse, web};
use gavel_service::Service;
use gavel_service::contests::{Export, ExportFile, ExportQuery, ResolverView};
use judging::ids::ContestId;

use crate::cluster::pieces;
use crate::error::{ApiError, ErrorBody};
use crate::middleware::identity::Authenticated;
use crate::v1::problems::versions::next_piece;
use crate::v1::submissions::intake::Archive;

/// Returns the steps that reveal the frozen results from the bottom up, and the awards.
#[utoipa::path(get, path = "/api/v1/contests/{id}/resolver", operation_id = "read_resolver", tag = "contests",
    params(("id" = String, Path, description = "a contest's id")),
    responses((status = 200, body = ResolverView), (status = 404, body = ErrorBody)))]
pub(crate) async fn resolver(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<ResolverView>, ApiError> {
    let id = ContestId(id.into_inner());
    Ok(web::Json(service.resolver_view(&caller, &id).await?))
}

/// Downloads the results, the sources or the package of a contest.
#[utoipa::path(get, path = "/api/v1/contests/{id}/exports/{file}", operation_id = "export_contest", tag = "contests",
    params(("id" = String, Path, description = "a contest's id"), ("file" = inline(ExportFile), Path, description = "what to export"), ExportQuery),
    responses((status = 200, content((String = "text/tab-separated-values"), (String = "text/csv"), (String = "text/html"),
        (String = "application/x-ndjson"), (inline(Archive) = "application/zip"))),
        (status = 404, body = ErrorBody)))]
pub(crate) async fn export(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
    query: web::Query<ExportQuery>,
) -> Result<HttpResponse, ApiError> {
    let (id, name) = path.into_inner();
    let id = ContestId(id);
    let service = service.into_inner();
    let export = service.export_contest(&caller, &id, &name, &query).await?;
    let next = |export: &mut Export| next_piece(&mut export.content);
    Ok(HttpResponse::Ok()
        .content_type(export.media_type)
        .insert_header(ContentDisposition::attachment(format!("{id}-{name}")))
        .body(SizedStream::new(export.bytes, pieces(export, next))))
}
