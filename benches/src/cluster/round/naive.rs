//! Computes the ICPC scoreboard from scratch, with no code of the server, and compares the rows of
//! each watcher with it.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::atomic::Ordering;

use anyhow::{Context, anyhow, ensure};
use judging::times::parse_local_time;
use serde_json::Value;

use super::client::eventually;
use super::playing::{Round, Try, is_accepted, team_id};
use super::watchers::{Cell, Row, WINDOW};
use super::{CONTEST, PROBLEMS};

const PENALTY_MINUTES: i64 = 20;

impl Round {
    /// Fails unless the cluster has exactly the acknowledged submissions, and all watchers agree.
    pub(super) async fn check(&self) -> anyhow::Result<()> {
        let contest = self
            .client(0)
            .get(&format!("{CONTEST}?summary=true"))
            .await?;
        let start = millis(&contest["startTime"])?;
        let freeze = millis(&contest["freezeTime"])
            .ok()
            .filter(|_| contest["thawed"] != true);
        let mut cells = vec![[Cell::default(); PROBLEMS]; self.size.teams + self.size.probes];
        for (at, _, one, is_right) in self.stored().await? {
            let cell = &mut cells[one.team][one.problem];
            cell.problem = one.problem;
            match cell.time {
                Some(_) => {}
                None if freeze.is_some_and(|it| at >= it) => cell.num_pending += 1,
                None => {
                    cell.num_judged += 1;
                    cell.time = is_right.then_some((at - start) / 60_000);
                }
            }
        }
        let rows = ranked(&cells);
        let by_id: HashMap<_, _> = rows.iter().map(|it| (&it.team_id, it)).collect();
        eventually(async || {
            for watcher in &self.watchers {
                let watcher = watcher.borrow();
                let window = &rows[watcher.from - 1..];
                let expected = (
                    &window[..window.len().min(WINDOW)],
                    by_id.get(&watcher.team).copied(),
                );
                let found = (watcher.rows.as_slice(), watcher.own.as_ref());
                let error = &watcher.error;
                ensure!(
                    found == expected,
                    "a watcher has {found:?} instead of {expected:?} {error}"
                );
            }
            Ok(())
        })
        .await
    }

    /// Lists the submissions in order, with their times, ids and whether they were accepted.
    async fn stored(&self) -> anyhow::Result<Vec<(i64, String, Try, bool)>> {
        let mut client = self.client(0);
        let mut all = Vec::new();
        let mut cursor = String::new();
        let (mut missing, is_corrected) = (
            self.sent.borrow().clone(),
            self.synthetic.is_corrected.load(Ordering::Relaxed),
        );
        loop {
            let page = client
                .get(&format!(
                    "/api/v1/submissions?contest=round&limit=200{cursor}"
                ))
                .await?;
            for line in page["submissions"]
                .as_array()
                .context("a page without submissions")?
            {
                let id = line["id"].as_str().unwrap_or_default();
                let one = missing
                    .remove(id)
                    .with_context(|| format!("nobody has sent {line}"))?;
                let is_right = is_accepted(one.source, is_corrected);
                let verdict = if is_right { "AC" } else { "WA" };
                ensure!(line["verdict"] == verdict, "{line} should be {verdict}");
                all.push((millis(&line["receivedAt"])?, id.to_owned(), one, is_right));
            }
            let Some(next) = page["nextCursor"].as_str() else {
                break;
            };
            cursor = format!("&cursor={next}");
        }
        ensure!(
            missing.is_empty(),
            "{} submissions were lost",
            missing.len()
        );
        all.sort_by(|one, other| (one.0, &one.1).cmp(&(other.0, &other.1)));
        Ok(all)
    }
}

/// `cells` is in the order of the teams' names.
fn ranked(cells: &[[Cell; PROBLEMS]]) -> Vec<Row> {
    let row = |(team, cells): (usize, &[Cell; PROBLEMS])| {
        let times = cells
            .iter()
            .filter_map(|it| Some(it.time? + (it.num_judged - 1) * PENALTY_MINUTES));
        Row {
            team_id: team_id(team),
            num_solved: times.clone().count(),
            total_time: times.sum(),
            cells: cells
                .iter()
                .filter(|it| it.num_judged + it.num_pending > 0)
                .copied()
                .collect(),
            ..Row::default()
        }
    };
    let score = |it: &Row| {
        (
            Reverse(it.num_solved),
            it.total_time,
            it.cells.iter().filter_map(|cell| cell.time).max(),
        )
    };
    let mut rows = Vec::from_iter(cells.iter().enumerate().map(row));
    let mut ranks = HashMap::new();
    rows.sort_by_key(score);
    for (index, row) in rows.iter_mut().enumerate() {
        row.position = index + 1;
        row.rank = *ranks.entry(score(row)).or_insert(index as i64 + 1);
    }
    rows
}

fn millis(time: &Value) -> anyhow::Result<i64> {
    let parsed = parse_local_time(time.as_str().unwrap_or_default(), None);
    Ok(parsed.map_err(|reason| anyhow!("{time} {reason}"))?.0)
}
