//! The compatible APIs of other judges. Each translates its requests into runs, and the results
//! into its own format.
//!
//! **Invariant**: cookies and passwords are not accepted here, so any origin may call with an API
//! key.

mod dify;
mod jobe;
pub mod judge0;
mod launching;
mod piston;
mod results;
mod sandboxfusion;
mod test_frameworks;

use std::net::SocketAddr;

use actix_web::http::StatusCode;
use actix_web::http::header::RETRY_AFTER;
use actix_web::{HttpRequest, HttpResponse, ResponseError, web};
use serde_json::Value;

use super::error::{ApiError, Code};
use super::routes::Routes;
use crate::middleware::{bodies, identity, origin};
use gavel_config::judge0::Settings;
use gavel_config::model::Config;
use gavel_server::system::System;
use gavel_service::access::{Credentials, Grant};
use gavel_service::{Caller, Deadline, Refusal, RunState, Service, SnippetDraft};

/// A compatible API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Api {
    Judge0,
    Piston,
    SandboxFusion,
    Dify,
    Jobe,
}

impl Api {
    pub(super) const ALL: [Self; 5] = [
        Self::Judge0,
        Self::Piston,
        Self::SandboxFusion,
        Self::Dify,
        Self::Jobe,
    ];

    /// Returns its path prefix on the main listener.
    pub(super) fn prefix(self) -> &'static str {
        ["/judge0", "/piston", "/sandboxfusion", "/dify", "/jobe"][self as usize]
    }

    /// Lists the APIs that have their own port, with the configuration key of each.
    pub(super) fn ports(config: &Config) -> impl Iterator<Item = (Self, SocketAddr, &'static str)> {
        let all = [
            (config.judge0.listen, "judge0.listen"),
            (config.piston.listen, "piston.listen"),
            (config.sandboxfusion.listen, "sandboxfusion.listen"),
            (config.dify.listen, "dify.listen"),
            (config.jobe.listen, "jobe.listen"),
        ];
        Self::ALL
            .into_iter()
            .zip(all)
            .filter_map(|(api, (address, key))| Some((api, address?, key)))
    }

    pub(super) fn mount(self, app: &mut web::ServiceConfig, prefix: &str) {
        let mut all = Routes::default();
        match self {
            Self::Judge0 => judge0::routes(&mut all),
            Self::Piston => piston::routes(&mut all),
            Self::SandboxFusion => sandboxfusion::routes(&mut all),
            Self::Dify => dify::routes(&mut all),
            Self::Jobe => jobe::routes(&mut all),
        }
        let nothing = move || async move {
            CompatResult::Err(self.failure(ApiError::new(Code::NotFound, "Not Found")))
        };
        let scope = web::scope(prefix)
            .configure(|app| all.mount(app))
            .default_service(web::to(nothing));
        app.service(scope.wrap(actix_web::middleware::NormalizePath::trim()));
    }

    /// Converts an error into this API's format.
    fn failure(self, error: impl Into<ApiError>) -> Failure {
        let error = error.into();
        let base = match self {
            Self::Judge0 => judge0::failure(&error),
            Self::Piston => piston::failure(&error),
            Self::SandboxFusion => sandboxfusion::failure(&error),
            Self::Dify => dify::failure(&error),
            Self::Jobe => jobe::failure(&error),
        };
        Failure {
            retry_after: error.seconds_to_wait(),
            ..base
        }
    }
}

type CompatResult = Result<HttpResponse, Failure>;

/// An error in a compatible API's format. The `guard` middleware does not rewrite it.
#[derive(Debug, thiserror::Error)]
#[error("{status}: {body}")]
pub(super) struct Failure {
    status: u16,
    /// Null for an empty body.
    body: Value,
    retry_after: Option<u64>,
}

impl Failure {
    fn new(status: u16, body: Value) -> Self {
        Self {
            status,
            body,
            retry_after: None,
        }
    }
}

impl ResponseError for Failure {
    fn status_code(&self) -> StatusCode {
        StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    fn error_response(&self) -> HttpResponse {
        let mut response = HttpResponse::build(self.status_code());
        if let Some(seconds) = self.retry_after {
            response.insert_header((RETRY_AFTER, seconds));
        }
        if self.body.is_null() {
            response.finish()
        } else {
            response.json(&self.body)
        }
    }
}

/// The shared state of the compatible APIs.
pub(super) struct Foreign {
    system: web::Data<System>,
    config: Config,
    settings: Settings,
    statistics: judge0::Statistics,
}

impl Foreign {
    pub(super) fn new(config: &Config, system: web::Data<System>) -> Result<Self, String> {
        Ok(Self {
            system,
            settings: Settings::read(&config.judge0.settings)?,
            config: config.clone(),
            statistics: Default::default(),
        })
    }

    fn service(&self) -> &Service {
        self.system.service()
    }

    /// Like [`Service::run_held`], but also cancels the run if the client disconnects.
    async fn run_held(
        &self,
        request: &HttpRequest,
        caller: &Caller,
        draft: SnippetDraft,
        reservation: impl Sized,
        deadline: Deadline,
    ) -> Result<Option<RunState>, Refusal> {
        let run = |draft| {
            self.service()
                .run_held(caller, draft, reservation, deadline)
        };
        crate::abandoned::watch(request, caller, draft, run).await
    }

    /// Authenticates by the API's own key header or by `Authorization`. Falls back to the
    /// configured account.
    async fn caller(&self, api: Api, request: &HttpRequest) -> Result<Caller, Failure> {
        let own = match api {
            Api::Judge0 => judge0::token(request, "X-Auth-Token"),
            _ => header(request, "X-Api-Key"),
        };
        let bearer = || {
            Some(
                header(request, "Authorization")?
                    .rsplit(' ')
                    .next()?
                    .to_owned(),
            )
        };
        self.identify(api, request, own.or_else(bearer).as_deref())
            .await
            .map_err(|error| api.failure(error))
    }

    async fn identify(
        &self,
        api: Api,
        request: &HttpRequest,
        token: Option<&str>,
    ) -> Result<Caller, ApiError> {
        let (system, access) = (&self.system, self.service().access());
        let account = match api {
            Api::Judge0 => &self.config.judge0.account,
            Api::Piston => &self.config.piston.account,
            Api::SandboxFusion => &self.config.sandboxfusion.account,
            Api::Dify => "",
            Api::Jobe => &self.config.jobe.account,
        };
        access.catch_up().await?;
        let identified = access
            .identify(
                token.map_or(Credentials::Nothing, Credentials::Bearer),
                identity::address(system, request),
            )
            .await;
        // Piston clients call from any origin, and send tokens meant for Piston's public server.
        // CodeRunner comes with a key for a public server too.
        let is_lenient = matches!(api, Api::Piston | Api::Jobe);
        if !account.is_empty()
            && identified
                .as_ref()
                .map_or(is_lenient, |(_, grant)| matches!(grant, Grant::Public))
        {
            if api != Api::Piston {
                origin::check(request.headers(), system)?;
            }
            return Ok(access.stand_in(account)?);
        }
        let (mut caller, grant) = identity::counted(system, request, identified)?;
        match grant {
            Grant::Public => {
                return Err(ApiError::new(Code::Unauthorized, "an API key is required"));
            }
            Grant::Open => origin::check(request.headers(), system)?,
            Grant::Key(_) => {}
            // A user's token keeps that user's limits.
            _ => return Ok(caller),
        }
        caller.count_as_service();
        Ok(caller)
    }

    /// Returns the caller, the JSON body and its share of the body budget.
    async fn authenticate_and_read(
        &self,
        api: Api,
        request: &HttpRequest,
        payload: web::Payload,
    ) -> Result<(Caller, Value, bodies::Reservation), Failure> {
        let caller = self.caller(api, request).await?;
        let mut most = self.system.max_run_body;
        if api == Api::Piston {
            if !bodies::is_of_type(request, "application/json") {
                return Err(api.failure(ApiError::wrong_media_type()));
            }
            most = most.min(self.config.piston.max_body.bytes());
        }
        let (json, reservation) = bodies::read(request, payload, most)
            .await
            .and_then(bodies::Body::json)
            .map_err(|error| api.failure(error))?;
        Ok((caller, json, reservation))
    }
}

fn header(request: &HttpRequest, name: &str) -> Option<String> {
    let value = request.headers().get(name)?.to_str().ok()?;
    (!value.is_empty()).then(|| value.to_owned())
}
