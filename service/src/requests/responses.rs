//! Stores the responses to requests with idempotency keys, and finds them for a retry.
//!
//! The response is written after the commit. For a server that stops in between, a command can put
//! a *provisional* body into the commit itself.

use std::time::Duration;

use judging::codes::Code;
use judging::records::{REQUEST, RecordType, TypedKey};
use judging::tenants::OPERATOR_TENANT;
use serde::{Deserialize, Serialize};
use store::records::{RecordError, ScanOrder, Transaction};
use tokio::time::Instant;

use super::Requests;
use super::keys::{Claim, IdempotencyKey, already_executed, refusal};
use crate::Refusal;

/// The parts of an encrypted response, numbered from 0, and its provisional body. A deleted part 0
/// says that the response is not kept.
const PARTS: RecordType<String, 3> = RecordType::new(REQUEST, "response/{tenant}/{attempt}/{part}");
const PROVISIONAL: &str = "provisional";

const MAX_RESPONSE_BYTES: usize = 8 << 20;
/// A part and its key fit into a record.
const PART_BYTES: usize = 60 << 10;
/// Encoding makes a text a third larger.
const MAX_PROVISIONAL_BYTES: usize = PART_BYTES / 4 * 3;
/// How long a retry waits for the response to the first request.
const WAIT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long after its commit a request may still be running.
const MAX_RUNNING_TIME: Duration = Duration::from_secs(20);
const DELETIONS_AT_ONCE: usize = 256;

/// A successful response.
#[derive(Serialize, Deserialize)]
pub struct StoredResponse {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: String,
}

/// The response to a retry.
pub enum ReplayedResponse {
    Exact(StoredResponse),
    /// The route's usual status with this body.
    Provisional(Vec<u8>),
}

impl IdempotencyKey {
    /// Returns the response to an earlier request. `has_body` says whether its route sends one.
    pub async fn replay(&self, claim: &Claim, has_body: bool) -> Result<ReplayedResponse, Refusal> {
        let records = &self.requests.records;
        let first = self.part(&claim.attempt, "0");
        let is_running = || -> Result<bool, Refusal> {
            Ok(self.requests.now().since(claim.at) < MAX_RUNNING_TIME
                && records.store().record(REQUEST, &first.text)?.is_none())
        };
        let deadline = Instant::now() + WAIT;
        let mut runs = is_running()?;
        while runs && Instant::now() < deadline {
            tokio::time::sleep(POLL_INTERVAL).await;
            runs = is_running()?;
        }
        let parts = (0..=usize::MAX).map_while(|index| {
            records
                .get(&self.part(&claim.attempt, &index.to_string()))
                .transpose()
        });
        let sealed = parts.collect::<Result<String, RecordError>>()?;
        if let Some(response) = self
            .open(&sealed)
            .and_then(|it| serde_json::from_slice(&it).ok())
        {
            return Ok(ReplayedResponse::Exact(response));
        }
        let provisional = records.get(&self.part(&claim.attempt, PROVISIONAL))?;
        match provisional.and_then(|it| self.open(&it)) {
            Some(body) => Ok(ReplayedResponse::Provisional(body)),
            None if !has_body => Ok(ReplayedResponse::Provisional(Vec::new())),
            None if runs => {
                let message = "the first request with this Idempotency-Key is still running; retry";
                Err(refusal(Code::Busy, message, Some(Duration::from_secs(1))))
            }
            None => Err(already_executed()),
        }
    }

    /// Stores the response to the request that has claimed this key, or that there is none to keep.
    pub async fn store_response(&self, response: Option<&StoredResponse>) {
        let json = response.and_then(|it| serde_json::to_string(it).ok());
        let sealed = json
            .and_then(|it| self.seal_within(&it, MAX_RESPONSE_BYTES))
            .unwrap_or_default();
        let mut parts = sealed
            .as_bytes()
            .chunks(PART_BYTES)
            .enumerate()
            .map(|(index, part)| {
                self.part(&self.attempt, &index.to_string())
                    .to_write(&String::from_utf8_lossy(part).into_owned())
            });
        let first = parts
            .next()
            .unwrap_or_else(|| self.part(&self.attempt, "0").to_deletion());
        // A retry waits for the first part.
        for writes in [parts.collect(), vec![first]] {
            if let Err(error) = self.requests.records.write_all(writes).await {
                tracing::warn!(%error, "a response was not stored for its idempotency key");
            }
        }
    }

    pub(super) fn keep_provisional(&self, tx: &mut Transaction, body: &str) {
        if let Some(sealed) = self.seal_within(body, MAX_PROVISIONAL_BYTES) {
            tx.set(&self.part(&self.attempt, PROVISIONAL), &sealed);
        }
    }

    fn seal_within(&self, text: &str, max_bytes: usize) -> Option<String> {
        let quota = &self.requests.quota;
        let fits = text.len() <= max_bytes
            && self.requests.records.store().has_disk_space()
            && quota.take_bytes(&self.caller, self.requests.now(), text.len());
        fits.then(|| self.seal(text))?
    }

    fn part(&self, attempt: &str, part: &str) -> TypedKey<String> {
        PARTS.key([&self.caller.tenant.name_or_operator(), &attempt, &part])
    }
}

impl Requests {
    /// Deletes the responses that may have data of a tenant's users. The server cannot decrypt
    /// them, so these are all of the tenant's and the operators'. Their keys stay claimed.
    pub(crate) async fn erase_responses(&self, tenant: &str) -> Result<(), Refusal> {
        let records = &self.records;
        for owner in [tenant, OPERATOR_TENANT] {
            let mut after: Option<String> = None;
            loop {
                let mut deletions = Vec::new();
                for found in records
                    .scan(
                        &PARTS.with_prefix([&owner]),
                        after.as_deref(),
                        ScanOrder::Ascending,
                    )
                    .take(DELETIONS_AT_ONCE)
                {
                    deletions.push(PARTS.key_from_stored(found?.0).to_deletion());
                }
                let Some(last) = deletions.last() else { break };
                after = Some(last.key.clone());
                records.write_all(deletions).await?;
            }
        }
        Ok(())
    }
}
