//! Fetches an issuer's keys from `jwks_url` in the background: at the start, periodically, and
//! when a token has an unknown key.
//!
//! **Invariants**: a token with a known key never waits for the issuer. A failed fetch leaves the
//! previous keys in use. The rate of fetches is bounded whatever tokens arrive.

use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Notify;

use tokio::sync::watch;
use url::{Host, Url};

use super::key_sets::{self, Key};
use gavel_config::issuers::Issuer;

/// The pause after a failed fetch. Tokens can also cause one fetch in each such interval.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// The number of fetches that tokens can cause without a pause.
const BURST: u32 = 3;
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_BYTES: u64 = 1 << 20;

/// The latest keys from one URL.
#[derive(Clone)]
pub(super) struct RemoteKeys {
    state: watch::Sender<State>,
    /// One fetch serves all waiting requests.
    wake: Arc<Notify>,
    fetcher: Arc<Fetcher>,
}

struct State {
    keys: Arc<Vec<Key>>,
    is_fetching: bool,
    /// Whether the last fetch succeeded.
    is_reachable: bool,
    /// When the whole burst is available again.
    refilled_at: Instant,
}

struct Fetcher {
    issuer: String,
    url: Url,
    interval: Duration,
}

impl RemoteKeys {
    /// Validates the URL. [`RemoteKeys::run`] fetches the keys.
    pub(super) fn new(url: &str, config: &Issuer) -> Result<Self, String> {
        let state = watch::Sender::new(State {
            keys: Arc::default(),
            is_fetching: true,
            is_reachable: false,
            refilled_at: Instant::now(),
        });
        let fetcher = Fetcher {
            issuer: config.issuer.clone(),
            url: checked_url(url, config.jwks_allow_http)?,
            interval: config.jwks_refresh.0,
        };
        Ok(Self {
            state,
            wake: Arc::default(),
            fetcher: Arc::new(fetcher),
        })
    }

    pub(super) fn get(&self) -> Arc<Vec<Key>> {
        Arc::clone(&self.state.borrow().keys)
    }

    pub(super) fn is_reachable(&self) -> bool {
        self.state.borrow().is_reachable
    }

    /// Waits for the running fetch, or for a new one if the rate limit allows it.
    pub(super) async fn refresh(&self) {
        self.state.send_if_modified(|state| {
            let now = Instant::now();
            let refilled_at = state.refilled_at.max(now) + RETRY_INTERVAL;
            if !state.is_fetching && refilled_at <= now + RETRY_INTERVAL * BURST {
                state.refilled_at = refilled_at;
                state.is_fetching = true;
                self.wake.notify_one();
            }
            // Requests wait only for the end of a fetch.
            false
        });
        let mut state = self.state.subscribe();
        if state.borrow_and_update().is_fetching {
            let _ = tokio::time::timeout(2 * FETCH_TIMEOUT, state.changed()).await;
        }
    }

    /// Runs forever.
    pub(super) async fn run(&self) {
        let issuer = &self.fetcher.issuer;
        let interval = self.fetcher.interval;
        let mut last = None;
        loop {
            let fetcher = Arc::clone(&self.fetcher);
            let fetched = supervision::blocking(move || fetcher.fetch(&fetcher.agent())).await;
            let fetched = fetched.unwrap_or_else(|error| Err(error.to_string()));
            let outcome = fetched.as_ref().map(Vec::len).map_err(String::clone);
            match &outcome {
                _ if last.as_ref() == Some(&outcome) => {}
                Ok(keys) => tracing::info!(issuer, keys, "fetched the keys of an issuer"),
                Err(reason) => tracing::warn!(
                    issuer,
                    reason,
                    "failed to fetch jwks_url; any previous keys stay in use"
                ),
            }
            let (result, up, pause) = match last.insert(outcome) {
                Ok(_) => ("ok", 1.0, interval),
                Err(_) => ("failed", 0.0, interval.min(RETRY_INTERVAL)),
            };
            metrics::gauge!("gavel_jwks_up", "issuer" => issuer.clone()).set(up);
            metrics::counter!("gavel_jwks_fetches_total", "issuer" => issuer.clone(), "result" => result).increment(1);
            self.state.send_modify(|state| {
                (state.is_fetching, state.is_reachable) = (false, fetched.is_ok());
                if let Ok(keys) = fetched {
                    state.keys = Arc::new(keys);
                }
            });
            let _ = tokio::time::timeout(pause, self.wake.notified()).await;
            self.state.send_if_modified(|state| {
                state.is_fetching = true;
                false
            });
        }
    }
}

impl Fetcher {
    /// Returns a client that follows no redirects, because one could lead to plain HTTP.
    fn agent(&self) -> ureq::Agent {
        ureq::Agent::config_builder()
            .http_status_as_error(false)
            .max_redirects(0)
            .max_idle_connections(0)
            .proxy(ureq::Proxy::try_from_env().filter(|_| !is_loopback(&self.url)))
            .timeout_global(Some(FETCH_TIMEOUT))
            .user_agent(concat!("gavel/", env!("CARGO_PKG_VERSION")))
            .tls_config(crate::tls::client_config())
            .build()
            .new_agent()
    }

    fn fetch(&self, agent: &ureq::Agent) -> Result<Vec<Key>, String> {
        let response = agent.get(self.url.as_str()).call();
        let mut response = response.map_err(|error| error.to_string())?;
        match response.status().as_u16() {
            200 => {}
            300..=399 => return Err("it redirects: set jwks_url to the final URL".to_owned()),
            status => return Err(format!("it returned status {status}")),
        }
        let body = response.body_mut().with_config().limit(MAX_RESPONSE_BYTES);
        key_sets::of_response(&body.read_to_vec().map_err(|error| error.to_string())?)
    }
}

fn checked_url(text: &str, allows_http: bool) -> Result<Url, &'static str> {
    const INVALID: &str = "jwks_url must be a URL that begins with https://";
    let url = Url::parse(text).map_err(|_| INVALID)?;
    match url.scheme() {
        "https" => Ok(url),
        "http" if allows_http || is_loopback(&url) => Ok(url),
        "http" => Err("jwks_url must use https; in a private network, set jwks_allow_http = true"),
        _ => Err(INVALID),
    }
}

fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        host => host == Some(Host::Domain("localhost")),
    }
}

#[cfg(test)]
mod tests {
    /// This test opens no connection.
    #[test]
    fn plain_http_needs_loopback_or_permission() {
        for (url, expected) in [
            ("https://login.test/keys", [true, true]),
            ("http://localhost:1/keys", [true, true]),
            ("http://[::1]/keys", [true, true]),
            ("http://login.test/keys", [false, true]),
            ("http://localhost@login.test/keys", [false, true]),
            ("file:///keys", [false, false]),
            ("login.test/keys", [false, false]),
        ] {
            let found = [false, true].map(|allows| super::checked_url(url, allows).is_ok());
            assert_eq!(found, expected, "{url}");
        }
    }
}
