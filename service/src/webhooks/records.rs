//! The records of webhooks and their deliveries.

use cluster::cursor::Cursor;
use judging::ids::Timestamp;
use judging::records::{Aggregate, DELIVERY, RecordType, WEBHOOK};

use super::TenantWebhook;
use super::dead_letters::DeadLetter;
use super::default_secrets::DefaultSecret;
use super::health::TenantHealth;
use super::keyring::SharedKey;
use super::old_keys::Generation;

/// The registered webhooks.
pub(super) const TENANT_WEBHOOKS: RecordType<TenantWebhook, 2> =
    RecordType::new(WEBHOOK, "{tenant}/{id}");
/// The position in the log at which the first webhook was used.
pub(super) const IN_USE_SINCE: RecordType<u64, 0> = RecordType::new(WEBHOOK, "");
/// Exists while a webhook is disabled.
pub(super) const WEBHOOK_DISABLED_AT: RecordType<Timestamp, 1> =
    RecordType::new(WEBHOOK, "~disabled/{id}");
/// The position of the deliveries in the log.
pub(super) const WEBHOOK_CURSOR: RecordType<Cursor, 0> = RecordType::new(DELIVERY, "");
/// A tenant has a fixed number of places for its dead letters.
pub(super) const DEAD_LETTERS: RecordType<DeadLetter, 2> =
    RecordType::new(DELIVERY, "{tenant}/{place}");
/// The health of a tenant's receivers. Its key begins with [`cluster::cursor::HEALTH_KEY_PREFIX`].
pub(super) const RECEIVER_HEALTH: RecordType<TenantHealth, 1> =
    RecordType::new(DELIVERY, "health {tenant}");
/// The keys that gateways share, by their hashes. None is ever changed or deleted.
pub(super) const SHARED_KEYS: RecordType<SharedKey, 1> = RecordType::new(WEBHOOK, "~key/{hash}");
/// The secrets that sign per-request webhooks without their own.
pub(super) const DEFAULT_SECRETS: RecordType<DefaultSecret, 1> =
    RecordType::new(WEBHOOK, "~secret/{tenant}");
/// Says that the default secrets which derived from a key are stored.
pub(super) const DERIVED_SECRETS_STORED: RecordType<bool, 0> =
    RecordType::new(WEBHOOK, "~derived-secrets");
/// The keys that older gateways derived from the cluster's secrets, oldest first. It is only read.
pub(super) const KEY_HISTORY: RecordType<Vec<Generation>, 0> = RecordType::new(WEBHOOK, "~keys");

/// The aggregate of a tenant's webhooks and their states.
pub(super) fn webhooks_of(tenant: &str) -> Aggregate {
    Aggregate::new("webhooks", tenant)
}

/// The aggregate of a tenant's default secret.
pub(super) fn default_secret_of(tenant: &str) -> Aggregate {
    Aggregate::new("webhook-secret", tenant)
}
