//! Detects that this replica has stopped receiving the stream although its connection is open:
//! other gateways advance while this one does not. A RabbitMQ consumer can go silent when the
//! stream moves to another node.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::Members;
use crate::rules::presence::Role;
use crate::stream_log::Shared;

/// Interval at which members announce their position, and at which it is checked.
const EVERY: Duration = Duration::from_secs(2);
/// A message that others have read arrives here within this time or not at all.
const LATE: Duration = Duration::from_secs(4);

/// The progress of another gateway.
#[derive(Clone, Copy)]
struct Other {
    /// The sequence number that it has reached.
    seq: u64,
    /// How far it is ahead when both replicas are idle. This is non-zero if the stream was lost at
    /// some point and the replicas number events differently.
    lead: u64,
}

pub(super) async fn run(shared: &Arc<Shared>, members: &Members) {
    let grown = shared.store_grown();
    let mut own = *grown.borrow();
    let mut others: HashMap<String, Other> = HashMap::new();
    let mut behind: Option<Instant> = None;
    loop {
        tokio::time::sleep(EVERY).await;
        let newest = *grown.borrow();
        let is_idle = std::mem::replace(&mut own, newest) == newest;
        let mut is_behind = false;
        let mut now = HashMap::new();
        members.for_each_member(|member| {
            let (Role::Gateway, Some(seq)) = (member.role, member.state.seq) else {
                return;
            };
            let ahead = seq.saturating_sub(own);
            let before = others.get(member.name);
            let mut lead = before.map_or(0, |other| other.lead);
            if is_idle && before.is_some_and(|other| other.seq == seq) {
                lead = lead.min(ahead);
            }
            is_behind |= is_idle && ahead > lead;
            now.insert(member.name.to_owned(), Other { seq, lead });
        });
        others = now;
        if !is_behind {
            behind = None;
        } else if behind.get_or_insert_with(Instant::now).elapsed() >= LATE {
            shared.mark_message_missed();
            behind = None;
            // If a gateway is still ahead after this replica reattaches, it numbers events
            // differently.
            for other in others.values_mut() {
                other.lead = other.seq.saturating_sub(own);
            }
        }
    }
}
