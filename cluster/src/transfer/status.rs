//! Asks another gateway for the state of its replica.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::fetch::Fetch;
use super::{Secret, TransferConfig, wire};
use crate::stream_log::ReplicaStatus;

/// A gateway that takes longer counts as unreachable. Requests of clients wait for this.
const TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum size of a response.
const MAX_BYTES: u64 = 4096;

/// The client; cheap to clone.
#[derive(Clone)]
pub struct StatusClient(Arc<Fetch>);

impl StatusClient {
    /// Creates a client that presents this secret.
    #[must_use]
    pub fn new(secret: Secret) -> Self {
        let mut config = TransferConfig::new(watch::channel(Vec::new()).1, secret, PathBuf::new());
        config.whole = TIMEOUT;
        Self(Arc::new(Fetch::new(&config)))
    }

    /// Tells the gateway at `url` that this one has started, if it can be reached.
    pub(crate) async fn report_start(&self, url: String, name: &str, instance: uuid::Uuid) {
        let fetch = Arc::clone(&self.0);
        let path = format!("{}/started/{name}/{instance}", wire::BASE_PATH);
        let sent = supervision::blocking(move || fetch.post(&url, &path, "").map(drop));
        if let Ok(Err(error)) = sent.await {
            tracing::debug!(?error, "a gateway was not told of this one's start");
        }
    }

    /// Returns `None` if the gateway at `url` gives no valid response in time.
    pub(crate) async fn ask(&self, url: String) -> Option<ReplicaStatus> {
        let fetch = Arc::clone(&self.0);
        let asked = supervision::blocking(move || {
            let mut response = fetch
                .get(&url, &format!("{}/replica", wire::BASE_PATH))
                .ok()?;
            let body = response.body_mut().with_config().limit(MAX_BYTES);
            serde_json::from_slice(&body.read_to_vec().ok()?).ok()
        });
        asked.await.ok()?
    }
}
