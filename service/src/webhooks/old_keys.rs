//! Reads the webhook keys of older stores and backups.
//!
//! There, each of the cluster's secrets yielded a key, and the tenants' default secrets derived
//! from one of these or from the key of a single server. A record has the history of the keys, each
//! sealed with the one that replaced it.

use serde::{Deserialize, Serialize};

use super::Webhooks;
use super::records::{IN_USE_SINCE, KEY_HISTORY};
use super::sealing::Key;
use crate::Refusal;

/// A key that a gateway has used for sealing.
#[derive(Serialize, Deserialize)]
pub(super) struct Generation {
    fingerprint: String,
    /// Earlier keys, sealed with this one.
    earlier: Vec<String>,
    /// Whether the tenants' default secrets derive from this key instead of an earlier one.
    #[serde(default)]
    renews: bool,
}

/// The generations, with the oldest first.
pub(super) struct KeyHistory(Vec<Generation>);

/// What the tenants' default secrets have derived from.
pub(super) enum SecretOrigin {
    /// No tenant has had such a secret.
    Nothing,
    /// A key that this server lacks.
    UnknownKey,
    /// This key.
    Key {
        key: Key,
        /// Whether it derives from a secret that judgehosts have or had.
        is_derivable: bool,
    },
}

impl Generation {
    fn key_among(&self, keys: &[Key]) -> Option<Key> {
        keys.iter()
            .copied()
            .find(|key| key.fingerprint() == self.fingerprint)
    }
}

impl KeyHistory {
    /// Appends the keys that `keys` open, directly or through others.
    pub(super) fn with_earlier(&self, mut keys: Vec<Key>) -> Vec<Key> {
        for generation in self.0.iter().rev() {
            if let Some(key) = generation.key_among(&keys) {
                let opened = generation.earlier.iter().filter_map(|it| key.open(it));
                keys.extend(opened.filter_map(|it| it.try_into().ok()).map(Key));
            }
        }
        keys
    }

    /// Returns those of `keys` that the history lists.
    fn listed(&self, keys: &[Key]) -> Vec<Key> {
        let generations = self.0.iter();
        generations.filter_map(|it| it.key_among(keys)).collect()
    }

    /// The default secrets derived from the first of these whose key a server knew.
    fn since_last_renewal(&self) -> &[Generation] {
        let renewal = self.0.iter().rposition(|it| it.renews).unwrap_or(0);
        &self.0[renewal..]
    }
}

impl Webhooks {
    pub(super) fn key_history(&self) -> Result<KeyHistory, Refusal> {
        let stored = self.records.get(&KEY_HISTORY.key([]))?;
        Ok(KeyHistory(stored.unwrap_or_default()))
    }

    /// Returns the known keys with which an older gateway may have sealed secrets.
    pub(super) fn old_keys_in_use(&self) -> Result<Vec<Key>, Refusal> {
        let local = &self.settings.keys;
        let history = self.key_history()?;
        let mut keys = history.listed(&self.opening_keys()?);
        keys.extend(&local.of_cluster_file);
        if history.0.is_empty() && self.has_deliveries_of_older_gateway()? {
            keys.extend(&local.of_secrets);
        }
        Ok(history.with_earlier(keys))
    }

    /// Finds the key that gives the default secrets which receivers hold.
    pub(super) fn secret_origin(&self) -> Result<SecretOrigin, Refusal> {
        let local = &self.settings.keys;
        let history = self.key_history()?;
        let Some(newest) = history.0.last() else {
            return self.secret_origin_without_history();
        };
        let known = self.opening_keys()?;
        let mut candidates = history.since_last_renewal();
        // A new gateway cannot tell a lost key from one that another gateway is about to share.
        if local.is_in_cluster && local.of_cluster_file.is_empty() {
            candidates = &candidates[..1];
        }
        let listed = candidates.iter().find_map(|it| it.key_among(&known));
        let own = local.own_at_start.filter(|_| !local.is_in_cluster);
        let Some(key) = listed.or(own) else {
            return Ok(SecretOrigin::UnknownKey);
        };
        // If the gateways had no secret of their own, the judgehosts had the earlier secrets too.
        let was_shared =
            newest.key_among(&local.of_secrets).is_some() && local.of_cluster_file.contains(&key);
        let is_derivable = was_shared || local.of_secrets.contains(&key);
        Ok(SecretOrigin::Key { key, is_derivable })
    }

    fn secret_origin_without_history(&self) -> Result<SecretOrigin, Refusal> {
        let local = &self.settings.keys;
        let mut key = local.own_at_start;
        key = key.or(local.of_cluster_file.first().copied());
        if key.is_none() && self.has_deliveries_of_older_gateway()? {
            // The accepted secret comes last. It is the same, or the one of the store's time.
            key = local.of_secrets.last().copied();
        }
        Ok(key.map_or(SecretOrigin::Nothing, |key| SecretOrigin::Key {
            key,
            is_derivable: local.of_secrets.contains(&key),
        }))
    }

    /// Whether webhooks were used although no server has made a random key for them.
    fn has_deliveries_of_older_gateway(&self) -> Result<bool, Refusal> {
        let has_random_key = self.settings.keys.own().is_some()
            || self.shared_keys()?.iter().any(|key| key.is_random);
        Ok(!has_random_key && self.records.get(&IN_USE_SINCE.key([]))?.is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_opens_earlier_keys_and_no_later_ones() {
        let [zero, one, two] = [0, 1, 2].map(|byte| Key([byte; 32]));
        let generation = |key: Key, earlier: Key| Generation {
            fingerprint: key.fingerprint(),
            earlier: vec![key.seal(&earlier.0)],
            renews: false,
        };
        let history = KeyHistory(vec![generation(one, zero), generation(two, one)]);
        assert!(history.with_earlier(vec![two]) == [two, one, zero]);
        assert!(history.with_earlier(vec![one]) == [one, zero]);
        assert!(history.with_earlier(vec![zero]) == [zero]);
    }
}
