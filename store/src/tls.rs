//! Chooses the cryptography of all TLS connections. It is AWS-LC, and prefers a post-quantum key
//! exchange.

use std::sync::Arc;

use rustls::client::Resumption;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::server::WantsServerCert;
use rustls::{ClientConfig, ConfigBuilder, RootCertStore, ServerConfig};

/// Sets the provider of this process. HTTP clients need one before they are built.
pub fn install_provider() {
    // This only fails if a provider is already installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
}

/// The settings of a client that trusts `roots`.
#[must_use]
pub fn client(roots: RootCertStore) -> ClientConfig {
    let verifying = ClientConfig::builder().with_root_certificates(roots);
    verifying.with_no_client_auth()
}

/// The settings of a client that asks `verifier` about the certificate of every connection.
#[must_use]
pub fn client_with_verifier(verifier: Arc<dyn ServerCertVerifier>) -> ClientConfig {
    let mut config = ClientConfig::builder()
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth();
    // A resumed session shows no certificate.
    config.resumption = Resumption::disabled();
    config
}

/// The algorithms with which a verifier checks the signature of a handshake.
#[must_use]
pub fn signature_algorithms() -> WebPkiSupportedAlgorithms {
    rustls::crypto::aws_lc_rs::default_provider().signature_verification_algorithms
}

/// The settings of a server, which still lack its certificate.
#[must_use]
pub fn server() -> ConfigBuilder<ServerConfig, WantsServerCert> {
    ServerConfig::builder().with_no_client_auth()
}
