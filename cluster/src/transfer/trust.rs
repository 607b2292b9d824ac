//! Decides which cluster listeners a member trusts: those whose key a gateway has announced.
//!
//! Host names and dates are not checked. A member may reach a gateway at any address, and a load
//! balancer may lead to any gateway. The broker lets only gateways announce a key.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::{CertificateError, DigitallySignedStruct, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};

use super::certificate::fingerprint_of;
use crate::rules::presence::MAX_MEMBERS;

/// The error of a handshake with a listener whose key no gateway has announced.
pub(super) const UNTRUSTED: rustls::Error =
    rustls::Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure);

/// The fingerprints of the gateways' certificates. Clones share them.
#[derive(Clone, Debug)]
pub struct TrustedListeners {
    /// A name has several while two processes use it.
    by_gateway: Arc<Mutex<BTreeMap<String, Vec<String>>>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Default for TrustedListeners {
    fn default() -> Self {
        Self {
            by_gateway: Arc::default(),
            algorithms: store::tls::signature_algorithms(),
        }
    }
}

impl TrustedListeners {
    /// Replaces the fingerprints of a gateway. They stay when it falls silent, because a gateway
    /// without a broker still serves its files.
    pub fn set(&self, gateway: &str, fingerprints: Vec<String>) {
        let mut all = self.by_gateway.lock();
        if all.len() >= MAX_MEMBERS && !all.contains_key(gateway) {
            all.pop_first();
        }
        all.insert(gateway.to_owned(), fingerprints);
    }

    pub(crate) fn contains(&self, fingerprint: &str) -> bool {
        let all = self.by_gateway.lock();
        all.values().flatten().any(|known| known == fingerprint)
    }

    /// Trusts a stored fingerprint, unless the gateway has announced itself to this process.
    pub(crate) fn set_if_unknown(&self, gateway: &str, fingerprint: &str) {
        let mut all = self.by_gateway.lock();
        all.entry(gateway.to_owned())
            .or_insert_with(|| vec![fingerprint.to_owned()]);
    }
}

impl ServerCertVerifier for TrustedListeners {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        match self.contains(&fingerprint_of(certificate)?) {
            true => Ok(ServerCertVerified::assertion()),
            false => Err(UNTRUSTED),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
