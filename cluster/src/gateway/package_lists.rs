//! Exchanges lists of uploaded packages while a gateway that predates records is in the cluster.
//! The library adopts what they name, and the service writes the records.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

use super::members::Peer;
use super::sharing::Sharing;

/// The delay after a failed request.
const RETRY_DELAY: Duration = Duration::from_secs(5);

impl Sharing {
    /// Requests the list of each gateway whenever its digest changes. Runs forever.
    pub(super) async fn exchange_lists(&self) {
        let (mut peers, mut requests) = (self.peers.clone(), FuturesUnordered::new());
        // By URL: the requests in progress, and the digest of the last list that was received.
        let (mut asked, mut received) = (HashSet::new(), HashMap::<String, String>::new());
        loop {
            let all = peers.borrow_and_update().clone();
            received.retain(|url, _| all.iter().any(|it| it.url == *url));
            for peer in all.into_iter().filter(|it| it.name != self.name) {
                if received.get(&peer.url) != Some(&peer.inventory)
                    && asked.insert(peer.url.clone())
                {
                    requests.push(async move { (self.adopt_list(&peer).await, peer) });
                }
            }
            tokio::select! {
                Ok(()) = peers.changed() => {}
                Some((succeeded, peer)) = requests.next() => {
                    asked.remove(&peer.url);
                    received.extend(succeeded.then_some((peer.url, peer.inventory)));
                }
                else => return,
            }
        }
    }

    async fn adopt_list(&self, peer: &Peer) -> bool {
        let theirs = self.transfer.inventory(&peer.url).await;
        match &theirs {
            Ok(theirs) => self.library.adopt(theirs),
            Err(error) => {
                tracing::warn!(gateway = peer.name, %error, "failed to fetch the package list of another gateway");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
        theirs.is_ok()
    }
}
