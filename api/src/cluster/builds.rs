//! The routes through which judgehosts [build tests and try uploads](cluster::transfer::builds).

use actix_web::body::SizedStream;
use actix_web::{HttpRequest, HttpResponse, web};
use cluster::transfer::PackageTar;
use cluster::transfer::builds::{BuildClaim, TrialClaim, unpack_tests};
use gavel_service::Refusal;
use judging::packages::AllowedDeviations;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use super::{ClusterState, absent, pieces};
use crate::error::{ApiError, Code};
use crate::v1::problems::uploads::save_body;

/// What an archive of tests may need beyond their size: headers, and the copies that are samples.
const OVERHEAD_BYTES: u64 = 256 << 20;

/// Gives a waiting build to the judgehost that the body names.
pub(super) async fn claim(
    state: web::Data<ClusterState>,
    body: web::Bytes,
) -> Result<web::Json<Option<BuildClaim>>, ApiError> {
    Ok(web::Json(state.builds.claim(parse(&body)?)))
}

/// Records progress or a failure, and says whether the attempt is still wanted.
pub(super) async fn report(
    state: web::Data<ClusterState>,
    token: web::Path<Uuid>,
    body: web::Bytes,
) -> Result<web::Json<bool>, ApiError> {
    Ok(web::Json(state.builds.report(*token, parse(&body)?)))
}

/// Streams the files of a build as a tar archive.
pub(super) async fn files(
    state: web::Data<ClusterState>,
    token: web::Path<Uuid>,
) -> Result<HttpResponse, ApiError> {
    let (dir, _) = state.builds.dir_and_max_bytes(*token).ok_or_else(absent)?;
    let tar = web::block(move || PackageTar::of(&dir, &AllowedDeviations::for_imported()))
        .await
        .map_err(|error| ApiError::internal("list a build", &error))?
        .map_err(|error| ApiError::internal("list a build", &error))?;
    let body = SizedStream::new(tar.length(), pieces(tar, PackageTar::next_chunk));
    Ok(HttpResponse::Ok()
        .content_type("application/x-tar")
        .body(body))
}

/// Receives the tests as a tar archive.
pub(super) async fn tests(
    state: web::Data<ClusterState>,
    token: web::Path<Uuid>,
    request: HttpRequest,
    body: web::Payload,
) -> Result<web::Json<bool>, ApiError> {
    let (_, max_bytes) = state.builds.dir_and_max_bytes(*token).ok_or_else(absent)?;
    let dir = state.problems.create_staging_dir().map_err(Refusal::from)?;
    let archive = dir.path().join("tests.tar");
    let max_bytes = max_bytes.saturating_add(OVERHEAD_BYTES);
    save_body(&request, body, &archive, max_bytes).await?;
    let dir = web::block(move || unpack_tests(&archive, &dir).map(|()| dir))
        .await
        .map_err(|error| ApiError::internal("unpack tests", &error))?
        .map_err(|error| ApiError::internal("unpack tests", &error))?;
    Ok(web::Json(state.builds.finish(*token, Ok(dir))))
}

/// Gives a waiting trial to the judgehost that the body names.
pub(super) async fn claim_trial(
    state: web::Data<ClusterState>,
    body: web::Bytes,
) -> Result<web::Json<Option<TrialClaim>>, ApiError> {
    Ok(web::Json(state.builds.trials.claim(parse(&body)?)))
}

/// Records the result of a trial, which is null while it runs. Says whether it is still wanted.
pub(super) async fn report_trial(
    state: web::Data<ClusterState>,
    token: web::Path<Uuid>,
    body: web::Bytes,
) -> Result<web::Json<bool>, ApiError> {
    Ok(web::Json(state.builds.trials.report(*token, parse(&body)?)))
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, ApiError> {
    serde_json::from_slice(body)
        .map_err(|error| ApiError::new(Code::MalformedJson, error.to_string()))
}
