//! Chooses the keys that seal and open webhook secrets.
//!
//! A single server seals with the key in its data directory. Jobs carry sealed secrets, so the key
//! of a cluster must not derive from anything that a judgehost has. A gateway therefore creates a
//! random key too, and shares it through the records.
//!
//! **Invariants**: a key is in the stream before anything that it has sealed. Each key has its own
//! record, so gateways that share keys at once, or while they are apart, never conflict.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Webhooks;
use super::records::SHARED_KEYS;
use super::sealing::Key;
use crate::{Refusal, Service};
use supervision::jobs::{Job, Next, PassError, Schedule};

const SHARING_INTERVAL: Duration = Duration::from_secs(1);

/// The record of a key that all gateways have.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SharedKey {
    key: [u8; 32],
    /// Whether it is known to be random. The others only open what they have sealed.
    pub(super) is_random: bool,
}

impl SharedKey {
    pub(super) fn key(&self) -> Key {
        Key(self.key)
    }
}

/// Shares the keys that only this gateway has, and logs once what no key opens.
#[derive(Clone)]
pub struct WebhookKeysJob {
    service: Arc<Service>,
    has_checked: bool,
}

impl WebhookKeysJob {
    pub fn new(service: Arc<Service>) -> Self {
        Self {
            service,
            has_checked: false,
        }
    }
}

impl Job for WebhookKeysJob {
    fn schedule(&self) -> Schedule {
        Schedule::every(SHARING_INTERVAL)
    }

    async fn pass(&mut self) -> Result<Next, PassError> {
        let webhooks = self.service.webhooks();
        match self.has_checked {
            true => webhooks.share_all_keys().await?,
            false => webhooks.share_and_check_keys().await?,
        }
        self.has_checked = true;
        // A snapshot may replace the records of a gateway.
        match webhooks.settings.keys.is_in_cluster {
            true => Ok(Next::Interval),
            false => Ok(Next::WhenWorkArrives),
        }
    }
}

impl Webhooks {
    /// Returns the keys for the stored responses to requests. The first one seals, and is in no
    /// record. A gateway without a secret has none.
    pub(crate) fn request_keys(&self) -> Result<Vec<Key>, Refusal> {
        let mut keys = Vec::from_iter(self.settings.single_server_key()?);
        keys.extend(&self.settings.keys.for_requests);
        if !keys.is_empty() {
            keys.extend(self.opening_keys()?);
        }
        Ok(keys)
    }

    /// Returns the key that seals new secrets. Call [`Webhooks::share_own_key`] before such a
    /// secret is stored.
    pub(super) fn sealing_key(&self) -> Result<Key, Refusal> {
        let local = &self.settings.keys;
        if local.is_in_cluster
            && let Some(shared) = self.shared_keys()?.iter().find(|key| key.is_random)
        {
            return Ok(Key(shared.key));
        }
        local.own_or_new()
    }

    /// Returns the key that seals new secrets, once all gateways have it.
    pub(super) async fn shared_sealing_key(&self) -> Result<Key, Refusal> {
        let key = self.sealing_key()?;
        self.share_own_key().await?;
        Ok(key)
    }

    /// Makes sure that the records have the key of this gateway's data directory, if it has one.
    pub(super) async fn share_own_key(&self) -> Result<(), Refusal> {
        match self.settings.keys.own() {
            Some(Key(key)) => {
                let is_random = true;
                self.share(SharedKey { key, is_random }).await
            }
            None => Ok(()),
        }
    }

    /// Decrypts a secret. Returns `None` if its key is unknown.
    pub(super) fn open(&self, sealed: &str) -> Result<Option<Vec<u8>>, Refusal> {
        let keys = self.opening_keys()?;
        Ok(keys.iter().find_map(|key| key.open(sealed)))
    }

    /// Returns every key that may have sealed a stored secret.
    pub(super) fn opening_keys(&self) -> Result<Vec<Key>, Refusal> {
        let local = &self.settings.keys;
        let mut keys = Vec::from_iter(local.own());
        keys.extend(self.shared_keys()?.iter().map(|shared| Key(shared.key)));
        keys.extend(&local.of_cluster_file);
        keys.extend(&local.of_secrets);
        Ok(self.key_history()?.with_earlier(keys))
    }

    pub(super) fn shared_keys(&self) -> Result<Vec<SharedKey>, Refusal> {
        let all = self.records.all_with_prefix(&SHARED_KEYS.all())?;
        Ok(all.into_iter().map(|(_, shared)| shared).collect())
    }

    async fn share_and_check_keys(&self) -> Result<(), Refusal> {
        self.access.wait_for_cluster_changes().await?;
        self.share_all_keys().await?;
        for tenant in self.access.tenant_names()? {
            for one in self.registered(&tenant)? {
                if let Some(error) = self.signing_error(&one.webhook) {
                    tracing::error!(webhook = one.id, error, "a webhook cannot be signed");
                }
            }
        }
        Ok(())
    }

    /// Shares this gateway's own key, and the keys that older gateways have sealed with. Those
    /// then no longer depend on a data directory or on the cluster's secret.
    pub(super) async fn share_all_keys(&self) -> Result<(), Refusal> {
        self.share_own_key().await?;
        for Key(key) in self.old_keys_in_use()? {
            let is_random = false;
            self.share(SharedKey { key, is_random }).await?;
        }
        Ok(())
    }

    async fn share(&self, shared: SharedKey) -> Result<(), Refusal> {
        let record = SHARED_KEYS.key([&blake3::hash(&shared.key)]);
        if self.settings.keys.is_in_cluster && self.records.get(&record)?.is_none() {
            self.records.set(&record, &shared).await?;
        }
        Ok(())
    }
}
