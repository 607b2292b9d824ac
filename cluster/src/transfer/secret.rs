//! The secret that gateways and judgehosts share. It is read once, sent as a bearer token to
//! trusted listeners, and never printed. During a rotation, a gateway also accepts a second value,
//! which it never sends.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::ClientConfig;
use ureq::Agent;
use ureq::config::ConfigBuilder;
use ureq::http::HeaderValue;
use ureq::typestate::AgentScope;
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{Connector, TcpConnector};

use super::connector::TlsConnector;
use super::trust::TrustedListeners;

/// A shorter secret could be guessed.
const MIN_CHARACTERS: usize = 16;
/// A longer secret probably means that the wrong file is configured.
const MAX_CHARACTERS: usize = 1024;

/// The secret of a cluster.
#[derive(Clone)]
pub struct Secret {
    shared: Arc<str>,
    /// The other value during a rotation. Otherwise it is the same.
    accepted: Arc<str>,
    /// The listeners to which the secret may be sent.
    listeners: TrustedListeners,
}

/// Why the secret is unusable. Never contains any part of the secret.
#[derive(Debug, thiserror::Error)]
pub enum SecretError {
    /// The file cannot be read.
    #[error("failed to read the cluster's secret from {path}", path = .path.display())]
    File {
        /// The path of the file.
        path: PathBuf,
        /// The I/O error.
        #[source]
        source: io::Error,
    },
    /// The secret is too short or too long.
    #[error(
        "the cluster's secret in {place} has {found} characters: it needs {MIN_CHARACTERS} to {MAX_CHARACTERS}"
    )]
    Length {
        /// The source of the secret.
        place: String,
        /// The number of characters, without surrounding white space.
        found: usize,
    },
    /// The secret has characters that cannot be sent in a header.
    #[error("the cluster's secret in {place} must contain only visible ASCII characters")]
    Letters {
        /// The source of the secret.
        place: String,
    },
}

impl Secret {
    /// Reads the secret from the file `path`, ignoring surrounding white space.
    ///
    /// # Errors
    /// [`SecretError`], which names the file.
    pub fn from_file(path: &Path) -> Result<Self, SecretError> {
        let place = path.display().to_string();
        match judging::text::read(path) {
            Ok(text) => Self::parse(&text, &place),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                Err(SecretError::Letters { place })
            }
            Err(source) => Err(SecretError::File {
                path: path.to_owned(),
                source,
            }),
        }
    }

    /// Validates a secret. `place` describes its source for error messages.
    ///
    /// # Errors
    /// [`SecretError`], which names the place.
    pub fn parse(text: &str, place: &str) -> Result<Self, SecretError> {
        let text = text.trim();
        let place = place.to_owned();
        if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(SecretError::Letters { place });
        }
        let found = text.len();
        if !(MIN_CHARACTERS..=MAX_CHARACTERS).contains(&found) {
            return Err(SecretError::Length { place, found });
        }
        let shared: Arc<str> = text.into();
        Ok(Self {
            accepted: Arc::clone(&shared),
            shared,
            listeners: TrustedListeners::default(),
        })
    }

    /// Also accepts `other`, which members have before or after a rotation.
    #[must_use]
    pub fn also_accepting(self, other: Self) -> Self {
        Self {
            accepted: other.shared,
            ..self
        }
    }

    /// Sets the listeners to which the secret may be sent. By default, none is trusted.
    #[must_use]
    pub fn trusting(self, listeners: TrustedListeners) -> Self {
        Self { listeners, ..self }
    }

    /// Returns the TLS settings of a connection that may carry this secret.
    #[must_use]
    pub fn tls_config(&self) -> Arc<ClientConfig> {
        let verifier = Arc::new(self.listeners.clone());
        Arc::new(store::tls::client_with_verifier(verifier))
    }

    /// Returns an HTTP client that may send this secret, with the timeouts that `configure` sets.
    /// It connects only to trusted listeners, and uses no proxies or redirects.
    pub fn client(
        &self,
        configure: impl FnOnce(ConfigBuilder<AgentScope>) -> ConfigBuilder<AgentScope>,
    ) -> Agent {
        let config = configure(Agent::config_builder())
            .http_status_as_error(false)
            .proxy(None)
            .max_redirects(0)
            .build();
        let connector = ().chain(TcpConnector::default());
        let connector = connector.chain(TlsConnector(self.tls_config()));
        Agent::with_parts(config, connector, DefaultResolver::default())
    }

    /// Derives a key for `purpose` from the current secret, and one from the accepted one.
    /// Judgehosts can derive them too.
    #[must_use]
    pub fn derive_keys(&self, purpose: &str) -> [[u8; 32]; 2] {
        [&self.shared, &self.accepted].map(|secret| blake3::derive_key(purpose, secret.as_bytes()))
    }

    /// Returns whether an `Authorization` header authenticates a member of the cluster.
    #[must_use]
    pub fn authenticates_member(&self, authorization: &[u8]) -> bool {
        is_bearer(authorization, &self.shared) | is_bearer(authorization, &self.accepted)
    }

    /// Returns the `Authorization` header value, marked as sensitive so that it is not logged.
    #[must_use]
    pub fn bearer(&self) -> HeaderValue {
        let value = HeaderValue::try_from(format!("Bearer {}", self.shared));
        let mut value = value.expect("visible ASCII is a header's value");
        value.set_sensitive(true);
        value
    }
}

/// The running time reveals nothing about the secret.
fn is_bearer(authorization: &[u8], secret: &str) -> bool {
    let Some((scheme, token)) = authorization.split_at_checked(7) else {
        return false;
    };
    // Hashes compare in constant time, whatever the lengths of their inputs.
    scheme.eq_ignore_ascii_case(b"bearer ")
        && blake3::hash(token) == blake3::hash(secret.as_bytes())
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(..)")
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    const TEXT: &str = "0123456789abcdef";

    #[test]
    fn secret_authenticates_and_is_hidden_from_debug_output() {
        let secret = Secret::parse(&format!(" {TEXT}\n"), "here").unwrap();
        let check = |header: &str, expected| {
            assert_eq!(
                secret.authenticates_member(header.as_bytes()),
                expected,
                "{header:?}"
            );
        };
        check(&format!("Bearer {TEXT}"), true);
        check(&format!("bearer {TEXT}"), true);
        check(&format!("Bearer {TEXT}0"), false);
        check(&format!("Bearer {}", &TEXT[1..]), false);
        check(&format!("Basic  {TEXT}"), false);
        check("Bearer ", false);
        check("", false);
        check(TEXT, false);
        assert!(secret.authenticates_member(secret.bearer().as_bytes()));
        for shown in [format!("{secret:?}"), format!("{:?}", secret.bearer())] {
            assert!(!shown.contains(TEXT), "{shown}");
        }
    }

    #[test]
    fn invalid_secret_is_refused_without_revealing_its_text() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("secret");
        let check = |content: &[u8], expected: &str| {
            std::fs::write(&path, content).unwrap();
            let error = Secret::from_file(&path).unwrap_err().to_string();
            let place = path.display().to_string();
            assert_eq!(error.replace(&place, "FILE"), expected);
        };
        check(
            b"short\n",
            "the cluster's secret in FILE has 5 characters: it needs 16 to 1024",
        );
        check(
            b"",
            "the cluster's secret in FILE has 0 characters: it needs 16 to 1024",
        );
        check(
            b"two words of twenty letters",
            "the cluster's secret in FILE must contain only visible ASCII characters",
        );
        check(
            &[0xff; 20],
            "the cluster's secret in FILE must contain only visible ASCII characters",
        );
        std::fs::remove_file(&path).unwrap();
        assert_matches!(Secret::from_file(&path), Err(SecretError::File { .. }));
        std::fs::write(&path, format!("\n{TEXT}\n")).unwrap();
        assert!(Secret::from_file(&path).is_ok());
    }
}
