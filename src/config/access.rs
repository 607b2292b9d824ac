//! Authentication and TLS settings, and their validation.

use std::collections::BTreeMap;

use std::path::PathBuf;

pub(crate) use judging::networks::network;
use serde::{Deserialize, Serialize};

use super::units::Span;

/// Access control settings. They apply once accounts exist.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Access {
    /// Whether anonymous users may read problems that belong to no contest.
    pub(crate) public_problems: bool,
    /// Lifetime of a browser session.
    pub(crate) session_lifetime: Span,
    /// [Trusted JWT issuers](../guides/access.md#tokens).
    pub(crate) issuers: Vec<Issuer>,
}

impl Default for Access {
    fn default() -> Self {
        Self {
            public_problems: false,
            session_lifetime: Span::secs(7 * 24 * 3600),
            issuers: Vec::new(),
        }
    }
}

/// An issuer of JWTs for the users of one tenant.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Issuer {
    /// The required `iss` claim.
    pub(crate) issuer: String,
    /// The audience that the `aud` claim must contain.
    pub(crate) audience: String,
    /// The tenant of the issuer's users.
    pub(crate) tenant: String,
    /// A file with a JSON Web Key Set (RFC 7517).
    pub(crate) jwks_file: Option<PathBuf>,
    /// A file with the secret for HS256.
    pub(crate) secret_file: Option<PathBuf>,
    /// Inline public keys, in JSON Web Key format.
    #[serde(default)]
    pub(crate) keys: Vec<BTreeMap<String, String>>,
}

/// The TLS certificate of the HTTP server.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Tls {
    /// PEM file with the certificate chain. Empty: plain HTTP.
    pub(crate) certificate: PathBuf,
    /// PEM file with the private key.
    pub(crate) key: PathBuf,
}

impl Tls {
    pub(crate) fn is_on(&self) -> bool {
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
