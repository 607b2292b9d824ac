//! Creates a problem or a new version of one, from JSON or from an archive. An archive is streamed
//! to disk under a size limit. A version is used only after it is fully validated and durable.

#![expect(
    unused_qualifications,
    reason = "the path macro spells the type of the query out in full"
)]

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use actix_multipart::MultipartError;
use actix_web::error::PayloadError;
use actix_web::http::StatusCode;
use actix_web::http::header::{CONTENT_DISPOSITION, ContentDisposition, ETAG, LOCATION};
use actix_web::{HttpMessage, HttpRequest, HttpResponse, HttpResponseBuilder, web};
use futures_util::{Stream, StreamExt};
use gavel_server::system::System;
use gavel_service::problems::{
    ArchiveContents, ProblemImportOptions, Replacement, Trial, UploadMode, UploadedView,
    VersionPrecondition, VersionSource, reject_free_problem_set_xml,
};
use gavel_service::{Caller, Refusal};
use judging::definitions::{self, Comparison, ProblemBody, Visibility};
use judging::ids::ContentHash;
use judging::packages::report::WaivedImportFindings;
use judging::reserve::DiskSpaceCheckedFile;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use store::records::without_hook;
use tokio::sync::mpsc;
use utoipa::IntoParams;

use super::editing::expected;
use super::problem_imports::{self, Stage, UploadAccepted, UploadStored};
use crate::error::{ApiError, Code, ErrorBody};
use crate::middleware::bodies::{self, Reservation};
use crate::middleware::identity::Authenticated;
use crate::v1::submissions::intake::Archive;

/// The number of chunks buffered between network and disk. A faster client has to wait.
const PIECES: usize = 16;
/// What a form may have besides its file.
const FORM_OVERHEAD_BYTES: u64 = 1 << 20;

/// The settings of an archive. They override those in a package, and complete a plain folder.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(rename_all = "camelCase")]
#[into_params(parameter_in = Query)]
pub(crate) struct UploadQuery {
    /// The problem's id. Defaults to the name of the archive's only directory, or else of the
    /// archive. If the archive has several problems, this is a prefix for their ids.
    id: Option<String>,
    /// The title.
    name: Option<String>,
    #[param(inline)]
    visibility: Option<Visibility>,
    /// The CPU time limit of a run. Defaults to 1000 for a plain folder.
    time_limit_ms: Option<u32>,
    memory_limit_bytes: Option<u64>,
    #[param(inline)]
    comparison: Option<Comparison>,
    tolerance: Option<f64>,
    /// The file that programs read in place of standard input.
    input_file: Option<String>,
    /// The file that programs write in place of standard output.
    output_file: Option<String>,
    /// Whether Python starts once for a submission and forks for each testcase.
    fork_server: Option<bool>,
    /// Drops the points of another system's problem, so that a submission must pass every test.
    pass_fail: Option<bool>,
    /// Accepts all unused and missing files, and joins the folders of a plain archive into
    /// one problem.
    ignore_leftovers: Option<bool>,
    /// Accepts only these unused or missing files and directories, separated by commas.
    waive: Option<String>,
    /// Your own hash of what you send, as 64 hexadecimal digits. The problem shows it while the
    /// resulting version is in use. A JSON problem takes only this parameter and the next two.
    #[param(value_type = Option<String>, pattern = "^[0-9a-fA-F]{64}$")]
    source_hash: Option<ContentHash>,
    /// Keeps no part of the version in use. `checked` gets `problem_edited` instead of undoing a
    /// change that was made on the server and that matters. `forced` undoes it.
    #[param(inline)]
    replace: Option<Replacement>,
    /// Checks and tries the problem as usual, and stores nothing.
    dry_run: Option<bool>,
}

impl UploadQuery {
    fn mode(&self) -> UploadMode {
        UploadMode {
            replace: self.replace,
            dry_run: self.dry_run == Some(true),
        }
    }
}

impl From<UploadQuery> for ProblemBody {
    fn from(query: UploadQuery) -> Self {
        Self {
            id: query.id,
            name: query.name,
            visibility: query.visibility,
            time_limit_ms: query.time_limit_ms,
            memory_limit_bytes: query.memory_limit_bytes,
            comparison: query.comparison,
            tolerance: query.tolerance.map(Some),
            // The package format ignores letter case by default, and the comparisons do not.
            ignore_case: query.comparison.map(|_| false),
            input_file: query.input_file,
            output_file: query.output_file,
            fork_server: query.fork_server,
            ..Self::default()
        }
    }
}

/// Creates a problem, or a new version of one.
///
/// Send the problem as JSON. Or send a `.zip` or `.kpp` archive of a package or a plain folder, as
/// the body or as a file of a multipart form. It becomes the active version of the problem.
///
/// An archive may also have Polygon, CMS, TPS, DMOJ or Hydro problems. If their tests must be
/// built, or if the trial of a problem's programs is slow, the request waits for that job for up to
/// five minutes.
#[utoipa::path(post, path = "/api/v1/problems", tag = "problems", params(UploadQuery,
        ("Prefer" = Option<String>, Header, description = "`respond-async` or `wait=SECONDS` shortens the wait for a job")),
    request_body(content((ProblemBody = "application/json"), (inline(Archive) = "application/octet-stream")),
        description = "the problem or an archive; application/zip and multipart/form-data work too"),
    responses(
        (status = 201, body = UploadStored, description = "a new version"),
        (status = 200, body = UploadStored, description = "this version already exists, or it is a dry run; see `changed` and `previousHash`"),
        (status = 202, body = UploadAccepted, description = "the job at `Location` is building the tests or trying the programs"),
        (status = 409, body = ErrorBody), (status = 412, body = ErrorBody),
        (status = 400, body = ErrorBody), (status = 413, body = ErrorBody),
        (status = 415, body = ErrorBody), (status = 422, body = ErrorBody),
        (status = 503, body = ErrorBody)))]
pub(crate) async fn upload(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    query: web::Query<UploadQuery>,
    body: web::Payload,
) -> Result<HttpResponse, ApiError> {
    let choices = ProblemImportOptions {
        pass_fail: query.pass_fail == Some(true),
        waiver: WaivedImportFindings::new(
            query.ignore_leftovers == Some(true),
            query.waive.as_deref().unwrap_or_default(),
        ),
        mode: query.mode(),
    };
    let service = system.service();
    let settings = ProblemBody::from(query.into_inner());
    let stage = if bodies::is_of_type(&request, "application/json") {
        let (problem, _reservation) = read_json(&system, &caller, &request, body).await?;
        let bare = ProblemImportOptions {
            mode: choices.mode,
            ..ProblemImportOptions::default()
        };
        if settings != ProblemBody::default() || choices != bare {
            let message = "the query is only for archives; put these settings into the JSON body";
            return Err(ApiError::new(Code::InvalidRequest, message));
        }
        let source = VersionSource::Json(problem);
        put_in_use(&system, &caller, &request, source, expected(&request)).await?
    } else {
        let archive = service.prepare_archive_upload(&caller).await?;
        refuse_while_draining(&system)?;
        if let Some(id) = &settings.id {
            service.qualify_new_problem_id(&caller, id)?;
        }
        let file_name = receive(&system, &request, body, &archive.path()).await?;
        match service
            .unpack_archive(&caller, archive, file_name, Box::new(settings), choices)
            .await?
        {
            ArchiveContents::Native(source) => {
                put_in_use(&system, &caller, &request, source, expected(&request)).await?
            }
            ArchiveContents::Foreign(problems) if problems.len() == 1 => {
                // Its commit claims the key. If it needs a job, a retry joins that job instead.
                let import = problem_imports::import(&system, &caller, &request, problems);
                return Box::pin(import).await;
            }
            ArchiveContents::Foreign(_) if source_hash(&request).is_some() => {
                let message =
                    "the archive has several problems, so it takes no sourceHash; unpack it";
                return Err(ApiError::new(Code::InvalidRequest, message));
            }
            ArchiveContents::Foreign(problems) => {
                // Each problem has its own commit, and a retry completes an interrupted import.
                let import = problem_imports::import(&system, &caller, &request, problems);
                return without_hook(Box::pin(import)).await;
            }
        }
    };
    let respond = |view: UploadedView| stored(&view).json(view);
    problem_imports::finish(&system, &caller, &request, stage, respond).await
}

/// Returns the parameter `sourceHash`, which the handler has validated.
pub(super) fn source_hash(request: &HttpRequest) -> Option<ContentHash> {
    upload_query(request)?.source_hash
}

fn upload_query(request: &HttpRequest) -> Option<UploadQuery> {
    let query = web::Query::<UploadQuery>::from_query(request.query_string());
    query.ok().map(web::Query::into_inner)
}

/// Begins the response for a version that is now in use.
pub(crate) fn stored(view: &UploadedView) -> HttpResponseBuilder {
    let status = if view.created && !view.dry_run {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    let mut response = HttpResponse::build(status);
    response.insert_header((ETAG, format!("\"{}\"", view.hash)));
    response.insert_header((LOCATION, format!("/api/v1/problems/{}", view.id)));
    response
}

/// Reads the JSON of a problem or an edit, if the caller may upload.
pub(crate) async fn read_json<T: DeserializeOwned>(
    system: &System,
    caller: &Caller,
    request: &HttpRequest,
    body: web::Payload,
) -> Result<(T, Reservation), ApiError> {
    system.service().require_uploader(caller)?;
    if !bodies::is_of_type(request, "application/json") {
        return Err(ApiError::wrong_media_type());
    }
    let (json, reservation) = bodies::read(request, body, system.max_problem_json)
        .await?
        .parse(definitions::read_json)?;
    Ok((
        definitions::parse(json).map_err(Refusal::from)?,
        reservation,
    ))
}

/// Builds a new version, checks it and makes it the active one. If the trial of its programs does
/// not end in time, a job does the rest.
pub(super) async fn put_in_use(
    system: &System,
    caller: &Caller,
    request: &HttpRequest,
    source: VersionSource,
    expected: VersionPrecondition,
) -> Result<Stage, ApiError> {
    refuse_while_draining(system)?;
    Ok(stage_and_store(system, caller, request, source, expected).await?)
}

/// Like [`put_in_use`], for a caller that handles refusals.
pub(super) async fn stage_and_store(
    system: &System,
    caller: &Caller,
    request: &HttpRequest,
    source: VersionSource,
    expected: VersionPrecondition,
) -> Result<Stage, Refusal> {
    let service = system.service();
    let here = system.judge_environment();
    let is_upload = !matches!(source, VersionSource::Edit { .. });
    let mut pending = service.stage_version(caller, source, expected).await?;
    if let Some(query) = upload_query(request).filter(|_| is_upload) {
        pending.source_hash = query.source_hash;
        pending.mode = query.mode();
    }
    service.check_replacement(caller, &mut pending).await?;
    let wait = problem_imports::trial_wait(request);
    if service.try_version(here, &mut pending, wait).await? != Trial::Passed {
        let job = service.continue_trial_as_job(caller, pending).await?;
        return Ok(Stage::Building(job));
    }
    service
        .attach_import_report(here, &mut pending, BTreeSet::new())
        .await?;
    if pending.mode.dry_run {
        let preview = service.preview_version(caller, pending).await?;
        return Ok(Stage::Stored(preview));
    }
    let stored = service.store_version(caller, pending).await;
    system.start_measuring_time_limits();
    stored.map(Stage::Stored)
}

pub(crate) fn refuse_while_draining(system: &System) -> Result<(), ApiError> {
    if system.is_draining() {
        return Err(ApiError::new(Code::Draining, "the server is stopping")
            .retry_after(Duration::from_secs(5)));
    }
    Ok(())
}

/// Streams the body, or the first file of a form, into `archive`. Returns the client's file name.
pub(crate) async fn receive(
    system: &System,
    request: &HttpRequest,
    body: web::Payload,
    archive: &Path,
) -> Result<Option<String>, ApiError> {
    let cap = system.http.max_package.0;
    let file_name =
        |disposition: &ContentDisposition| disposition.get_filename().map(str::to_owned);
    if request.content_type().starts_with("multipart/") {
        let max_form_bytes = cap.saturating_add(FORM_OVERHEAD_BYTES);
        if bodies::announces_more_than(request, max_form_bytes) {
            return Err(too_large(cap));
        }
        // The fields before the file are skipped, so `save` does not count them.
        let mut received = 0;
        let body = body.map(move |piece| {
            received += piece.as_ref().map_or(0, |it| it.len() as u64);
            match received <= max_form_bytes {
                true => piece,
                false => Err(PayloadError::Overflow),
            }
        });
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
        if kind.ends_with("xml") {
            reject_free_problem_set_xml(&head(body).await)?;
        }
        let message = "send a problem with Content-Type: application/json, or an archive with application/zip or as a file of multipart/form-data";
        return Err(ApiError::new(Code::UnsupportedMediaType, message));
    }
    let name = request.headers().get(CONTENT_DISPOSITION);
    let name = name.and_then(|value| ContentDisposition::from_raw(value).ok());
    save_body(request, body, archive, cap).await?;
    Ok(name.as_ref().and_then(file_name))
}

/// Reads enough of a body to recognise its format.
async fn head(mut body: web::Payload) -> Vec<u8> {
    let mut head = Vec::new();
    while head.len() < 4096
        && let Some(Ok(piece)) = body.next().await
    {
        head.extend_from_slice(&piece);
    }
    head
}

/// Writes a whole body of at most `cap` bytes to a file.
pub(crate) async fn save_body(
    request: &HttpRequest,
    body: web::Payload,
    archive: &Path,
    cap: u64,
) -> Result<(), ApiError> {
    if bodies::announces_more_than(request, cap) {
        return Err(too_large(cap));
    }
    let pieces = body.map(|piece| piece.map_err(|error| ApiError::from(&error)));
    save(pieces, archive, cap).await
}

/// Writes a stream to a file on a thread that may block, up to `cap` bytes.
async fn save(
    body: impl Stream<Item = Result<web::Bytes, ApiError>>,
    archive: &Path,
    cap: u64,
) -> Result<(), ApiError> {
    let (sender, mut pieces) = mpsc::channel::<web::Bytes>(PIECES);
    let path: PathBuf = archive.to_owned();
    let writer = supervision::blocking(move || {
        let mut file = DiskSpaceCheckedFile::create(&path)?;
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
            return Err(too_large(cap));
        }
        // The body is also read after a failed write, because a client that is still sending would
        // miss the response.
        let _ = sender.send(piece).await;
    }
    drop(sender);
    let written = writer
        .await
        .map_err(|error| ApiError::internal("write an upload", &error))?;
    written.map_err(|error| Refusal::internal("write an upload", &error).into())
}

fn too_large(cap: u64) -> ApiError {
    let message = format!("the archive is larger than {cap} bytes; see http.max_package");
    ApiError::new(Code::PackageTooLarge, message)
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
