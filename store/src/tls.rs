//! Chooses the cryptography of all TLS connections. It is AWS-LC, and prefers a post-quantum key
//! exchange.

use std::sync::Arc;

use rustls::client::Resumption;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::server::WantsServerCert;
use rustls::{ClientConfig, ConfigBuilder, RootCertStore, ServerConfig, WantsVerifier};

const HAS_ALL_VERSIONS: &str = "the provider supports TLS 1.2 and 1.3";

/// Sets the provider of this process. HTTP clients need one before they are built.
pub fn install_provider() {
    // This only fails if a provider is already installed.
    let _ = default_provider().install_default();
}

/// The settings of a client that trusts `roots`.
#[must_use]
pub fn client(roots: RootCertStore) -> ClientConfig {
    let verifying = client_builder().with_root_certificates(roots);
    verifying.with_no_client_auth()
}

/// The settings of a client that asks `verifier` about the certificate of every connection.
#[must_use]
pub fn client_with_verifier(verifier: Arc<dyn ServerCertVerifier>) -> ClientConfig {
    let mut config = client_builder()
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
    default_provider().signature_verification_algorithms
}

/// The settings of a server, which still lack its certificate.
#[must_use]
pub fn server() -> ConfigBuilder<ServerConfig, WantsServerCert> {
    let builder = ServerConfig::builder_with_provider(default_provider().into());
    let builder = builder.with_safe_default_protocol_versions();
    builder.expect(HAS_ALL_VERSIONS).with_no_client_auth()
}

fn client_builder() -> ConfigBuilder<ClientConfig, WantsVerifier> {
    let builder = ClientConfig::builder_with_provider(default_provider().into());
    let builder = builder.with_safe_default_protocol_versions();
    builder.expect(HAS_ALL_VERSIONS)
}
