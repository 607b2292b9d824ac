//! The modelled stream, which an operator or a power cut can shorten at both ends.

use judging::ids::Timestamp;
use parking_lot::Mutex;
use store::Position;
use uuid::Uuid;

use crate::messages::StreamMessage;
use crate::stream_log::reader::Received;

#[derive(Default)]
pub(super) struct Stream(Mutex<Vec<Entry>>);

struct Entry {
    position: Position,
    at: Timestamp,
    history: Option<Uuid>,
    message: StreamMessage,
}

impl Stream {
    pub(super) fn push(&self, message: StreamMessage, at: Timestamp, history: Option<Uuid>) {
        let position = Position {
            offset: self.end().map_or(0, |it| it + 1),
            anchor: Uuid::new_v4().to_string(),
        };
        self.0.lock().push(Entry {
            position,
            at,
            history,
            message,
        });
    }

    pub(super) fn len(&self) -> usize {
        self.0.lock().len()
    }

    pub(super) fn end(&self) -> Option<u64> {
        self.0.lock().last().map(|it| it.position.offset)
    }

    pub(super) fn truncate(&self, kept: usize) {
        self.0.lock().truncate(kept);
    }

    pub(super) fn trim(&self, first: u64) {
        self.0.lock().retain(|it| it.position.offset >= first);
    }

    pub(super) fn read(&self, from: u64, max: usize) -> Vec<Received> {
        let entries = self.0.lock();
        let next = entries
            .iter()
            .filter(|it| it.position.offset >= from)
            .take(max);
        Vec::from_iter(next.map(|entry| {
            let mut it = Received::at(0, entry.message.clone());
            (it.position, it.at, it.history) =
                (entry.position.clone(), Some(entry.at), entry.history);
            it
        }))
    }

    /// Returns the offset at which a replica resumes, if it can.
    pub(super) fn resume(&self, position: Option<&Position>) -> Option<u64> {
        let offset = position.map_or(0, |it| it.offset);
        let found = self.read(offset, 1).pop()?.position;
        position
            .map_or(found.offset == 0, |it| *it == found)
            .then_some(offset)
    }
}
