//! Tells retention which verdicts a reply queue or a feed has yet to get.
//!
//! It reads the stored cursors, so a new leader knows that at once. They lag by about a second,
//! which only delays a deletion.

use std::collections::HashMap;

use actors::janitor::UnsentVerdicts;
use judging::ids::SubmissionId;
use store::SubmissionHead;
use store::records::{RecordError, Records};

use super::addresses::reply_addresses;
use super::{FEED_RECORDS, REPLY_CURSOR};
use crate::cursor::{Cursor, hashed_receiver_name};
use crate::topology::Topology;

/// How far a feed has come.
struct FeedPosition {
    queue: String,
    seq: u64,
}

/// Returns the queues that lack the verdicts of these submissions. Blocks.
pub(crate) fn unsent_verdicts(
    records: &Records,
    topology: &Topology,
    heads: &[SubmissionHead],
) -> Result<UnsentVerdicts, RecordError> {
    let replies = records.get(&REPLY_CURSOR.key([]))?.unwrap_or_default();
    let feeds = feeds_by_tenant(records, topology)?;
    let mut unsent = UnsentVerdicts::new();
    for head in heads {
        let Some(result) = head.result else {
            continue;
        };
        let id = head.submission.id;
        let mut queues = reply_queues_behind(records, &replies, id, result.seq)?;
        let own_feeds = feeds.get(head.submission.tenant.name_or_operator());
        for feed in own_feeds.into_iter().flatten() {
            if feed.seq < result.seq {
                queues.push(feed.queue.clone());
            }
        }
        if !queues.is_empty() {
            unsent.insert(id, queues);
        }
    }
    Ok(unsent)
}

fn feeds_by_tenant(
    records: &Records,
    topology: &Topology,
) -> Result<HashMap<String, Vec<FeedPosition>>, RecordError> {
    let mut by_tenant = HashMap::<_, Vec<_>>::new();
    for (user, feed) in records.all_with_prefix(&FEED_RECORDS.all())? {
        if feed.is_removed {
            continue;
        }
        let position = FeedPosition {
            queue: topology.verdict_feed_queue(&user),
            seq: feed.stored_position(records)?,
        };
        by_tenant.entry(feed.tenant).or_default().push(position);
    }
    Ok(by_tenant)
}

/// Returns a submission's reply queues whose replies are not settled up to the event `seq`.
fn reply_queues_behind(
    records: &Records,
    cursor: &Cursor,
    submission: SubmissionId,
    seq: u64,
) -> Result<Vec<String>, RecordError> {
    if cursor.lowest_position() >= seq {
        return Ok(Vec::new());
    }
    let addresses = reply_addresses(records, submission)?.into_iter();
    let queues = addresses.map(|(_, address)| address.to.queue);
    let is_behind = |queue: &String| cursor.position_of(&hashed_receiver_name(queue)) < seq;
    Ok(queues.filter(is_behind).collect())
}
