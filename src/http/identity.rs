//! Who asks. Until there is access control, everybody who can connect is this machine's own user and counts as staff: quotas
//! go by the name a client gives itself, else by its address.

use std::future::{Ready, ready};

use actix_web::dev::Payload;
use actix_web::http::header::HeaderName;
use actix_web::{FromRequest, HttpRequest, web};
use actors::admission::{Client, Rule};
use judging::audiences::Role;
use judging::ids::{TenantId, UserId};
use judging::submissions::{NAME_RULE, is_name};

use super::error::{ApiError, Code};
use crate::service::Caller;
use crate::system::System;

const USER: HeaderName = HeaderName::from_static("x-gavel-user");

impl FromRequest for Caller {
    type Error = ApiError;
    type Future = Ready<Result<Self, ApiError>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        ready(caller(request))
    }
}

/// Reads who asks from a request; without access control each user is a tenant of its own.
///
/// # Errors
/// [`Code::InvalidRequest`] for a name that is none.
pub(crate) fn caller(request: &HttpRequest) -> Result<Caller, ApiError> {
    let user = match request
        .headers()
        .get(USER)
        .filter(|_| !request.method().is_safe())
    {
        None => request
            .peer_addr()
            .map_or_else(String::new, |address| address.ip().to_string()),
        Some(name) => name
            .to_str()
            .ok()
            .filter(|name| is_name(name))
            .ok_or_else(|| {
                ApiError::new(Code::InvalidRequest, format!("X-Gavel-User is {NAME_RULE}"))
            })?
            .to_owned(),
    };
    let system = request.app_data::<web::Data<System>>();
    let quotas = system.is_some_and(|system| system.http.quotas);
    Ok(Caller {
        tenant: TenantId(user.clone()),
        user: UserId(user),
        role: Role::Operator,
        limits: Client {
            quota: if quotas { Rule::Default } else { Rule::Off },
            ..Client::default()
        },
    })
}
