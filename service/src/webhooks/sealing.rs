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
    Known([u8; 32]),
    /// A key file in this directory, created on first use.
    Directory(PathBuf),
    /// No key is available, because the gateways share no secret.
    Nowhere,
}

pub(super) struct Sealer(Mutex<KeySource>);

impl Sealer {
    pub(super) fn new(source: KeySource) -> Self {
        if let KeySource::Directory(dir) = &source {
            checksummed::verify(&dir.join(KEY_FILE));
        }
        Self(Mutex::new(source))
    }

    pub(super) fn key(&self) -> Result<[u8; 32], Refusal> {
        let mut source = self.0.lock();
        let key = match &*source {
            KeySource::Known(key) => *key,
            KeySource::Directory(dir) => {
                kept_in(dir).map_err(|error| Refusal::failed("keep webhooks.key", &error))?
            }
            KeySource::Nowhere => {
                return Err(Refusal::invalid(
                    "webhooks in a cluster need cluster.gateway_secret_file",
                ));
            }
        };
        *source = KeySource::Known(key);
        Ok(key)
    }

    /// Derives a tenant's default signing secret, which does not need to be stored.
    pub(super) fn of_tenant(&self, tenant: &str) -> Result<Vec<u8>, Refusal> {
        Ok(self.derived(&format!("tenant {tenant}"))?.to_vec())
    }

    pub(super) fn seal(&self, secret: &Secret) -> Result<String, Refusal> {
        let bytes = secret
            .0
            .strip_prefix(PREFIX)
            .and_then(|it| from_base64(it).ok());
        let bytes = bytes.filter(|it| (24..=64).contains(&it.len()));
        let mut bytes = bytes.ok_or_else(|| {
            Refusal::invalid("the secret must be whsec_ followed by 24 to 64 bytes in base64")
        })?;
        let nonce = random_bytes();
        let sealed = self.cipher()?.seal_in_place_append_tag(
            Nonce::assume_unique_for_key(nonce),
            Aad::empty(),
            &mut bytes,
        );
        sealed.expect("only gigabytes are too long");
        Ok(STANDARD.encode([&nonce, &bytes[..]].concat()))
    }

    /// Decrypts a secret. Returns `None` if it was encrypted with another key.
    pub(super) fn open(&self, sealed: &str) -> Option<Vec<u8>> {
        let mut bytes = from_base64(sealed).ok()?;
        let (nonce, rest) = bytes.split_first_chunk_mut()?;
        let opened = self.cipher().ok()?.open_in_place(
            Nonce::assume_unique_for_key(*nonce),
            Aad::empty(),
            rest,
        );
        Some(opened.ok()?.to_vec())
    }

    fn cipher(&self) -> Result<LessSafeKey, Refusal> {
        let key = UnboundKey::new(&CHACHA20_POLY1305, &self.derived("sealing")?);
        Ok(LessSafeKey::new(key.expect("its keys have 32 bytes")))
    }

    fn derived(&self, purpose: &str) -> Result<[u8; 32], Refusal> {
        Ok(blake3::keyed_hash(&self.key()?, purpose.as_bytes()).into())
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
