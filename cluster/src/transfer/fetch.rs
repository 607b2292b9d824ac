//! Sends one HTTP request to one gateway. It blocks, so it must run on a blocking thread.

use std::io::Read;
use std::time::Duration;

use judging::ids::ContentHash;
use serde::Deserialize;
use ureq::http::Response;
use ureq::{Agent, AsSendBody, Body};

use super::config::TransferConfig;
use super::error::TransferError;
use super::secret::Secret;
use super::unpack::UnpackError;
use super::wire;

/// Maximum bytes read from an error response.
const REFUSAL: u64 = 4096;
/// Describes a response in a format that is no longer read.
pub(super) const UNKNOWN_FORMAT: &str = "sent an unknown format";
/// How long a gateway may take to export the next piece of its snapshot.
const EXPORTING: Duration = Duration::from_mins(5);
/// How long a gateway may take to respond to an upload.
const UNPACKING: Duration = Duration::from_mins(2);

/// Why a request to one gateway failed.
#[derive(Debug)]
pub(super) enum Failure {
    /// The gateway does not have the object.
    NotThere,
    /// The request failed or returned the wrong content. Another gateway may succeed.
    Gateway(String),
    /// A local error, which another gateway would not fix.
    Own(TransferError),
}

impl From<TransferError> for Failure {
    fn from(error: TransferError) -> Self {
        Self::Own(error)
    }
}

impl From<UnpackError> for Failure {
    fn from(error: UnpackError) -> Self {
        match error {
            UnpackError::NoSpace(error) => Self::Own(error),
            UnpackError::Disk { path, source } => {
                Self::Own(TransferError::disk("write", &path)(source))
            }
            error => Self::Gateway(error.to_string()),
        }
    }
}

/// The HTTP client.
#[derive(Clone, Debug)]
pub(super) struct Fetch {
    agent: Agent,
    secret: Secret,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ErrorBody {
    code: String,
    message: String,
}

impl Fetch {
    pub(super) fn new(config: &TransferConfig) -> Self {
        let agent = config.secret.client(|client| {
            client
                .timeout_resolve(Some(config.connect))
                .timeout_connect(Some(config.connect))
                .timeout_per_read(Some(config.stalled))
                .timeout_per_write(Some(config.stalled))
                .timeout_global(Some(config.whole))
        });
        Self {
            agent,
            secret: config.secret.clone(),
        }
    }

    /// Requests `path` from `gateway`.
    pub(super) fn get(&self, gateway: &str, path: &str) -> Result<Response<Body>, Failure> {
        let request = self.agent.get(url(gateway, path)?);
        checked(request.header("authorization", self.secret.bearer()).call())
    }

    /// Requests a snapshot, with the token of this gateway.
    pub(super) fn snapshot(&self, gateway: &str, token: &str) -> Result<Response<Body>, Failure> {
        let request = self.agent.get(url(gateway, &wire::snapshot_path())?);
        // A large store takes hours, so only a transfer that stalls is given up.
        let request = request
            .config()
            .timeout_per_read(Some(EXPORTING))
            .timeout_global(None)
            .build();
        let response = request
            .header("authorization", self.secret.bearer())
            .header(wire::GATEWAY_TOKEN_HEADER, token)
            .header(wire::SNAPSHOT_VERSION_HEADER, "2")
            .call();
        checked(response)
    }

    /// Requests the manifest of a package.
    pub(super) fn manifest(
        &self,
        gateway: &str,
        hash: ContentHash,
    ) -> Result<Response<Body>, Failure> {
        let request = self.agent.get(url(gateway, &wire::package_path(hash))?);
        let request = request.header("authorization", self.secret.bearer());
        checked(request.header("accept", wire::MANIFEST_MEDIA_TYPE).call())
    }

    /// Requests the selected files of a package whose manifest the gateway has sent.
    pub(super) fn files(
        &self,
        gateway: &str,
        hash: ContentHash,
        selection: &[u8],
    ) -> Result<Response<Body>, Failure> {
        let request = self
            .agent
            .post(url(gateway, &wire::package_files_path(hash))?);
        let request = request.header("authorization", self.secret.bearer());
        checked(request.send(selection)).map_err(|failure| match failure {
            // The address may lead to several gateways, so the package may still exist.
            Failure::NotThere => Failure::Gateway("sent a manifest but no files".to_owned()),
            failure => failure,
        })
    }

    /// Sends `body` to `path` at `gateway`.
    pub(super) fn post(
        &self,
        gateway: &str,
        path: &str,
        body: impl AsSendBody,
    ) -> Result<Response<Body>, Failure> {
        let request = self.agent.post(url(gateway, path)?);
        // The gateway unpacks a large upload before it responds.
        let request = request.config().timeout_per_read(Some(UNPACKING)).build();
        checked(
            request
                .header("authorization", self.secret.bearer())
                .send(body),
        )
    }
}

fn url(gateway: &str, path: &str) -> Result<String, Failure> {
    if !wire::is_url(gateway) {
        let message = "is not an address of a gateway: expected http[s]://HOST:PORT";
        return Err(Failure::Gateway(message.to_owned()));
    }
    Ok(format!("{}{path}", gateway.trim_end_matches('/')))
}

fn checked(response: Result<Response<Body>, ureq::Error>) -> Result<Response<Body>, Failure> {
    let response =
        response.map_err(|error| Failure::Gateway(format!("could not be reached: {error}")))?;
    match response.status().as_u16() {
        200 => Ok(response),
        status => Err(refused(status, response)),
    }
}

/// Classifies an error response. A 404 counts as "not found" only if it has a gateway's error code.
fn refused(status: u16, mut response: Response<Body>) -> Failure {
    let mut text = Vec::new();
    let reader = response.body_mut().as_reader();
    let read = reader.take(REFUSAL).read_to_end(&mut text);
    let refusal = read.map(|_| serde_json::from_slice(&text).unwrap_or_default());
    let ErrorBody { code, message } = refusal.unwrap_or_default();
    match status {
        404 if code == "not_found" => Failure::NotThere,
        401 => Failure::Gateway("refused the secret of the cluster".to_owned()),
        _ => Failure::Gateway(format!("returned {status} {code} {message:?}")),
    }
}
