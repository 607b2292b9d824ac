//! Shows the terminals of a race side by side, without colours. In a pipe, each line is prefixed
//! with its contender's name instead.

use std::ops::ControlFlow;

use gavel_service::workspaces::views::{JobView, WorkspaceView};
use serde_json::Value;

use crate::client::api::Api;
use crate::client::feed::FeedEvent;
use crate::client::terminal::{self, Viewer};

pub(super) struct Panes<'a> {
    api: &'a Api,
    job: String,
    panes: Vec<Pane>,
    /// Index of the pane that receives input. `panes.len()` means all panes.
    focus: usize,
    /// Columns and rows of each pane, or `None` in a pipe.
    size: Option<(u16, u16)>,
}

struct Pane {
    view: WorkspaceView,
    screen: avt::Terminal,
    line: String,
    /// The notices that have been printed into a pipe.
    printed_notices: Vec<String>,
}

impl<'a> Panes<'a> {
    pub(super) fn new(api: &'a Api, job: JobView) -> anyhow::Result<Self> {
        // Scroll the current screen content into the scrollback.
        terminal::show(&"\n".repeat(terminal::size().map_or(0, |it| it.1.into())))?;
        let pane = |view| {
            Ok(Pane {
                view,
                screen: avt::Terminal::new(80, 24)?,
                line: String::new(),
                printed_notices: Vec::new(),
            })
        };
        Ok(Self {
            api,
            job: job.id,
            focus: job.results.len(),
            panes: job
                .results
                .into_iter()
                .map(pane)
                .collect::<anyhow::Result<_>>()?,
            size: None,
        })
    }

    fn draw(&self) -> std::io::Result<()> {
        let Some((cols, rows)) = self.size.map(|it| (usize::from(it.0), usize::from(it.1))) else {
            return Ok(());
        };
        let mut all = "\x1b[?7l".to_owned();
        for (at, Pane { view, screen, .. }) in self.panes.iter().enumerate() {
            let bell = view
                .bell_seconds
                .map(|it| format!(", bell after {it:.2} s"))
                .unwrap_or_default();
            let head = format!(
                "\x1b[7m{:cols$.cols$}\x1b[0m",
                format!(
                    " {}: {}{bell}",
                    view.profile,
                    crate::cli::workspace::state(view).replace("ready", "running")
                )
            );
            for (row, text) in [head]
                .into_iter()
                .chain(
                    screen
                        .screen()
                        .visible_rows()
                        .take(rows)
                        .map(avt::Row::text),
                )
                .enumerate()
            {
                all += &format!(
                    "\x1b[{};{}H{}{text}",
                    row + 1,
                    at * (cols + 1),
                    if at == 0 { "" } else { "│" }
                );
            }
        }
        let focus = self
            .panes
            .get(self.focus)
            .map_or("all", |it| &it.view.profile);
        terminal::show(&format!(
            "{all}\x1b[{}HKeys go to {focus} (Ctrl-O) · Ctrl-C cancels · Ctrl-] detaches\x1b[K\x1b[?7h",
            rows + 2
        ))
    }
}

impl Pane {
    /// Prints new notices, such as the reason why a build is silent. The table at the end has those
    /// of a workspace that has ended.
    fn print_notices(&mut self) {
        for notice in &self.view.notices {
            if self.view.reason.is_none() && !self.printed_notices.contains(notice) {
                anstream::eprintln!("note: {}: {notice}", self.view.profile);
                self.printed_notices.push(notice.clone());
            }
        }
    }

    fn print(&mut self, text: &str) {
        self.line += &anstream::adapter::strip_str(text).to_string();
        while let Some(end) = self
            .line
            .find('\n')
            .or((self.line.len() > 1 << 16).then_some(self.line.len()))
        {
            let line: String = self.line.drain(..self.line.len().min(end + 1)).collect();
            if let Some(line) = line
                .rsplit('\r')
                .map(str::trim_end)
                .find(|it| !it.is_empty())
            {
                anstream::println!("{} | {line}", self.view.profile);
            }
        }
    }
}

impl Viewer for Panes<'_> {
    fn handle_event(
        &mut self,
        FeedEvent {
            r#type, payload, ..
        }: FeedEvent,
    ) -> anyhow::Result<ControlFlow<()>> {
        let pane = self
            .panes
            .iter_mut()
            .find(|it| payload["workspaceId"] == it.view.id || payload["id"] == it.view.id);
        let data = payload["data"].as_str().unwrap_or("\n");
        match (r#type.as_str(), pane) {
            ("job_completed", _) => return Ok(ControlFlow::Break(())),
            ("workspace", Some(pane)) => pane.view = serde_json::from_value(payload)?,
            ("terminal_output" | "build_completed", Some(pane)) if self.size.is_none() => {
                pane.print(data)
            }
            ("terminal_output", Some(pane)) => {
                if let Some((cols, rows)) = payload["cols"].as_u64().zip(payload["rows"].as_u64()) {
                    pane.screen = avt::Terminal::new(cols as usize, rows as usize)?;
                }
                pane.screen.feed(data);
            }
            _ => {}
        }
        if self.size.is_none() {
            self.panes.iter_mut().for_each(Pane::print_notices);
        }
        Ok(ControlFlow::Continue(self.draw()?))
    }

    fn keys(&mut self, keys: &str) -> anyhow::Result<Vec<String>> {
        match keys {
            "\x03" => drop(
                self.api
                    .ask("POST", &format!("/api/jobs/{}/cancel", self.job), None, &[])?
                    .read::<Value>()?,
            ),
            "\x0f" => self.focus = (self.focus + 1) % (self.panes.len() + 1),
            _ => {
                return Ok(self
                    .panes
                    .get(self.focus..=self.focus)
                    .unwrap_or(&self.panes)
                    .iter()
                    .map(|it| it.view.id.clone())
                    .collect());
            }
        }
        self.draw()?;
        Ok(Vec::new())
    }

    fn fit(&mut self, (cols, rows): (u16, u16)) -> (Vec<String>, (u16, u16)) {
        let size = (
            ((cols + 1) / self.panes.len() as u16).max(3) - 1,
            rows.max(4) - 2,
        );
        (
            self.panes.iter().map(|it| it.view.id.clone()).collect(),
            *self.size.insert(size),
        )
    }
}
