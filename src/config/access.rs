//! The keys that say how callers prove who they are, and what can be wrong with them.

use std::collections::BTreeMap;

use std::path::PathBuf;

pub(crate) use judging::networks::network;
use serde::{Deserialize, Serialize};

use super::units::Span;

/// Who may what, once there are accounts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Access {
    /// Whether the public may read problems that are in no contest.
    pub(crate) public_problems: bool,
    /// How long a browser stays signed in.
    pub(crate) session_lifetime: Span,
    /// [Whose tokens are believed](access.md#tokens).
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

/// Somebody who signs tokens for the users of one tenant.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Issuer {
    /// The claim `iss`.
    pub(crate) issuer: String,
    /// What the claim `aud` must name.
    pub(crate) audience: String,
    /// Whose users they are.
    pub(crate) tenant: String,
    /// A file with a set of keys (RFC 7517).
    pub(crate) jwks_file: Option<PathBuf>,
    /// A file with the secret for HS256.
    pub(crate) secret_file: Option<PathBuf>,
    /// Public keys, with the members that they have in such a set.
    #[serde(default)]
    pub(crate) keys: Vec<BTreeMap<String, String>>,
}

/// The certificate of the listener.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Tls {
    /// PEM file with the chain; empty: plain HTTP.
    pub(crate) certificate: PathBuf,
    /// PEM file with its private key.
    pub(crate) key: PathBuf,
}

impl Tls {
    pub(crate) fn is_on(&self) -> bool {
        !self.certificate.as_os_str().is_empty()
    }
}

impl Issuer {
    pub(super) fn mistake(&self) -> Option<&'static str> {
        if self.jwks_file.is_none() && self.secret_file.is_none() && self.keys.is_empty() {
            return Some("an issuer needs jwks_file, secret_file or keys");
        }
        let is_secret = |key: &BTreeMap<_, _>| key.contains_key("k") || key.contains_key("d");
        self.keys
            .iter()
            .any(is_secret)
            .then_some("only public keys may stand here; a secret belongs into secret_file")
    }
}
