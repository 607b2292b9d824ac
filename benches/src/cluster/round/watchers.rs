//! A client of the compact scoreboard. It resumes at the other gateway if its connection fails.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Instant;

use anyhow::ensure;
use serde::Deserialize;
use serde_json::json;

use super::PROBLEMS;
use super::client::RETRY_DELAY;
use crate::ws_load::Socket;

/// The number of rows that a watcher follows.
pub(super) const WINDOW: usize = 50;

#[derive(Default)]
pub(super) struct Watcher {
    /// The position of its first row, counted from 1.
    pub(super) from: usize,
    pub(super) team: String,
    pub(super) rows: Vec<Row>,
    pub(super) own: Option<Row>,
    /// When it last learnt of a solve, and the size of that message.
    pub(super) last_solve: Option<(Instant, usize)>,
    pub(super) bytes: usize,
    /// If set, messages are only collected here with their times of arrival.
    pub(super) unread: Option<Vec<(Instant, String)>>,
    /// Why its last connection ended.
    pub(super) error: String,
    pub(super) solved: [usize; PROBLEMS],
    pub(super) cursor: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Row {
    pub(super) position: usize,
    pub(super) rank: i64,
    pub(super) team_id: String,
    pub(super) num_solved: usize,
    pub(super) total_time: i64,
    pub(super) cells: Vec<Cell>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Cell {
    pub(super) problem: usize,
    pub(super) num_judged: i64,
    pub(super) num_pending: i64,
    pub(super) time: Option<i64>,
}

#[derive(Deserialize)]
struct Message {
    r#type: String,
    payload: Payload,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Payload {
    kind: String,
    cursor: Option<String>,
    removed: Vec<String>,
    shifts: Vec<Shift>,
    rows: Vec<Row>,
    row: Option<Row>,
    totals: Vec<Totals>,
}

#[derive(Deserialize)]
struct Shift {
    from: i64,
    to: i64,
    by: i64,
}

#[derive(Deserialize)]
struct Totals {
    problem: usize,
    solved: usize,
}

/// Follows the scoreboard until the future is dropped.
pub(super) async fn follow(watcher: Rc<RefCell<Watcher>>, gateways: [SocketAddr; 2]) {
    for address in gateways.into_iter().cycle() {
        if let Err(error) = follow_at(&watcher, address).await {
            watcher.borrow_mut().error = format!("{error:#}");
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

async fn follow_at(watcher: &RefCell<Watcher>, address: SocketAddr) -> anyhow::Result<()> {
    watcher.borrow_mut().catch_up()?;
    let request = watcher.borrow().subscription();
    let mut socket = Socket::open(address, None).await?;
    socket.send(&request).await?;
    loop {
        let text = socket.text().await?;
        watcher.borrow_mut().receive(text)?;
    }
}

impl Watcher {
    fn subscription(&self) -> String {
        let payload = json!({
            "contestId": "round", "compact": true, "from": self.from, "to": self.from + WINDOW - 1,
            "team": self.team, "cursor": self.cursor,
        });
        json!({"type": "subscribe", "payload": payload}).to_string()
    }

    /// Applies the collected messages, and stops collecting.
    pub(super) fn catch_up(&mut self) -> anyhow::Result<()> {
        let mut unread = self.unread.take().into_iter().flatten();
        unread.try_for_each(|(arrived, text)| self.apply(arrived, &text))
    }

    fn receive(&mut self, text: String) -> anyhow::Result<()> {
        let Some(unread) = &mut self.unread else {
            return self.apply(Instant::now(), &text);
        };
        unread.push((Instant::now(), text));
        Ok(())
    }

    fn apply(&mut self, arrived: Instant, text: &str) -> anyhow::Result<()> {
        let Message { r#type, payload } = serde_json::from_str(text)?;
        ensure!(r#type == "standings", "received {text}");
        self.bytes += text.len();
        match payload.kind.as_str() {
            "own" => {
                self.own = payload.row;
                return Ok(());
            }
            "snapshot" => self.rows.clear(),
            _ => self.rows.retain(|row| {
                !payload.removed.contains(&row.team_id)
                    && payload.rows.iter().all(|it| it.team_id != row.team_id)
            }),
        }
        for row in &mut self.rows {
            let shift = payload
                .shifts
                .iter()
                .find(|it| (it.from..=it.to).contains(&row.rank));
            row.rank += shift.map_or(0, |it| it.by);
        }
        for row in payload.rows {
            self.rows.insert(row.position - self.from, row);
        }
        for (row, position) in self.rows.iter_mut().zip(self.from..) {
            row.position = position;
        }
        for totals in payload.totals {
            if std::mem::replace(&mut self.solved[totals.problem], totals.solved) < totals.solved {
                self.last_solve = Some((arrived, text.len()));
            }
        }
        self.cursor = payload.cursor;
        Ok(())
    }
}
