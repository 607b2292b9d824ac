//! Lists, downloads and deletes the versions of a problem.
#![expect(
    unused_qualifications,
    reason = "the path macro spells the type of the query out in full"
)]

use std::io::{self, Read};

use actix_web::body::SizedStream;
use actix_web::http::header::{CACHE_CONTROL, ContentDisposition};
use actix_web::{HttpResponse, web};
use gavel_server::system::System;
use gavel_service::jury::views::rejudgings::OutdatedVerdicts;
use gavel_service::paging::PageQuery;
use gavel_service::problems::{ProblemError, ProblemUses, VersionList};
use gavel_service::{Caller, Refusal, Service};
use judging::ids::{ContentHash, ProblemId};
use serde::Deserialize;
use utoipa::IntoParams;

use crate::cluster::pieces;
use crate::error::{ApiError, ErrorBody};
use crate::middleware::identity::Authenticated;
use crate::v1::submissions::intake::Archive;

/// The size of the pieces in which an archive is sent.
const PIECE_BYTES: u64 = 256 << 10;

/// The query of a deletion.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(rename_all = "camelCase")]
#[into_params(parameter_in = Query)]
pub(crate) struct DeleteQuery {
    /// Deletes it even if an ended contest, an open rejudging or a queued submission uses it.
    /// Results stay, and judging without it ends as JE.
    #[serde(default)]
    force: bool,
    /// Responds as the deletion would, and deletes nothing.
    #[serde(default)]
    dry_run: bool,
}

/// The query of a download.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct DownloadQuery {
    /// The hash of a version. Defaults to the active one.
    version: Option<String>,
}

/// Lists the versions of a problem, the newest first.
#[utoipa::path(get, path = "/api/v1/problems/{id}/versions", tag = "problems", params(("id" = String, Path, description = "a problem's id"), PageQuery),
    responses((status = 200, body = VersionList), (status = 404, body = ErrorBody)))]
pub(crate) async fn versions(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
    page: web::Query<PageQuery>,
) -> Result<web::Json<VersionList>, ApiError> {
    let id = ProblemId(id.into_inner());
    Ok(web::Json(service.versions(&caller, &id, &page).await?))
}

/// Counts the verdicts that came from other test data than the problem has now.
#[utoipa::path(get, path = "/api/v1/problems/{id}/outdated", operation_id = "outdated_verdicts", tag = "problems",
    params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = OutdatedVerdicts), (status = 404, body = ErrorBody)))]
pub(crate) async fn outdated(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<OutdatedVerdicts>, ApiError> {
    let id = ProblemId(id.into_inner());
    Ok(web::Json(service.outdated_verdicts(&caller, &id).await?))
}

/// Says which contests, open rejudgings and unjudged submissions use a problem, in all tenants.
#[utoipa::path(get, path = "/api/v1/problems/{id}/uses", operation_id = "problem_uses", tag = "problems",
    params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = ProblemUses), (status = 404, body = ErrorBody)))]
pub(crate) async fn uses(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<ProblemUses>, ApiError> {
    let id = ProblemId(id.into_inner());
    Ok(web::Json(service.problem_uses(&caller, &id).await?))
}

/// Downloads a version of a problem as a zip archive, which can be uploaded again.
#[utoipa::path(get, path = "/api/v1/problems/{id}/package", operation_id = "download_problem", tag = "problems",
    params(("id" = String, Path, description = "a problem's id"), DownloadQuery),
    responses((status = 200, body = inline(Archive), content_type = "application/octet-stream"), (status = 404, body = ErrorBody)))]
pub(crate) async fn download(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
    query: web::Query<DownloadQuery>,
) -> Result<HttpResponse, ApiError> {
    let version = query.version.as_deref().map(hash).transpose()?;
    let (name, file) = service
        .download_package(&caller, &ProblemId(id.into_inner()), version)
        .await?;
    let length = file
        .metadata()
        .map_err(|error| ApiError::internal("read an archive", &error))?
        .len();
    Ok(HttpResponse::Ok()
        .content_type("application/octet-stream")
        .insert_header(ContentDisposition::attachment(format!("{name}.zip")))
        .insert_header((CACHE_CONTROL, "no-store"))
        .body(SizedStream::new(length, pieces(file, next_piece))))
}

/// Deletes an uploaded problem with all its versions, unless an upcoming or running contest has it.
/// Judgements in progress finish normally.
#[utoipa::path(delete, path = "/api/v1/problems/{id}", tag = "problems", params(("id" = String, Path, description = "a problem's id"), DeleteQuery),
    responses((status = 204), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
pub(crate) async fn delete(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
    query: web::Query<DeleteQuery>,
) -> Result<HttpResponse, ApiError> {
    let id = ProblemId(id.into_inner());
    delete_versions(&system, &caller, &id, None, &query).await
}

/// Deletes one uploaded version of a problem. If it was active, the previous version becomes
/// active.
#[utoipa::path(delete, path = "/api/v1/problems/{id}/versions/{hash}", tag = "problems",
    params(("id" = String, Path, description = "a problem's id"), ("hash" = String, Path, description = "a content hash"), DeleteQuery),
    responses((status = 204), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody), (status = 412, body = ErrorBody)))]
pub(crate) async fn delete_version(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
    query: web::Query<DeleteQuery>,
) -> Result<HttpResponse, ApiError> {
    let (id, version) = path.into_inner();
    let id = ProblemId(id);
    let only = Some(hash(&version)?);
    delete_versions(&system, &caller, &id, only, &query).await
}

async fn delete_versions(
    system: &System,
    caller: &Caller,
    id: &ProblemId,
    only: Option<ContentHash>,
    query: &DeleteQuery,
) -> Result<HttpResponse, ApiError> {
    let service = system.service();
    let force = query.force;
    if query.dry_run {
        let preview = service.preview_problem_deletion(caller, id, only, force);
        preview.await?;
    } else {
        service.delete_problem(caller, id, only, force).await?;
        system.start_measuring_time_limits();
    }
    Ok(HttpResponse::NoContent().finish())
}

fn hash(text: &str) -> Result<ContentHash, Refusal> {
    text.parse().map_err(|_| ProblemError::NoVersion.into())
}

pub(crate) fn next_piece(file: &mut impl Read) -> io::Result<Option<Vec<u8>>> {
    let mut piece = Vec::new();
    let length = file.take(PIECE_BYTES).read_to_end(&mut piece)?;
    Ok((length > 0).then_some(piece))
}
