//! sled's page table, rebuilt from the log alone: a page is its newest node and the links after it.

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::Arc;

use super::log::{Contents, Kind, Log, Message, SEGMENT_BYTES, Segment, State};

/// Where the body of a message is.
#[derive(Clone, Copy, Debug)]
pub(super) struct Part {
    /// Its offset in the file.
    offset: u64,
    length: u32,
    is_blob: bool,
}

/// The messages that make up a page.
#[derive(Debug)]
pub(super) struct Page {
    /// The log position of the node.
    pub(super) written_at: u64,
    pub(super) node: Part,
    pub(super) links: Vec<Part>,
}

/// All pages of a database.
pub(crate) struct Pages {
    log: Arc<Log>,
    pub(super) by_id: HashMap<u64, Page>,
    /// Bodies in which a bit was corrected, by their offsets in the file.
    corrected: HashMap<u64, Vec<u8>>,
    /// Pages with an unreadable message that no later node replaces, and that message's offset.
    incomplete: HashMap<u64, u64>,
    /// The offset of the first flaw of each segment that has one, and whether messages are lost.
    flaws: Vec<(u64, bool)>,
}

impl Pages {
    /// Reads the log up to the position `end`.
    pub(crate) fn read(
        log: &Arc<Log>,
        end: u64,
        mut progress: impl FnMut(u64, u64),
    ) -> io::Result<Self> {
        let mut pages = Self {
            log: Arc::clone(log),
            by_id: HashMap::new(),
            corrected: HashMap::new(),
            incomplete: HashMap::new(),
            flaws: Vec::new(),
        };
        for (done, (&number, &segment)) in (0..).zip(&log.segments) {
            progress(done * SEGMENT_BYTES, log.bytes);
            let contents = log.contents(number, segment)?;
            let position = |offset: usize| number * SEGMENT_BYTES + offset as u64;
            // The newest segment is usually not full.
            let is_newest = log.segments.range(number + 1..).next().is_none();
            let flaw = contents.first_flaw.filter(|at| position(*at) < end);
            let flaw = flaw.filter(|at| !is_newest || contents.has_message_from(*at));
            let lacks_messages = contents.has_gap || (contents.is_cut_short && !is_newest);
            pages
                .flaws
                .extend(flaw.map(|at| (segment.offset + at as u64, lacks_messages)));
            for message in &contents.messages {
                if position(message.start) < end {
                    pages.apply(message, position(message.start), segment, &contents);
                }
            }
        }
        Ok(pages)
    }

    fn apply(&mut self, message: &Message, position: u64, segment: Segment, contents: &Contents) {
        let is_blob = match message.kind {
            Kind::Node { is_blob } | Kind::Link { is_blob } => is_blob,
            Kind::Free => false,
            Kind::Meta { .. } | Kind::Padding | Kind::Other => return,
        };
        let body = &contents.bytes[message.body.clone()];
        let part = Part {
            offset: segment.offset + message.body.start as u64,
            length: u32::try_from(body.len()).unwrap_or(u32::MAX),
            is_blob,
        };
        if message.state == State::Unreadable || (is_blob && self.log.blob(body).is_err()) {
            // The previous node, if it is still in the file, has most of the rows.
            self.incomplete.insert(message.page, part.offset);
            return;
        }
        if message.state == State::Corrected {
            self.corrected.insert(part.offset, body.to_vec());
        }
        if let Kind::Link { .. } = message.kind {
            if let Some(page) = self.by_id.get_mut(&message.page) {
                page.links.push(part);
            }
            return;
        }
        self.incomplete.remove(&message.page);
        if message.kind == Kind::Free {
            self.by_id.remove(&message.page);
            return;
        }
        let page = Page {
            written_at: position,
            node: part,
            links: Vec::new(),
        };
        self.by_id.insert(message.page, page);
    }

    /// The flaws of segments that are in use. A free segment does not count: a power cut leaves
    /// flaws in one that was being overwritten.
    fn flaws_in_use(&self) -> impl Iterator<Item = (u64, bool)> {
        let parts = self.by_id.values();
        let parts = parts.flat_map(|page| page.links.iter().chain([&page.node]));
        let in_use: HashSet<u64> = parts.map(|part| part.offset / SEGMENT_BYTES).collect();
        let flaws = self.flaws.iter().copied();
        flaws.filter(move |(offset, _)| in_use.contains(&(offset / SEGMENT_BYTES)))
    }

    /// Whether there is damage that could not be corrected.
    pub(crate) fn lacks_messages(&self) -> bool {
        !self.incomplete.is_empty() || self.flaws_in_use().any(|(_, is_lost)| is_lost)
    }

    /// The file offset of the first damage in each damaged segment.
    pub(crate) fn damaged_offsets(&self) -> Vec<u64> {
        let flaws = self.flaws_in_use().map(|(offset, _)| offset);
        let mut offsets = Vec::from_iter(flaws.chain(self.incomplete.values().copied()));
        offsets.sort_unstable();
        offsets.dedup_by_key(|offset| *offset / SEGMENT_BYTES);
        offsets
    }

    /// The body of a message.
    pub(super) fn body(&self, part: Part) -> io::Result<Vec<u8>> {
        let body = match self.corrected.get(&part.offset) {
            Some(body) => body.clone(),
            None => self.log.read(part.offset, part.length as usize)?,
        };
        if part.is_blob {
            return self.log.blob(&body);
        }
        Ok(body)
    }
}

/// The log positions of all messages that replace or free a page.
#[cfg(test)]
pub(crate) fn page_changes(log: &Log) -> Vec<u64> {
    let of_segment = |(&number, &segment): (&u64, &Segment)| {
        let messages = log.contents(number, segment).unwrap().messages.into_iter();
        let changes =
            messages.filter(|message| matches!(message.kind, Kind::Node { .. } | Kind::Free));
        changes.map(move |message| number * SEGMENT_BYTES + message.start as u64)
    };
    log.segments.iter().flat_map(of_segment).collect()
}

/// The log position after the last message that changes a page.
#[cfg(test)]
pub(crate) fn end_of_last_change(log: &Log) -> u64 {
    let (&number, &segment) = log.segments.last_key_value().unwrap();
    let messages = log.contents(number, segment).unwrap().messages;
    number * SEGMENT_BYTES + messages.last().unwrap().body.end as u64
}

/// Follows the blobs that a segment names, and returns the offset of the first message whose blob
/// fails its checksum. `missing` holds the pages whose blob does not exist and that no later node
/// has replaced.
pub(crate) fn first_bad_blob(
    log: &Log,
    contents: &Contents,
    missing: &mut HashSet<u64>,
) -> io::Result<Option<usize>> {
    for message in &contents.messages {
        if message.state != State::Intact {
            break;
        }
        if let Kind::Node { .. } | Kind::Free = message.kind {
            missing.remove(&message.page);
        }
        if let Kind::Node { is_blob: true } | Kind::Link { is_blob: true } = message.kind {
            match log.blob(&contents.bytes[message.body.clone()]) {
                Ok(_) => {}
                Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                    return Ok(Some(message.start));
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    missing.insert(message.page);
                }
                Err(error) => return Err(error),
            }
        }
    }
    Ok(None)
}
