//! Compares the journal with the events that the replica has folded from the stream. The journal is
//! a quorum queue and survives a power cut, whereas the stream may lose events.
//!
//! **Invariants**: an entry is acknowledged only when its event is folded and durable here. An
//! event that has not appeared in the stream after five seconds is published to the repair
//! exchange, and again every five seconds until it appears.

use std::collections::{BTreeMap, HashMap};

use super::Millis;

/// How long an event from the journal may take to appear in the stream.
pub const REPUBLISH_AFTER: Millis = 5000;

/// The entries that were delivered and are not acknowledged. Delivery tags are valid on one channel
/// only, so each channel needs a new `Journal`.
#[derive(Clone, Debug, Default)]
pub struct UnackedJournalEntries {
    /// The time of delivery or of the last republish, by delivery tag.
    entries: BTreeMap<u64, Millis>,
    by_event: HashMap<String, Vec<u64>>,
}

impl UnackedJournalEntries {
    /// Records a delivery, and returns whether to acknowledge it immediately. `event` is the
    /// event's id, which is the same for every publish. `folded` is whether the replica has stored
    /// it durably.
    #[must_use]
    pub fn record_delivery(&mut self, tag: u64, event: &str, folded: bool, now: Millis) -> bool {
        if folded {
            return true;
        }
        self.entries.insert(tag, now);
        self.by_event.entry(event.to_owned()).or_default().push(tag);
        false
    }

    /// Records that an event is folded and durable, even if it was a duplicate. Returns the tags to
    /// acknowledge.
    #[must_use]
    pub fn record_applied(&mut self, event: &str) -> Vec<u64> {
        let tags = self.by_event.remove(event).unwrap_or_default();
        for tag in &tags {
            self.entries.remove(tag);
        }
        tags
    }

    /// Returns the deliveries to publish to the repair exchange now, one per event.
    #[must_use]
    pub fn due_for_republish(&mut self, now: Millis) -> Vec<u64> {
        let mut due: Vec<u64> = Vec::new();
        for tags in self.by_event.values() {
            let late = tags.iter().all(|tag| {
                let since = self.entries.get(tag);
                since.is_some_and(|since| now.saturating_sub(*since) >= REPUBLISH_AFTER)
            });
            due.extend(tags.first().filter(|_| late));
        }
        due.sort_unstable();
        for tag in &due {
            self.entries.insert(*tag, now);
        }
        due
    }

    /// Returns the number of entries that wait for their event.
    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether no entry is waiting.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn journal_entry_is_acknowledged_once_its_event_is_applied() {
        let mut journal = UnackedJournalEntries::default();
        assert!(journal.record_delivery(1, "a", true, 0));
        assert!(!journal.record_delivery(2, "b", false, 0));
        assert!(
            !journal.record_delivery(3, "b", false, 0),
            "published twice"
        );
        assert_eq!(journal.record_applied("a"), [0u64; 0]);
        assert_eq!(journal.record_applied("b"), [2, 3]);
        assert!(journal.is_empty());
    }

    #[test]
    fn unapplied_event_is_republished_every_five_seconds() {
        let mut journal = UnackedJournalEntries::default();
        assert!(!journal.record_delivery(2, "b", false, 1000));
        assert!(!journal.record_delivery(3, "c", false, 2000));
        assert_eq!(journal.due_for_republish(5_999), [0u64; 0]);
        assert_eq!(journal.due_for_republish(6_000), [2]);
        assert_eq!(journal.due_for_republish(6_001), [0u64; 0]);
        assert_eq!(journal.due_for_republish(11_000), [2, 3]);
        assert_eq!(journal.len(), 2);
    }

    #[test]
    fn copies_of_one_event_are_published_again_once() {
        let mut journal = UnackedJournalEntries::default();
        assert!(!journal.record_delivery(2, "b", false, 0));
        assert!(!journal.record_delivery(3, "b", false, 0));
        assert_eq!(journal.due_for_republish(5_000), [2]);
        assert_eq!(journal.due_for_republish(5_001), [0u64; 0]);
    }
}
