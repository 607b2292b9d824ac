//! Logs why requests are refused. Judge0's responses omit some reasons, and most applications hide
//! the others from their operator.
//!
//! **Invariant**: anyone can cause a refusal, so the rate and the length of the lines are bounded.
//! They contain no key, and therefore no query.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use actix_web::body::BoxBody;
use actix_web::dev::{RequestHead, ServiceRequest, ServiceResponse};
use actix_web::http::header::ORIGIN;
use actix_web::middleware::Next;
use parking_lot::Mutex;

use super::{CompatApi, Failure};

const INTERVAL: Duration = Duration::from_secs(60);
/// How many different reasons are logged in an interval, for each API and status. A flood of one
/// kind of refusal therefore hides no other kind.
const MAX_REASONS: usize = 8;
/// The length to which a client's text is cut.
const MAX_CHARACTERS: usize = 300;

static RECENT: Mutex<BTreeMap<(CompatApi, u16), RecentReasons>> = Mutex::new(BTreeMap::new());

/// The middleware that logs the failures of an API's routes.
pub(super) async fn watch(
    api: CompatApi,
    request: ServiceRequest,
    next: Next<BoxBody>,
) -> actix_web::Result<ServiceResponse> {
    let response = next.call(request).await?;
    let error = response.response().error();
    if let Some(failure) = error.and_then(|it| it.as_error::<Failure>()) {
        // CodeRunner learns from a 404 that it must upload a file.
        let is_routine = api == CompatApi::Jobe && failure.status == 404;
        if !is_routine {
            let head = response.request().head();
            log(api, head, failure.status, &failure.reason());
        }
    }
    Ok(response)
}

/// Logs a refusal, unless its reason or too many others were logged within the last minute.
pub(crate) fn log(api: CompatApi, request: &RequestHead, status: u16, reason: &str) {
    let reason = cut(reason);
    let omitted = RECENT
        .lock()
        .entry((api, status))
        .or_default()
        .admit(&reason, Instant::now());
    let Some(omitted) = omitted else { return };
    let origin = request.headers().get(ORIGIN);
    tracing::warn!(
        ?api,
        method = cut(request.method.as_str()),
        path = cut(request.uri.path()),
        origin = origin.and_then(|it| it.to_str().ok()).map(cut),
        status,
        reason,
        omitted,
        "a compatible API refused a request"
    );
}

fn cut(text: &str) -> String {
    text.chars().take(MAX_CHARACTERS).collect()
}

/// The reasons that were logged within the last interval.
#[derive(Default)]
struct RecentReasons {
    logged: Vec<(String, Instant)>,
    omitted: u64,
}

impl RecentReasons {
    /// If the reason may be logged, returns how many refusals were omitted since the last line.
    fn admit(&mut self, reason: &str, now: Instant) -> Option<u64> {
        self.logged
            .retain(|(_, logged_at)| now.duration_since(*logged_at) < INTERVAL);
        let is_repeated = self.logged.iter().any(|(logged, _)| logged == reason);
        if is_repeated || self.logged.len() >= MAX_REASONS {
            self.omitted += 1;
            return None;
        }
        self.logged.push((reason.to_owned(), now));
        Some(std::mem::take(&mut self.omitted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_is_logged_once_in_an_interval_and_the_rest_is_counted() {
        let start = Instant::now();
        let mut recent = RecentReasons::default();
        assert_eq!(recent.admit("a", start), Some(0));
        assert_eq!(recent.admit("a", start + INTERVAL / 2), None);
        assert_eq!(recent.admit("b", start + INTERVAL / 2), Some(1));
        assert_eq!(recent.admit("a", start + INTERVAL), Some(0));
        assert_eq!(recent.admit("b", start + INTERVAL), None);
    }

    #[test]
    fn flood_of_different_reasons_is_bounded() {
        let start = Instant::now();
        let mut recent = RecentReasons::default();
        let logged = (0..100).filter_map(|number| recent.admit(&number.to_string(), start));
        assert_eq!(logged.count(), MAX_REASONS);
        let omitted = 100 - MAX_REASONS as u64;
        assert_eq!(recent.admit("99", start + INTERVAL), Some(omitted));
    }
}
