//! The scoreboard as one JSON document, and the assembly of JSON from encoded rows.

use std::sync::Arc;

use actors::scoreboard::{Table, View};
use judging::ids::ContestId;
use judging::times::parse_local_time;

use super::cursor::Cursor;
use super::selection::{Range, Selection};
use crate::contests::standings::StandingsView;
use crate::views::times::{self, iso};
use crate::{Caller, Refusal, Service};

/// The selected rows of a scoreboard at one moment.
pub struct BoardDocument {
    /// Everything but the rows.
    head: StandingsView,
    table: Arc<Table>,
    teams: Vec<usize>,
    has_cells: bool,
    cursor: Cursor,
}

impl Service {
    /// Returns the scoreboard, or a range of it. With `at`, only the submissions received before
    /// that time count, with the verdicts that they have now.
    pub async fn scoreboard(
        &self,
        caller: &Caller,
        (id, view): (&ContestId, View),
        range: &Range,
        at: Option<&str>,
    ) -> Result<BoardDocument, Refusal> {
        let contest = self.board_for(caller, id, view)?;
        let selection = Selection::new(range, caller, &contest, view)?;
        let snapshot = if self.contests.boards.is_ready(id) {
            self.contests.boards.snapshot(id, view)
        } else {
            let (boards, id) = (Arc::clone(&self.contests.boards), id.clone());
            self.blocking(move |_| Ok(boards.snapshot(&id, view)))
                .await?
        };
        let snapshot = snapshot.ok_or_else(|| self.no_board(id))?;
        let table = match at {
            Some(at) => self.past_table(&snapshot.table, at).await?,
            None => snapshot.table,
        };
        let teams = selection.teams(&table);
        Ok(BoardDocument {
            head: head(&table, selection.seq(&table, snapshot.seq), &selection),
            cursor: Cursor::new(&table, &selection, &teams),
            has_cells: selection.has_cells(&table),
            table,
            teams,
        })
    }

    async fn past_table(&self, current: &Table, at: &str) -> Result<Arc<Table>, Refusal> {
        let at = parse_local_time(at, None);
        let at = at.map_err(|reason| Refusal::invalid(format!("at {reason}")))?;
        let turn = Arc::clone(&self.contests.past_scoreboards);
        let turn = turn.acquire_owned().await;
        let history = self
            .contests
            .boards
            .inspect(&current.contest.id, |it| it.history().clone());
        let history = history.ok_or_else(|| self.no_board(&current.contest.id))?;
        let (view, phase, seq) = (current.view, current.phase, current.public_seq);
        let table = move || {
            // The work goes on if the client disconnects.
            let _turn = turn;
            Table::first(&mut history.until(at), view, phase, seq)
        };
        self.blocking(move |_| Ok(Arc::new(table()))).await
    }
}

impl BoardDocument {
    /// Returns the JSON of a [`StandingsView`].
    pub fn json(&self) -> String {
        let rows: Vec<&str> = self.rows().collect();
        with_rows(&json(&self.head), &rows)
    }

    /// Returns a hash of everything but `seq`. That number also counts events that change nothing
    /// in these rows.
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
        let teams = self.teams.iter();
        teams.map(|team| row(&self.table, *team, self.has_cells))
    }
}

/// Returns the view of a scoreboard without its rows.
pub(super) fn head(table: &Table, seq: u64, selection: &Selection) -> StandingsView {
    let (contest, schedule) = (&table.contest, &table.contest.schedule);
    let freeze_notice = schedule.freeze_notice(times::now());
    StandingsView {
        contest_id: contest.id.to_string(),
        view: table.view,
        name: contest.settings.name.clone(),
        seq,
        phase: table.phase,
        start_time: iso(schedule.start),
        end_time: iso(schedule.end),
        scoring: contest.settings.scoring,
        paused_at: schedule.paused_at.map(iso),
        finalised_at: schedule.finalised.map(iso),
        freeze_notice: freeze_notice.filter(|_| table.view == View::Public),
        problems: match selection.has_cells(table) {
            true => contest.problems.clone(),
            false => Vec::new(),
        },
        range: selection.view(table),
        rows: Vec::new(),
    }
}

/// Returns the JSON of a team's row.
pub(super) fn row(table: &Table, team: usize, has_cells: bool) -> &str {
    table.lines[team].encoded(has_cells, json)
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
