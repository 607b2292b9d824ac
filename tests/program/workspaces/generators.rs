//! The generator for OpenAI-compatible APIs, against a mock, and the agent's terminal.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::app_failures::{file_names, page};
use super::{WorkspaceFixture, races, shell};
use crate::common::http::get;
use crate::common::server::GAVEL;
use crate::common::workspaces::{TerminalClient, make, when};

const KEY: &str = "sk-made-up";
pub(super) const PAGE: &str = "FILE: index.html\n```html\n<h1>Café</h1>\n```\n";

/// A server whose model is played by the test.
pub(super) struct Mock {
    pub(super) fixture: WorkspaceFixture,
    connections: mpsc::Receiver<TcpStream>,
}

/// One request to the model.
pub(super) struct Call {
    head: String,
    pub(super) body: String,
    stream: TcpStream,
}

impl Mock {
    pub(super) fn with(settings: &[&str]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!(
            "apps.model_url=http://{}/v1/",
            listener.local_addr().unwrap()
        );
        let (accepted, connections) = mpsc::channel();
        std::thread::spawn(move || {
            listener
                .incoming()
                .flatten()
                .try_for_each(|it| accepted.send(it))
        });
        let key = format!("\u{feff}{KEY}\r\n");
        let fixture = WorkspaceFixture::with(&[("key", &key)], &[settings, &[&url]].concat());
        Self {
            fixture,
            connections,
        }
    }

    pub(super) fn prompt(&self, prompt: &str) -> String {
        make(self.fixture.url(), &json!({"prompt": prompt}))
    }

    pub(super) fn call(&self) -> Call {
        let stream = self
            .connections
            .recv_timeout(Duration::from_secs(60))
            .unwrap();
        let mut reader = BufReader::new(&stream);
        let mut head = String::new();
        let mut body = String::new();
        while reader.read_line(&mut head).unwrap() > 2 {}
        let length = head
            .lines()
            .find_map(|it| it.strip_prefix("Content-Length: ")?.parse().ok());
        reader
            .take(length.unwrap_or(0))
            .read_to_string(&mut body)
            .unwrap();
        Call { head, body, stream }
    }

    pub(super) fn ready(&self, id: &str) -> Value {
        when(self.fixture.url(), id, "ready")
    }

    pub(super) fn check_failure(&self, id: &str, cause: &str) -> Value {
        let end = when(self.fixture.url(), id, "ended");
        assert!(
            end["reason"] == "failed" && end["message"].as_str().unwrap().contains(cause),
            "{end}"
        );
        end
    }
}

impl Call {
    pub(super) fn reply(self, text: &str) {
        self.json(
            "200 OK",
            &json!({"choices": [{"message": {"content": text}}]}),
        );
    }

    fn send(mut self, text: &str) -> Self {
        self.stream.write_all(text.as_bytes()).unwrap();
        self
    }

    fn json(self, status: &str, body: &Value) {
        self.send(&format!(
            "HTTP/1.1 {status}\r\nContent-Type: application/json\r\n\r\n{body}"
        ));
    }

    fn begin(self, text: &str) -> Self {
        self.send("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n: ping\n\n")
            .more(text)
    }

    fn more(self, text: &str) -> Self {
        text.chars().fold(self, |call, it| {
            call.event(&json!({"delta": {"content": it}}))
        })
    }

    fn finish(self, reason: &str) {
        self.event(&json!({"delta": {}, "finish_reason": reason}));
    }

    /// Ends a stream as OpenAI and Ollama do, with the token counts after the finish reason.
    fn finish_with_usage(self, prompt_tokens: usize) {
        let usage = json!({"choices": [], "usage": {"prompt_tokens": prompt_tokens}});
        self.event(&json!({"delta": {}, "finish_reason": "stop"}))
            .send(&format!("data: {usage}\n\ndata: [DONE]\n\n"));
    }

    fn event(self, choice: &Value) -> Self {
        self.send(&format!("data: {}\r\n\r\n", json!({"choices": [choice]})))
    }
}

#[test]
fn a_reply_is_streamed_to_the_terminal_and_becomes_the_app() {
    let mock = Mock::with(&["apps.model_key_file=key"]);
    let id = mock.prompt("a café");
    mock.call()
        .json("200 OK", &json!({"data": [{"id": "only"}]}));
    let call = mock.call();
    assert!(call.head.starts_with("POST /v1/chat/completions "));
    assert!(
        call.head
            .contains(&format!("Authorization: Bearer {KEY}\r\n"))
    );
    let body: Value = serde_json::from_str(&call.body).unwrap();
    assert_eq!(
        json!([body["model"], body["stream"]]),
        json!(["only", true])
    );
    assert!(body["messages"].to_string().contains("a café"));
    let call = call.begin("Thinking");
    TerminalClient::at(mock.fixture.url(), &id).sees("Thinking");
    call.more("\n").more(PAGE).finish("stop");
    assert_eq!(page(&mock.ready(&id), "/"), "<h1>Café</h1>\n");

    let id = mock.prompt("another");
    mock.call().json(
        "401 No",
        &json!({"error": {"message": format!("wrong key {KEY}")}}),
    );
    let end = mock.check_failure(&id, "401; check apps.model_key_file");
    let cast = get(mock.fixture.url(), end["recording"].as_str().unwrap()).text;
    assert!(
        ![cast, end.to_string(), mock.fixture.server.log()]
            .concat()
            .contains(KEY)
    );
}

#[test]
fn a_rate_limit_is_waited_for_but_not_for_ever() {
    let mock = Mock::with(&["apps.model=m"]);
    let busy = json!({"error": {"message": "slow down"}});
    let id = mock.prompt("one");
    let first = mock.call();
    let began = Instant::now();
    first.json("429 Busy\r\nRetry-After: 2", &busy);
    let second = mock.call();
    assert!(began.elapsed().as_secs() >= 2);
    second.json(
        "200 OK",
        &json!({"choices": [{"message": {"content": PAGE}}]}),
    );
    assert!(
        mock.ready(&id)["logs"]
            .to_string()
            .contains("retrying in 2 s")
    );

    let id = mock.prompt("two");
    (0..5).for_each(|_| mock.call().json("429 Busy\r\nRetry-After: 0", &busy));
    mock.check_failure(
        &id,
        "after 5 attempts, the model's API returned 429 (slow down)",
    );
}

#[test]
fn a_cut_off_reply_is_completed_and_no_half_file_is_written() {
    let mock = Mock::with(&["apps.model=m"]);
    let half = "FILE: a.js\n```js\nlet a =";
    let id = mock.prompt("one");
    mock.call().begin(PAGE).more(half).finish("length");
    let second = mock.call();
    assert!(second.body.contains("Saved files: index.html."));
    drop(second.begin(half).send("data: {\"cho"));
    mock.call().begin(half).more(" 1\n```").finish("stop");
    assert_eq!(page(&mock.ready(&id), "/a.js"), "let a = 1\n");

    let id = mock.prompt("two");
    (0..3).for_each(|_| mock.call().begin(PAGE).more(half).finish("length"));
    let end = mock.check_failure(&id, "the model's reply was cut off");
    assert_eq!(file_names(&mock.fixture, &end), "./index.html");
}

#[test]
fn only_a_reply_that_is_known_to_be_whole_becomes_an_app() {
    let mock = Mock::with(&["apps.model=m"]);
    let half = "FILE: a.js\n```js\nlet a =";
    let id = mock.prompt("one");
    mock.call().begin(PAGE).more(half).finish("unheard_of");
    drop(mock.call().begin(half).send("data: [DONE]\n\n"));
    mock.call().begin("FILE: b.js\n```\n```").finish("stop");
    let end = mock.check_failure(&id, "lacked a.js");
    assert_eq!(file_names(&mock.fixture, &end), "./b.js ./index.html");

    let id = mock.prompt("two");
    mock.call().begin("```html\n<script>f(").finish("stop");
    mock.call()
        .begin("```html\n<link href='a.css'>\n```")
        .finish("STOP");
    let last = mock.call();
    assert!(last.body.contains("missing: a.css"));
    let parts = json!([
        {"type": "thinking", "thinking": [{"type": "text", "text": "hm"}]},
        {"type": "text", "text": "p {}"},
    ]);
    last.begin("FILE: a.css\n```\n")
        .event(&json!({"delta": {"content": parts}}))
        .finish("eos");
    assert_eq!(page(&mock.ready(&id), "/a.css"), "p {}\n");
}

#[test]
fn file_names_that_leave_the_folder_are_refused() {
    let mock = Mock::with(&["apps.model=m"]);
    let repository = mock.fixture.repository();
    shell(
        repository.as_ref(),
        "ln -s /tmp link; echo PRIVATE >.env; git add -f .; git commit -qm two",
    );
    let id = make(
        mock.fixture.url(),
        &json!({"prompt": "a", "repositoryUrl": repository}),
    );
    let call = mock.call();
    assert!(call.body.contains("int main") && !call.body.contains("PRIVATE"));
    // Replacing this script would keep the app from starting.
    let names = [
        "../tmp",
        "/tmp",
        "a/../../tmp",
        "..\\tmp",
        "link",
        "~",
        "C:",
        ".git",
    ]
    .map(|it| format!("{it}/gavel/serve.sh"));
    let files = names
        .each_ref()
        .map(|it| format!("FILE: {it}\n```\nexit 9\n```\n"));
    call.begin(&files.concat()).more(PAGE).finish("stop");
    let app = mock.ready(&id);
    let logs = app["logs"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(Value::as_str);
    let refused = logs.filter_map(|it| Some(it.strip_prefix("Refused ")?.split_once(": ")?.0));
    assert_eq!(Vec::from_iter(refused), names);
    assert!(!file_names(&mock.fixture, &app).contains("serve.sh"));
}

#[test]
fn loosely_formatted_replies_are_understood() {
    let mock = Mock::with(&["apps.model=m"]);
    let id = mock.prompt("one");
    mock.call().begin("What a nice idea!").finish("stop");
    let reply = [
        "<think>\nFILE: draft.js\n```\n```\n</think>Sure:",
        "```html\n<link href='look.css'>\n```\n```css\np {}\n```",
        "### `a.js`\r\n\r\n```js\r\n1\r\n```",
        "```js title=\"b.js\"\n2\n```\n```js\n// src/c.js\n```",
        "**File: README.md**\n```md\n```sh\nls\n```\nEnd\n```",
        "Now open `a.js`:\n```sh\nopen a.js\n```",
    ];
    mock.call().begin(&reply.join("\n")).finish("stop");
    let app = mock.ready(&id);
    assert_eq!(
        file_names(&mock.fixture, &app),
        "./README.md ./a.js ./b.js ./index.html ./look.css ./src/c.js"
    );
    assert_eq!(page(&app, "/a.js"), "1\n");
    assert_eq!(page(&app, "/README.md"), "```sh\nls\n```\nEnd\n");
}

#[test]
fn a_reply_to_a_truncated_prompt_replaces_no_file() {
    let mock = Mock::with(&["apps.model=m", &super::builders::own_cpu()]);
    let old = "<p class=\"note\">One more line of the old page.</p>\n".repeat(800);
    let files = json!([{"name": "index.html", "content": old}]);
    let change = |prompt: &str| {
        make(
            mock.fixture.url(),
            &json!({"prompt": prompt, "files": files}),
        )
    };

    let id = change("streamed");
    let call = mock.call();
    assert!(call.body.contains(r#""include_usage": true"#));
    call.begin(PAGE).finish_with_usage(4096);
    let end = mock.check_failure(&id, "OLLAMA_CONTEXT_LENGTH");
    assert!(!end["logs"].to_string().contains("Wrote"), "{end}");

    // This provider knows neither the option nor streaming.
    let id = change("at once");
    let refusal = json!({"detail": [{"loc": ["body", "stream_options"], "msg": "not permitted"}]});
    mock.call().json("422 Invalid", &refusal);
    let call = mock.call();
    assert!(!call.body.contains("stream_options"));
    let choice = json!({"message": {"content": PAGE}, "finish_reason": "stop"});
    let whole = json!({"choices": [choice], "usage": {"prompt_tokens": 4096}});
    call.json("200 OK", &whole);
    mock.check_failure(&id, "cut the prompt to 4096");

    for (prompt, tokens) in [("whole", old.len() / 4), ("not counted", 0)] {
        let id = change(prompt);
        mock.call().begin(PAGE).finish_with_usage(tokens);
        assert_eq!(page(&mock.ready(&id), "/"), "<h1>Café</h1>\n");
    }
}

/// Speaks Claude Code's `stream-json`: it asks a question, and builds if the answer is right.
const AGENT: &str = r#"#!/bin/sh
read -r task
cat <<'END'
{"type":"assistant","message":{"content":[{"type":"tool_use","name":"Bash","input":{"command":"make"}}]}}
{"type":"user","message":{"content":[{"type":"tool_result","content":"no \u001b[90mtarget\u0007"}]}}
{"type":"stream_event","event":{"delta":{"type":"text_delta","text":"Which target?"}}}
{"type":"assistant","message":{"content":[{"type":"text","text":"Which target?"}]}}
{"type":"result","is_error":false}
END
read -r answer
case $answer in
  *'"content": "all"'*) touch /tmp/built; echo '{"type":"result"}' ;;
  *'"content": "half"'*) touch /tmp/built; echo '{"type":"assistant"}'; exit ;;
  *'"content": "bye"'*) exit ;;
  *) echo '{"type":"result","is_error":true,"result":"no credit"}' ;;
esac
cat"#;

/// Reports its result, and then waits for a server that it has left on the app's port. It ignores
/// SIGINT if the prompt says so.
const LINGERING_AGENT: &str = r#"#!/bin/sh
read -r task
case $task in *stubborn*) trap '' INT ;; esac
mkdir /tmp/test; echo left behind >/tmp/test/index.html
setsid python3 -m http.server -b 127.0.0.1 -d /tmp/test "${PORT:-3000}" 2>/dev/null &
echo written >index.html; touch /tmp/built
echo '{"type":"result","is_error":false}'
while sleep 0.2; do echo '{"type":"system","subtype":"task_progress"}'; done"#;

fn with_agent() -> (WorkspaceFixture, TcpListener) {
    with_agent_script(AGENT)
}

fn with_agent_script(script: &str) -> (WorkspaceFixture, TcpListener) {
    let unused = TcpListener::bind("127.0.0.1:0").unwrap();
    let config = format!(
        "[[workspaces.secrets]]\nname = 'claude'\nurl = 'http://{}'\nheader = 'x-api-key'\nfile = 'key'",
        unused.local_addr().unwrap()
    );
    let files = [
        ("gavel.toml", &*config),
        ("key", KEY),
        ("tools/claude", script),
    ];
    (
        WorkspaceFixture::with(&files, &[&super::builders::own_cpu()]),
        unused,
    )
}

#[test]
fn an_agent_that_changes_nothing_waits_and_then_fails() {
    let (fixture, _api) = with_agent();
    let files = json!([{"name": "index.html", "content": "old"}]);
    let id = make(
        fixture.url(),
        &json!({"profile": "claude-code", "prompt": "a", "files": files}),
    );
    let mut terminal = TerminalClient::at(fixture.url(), &id);
    terminal.sees("Type an answer");
    terminal.types("bye\n");
    let end = when(fixture.url(), &id, "ended");
    assert!(
        end["message"].to_string().contains("changed no files"),
        "{end}"
    );
}

#[test]
fn the_terminal_of_a_coding_agent_shows_its_commands_and_takes_input() {
    let (fixture, _api) = with_agent();
    for (answer, winner) in [
        ("all\n", json!("claude-code")),
        ("none\n", Value::Null),
        ("half\n", Value::Null),
    ] {
        let (path, mut feed) = races::start(&fixture, &["claude-code"]);
        let job = get(fixture.url(), &path).json();
        let id = job["job"]["results"][0]["id"].as_str().unwrap();
        let mut terminal = TerminalClient::at(fixture.url(), id);
        let shown = terminal.sees("Type an answer");
        let counts =
            ["> Bash make", "no target", "Which target?", "{"].map(|it| shown.matches(it).count());
        assert_eq!(counts, [1, 1, 1, 0], "{shown}");
        terminal.types(answer);
        assert_eq!(races::result(&mut feed)["winner"], winner);
    }
}

#[test]
fn agent_that_has_reported_is_done_although_its_command_still_runs() {
    let (fixture, _api) = with_agent_script(LINGERING_AGENT);
    for prompt in ["polite", "stubborn"] {
        let body = json!({"profile": "claude-code", "prompt": prompt});
        let app = when(fixture.url(), &make(fixture.url(), &body), "ready");
        assert_eq!(page(&app, "/"), "written\n");
    }
    let (_, mut feed) = races::start(&fixture, &["claude-code"]);
    assert_eq!(races::result(&mut feed)["winner"], "claude-code");
}

#[test]
fn doctor_names_an_agent_that_does_not_start() {
    let (fixture, _api) = with_agent_script("#!/bin/sh\necho 'no native binary' >&2; exit 1");
    let doctor = || {
        let settings = "GAVEL_WORKSPACES_TOOLS=tools GAVEL_LANGUAGES_ONLY=bash";
        let line = format!("{settings} {GAVEL} doctor --quick | grep 'profile claude-standard'");
        shell(fixture.dir.path(), &line)
    };
    let broken = doctor();
    assert!(
        broken.starts_with("off") && broken.contains("no native binary"),
        "{broken}"
    );
    let agent = fixture.dir.path().join("tools/claude");
    std::fs::write(agent, "#!/bin/sh\ntest \"$1\" = --version").unwrap();
    assert!(doctor().starts_with("ok"));
}
