//! The API of Jobe, the sandbox of Moodle's CodeRunner: routes and error format.

mod files;
mod languages;
mod outcomes;
mod parameters;
mod request;

use actix_web::{HttpRequest, HttpResponse, ResponseError, web};
use gavel_service::{RunDeadline, RunDraft};

use self::languages::LANGUAGES;
use self::outcomes::Outcome;
use self::request::JobeRequest;
use super::{ApiError, CompatApi, CompatResult, Failure, Foreign, Routes};

const API: CompatApi = CompatApi::Jobe;
/// Jobe reports an overload for this source, so that clients can test how they handle one.
const OVERLOAD_PROBE: &[u8] = b"!** TESTING OVERLOAD EXCEPTION **!";

pub(super) fn routes(all: &mut Routes) {
    all.add("GET /index.php/restapi/languages", list_languages);
    all.add("POST /index.php/restapi/runs", run);
    all.add("PUT /index.php/restapi/files/{id}", files::put);
    all.add("HEAD /index.php/restapi/files/{id}", files::check);
}

/// The body of an error is a bare JSON string.
pub(super) fn failure(error: &ApiError) -> Failure {
    match (error.status_code().as_u16(), error.code()) {
        (_, "malformed_json") => invalid(request::NOT_JSON),
        (413 | 415 | 422, _) => invalid(error.message()),
        // CodeRunner takes 401 for an exceeded rate limit.
        (401, _) => Failure::new(403, error.message().into()),
        (status, _) => Failure::new(status, error.message().into()),
    }
}

fn invalid(message: impl Into<String>) -> Failure {
    Failure::new(400, message.into().into())
}

async fn list_languages(foreign: web::Data<Foreign>, request: HttpRequest) -> CompatResult {
    foreign.caller(API, &request).await?;
    let offered = LANGUAGES.iter().filter_map(|language| {
        let version = foreign.service().offered_language(language.ours)?.version;
        Some((language.id, version.unwrap_or_else(|| "Unknown".to_owned())))
    });
    Ok(HttpResponse::Ok().json(Vec::from_iter(offered)))
}

async fn run(
    foreign: web::Data<Foreign>,
    request: HttpRequest,
    payload: web::Payload,
) -> CompatResult {
    match execute(&foreign, &request, payload).await {
        Err(failure) if failure.status == 503 => Ok(Outcome::overload()),
        result => result,
    }
    .map(|outcome| HttpResponse::Ok().json(outcome))
}

async fn execute(
    foreign: &Foreign,
    request: &HttpRequest,
    payload: web::Payload,
) -> Result<Outcome, Failure> {
    let service = foreign.service();
    let (caller, json, mut reservation) =
        foreign.authenticate_and_read(API, request, payload).await?;
    let mut spec = JobeRequest::read(service, json)?;
    if spec.body.spec.files[0].content == OVERLOAD_PROBE {
        return Ok(Outcome::overload());
    }
    let run_spec = &mut spec.body.spec;
    files::add(service, &caller, spec.files, run_spec, &mut reservation).await?;
    let draft = RunDraft {
        awaited: true,
        reports_rate_limit: true,
        ..RunDraft::new(spec.body)
    };
    let deadline = RunDeadline::Start(foreign.config.jobe.max_wait.0);
    let ran = foreign
        .run_held(request, &caller, draft, reservation, deadline)
        .await;
    Ok(match ran.map_err(|it| API.failure(it))? {
        Some(ran) => Outcome::of(&ran, spec.language, spec.stream_bytes),
        None => Outcome::overload(),
    })
}
