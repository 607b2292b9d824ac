//! Asks a gateway's cluster listener whether it accepts a secret.

use std::time::Duration;

use super::secrets::SecretKind;
use crate::transfer::{Secret, wire};

/// The timeout of a request. A gateway that does not answer is asked again later.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Returns whether the gateway at `url` accepts the secret, or `None` if it gave no clear answer.
/// Fails with the reason if its certificate is not trusted.
pub(super) async fn accepts(
    url: &str,
    secret: &Secret,
    kind: SecretKind,
) -> Result<Option<bool>, String> {
    let (role, bearer) = match kind {
        SecretKind::Cluster => ("member", secret.bearer()),
        SecretKind::Gateway => ("gateway", secret.gateways_bearer()),
    };
    let url = format!("{}{}/auth/{role}", url.trim_end_matches('/'), wire::BASE);
    let config = secret.client().timeout_global(Some(TIMEOUT)).build();
    let status = supervision::blocking(move || {
        let request = config.new_agent().get(url).header("authorization", bearer);
        let response = request
            .call()
            .map_err(|it| format!("{:.300}", it.to_string()));
        response.map(|it| it.status().as_u16())
    });
    match status.await {
        Ok(Ok(204)) => Ok(Some(true)),
        Ok(Ok(401)) => Ok(Some(false)),
        Ok(Err(error)) if error.contains("invalid peer certificate") => Err(error),
        _ => Ok(None),
    }
}
