//! The live scoreboard. On a terminal it is redrawn in place; otherwise each change prints one
//! line.

use std::collections::BTreeMap;
use std::io::IsTerminal;

use anyhow::Context;
use comfy_table::{Attribute, Cell, CellAlignment, Color, Table};
use contests::scoreboards::{Cell as Tries, Row};
use contests::{Contest, Phase, Scoring, TeamStatus};
use gavel_service::contests::standings::{ScoreboardMessage, StandingsView};
use judging::ids::TeamId;
use serde_json::Value;

use super::table::{fitted, plain};

/// The client's copy of a scoreboard.
pub(crate) struct Board {
    title: String,
    notice: Option<String>,
    /// Whether the notice has changed since the board was printed.
    is_notice_new: bool,
    scoring: Scoring,
    labels: Vec<String>,
    rows: BTreeMap<TeamId, Row>,
    changed: Vec<TeamId>,
    live: bool,
}

impl Board {
    /// Creates a board that is empty until the first snapshot arrives.
    pub(crate) fn new() -> Self {
        Self {
            title: String::new(),
            notice: None,
            is_notice_new: false,
            scoring: Scoring::Icpc,
            labels: Vec::new(),
            rows: BTreeMap::new(),
            changed: Vec::new(),
            live: std::io::stdout().is_terminal(),
        }
    }

    /// Prints a scoreboard that does not change as a table.
    pub(crate) fn print_once(contest: &Contest, rows: Vec<Row>) {
        let labels = contest
            .problems
            .iter()
            .map(|it| plain(&it.label).into_owned());
        let mut board = Self {
            labels: labels.collect(),
            ..Self::new()
        };
        for mut row in rows {
            row.team_name = plain(&row.team_name).into_owned();
            board.rows.insert(row.team_id.clone(), row);
        }
        anstream::println!("{}\n{}", plain(&contest.settings.name), board.table());
    }

    /// Applies a snapshot or a delta.
    ///
    /// # Errors
    /// When the payload is neither.
    pub(crate) fn apply(&mut self, payload: &Value) -> anyhow::Result<()> {
        let message: ScoreboardMessage = serde_json::from_value(payload.clone())
            .context("failed to parse the server's scoreboard")?;
        self.changed.clear();
        self.is_notice_new = false;
        let rows = match message {
            ScoreboardMessage::Snapshot { standings, .. } => {
                self.title = plain(&standings.name).into_owned();
                let notice = notice(&standings);
                self.is_notice_new = notice != self.notice;
                (self.notice, self.scoring) = (notice, standings.scoring);
                self.labels = standings
                    .problems
                    .into_iter()
                    .map(|problem| plain(&problem.label).into_owned())
                    .collect();
                self.rows.clear();
                standings.rows
            }
            ScoreboardMessage::Delta { rows, removed, .. } => {
                self.rows.retain(|id, _| !removed.contains(&id.0));
                rows
            }
        };
        for mut row in rows {
            row.team_name = plain(&row.team_name).into_owned();
            self.changed.push(row.team_id.clone());
            self.rows.insert(row.team_id.clone(), row);
        }
        Ok(())
    }

    fn ordered(&self) -> Vec<&Row> {
        let mut rows: Vec<&Row> = self.rows.values().collect();
        rows.sort_by_cached_key(|row| (row.rank, row.team_name.to_lowercase()));
        rows
    }

    /// Prints the board to standard output.
    pub(crate) fn draw(&self) {
        if self.live {
            // Move the cursor home and clear the screen, so that the new board replaces the old
            // one.
            anstream::println!("\u{1b}[H\u{1b}[2J{}\n{}", self.heading(), self.table());
            return;
        }
        if self.is_notice_new {
            anstream::println!(
                "{}",
                self.notice.as_deref().unwrap_or("The scoreboard is live.")
            );
        }
        for row in self.ordered() {
            if self.changed.contains(&row.team_id) {
                anstream::println!("{}", self.line(row));
            }
        }
    }

    fn heading(&self) -> String {
        match &self.notice {
            Some(notice) => format!("{}\n{notice}", self.title),
            None => self.title.clone(),
        }
    }

    fn line(&self, row: &Row) -> String {
        let cells: Vec<String> = self
            .labels
            .iter()
            .zip(&row.problems)
            .map(|(label, cell)| format!("{label}:{}", cell_text(cell)))
            .collect();
        let totals = self
            .totals(row)
            .into_iter()
            .map(|(name, value)| match name {
                "solved" => format!("{value:>2} solved"),
                "time" if self.scoring == Scoring::Icpc => format!("{value:>5} min"),
                "time" => format!("{value:>8}"),
                _ => format!("{value:>6} {name}"),
            });
        let totals = Vec::from_iter(totals).join(" ");
        format!(
            "{:>3}  {:<24} {totals}  {}",
            rank(row),
            name(row),
            cells.join(" ")
        )
        .trim_end()
        .to_owned()
    }

    /// Returns the names and values of the figures by which teams are ranked.
    fn totals(&self, row: &Row) -> Vec<(&'static str, String)> {
        let Some(score) = row.score else {
            let solved = row.num_solved.to_string();
            let time = row.total_time.to_string();
            return vec![("solved", solved), ("time", time)];
        };
        let time = row
            .total_seconds
            .map(|it| format!("{}:{:02}", it / 60, it % 60));
        let time = time.map(|it| ("time", it));
        [("points", points(score))]
            .into_iter()
            .chain(time)
            .collect()
    }

    fn table(&self) -> Table {
        let mut table = fitted(Table::new());
        let rows = self.ordered();
        let totals = rows.first().map(|row| self.totals(row)).unwrap_or_default();
        let header = ["", "team"].into_iter().chain(totals.iter().map(|it| it.0));
        table.set_header(header.chain(self.labels.iter().map(String::as_str)));
        for row in rows {
            let number = |text: String| Cell::new(text).set_alignment(CellAlignment::Right);
            let mut cells = vec![number(rank(row)), Cell::new(name(row))];
            cells.extend(self.totals(row).into_iter().map(|it| number(it.1)));
            cells.extend(row.problems.iter().map(coloured));
            if self.changed.contains(&row.team_id) {
                cells[1] = Cell::new(name(row)).add_attribute(Attribute::Bold);
            }
            table.add_row(cells);
        }
        table
    }
}

/// Says why the scoreboard does not move, if it does not.
fn notice(standings: &StandingsView) -> Option<String> {
    let state = match (standings.phase, standings.paused_at.is_some()) {
        _ if standings.finalised_at.is_some() => Some("The results are final."),
        (Phase::Before, true) => Some("The countdown is held."),
        (Phase::Before, false) => Some("The contest has not started."),
        (Phase::Over, _) => Some("The contest is over."),
        (_, true) => Some("The contest is paused."),
        (_, false) => None,
    };
    let all = state.into_iter().chain(standings.freeze_notice.as_deref());
    Some(plain(&Vec::from_iter(all).join(" ")).into_owned()).filter(|it| !it.is_empty())
}

fn rank(row: &Row) -> String {
    match row.status {
        TeamStatus::Ranked => row.rank.to_string(),
        _ => "-".to_owned(),
    }
}

fn name(row: &Row) -> String {
    match row.status {
        TeamStatus::Ranked => row.team_name.clone(),
        TeamStatus::Unranked if row.is_virtual => format!("{} (virtual)", row.team_name),
        status => format!(
            "{} ({})",
            row.team_name,
            format!("{status:?}").to_lowercase()
        ),
    }
}

/// Rounds to two decimal places, without trailing zeros.
fn points(score: f64) -> String {
    ((score * 100.0).round() / 100.0).to_string()
}

/// Formats a cell. `+2/45` is solved at minute 45 after two attempts, `-3` is three failed
/// attempts, and `?` is pending. Under rules with points, it has the points.
fn cell_text(cell: &Tries) -> String {
    if let Some(score) = cell.score {
        return points(score) + if cell.num_pending > 0 { "?" } else { "" };
    }
    match (cell.solved, cell.num_pending, cell.num_judged) {
        (true, _, tries) => format!("+{tries}/{}", cell.time.unwrap_or_default()),
        (false, 0, 0) => ".".to_owned(),
        (false, 0, tries) => format!("-{tries}"),
        (false, _, 0) => "?".to_owned(),
        (false, _, tries) => format!("-{tries}?"),
    }
}

fn coloured(cell: &Tries) -> Cell {
    let text = Cell::new(cell_text(cell)).set_alignment(CellAlignment::Center);
    match (cell.solved, cell.num_pending, cell.num_judged) {
        (true, ..) => text.fg(Color::Green),
        (false, 0, 0) => text,
        (false, 0, _) if cell.score > Some(0.0) => text.fg(Color::Yellow),
        (false, 0, _) => text.fg(Color::Red),
        (false, ..) => text.fg(Color::Blue),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn row(team: &str, rank: u32, solved: bool) -> Value {
        json!({
            "rank": rank, "teamId": team, "teamName": team.to_uppercase(),
            "numSolved": u32::from(solved), "totalTime": 45,
            "problems": [{
                "problemId": "hello", "label": "A", "numJudged": 2, "numPenalised": 1, "numPending": 0,
                "solved": solved, "time": 25, "firstToSolve": solved,
            }],
        })
    }

    #[test]
    fn a_delta_moves_rows() {
        let mut board = Board::new();
        let standings = json!({
            "contestId": "demo", "name": "Demo", "seq": 3, "phase": "frozen",
            "startTime": "2026-11-20T09:00:00.000Z", "endTime": "2026-11-20T14:00:00.000Z", "freezeNotice": "frozen",
            "problems": [{"id": "hello", "label": "A", "rgb": null, "color": null}],
            "rows": [row("a", 1, false), row("b", 1, false)],
        });
        board
            .apply(&json!({"kind": "snapshot", "standings": standings}))
            .unwrap();
        board
            .apply(&json!({"kind": "delta", "contestId": "demo", "rows": [row("b", 1, true), row("a", 2, false)]}))
            .unwrap();
        let lines: Vec<String> = board
            .ordered()
            .into_iter()
            .map(|row| board.line(row))
            .collect();
        assert_eq!(
            lines[0],
            "  1  B                         1 solved    45 min  A:+2/25"
        );
        assert_eq!(
            lines[1],
            "  2  A                         0 solved    45 min  A:-2"
        );
        assert_eq!(board.heading(), "Demo\nfrozen");
    }

    #[test]
    fn points_pauses_and_guests_are_shown() {
        let mut board = Board::new();
        let mut guest = row("g", 2, false);
        (guest["status"], guest["score"]) = (json!("unranked"), json!(100.0 / 3.0));
        guest["problems"][0]["score"] = json!(30.0);
        let standings = json!({
            "contestId": "demo", "name": "Demo", "seq": 3, "phase": "running", "scoring": "ioi",
            "startTime": "", "endTime": "", "pausedAt": "2026-11-20T10:00:00.000Z",
            "problems": [{"id": "hello", "label": "A"}], "rows": [guest],
        });
        board
            .apply(&json!({"kind": "snapshot", "standings": standings}))
            .unwrap();
        assert_eq!(
            board.line(board.ordered()[0]),
            "  -  G (unranked)              33.33 points  A:30"
        );
        assert_eq!(board.heading(), "Demo\nThe contest is paused.");
    }
}
