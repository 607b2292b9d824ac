//! Writes the lines that take a client from its position to the current content of a projection.
//!
//! The order is: the setup, the history, clarifications, awards, and the final state.

use std::ops::Range;
use std::sync::Arc;

use judging::ids::ContestId;

use super::removals;
use crate::access::random_bytes;
use crate::contests::contest_api::history::{FROZEN, HistoryView, OPEN, Step};
use crate::contests::contest_api::objects::{Kind, Object, Viewer, digest};
use crate::contests::contest_api::projection::Content;
use crate::contests::contest_api::sections;
use crate::contests::contest_api::sections::{Pieces, SECTIONS, SETUP_SECTIONS, Section};
use crate::contests::contest_api::token::{Position, Tokens};

/// A chunk ends after the object or the history entry with which it reaches this size.
const CHUNK_BYTES: usize = 128 << 10;

pub(super) struct Cursor {
    viewer: Arc<Viewer>,
    tokens: Tokens,
    position: Position,
    /// The sections that the client has once `pending` is sent.
    sent: [Option<Section>; SECTIONS],
    /// The index of a section, and the rest of its update.
    pending: Option<(usize, Pieces)>,
    /// The revision of the history to which the following indices refer.
    revision: Option<u64>,
    /// The next entry to look at in each partition.
    next: [usize; 2],
    /// The entries below this index existed before the client had any, so they delete nothing.
    deletes_from: usize,
    /// Whether the client may have objects from an earlier connection that no token describes.
    may_be_stale: bool,
}

impl Cursor {
    /// Returns `None` if the token is not of this contest and viewer.
    pub(super) fn new(contest: &ContestId, viewer: Viewer, token: Option<&str>) -> Option<Self> {
        // A random start needs no state that gateways share, and reveals no count of changes.
        let mut tokens = Tokens::new(contest, &viewer, u32::from_le_bytes(random_bytes()));
        Some(Self {
            position: token.map_or(Some(Position::default()), |it| tokens.resume(it))?,
            viewer: Arc::new(viewer),
            tokens,
            sent: Default::default(),
            pending: None,
            revision: None,
            next: [0; 2],
            deletes_from: 0,
            may_be_stale: token.is_none(),
        })
    }

    /// Makes a new cursor write only the current objects, with the same tokens each time.
    pub(super) fn use_for_export(&mut self, contest: &ContestId) {
        self.tokens = Tokens::new(contest, &self.viewer, 0);
        self.may_be_stale = false;
    }

    pub(super) fn viewer(&self) -> &Viewer {
        &self.viewer
    }

    /// Whether the client's entries are the beginning of the history, or are being deleted anyway.
    pub(super) fn fits_history(&self, content: &Content) -> bool {
        let history = content.history_for(&self.viewer);
        self.position.is_clearing || history.locate(&self.position).is_some()
    }

    /// Whether the client has another setup, which explains why its history differs.
    pub(super) fn predates_edit(&self, content: &Content) -> bool {
        let mut setup = content
            .sections
            .iter()
            .zip(self.position.sections)
            .take(SETUP_SECTIONS);
        setup
            .any(|(section, held)| digest(section.iter().filter(|it| self.viewer.sees(it))) != held)
    }

    /// Returns the next chunk. It is empty if the client is up to date.
    pub(super) fn read(&mut self, content: &Content) -> String {
        let viewer = Arc::clone(&self.viewer);
        let mut out = String::new();
        let history = content.history_for(&viewer);
        while out.len() < CHUNK_BYTES {
            let has_advanced = self.write_pending(&mut out)
                || self.relocate(content.revision, &history, &mut out)
                || self.begin_section(content, 0..1)
                || self.remove_stale(content, &mut out)
                || self.begin_section(content, 1..SETUP_SECTIONS)
                || self.advance(&history, &mut out)
                || self.begin_section(content, SETUP_SECTIONS..SECTIONS)
                || self.close(content, &mut out);
            if !has_advanced {
                break;
            }
            // A long chunk grows in one step, with room for its last entry.
            if (CHUNK_BYTES / 32..CHUNK_BYTES).contains(&out.len()) {
                out.reserve_exact(CHUNK_BYTES + CHUNK_BYTES / 4 - out.len());
            }
        }
        out
    }

    fn write_pending(&mut self, out: &mut String) -> bool {
        let next = self
            .pending
            .as_mut()
            .and_then(|(index, it)| Some((*index, it.next()?)));
        let Some((index, piece)) = next else {
            self.pending = None;
            return false;
        };
        match piece.digest {
            Some(digest) => {
                self.position.sections[index] = digest;
                self.write_line(&piece.text, out);
            }
            None => out.push_str(&piece.text),
        }
        true
    }

    /// Begins the update of the first of these sections that has changed.
    fn begin_section(&mut self, content: &Content, mut indices: Range<usize>) -> bool {
        let is_outdated = |index: &usize| {
            let sent = self.sent[*index].as_ref();
            sent.is_none_or(|it| !Arc::ptr_eq(it, &content.sections[*index]))
        };
        let Some(index) = indices.find(is_outdated) else {
            return false;
        };
        let new = &content.sections[index];
        let held = self.position.sections[index];
        let sent = self.sent[index].replace(Arc::clone(new));
        self.pending = Some((
            index,
            sections::update(&self.viewer, (index, new), held, sent),
        ));
        true
    }

    /// Finds the position in a new revision of the history.
    fn relocate(&mut self, revision: u64, history: &HistoryView<'_>, out: &mut String) -> bool {
        if self.revision.replace(revision) == Some(revision) {
            return false;
        }
        self.next = history.locate(&self.position).unwrap_or_else(|| {
            self.clear(out);
            [0; 2]
        });
        self.deletes_from = if self.next == [0; 2] {
            history.entries.len()
        } else {
            0
        };
        let missing = std::mem::take(&mut self.position.missing_lines);
        if let Some(index) = self.next[self.position.partition].checked_sub(1) {
            self.write_entry(history, index, missing, out);
        }
        true
    }

    /// Empties, once, the collections in which the client may have objects that no longer exist.
    fn remove_stale(&mut self, content: &Content, out: &mut String) -> bool {
        if !std::mem::take(&mut self.may_be_stale) {
            return false;
        }
        for line in removals::lines(content, &self.viewer) {
            self.write_line(&line, out);
        }
        true
    }

    /// Tells the client to delete its history.
    fn clear(&mut self, out: &mut String) {
        for (kind, missing_lines) in [
            (Kind::Runs, 2),
            (Kind::Judgements, 1),
            (Kind::Submissions, 0),
        ] {
            self.position = Position {
                sections: self.position.sections,
                is_clearing: missing_lines > 0,
                missing_lines,
                ..Position::default()
            };
            self.write_line(&(kind.line_start() + "[]"), out);
        }
    }

    /// Moves past one entry. The frozen partition stays behind the open one, which has its
    /// submissions.
    fn advance(&mut self, history: &HistoryView<'_>, out: &mut String) -> bool {
        let is_behind = history.is_thawed && self.next[FROZEN] < self.next[OPEN];
        let partition = if is_behind { FROZEN } else { OPEN };
        let index = self.next[partition];
        let Some(entry) = history.entries.get(index) else {
            return false;
        };
        self.next[partition] += 1;
        if history.partition(entry) == Some(partition) {
            let position = &mut self.position;
            position.partition = partition;
            position.counts[partition] += 1;
            position.history = position
                .history
                .wrapping_add(digest(history.objects(entry)));
            self.write_entry(history, index, u32::MAX, out);
        }
        true
    }

    /// Writes the last `wanted` lines of an entry.
    fn write_entry(
        &mut self,
        history: &HistoryView<'_>,
        index: usize,
        wanted: u32,
        out: &mut String,
    ) {
        let entry = &history.entries[index];
        let deletes = index >= self.deletes_from;
        if entry.is_superseded || entry.step == Step::Withdrawn && !deletes {
            return;
        }
        let deletions = match deletes {
            true => history.replaced_by(entry).map(Object::deletion).collect(),
            false => Vec::new(),
        };
        let count = deletions.len() + history.objects(entry).count();
        let objects = history.objects(entry).map(|it| &*it.line);
        let lines = deletions.iter().map(String::as_str).chain(objects);
        for (line, left) in lines.zip((0..count as u32).rev()) {
            if left < wanted {
                self.position.missing_lines = left;
                self.write_line(line, out);
            }
        }
    }

    /// Writes the final state unless it was the last line.
    fn close(&mut self, content: &Content, out: &mut String) -> bool {
        let Some(state) = content
            .final_state
            .as_ref()
            .filter(|_| !self.position.is_closed)
        else {
            return false;
        };
        self.position.is_closed = true;
        self.write_with_token(&state.line, out);
        true
    }

    fn write_line(&mut self, line: &str, out: &mut String) {
        self.position.is_closed = false;
        self.write_with_token(line, out);
    }

    fn write_with_token(&mut self, line: &str, out: &mut String) {
        out.push_str(line);
        out.push_str(r#","token":""#);
        self.tokens.write(&self.position, out);
        out.push_str("\"}\n");
    }
}
