//! Turns the tables that one subscription receives into `scoreboard` messages.
//!
//! **Invariant**: after the last message of an update, the client has exactly the selected rows of
//! that table, whichever tables it skipped.

use std::collections::HashSet;

use actors::scoreboard::{Table, View};
use actors::sessions::Frame;
use bytestring::ByteString;
use contests::Contest;
use judging::audiences::Audience;

use super::cursor::Cursor;
use super::document::{head, json, row, with_rows};
use super::selection::{Range, Selection};
use crate::contests::standings::{ScoreboardMessage, StandingsView};
use crate::submissions::views::feed;
use crate::views::times;
use crate::{Caller, Refusal};

/// The allowed piece sizes. The smallest holds a row of about 100 problems.
const PIECE_BYTES: std::ops::RangeInclusive<u64> = 16 << 10..=16 << 20;
/// The room that a piece leaves for its fields `removed` and `cursor` or `more`, without the ids.
const TRAILER_BYTES: usize = 80;

/// The options of a subscription to a scoreboard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BoardOptions {
    pub range: Range,
    /// The cursor of the rows that the client already has.
    pub cursor: Option<String>,
    /// Splits each update into messages of at most this size.
    pub piece_bytes: Option<u64>,
}

/// One subscription to a scoreboard.
pub(crate) struct BoardFeed {
    selection: Selection,
    piece_bytes: usize,
    /// What the client has.
    cursor: Option<Cursor>,
    /// The teams of a range that the client has. It is `None` until the first update.
    teams: Option<Vec<usize>>,
}

/// The content of one update, before it is split into pieces.
#[derive(Default)]
struct Update {
    /// Set if the update is a snapshot.
    head: Option<StandingsView>,
    changed: Vec<usize>,
    removed: Vec<usize>,
}

impl BoardFeed {
    pub(crate) fn new(
        options: &BoardOptions,
        caller: &Caller,
        contest: &Contest,
        view: View,
    ) -> Result<Self, Refusal> {
        if options
            .piece_bytes
            .is_some_and(|it| !PIECE_BYTES.contains(&it))
        {
            let (least, most) = PIECE_BYTES.into_inner();
            return Err(Refusal::invalid(format!(
                "pieceBytes must be between {least} and {most}"
            )));
        }
        Ok(Self {
            selection: Selection::new(&options.range, caller, contest, view)?,
            piece_bytes: options.piece_bytes.map_or(usize::MAX, |it| it as usize),
            cursor: options.cursor.as_deref().map(Cursor::parse).transpose()?,
            teams: None,
        })
    }

    /// Returns the messages for a frame that has `table` and `after`. Subscribers of the whole
    /// scoreboard that are up to date share one message.
    pub(crate) fn shared_messages(
        &mut self,
        frame: &Frame,
        table: &Table,
        after: u64,
    ) -> Vec<ByteString> {
        // The first table of an epoch is shared as a snapshot, and each later one as a delta.
        let is_up_to_date = self.cursor.is_some_and(|it| match table.version {
            0 => !it.precedes(table),
            _ => it.precedes(table) && it.version == after,
        });
        let is_usual = is_up_to_date
            && self.selection.is_whole()
            && self.piece_bytes == usize::MAX
            && self.teams.is_some();
        // Each scoreboard view has its own frames. Staff get other numbers, and all cells.
        let audience = match self.selection.is_staff {
            true => Audience::Staff,
            false => Audience::Public,
        };
        let mut encode = || {
            let messages = self.messages(table, self.selection.seq(table, frame.seq));
            messages.into_iter().map(ByteString::from).collect()
        };
        if !is_usual {
            return encode();
        }
        let messages = frame.encoded(audience, |_| encode());
        self.cursor = Some(Cursor::new(table, &self.selection, &[]));
        messages
    }

    /// Returns the messages that bring the client to `table`. The first table always gives at least
    /// one, which confirms the subscription.
    pub(super) fn messages(&mut self, table: &Table, seq: u64) -> Vec<String> {
        let teams = self.selection.teams(table);
        let cursor = Cursor::new(table, &self.selection, &teams);
        let update = self
            .delta(table, &teams, &cursor)
            .unwrap_or_else(|| Update {
                head: Some(head(table, seq, &self.selection)),
                changed: teams.clone(),
                removed: Vec::new(),
            });
        let kept = if self.selection.is_whole() {
            Vec::new()
        } else {
            teams
        };
        let is_first = self.teams.replace(kept).is_none();
        self.cursor = Some(cursor);
        let is_empty = update.changed.is_empty() && update.removed.is_empty();
        if is_empty && update.head.is_none() && !is_first {
            return Vec::new();
        }
        self.pieces(update, table, seq, &cursor)
    }

    /// Returns what the client lacks, or `None` if that is unknown.
    fn delta(&self, table: &Table, teams: &[usize], now: &Cursor) -> Option<Update> {
        let cursor = self.cursor.filter(|it| it.precedes(table))?;
        let is_newer = |team: &usize| table.lines[*team].version > cursor.version;
        if cursor.has_teams_of(now) {
            return Some(Update {
                changed: teams.iter().copied().filter(is_newer).collect(),
                ..Update::default()
            });
        }
        // A cursor has only a hash of its teams, so a range that moved cannot be resumed.
        let before = self.teams.as_ref()?;
        let mut left: HashSet<usize> = before.iter().copied().collect();
        let changed = teams.iter().copied();
        let changed = changed.filter(|team| !left.remove(team) || is_newer(team));
        Some(Update {
            head: None,
            changed: changed.collect(),
            removed: before
                .iter()
                .copied()
                .filter(|it| left.contains(it))
                .collect(),
        })
    }

    /// Encodes an update. Only its first piece can be a snapshot, and only its last has a cursor.
    fn pieces(&self, update: Update, table: &Table, seq: u64, cursor: &Cursor) -> Vec<String> {
        let id = |team: &usize| table.lines[*team].row.team_id.to_string();
        let mut removed = update.removed.iter().map(id).peekable();
        let has_cells = self.selection.has_cells(table);
        let mut rows = update
            .changed
            .iter()
            .map(|it| row(table, *it, has_cells))
            .peekable();
        let (mut head, mut pieces, at) = (update.head, Vec::new(), times::now());
        loop {
            let standings = head.take();
            let encode = |removed, more, cursor| {
                let message = match standings.clone() {
                    Some(standings) => ScoreboardMessage::Snapshot {
                        standings,
                        more,
                        cursor,
                    },
                    None => ScoreboardMessage::Delta {
                        contest_id: table.contest.id.to_string(),
                        view: table.view,
                        rows: Vec::new(),
                        removed,
                        more,
                        cursor,
                    },
                };
                feed::envelope("scoreboard", seq, at, message)
            };
            let mut used = encode(Vec::new(), false, None).len() + TRAILER_BYTES;
            // A delta takes at least one item, however large, so that the loop ends.
            let mut has_content = standings.is_some();
            let mut fits = |bytes: usize| {
                let fits = !has_content || used + bytes < self.piece_bytes;
                if fits {
                    (used, has_content) = (used + bytes + 1, true);
                }
                fits
            };
            let ids = std::iter::from_fn(|| removed.next_if(|id| fits(json(id).len()))).collect();
            let taken: Vec<_> = std::iter::from_fn(|| rows.next_if(|it| fits(it.len()))).collect();
            let more = removed.peek().is_some() || rows.peek().is_some();
            let text = encode(ids, more, (!more).then(|| cursor.to_string()));
            pieces.push(with_rows(&text, &taken));
            if !more {
                return pieces;
            }
        }
    }
}
