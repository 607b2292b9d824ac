//! The aggregates of accounts, keys and sessions. Two shared ones complete them:
//! [`Aggregate::shared_by_all_tenants`] has tenants, broker users, feeds and retention periods, and
//! [`Aggregate::accounts_of`] has a tenant's accounts with their rights, passwords and states.
//!
//! **Invariant**: a sign-in changes only [`sessions_of`], and locking an account out does not
//! depend on that. So no number of sign-ins can delay it.

use judging::records::Aggregate;

use super::accounts::Account;
use super::secrets::Hash;

/// Which accounts and keys exist. Short logins and tokens are unique across tenants.
pub(crate) fn credentials() -> Aggregate {
    Aggregate::new("credentials", "")
}

/// Changes whenever an account's sessions become invalid. A sign-in relies on it.
pub(super) fn validity_of(account: &Account) -> Aggregate {
    Aggregate::new("account", account.id.as_str())
}

/// The sessions of the account with this record key. The hash is too short to identify a user.
pub(super) fn sessions_of(account: &str) -> Aggregate {
    Aggregate::new("sessions", &Hash::of(account).to_string()[..4])
}

/// The erasures of all users. Data without a tenant has one record for all tenants. A new question
/// relies on it, so that no handover adds the text of a user who was erased meanwhile.
pub(crate) fn erasures() -> Aggregate {
    Aggregate::new("erasures", "")
}
