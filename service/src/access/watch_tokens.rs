//! Tokens that show one submission to whoever holds them. A backend hands one to a browser.
//!
//! A token has the submission's id, its expiry and a signature. It is not stored, so it costs no
//! write and holds at every gateway. `contest_tokens` has those that show a scoreboard.
//!
//! **Invariants**: its caller has no tenant, role or scope, so a route refuses it unless it asks
//! for [`Caller::require_reading`]. Nobody gets a token that shows more than they see themselves.

use std::time::Duration;

use judging::audiences::Audience;
use judging::ids::{SubmissionId, Timestamp};
use judging::records::Aggregate;
use serde::{Deserialize, Serialize};
use store::records::without_hook;
use utoipa::ToSchema;

use super::Access;
use super::caller::Watched;
use super::contest_tokens::{self, ContestTokenClaim};
use super::records::WATCH_SECRET;
use super::secrets::{Secret, random};
use crate::commands::retrying;
use crate::views::times;
use crate::webhooks::SealingKey;
use crate::{Caller, Refusal, Scope, Service};

const PREFIX: &str = "gvw_";
const INVALID: Refusal = Refusal::Unauthorized("this watch token is not valid");
const PURPOSE: &str = "watch tokens";
/// Outlasts a long queue. A token cannot be revoked, so it lasts no longer.
const LIFETIME: Duration = Duration::from_hours(1);

/// Shows the owner's view of one submission or run, and permits nothing else.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct WatchToken {
    /// Send it as a bearer token, or as the subprotocol of a WebSocket.
    token: Secret,
    /// ISO 8601 in UTC.
    expires_at: String,
}

/// A watch token without its secret.
#[derive(Clone, Debug)]
pub enum WatchGrant {
    /// The submission of a signed token, and when the token expires.
    Submission(SubmissionId, Timestamp),
    /// A token that names a contest.
    Contest(ContestTokenClaim),
}

/// Whether a text can only be meant as a watch token. It need not be a valid one.
pub fn is_watch_token(text: &str) -> bool {
    text.starts_with(PREFIX)
}

impl Service {
    /// Issues a token for a submission or run, to its author or to staff.
    pub async fn watch_token(
        &self,
        caller: &Caller,
        id: SubmissionId,
    ) -> Result<WatchToken, Refusal> {
        caller.require_scope(Scope::Read)?;
        let (found, visibility) = self.find(caller, id)?;
        let sees_all_of_owner = match visibility.audience {
            Audience::Public => false,
            // Teammates are owners too, but do not see the metadata.
            Audience::Owner => caller.is_author_of(&found.submission),
            Audience::Staff | Audience::Jury => true,
        };
        if !sees_all_of_owner {
            return Err(caller.may_not("get a watch token for the submissions of others"));
        }
        let key = self.access().current_watch_key().await?;
        let latest = self.now() + LIFETIME;
        let expires_at = caller.expires_at.map_or(latest, |own| own.min(latest));
        let claims = format!("{PREFIX}{id}_{}", expires_at.0);
        Ok(WatchToken {
            token: Secret(format!("{claims}_{}", key.sign(&claims))),
            expires_at: times::iso(expires_at),
        })
    }
}

impl Access {
    /// Checks the form or the signature of a token. [`Access::granted`] checks that it still holds.
    pub(super) fn verify_watch_token(&self, token: &str) -> Result<WatchGrant, Refusal> {
        if token.starts_with(contest_tokens::PREFIX) {
            let claim = ContestTokenClaim::parse(token).ok_or(INVALID)?;
            return Ok(WatchGrant::Contest(claim));
        }
        let key = self.watch_key()?;
        let verify = || {
            let (claims, signature) = token.rsplit_once('_')?;
            // The comparison of two hashes takes constant time.
            let signature = blake3::Hash::from_hex(signature).ok()?;
            key.filter(|key| key.sign(claims) == signature)?;
            let (id, expires_at) = claims.strip_prefix(PREFIX)?.split_once('_')?;
            let expires_at = Timestamp(expires_at.parse().ok()?);
            Some(WatchGrant::Submission(id.parse().ok()?, expires_at))
        };
        verify().ok_or(INVALID)
    }

    /// Returns what a token shows and until when, or `None` if it is unknown or revoked.
    pub(super) fn watched_by(
        &self,
        grant: &WatchGrant,
    ) -> Result<Option<(Watched, Timestamp)>, Refusal> {
        match grant {
            WatchGrant::Submission(id, expires_at) => {
                Ok(Some((Watched::Submission(*id), *expires_at)))
            }
            WatchGrant::Contest(claim) => {
                let expiry = self.contest_token_expiry(claim)?;
                Ok(expiry.map(|at| (Watched::Scoreboard(claim.contest.clone()), at)))
            }
        }
    }

    /// Returns the key that signs tokens, once there is one.
    fn watch_key(&self) -> Result<Option<SealingKey>, Refusal> {
        if let Some(settings) = &self.server_keys
            && let Some(key) = settings.single_server_key()?
        {
            return Ok(Some(key.for_purpose(PURPOSE)));
        }
        // The records are all that gateways have in common and that judgehosts cannot read.
        let stored = self.records.get(&WATCH_SECRET.key([]))?;
        Ok(stored.map(|secret| SealingKey::PUBLIC.for_purpose(&secret)))
    }

    async fn current_watch_key(&self) -> Result<SealingKey, Refusal> {
        if self.watch_key()?.is_none() {
            Box::pin(retrying(|| self.store_watch_secret())).await?;
        }
        self.watch_key()?.ok_or(Refusal::Behind)
    }

    async fn store_watch_secret(&self) -> Result<(), Refusal> {
        let mut tx = self
            .records
            .begin([Aggregate::new("watch-secret", "")])
            .await?;
        if self.records.get(&WATCH_SECRET.key([]))?.is_none() {
            tx.set(&WATCH_SECRET.key([]), &random(52));
        }
        Ok(without_hook(tx.commit()).await?)
    }
}
