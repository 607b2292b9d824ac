//! Validates and stores webhooks, which belong to a tenant or to a single request.
//!
//! **Invariants**: secrets are stored encrypted with a key that no judgehost can derive, and
//! neither secrets nor URLs are logged. Nothing here is on the judging path.

pub mod dead_letters;
mod default_secrets;
mod delivering;
mod disabling;
mod endpoints;
mod erasures;
mod following;
mod guard;
mod health;
mod keyring;
mod old_keys;
mod pending;
mod records;
pub(crate) mod renewals;
mod sealing;
mod sending;
mod tracking;

use std::sync::{Arc, OnceLock};

use cluster::cursor::MAX_SEQ_DRIFT;
use gavel_config::model::Config;
use gavel_config::runs;
use judging::drafts::{self, JsonFieldReader};
use judging::ids::Timestamp;
use judging::records::Aggregate;
use judging::webhooks::{PayloadFormat, Stage, Webhook};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::Store;
use store::event_log::EventLog;
use store::records::{Records, SENT_ERASURE_NOTICES, SortedKeys, without_hook};
use utoipa::ToSchema;

pub use self::default_secrets::WebhookSecret;
use self::guard::Guard;
pub use self::health::CallbackView;
use self::health::{HealthView, TenantHealth};
pub use self::keyring::WebhookKeysJob;
pub use self::pending::PendingEvents;
use self::records::{IN_USE_SINCE, TENANT_WEBHOOKS, WEBHOOK_DISABLED_AT, webhooks_of};
use self::sealing::LocalKeys;
pub use self::sealing::SealingKeySource;
pub(crate) use self::sealing::{CLUSTER_KEYS_FILE, KEY_FILE, Key as SealingKey};
use self::tracking::CurrentTracker;
pub use self::tracking::WebhookHealthJob;
use super::access::aggregates;
use super::access::{Access, Secret, random_bytes};
use super::commands::retrying;
use super::operations::audit::{self, Subject};
use super::views::times;
use super::{Caller, Refusal, Role, RunState, Scope, ServiceDependencies};
use crate::paging::{Page, PageQuery};

/// The maximum number of webhooks per tenant. Every event is sent to each of them.
const MAX_WEBHOOKS: usize = 16;
/// The number of different events.
const MAX_EVENTS: usize = 4;

/// Manages and delivers webhooks, and has the keys that seal secrets. Only the bodies of events
/// come from other features, so the methods that send an event are given the [`Service`].
///
/// [`Service`]: crate::Service
pub struct Webhooks {
    access: Arc<Access>,
    store: Store,
    log: Arc<dyn EventLog>,
    records: Records,
    settings: Arc<WebhookSettings>,
    dead_letter_ids: SortedKeys<u64>,
    pending: Arc<PendingEvents>,
    health: CurrentTracker,
}

/// The settings and clients for sending webhooks.
pub struct WebhookSettings {
    config: runs::Webhooks,
    public_url: String,
    guard: Guard,
    keys: LocalKeys,
    agent: OnceLock<ureq::Agent>,
    /// Builds the body of a Judge0 callback.
    callback: fn(&RunState) -> Value,
}

impl WebhookSettings {
    pub fn new(config: &Config, key: SealingKeySource, callback: fn(&RunState) -> Value) -> Self {
        Self {
            config: config.webhooks.clone(),
            public_url: config.http.public_url.trim_end_matches('/').to_owned(),
            guard: Guard::new(&config.webhooks.allow),
            keys: LocalKeys::new(key),
            agent: OnceLock::new(),
            callback,
        }
    }

    /// Returns the key of a single server. Gateways have no key in common outside their stores.
    pub(crate) fn single_server_key(&self) -> Result<Option<SealingKey>, Refusal> {
        let is_single = !self.keys.is_in_cluster;
        is_single.then(|| self.keys.own_or_new()).transpose()
    }
}

/// A request for a webhook.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WebhookBody)]
pub struct WebhookRequest {
    /// The receiver's `http` or `https` URL.
    pub url: String,
    /// The events to send. Defaults to `finished`. A receiver that stores verdicts also needs
    /// `rejudged` and `erased`.
    #[serde(default)]
    pub events: Vec<Stage>,
    /// The fields of `data` to send in addition to `id`. Defaults to all.
    #[serde(default)]
    pub fields: Vec<String>,
    /// The signing secret: `whsec_` followed by 24 to 64 bytes in base64.
    pub secret: Option<Secret>,
    #[serde(skip)]
    pub is_callback: bool,
}

impl WebhookRequest {
    /// Reads the field `webhook` of a submission or run.
    pub fn read(fields: &mut JsonFieldReader) -> Result<Option<Box<Self>>, drafts::DraftError> {
        fields.value(
            "webhook",
            "an object with url, and optionally events (accepted, finished), fields and secret",
        )
    }
}

/// A tenant's webhook.
#[derive(Serialize, ToSchema)]
pub struct WebhookView {
    id: String,
    url: String,
    events: Vec<Stage>,
    fields: Vec<String>,
    /// The signing secret. It is shown only when the webhook is created.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<Secret>,
    /// When the receiver disabled the webhook by responding with status 410.
    #[serde(rename = "disabledAt", skip_serializing_if = "Option::is_none")]
    disabled_at: Option<String>,
    /// Why its events cannot be signed. They are retried, and then become dead letters.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// Names each entry of `fields` that is never sent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    #[serde(flatten)]
    health: HealthView,
}

/// The record of a tenant's webhook.
#[derive(Clone, Serialize, Deserialize)]
struct TenantWebhook {
    id: String,
    webhook: Webhook,
    /// The log position and time of creation. Either may differ slightly between gateways.
    since: (u64, Timestamp),
    /// The id of the tenant's last notice of an erasure at that time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    notices_after: Option<String>,
}

impl TenantWebhook {
    fn view(self, secret: Option<Secret>) -> WebhookView {
        let Webhook {
            url,
            events,
            fields,
            ..
        } = self.webhook;
        WebhookView {
            id: self.id,
            warnings: sending::field_warnings(&fields),
            url,
            events,
            fields,
            secret,
            disabled_at: None,
            error: None,
            health: HealthView::default(),
        }
    }
}

/// Returns the caller's tenant if the caller may manage its webhooks with `scope`.
fn managed_tenant(caller: &Caller, scope: Scope) -> Result<&str, Refusal> {
    if caller.rights.role < Role::Service {
        return Err(caller.may_not("manage webhooks"));
    }
    caller
        .require_scope(Scope::Read)
        .and(caller.require_scope(scope))?;
    Ok(caller.tenant.name_or_operator())
}

impl Webhooks {
    pub(crate) fn new(parts: &ServiceDependencies) -> Arc<Self> {
        Arc::new(Self {
            access: Arc::clone(&parts.access),
            store: parts.store.clone(),
            log: Arc::clone(&parts.log),
            records: parts.records.clone(),
            settings: Arc::clone(&parts.webhooks),
            dead_letter_ids: SortedKeys::default(),
            pending: Arc::clone(&parts.pending_events),
            health: CurrentTracker::default(),
        })
    }

    pub fn list(&self, caller: &Caller, page: &PageQuery) -> Result<Page<WebhookView>, Refusal> {
        let tenant = managed_tenant(caller, Scope::Admin)?;
        let health = self.health_of(tenant)?;
        page.to_pager("webhooks")?
            .page_of_unsorted(self.registered(tenant)?, |it| it.id.clone())
            .try_map(|one| self.current_view(one, &health))
    }

    fn current_view(
        &self,
        one: TenantWebhook,
        health: &TenantHealth,
    ) -> Result<WebhookView, Refusal> {
        let health = health.webhooks.get(&one.id).cloned();
        Ok(WebhookView {
            disabled_at: self.disabled_at(&one.id)?.map(times::iso),
            error: self.signing_error(&one.webhook),
            health: health.unwrap_or_default().into(),
            ..one.view(None)
        })
    }

    /// Registers a webhook for all future submissions and runs of the caller's tenant.
    pub async fn add(
        &self,
        caller: &Caller,
        mut asked: WebhookRequest,
    ) -> Result<WebhookView, Refusal> {
        let tenant = managed_tenant(caller, Scope::Admin)?;
        let secret = asked
            .secret
            .get_or_insert_with(|| sealing::spelled(&random_bytes::<32>()))
            .clone();
        let one = TenantWebhook {
            id: uuid::Uuid::now_v7().to_string(),
            webhook: self.validate(caller, asked)?,
            since: (self.log.last_seq(), self.access.now()),
            notices_after: None,
        };
        self.begin_delivering().await?;
        retrying(|| async {
            let mut tx = self.records.begin([webhooks_of(tenant)]).await?;
            if self.registered(tenant)?.len() >= MAX_WEBHOOKS {
                return Err(Refusal::Conflict(format!(
                    "a tenant can have at most {MAX_WEBHOOKS} webhooks; remove one first"
                )));
            }
            tx.add_read_dependency(aggregates::erasures())?;
            let stored = TenantWebhook {
                notices_after: self.records.last_erasure_notice_id(Some(tenant))?,
                ..one.clone()
            };
            tx.set(&TENANT_WEBHOOKS.key([&tenant, &one.id]), &stored);
            audit::add(
                &mut tx,
                caller,
                Subject::Tenant(tenant),
                "webhook.add",
                &one.id,
            );
            tx.set_response(|| Some(one.clone().view(Some(secret.clone()))));
            Ok(tx.commit().await?)
        })
        .await?;
        Ok(one.view(Some(secret)))
    }

    /// Removes a webhook and drops its pending deliveries.
    pub async fn remove(&self, caller: &Caller, id: &str) -> Result<(), Refusal> {
        let tenant = managed_tenant(caller, Scope::Admin)?;
        let records = &self.records;
        let key = TENANT_WEBHOOKS.key([&tenant, &id]);
        retrying(|| async {
            let mut tx = records.begin([webhooks_of(tenant)]).await?;
            records.get(&key)?.ok_or(Refusal::NoSuch("webhook"))?;
            tx.delete(&key);
            if self.disabled_at(id)?.is_some() {
                tx.delete(&WEBHOOK_DISABLED_AT.key([&id]));
            }
            let notices = SENT_ERASURE_NOTICES.key([&id]);
            if records.get(&notices)?.is_some() {
                tx.delete(&notices);
            }
            audit::add(
                &mut tx,
                caller,
                Subject::Tenant(tenant),
                "webhook.remove",
                id,
            );
            Ok(tx.commit().await?)
        })
        .await
    }

    /// Validates a webhook URL as far as possible without a DNS lookup.
    pub fn check_url(&self, url: &str) -> Result<String, Refusal> {
        self.settings.guard.check(url).map_err(Refusal::invalid)
    }

    /// Checks that a request's webhook can be used.
    pub fn check_request(&self, caller: &Caller, asked: &WebhookRequest) -> Result<(), Refusal> {
        self.validate_for_request(caller, asked.clone())
            .map(drop)
            .map_err(|it| it.with_field("/webhook"))
    }

    pub(super) fn of_request(
        &self,
        caller: &Caller,
        asked: Option<Box<WebhookRequest>>,
    ) -> Result<Option<Box<Webhook>>, Refusal> {
        asked
            .map(|asked| self.validate_for_request(caller, *asked).map(Box::new))
            .transpose()
            .map_err(|it| it.with_field("/webhook"))
    }

    /// Starts following the log for deliveries. The log is not followed until the first webhook
    /// exists, so the feature costs nothing when unused. Call it before a webhook is stored,
    /// because it also shares the key that has sealed the webhook's secret.
    pub(super) async fn begin_delivering(&self) -> Result<(), Refusal> {
        self.share_own_key().await?;
        let records = &self.records;
        let key = IN_USE_SINCE.key([]);
        if records.get(&key)?.is_some() {
            return Ok(());
        }
        // A cluster with deliveries and without a shared key counts as one of an older version.
        self.shared_sealing_key().await?;
        // The allocation keeps the future of every submission small.
        Box::pin(retrying(|| async {
            let mut tx = records.begin([Aggregate::new("deliveries", "")]).await?;
            if records.get(&key)?.is_none() {
                tx.set(&key, &self.log.last_seq().saturating_sub(MAX_SEQ_DRIFT));
            }
            Ok(without_hook(tx.commit()).await?)
        }))
        .await
    }

    fn registered(&self, tenant: &str) -> Result<Vec<TenantWebhook>, Refusal> {
        let all = self
            .records
            .all_with_prefix(&TENANT_WEBHOOKS.with_prefix([&tenant]))?;
        Ok(all.into_iter().map(|(_, one)| one).collect())
    }

    fn validate_for_request(
        &self,
        caller: &Caller,
        asked: WebhookRequest,
    ) -> Result<Webhook, Refusal> {
        if asked.events.contains(&Stage::Erased) {
            let message = "only a tenant's webhook gets the event erased: POST /api/v1/webhooks";
            return Err(Refusal::invalid(message).with_field("/events"));
        }
        self.validate(caller, asked)
    }

    fn validate(&self, caller: &Caller, asked: WebhookRequest) -> Result<Webhook, Refusal> {
        caller.require_scope(Scope::Read)?;
        let is_name =
            |name: &String| name.len() <= 24 && name.bytes().all(|it| it.is_ascii_alphanumeric());
        if asked.fields.len() > 32
            || !asked.fields.iter().all(is_name)
            || asked.events.len() > MAX_EVENTS
        {
            return Err(Refusal::invalid(
                "a webhook must list each event only once, and at most 32 top-level fields",
            )
            .with_field(if asked.events.len() > MAX_EVENTS {
                "/events"
            } else {
                "/fields"
            }));
        }
        let seal = |secret: Secret| {
            let bytes = sealing::parsed(&secret)?;
            Ok::<_, Refusal>(self.sealing_key()?.seal(&bytes))
        };
        Ok(Webhook {
            url: self
                .check_url(&asked.url)
                .map_err(|it| it.with_field("/url"))?,
            events: if asked.events.is_empty() {
                vec![Stage::Finished]
            } else {
                asked.events
            },
            fields: asked.fields,
            form: match caller.rights.role >= Role::Service {
                _ if asked.is_callback => PayloadFormat::Judge0,
                true => PayloadFormat::Staff,
                false => PayloadFormat::Owner,
            },
            sealed: asked.secret.map(seal).transpose()?,
        })
    }
}
