//! Who is who: tenants, accounts, keys and sessions as records, and the proofs that make a [`Caller`] of a request.
//!
//! **Invariants**: no record, refusal or log line has a secret, only hashes; a server that has had an account is never open again; what is
//! remembered of records is dropped when any of them changes.

pub(crate) mod accounts;
pub(crate) mod admin_requests;
pub(crate) mod keys;
mod logins;
mod proofs;
mod revoking;
mod secrets;
mod sessions;
pub(crate) mod tenants;
mod tokens;

use std::collections::HashMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use actors::admission::{Addresses, Standing};
use actors::records::Records;
use judging::ids::Timestamp;
use judging::records::SITE;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use self::logins::Logins;
pub(crate) use self::proofs::{Grant, Proof};
pub(crate) use self::revoking::revoked_value;
pub(crate) use self::secrets::{Secret, random_bytes};
pub(crate) use self::tokens::Issuers;
use super::{Caller, Refusal};
use crate::config::model::Config;

/// In the data directory. It keeps the server closed if the store loses its accounts.
pub(crate) const MARKER: &str = "has-accounts";
/// How long a request waits for a new replica to read the stream, and how often it looks.
const READING: (Duration, Duration) = (Duration::from_secs(5), Duration::from_millis(20));

/// What a replica knows of the records of its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Informed {
    /// All, as of some moment.
    Yes,
    /// It reads the stream for the first time.
    Soon,
    /// It never read the stream, and the broker is away.
    No,
}

/// The record that there are accounts.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Site {
    since: Timestamp,
    /// The tenant that has adopted what was stored before.
    heir: Option<String>,
}

/// Tells callers apart.
pub(crate) struct Access {
    records: Records,
    changes: watch::Receiver<u64>,
    informed: Box<dyn Fn() -> Informed + Send + Sync>,
    marker: PathBuf,
    has_accounts: AtomicBool,
    /// After how many changes of records there was no account.
    open_at: AtomicU64,
    /// The callers of keys that were used since so many changes; at most one for each key that exists.
    keys: RwLock<(u64, HashMap<secrets::Hash, Caller>)>,
    /// One change at a time, so that a name is not given twice here.
    changing: tokio::sync::Mutex<()>,
    logins: Arc<Logins>,
    /// None behind something that authenticates, whose address is everybody's.
    addresses: Option<Addresses>,
    issuers: Issuers,
    session_lifetime: Duration,
    quotas: bool,
}

impl Access {
    pub(crate) fn new(
        config: &Config,
        records: Records,
        issuers: Issuers,
        informed: impl Fn() -> Informed + Send + Sync + 'static,
    ) -> Arc<Self> {
        let marker = config.paths.data.join(MARKER);
        Arc::new(Self {
            changes: records.watch(),
            records,
            informed: Box::new(informed),
            has_accounts: marker.exists().into(),
            marker,
            open_at: u64::MAX.into(),
            keys: RwLock::default(),
            changing: tokio::sync::Mutex::default(),
            logins: Arc::default(),
            addresses: (!config.http.behind_access_control)
                .then(|| Addresses::new(config.admission.address_bucket)),
            issuers,
            session_lifetime: config.access.session_lifetime.0,
            quotas: config.http.quotas,
        })
    }

    /// Whether there never was an account, so that everybody who can connect is an operator.
    pub(crate) fn is_open(&self) -> Result<bool, Refusal> {
        if self.has_accounts.load(Ordering::Acquire) {
            return Ok(false);
        }
        let changes = *self.changes.borrow();
        if self.open_at.load(Ordering::Acquire) == changes {
            return Ok(true);
        }
        if self.site()?.is_none() {
            self.open_at.store(changes, Ordering::Release);
            return Ok(true);
        }
        self.has_accounts.store(true, Ordering::Release);
        if let Err(error) = std::fs::write(&self.marker, "") {
            tracing::error!(%error, "failed to note in the data directory that there are accounts");
        }
        Ok(false)
    }

    /// Counts a request that has proved nothing against its address: what is left then, and its refusal if nothing was.
    pub(crate) fn count_stranger(
        &self,
        address: Option<IpAddr>,
    ) -> Option<(Standing, Option<Refusal>)> {
        let (standing, refusal) = self.addresses.as_ref()?.take(address?);
        Some((standing, refusal.map(Into::into)))
    }

    /// Waits until there is an account.
    pub(crate) async fn closed(&self) {
        let mut changes = self.records.watch();
        while self.is_open().unwrap_or(true) && changes.changed().await.is_ok() {}
    }

    /// Waits a moment until a new replica knows whether there are accounts. Without a broker what it has may be read, and nothing changed.
    pub(crate) async fn informed(&self, only_reads: bool) -> Result<(), Refusal> {
        let (mut left, pause) = READING;
        loop {
            match (self.informed)() {
                Informed::Yes => return Ok(()),
                Informed::No if only_reads => return Ok(()),
                Informed::No => {
                    return Err(
                        actors::admission::Refusal::without_broker("the broker is away").into(),
                    );
                }
                Informed::Soon => left = left.checked_sub(pause).ok_or(Refusal::Behind)?,
            }
            tokio::time::sleep(pause).await;
        }
    }

    fn site(&self) -> Result<Option<Site>, Refusal> {
        Ok(self.records.get(SITE, "")?)
    }
}

/// The moment a while from now.
fn after(wait: Duration) -> Timestamp {
    let wait = i64::try_from(wait.as_millis()).unwrap_or(i64::MAX);
    Timestamp(super::views::times::now().0.saturating_add(wait))
}
