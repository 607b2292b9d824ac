//! Problem statements as HTML, and their images.

use actix_web::http::header::{ACCEPT_LANGUAGE, CACHE_CONTROL, CONTENT_SECURITY_POLICY};
use actix_web::{HttpRequest, HttpResponse, web};
use judging::ids::ProblemId;
use serde::Deserialize;

use crate::error::{ApiError, ErrorBody};
use crate::middleware::identity::Authenticated;
use gavel_service::{RenderedStatement, Service};

/// An SVG that is opened directly is an untrusted document, so it gets an opaque origin and may not
/// run scripts.
const OF_PICTURES: &str = "sandbox; default-src 'none'; img-src data:; style-src 'unsafe-inline'";

#[derive(Deserialize)]
pub(crate) struct Wish {
    language: Option<String>,
}

/// Returns a problem's statement as HTML, with its samples.
#[utoipa::path(get, path = "/api/v1/problems/{id}/statement", operation_id = "read_statement", tag = "problems",
    params(("id" = String, Path, description = "a problem's id"),
        ("language" = Option<String>, Query, description = "the statement's language; defaults to `Accept-Language`")),
    responses((status = 200, body = RenderedStatement), (status = 404, body = ErrorBody)))]
pub(crate) async fn read(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    request: HttpRequest,
    id: web::Path<String>,
    wish: web::Query<Wish>,
) -> Result<web::Json<RenderedStatement>, ApiError> {
    let accepted = request
        .headers()
        .get(ACCEPT_LANGUAGE)
        .and_then(|it| it.to_str().ok());
    let accepted = accepted.unwrap_or_default().split([',', ';', ' ']);
    let wanted = Vec::from_iter(wish.language.as_deref().into_iter().chain(accepted));
    Ok(web::Json(
        service
            .statement(&caller, &ProblemId(id.into_inner()), &wanted)
            .await?,
    ))
}

/// Returns an image of a statement, or its PDF.
#[utoipa::path(get, path = "/api/v1/problems/{id}/statement/{file}", operation_id = "read_statement_file", tag = "problems",
    params(("id" = String, Path, description = "a problem's id"), ("file" = String, Path, description = "the file name used in the statement")),
    responses((status = 200), (status = 404, body = ErrorBody)))]
pub(crate) async fn file(
    service: web::Data<Service>,
    Authenticated(caller): Authenticated,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, ApiError> {
    let (id, name) = path.into_inner();
    let (media_type, bytes) = service.attachment(&caller, &ProblemId(id), &name).await?;
    let mut response = HttpResponse::Ok();
    if media_type.starts_with("image/svg") {
        response.insert_header((CONTENT_SECURITY_POLICY, OF_PICTURES));
    }
    Ok(response
        .content_type(media_type)
        .insert_header((CACHE_CONTROL, "private, max-age=3600"))
        .body(bytes))
}
