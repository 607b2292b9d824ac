//! Asks a gateway's cluster listener whether it accepts a secret.

use std::time::Duration;

use ureq::Agent;

use super::secrets::SecretKind;
use crate::transfer::{Secret, wire};

/// The timeout of a request. A gateway that does not answer is asked again later.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Returns whether the gateway at `url` accepts the secret, or `None` if it gave no clear answer.
pub(super) async fn accepts(url: &str, secret: &Secret, kind: SecretKind) -> Option<bool> {
    let (role, bearer) = match kind {
        SecretKind::Cluster => ("member", secret.bearer()),
        SecretKind::Gateway => ("gateway", secret.gateways_bearer()),
    };
    let address = url.strip_prefix("http://")?.trim_end_matches('/');
    let url = format!("http://{address}{}/auth/{role}", wire::BASE);
    let status = supervision::blocking(move || {
        // Proxies and redirects are disabled, so that the secret goes only to the named gateway.
        let agent = Agent::config_builder()
            .http_status_as_error(false)
            .proxy(None)
            .max_redirects(0)
            .timeout_global(Some(TIMEOUT))
            .build()
            .new_agent();
        let response = agent.get(url).header("authorization", bearer).call();
        response.ok().map(|it| it.status().as_u16())
    });
    match status.await.ok()?? {
        // A gateway older than 0.3.0 lacks the route, but checks the secret first.
        204 | 404 => Some(true),
        401 => Some(false),
        _ => None,
    }
}
