//! Encodes webhook signing secrets and encrypts them (ChaCha20-Poly1305) with a key that is kept
//! outside the store.

use std::io;
use std::path::{Path, PathBuf};

use actors::checksummed;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use judging::bytes::from_base64;
use parking_lot::Mutex;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};

use crate::Refusal;
use crate::access::{Secret, random_bytes};

/// The key file in the data directory.
pub(crate) const KEY_FILE: &str = "webhooks.key";
const PREFIX: &str = "whsec_";

/// The source of the encryption key.
pub enum KeySource {
    /// The keys of the cluster's secrets, with the current one first.
    Cluster([[u8; 32]; 4]),
    /// A key file in this directory, created on first use.
    Directory(PathBuf),
    /// No key is available, because the gateways share no secret.
    Nowhere,
}

/// The keys that this server has without reading the store.
pub(super) struct ConfiguredKeys {
    source: KeySource,
    /// The content of the key file, once it has been read.
    of_file: Mutex<Option<[u8; 32]>>,
}

/// A key from which the cipher and the tenants' default secrets derive.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Key(pub(super) [u8; 32]);

impl ConfiguredKeys {
    pub(super) fn new(source: KeySource) -> Self {
        if let KeySource::Directory(dir) = &source {
            checksummed::verify(&dir.join(KEY_FILE));
        }
        Self {
            source,
            of_file: Mutex::default(),
        }
    }

    pub(super) fn exist(&self) -> bool {
        !matches!(self.source, KeySource::Nowhere)
    }

    pub(super) fn are_of_cluster(&self) -> bool {
        matches!(self.source, KeySource::Cluster(_))
    }

    /// Returns the key that seals new secrets.
    pub(super) fn current(&self) -> Result<Key, Refusal> {
        match &self.source {
            KeySource::Cluster([current, ..]) => Ok(Key(*current)),
            KeySource::Directory(dir) => {
                let mut known = self.of_file.lock();
                let key = known.map_or_else(|| kept_in(dir), Ok);
                let key = key.map_err(|error| Refusal::failed("keep webhooks.key", &error))?;
                Ok(Key(*known.insert(key)))
            }
            KeySource::Nowhere => Err(Refusal::invalid(
                "webhooks in a cluster need cluster.gateway_secret_file",
            )),
        }
    }

    /// Returns the current key, followed by the others.
    pub(super) fn all(&self) -> Result<Vec<Key>, Refusal> {
        match &self.source {
            KeySource::Cluster(keys) => Ok(keys.map(Key).to_vec()),
            _ => Ok(vec![self.current()?]),
        }
    }

    /// Validates and encrypts a signing secret.
    pub(super) fn seal(&self, secret: &Secret) -> Result<String, Refusal> {
        let bytes = secret
            .0
            .strip_prefix(PREFIX)
            .and_then(|it| from_base64(it).ok());
        let bytes = bytes.filter(|it| (24..=64).contains(&it.len()));
        let bytes = bytes.ok_or_else(|| {
            Refusal::invalid("the secret must be whsec_ followed by 24 to 64 bytes in base64")
        })?;
        Ok(self.current()?.seal(&bytes))
    }
}

impl Key {
    /// Serves only for a purpose that contains a secret.
    pub(crate) const PUBLIC: Self = Self([0; 32]);

    /// Derives the key of another feature.
    pub(crate) fn for_purpose(&self, purpose: &str) -> Self {
        Self(self.derived(&format!("purpose {purpose}")))
    }

    /// Identifies the key without revealing it.
    pub(super) fn fingerprint(&self) -> String {
        STANDARD.encode(&self.derived("fingerprint")[..9])
    }

    /// Derives a tenant's default signing secret, which does not need to be stored.
    pub(super) fn of_tenant(&self, tenant: &str) -> Vec<u8> {
        self.derived(&format!("tenant {tenant}")).to_vec()
    }

    pub(crate) fn seal(&self, secret: &[u8]) -> String {
        let (nonce, mut bytes) = (random_bytes(), secret.to_vec());
        let sealed = self.cipher().seal_in_place_append_tag(
            Nonce::assume_unique_for_key(nonce),
            Aad::empty(),
            &mut bytes,
        );
        sealed.expect("only gigabytes are too long");
        STANDARD.encode([&nonce, &bytes[..]].concat())
    }

    /// Decrypts a secret. Returns `None` if it was encrypted with another key.
    pub(crate) fn open(&self, sealed: &str) -> Option<Vec<u8>> {
        let mut bytes = from_base64(sealed).ok()?;
        let (nonce, rest) = bytes.split_first_chunk_mut()?;
        let opened =
            self.cipher()
                .open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), rest);
        Some(opened.ok()?.to_vec())
    }

    fn cipher(&self) -> LessSafeKey {
        let key = UnboundKey::new(&CHACHA20_POLY1305, &self.derived("sealing"));
        LessSafeKey::new(key.expect("its keys have 32 bytes"))
    }

    fn derived(&self, purpose: &str) -> [u8; 32] {
        blake3::keyed_hash(&self.0, purpose.as_bytes()).into()
    }
}

/// Encodes a secret in the format that Standard Webhooks libraries expect.
pub(super) fn spelled(bytes: &[u8]) -> Secret {
    Secret(format!("{PREFIX}{}", STANDARD.encode(bytes)))
}

fn kept_in(dir: &Path) -> io::Result<[u8; 32]> {
    let path = dir.join(KEY_FILE);
    if !path.try_exists()? {
        checksummed::write(&path, &random_bytes::<32>())?;
    }
    std::fs::read(path)?
        .try_into()
        .map_err(|_| io::Error::other("the key file is not 32 bytes long"))
}
