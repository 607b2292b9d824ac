//! The middleware around the writes of Gavel's own API and of the Contest API. It gives
//! `Idempotency-Key` and `If-Match` to the service layer, and stores or replays the response.

use std::sync::Arc;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::StatusCode;
use actix_web::http::header::{CONTENT_TYPE, ETAG, HeaderName, LOCATION};
use actix_web::middleware::Next;
use actix_web::{Error, HttpRequest, HttpResponse, web};
use gavel_service::access::VerifiedCredentials;
use gavel_service::requests::{
    Claim, IdempotencyKey, ReplayedResponse, Resource, StoredResponse, WriteGuard,
};
use gavel_service::{Refusal, Service};

use super::entity_tags::{self, if_match, resource_of};
use super::fingerprints::HashedBody;
use super::identity::{credentials, identify_early};
use crate::error::{ApiError, Code};
use crate::openapi;
use crate::v1::submissions::create::idempotency_key;

/// Marks the response to a retry.
pub(crate) const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");

/// The writes that store their key with the object that they create, for as long as it exists.
const WITH_OWN_KEYS: [&str; 8] = [
    "POST /api/v1/submissions",
    "POST /api/v1/submissions/batch",
    "POST /api/v1/runs",
    "POST /api/v1/runs/batch",
    "POST /api/v1/contests/{id}/past-submissions",
    "POST /api/v1/decisions",
    "POST /api/v1/workspaces",
    "POST /api/jobs",
];
/// Signing in and out changes the caller that a key belongs to. A verification is a stream.
pub(crate) const WITHOUT_KEYS: [&str; 3] = [
    "POST /api/v1/session",
    "DELETE /api/v1/session",
    "POST /api/v1/problems/{id}/verify",
];
/// The body of an upload names its problem, so the upload checks `If-Match` itself.
pub(crate) const UPLOAD: &str = "POST /api/v1/problems";
/// The writes of the Contest API, below each of its base paths. They ignore `If-Match`.
const OF_CONTEST_API: [&str; 2] = ["PATCH /contests/{id}", "POST /contests/{id}/{endpoint}"];

/// Whether a route, given as its method and its path, gets this middleware.
pub(crate) fn applies_to(route: &str) -> bool {
    (route.contains(" /api/") || OF_CONTEST_API.contains(&route))
        && !route.starts_with("GET ")
        && !WITH_OWN_KEYS.contains(&route)
        && !WITHOUT_KEYS.contains(&route)
}

/// Runs a write.
pub(crate) async fn write(
    route: &'static str,
    mut request: ServiceRequest,
    next: Next<BoxBody>,
) -> Result<ServiceResponse, Error> {
    let head = request.request().clone();
    // Changes of problems write files before they reach the store.
    if route.contains(" /api/v1/problems")
        && let Some(service) = head.app_data::<web::Data<Service>>()
        && let Some(shortage) = service.store_shortage()
    {
        return Ok(request.error_response(ApiError::from(Refusal::from(shortage))));
    }
    let result = match guard_of(route, &head, &mut request).await {
        Ok(None) => return next.call(request).await,
        Ok(Some((guard, None))) => run(&guard, request, next).await,
        // A task of its own stores the response even if the client disconnects.
        Ok(Some((guard, Some(body)))) => {
            match actix_web::rt::spawn(run_once(guard, body, request, next)).await {
                Ok(result) => result,
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Err(error) => Err(ApiError::internal("run a request", &error)),
            }
        }
        Err(error) => Err(error),
    };
    Ok(result.unwrap_or_else(|error| ServiceResponse::from_err(error, head)))
}

/// Returns the rules of a request, unless none applies. The body is hashed if there is a key.
async fn guard_of(
    route: &str,
    head: &HttpRequest,
    request: &mut ServiceRequest,
) -> Result<Option<(Arc<WriteGuard>, Option<HashedBody>)>, ApiError> {
    let is_contest_api = OF_CONTEST_API.contains(&route);
    // A submission stores its own key.
    if is_contest_api && head.match_info().get("endpoint") == Some("submissions") {
        return Ok(None);
    }
    let key = idempotency_key(head.headers())?;
    let resource = resource_of(head, route.split_once(' ').unwrap_or_default().1);
    let expected = if route == UPLOAD || is_contest_api {
        Vec::new()
    } else {
        if_match(head)
    };
    if key.is_none() && expected.is_empty() && resource == Resource::Other {
        return Ok(None);
    }
    let (system, caller, grant) = identify_early(head).await?;
    if matches!(grant, VerifiedCredentials::Public) {
        return Ok(None);
    }
    let service = system.service();
    let body = key.as_ref().map(|_| HashedBody::install(request));
    let sent = credentials(head.headers(), system.session_cookie);
    let key = key.zip(body.as_ref()).map(|(key, body)| {
        IdempotencyKey::new(service, (&caller, &grant, &sent), &key, body.fingerprint())
    });
    let guard = WriteGuard::new(service, caller, (resource, expected), key.transpose()?);
    Ok(Some((guard, body)))
}

async fn run(
    guard: &Arc<WriteGuard>,
    request: ServiceRequest,
    next: Next<BoxBody>,
) -> Result<ServiceResponse, ApiError> {
    let (response, tag) = guard.run(next.call(request)).await?;
    let mut response = response.map_err(|error| ApiError::internal("run a request", &error))?;
    entity_tags::set(&mut response, tag);
    Ok(response)
}

async fn run_once(
    guard: Arc<WriteGuard>,
    body: HashedBody,
    request: ServiceRequest,
    next: Next<BoxBody>,
) -> Result<ServiceResponse, ApiError> {
    let key = guard.key.as_ref().ok_or(Refusal::Failed)?;
    let head = request.request().clone();
    if let Some(claim) = key.earlier_claim().map_err(Refusal::from)? {
        return replay(key, &claim, body, head).await;
    }
    let result = run(&guard, request, next).await;
    if !guard.has_committed() && result.as_ref().is_ok_and(|it| it.status().is_success()) {
        guard.claim_idempotency_key().await;
    }
    if guard.has_committed() {
        let (response, stored) = copy(result?);
        key.store_response(stored.as_ref()).await;
        return Ok(response);
    }
    // Any failure may be the effect of a concurrent request with the same key.
    match key.earlier_claim() {
        Ok(Some(claim)) => replay(key, &claim, body, head).await,
        _ => result,
    }
}

/// Copies a response, unless it is an error or a stream.
fn copy(response: ServiceResponse) -> (ServiceResponse, Option<StoredResponse>) {
    let mut stored = None;
    let response = response.map_body(|head, body| {
        let bytes = match body.try_into_bytes() {
            Ok(bytes) => bytes,
            Err(stream) => return stream,
        };
        let header = |name: HeaderName| {
            Some((
                name.to_string(),
                head.headers.get(&name)?.to_str().ok()?.to_owned(),
            ))
        };
        let text = str::from_utf8(&bytes)
            .ok()
            .filter(|_| head.status.is_success());
        stored = text.map(|text| StoredResponse {
            status: head.status.as_u16(),
            headers: [CONTENT_TYPE, ETAG, LOCATION]
                .into_iter()
                .filter_map(header)
                .collect(),
            body: text.to_owned(),
        });
        BoxBody::new(bytes)
    });
    (response, stored)
}

async fn replay(
    key: &IdempotencyKey,
    claim: &Claim,
    body: HashedBody,
    request: HttpRequest,
) -> Result<ServiceResponse, ApiError> {
    body.check_repeats(&key.fingerprint_of(claim)?).await?;
    let declared = &openapi::operation_of(&request)["responses"];
    let default = [201_u16, 200, 204]
        .into_iter()
        .find(|it| declared.get(it.to_string()).is_some())
        .unwrap_or(202);
    let mut response = HttpResponse::Ok();
    response.insert_header((REPLAYED, "true"));
    let (status, body) = match key.replay(claim, default != 204).await? {
        ReplayedResponse::Exact(stored) => {
            for header in stored.headers {
                response.insert_header(header);
            }
            (stored.status, stored.body.into_bytes())
        }
        // A provisional body has the format of Gavel's own API.
        ReplayedResponse::Provisional(_) if declared.is_null() => {
            let message = "a request with this Idempotency-Key was executed; read the resource";
            return Err(ApiError::new(Code::AlreadyExecuted, message));
        }
        ReplayedResponse::Provisional(body) => {
            response.content_type("application/json");
            (default, body)
        }
    };
    response.status(StatusCode::from_u16(status).unwrap_or_default());
    Ok(ServiceResponse::new(request, response.body(body)))
}
