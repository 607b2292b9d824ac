//! `/api/v1/session` and `/api/v1/whoami`: login, logout and the caller's identity.

use std::collections::BTreeMap;
use std::time::Duration;

use actix_web::http::header::{HeaderName, SET_COOKIE};
use actix_web::{HttpRequest, HttpResponse, web};
use gavel_server::system::System;
use gavel_service::access::participation::Participation;
use gavel_service::access::{Secret, VerifiedCredentials};
use gavel_service::views::times;
use gavel_service::{Caller, Rights, Role, Scope};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::error::{ApiError, ErrorBody};
use crate::middleware::bodies::Json;
use crate::middleware::identity::{Authenticated, identify};
use crate::middleware::proxies;
use crate::v1::unknown_fields;

/// Login credentials.
#[derive(Deserialize, ToSchema)]
pub(crate) struct Login {
    /// `NAME` or `TENANT/NAME`.
    #[schema(example = "ada")]
    name: String,
    password: Secret,
    #[serde(flatten)]
    #[schema(value_type = HashMap<String, Value>)]
    unknown: BTreeMap<String, IgnoredAny>,
}

/// A change of the caller's own password.
#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct PasswordChange {
    old_password: Secret,
    /// 8 to 256 characters.
    new_password: Secret,
}

/// The caller's identity and permissions.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Identity {
    /// Whether the server has no accounts, so that every caller is an operator.
    open: bool,
    pub tenant: Option<String>,
    pub user: Option<String>,
    #[serde(flatten)]
    pub rights: Rights,
    /// The account's teams in single contests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    participations: Vec<Participation>,
    pub scopes: Vec<Scope>,
    /// The caller's IP address as the server sees it.
    address: Option<String>,
    /// When the session, API key or JWT expires.
    expires_at: Option<String>,
    /// The key with which the web UI encrypts this account's drafts, as 64 hexadecimal digits. Only
    /// `whoami` returns it, for a session or a password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    draft_key: Option<Secret>,
    /// The version of the server.
    pub server_version: Option<String>,
    /// Warnings about unknown fields in the request body.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

/// Signs in. The response sets the session cookie.
#[utoipa::path(post, path = "/api/v1/session", tag = "access", request_body = Login,
    params(("Prefer" = Option<String>, Header, description = "`handling=strict` refuses unknown fields")),
    responses((status = 200, body = Identity), (status = 401, body = ErrorBody), (status = 429, body = ErrorBody)))]
pub(crate) async fn sign_in(
    system: web::Data<System>,
    request: HttpRequest,
    Authenticated(before): Authenticated,
    login: Json<Login>,
) -> Result<HttpResponse, ApiError> {
    let access = system.service().access();
    let login = login.0;
    let unknown = Vec::from_iter(login.unknown.keys().map(|name| format!("/{name}")));
    let warnings = unknown_fields::warnings(&request, &unknown)?;
    let (caller, value, lasts) = access
        .sign_in(&login.name, login.password, before.address)
        .await?;
    Ok(HttpResponse::Ok()
        .insert_header(cookie(&system, &request, &value.0, lasts))
        .json(Identity {
            warnings,
            ..identity(&system, caller, false)
        }))
}

/// Signs out. The session ends on all gateways.
#[utoipa::path(delete, path = "/api/v1/session", tag = "access", responses((status = 204)))]
pub(crate) async fn sign_out(
    system: web::Data<System>,
    request: HttpRequest,
) -> Result<HttpResponse, ApiError> {
    let (_, grant) = identify(&system, &request).await?;
    system.service().access().sign_out(&grant).await?;
    Ok(HttpResponse::NoContent()
        .insert_header(cookie(&system, &request, "", Duration::ZERO))
        .finish())
}

/// Changes your own password. Your other sessions end.
#[utoipa::path(post, path = "/api/v1/password", tag = "access", request_body = PasswordChange,
    responses((status = 204), (status = 404, body = ErrorBody), (status = 409, body = ErrorBody)))]
pub(crate) async fn change_password(
    system: web::Data<System>,
    request: HttpRequest,
    Json(change): Json<PasswordChange>,
) -> Result<HttpResponse, ApiError> {
    let (caller, grant) = identify(&system, &request).await?;
    let access = system.service().access();
    let who = (&caller, &grant);
    access
        .change_password(who, change.old_password, change.new_password)
        .await?;
    Ok(HttpResponse::NoContent().finish())
}

/// Returns the caller's identity and permissions.
#[utoipa::path(get, path = "/api/v1/whoami", tag = "access", responses((status = 200, body = Identity)))]
pub(crate) async fn whoami(
    system: web::Data<System>,
    request: HttpRequest,
) -> Result<web::Json<Identity>, ApiError> {
    let (caller, grant) = identify(&system, &request).await?;
    Ok(web::Json(Identity {
        draft_key: grant.draft_encryption_key(&caller),
        ..identity(&system, caller, matches!(grant, VerifiedCredentials::Open))
    }))
}

pub(crate) fn identity(system: &System, caller: Caller, open: bool) -> Identity {
    let participations = system.service().access().own_participations(&caller);
    Identity {
        open,
        tenant: caller.tenant.name().map(str::to_owned),
        user: (caller.rights.role != Role::Public).then_some(caller.user.0),
        rights: caller.rights,
        participations,
        scopes: caller.scopes,
        address: caller.address.map(|address| address.to_string()),
        expires_at: caller.expires_at.map(times::iso),
        draft_key: None,
        server_version: Some(env!("CARGO_PKG_VERSION").to_owned()),
        warnings: Vec::new(),
    }
}

fn cookie(
    system: &System,
    request: &HttpRequest,
    value: &str,
    lasts: Duration,
) -> (HeaderName, String) {
    let is_secure = system.http.tls.is_on()
        || system.http.public_url.starts_with("https:")
        || proxies::client(request, &system.proxies, system.http.proxy_header).is_secure;
    let seconds = lasts.as_secs();
    let secure = if is_secure { "; Secure" } else { "" };
    let name = system.session_cookie;
    let line = format!("{name}={value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite=Lax{secure}");
    (SET_COOKIE, line)
}
