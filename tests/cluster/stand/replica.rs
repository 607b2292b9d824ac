//! Reads a gateway's whole state, to compare it with that of other gateways.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use super::client;
use crate::common::feed::Feed;

/// Whether the gateways' sequence numbers must match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Numbers {
    /// The gateways applied the same stream.
    Same,
    /// The stream lost events that some gateways had applied, and they were republished in another
    /// order.
    Any,
}

/// A gateway's replica as clients see it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Replica {
    /// Every submission with its verdict and the evidence for it, by id.
    pub(crate) submissions: BTreeMap<String, Value>,
    /// The sequence numbers and types of the events of each submission, by id.
    pub(crate) events: BTreeMap<String, Vec<(u64, String)>>,
    /// The last sequence number.
    pub(crate) last_seq: u64,
    /// The digest of its records; the first release has none.
    pub(crate) records: Option<String>,
}

impl Replica {
    /// Reads the replica of the gateway at `base`.
    pub(crate) fn read(base: &str) -> Self {
        let get = |path: &str| {
            let reply = client::get(base, path).unwrap();
            assert_eq!(reply.status, 200, "{path}: {reply:?}");
            reply.json()
        };
        let mut submissions = BTreeMap::new();
        let mut before = String::new();
        loop {
            let page = get(&format!("/api/v1/submissions?limit=200{before}"));
            for line in page["submissions"].as_array().unwrap() {
                let id = line["id"].as_str().unwrap().to_owned();
                let whole = get(&format!("/api/v1/submissions/{id}"));
                submissions.insert(id, whole);
            }
            match page["next"].as_str() {
                Some(next) => before = format!("&before={next}"),
                None => break,
            }
        }
        let events = events(base, &submissions);
        let store = &get("/api/v1/system")["store"];
        Self {
            submissions,
            events,
            last_seq: store["lastSeq"].as_u64().unwrap(),
            records: store["records"].as_str().map(str::to_owned),
        }
    }

    /// The verdict of a submission; `None` while it has none, or when it is unknown.
    pub(crate) fn verdict(&self, id: &str) -> Option<&str> {
        self.submissions.get(id)?["verdict"].as_str()
    }

    /// Asserts that clients see one verdict per submission, even if it was published twice.
    pub(crate) fn has_one_verdict_each(&self) {
        for (id, events) in &self.events {
            let verdicts = events.iter().filter(|(_, kind)| kind == "verdict").count();
            assert_eq!(verdicts, 1, "{id}: {events:?}");
        }
    }

    /// Describes the differences from `other`, if any. `same` decides whether sequence numbers are
    /// compared.
    pub(crate) fn differences(&self, other: &Self, same: Numbers) -> Vec<String> {
        let mut found = Vec::new();
        let ids = self.submissions.keys().chain(other.submissions.keys());
        for id in ids {
            if self.submissions.get(id) != other.submissions.get(id) {
                let (one, two) = (self.verdict(id), other.verdict(id));
                found.push(format!("submission {id}: {one:?} and {two:?}"));
            }
            if same == Numbers::Same && self.events.get(id) != other.events.get(id) {
                let (one, two) = (self.events.get(id), other.events.get(id));
                found.push(format!("events of {id}: {one:?} and {two:?}"));
            }
        }
        if self.last_seq != other.last_seq {
            let (one, two) = (self.last_seq, other.last_seq);
            found.push(format!("last sequence numbers: {one} and {two}"));
        }
        if let (Some(one), Some(two)) = (&self.records, &other.records)
            && one != two
        {
            found.push(format!("records: {one} and {two}"));
        }
        found.sort();
        found.dedup();
        found
    }
}

/// Returns the events that a subscriber from the start would see, for each finished submission.
fn events(base: &str, all: &BTreeMap<String, Value>) -> BTreeMap<String, Vec<(u64, String)>> {
    let done = all.iter().filter(|(_, whole)| whole["status"] == "done");
    let mut found: BTreeMap<String, Vec<(u64, String)>> = BTreeMap::new();
    // A session's subscriptions are limited, so each batch uses a new session.
    let ids: Vec<&String> = done.map(|(id, _)| id).collect();
    for batch in ids.chunks(20) {
        let mut feed = Feed::connect(base);
        for id in batch {
            feed.send(&json!({"type": "subscribe", "payload": {"submissionId": id, "since": 0}}));
        }
        let mut left = batch.len();
        loop {
            // No message may follow the last verdict, especially not a second verdict.
            let message = if left > 0 {
                feed.next()
            } else {
                match feed.next_within(Duration::from_millis(30)) {
                    Some(more) => more,
                    None => break,
                }
            };
            let message = message.expect("the gateway keeps the session");
            let kind = message["type"].as_str().unwrap_or_default().to_owned();
            let id = message["payload"]["submissionId"].as_str();
            let (Some(id), Some(seq)) = (id, message["seq"].as_u64()) else {
                continue;
            };
            left = left.saturating_sub(usize::from(kind == "verdict"));
            found.entry(id.to_owned()).or_default().push((seq, kind));
        }
    }
    found
}
