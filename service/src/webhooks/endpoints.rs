//! Pauses all deliveries to a URL whose receiver has asked for that.
//!
//! A pause applies to one URL and not to its host. Any user can name a URL, and must not be able
//! to delay the events of others.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use cluster::cursor::hashed_receiver_name;
use judging::times::parse_http_date;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use ureq::http::Response;

use super::following::MAX_CONCURRENT_REQUESTS;
use crate::views::times;

/// The pause after a status that indicates overload, if the response has no `Retry-After`.
const OVERLOAD_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_hours(24);

/// A tenant's webhook, or a URL of per-request webhooks.
pub(super) struct Endpoint {
    /// Only the deliveries with a permit wait for the end of a pause, so few wake up at once.
    pub(super) next_in_line: Semaphore,
    paused_until: Mutex<Instant>,
}

/// The endpoints of one tenant that are paused or have pending deliveries.
#[derive(Default)]
pub(super) struct Endpoints(Mutex<HashMap<String, Arc<Endpoint>>>);

impl Endpoints {
    /// Returns the endpoint for a webhook's id or URL.
    pub(super) fn get(&self, name: &str) -> Arc<Endpoint> {
        let mut all = self.0.lock();
        if all.len() == all.capacity() {
            all.retain(|_, it| Arc::strong_count(it) > 1 || it.pause_end().is_some());
            let kept = all.len();
            all.reserve(kept);
        }
        let endpoint = all.entry(hashed_receiver_name(name)).or_insert_with(|| {
            Arc::new(Endpoint {
                next_in_line: Semaphore::new(MAX_CONCURRENT_REQUESTS),
                paused_until: Mutex::new(Instant::now()),
            })
        });
        Arc::clone(endpoint)
    }
}

impl Endpoint {
    pub(super) fn pause(&self, length: Duration) {
        let mut until = self.paused_until.lock();
        *until = (*until).max(Instant::now() + length);
    }

    /// Returns the end of the current pause, if there is one.
    pub(super) fn pause_end(&self) -> Option<Instant> {
        Some(*self.paused_until.lock()).filter(|until| *until > Instant::now())
    }
}

/// Returns the pause that an error response asks for (RFC 9110, 10.2.3).
pub(super) fn requested_pause<B>(response: &Response<B>) -> Option<Duration> {
    let header = |name: &str| Some(response.headers().get(name)?.to_str().ok()?.trim());
    let requested = header("retry-after").and_then(|text| {
        if let Ok(seconds) = text.parse() {
            return Some(Duration::from_secs(seconds));
        }
        // The date is on the receiver's clock, which may differ from ours.
        let now = header("date")
            .and_then(parse_http_date)
            .unwrap_or_else(times::now);
        let millis = u64::try_from(parse_http_date(text)?.millis_since(now)).ok()?;
        Some(Duration::from_millis(millis))
    });
    let is_overloaded = matches!(response.status().as_u16(), 429 | 502 | 504);
    let pause = requested.or(is_overloaded.then_some(OVERLOAD_PAUSE));
    pause.map(|it| it.min(MAX_PAUSE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_a_number_or_a_date_and_is_capped() {
        for (status, retry_after, expected) in [
            (503, "120", Some(120)),
            (503, "Fri, 20 Nov 2026 08:53:00 GMT", Some(60)),
            (503, "Fri, 20 Nov 2026 08:51:00 GMT", None),
            (429, "18446744073709551615", Some(86_400)),
            (429, "soon", Some(1)),
            (500, "-1", None),
        ] {
            let response = Response::builder()
                .status(status)
                .header("date", "Fri, 20 Nov 2026 08:52:00 GMT")
                .header("retry-after", retry_after);
            let pause = requested_pause(&response.body(()).unwrap());
            assert_eq!(pause.map(|it| it.as_secs()), expected, "{retry_after}");
        }
    }
}
