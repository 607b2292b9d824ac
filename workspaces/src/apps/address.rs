//! The URLs of apps. Each app has its own host name.

use uuid::Uuid;

use crate::state::WorkspaceHead;

/// A URL pattern for apps, such as `http://*.localhost:8081` or `https://*.apps.example.org`.
#[derive(Clone, Debug)]
pub struct AppUrlPattern {
    pub(super) scheme: &'static str,
    /// Includes the port, if there is one.
    domain: String,
}

impl AppUrlPattern {
    /// Parses a pattern. Returns `None` if it is invalid.
    pub fn parse(pattern: &str) -> Option<Self> {
        let (scheme, domain) = pattern.trim_end_matches('/').split_once("://*.")?;
        let scheme = ["http", "https"].into_iter().find(|it| *it == scheme)?;
        domain
            .parse::<hyper::http::uri::Authority>()
            .is_ok()
            .then(|| Self {
                scheme,
                domain: domain.to_ascii_lowercase(),
            })
    }

    /// Returns the URL of an app, including its token if it has one.
    pub fn url(&self, head: &WorkspaceHead) -> String {
        let token = head
            .token
            .map(|it| format!("?{}={it}", super::TOKEN))
            .unwrap_or_default();
        format!("{}://{}.{}/{token}", self.scheme, head.id, self.domain)
    }

    /// Returns the host name of an app, without a port.
    pub fn host(&self, id: Uuid) -> String {
        format!("{id}.{}", self.domain.split(':').next().unwrap_or_default())
    }

    /// Extracts the app id from a `Host` header, ignoring the port.
    pub(super) fn app(&self, host: &str) -> Option<Uuid> {
        let (id, domain) = host.split(':').next()?.split_once('.')?;
        id.parse().ok().filter(|_| {
            self.domain
                .split(':')
                .next()
                .is_some_and(|it| it.eq_ignore_ascii_case(domain))
        })
    }
}

/// Whether an origin has the form of an app's origin, on this server or any other.
pub fn is_app_origin(origin: &str) -> bool {
    origin
        .split_once("://")
        .and_then(|it| it.1.split_once('.'))
        .is_some_and(|it| it.0.parse::<Uuid>().is_ok())
}
