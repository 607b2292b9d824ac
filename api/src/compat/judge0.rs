//! The Judge0 CE 1.13.1 API: routes, authentication and error format.

mod about;
mod creating;
mod fields;
mod languages;
mod params;
mod reading;
mod statistics;
mod statuses;
mod validation;

use actix_web::dev::Payload;
use actix_web::{FromRequest, HttpRequest, HttpResponse, ResponseError, web};
use futures_util::future::LocalBoxFuture;
use serde_json::{Value, json};

pub use self::fields::callback_body;
use self::params::Params;
pub(super) use self::statistics::Statistics;
use super::keys::SentKey;
use super::{ApiError, CompatApi, CompatResult, Failure, Foreign, Routes, header};
use crate::middleware::bodies::Reservation;
use gavel_service::{Caller, Refusal, Scope};

pub(super) fn routes(all: &mut Routes) {
    all.add("POST /submissions", creating::one);
    all.add("GET /submissions", reading::list);
    all.add("POST /submissions/batch", creating::batch);
    all.add("GET /submissions/batch", reading::batch);
    all.add("GET /submissions/{token}", reading::one);
    all.add("DELETE /submissions/{token}", reading::delete);
    all.add("GET /languages", languages::active);
    all.add("GET /languages/all", languages::all);
    all.add("GET /languages/{id}", languages::one);
    all.add("GET /statuses", statuses::list);
    all.add("GET /statistics", statistics::read);
    all.add("GET /about", about::about);
    all.add("GET /version", about::version);
    all.add("GET /isolate", about::isolate);
    all.add("GET /license", about::license);
    all.add("GET /workers", about::workers);
    all.add("GET /system_info", about::system_info);
    all.add("GET /config_info", about::config_info);
    all.add("POST /authenticate", async |_: Call| {
        HttpResponse::Ok().finish()
    });
    all.add("POST /authorize", async |call: Call| {
        call.authorized().await.map(|_| HttpResponse::Ok().finish())
    });
}

/// An authenticated request.
struct Call {
    foreign: web::Data<Foreign>,
    request: HttpRequest,
    caller: Caller,
    params: Params,
    /// The share of the body budget for `params` and what is made of them.
    reservation: Option<Reservation>,
}

impl FromRequest for Call {
    type Error = actix_web::Error;
    type Future = LocalBoxFuture<'static, actix_web::Result<Self>>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let payload = web::Payload::from_request(request, payload);
        let request = request.clone();
        Box::pin(async move {
            let foreign = web::Data::<Foreign>::extract(&request).await?;
            let caller = foreign.caller(CompatApi::Judge0, &request).await?;
            let (params, reservation) = Params::read(&foreign, &request, payload.await?)
                .await
                .map_err(|it| CompatApi::Judge0.failure(it))?;
            Ok(Self {
                foreign,
                request,
                caller,
                params,
                reservation,
            })
        })
    }
}

/// A request for a list that needs no key.
struct PublicCall {
    foreign: web::Data<Foreign>,
}

impl FromRequest for PublicCall {
    type Error = actix_web::Error;
    type Future = LocalBoxFuture<'static, actix_web::Result<Self>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        let request = request.clone();
        Box::pin(async move {
            let foreign = web::Data::<Foreign>::extract(&request).await?;
            foreign.admit_reader(CompatApi::Judge0, &request).await?;
            Ok(Self { foreign })
        })
    }
}

impl Call {
    /// Requires an admin's API key in place of Judge0's authorisation token, in `X-Auth-User` or as
    /// the authentication token.
    async fn authorized(mut self) -> Result<Self, Failure> {
        const HEADER: &str = "X-Auth-User";
        let forbidden = |error: ApiError| {
            let cause = format!("{HEADER} needs an admin's API key: {}", error.message());
            Failure::new(403, Value::Null).because(cause)
        };
        if let Some(token) = token(&self.request, HEADER) {
            let key = SentKey {
                place: HEADER,
                token,
                may_be_foreign: false,
            };
            self.caller = self
                .foreign
                .identify(CompatApi::Judge0, &self.request, &[key])
                .await
                .map_err(forbidden)?;
        }
        self.caller
            .require_scope(Scope::Admin)
            .map_err(|refusal| forbidden(refusal.into()))?;
        Ok(self)
    }

    fn is_base64(&self) -> bool {
        let value = self.params.text("base64_encoded");
        match self
            .foreign
            .settings
            .is_on("disable_implicit_base64_encoding")
        {
            true => value.as_deref() == Some("true"),
            false => value.as_deref() != Some("false"),
        }
    }

    /// Fails with the message `otherwise` if a setting is off.
    fn needs(&self, setting: &str, otherwise: &str) -> Result<(), Failure> {
        self.foreign
            .settings
            .is_on(setting)
            .ok_or_else(|| error(400, otherwise))
    }

    fn check_maintenance(&self) -> Result<(), Failure> {
        let settings = &self.foreign.settings;
        if settings.is_on("maintenance_mode") {
            return Err(error(503, settings.0["maintenance_message"].clone()));
        }
        Ok(())
    }

    fn check_batch(&self, size: usize) -> Result<(), Failure> {
        self.needs(
            "enable_batched_submissions",
            "batched submissions are not allowed",
        )?;
        let max = self.foreign.settings.number("max_submission_batch_size") as usize;
        match size {
            0 => Err(error(
                400,
                "there should be at least one submission in a batch",
            )),
            _ if size > max => Err(error(
                400,
                format!("number of submissions in a batch should be less than or equal to {max}"),
            )),
            _ => Ok(()),
        }
    }
}

/// Reads a token from a header or the query.
pub(super) fn token(request: &HttpRequest, name: &str) -> Option<String> {
    header(request, name).or_else(|| Params::of_query(request).text(name))
}

fn error(status: u16, message: impl Into<Value>) -> Failure {
    Failure::new(status, json!({"error": message.into()}))
}

fn not_found() -> Failure {
    Failure::new(404, json!({"status": 404, "error": "Not Found"}))
}

fn refused(refusal: Refusal) -> Failure {
    CompatApi::Judge0.failure(refusal)
}

pub(super) fn failure(ours: &ApiError) -> Failure {
    match (ours.status_code().as_u16(), ours.code()) {
        (status @ (401 | 403), _) => Failure::new(status, Value::Null),
        (404, _) | (_, "invalid_id") => not_found(),
        (_, "overloaded") => error(503, "queue is full"),
        (_, "invalid_source" | "invalid_file_name" | "source_too_large") => {
            Failure::new(422, json!({"additional_files": [ours.message()]}))
        }
        (_, "invalid_request") => Failure::new(422, json!({"base": [ours.message()]})),
        (status, _) => error(status, ours.message()),
    }
}
