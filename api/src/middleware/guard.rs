//! The middleware around every request. It assigns the request id, catches panics, normalises error
//! bodies, adds security headers and records metrics.

use core::fmt::NumBuffer;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{LazyLock, OnceLock};
use std::task::Poll;
use std::time::{Duration, Instant};

use actix_web::body::{BoxBody, EitherBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::header::{HeaderMap, HeaderName, HeaderValue};
use actix_web::http::{ConnectionType, StatusCode, header};
use actix_web::middleware::Next;
use actix_web::{Error, HttpMessage, HttpRequest, web};
use futures_util::{FutureExt, TryFutureExt};
use gavel_server::system::System;
use gavel_service::{Refusal, Service};
use judging::trace::{RequestTrace, is_traceparent};

use super::connections::{InFlight, ResponseBody};
use super::crowding::Surplus;
use crate::error::{ApiError, Code, code_of_status};

/// The header with the request id, in requests and responses.
pub(crate) const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// The id of a request. The client's id is used if it is valid.
#[derive(Clone)]
pub(crate) struct RequestId(pub HeaderValue);

impl RequestId {
    pub(crate) fn as_str(&self) -> &str {
        self.0.to_str().unwrap_or_default()
    }
}

/// Runs a request through the middleware.
pub(crate) async fn guard<B: MessageBody + 'static>(
    mut request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<ResponseBody>, Error> {
    let task = std::future::poll_fn(|cx| Poll::Ready(cx.waker().clone())).await;
    let in_flight = InFlight::take(&mut request, task)?;
    let id = request_id(request.headers());
    let began = Instant::now();
    request.extensions_mut().insert(id.clone());
    let surplus = request.conn_data::<Surplus>();
    let is_surplus = surplus.is_some();
    let outcome = match surplus.and_then(|it| it.refusal(&request)) {
        Some(refusal) => Ok(Ok(request.error_response(refusal))),
        None => {
            let handled = next
                .call(request)
                .map_ok(ServiceResponse::map_into_boxed_body);
            AssertUnwindSafe(handled).catch_unwind().await
        }
    };
    let response = match outcome {
        Ok(response) => response?,
        // The panic dropped the request, so the response is built from the error alone.
        Err(panic) => return Err(panicked(panic.as_ref(), &id).into()),
    };
    let mut response = normalise_error(response, &id);
    if is_surplus || should_reconnect(&response) {
        response
            .response_mut()
            .head_mut()
            .set_connection_type(ConnectionType::Close);
    }
    count(response.status(), began);
    tracing::debug!(
        request_id = id.as_str(),
        method = %response.request().method(),
        path = response.request().path(),
        status = response.status().as_u16(),
        location = response.headers().get(header::LOCATION).and_then(|it| it.to_str().ok()),
        traceparent = traceparent(response.request()),
        "request answered"
    );
    if response.status() == StatusCode::UNAUTHORIZED
        && !response.headers().contains_key(header::WWW_AUTHENTICATE)
    {
        challenge(&mut response);
    }
    super::rate_limits::write(&mut response);
    let headers = response.headers_mut();
    headers.insert(REQUEST_ID, id.0);
    protect(headers);
    Ok(response.map_body(|_, body| ResponseBody {
        body: body.boxed(),
        _in_flight: in_flight,
    }))
}

/// Whether the client should send its next request on a new connection. A load balancer that
/// forwards connections cannot move an open one away from a server that stops.
fn should_reconnect<B>(response: &ServiceResponse<B>) -> bool {
    let system = response.request().app_data::<web::Data<System>>();
    let is_upgrade = response.status() == StatusCode::SWITCHING_PROTOCOLS;
    !is_upgrade && system.is_some_and(|it| it.is_stop_announced())
}

/// Adds `WWW-Authenticate`. Basic is not offered to browsers, which would show their own login
/// dialogue over the web UI.
fn challenge<B>(response: &mut ServiceResponse<B>) {
    let is_browser = super::browsers::is_browser(response.request().headers());
    let basic = r#"Basic realm="gavel", charset="UTF-8""#;
    for scheme in (!is_browser)
        .then_some(basic)
        .into_iter()
        .chain([r#"Bearer realm="gavel""#])
    {
        response
            .headers_mut()
            .append(header::WWW_AUTHENTICATE, HeaderValue::from_static(scheme));
    }
}

/// Returns the ids by which the log names a request.
pub(super) fn trace_of(request: &HttpRequest) -> Option<Box<RequestTrace>> {
    Some(Box::new(RequestTrace {
        id: request.extensions().get::<RequestId>()?.as_str().to_owned(),
        traceparent: traceparent(request).map(str::to_owned),
    }))
}

fn traceparent(request: &HttpRequest) -> Option<&str> {
    request
        .headers()
        .get("traceparent")?
        .to_str()
        .ok()
        .filter(|it| is_traceparent(it))
}

fn request_id(headers: &HeaderMap) -> RequestId {
    let sound = |value: &&HeaderValue| {
        let bytes = value.as_bytes();
        (1..=64).contains(&bytes.len())
            && bytes
                .iter()
                .all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(byte))
    };
    match headers.get(REQUEST_ID).filter(sound) {
        Some(value) => RequestId(value.clone()),
        None => RequestId(fresh_id()),
    }
}

/// Generates an id from a counter and a random per-process prefix, which keeps ids unique across
/// restarts.
fn fresh_id() -> HeaderValue {
    static PROCESS: LazyLock<String> = LazyLock::new(|| {
        // Its last four bytes are random.
        format!("{:08x}-", uuid::Uuid::now_v7().as_u128() as u32)
    });
    static COUNTER: AtomicU64 = AtomicU64::new(1);
    let count = COUNTER.fetch_add(1, Ordering::Relaxed);
    let id = [&PROCESS, count.format_into(&mut NumBuffer::new())].concat();
    HeaderValue::try_from(id).unwrap_or(HeaderValue::from_static("unnamed"))
}

fn panicked(panic: &(dyn std::any::Any + Send), id: &RequestId) -> ApiError {
    let cause = panic
        .downcast_ref::<&str>()
        .map(|text| (*text).to_owned())
        .or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_default();
    tracing::error!(
        request_id = id.as_str(),
        cause,
        "a request handler panicked"
    );
    metrics::counter!("gavel_http_panics_total").increment(1);
    ApiError::new(
        Code::Internal,
        "internal server error; search the server log for the request id",
    )
    .for_request(id.as_str())
}

/// Gives every failure the body `{code, message, requestId}`, unless its API has another format.
fn normalise_error<B: MessageBody + 'static>(
    response: ServiceResponse<B>,
    id: &RequestId,
) -> ServiceResponse<EitherBody<B, BoxBody>> {
    let status = response.status();
    let is_foreign = |error: &Error| error.as_error::<crate::compat::Failure>().is_some();
    if status.as_u16() < 400 || response.response().error().is_some_and(is_foreign) {
        return response.map_into_left_body();
    }
    let error = match response.response().error() {
        Some(error) => match error.as_error::<ApiError>() {
            Some(error) => error.clone(),
            None => ApiError::new(code_of_status(status), error.to_string()),
        },
        None => ApiError::new(
            code_of_status(status),
            status
                .canonical_reason()
                .unwrap_or("refused")
                .to_lowercase(),
        ),
    };
    let error = name_shortage(error, response.request()).with_field(response.request());
    if status.is_server_error() {
        let code = error.code();
        let path = response.request().path();
        tracing::warn!(request_id = id.as_str(), code, path, "request failed");
    }
    let error = error.for_request(id.as_str());
    let answer = crate::contest_api::error_response(response.request().path(), &error);
    let (request, old) = response.into_parts();
    let mut answer = answer;
    // Keep the original headers, such as `Allow` on a 405 and `Upgrade` on a 426.
    for (name, value) in old.headers() {
        if ![header::CONTENT_TYPE, header::CONTENT_LENGTH].contains(name)
            && !answer.headers().contains_key(name)
        {
            answer.headers_mut().insert(name.clone(), value.clone());
        }
    }
    ServiceResponse::new(request, answer).map_into_right_body()
}

/// A store that waits for a resource makes requests fail in several ways. This names the cause.
fn name_shortage(error: ApiError, request: &HttpRequest) -> ApiError {
    let symptoms = [
        Code::Internal,
        Code::StoreFailed,
        Code::StoreUnavailable,
        Code::ReplicaBehind,
    ];
    let symptom = symptoms.into_iter().find(|it| it.name() == error.code());
    let Some((symptom, service)) = symptom.zip(request.app_data::<web::Data<Service>>()) else {
        return error;
    };
    match service.store_shortage() {
        _ if service.is_out_of_space() => Refusal::DiskFull.into(),
        // This code says that the change may have been applied.
        Some(cause) if symptom == Code::StoreFailed => {
            let message = format!("{cause}; {}", error.message());
            ApiError::new(symptom, message).retry_after(Duration::from_secs(5))
        }
        Some(cause) => Refusal::from(cause).into(),
        None => error,
    }
}

/// Records the request metrics. Handles are cached, because a lookup by name costs more than the
/// update.
fn count(status: StatusCode, began: Instant) {
    static CLASSES: [OnceLock<metrics::Counter>; 5] = [const { OnceLock::new() }; 5];
    static SECONDS: LazyLock<metrics::Histogram> =
        LazyLock::new(|| metrics::histogram!("gavel_http_request_seconds"));
    let class = usize::from(status.as_u16() / 100).min(5);
    let find = || metrics::counter!("gavel_http_requests_total", "class" => format!("{class}xx"));
    CLASSES[class - 1].get_or_init(find).increment(1);
    SECONDS.record(began.elapsed().as_secs_f64());
}

/// Adds security headers that forbid framing, MIME sniffing, scripts and caching.
fn protect(headers: &mut HeaderMap) {
    headers.insert(
        header::X_CONTENT_TYPE_OPTIONS,
        const { HeaderValue::from_static("nosniff") },
    );
    headers.insert(
        header::REFERRER_POLICY,
        const { HeaderValue::from_static("no-referrer") },
    );
    headers.insert(
        header::X_FRAME_OPTIONS,
        const { HeaderValue::from_static("DENY") },
    );
    if !headers.contains_key(header::CONTENT_SECURITY_POLICY) {
        headers.insert(
            header::CONTENT_SECURITY_POLICY,
            const { HeaderValue::from_static("default-src 'none'; frame-ancestors 'none'") },
        );
    }
    if !headers.contains_key(header::CACHE_CONTROL) {
        headers.insert(
            header::CACHE_CONTROL,
            const { HeaderValue::from_static("no-store") },
        );
    }
}
