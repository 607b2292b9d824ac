//! Keeps the webhook keys of earlier cluster secrets, so that a secret can be replaced.
//!
//! Each secret yields one key. Old keys stay necessary: submissions contain secrets that they
//! sealed, and tenants hold signing secrets that derive from the first. So the history stores them,
//! sealed with the key that replaced them. A former single server's key is one of them.
//!
//! **Invariant**: a key never opens a later one, so a leaked secret reveals no key after it.

use std::time::Duration;

use judging::records::Aggregate;
use serde::{Deserialize, Serialize};
use store::records::Records;

use super::Webhooks;
use super::records::{IN_USE_SINCE, KEY_HISTORY};
use super::sealing::Key;
use crate::Refusal;

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// A key that a gateway has used for sealing.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Generation {
    fingerprint: String,
    /// Earlier keys, sealed with this one.
    earlier: Vec<String>,
    /// Whether the tenants' default secrets derive from this key instead of an earlier one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    renews: bool,
}

/// What the store had before this process read the stream.
pub(super) struct StateAtStart {
    has_history: bool,
    in_use_since: Option<u64>,
}

impl StateAtStart {
    pub(super) fn read(records: &Records) -> Self {
        Self {
            has_history: !matches!(records.get(&KEY_HISTORY.key([])), Ok(None)),
            in_use_since: records.get(&IN_USE_SINCE.key([])).ok().flatten(),
        }
    }
}

/// The keys that this server can use.
pub(super) struct Keyring {
    /// The current key comes first.
    keys: Vec<Key>,
    /// The oldest generation comes first.
    history: Vec<Generation>,
    /// Whether the history differs from the stored one.
    has_changed: bool,
    /// A key that no other gateway has unless the history contains it.
    of_single_server: Option<Key>,
}

impl Keyring {
    fn new(keys: Vec<Key>, history: Vec<Generation>) -> Self {
        let keys = with_earlier(keys, &history);
        Self {
            keys,
            history,
            has_changed: false,
            of_single_server: None,
        }
    }

    /// Adds the key of a single server. It comes first if the tenants' secrets derive from it: the
    /// cluster grew from that server (`is_origin`), or no other key of the history is known.
    fn inherit(&mut self, key: Key, is_origin: bool) {
        self.of_single_server = Some(key);
        let lists = |keys: &[Key]| self.history.iter().any(|it| it.key_among(keys).is_some());
        if !lists(&[key]) && (is_origin || !lists(&self.keys)) {
            self.history.insert(0, Generation::new(key));
            self.has_changed = true;
        }
    }

    /// Makes the tenants' default secrets derive from the current key, once the history has it.
    fn renew(&mut self) {
        for generation in &mut self.history {
            if generation.key_among(&self.keys[..1]).is_some() {
                self.has_changed |= !std::mem::replace(&mut generation.renews, true);
            }
        }
    }

    /// Decrypts a secret. Returns `None` if its key is unknown.
    pub(super) fn open(&self, sealed: &str) -> Option<Vec<u8>> {
        self.keys.iter().find_map(|key| key.open(sealed))
    }

    /// Derives a tenant's default signing secret from the oldest known key since the last renewal.
    pub(super) fn of_tenant(&self, tenant: &str) -> Vec<u8> {
        let renewal = self.history.iter().rposition(|it| it.renews).unwrap_or(0);
        let oldest = self.history[renewal..]
            .iter()
            .find_map(|it| it.key_among(&self.keys));
        oldest.unwrap_or(self.keys[0]).of_tenant(tenant)
    }

    /// Returns a history in which the current key opens all known earlier keys, or `None` if the
    /// stored one has that property. Keys that are older than the history are recognised by the
    /// `sealed` secrets that they open.
    fn resealed(&self, sealed: &[&str]) -> Option<Vec<Generation>> {
        let current = self.keys[0];
        let mut history = self.history.clone();
        let place_of = |key: Key| {
            self.history
                .iter()
                .position(|it| it.fingerprint == key.fingerprint())
        };
        let place = place_of(current).unwrap_or(history.len());
        let mut has_changed = place == history.len();
        if has_changed {
            history.push(Generation::new(current));
        }
        let listed = self.history[..place]
            .iter()
            .rev()
            .filter_map(|it| it.key_among(&self.keys));
        let unlisted = self.keys.iter().copied().filter(|key| {
            let is_used = Some(*key) == self.of_single_server
                || sealed.iter().any(|it| key.open(it).is_some());
            is_used && place_of(*key).is_none()
        });
        let mut reached = with_earlier(vec![current], &history);
        for key in listed.chain(unlisted) {
            if !reached.contains(&key) {
                history[place].earlier.push(current.seal(&key.0));
                reached = with_earlier(vec![current], &history);
                has_changed = true;
            }
        }
        (has_changed || self.has_changed).then_some(history)
    }
}

impl Generation {
    fn new(key: Key) -> Self {
        Self {
            fingerprint: key.fingerprint(),
            earlier: Vec::new(),
            renews: false,
        }
    }

    fn key_among(&self, keys: &[Key]) -> Option<Key> {
        keys.iter()
            .copied()
            .find(|key| key.fingerprint() == self.fingerprint)
    }
}

/// Appends the keys that `keys` open, directly or through others.
fn with_earlier(mut keys: Vec<Key>, history: &[Generation]) -> Vec<Key> {
    for generation in history.iter().rev() {
        if let Some(key) = generation.key_among(&keys) {
            let opened = generation.earlier.iter().filter_map(|it| key.open(it));
            keys.extend(opened.filter_map(|it| it.try_into().ok()).map(Key));
        }
    }
    keys
}

impl Webhooks {
    /// Seals the earlier keys with the current one, and logs what no key opens. A gateway repeats
    /// this if a snapshot or another gateway has replaced the history.
    pub async fn reseal_keys(&self) {
        loop {
            while let Err(error) = self.try_resealing().await {
                tracing::debug!(%error, "failed to reseal the webhook keys; retrying");
                tokio::time::sleep(RETRY_DELAY).await;
            }
            if !self.settings.keys.are_of_cluster() {
                return;
            }
            loop {
                tokio::time::sleep(RETRY_DELAY).await;
                if self.keyring().is_ok_and(|it| it.resealed(&[]).is_some()) {
                    break;
                }
            }
        }
    }

    /// Returns the keys of this server, with the current one first. It may have none.
    pub(crate) fn sealing_keys(&self) -> Result<Vec<Key>, Refusal> {
        if !self.settings.keys.exist() {
            return Ok(Vec::new());
        }
        Ok(self.keyring()?.keys)
    }

    pub(super) fn keyring(&self) -> Result<Keyring, Refusal> {
        let history = self.records.get(&KEY_HISTORY.key([]))?;
        let keys = self.settings.keys.all()?;
        let mut keyring = Keyring::new(keys, history.unwrap_or_default());
        if let Some(key) = self.settings.keys.of_single_server() {
            // Another gateway may have begun the history. If it has no webhooks of its own, then
            // the cluster still grew from this server.
            let before = &self.at_start;
            let is_origin = !before.has_history
                && before.in_use_since == self.records.get(&IN_USE_SINCE.key([]))?;
            keyring.inherit(key, is_origin);
        }
        if self.settings.renews_secrets {
            keyring.renew();
        }
        Ok(keyring)
    }

    async fn try_resealing(&self) -> Result<(), Refusal> {
        self.access.wait_for_cluster_changes().await?;
        let mut webhooks = Vec::new();
        for tenant in self.access.tenant_names()? {
            webhooks.extend(self.registered(&tenant)?);
        }
        if self.settings.keys.are_of_cluster() {
            let sealed: Vec<_> = webhooks
                .iter()
                .filter_map(|it| it.webhook.sealed.as_deref())
                .collect();
            self.store_key_history(&sealed).await?;
        }
        for one in &webhooks {
            if let Some(error) = self.signing_error(&one.webhook) {
                tracing::error!(webhook = one.id, error, "a webhook cannot be signed");
            }
        }
        Ok(())
    }

    async fn store_key_history(&self, sealed: &[&str]) -> Result<(), Refusal> {
        let records = &self.records;
        let mut tx = records.begin([Aggregate::new("webhook-keys", "")]).await?;
        let keyring = self.keyring()?;
        if let Some(history) = keyring.resealed(sealed) {
            // A gateway that merely starts writes no commit. If it has started before the gateway
            // with the data by mistake, that commit would conflict and be set aside.
            if records.has_commits()? {
                tx.set(&KEY_HISTORY.key([]), &history);
            } else {
                records.set(&KEY_HISTORY.key([]), &history).await?;
            }
        }
        tx.commit().await?;
        match keyring.history.first() {
            Some(first) if first.key_among(&keyring.keys).is_none() => tracing::error!(
                "the cluster's secret was replaced without a rotation, so the tenants' webhook \
                 secrets have changed; set cluster.accepted_gateway_secret_file to the previous one"
            ),
            _ => tracing::info!("the webhook keys are sealed with the current secret"),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Starts a gateway with the given keys.
    fn start(keys: &[u8], sealed: &[&str], history: &mut Vec<Generation>) -> Keyring {
        let keys = || keys.iter().map(|it| Key([*it; 32])).collect();
        if let Some(new) = Keyring::new(keys(), history.clone()).resealed(sealed) {
            *history = new;
        }
        let keyring = Keyring::new(keys(), history.clone());
        assert!(keyring.resealed(sealed).is_none());
        keyring
    }

    #[test]
    fn other_gateways_get_the_key_of_a_single_server_even_if_they_started_first() {
        let cluster = Key([1; 32]);
        let single = Key([9; 32]);
        for (is_origin, base) in [(true, single), (false, cluster)] {
            let history = &mut Vec::new();
            start(&[1], &[], history);
            let mut grown = Keyring::new(vec![cluster, single], history.clone());
            grown.inherit(single, is_origin);
            let other = start(&[1], &[], &mut grown.resealed(&[]).unwrap());
            assert_eq!(other.open(&single.seal(b"secret")).unwrap(), b"secret");
            assert_eq!(other.of_tenant("a"), base.of_tenant("a"));
        }
    }

    #[test]
    fn a_key_opens_earlier_keys_and_no_later_ones() {
        let [zero, one, two] = [0, 1, 2].map(|it| Key([it; 32]).seal(b"secret"));
        let history = &mut Vec::new();
        // Key 0 was replaced before there was a history.
        let held = start(&[1, 0], &[&zero], history).of_tenant("a");
        for keys in [&[1, 2][..], &[2, 1], &[2], &[3, 2], &[3]] {
            let keyring = start(keys, &[&zero, &one], history);
            assert_eq!(keyring.of_tenant("a"), held, "{keys:?}");
            for sealed in [&zero, &one, &two] {
                assert_eq!(keyring.open(sealed).unwrap(), b"secret", "{keys:?}");
            }
        }
        start(&[1, 2], &[&two], history);
        assert_eq!(start(&[1], &[], history).open(&two), None);
        assert!(history.iter().all(|it| it.earlier.len() == 1));
    }
}
