//! Asks a gateway's cluster listener whether it accepts the secret, and which problems it has.

use std::collections::BTreeMap;
use std::time::Duration;

use judging::ids::{ContentHash, ProblemId};
use serde::Deserialize;
use ureq::Body;
use ureq::http::Response;

use crate::transfer::{Secret, wire};

/// The timeout of a request. A gateway that does not answer is asked again later.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum size of a list of problems, enough for a hundred thousand.
const MAX_LIST_BYTES: u64 = 32 << 20;

/// Returns whether the gateway at `url` accepts the secret, or why the address leads nowhere or to
/// something else. `name` is the gateway that has announced the URL, if any.
pub(super) async fn accepts(
    url: &str,
    name: Option<&str>,
    secret: &Secret,
) -> Result<bool, String> {
    let response = get(url, "auth/member", secret).await?;
    let responder = response.headers().get(wire::GATEWAY_HEADER);
    let responder = responder.and_then(|value| value.to_str().ok());
    if let Some((responder, name)) = responder.zip(name)
        && responder != name
    {
        return Err(format!("gateway {responder:.128} answers at that address"));
    }
    match response.status().as_u16() {
        204 => Ok(true),
        401 => Ok(false),
        status => Err(format!("another service answers with status {status}")),
    }
}

/// Returns the versions that the gateway at `url` uses, or `None` if it does not send them.
pub(super) async fn problems(
    url: &str,
    secret: &Secret,
) -> Option<BTreeMap<ProblemId, ContentHash>> {
    #[derive(Deserialize)]
    struct Listed {
        id: ProblemId,
        hash: ContentHash,
    }
    let mut response = get(url, "problems", secret).await.ok()?;
    let read = supervision::blocking(move || {
        let body = response.body_mut().with_config().limit(MAX_LIST_BYTES);
        let list: Vec<Listed> = serde_json::from_slice(&body.read_to_vec().ok()?).ok()?;
        Some(list.into_iter().map(|one| (one.id, one.hash)).collect())
    });
    read.await.ok()?
}

async fn get(url: &str, path: &str, secret: &Secret) -> Result<Response<Body>, String> {
    let url = format!("{}{}/{path}", url.trim_end_matches('/'), wire::BASE_PATH);
    let agent = secret.client(|client| client.timeout_global(Some(TIMEOUT)));
    let bearer = secret.bearer();
    let sent = supervision::blocking(move || {
        let request = agent.get(url).header("authorization", bearer);
        request
            .call()
            .map_err(|error| format!("{:.300}", error.to_string()))
    });
    sent.await.map_err(|error| error.to_string())?
}
