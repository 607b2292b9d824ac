//! The certificate of a gateway's cluster listener, which the gateway makes itself.
//!
//! Its key stays in the data directory, so the other gateways still know a gateway that restarts
//! while there is no broker to announce it on.

use std::path::Path;
use std::sync::Arc;

use actors::checksummed;
use rcgen::{CertificateParams, DnType, KeyPair, PKCS_ED25519};
use rustls::ServerConfig;
use rustls::server::ParsedCertificate;
use rustls_pki_types::{CertificateDer, PrivatePkcs8KeyDer};

/// The file with the private key, in the data directory.
const KEY_FILE: &str = "listener.key";

/// A self-signed certificate with its key.
#[derive(Clone)]
pub struct ListenerCertificate {
    server: Arc<ServerConfig>,
    fingerprint: String,
}

/// Why there is no certificate.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// The key or the certificate cannot be created.
    #[error("failed to create the certificate of the cluster listener")]
    Create(#[source] rcgen::Error),
    /// The TLS library refuses them.
    #[error("failed to use the certificate of the cluster listener")]
    Use(#[source] rustls::Error),
}

impl ListenerCertificate {
    /// Makes a certificate for the key in the directory `data`. A missing or damaged key is
    /// replaced, because the next announcement makes the new one known. Blocks.
    ///
    /// # Errors
    /// [`CertificateError`].
    pub fn open(data: &Path) -> Result<Self, CertificateError> {
        let path = data.join(KEY_FILE);
        let stored = std::fs::read(&path).unwrap_or_default();
        if let Ok(key) = KeyPair::try_from(stored) {
            return Self::of_key(&key);
        }
        let key = KeyPair::generate_for(&PKCS_ED25519).map_err(CertificateError::Create)?;
        if let Err(error) = checksummed::write(&path, key.serialized_der()) {
            tracing::warn!(%error, "failed to store the key of the cluster listener");
        }
        Self::of_key(&key)
    }

    /// Returns what the gateway announces, so that the other members trust the certificate.
    #[must_use]
    pub fn fingerprint(&self) -> &str {
        &self.fingerprint
    }

    /// Returns the TLS settings of the listener.
    #[must_use]
    pub fn server_config(&self) -> ServerConfig {
        ServerConfig::clone(&self.server)
    }

    fn of_key(key: &KeyPair) -> Result<Self, CertificateError> {
        let mut params = CertificateParams::default();
        params
            .distinguished_name
            .push(DnType::CommonName, "Gavel gateway");
        let signed = params.self_signed(key).map_err(CertificateError::Create)?;
        let certificate = signed.der().clone();
        let fingerprint = fingerprint_of(&certificate).map_err(CertificateError::Use)?;
        let key = PrivatePkcs8KeyDer::from(key.serialize_der());
        let mut server = store::tls::server()
            .with_single_cert(vec![certificate], key.into())
            .map_err(CertificateError::Use)?;
        // Members resume no sessions.
        server.send_tls13_tickets = 0;
        Ok(Self {
            server: Arc::new(server),
            fingerprint,
        })
    }
}

/// Returns the hash of a certificate's public key.
pub(super) fn fingerprint_of(certificate: &CertificateDer<'_>) -> Result<String, rustls::Error> {
    let public_key = ParsedCertificate::try_from(certificate)?.subject_public_key_info();
    Ok(blake3::hash(&public_key).to_string())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn key_is_private_and_kept_until_it_is_damaged() {
        let dir = tempfile::tempdir().unwrap();
        let open = || ListenerCertificate::open(dir.path()).unwrap().fingerprint;
        let first = open();
        assert_eq!(open(), first);
        let path = dir.path().join(KEY_FILE);
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o077, 0);
        std::fs::write(path, "damaged").unwrap();
        let second = open();
        assert_ne!(second, first);
        assert_eq!(open(), second);
    }
}
