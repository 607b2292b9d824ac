//! Encodes webhook signing secrets and encrypts them (ChaCha20-Poly1305), and reads the keys that a
//! server has outside its store.

use std::io;
use std::path::{Path, PathBuf};

use actors::checksummed;
use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use judging::bytes::from_base64;
use parking_lot::Mutex;

use crate::Refusal;
use crate::access::{Secret, random_bytes};

/// The file with the random key that this server has created.
pub(crate) const KEY_FILE: &str = "webhooks.key";
/// The file in which older gateways kept the keys of the cluster's secrets, newest first.
pub(crate) const CLUSTER_KEYS_FILE: &str = "webhooks-cluster.keys";
const PREFIX: &str = "whsec_";

/// Where the keys come from.
pub struct SealingKeySource {
    /// The data directory.
    pub directory: PathBuf,
    /// The webhook keys that older gateways derived from the configured cluster secrets. They only
    /// open stored data.
    pub old_webhook_keys: Vec<[u8; 32]>,
    /// The keys of the configured cluster secrets for stored responses, with the current one first.
    pub request_keys: Vec<[u8; 32]>,
    /// Whether this is a gateway.
    pub is_in_cluster: bool,
}

/// The keys that this server has without reading the store.
pub(super) struct LocalKeys {
    directory: PathBuf,
    pub(super) is_in_cluster: bool,
    /// See [`SealingKeySource::old_webhook_keys`].
    pub(super) of_secrets: Vec<Key>,
    /// See [`SealingKeySource::request_keys`].
    pub(super) for_requests: Vec<Key>,
    /// The content of [`CLUSTER_KEYS_FILE`].
    pub(super) of_cluster_file: Vec<Key>,
    /// The content of [`KEY_FILE`] at the start.
    pub(super) own_at_start: Option<Key>,
    /// The content of [`KEY_FILE`], once it exists.
    own: Mutex<Option<Key>>,
}

/// A key from which a cipher and the keys of other features derive.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Key(pub(super) [u8; 32]);

impl LocalKeys {
    pub(super) fn new(source: SealingKeySource) -> Self {
        let read = |name: &str| {
            let path = source.directory.join(name);
            checksummed::verify(&path);
            std::fs::read(path).unwrap_or_default()
        };
        let keys = |all: &[[u8; 32]]| Vec::from_iter(all.iter().copied().map(Key));
        let own = read(KEY_FILE).try_into().ok().map(Key);
        Self {
            is_in_cluster: source.is_in_cluster,
            of_secrets: keys(&source.old_webhook_keys),
            for_requests: keys(&source.request_keys),
            of_cluster_file: keys(read(CLUSTER_KEYS_FILE).as_chunks().0),
            own_at_start: own,
            own: Mutex::new(own),
            directory: source.directory,
        }
    }

    /// Returns the key of this data directory, if it has one.
    pub(super) fn own(&self) -> Option<Key> {
        *self.own.lock()
    }

    /// Returns the key of this data directory, and creates it if necessary.
    pub(super) fn own_or_new(&self) -> Result<Key, Refusal> {
        let mut known = self.own.lock();
        let key = known.map_or_else(|| kept_in(&self.directory).map(Key), Ok);
        let key = key.map_err(|error| Refusal::internal("keep webhooks.key", &error))?;
        Ok(*known.insert(key))
    }
}

impl Key {
    /// Serves only for a purpose that contains a secret.
    pub(crate) const PUBLIC: Self = Self([0; 32]);

    /// Derives the key of another feature.
    pub(crate) fn for_purpose(&self, purpose: &str) -> Self {
        Self(self.derived(&format!("purpose {purpose}")))
    }

    /// Returns the signature of a text. Use a key that has no other purpose.
    pub(crate) fn sign(&self, text: &str) -> blake3::Hash {
        blake3::keyed_hash(&self.0, text.as_bytes())
    }

    /// Identifies the key without revealing it.
    pub(super) fn fingerprint(&self) -> String {
        STANDARD.encode(&self.derived("fingerprint")[..9])
    }

    /// Derives the default signing secret that a tenant had before such secrets were stored.
    pub(super) fn of_tenant(&self, tenant: &str) -> Vec<u8> {
        self.derived(&format!("tenant {tenant}")).to_vec()
    }

    pub(crate) fn seal(&self, secret: &[u8]) -> String {
        let nonce = random_bytes();
        let mut bytes = secret.to_vec();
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

/// Validates a signing secret, and returns its bytes.
pub(super) fn parsed(secret: &Secret) -> Result<Vec<u8>, Refusal> {
    let encoded = secret.0.strip_prefix(PREFIX);
    let bytes = encoded.and_then(|encoded| from_base64(encoded).ok());
    let bytes = bytes.filter(|bytes| (24..=64).contains(&bytes.len()));
    bytes.ok_or_else(|| {
        Refusal::invalid("the secret must be whsec_ followed by 24 to 64 bytes in base64")
    })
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
