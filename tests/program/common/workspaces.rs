//! Client helpers for workspaces.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::feed::Feed;
use super::http::{Response, ask, get, post};

pub(crate) const ALL: &str = "/api/v1/workspaces";

pub(crate) fn make(base: &str, body: &Value) -> String {
    let made = post(base, ALL, body, &[]);
    assert_eq!(made.status, 202, "{made:?}");
    made.json()["id"].as_str().unwrap().to_owned()
}

/// Waits until a workspace has this state, and returns it.
pub(crate) fn when(base: &str, id: &str, state: &str) -> Value {
    let began = Instant::now();
    loop {
        let view = get(base, &format!("{ALL}/{id}")).json();
        if view["state"] == state {
            return view;
        }
        assert!(
            view["state"] != "ended" && began.elapsed().as_secs() < 90,
            "not {state}: {view}\n{:.3000}",
            get(base, &format!("{ALL}/{id}/recording")).text
        );
        std::thread::sleep(Duration::from_millis(30));
    }
}

/// Sends a request to a workspace's app, like a browser that resolves `*.localhost`.
pub(crate) fn visit(view: &Value, line: &str, headers: &[(&str, &str)], body: &Value) -> Response {
    let host = view["url"].as_str().unwrap().split('/').nth(2).unwrap();
    ask(
        &format!("http://127.0.0.1:{}", host.split_once(':').unwrap().1),
        line,
        &[&[("host", host)], headers].concat(),
        body,
    )
}

/// A client of a workspace's terminal.
pub(crate) struct TerminalClient {
    pub(crate) feed: Feed,
    pub(crate) id: String,
}

impl TerminalClient {
    pub(crate) fn at(base: &str, id: &str) -> Self {
        let mut feed = Feed::connect(base);
        feed.send(&json!({"type": "subscribe", "payload": {"workspaceId": id}}));
        Self {
            feed,
            id: id.to_owned(),
        }
    }

    pub(crate) fn types(&mut self, data: &str) {
        self.feed.send(
            &json!({"type": "terminal_input", "payload": {"workspaceId": self.id, "data": data}}),
        );
    }

    /// Returns all output up to `wanted`, or the text of the screen if `wanted` is only there.
    /// That happens when the snapshot for a new viewer is taken in the middle of it.
    pub(crate) fn sees(&mut self, wanted: &str) -> String {
        let mut all = String::new();
        let mut viewer = avt::Terminal::with_scrollback(80, 24, Some(0)).unwrap();
        while !all.contains(wanted) {
            let shown = viewer.screen().text().join("\n");
            if shown.contains(wanted) {
                return shown;
            }
            let next = self
                .feed
                .next_within(Duration::from_secs(40))
                .flatten()
                .unwrap_or_default();
            assert!(
                !next.is_null() && next["type"] != "build_completed",
                "no {wanted:?} in {all:.3000?}, but {next}"
            );
            let data = next["payload"]["data"].as_str().unwrap_or_default();
            viewer.feed(data);
            all += data;
        }
        all
    }

    /// Runs a shell command and returns its output.
    pub(crate) fn runs(&mut self, command: &str) -> String {
        self.types(&format!("echo BEG''IN; {command}; echo DO''NE.\n"));
        let all = self.sees("DONE.");
        all[all.rfind("BEGIN").unwrap() + 5..all.find("DONE.").unwrap()]
            .trim()
            .replace('\r', "")
    }
}
