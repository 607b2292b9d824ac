//! Tells the other gateways which rate limits were used here, over the live exchange.

use std::sync::Arc;
use std::time::Duration;

use actors::admission::UsageOutbox;
use lapin::BasicProperties;

use crate::publisher::{Message, Publisher};
use crate::topology::Topology;

/// The message type of a [`actors::admission::UsageReport`].
pub(super) const USED: &str = "limits.used.v1";
/// Its routing key, which judgehosts may neither read nor write.
pub(super) const USED_KEY: &str = "host.limits";
/// The minimum interval between two reports.
const REPORT_INTERVAL: Duration = Duration::from_millis(20);

/// Publishes the reports of an outbox. Runs forever.
pub async fn report_usage((outbox, publisher, topology): (Arc<UsageOutbox>, Publisher, Topology)) {
    loop {
        let report = outbox.next_report().await;
        publisher.publish_transient(Message {
            exchange: topology.live_progress_exchange(),
            key: USED_KEY.to_owned(),
            body: serde_json::to_vec(&report).unwrap_or_default(),
            properties: BasicProperties::default().with_type(USED.into()),
        });
        tokio::time::sleep(REPORT_INTERVAL).await;
    }
}
