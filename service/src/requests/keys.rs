//! Idempotency keys and the records that claim them.
//!
//! **Invariant**: what is stored about a request is encrypted with a key that derives from the
//! server's key, the caller's rights and the caller's API key or session. A copy of the store
//! therefore reveals no secret, and a caller with other rights cannot read a response.

use std::sync::Arc;
use std::time::Duration;

use actors::admission::AdmissionError;
use judging::codes::Code;
use judging::ids::Timestamp;
use judging::records::{Aggregate, REQUEST, RecordType};
use serde::{Deserialize, Serialize};
use serde_json::json;
use store::records::{RecordError, Transaction};

use super::KEY_LIFETIME;
use super::Requests;
use crate::access::{Credentials, VerifiedCredentials, random};
use crate::webhooks::SealingKey;
use crate::{Caller, Refusal, Service};

const CLAIMS: RecordType<Claim, 1> = RecordType::new(REQUEST, "claim/{hash of caller and key}");
/// Aggregates are stored forever, so keys share 4,096 of them.
const AGGREGATE_DIGITS: usize = 3;

/// Says that a request with a key has been executed.
#[derive(Serialize, Deserialize)]
pub struct Claim {
    pub(super) at: Timestamp,
    /// Names the records of the response.
    pub(super) attempt: String,
    /// The encrypted [`Fingerprint`]. A hash in clear would allow guessing a password in the body.
    fingerprint: Option<String>,
}

/// Identifies the method and the URL of a request, and as much of its body as was read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint {
    pub hash: String,
    pub body_bytes: u64,
    /// Whether the body was read to its end.
    pub is_whole: bool,
}

/// The key of one request.
pub struct IdempotencyKey {
    pub(super) requests: Arc<Requests>,
    pub(super) caller: Caller,
    pub(super) id: String,
    pub(super) attempt: String,
    /// The current key comes first. Empty if there is no secret to derive one from.
    sealing: Vec<SealingKey>,
    fingerprint: Box<dyn Fn() -> Fingerprint + Send + Sync>,
}

impl IdempotencyKey {
    /// Scopes a key to its caller. `fingerprint` describes the request as it was read so far.
    pub fn new(
        service: &Service,
        (caller, grant, credentials): (&Caller, &VerifiedCredentials, &Credentials<'_>),
        key: &str,
        fingerprint: impl Fn() -> Fingerprint + Send + Sync + 'static,
    ) -> Result<Self, Refusal> {
        let scoped = json!([
            caller.tenant,
            caller.user,
            caller.holder.incarnation,
            caller.account,
            key
        ]);
        // A password can be guessed, and a JWT may be renewed between two attempts.
        let secret = match (grant, credentials) {
            (VerifiedCredentials::Key(_), Credentials::Bearer(it))
            | (VerifiedCredentials::Session(..), Credentials::Cookie(it)) => Some(*it),
            (VerifiedCredentials::Open, _) => Some(""),
            _ => None,
        };
        let purpose = json!([scoped, caller.rights, caller.scopes, secret]).to_string();
        let mut roots = service.webhooks().request_keys()?;
        roots.extend(secret.map(|_| SealingKey::PUBLIC));
        Ok(Self {
            requests: Arc::clone(service.requests()),
            caller: caller.clone(),
            id: blake3::hash(scoped.to_string().as_bytes()).to_hex()[..32].to_owned(),
            attempt: random(20),
            sealing: roots.iter().map(|it| it.for_purpose(&purpose)).collect(),
            fingerprint: Box::new(fingerprint),
        })
    }

    /// Returns the claim of an earlier request with this key, for 24 hours.
    pub fn earlier_claim(&self) -> Result<Option<Claim>, RecordError> {
        let claim = self.requests.records.get(&CLAIMS.key([&self.id]))?;
        Ok(claim.filter(|it| self.requests.now().since(it.at) < KEY_LIFETIME))
    }

    /// Returns what a retry must match.
    pub fn fingerprint_of(&self, claim: &Claim) -> Result<Fingerprint, Refusal> {
        let sealed = claim.fingerprint.as_deref().ok_or_else(already_executed)?;
        let opened = self
            .open(sealed)
            .and_then(|it| serde_json::from_slice(&it).ok());
        let message = "this Idempotency-Key was used with other credentials or rights";
        opened.ok_or_else(|| refusal(Code::IdempotencyConflict, message, None))
    }

    pub(super) fn charge(&self) -> Result<(), Refusal> {
        let taken = self
            .requests
            .quota
            .take_key(&self.caller, self.requests.now());
        taken.map_err(|wait| {
            refusal(
                Code::QuotaDay,
                "too many idempotency keys were used today",
                Some(wait),
            )
        })
    }

    /// Makes a transaction claim the key. Fails if another request has it.
    pub(super) fn claim(&self, tx: &mut Transaction) -> Result<(), RecordError> {
        tx.add_write_dependency(aggregate_of(&self.id))?;
        if self.earlier_claim()?.is_some() {
            return Err(RecordError::Prevented);
        }
        let fingerprint =
            serde_json::to_string(&(self.fingerprint)()).map_err(RecordError::Value)?;
        let claim = Claim {
            at: self.requests.now(),
            attempt: self.attempt.clone(),
            fingerprint: self.seal(&fingerprint),
        };
        tx.set(&CLAIMS.key([&self.id]), &claim);
        Ok(())
    }

    pub(super) fn seal(&self, text: &str) -> Option<String> {
        Some(self.sealing.first()?.seal(text.as_bytes()))
    }

    pub(super) fn open(&self, sealed: &str) -> Option<Vec<u8>> {
        self.sealing.iter().find_map(|key| key.open(sealed))
    }
}

pub(super) fn aggregate_of(hash: &str) -> Aggregate {
    Aggregate::new("requests", &hash[..AGGREGATE_DIGITS])
}

pub(super) fn already_executed() -> Refusal {
    let message = "a request with this Idempotency-Key was executed, but its response is \
                   unavailable; read the resource";
    refusal(Code::AlreadyExecuted, message, None)
}

pub(super) fn refusal(code: Code, message: &str, retry_after: Option<Duration>) -> Refusal {
    Refusal::NotNow(AdmissionError {
        code,
        message: message.to_owned(),
        retry_after,
    })
}
