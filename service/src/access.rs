//! Authentication. Stores tenants, accounts, API keys and sessions as records, and turns a
//! request's credentials into a [`Caller`].
//!
//! **Invariants**: records, errors and logs contain only hashes of credentials. A server that has
//! had an account always requires authentication. Cached data is dropped when any record changes.

pub mod account_list;
mod account_search;
mod account_states;
pub mod accounts;
pub mod admin_requests;
pub(crate) mod aggregates;
mod authentication;
pub mod bulk_accounts;
pub(crate) mod caller;
pub(crate) mod contest_tokens;
mod directory;
pub mod feeds;
pub mod importing;
mod in_contests;
pub mod keys;
mod logins;
mod names;
pub mod participation;
pub(crate) mod parts;
mod personal;
mod records;
mod restrictions;
pub mod retention;
mod revoking;
pub(crate) mod rights;
mod secrets;
mod sessions;
mod shared_limits;
pub mod tenants;
mod tokens;
pub mod user_data;
mod watch_tokens;

use std::collections::HashMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use actors::admission::{AddressLimiter, BucketLimits, LimitStatus};
use actors::contests::Registry;
use cluster::topology::Topology;
use gavel_config::model::Config;
use judging::ids::Timestamp;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use store::records::{Records, SortedKeys};
use tokio::sync::watch;

pub(crate) use self::account_search::EnabledAccount;
pub use self::authentication::{Credentials, VerifiedCredentials};
use self::logins::Logins;
use self::records::SITE_STATE;
pub(crate) use self::restrictions::OldStore;
pub use self::revoking::value_after_revocation;
pub(crate) use self::secrets::random;
pub use self::secrets::{Secret, random_bytes};
pub use self::tokens::Issuers;
pub use self::watch_tokens::{WatchGrant, WatchToken, is_watch_token};
use super::{Caller, Refusal};
use crate::webhooks::WebhookSettings;

/// A marker file in the data directory. It keeps authentication on if the store loses its accounts.
pub(crate) const MARKER: &str = "has-accounts";

/// How many times an anonymous address's rate limit the viewers of a scoreboard get. A whole school
/// can be behind one address.
const VIEWER_RATE_FACTOR: u32 = 10;

/// The record that marks that accounts exist.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Site {
    since: Timestamp,
    /// The tenant that adopted the data stored before the first account.
    heir: Option<String>,
}

/// Authenticates callers and manages accounts.
pub struct Access {
    records: Records,
    registry: Arc<Registry>,
    changes: watch::Receiver<u64>,
    marker: PathBuf,
    has_accounts: AtomicBool,
    /// The record change count at which there was last known to be no account.
    open_at: AtomicU64,
    /// A cache of callers by key hash, with the record change count at which it is valid. It has at
    /// most one entry per existing key.
    keys: RwLock<(u64, HashMap<secrets::Hash, Caller>)>,
    /// The creation times and ids of all keys, each with its tenant.
    key_order: SortedKeys<((Timestamp, String), String)>,
    logins: Arc<Logins>,
    sign_ins_due: Arc<account_states::SignInsDue>,
    /// Rate limits per IP address. `None` behind an authenticating proxy, whose address all clients
    /// share.
    addresses: Option<AddressLimiter>,
    /// The same for requests with the watch token of a contest. A limit for each token would let
    /// one viewer lock out all others.
    viewers: Option<AddressLimiter>,
    issuers: Issuers,
    /// Has the key of a single server, from which that of watch tokens derives.
    server_keys: Option<Arc<WebhookSettings>>,
    session_lifetime: Duration,
    quotas: bool,
    /// The names of the queues of feeds.
    topology: Topology,
    has_broker: bool,
}

impl Access {
    /// Returns the time of the server's clock.
    pub(crate) fn now(&self) -> Timestamp {
        self.records.store().clock().now()
    }

    pub fn new(
        config: &Config,
        records: Records,
        registry: Arc<Registry>,
        issuers: Issuers,
        server_keys: Option<Arc<WebhookSettings>>,
    ) -> Arc<Self> {
        let marker = config.paths.data.join(MARKER);
        let anonymous = config.admission.address_bucket;
        let of_viewers = BucketLimits {
            burst: anonymous.burst.saturating_mul(VIEWER_RATE_FACTOR),
            refill_per_second: anonymous.refill_per_second * f64::from(VIEWER_RATE_FACTOR),
        };
        let limiter =
            |limits| (!config.http.behind_access_control).then(|| AddressLimiter::new(limits));
        Arc::new(Self {
            changes: records.watch(),
            records,
            registry,
            has_accounts: marker.exists().into(),
            marker,
            open_at: u64::MAX.into(),
            keys: RwLock::default(),
            key_order: SortedKeys::default(),
            logins: Arc::default(),
            sign_ins_due: Arc::default(),
            addresses: limiter(anonymous),
            viewers: limiter(of_viewers),
            issuers,
            server_keys,
            session_lifetime: config.access.session_lifetime.0,
            quotas: config.http.quotas,
            topology: Topology::new(config.amqp.prefix.clone()),
            has_broker: config.amqp.is_on(),
        })
    }

    /// Whether no account has ever existed, in which case every client is an operator.
    pub fn is_authentication_disabled(&self) -> Result<bool, Refusal> {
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

    /// Charges a request to its address's rate limit, if it is unauthenticated or has the watch
    /// token of a contest. Returns the remaining allowance, and an error if the limit is exceeded.
    pub fn rate_limit_address(
        &self,
        identified: &Result<(Caller, VerifiedCredentials), Refusal>,
        address: impl FnOnce() -> Option<IpAddr>,
    ) -> Option<(LimitStatus, Option<Refusal>)> {
        let limiter = match identified {
            Ok((_, VerifiedCredentials::Public))
            | Err(
                Refusal::Unauthorized(_) | Refusal::InvalidToken(_) | Refusal::IssuerUnavailable(_),
            ) => &self.addresses,
            Ok((_, VerifiedCredentials::Watch(WatchGrant::Contest(_)))) => &self.viewers,
            _ => return None,
        };
        let (quota, refusal) = limiter.as_ref()?.take_token(address()?);
        Some((quota, refusal.map(Into::into)))
    }

    /// Returns whether there are accounts. A gateway that knows of none first waits until it is up
    /// to date, however long that takes.
    pub async fn confirm_accounts_exist(&self) -> Result<bool, Refusal> {
        const RETRY_DELAY: Duration = Duration::from_millis(250);
        while self.is_authentication_disabled()? && self.wait_for_cluster_changes().await.is_err() {
            tokio::time::sleep(RETRY_DELAY).await;
        }
        Ok(!self.is_authentication_disabled()?)
    }

    /// Waits until there is an account.
    pub async fn wait_for_first_account(&self) {
        let mut changes = self.records.watch();
        while self.is_authentication_disabled().unwrap_or(true) && changes.changed().await.is_ok() {
        }
    }

    /// Waits until this server has every change that any server has acknowledged. Each request
    /// starts with this, before its credentials are checked.
    pub async fn wait_for_cluster_changes(&self) -> Result<(), Refusal> {
        Ok(self.records.catch_up().await?)
    }

    fn data_directory(&self) -> &Path {
        self.marker.parent().unwrap_or(&self.marker)
    }

    fn site(&self) -> Result<Option<Site>, Refusal> {
        Ok(self.records.get(&SITE_STATE.key([]))?)
    }
}
