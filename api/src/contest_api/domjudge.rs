//! The routes that the `submit` client of `DOMjudge` uses. They have a prefix of their own, so that
//! `/api` has only what the specification allows.

use actix_multipart::{Multipart, MultipartError};
use actix_web::http::header::LOCATION;
use actix_web::middleware::NormalizePath;
use actix_web::web::{self, ThinData};
use actix_web::{HttpRequest, HttpResponse};
use contests::contest_api::Version;
use futures_util::{StreamExt, TryStreamExt, stream};
use gavel_server::system::System;
use gavel_service::Scope;
use gavel_service::contests::contest_api::SubmissionForm;
use judging::ids::{ContestId, TeamId};
use judging::submissions::SourceFile;

use super::{ApiResult, reading};
use crate::error::{ApiError, Code};
use crate::middleware::identity::Authenticated;
use crate::middleware::{bodies, rate_limits};
use crate::routes::Routes;
use crate::v1::submissions::create::{idempotency_key, longest};

pub(super) const BASE: &str = "/domjudge/api";
const MAX_PARTS: usize = 1000;
/// The limit of a field that is no file.
const MAX_TEXT_BYTES: usize = 1024;

pub(super) fn mount(app: &mut web::ServiceConfig) {
    for version in ["/v4", ""] {
        let mut all = Routes::default();
        all.add("GET /contests", list_contests);
        all.add("GET /contests/{id}/languages", languages);
        all.add("POST /contests/{id}/submissions", submit);
        all.add("GET /contests/{id}/{endpoint:problems}", reading::endpoint);
        let scope = web::scope(&[BASE, version].concat()).app_data(ThinData(Version::V2023));
        app.service(
            scope
                .configure(|app| all.mount(app))
                .wrap(NormalizePath::trim()),
        );
    }
    app.route("/domjudge/team/submission/{id}", web::get().to(result_page));
}

async fn list_contests(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(system.service().domjudge_contests(&caller)?))
}

async fn languages(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    id: web::Path<ContestId>,
) -> ApiResult {
    Ok(HttpResponse::Ok().json(system.service().domjudge_languages(&caller, &id)?))
}

/// Leads from the address that the client prints to the web UI.
async fn result_page(
    system: web::Data<System>,
    caller: Option<Authenticated>,
    id: web::Path<String>,
) -> HttpResponse {
    let contest = caller.and_then(|it| system.service().contest_of_submission(&it.0, &id));
    let page = contest.map_or_else(
        || "/".to_owned(),
        |it| format!("/contests/{it}/submissions"),
    );
    HttpResponse::SeeOther()
        .insert_header((LOCATION, page))
        .finish()
}

async fn submit(
    system: web::Data<System>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<ContestId>,
    payload: web::Payload,
) -> ApiResult {
    caller.require_scope(Scope::Submit)?;
    if !bodies::is_of_type(&request, "multipart/form-data") {
        return Err(ApiError::new(
            Code::UnsupportedMediaType,
            "send the submission as multipart/form-data",
        ));
    }
    if system.is_draining() {
        return Err(ApiError::new(Code::Draining, "the server is stopping"));
    }
    let mut body = bodies::read(&request, payload, longest(&system, &request)).await?;
    body.reservation.grow(body.bytes.len())?;
    let form = read_form(&request, std::mem::take(&mut body.bytes).into()).await?;
    let service = system.service();
    let mut packed = service.draft_from_domjudge_form(&caller, &id, form)?;
    packed.draft.idempotency_key = idempotency_key(request.headers())?;
    let submitted = service.api_submit(&caller, &id, packed).await;
    rate_limits::note(&request, service.submission_limit_statuses(&caller));
    let mut object = submitted?;
    // Before Python 3.11, the client cannot parse `Z`.
    let time = object["time"].as_str().map(|it| it.replace('Z', "+00:00"));
    object["time"] = time.into();
    Ok(HttpResponse::Ok().json(object))
}

async fn read_form(request: &HttpRequest, body: web::Bytes) -> Result<SubmissionForm, ApiError> {
    let invalid = |message: String| ApiError::new(Code::InvalidRequest, message);
    let malformed = |error: MultipartError| invalid(format!("invalid multipart form: {error}"));
    let mut parts = Multipart::new(request.headers(), stream::iter([body]).map(Ok));
    let mut form = SubmissionForm::default();
    for _ in 0..=MAX_PARTS {
        let Some(mut part) = parts.try_next().await.map_err(malformed)? else {
            return Ok(form);
        };
        let mut content = Vec::new();
        while let Some(piece) = part.try_next().await.map_err(malformed)? {
            content.extend_from_slice(&piece);
        }
        let field = part.name().unwrap_or_default();
        if ["code[]", "code"].contains(&field) {
            let name = part.content_disposition().and_then(|it| it.get_filename());
            let name = name.unwrap_or_default().to_owned();
            form.files.push(SourceFile { name, content });
            continue;
        }
        let text = String::from_utf8(content)
            .ok()
            .filter(|it| it.len() <= MAX_TEXT_BYTES);
        let too_long = || format!("{field:.40} must be text of up to {MAX_TEXT_BYTES} bytes");
        let text = Some(text.ok_or_else(|| invalid(too_long()))?).filter(|it| !it.is_empty());
        match field {
            "problem" | "problem_id" => form.problem = text,
            "language" | "language_id" => form.language = text,
            "entry_point" => form.entry_point = text,
            "team_id" => form.team = text.as_deref().map(TeamId::from),
            _ => return Err(invalid(format!("unknown field {field:.40}"))),
        }
    }
    Err(invalid(format!("the form has more than {MAX_PARTS} parts")))
}
