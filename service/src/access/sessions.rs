//! Browser sessions. They are stored as records, so every gateway knows them, and no gateway holds
//! a secret that could forge one.

use std::net::IpAddr;
use std::time::Duration;

use judging::ids::Timestamp;
use serde::{Deserialize, Serialize};
use store::records::Transaction;
use url::form_urlencoded;

use super::accounts::Account;
use super::aggregates::{sessions_of, validity_of};
use super::authentication::NO_LOGIN;
use super::records::SESSIONS;
use super::secrets::{Hash, Secret, random};
use super::{Access, VerifiedCredentials};
use crate::commands::retrying;
use crate::{Caller, Refusal};

/// The maximum number of sessions per account. A further one replaces the oldest. Record keys are
/// reused, so no cleanup is needed.
const PLACES: usize = 32;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Session {
    hash: String,
    /// The account's password stamp. A new password invalidates the session.
    stamp: String,
    expires_at: Timestamp,
}

impl VerifiedCredentials {
    /// Returns the key with which a browser encrypts the drafts of the caller's account. It is
    /// derived from the account's random id, which no view shows. So it is the same at every
    /// gateway and after a new password, and differs for a later account with the same name.
    pub fn draft_encryption_key(&self, caller: &Caller) -> Option<Secret> {
        let is_browser = matches!(self, Self::Session(..) | Self::Password(..));
        let account = caller.account.as_ref().filter(|_| is_browser)?;
        let key = blake3::derive_key("gavel drafts in a browser", account.as_bytes());
        Some(Secret(blake3::Hash::from(key).to_string()))
    }
}

impl Access {
    /// Creates a session. Returns the caller, the cookie value and the session lifetime.
    pub async fn sign_in(
        &self,
        name: &str,
        password: Secret,
        from: Option<IpAddr>,
    ) -> Result<(Caller, Secret, Duration), Refusal> {
        let account = self.login(name, password, from).await?;
        let secret = random(32);
        let session = Session {
            hash: Hash::of(&secret).to_string(),
            stamp: account.stamp(),
            expires_at: self.now() + self.session_lifetime,
        };
        retrying(|| async {
            let mut tx = self.records.begin([sessions_of(&account.key())]).await?;
            tx.add_read_dependency(validity_of(&account))?;
            let caller = self
                .records
                .read_consistently(|| self.caller_of(&account.key(), &session))?;
            let caller = Caller {
                address: from,
                ..caller.ok_or(NO_LOGIN)?
            };
            let key = self.place_for(&account.key())?;
            tx.set(&SESSIONS.key_from_stored(&key), &session);
            tx.commit().await?;
            let cookie = Secret(format!("{}/{secret}", escaped(&key)));
            Ok((caller, cookie, self.session_lifetime))
        })
        .await
    }

    /// Ends the session, if `grant` is a session.
    pub async fn sign_out(&self, grant: &VerifiedCredentials) -> Result<(), Refusal> {
        let VerifiedCredentials::Session(key, hash) = grant else {
            return Ok(());
        };
        retrying(|| async {
            let mut tx = self.records.begin([sessions_of(account_of(key))]).await?;
            if self.session(key, *hash)?.is_some() {
                tx.delete(&SESSIONS.key_from_stored(key));
            }
            Ok(tx.commit().await?)
        })
        .await
    }

    /// Lets a session outlive the change of its account's password.
    pub(super) fn keep_session(
        &self,
        tx: &mut Transaction,
        key: &str,
        hash: Hash,
        account: &Account,
    ) -> Result<(), Refusal> {
        // A flood of sign-ins replaces the session, and then no longer delays the change.
        if self.session(key, hash)?.is_none() {
            return Ok(());
        }
        tx.add_write_dependency(sessions_of(&account.key()))?;
        if let Some(mut session) = self.session(key, hash)? {
            session.stamp = account.stamp();
            tx.set(&SESSIONS.key_from_stored(key), &session);
        }
        Ok(())
    }

    pub(super) fn session_of(cookie: &str) -> VerifiedCredentials {
        let (key, secret) = cookie.rsplit_once('/').unwrap_or_default();
        let (key, _) = form_urlencoded::parse(key.as_bytes())
            .next()
            .unwrap_or_default();
        VerifiedCredentials::Session(key.into_owned(), Hash::of(secret))
    }

    pub(super) fn of_session(&self, key: &str, hash: Hash) -> Result<Option<Caller>, Refusal> {
        let session = self.session(key, hash)?;
        session.map_or(Ok(None), |it| self.caller_of(account_of(key), &it))
    }

    /// Returns a session, unless it was deleted or replaced.
    fn session(&self, key: &str, hash: Hash) -> Result<Option<Session>, Refusal> {
        let session = self.records.get(&SESSIONS.key_from_stored(key))?;
        Ok(session.filter(|it| it.hash == hash.to_string()))
    }

    fn caller_of(&self, account: &str, session: &Session) -> Result<Option<Caller>, Refusal> {
        let caller = self.of_account(account, |it| it.stamp() == session.stamp)?;
        Ok(caller.map(|caller| Caller {
            expires_at: Some(session.expires_at),
            ..caller
        }))
    }

    /// Returns a free session key, or else that of the oldest session. The choice is random so that
    /// another gateway rarely picks the same key concurrently.
    fn place_for(&self, account: &str) -> Result<String, Refusal> {
        let taken = self
            .records
            .all_with_prefix(&SESSIONS.with_prefix([&account]))?;
        let ends = |key: &String| {
            let session = taken.iter().find(|(place, _)| place == key);
            session
                .map(|(_, it)| it.expires_at)
                .filter(|at| *at > self.now())
        };
        let places = (0..PLACES).map(|place| SESSIONS.key([&account, &place]).text);
        Ok(places
            .min_by_key(|key| (ends(key), random(4)))
            .unwrap_or_default())
    }
}

/// Returns the key of the account in the key of a session.
pub(super) fn account_of(session: &str) -> &str {
    session.rsplit_once('/').unwrap_or_default().0
}

/// Escapes a session's key for a cookie, because a name may contain characters such as `;`. Older
/// gateways expect `/` and `@` unescaped.
fn escaped(key: &str) -> String {
    String::from_iter(form_urlencoded::byte_serialize(key.as_bytes()))
        .replace("%2F", "/")
        .replace("%40", "@")
}
