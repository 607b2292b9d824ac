//! Records: every durable decision that is neither a submission nor a verdict, as a value under a kind and a key.
//!
//! **Invariant**: which of two writes counts depends on them alone, so a write that the log shows again (a repeated publish, a repair)
//! undoes no later one. A writer that finds its write outdated in the log writes anew; so of the writes that were answered, the last one
//! in the log counts.

use serde::{Deserialize, Serialize};

use crate::ids::{ContentHash, Timestamp};

/// Kind, key and value together, at most.
pub const MAX_BYTES: usize = 64 << 10;

/// What was done last to a version of an uploaded package, under `PROBLEM/HASH`.
pub const PACKAGE: &str = "package";
/// That there are accounts, and since when; one record.
pub const SITE: &str = "site";
/// A tenant, under its name.
pub const TENANT: &str = "tenant";
/// The tenant of a user of the broker, under that user's name.
pub const PRODUCER: &str = "producer";
/// An account, under `NAME/TENANT`.
pub const ACCOUNT: &str = "account";
/// The rights that an account was given later, under its id.
pub const RIGHTS: &str = "rights";
/// The hash of a password that an account was given later, under its id.
pub const PASSWORD: &str = "password";
/// An API key, under the hash of its token.
pub const KEY: &str = "key";
/// A session of a browser, under `NAME/TENANT/PLACE`.
pub const SESSION: &str = "session";
/// A tenant's webhook, under `TENANT/ID`; under the empty key, since when any webhook is in use.
pub const WEBHOOK: &str = "webhook";
/// How far webhooks are delivered, and their dead letters. They change often, and nobody is told of it.
pub const DELIVERY: &str = "delivery";
/// That a run is shown no more, under its id.
pub const WITHDRAWN: &str = "withdrawn";

/// A workspace, under its id. They change often, and nobody is told of it.
pub const WORKSPACE: &str = "workspace";

/// The kinds that this version acts on. It keeps the others.
pub const KINDS: &[&str] = &[
    PACKAGE, SITE, TENANT, PRODUCER, ACCOUNT, RIGHTS, PASSWORD, KEY, SESSION, WEBHOOK, DELIVERY,
    WITHDRAWN, WORKSPACE,
];

/// One write of a record.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RecordSet {
    /// What it is about.
    pub kind: String,
    /// Which one, within its kind.
    pub key: String,
    /// JSON; empty deletes.
    pub value: String,
    /// Above that of every write that its writer knew.
    pub revision: u64,
}

impl RecordSet {
    /// The revision of a write after the `known` one. The time orders writes that knew nothing of each other, as on both sides of a lost
    /// stream.
    #[must_use]
    pub fn revision_after(known: Option<&Self>, now: Timestamp) -> u64 {
        let next = known.map_or(1, |known| known.revision.saturating_add(1));
        next.max(u64::try_from(now.0).unwrap_or(0))
    }

    /// Whether it takes the place of what is `known` under its kind and key.
    #[must_use]
    pub fn replaces(&self, known: Option<&Self>) -> bool {
        known.is_none_or(|known| (self.revision, &self.value) > (known.revision, &known.value))
    }

    /// Its size, to be held against [`MAX_BYTES`].
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.kind.len() + self.key.len() + self.value.len()
    }

    /// Names this write.
    #[must_use]
    pub fn hash(&self) -> ContentHash {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&self.revision.to_le_bytes());
        for part in [&self.kind, &self.key, &self.value] {
            hasher.update(&(part.len() as u64).to_le_bytes());
            hasher.update(part.as_bytes());
        }
        ContentHash(*hasher.finalize().as_bytes())
    }
}
