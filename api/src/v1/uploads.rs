//! Uploads, lists and deletes versions of problem packages. An archive is streamed to disk under a
//! size limit and unpacked there. A package is used only after it is fully validated and durable.

#![expect(
    unused_qualifications,
    reason = "the path macro spells the type of the query out in full"
)]

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use actix_multipart::MultipartError;
use actix_web::http::StatusCode;
use actix_web::http::header::{CONTENT_DISPOSITION, ContentDisposition, LOCATION};
use actix_web::{HttpMessage, HttpRequest, HttpResponse, web};
use actors::problems::{Incoming, Staged, UploadError, Uploaded, Version};
use futures_util::{Stream, StreamExt};
use judging::ids::{ContentHash, ProblemId};
use judging::packages::Format;
use judging::packages::archives::{self, ArchiveError};
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, mpsc};
use utoipa::{IntoParams, ToSchema};

use super::intake::Archive;
use crate::error::{ApiError, Code};

use crate::middleware::identity::Authenticated;
use gavel_server::system::System;
use gavel_service::views::times;
use gavel_service::{Caller, Scope};

/// Limits concurrent uploads. Each may write up to `http.max_package` and is hashed on its own
/// thread.
static UPLOAD_PERMITS: Semaphore = Semaphore::const_new(2);
/// The number of chunks buffered between network and disk. A faster client has to wait.
const PIECES: usize = 16;
/// The temporary file name of an upload.
const ARCHIVE: &str = "upload.zip";

/// The query of an upload.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct UploadQuery {
    /// The problem's id. Defaults to the name of the archive's only directory, or else of the
    /// archive.
    id: Option<String>,
}

/// The query of a deletion.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct DeleteQuery {
    /// Deletes the problem even if a contest uses it or submissions are queued for it. Those
    /// submissions end as JE.
    #[serde(default)]
    force: bool,
}

/// An uploaded problem package.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct UploadedView {
    id: String,
    name: String,
    /// The content hash, which identifies this version.
    hash: String,
    /// `legacy`, `legacy-icpc`, `2025-09`.
    format: Format,
    testcases: usize,
    samples: usize,
    /// The number of jury submissions in the package.
    submissions: usize,
    /// Whether this version is new.
    created: bool,
    warnings: Vec<String>,
}

/// The versions of a problem.
#[derive(Serialize, ToSchema)]
pub(crate) struct Versions {
    /// Newest first.
    versions: Vec<VersionView>,
}

/// A version of a problem package.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct VersionView {
    /// Content hash.
    hash: String,
    /// Whether this version is used for judging.
    active: bool,
    /// `upload`, or `directory` for a package of the configured directories.
    source: &'static str,
    /// The upload time. Absent for a package from a configured directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    uploaded_at: Option<String>,
    name: String,
    testcases: usize,
}

/// Uploads a problem package.
///
/// Send a `.zip` or `.kpp` archive as the body or as a file of a multipart form. It becomes the
/// active version of the problem.
#[utoipa::path(post, path = "/api/v1/problems", tag = "problems", params(UploadQuery),
    request_body(content((inline(Archive) = "application/octet-stream")), description = "the archive; application/zip and multipart/form-data work too"),
    responses(
        (status = 201, body = UploadedView, description = "a new version"),
        (status = 200, body = UploadedView, description = "this version already exists"),
        (status = 400, body = crate::error::ErrorBody), (status = 413, body = crate::error::ErrorBody),
        (status = 415, body = crate::error::ErrorBody), (status = 422, body = crate::error::ErrorBody),
        (status = 503, body = crate::error::ErrorBody)))]
pub(crate) async fn upload(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    query: web::Query<UploadQuery>,
    body: web::Payload,
) -> Result<HttpResponse, ApiError> {
    caller.operates(Scope::Upload)?;
    if system.is_draining() {
        return Err(ApiError::new(Code::Draining, "the server is stopping")
            .retry_after(Duration::from_secs(5)));
    }
    let _permit = UPLOAD_PERMITS.try_acquire().map_err(|_| {
        ApiError::new(Code::Busy, "other packages are being uploaded")
            .retry_after(Duration::from_secs(5))
    })?;
    let named = query.into_inner().id.map(problem_id).transpose()?;
    let library = &system.problems;
    let received = library.incoming().map_err(refused)?;
    let incoming = library.incoming().map_err(refused)?;
    let archive = received.path().join(ARCHIVE);
    let file_name = receive(&system, &request, body, &archive).await?;
    let by_file = file_name.as_deref().and_then(stem).map(str::to_owned);
    let (is_named, called) = (named.is_some(), by_file.clone());
    let failed = |error| ApiError::internal("import a package", &error);
    let read = web::block(move || {
        let id = unpack(&received, &incoming, named, by_file)?;
        let staged = Staged::read(&incoming, &id).map_err(refused)?;
        Ok::<_, ApiError>((incoming, staged))
    });
    let (incoming, staged) = read.await.map_err(failed)??;
    let doubt = gavel_server::verify::upload::check(&system, &staged.package).await;
    let doubt = doubt.map_err(|why| ApiError::package(why.code, why.message))?;
    let (library, before) = (library.clone(), library.get(&staged.package.id));
    let taken = web::block(move || library.upload(&incoming, staged, times::now()));
    let taken = taken.await.map_err(failed)?.map_err(refused)?;
    system.problems_changed();
    let mut view = uploaded(&taken);
    view.warnings.extend(doubt);
    if let Ok(statements) = system.service().statements(&taken.package).await {
        view.warnings.extend(statements.warnings());
    }
    let called = called.filter(|called| !is_named && *called != view.id);
    if let (Some(called), Some(before)) = (called, before)
        && before.hash != taken.package.hash
    {
        // Archives of different problems often have folders with the same name.
        view.warnings.push(format!(
            "the archive {called} has the folder {:?}, so this package replaces {:?}; upload it with ?id={called} to create a separate problem",
            view.id, before.name
        ));
    }
    let status = if taken.is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok(HttpResponse::build(status)
        .insert_header((LOCATION, format!("/api/v1/problems/{}", view.id)))
        .json(view))
}

/// Unpacks the archive in `received` into a directory of `staged` that is named after the problem's
/// id.
fn unpack(
    received: &Incoming,
    staged: &Incoming,
    named: Option<ProblemId>,
    by_file: Option<String>,
) -> Result<ProblemId, ApiError> {
    let (archive, unpacked) = (
        received.path().join(ARCHIVE),
        received.path().join("unpacked"),
    );
    let archive =
        File::open(archive).map_err(|error| ApiError::internal("open an upload", &error))?;
    let own = archives::unpack(archive, &unpacked, archives::Bounds::default());
    let own = own.map_err(|error| not_unpacked(&error))?;
    let id = match (named, own.or(by_file)) {
        (Some(id), _) => id,
        (None, Some(name)) => problem_id(name)?,
        (None, None) => {
            let sentence = "cannot determine the problem id: give the archive a name ending in .zip, or add ?id=";
            return Err(ApiError::new(Code::InvalidProblemId, sentence));
        }
    };
    std::fs::rename(&unpacked, staged.path().join(id.as_str()))
        .map_err(|error| ApiError::internal("stage a package", &error))?;
    Ok(id)
}

/// Lists the versions of a problem, the newest first.
#[utoipa::path(get, path = "/api/v1/problems/{id}/versions", tag = "problems", params(("id" = String, Path, description = "a problem's id")),
    responses((status = 200, body = Versions), (status = 404, body = crate::error::ErrorBody)))]
pub(crate) async fn versions(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
) -> Result<web::Json<Versions>, ApiError> {
    caller.operates(Scope::Read)?;
    let id = ProblemId(id.into_inner());
    let active = system.problems.get(&id);
    let library = system.problems.clone();
    let asked = id.clone();
    let uploaded = web::block(move || library.versions(&asked))
        .await
        .map_err(|error| ApiError::internal("list versions", &error))?
        .map_err(refused)?;
    let Some(active) = active else {
        return Err(ApiError::new(
            Code::ProblemNotFound,
            "there is no problem with this id",
        ));
    };
    let mut versions: Vec<_> = uploaded
        .iter()
        .map(|version| view(version, active.hash))
        .collect();
    if !system.problems.is_uploaded(&id) {
        versions.push(VersionView {
            hash: active.hash.to_string(),
            active: true,
            source: "directory",
            uploaded_at: None,
            name: active.name.clone(),
            testcases: active.testcases.len(),
        });
    }
    Ok(web::Json(Versions { versions }))
}

/// Deletes an uploaded problem with all its versions. Judgements in progress finish normally.
#[utoipa::path(delete, path = "/api/v1/problems/{id}", tag = "problems", params(("id" = String, Path, description = "a problem's id"), DeleteQuery),
    responses((status = 204), (status = 404, body = crate::error::ErrorBody), (status = 409, body = crate::error::ErrorBody)))]
pub(crate) async fn delete(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    id: web::Path<String>,
    query: web::Query<DeleteQuery>,
) -> Result<HttpResponse, ApiError> {
    remove(
        &system,
        caller,
        ProblemId(id.into_inner()),
        None,
        query.force,
    )
    .await
}

/// Deletes one uploaded version of a problem. If it was active, the previous version becomes
/// active.
#[utoipa::path(delete, path = "/api/v1/problems/{id}/versions/{hash}", tag = "problems",
    params(("id" = String, Path, description = "a problem's id"), ("hash" = String, Path, description = "a content hash"), DeleteQuery),
    responses((status = 204), (status = 404, body = crate::error::ErrorBody), (status = 409, body = crate::error::ErrorBody)))]
pub(crate) async fn delete_version(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
    query: web::Query<DeleteQuery>,
) -> Result<HttpResponse, ApiError> {
    let (id, hash) = path.into_inner();
    let hash = hash.parse().map_err(|_| {
        ApiError::new(
            Code::VersionNotFound,
            "the version hash must be 64 hexadecimal digits",
        )
    })?;
    remove(&system, caller, ProblemId(id), Some(hash), query.force).await
}

async fn remove(
    system: &web::Data<System>,
    caller: Caller,
    id: ProblemId,
    only: Option<ContentHash>,
    force: bool,
) -> Result<HttpResponse, ApiError> {
    caller.operates(Scope::Upload)?;
    if system.problems.get(&id).is_none() {
        return Err(ApiError::new(
            Code::ProblemNotFound,
            "there is no problem with this id",
        ));
    }
    let owner = system.clone();
    let work = web::block(move || {
        let library = &owner.problems;
        let versions = library.versions(&id).map_err(refused)?;
        if versions.is_empty() {
            let sentence = "this problem is stored in a configured directory; only uploaded problems can be deleted";
            return Err(ApiError::new(Code::ProblemNotUploaded, sentence));
        }
        let last = only.is_none_or(|only| versions.iter().all(|version| version.hash == only));
        if last && !force {
            check_unused(&owner, &caller, &id)?;
        }
        library.delete(&id, only, times::now()).map_err(refused)
    });
    work.await
        .map_err(|error| ApiError::internal("delete a problem", &error))??;
    system.problems_changed();
    Ok(HttpResponse::NoContent().finish())
}

/// Fails if the problem is in use, because submissions to a deleted problem end as JE.
fn check_unused(system: &System, caller: &Caller, id: &ProblemId) -> Result<(), ApiError> {
    let (contest, waiting) = system.service().use_of(caller, id)?;
    if let Some(contest) = contest {
        let sentence =
            format!("the contest {contest} has this problem; add ?force=true to delete it anyway");
        return Err(ApiError::new(Code::ProblemInUse, sentence));
    }

    if waiting > 0 {
        let sentence = format!(
            "{waiting} submissions to this problem wait for their verdict; add ?force=true to delete it anyway"
        );
        return Err(ApiError::new(Code::ProblemInUse, sentence).retry_after(Duration::from_secs(5)));
    }
    Ok(())
}

/// Streams the body, or the first file of a form, into `archive`. Returns the client's file name.
async fn receive(
    system: &System,
    request: &HttpRequest,
    body: web::Payload,
    archive: &Path,
) -> Result<Option<String>, ApiError> {
    let cap = system.http.max_package.0;
    let file_name =
        |disposition: &ContentDisposition| disposition.get_filename().map(str::to_owned);
    if request.content_type().starts_with("multipart/") {
        let mut form = actix_multipart::Multipart::new(request.headers(), body);
        let file = async {
            while let Some(field) = form.next().await {
                let field = field.map_err(|error| broken_off(&error))?;
                let name = field.content_disposition().and_then(file_name);
                if name.is_some() || field.name() == Some("file") {
                    return Ok((field, name));
                }
            }
            Err(ApiError::new(Code::InvalidRequest, "the form has no file"))
        };
        let (field, name) = file.await?;
        let pieces = field.map(|piece| piece.map_err(|error| broken_off(&error)));
        save(pieces, archive, cap).await?;
        return Ok(name);
    }
    let kind = request.content_type();
    if !matches!(
        kind,
        "application/zip" | "application/x-zip-compressed" | "application/octet-stream"
    ) {
        let sentence = "send the archive with Content-Type: application/zip, or as a file of multipart/form-data";
        return Err(ApiError::new(Code::UnsupportedMediaType, sentence));
    }
    let name = request.headers().get(CONTENT_DISPOSITION);
    let name = name.and_then(|value| ContentDisposition::from_raw(value).ok());
    let pieces = body.map(|piece| piece.map_err(|error| ApiError::from(&error)));
    save(pieces, archive, cap).await?;
    Ok(name.as_ref().and_then(file_name))
}

/// Writes a stream to a file on a thread that may block, up to `cap` bytes.
async fn save(
    body: impl Stream<Item = Result<web::Bytes, ApiError>>,
    archive: &Path,
    cap: u64,
) -> Result<(), ApiError> {
    let (sender, mut pieces) = mpsc::channel::<web::Bytes>(PIECES);
    let path: PathBuf = archive.to_owned();
    let writer = tokio::task::spawn_blocking(move || {
        let mut file = File::create(path)?;
        while let Some(piece) = pieces.blocking_recv() {
            file.write_all(&piece)?;
        }
        Ok::<_, std::io::Error>(())
    });
    let mut body = std::pin::pin!(body);
    let mut taken = 0;
    while let Some(piece) = body.next().await {
        let piece = piece?;
        taken += piece.len() as u64;
        if taken > cap {
            let sentence = format!("the archive is larger than {cap} bytes; see http.max_package");
            return Err(ApiError::new(Code::PackageTooLarge, sentence));
        }
        if sender.send(piece).await.is_err() {
            break;
        }
    }
    drop(sender);
    let written = writer
        .await
        .map_err(|error| ApiError::internal("write an upload", &error))?;
    written.map_err(|error| ApiError::internal("write an upload", &error))
}

fn not_unpacked(error: &ArchiveError) -> ApiError {
    match error {
        ArchiveError::Disk { .. } => ApiError::internal("unpack a package", error),
        _ => ApiError::package(error.code(), error.to_string()),
    }
}

fn broken_off(error: &MultipartError) -> ApiError {
    match error {
        MultipartError::Payload(error) => error.into(),
        error => ApiError::new(
            Code::InvalidRequest,
            format!("invalid multipart form: {error}"),
        ),
    }
}

fn refused(error: UploadError) -> ApiError {
    match error {
        UploadError::Package(broken) => ApiError::package(broken.code, broken.message),
        UploadError::NoVersion => ApiError::new(Code::VersionNotFound, error.to_string()),
        UploadError::Off => ApiError::new(Code::NotFound, error.to_string()),
        UploadError::Disk(error) => ApiError::internal("store a package", &error),
    }
}

/// Validates an id by the rule for directory names (legacy and 2025-09 formats, "Problem package").
fn problem_id(name: impl Into<String>) -> Result<ProblemId, ApiError> {
    let name = name.into();
    let mut bytes = name.bytes();
    let first = bytes
        .next()
        .is_some_and(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    let rest = bytes.all(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte));
    if first && rest && name.len() <= 100 {
        return Ok(ProblemId(name));
    }
    let sentence = "a problem id must be 1 to 100 letters, digits, '_', '.' and '-', beginning with a letter, digit or '_'";
    Err(ApiError::new(Code::InvalidProblemId, sentence))
}

/// Returns `hello` for `hello.zip`.
fn stem(file_name: &str) -> Option<&str> {
    let base = file_name.rsplit(['/', '\\']).next()?;
    let (stem, extension) = base.rsplit_once('.')?;
    ["zip", "kpp"]
        .iter()
        .any(|known| extension.eq_ignore_ascii_case(known))
        .then_some(stem)
}

fn uploaded(taken: &Uploaded) -> UploadedView {
    let package = &taken.package;
    let samples = package
        .testcases
        .iter()
        .filter(|testcase| testcase.is_sample);
    UploadedView {
        id: package.id.to_string(),
        name: package.name.clone(),
        hash: package.hash.to_string(),
        format: package.format,
        testcases: package.testcases.len(),
        samples: samples.count(),
        submissions: package.submissions.len(),
        created: taken.is_new,
        warnings: taken.warnings.iter().map(ToString::to_string).collect(),
    }
}

fn view(version: &Version, active: ContentHash) -> VersionView {
    VersionView {
        hash: version.hash.to_string(),
        active: version.hash == active,
        source: "upload",
        uploaded_at: Some(times::iso(version.uploaded_at)),
        name: version.name.clone(),
        testcases: version.testcases,
    }
}
