//! Browser sessions. They are stored as records, so every gateway knows them, and no gateway holds
//! a secret that could forge one.

use std::net::IpAddr;
use std::time::Duration;

use judging::ids::Timestamp;
use serde::{Deserialize, Serialize};
use url::form_urlencoded;

use super::accounts::Account;
use super::records::SESSIONS;
use super::secrets::{Hash, Secret, random};
use super::{Access, Grant, after};
use crate::views::times;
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
        let hash = Hash::of(&secret);
        let session = Session {
            hash: hash.to_string(),
            stamp: account.stamp(),
            expires_at: after(self.session_lifetime),
        };
        let _alone = self.changing.lock().await;
        let key = self.place_for(&account.key())?;
        self.records
            .set(&SESSIONS.stored_key(&key), &session)
            .await?;
        let cookie = Secret(format!("{}/{secret}", escaped(&key)));
        let caller = self.granted(&Grant::Session(key, hash), from)?;
        Ok((
            caller.ok_or(Refusal::Unconfirmed)?,
            cookie,
            self.session_lifetime,
        ))
    }

    /// Ends the session, if `grant` is a session.
    pub async fn sign_out(&self, grant: &Grant) -> Result<(), Refusal> {
        if let Grant::Session(key, _) = grant {
            self.records.delete(&SESSIONS.stored_key(key)).await?;
        }
        Ok(())
    }

    /// Lets a session outlive the change of its account's password.
    pub(super) async fn keep_session(&self, key: &str, account: &Account) -> Result<(), Refusal> {
        if let Some(mut session) = self.records.get(&SESSIONS.stored_key(key))? {
            session.stamp = account.stamp();
            self.records
                .set(&SESSIONS.stored_key(key), &session)
                .await?;
        }
        Ok(())
    }

    pub(super) fn session_of(cookie: &str) -> Grant {
        let (key, secret) = cookie.rsplit_once('/').unwrap_or_default();
        let (key, _) = form_urlencoded::parse(key.as_bytes())
            .next()
            .unwrap_or_default();
        Grant::Session(key.into_owned(), Hash::of(secret))
    }

    pub(super) fn of_session(&self, key: &str, hash: Hash) -> Result<Option<Caller>, Refusal> {
        let session = self.records.get(&SESSIONS.stored_key(key))?;
        let Some(session) = session.filter(|it| it.hash == hash.to_string()) else {
            return Ok(None);
        };
        let (account, _) = key.rsplit_once('/').unwrap_or_default();
        let caller = self.of_account(account, |it| it.stamp() == session.stamp)?;
        Ok(caller.map(|caller| Caller {
            expires_at: Some(session.expires_at),
            ..caller
        }))
    }

    /// Returns a free session key, or else that of the oldest session. The choice is random so that
    /// two gateways rarely pick the same key concurrently.
    fn place_for(&self, account: &str) -> Result<String, Refusal> {
        let taken = self.records.all(&SESSIONS.below([&account]))?;
        let ends = |key: &String| {
            let session = taken.iter().find(|(place, _)| place == key);
            session
                .map(|(_, it)| it.expires_at)
                .filter(|at| *at > times::now())
        };
        let places = (0..PLACES).map(|place| SESSIONS.key([&account, &place]).text);
        Ok(places
            .min_by_key(|key| (ends(key), random(4)))
            .unwrap_or_default())
    }
}

/// Escapes a session's key for a cookie, because a name may contain characters such as `;`. Older
/// gateways expect `/` and `@` unescaped.
fn escaped(key: &str) -> String {
    String::from_iter(form_urlencoded::byte_serialize(key.as_bytes()))
        .replace("%2F", "/")
        .replace("%40", "@")
}
