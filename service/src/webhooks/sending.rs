//! Makes one delivery attempt, following Standard Webhooks 1.0. The body is rebuilt from the store
//! each time, so pending deliveries use little memory.

use std::time::Duration;

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use judging::audiences::Audience;
use judging::ids::{JudgementId, SubmissionId};
use judging::webhooks::{PayloadFormat, Stage, Webhook};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use store::{SubmissionState, SubmissionView as Stored};
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::DefaultConnector;
use utoipa::PartialSchema;

use super::endpoints::requested_pause;
use super::guard::Guarded;
use super::{WebhookSettings, Webhooks};
use crate::runs::views::run_results::RunArtifacts;
use crate::runs::views::standalone::{Outputs, SnippetView};
use crate::submissions::views::shapes::SubmissionView;
use crate::views::{AudienceView, times};
use crate::{Caller, Refusal, Role, Service};

/// The maximum number of response bytes read. A connection can be reused only after its response
/// has been read.
const MAX_RESPONSE_BYTES: u64 = 16 << 10;

/// One event for one receiver.
#[derive(Clone, Debug, Serialize, Deserialize, utoipa::ToSchema)]
pub(crate) struct Letter {
    /// The id of the submission or run.
    #[schema(value_type = String)]
    pub(super) submission: SubmissionId,
    pub(super) event: Stage,
    /// The generation that a `rejudged` event is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) generation: Option<u32>,
    /// The id of the tenant's webhook, or null for a per-request webhook.
    pub(super) webhook: Option<String>,
}

/// Where an event is sent.
pub(super) struct Target<'a> {
    pub(super) tenant: &'a str,
    /// The id of the tenant's webhook, or `None` for a per-request webhook.
    pub(super) id: Option<&'a str>,
    pub(super) webhook: &'a Webhook,
    /// The key of the signature.
    pub(super) secret: Vec<u8>,
}

/// Why a delivery attempt failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum SendError {
    #[error("the submission or the webhook no longer exists")]
    Gone,
    #[error("the webhook's secret was encrypted with another key")]
    Key,
    #[error("the receiver returned status 410, which disables the webhook")]
    Disabled,
    /// The status, and the pause that the receiver asks for.
    #[error("the receiver returned status {0}")]
    Status(u16, Option<Duration>),
    #[error(transparent)]
    Transport(#[from] ureq::Error),
    #[error(transparent)]
    Own(#[from] Refusal),
}

impl Webhooks {
    pub(super) async fn send(&self, service: &Service, message: &Letter) -> Result<(), SendError> {
        let found = match message.event {
            Stage::Accepted => self.store.submission_view(message.submission),
            _ => self.store.submission_view_at(JudgementId {
                submission: message.submission,
                generation: message.generation.unwrap_or(1),
            }),
        };
        let found = found.map_err(Refusal::from)?;
        let mut found = found
            .filter(|_| !service.runs().is_withdrawn(message.submission))
            .ok_or(SendError::Gone)?;
        // An erased submission stays in the store for a while, and a queued one is still judged.
        let is_erased = self.store.is_erased(&found.submission);
        if is_erased.map_err(Refusal::from)? {
            return Err(SendError::Gone);
        }
        let tenant = &found.submission.tenant.name_or_operator().to_owned();
        let webhook = match &message.webhook {
            Some(id) => self.enabled_webhook(tenant, id)?,
            None => *found
                .submission
                .extras
                .webhook
                .take()
                .ok_or(SendError::Gone)?,
        };
        let target = Target {
            tenant,
            id: message.webhook.as_deref(),
            secret: self.secret_of(tenant, &webhook).await?,
            webhook: &webhook,
        };
        if message.event == Stage::Accepted {
            found.state = SubmissionState::Queued;
        }
        let body = self.body(service, found, &webhook).await?.to_string();
        let generation = message.generation.map(|number| number.to_string());
        let generation = generation.unwrap_or_default();
        let event = format!("{}_{:?}{generation}", message.submission, message.event);
        self.post(&target, &event, body).await
    }

    /// Returns a tenant's webhook if it can get requests.
    pub(super) fn enabled_webhook(&self, tenant: &str, id: &str) -> Result<Webhook, SendError> {
        let mut registered = self.registered(tenant)?.into_iter();
        let found = registered.find(|one| one.id == id).ok_or(SendError::Gone)?;
        match self.disabled_at(id)? {
            Some(_) => Err(SendError::Disabled),
            None => Ok(found.webhook),
        }
    }

    pub(super) async fn secret_of(
        &self,
        tenant: &str,
        webhook: &Webhook,
    ) -> Result<Vec<u8>, SendError> {
        match &webhook.sealed {
            Some(sealed) => self.unseal(sealed),
            None => self
                .open_default_secret(tenant)
                .await?
                .ok_or(SendError::Key),
        }
    }

    /// Sends one request. `event` tells its event from all others of the webhook.
    pub(super) async fn post(
        &self,
        target: &Target<'_>,
        event: &str,
        body: String,
    ) -> Result<(), SendError> {
        let request = request(target, event, body).map_err(ureq::Error::from)?;
        let agent = self.settings.agent().clone();
        let sent = supervision::blocking(move || outcome(agent.run(request)?)).await;
        let sent = sent.map_err(|error| Refusal::internal("send a webhook", &error))?;
        if let (Err(SendError::Disabled), Some(id)) = (&sent, target.id) {
            self.disable(target.tenant, id).await?;
        }
        sent
    }

    /// Returns why this server cannot sign the events of a tenant's webhook.
    pub(super) fn signing_error(&self, webhook: &Webhook) -> Option<String> {
        let error = self.unseal(webhook.sealed.as_ref()?).err()?;
        Some(error.to_string())
    }

    fn unseal(&self, sealed: &str) -> Result<Vec<u8>, SendError> {
        self.open(sealed)?.ok_or(SendError::Key)
    }

    async fn body(
        &self,
        service: &Service,
        found: Stored,
        webhook: &Webhook,
    ) -> Result<Value, Refusal> {
        let WebhookSettings {
            callback,
            public_url,
            ..
        } = &*self.settings;
        let audience = match webhook.form {
            PayloadFormat::Judge0 => {
                return Ok(callback(
                    &service.runs().with_report(found, Audience::Owner).await?,
                ));
            }
            PayloadFormat::Owner => Audience::Owner,
            // Without accounts, every caller is an operator.
            PayloadFormat::Staff if service.access().is_authentication_disabled()? => {
                Audience::Jury
            }
            PayloadFormat::Staff => {
                let head = &found.submission;
                let staff =
                    Caller::new(head.tenant.clone(), head.user.clone(), Role::Service.into());
                service.staff_audience(&staff, head)
            }
        };
        let id = found.submission.id;
        let (event, at) = match &found.state {
            SubmissionState::Judged(summary) if summary.judgement.generation > 1 => {
                let amendments = self.store.amendments(id)?;
                let own = amendments.get(summary.judgement.generation as usize - 2);
                ("rejudged", own.map_or(summary.ended_at, |it| it.at))
            }
            SubmissionState::Judged(summary) => ("finished", summary.ended_at),
            _ => ("accepted", found.submission.received_at),
        };
        let (kind, mut data) = match found.submission.is_standalone_run() {
            true => (
                "run",
                json!(SnippetView::from(
                    &service.runs().with_report(found, audience).await?
                )),
            ),
            false => (
                "submission",
                json!(AudienceView::by(
                    audience,
                    service.shown(found, audience).await?
                )),
            ),
        };
        if let Some(all) = data.as_object_mut().filter(|_| !webhook.fields.is_empty()) {
            all.retain(|name, _| name == "id" || webhook.fields.contains(name));
        }
        let url = format!("{public_url}/api/v1/{kind}s/{id}");
        Ok(
            json!({"type": format!("{kind}.{event}"), "timestamp": times::iso(at), "url": url, "data": data}),
        )
    }
}

/// Warns of the selected fields that neither a submission nor a run has.
pub(super) fn field_warnings(fields: &[String]) -> Vec<String> {
    let schemas = json!([
        SubmissionView::schema(),
        SnippetView::schema(),
        Outputs::schema(),
        RunArtifacts::schema()
    ]);
    let unknown = fields.iter().filter(|it| !has_property(&schemas, it));
    unknown
        .map(|it| format!("fields: no event has {it}"))
        .collect()
}

fn has_property(schemas: &Value, name: &str) -> bool {
    let mut all = schemas.as_array().into_iter().flatten();
    all.any(|it| it["properties"].get(name).is_some() || has_property(&it["allOf"], name))
}

fn outcome(mut response: ureq::http::Response<ureq::Body>) -> Result<(), SendError> {
    match response.status().as_u16() {
        200..=299 => {}
        410 => return Err(SendError::Disabled),
        status => return Err(SendError::Status(status, requested_pause(&response))),
    }
    let body = response.body_mut().with_config().limit(MAX_RESPONSE_BYTES);
    match body.read_to_vec() {
        Ok(_) | Err(ureq::Error::BodyExceedsLimit(_)) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

fn request(
    target: &Target<'_>,
    event: &str,
    body: String,
) -> ureq::http::Result<ureq::http::Request<String>> {
    let webhook = target.webhook;
    let id = format!("{event}_{}", target.id.unwrap_or("request")).to_lowercase();
    let now = times::now().0 / 1000;
    let method = if webhook.form == PayloadFormat::Judge0 {
        "PUT"
    } else {
        "POST"
    };
    let key = hmac::Key::new(hmac::HMAC_SHA256, &target.secret);
    let signature = hmac::sign(&key, format!("{id}.{now}.{body}").as_bytes());
    ureq::http::Request::builder()
        .method(method)
        .uri(&webhook.url)
        .header("Content-Type", "application/json")
        .header("webhook-id", &id)
        .header("webhook-timestamp", now)
        .header(
            "webhook-signature",
            format!("v1,{}", STANDARD.encode(signature)),
        )
        .body(body)
}

impl WebhookSettings {
    /// Returns the HTTP client. It follows no redirects and uses no proxy, because either would
    /// bypass the guard.
    fn agent(&self) -> &ureq::Agent {
        self.agent.get_or_init(|| {
            let config = ureq::Agent::config_builder()
                .http_status_as_error(false)
                .max_redirects(0)
                .proxy(None)
                .timeout_global(Some(self.config.timeout.0))
                .user_agent(concat!("gavel/", env!("CARGO_PKG_VERSION")))
                .tls_config(crate::tls::client_config())
                .build();
            ureq::Agent::with_parts(
                config,
                DefaultConnector::default(),
                Guarded(self.guard.clone(), DefaultResolver::default()),
            )
        })
    }
}
