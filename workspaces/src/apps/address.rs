//! The addresses of apps: a host name for each.

use uuid::Uuid;

use crate::state::Head;

/// `http://*.localhost:8081`, `https://*.apps.example.org`.
#[derive(Clone, Debug)]
pub struct Addresses {
    pub(super) scheme: &'static str,
    /// With its port.
    domain: String,
}

impl Addresses {
    /// `None` where it is no such pattern.
    pub fn of(pattern: &str) -> Option<Self> {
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

    /// Where an app is opened.
    pub fn url(&self, head: &Head) -> String {
        let token = head
            .token
            .map(|it| format!("?{}={it}", super::TOKEN))
            .unwrap_or_default();
        format!("{}://{}.{}/{token}", self.scheme, head.id, self.domain)
    }

    /// The app that a `Host` names, on whatever port.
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

/// Whether an origin is that of an app, of this server or another.
pub fn is_app(origin: &str) -> bool {
    origin
        .split_once("://")
        .and_then(|it| it.1.split_once('.'))
        .is_some_and(|it| it.0.parse::<Uuid>().is_ok())
}
