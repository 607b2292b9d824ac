//! Records hold all durable state other than submissions and verdicts. Each is a value identified
//! by a kind and a key.
//!
//! **Invariant**: Which of two writes wins depends only on the writes themselves. A write that
//! reappears in the log, after a repeated publish or a repair, therefore never undoes a later one.
//! A writer that finds its write outdated in the log writes again. So among acknowledged writes,
//! the last one in the log wins.

use serde::{Deserialize, Serialize};

use crate::ids::{ContentHash, Timestamp};

/// The maximum total size of kind, key and value.
pub const MAX_BYTES: usize = 64 << 10;

/// The last action on a version of an uploaded package. The key is `PROBLEM/HASH`.
pub const PACKAGE: &str = "package";
/// A single record that says that accounts are enabled, and since when.
pub const SITE: &str = "site";
/// A tenant. The key is its name.
pub const TENANT: &str = "tenant";
/// The tenant of a broker user. The key is the user's name.
pub const PRODUCER: &str = "producer";
/// An account. The key is `NAME/TENANT`.
pub const ACCOUNT: &str = "account";
/// The permissions of an account, if they changed after its creation. The key is the account id.
pub const RIGHTS: &str = "rights";
/// The password hash of an account, if it changed after its creation. The key is the account id.
pub const PASSWORD: &str = "password";
/// Marks an account as disabled. The key is the account id.
pub const DISABLED: &str = "disabled";
/// When an account last signed in. The key is the account id. These records trigger no
/// notifications.
pub const SIGN_IN: &str = "sign-in";
/// A team's logo. The key is `CONTEST/HASH`.
pub const LOGO: &str = "logo";
/// An API key. The record's key is the hash of its token.
pub const KEY: &str = "key";
/// A browser session. The key is `NAME/TENANT/PLACE`.
pub const SESSION: &str = "session";
/// A tenant's webhook. The key is `TENANT/ID`. The record with the empty key says since when any
/// webhook has been in use, and `~disabled/ID` since when a webhook has been disabled.
pub const WEBHOOK: &str = "webhook";
/// The progress of webhooks, replies and feeds, and dead letters. These records change often and
/// trigger no notifications.
pub const DELIVERY: &str = "delivery";
/// A tenant's verdict feed. The key is the name of the broker user that reads it.
pub const FEED: &str = "feed";
/// The visibility of a problem. The key is its id.
pub const PROBLEM: &str = "problem";
/// Marks a run as no longer visible. The key is its id.
pub const WITHDRAWN: &str = "withdrawn";
/// A file that was uploaded for runs. The key is `file/HASH`, `part/HASH/NUMBER` or
/// `usage/DAY/GROUP/TENANT`. These records expire, and trigger no notifications.
pub const RUN_FILE: &str = "run-file";
/// A part of a contest; see `contests::records`.
pub const CONTEST: &str = "contest";
/// A question or an announcement, with the key `CONTEST/ID`, or its answer, `CONTEST/ID/answer`.
pub const CLARIFICATION: &str = "clarification";
/// Marks a balloon as delivered. The key is `CONTEST/TEAM/PROBLEM`.
pub const BALLOON: &str = "balloon";
/// An action of staff. The key is `CONTEST/ID` or `~TENANT/ID`. These records trigger no
/// notifications.
pub const AUDIT: &str = "audit";

/// A part of a rejudging. The key is `head/ID`, `members/ID/NUMBER`, or its state and its id:
/// `open/ID`, `paused/ID`, `applied/ID` or `discarded/ID`.
pub const REJUDGING: &str = "rejudging";
/// A penalty or a pause of judging; see `contests::decisions`.
pub const DECISION: &str = "decision";
/// A retention period of a tenant. The key is `TENANT/practice`, `TENANT/contests` or
/// `TENANT/outputs`.
pub const RETENTION: &str = "retention";
/// The erasure of a user's data; see [`crate::erasures`].
pub const ERASURE: &str = "erasure";
/// A workspace. The key is its id. These records change often and trigger no notifications.
pub const WORKSPACE: &str = "workspace";
/// An import job, with the key `job/TENANT/ID`, or its cancellation, `cancelled/ID`. These records
/// expire, and trigger no notifications.
pub const IMPORT: &str = "import";

/// The kinds that this version interprets. Records of other kinds are preserved.
pub const KINDS: &[&str] = &[
    PACKAGE,
    SITE,
    TENANT,
    PRODUCER,
    ACCOUNT,
    RIGHTS,
    PASSWORD,
    DISABLED,
    SIGN_IN,
    LOGO,
    KEY,
    SESSION,
    WEBHOOK,
    DELIVERY,
    WITHDRAWN,
    RUN_FILE,
    WORKSPACE,
    FEED,
    PROBLEM,
    CONTEST,
    CLARIFICATION,
    BALLOON,
    AUDIT,
    REJUDGING,
    DECISION,
    RETENTION,
    ERASURE,
    IMPORT,
];

/// One write of a record.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RecordSet {
    /// The kind of record.
    pub kind: String,
    /// The key, which is unique within the kind.
    pub key: String,
    /// The value as JSON. An empty value deletes the record.
    pub value: String,
    /// The revision, which is higher than that of every write that the writer had seen.
    pub revision: u64,
}

impl RecordSet {
    /// Returns the revision for a write that follows `known`. The timestamp orders writes that did
    /// not see each other, such as those before and after the loss of a stream.
    #[must_use]
    pub fn revision_after(known: Option<&Self>, now: Timestamp) -> u64 {
        let next = known.map_or(1, |known| known.revision.saturating_add(1));
        next.max(u64::try_from(now.0).unwrap_or(0))
    }

    /// Returns whether this write replaces `known`, the current record with the same kind and key.
    #[must_use]
    pub fn replaces(&self, known: Option<&Self>) -> bool {
        known.is_none_or(|known| (self.revision, &self.value) > (known.revision, &known.value))
    }

    /// Returns the size to compare with [`MAX_BYTES`].
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.kind.len() + self.key.len() + self.value.len()
    }

    /// Returns a hash that identifies this write.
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
