//! Authentication and TLS settings, and their validation.

use std::collections::BTreeMap;

use std::path::PathBuf;

pub use judging::networks::network;
use serde::{Deserialize, Serialize};

use super::units::{Size, Span};

/// Access control settings. They apply once accounts exist.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Access {
    /// Whether anonymous users may read problems that belong to no contest.
    pub public_problems: bool,
    /// Disk space for all versions of one tenant's problems.
    pub problem_quota: Size,
    /// Maximum size of a problem or an edit in JSON.
    pub max_problem_json: Size,
    /// Lifetime of a browser session.
    pub session_lifetime: Span,
    /// [Trusted JWT issuers](authentication.md#jwt).
    pub issuers: Vec<Issuer>,
}

impl Default for Access {
    fn default() -> Self {
        Self {
            public_problems: false,
            problem_quota: Size(4 << 30),
            max_problem_json: Size(32 << 20),
            session_lifetime: Span::secs(7 * 24 * 3600),
            issuers: Vec::new(),
        }
    }
}

/// An issuer of JWTs for the users of one tenant.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Issuer {
    /// The required `iss` claim.
    pub issuer: String,
    /// The audience that the `aud` claim must contain.
    pub audience: String,
    /// The tenant of the issuer's users.
    pub tenant: String,
    /// A file with a JSON Web Key Set (RFC 7517).
    pub jwks_file: Option<PathBuf>,
    /// A file with the secret for HS256.
    pub secret_file: Option<PathBuf>,
    /// Inline public keys, in JSON Web Key format.
    #[serde(default)]
    pub keys: Vec<BTreeMap<String, String>>,
}

/// The TLS certificate of the HTTP server.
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

impl Issuer {
    pub(super) fn error(&self) -> Option<&'static str> {
        if self.jwks_file.is_none() && self.secret_file.is_none() && self.keys.is_empty() {
            return Some("an issuer needs jwks_file, secret_file or keys");
        }
        let is_secret = |key: &BTreeMap<_, _>| key.contains_key("k") || key.contains_key("d");
        self.keys
            .iter()
            .any(is_secret)
            .then_some("only public keys are allowed in keys; put a secret in secret_file")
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
