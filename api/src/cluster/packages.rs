//! The routes that serve problem packages. Receivers verify them, because files in a configured
//! directory can change at any time.
//!
//! **Invariant**: a response holds its package, which keeps the files of a version that is deleted
//! during the transfer.

use std::sync::Arc;

use actix_web::{HttpResponse, web};
use actors::problems::UploadError;
use cluster::transfer::{FileStream, ManifestStream, wire};
use judging::ids::ContentHash;
use judging::packages::{PackageEntry, ProblemPackage, list_package_entries};

use super::{ClusterState, absent, parse, pieces};
use crate::error::ApiError;

/// Streams the manifest of a package.
pub(super) async fn package(
    state: web::Data<ClusterState>,
    hash: web::Path<String>,
) -> Result<HttpResponse, ApiError> {
    let (held, members) = open(state.clone(), parse(&hash)?).await?;
    let limits = state.problems.measured_limits().get(&held);
    let mut response = HttpResponse::Ok();
    if let Some(Ok(limits)) = limits.as_ref().map(serde_json::to_string) {
        response.insert_header((wire::TIME_LIMITS_HEADER, limits));
    }
    let manifest = ManifestStream::new(members);
    let body = pieces((held, manifest), |(_, manifest)| manifest.next_chunk());
    Ok(response
        .content_type(wire::MANIFEST_MEDIA_TYPE)
        .streaming(body))
}

/// Streams the contents of the files that the body selects.
pub(super) async fn files(
    state: web::Data<ClusterState>,
    hash: web::Path<String>,
    selection: web::Bytes,
) -> Result<HttpResponse, ApiError> {
    let (held, members) = open(state, parse(&hash)?).await?;
    let files = FileStream::new(members, &selection);
    Ok(HttpResponse::Ok()
        .content_type("application/octet-stream")
        .streaming(pieces((held, files), |(_, files)| files.next_chunk())))
}

/// Finds a package in the library or among the uploads that are being tried, and lists its files.
async fn open(
    state: web::Data<ClusterState>,
    hash: ContentHash,
) -> Result<(Arc<ProblemPackage>, Vec<PackageEntry>), ApiError> {
    let opened = web::block(move || {
        let package = match (
            state.problems.find_by_hash(hash),
            state.builds.trials.package(hash),
        ) {
            (Ok(Some(package)), _) | (_, Some(package)) => package,
            (Ok(None), None) => return Err(absent()),
            (Err(UploadError::Package(broken)), None) => {
                return Err(ApiError::internal("read a package", &broken.message));
            }
            (Err(error), None) => return Err(ApiError::internal("find a package", &error)),
        };
        let listed = list_package_entries(&package.root, &package.leniency);
        let listed = listed.map_err(|error| ApiError::internal("list a package", &error))?;
        Ok((package, listed))
    });
    let opened = opened.await;
    opened.map_err(|error| ApiError::internal("open a package", &error))?
}
