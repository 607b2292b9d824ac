//! The scoreboard as one JSON document, and the assembly of JSON from encoded rows.

use std::sync::Arc;

use actors::scoreboard::{Table, View};
use judging::contests::Contest;
use judging::ids::ContestId;

use super::cursor::Cursor;
use super::selection::{Range, Selection};
use crate::views::standings::{RangeView, StandingsView, standings};
use crate::{Caller, Refusal, Service};

/// The selected rows of a scoreboard at one moment.
pub struct BoardDocument {
    /// Everything but the rows.
    head: StandingsView,
    table: Arc<Table>,
    teams: Vec<usize>,
    cursor: Cursor,
}

impl Service {
    /// Returns the current scoreboard, or a range of it.
    pub fn scoreboard(
        &self,
        caller: &Caller,
        id: &ContestId,
        view: View,
        range: &Range,
    ) -> Result<BoardDocument, Refusal> {
        let contest = self.watched(caller, id, view)?;
        let selection = Selection::new(range, caller, contest)?;
        let snapshot = self.parts.boards.snapshot(id, view);
        let snapshot = snapshot.ok_or(Refusal::NoContest)?;
        let notice = self.parts.boards.freeze_notice(id);
        let teams = selection.teams(&snapshot.table);
        Ok(BoardDocument {
            head: head(contest, view, snapshot.seq, notice, &selection),
            cursor: Cursor::new(&snapshot.table, &selection, &teams),
            table: snapshot.table,
            teams,
        })
    }
}

impl BoardDocument {
    /// Returns the JSON of a [`StandingsView`].
    pub fn json(&self) -> String {
        let rows: Vec<&str> = self.rows().collect();
        with_rows(&json(&self.head), &rows)
    }

    /// Returns a hash of everything but `seq`. That number also counts events that change nothing
    /// here, such as the verdicts that a freeze hides.
    pub fn digest(&self) -> blake3::Hash {
        let head = StandingsView {
            seq: 0,
            ..self.head.clone()
        };
        let mut hasher = blake3::Hasher::new();
        hasher.update(json(&head).as_bytes());
        for row in self.rows() {
            hasher.update(row.as_bytes());
        }
        hasher.finalize()
    }

    /// Returns the cursor with which a subscription continues from this document.
    pub fn cursor(&self) -> String {
        self.cursor.to_string()
    }

    fn rows(&self) -> impl Iterator<Item = &str> {
        self.teams.iter().map(|team| row(&self.table, *team))
    }
}

/// Returns the view of a scoreboard without its rows.
pub(super) fn head(
    contest: &Contest,
    view: View,
    seq: u64,
    freeze_notice: Option<String>,
    selection: &Selection,
) -> StandingsView {
    let own = selection.own().and_then(|team| contest.teams.get(team));
    let range = (!selection.is_whole()).then(|| RangeView {
        team_count: contest.teams.len(),
        team_id: own.map(|team| team.id.to_string()),
    });
    let freeze_notice = freeze_notice.filter(|_| view == View::Public);
    standings(contest, view, seq, freeze_notice, range)
}

/// Returns the JSON of a team's row.
pub(super) fn row(table: &Table, team: usize) -> &str {
    table.lines[team].encoded(json)
}

/// Inserts encoded rows into JSON that has one empty list named `rows`.
pub(super) fn with_rows(json: &str, rows: &[&str]) -> String {
    // No string can contain this text, because quotes in strings are escaped.
    let (before, after) = json
        .split_once(r#""rows":[]"#)
        .expect("every scoreboard view has a list of rows");
    [before, r#""rows":["#, &rows.join(","), "]", after].concat()
}

pub(super) fn json<T: serde::Serialize>(value: &T) -> String {
    // Serialisation fails only for maps with non-string keys, and no view has one.
    serde_json::to_string(value).unwrap_or_default()
}
