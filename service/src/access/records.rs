//! The records of tenants, accounts, keys and sessions.

use judging::ids::Timestamp;
use judging::records::{
    ACCOUNT, DISABLED, KEY, PASSWORD, PRODUCER, RETENTION, RIGHTS, RecordType, SESSION, SIGN_IN,
    SITE, TENANT,
};

use super::Site;
use super::accounts::Account;
use super::keys::Key;
use super::sessions::Session;
use super::tenants::Tenant;
use crate::Rights;

/// Exists once accounts are enabled.
pub(super) const SITE_STATE: RecordType<Site, 0> = RecordType::new(SITE, "");
/// Signs watch tokens in a cluster.
pub(super) const WATCH_SECRET: RecordType<String, 0> = RecordType::new(SITE, "watch-secret");
/// Includes the tenants that were removed.
pub(super) const TENANTS: RecordType<Tenant, 1> = RecordType::new(TENANT, "{name}");
/// Exists while the data of a removed tenant is being deleted. It says whether that was forced.
pub(super) const TENANT_DELETIONS: RecordType<bool, 1> =
    RecordType::new(RETENTION, "~deleting/tenant/{name}");
/// The name of the tenant that a broker user belongs to.
pub(super) const PRODUCERS: RecordType<String, 1> = RecordType::new(PRODUCER, "{broker user}");
/// Each account as it was created, apart from what imports say about its person.
pub(super) const ACCOUNTS: RecordType<Account, 2> = RecordType::new(ACCOUNT, "{name}/{tenant}");
/// Replaces the rights that an account was created with.
pub(super) const CHANGED_RIGHTS: RecordType<Rights, 1> = RecordType::new(RIGHTS, "{account id}");
/// Replaces the password hash that an account was created with.
pub(super) const PASSWORDS: RecordType<String, 1> = RecordType::new(PASSWORD, "{account id}");
/// Exists while an account is disabled.
pub(super) const DISABLED_AT: RecordType<Timestamp, 1> = RecordType::new(DISABLED, "{account id}");
/// The last sign-in.
pub(super) const SIGNED_IN_AT: RecordType<Timestamp, 1> = RecordType::new(SIGN_IN, "{account id}");
/// The keys that have not been revoked.
pub(super) const API_KEYS: RecordType<Key, 1> = RecordType::new(KEY, "{token hash}");
/// An account has a fixed number of places for its sessions.
pub(super) const SESSIONS: RecordType<Session, 2> =
    RecordType::new(SESSION, "{account key}/{place}");
