//! The markers of the read barrier. When a gateway reads its own marker, it has applied everything
//! that was in the stream when it sent the marker.
//!
//! A marker is an empty list of released submissions.

use std::pin::pin;
use std::time::Duration;

use lapin::BasicProperties;
use lapin::types::AMQPValue;
use store::ApplyResult;

use super::reader::Received;
use super::{ECHO, Shared};
use crate::messages::{SUBMISSIONS_RELEASED_TYPE, StreamMessage, TIMESTAMP_HEADER, with_header};
use crate::publisher::Message;

/// A marker is first sent without a confirm. It is sent again, with one, after this time.
const RESEND_AFTER: Duration = Duration::from_millis(250);
/// One of this many markers is stored as the replica's position, so that the stream's retention
/// does not overtake that position.
pub(super) const STORED_EVERY: u64 = 64;

impl Shared {
    /// Returns a new id, and a marker with that id.
    pub(super) fn new_marker(&self) -> (String, Message) {
        let id = uuid::Uuid::new_v4().simple().to_string();
        let properties = BasicProperties::default()
            .with_type(SUBMISSIONS_RELEASED_TYPE.into())
            .with_message_id(id.as_str().into());
        let marker = Message {
            exchange: self.topology.stream_repair_exchange(),
            key: String::new(),
            body: b"[]".to_vec(),
            properties: with_header(
                self.name_history(properties),
                TIMESTAMP_HEADER,
                AMQPValue::LongLongInt(self.clock.now().0),
            ),
        };
        (id, marker)
    }

    /// Sends a marker, and returns whether it was read back in time.
    pub(crate) async fn pass_marker(&self) -> bool {
        let (id, marker) = self.new_marker();
        let echo = pin!(self.echoes.expect(id).came());
        let sent_at = self.now();
        metrics::counter!("gavel_read_barriers_total").increment(1);
        self.publisher.publish_transient(marker.clone());
        let resend = async {
            tokio::time::sleep(RESEND_AFTER).await;
            if self.publisher.publish(marker, ECHO).await.is_ok() {
                tokio::time::sleep(ECHO).await;
                self.mark_message_missed();
            }
        };
        tokio::select! {
            _ = echo => {
                self.mark_caught_up_at(sent_at);
                true
            }
            () = resend => false,
        }
    }

    /// Reports the markers at the start of a group, which need not wait for the disk. Returns
    /// whether the group has nothing to store.
    pub(super) fn skip_markers(&self, group: &[Received]) -> bool {
        let mut skipped = 0;
        for marker in group.iter().take_while(|received| is_marker(received)) {
            let id = marker.id.as_deref().unwrap_or_default();
            self.echoes.arrived(id, ApplyResult::default());
            skipped += usize::from(marker.position.offset % STORED_EVERY != 0);
        }
        skipped == group.len() && self.note_unchanged(group)
    }
}

fn is_marker(received: &Received) -> bool {
    matches!(&received.message, Some(StreamMessage::Released(it)) if it.is_empty())
}
