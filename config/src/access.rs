//! Authentication and TLS settings, and their validation.

use std::path::PathBuf;

pub use judging::networks::parse_network;
use serde::{Deserialize, Serialize};

use super::issuers::Issuer;
use super::units::{Size, TimeSpan};

/// Access control settings. They apply once accounts exist.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Access {
    /// Whether anonymous users may read the problems that every account sees.
    pub public_problems: bool,
    /// Disk space for all versions of one tenant's problems.
    pub problem_quota: Size,
    /// Maximum size of a problem or an edit in JSON.
    pub max_problem_json: Size,
    /// Lifetime of a browser session.
    pub session_lifetime: TimeSpan,
    /// [Trusted JWT issuers](jwt.md).
    pub issuers: Vec<Issuer>,
}

impl Default for Access {
    fn default() -> Self {
        Self {
            public_problems: false,
            problem_quota: Size(4 << 30),
            max_problem_json: Size(32 << 20),
            session_lifetime: TimeSpan::secs(7 * 24 * 3600),
            issuers: Vec::new(),
        }
    }
}

/// The header from which the client's address is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProxyHeader {
    Both,
    Forwarded,
    XForwardedFor,
}

/// The TLS certificate of a listener.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Tls {
    /// PEM file with the certificate chain. Empty: plain HTTP.
    pub certificate: PathBuf,
    /// PEM file with the private key.
    pub key: PathBuf,
}

impl Tls {
    pub fn is_on(&self) -> bool {
        !self.certificate.as_os_str().is_empty()
    }
}

/// The name of the session cookie.
pub const SESSION_COOKIE: &str = "gavel_session";

impl super::model::Config {
    /// Returns the cookie name. The `__Host-` prefix stops an app on a sibling domain from planting
    /// its author's session in a visitor's browser.
    pub fn session_cookie(&self) -> &'static str {
        let is_secure = self.http.tls.is_on() || self.http.public_url.starts_with("https:");
        if is_secure && !self.apps.url.is_empty() {
            "__Host-gavel_session"
        } else {
            SESSION_COOKIE
        }
    }
}
