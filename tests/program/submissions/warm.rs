//! Precompiled preambles and spare compilers give the results of the ordinary commands, keep
//! submissions apart, and are released again.

mod errors;
pub(super) mod jury;
mod preambles;
mod spares;

use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value, json};

use crate::common::http::{get, post};
use crate::common::server::{Options, Server};
use crate::common::waiting::within;

const WAIT_TIMEOUT: Duration = Duration::from_mins(10);

/// How the server with both techniques compiled a source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Compiled {
    Warm,
    /// The warm attempt was discarded.
    Repeated,
    Plainly,
}

/// A server with both techniques and one without.
struct Pair {
    on: Server,
    off: Server,
}

impl Pair {
    fn start(options: Options) -> Self {
        Self {
            off: start(options.clone()),
            on: start(enabled(options)),
        }
    }

    /// Checks that a run has the same result on both servers, and returns it.
    fn check(&self, body: &Value, expected: Compiled) -> Value {
        let (with, compiled) = observe(&self.on, || run(&self.on, body));
        let (without, plainly) = observe(&self.off, || run(&self.off, body));
        assert!(without["compile"]["message"].is_string(), "{without}");
        for field in ["/outcome", "/stdout", "/stderr", "/compile/message"] {
            assert_eq!(with.pointer(field), without.pointer(field), "{body}");
        }
        assert_eq!((compiled, plainly), (expected, Compiled::Plainly), "{body}");
        with
    }
}

fn only(language: &str) -> Options {
    Options::default().with(&format!("languages.only={language}"))
}

pub(super) fn enabled(options: Options) -> Options {
    let options = options.with("warm.preamble_cache=8GiB");
    options.with("warm.spare_compilers=4")
}

/// Starts a server with one slot in use at a time, and waits for its toolchains.
fn start(options: Options) -> Server {
    let options = options
        .with("pools.container.max_concurrent=1")
        .with("canary.interval=0s")
        .with("admission.user_bucket.burst=10000");
    let server = Server::start(options);
    within("the toolchains are prepared", WAIT_TIMEOUT, || {
        let text = get(server.url(), "/api/v1/languages").text;
        !text.contains("\"testing\"") && !text.contains("\"preparing\":true")
    });
    server
}

/// The sum of the series whose name or labels contain `part`.
pub(super) fn metric(server: &Server, part: &str) -> usize {
    let text = get(server.url(), "/metrics").text;
    let series = text.lines().filter(|line| !line.starts_with('#'));
    let value = |line: &str| line.rsplit(' ').next().unwrap().parse::<usize>().unwrap();
    series.filter(|line| line.contains(part)).map(value).sum()
}

fn observe(server: &Server, work: impl FnOnce() -> Value) -> (Value, Compiled) {
    let counts = || ["result=\"used\"", "result=\"repeated\""].map(|it| metric(server, it));
    let before = counts();
    let result = work();
    let compiled = match counts() {
        after if after == before => Compiled::Plainly,
        after if after[1] == before[1] => Compiled::Warm,
        _ => Compiled::Repeated,
    };
    (result, compiled)
}

fn program(language: &str, source: &str) -> Value {
    json!({"language": language, "source": source})
}

fn run(server: &Server, body: &Value) -> Value {
    finish(server, "/api/v1/runs", body)
}

/// Creates a run or a submission, and returns it when it is done.
pub(super) fn finish(server: &Server, route: &str, body: &Value) -> Value {
    let created = post(server.url(), route, body, &[]);
    assert_eq!(created.status, 202, "{created:?}");
    let path = format!("{route}/{}", created.json()["id"].as_str().unwrap());
    let read = || get(server.url(), &path).json();
    within("the job is done", WAIT_TIMEOUT, || {
        read()["status"] == "done"
    });
    read()
}

/// Makes a preamble recur, and waits until it is precompiled. Both sources contain `hush`.
fn precompile(server: &Server, language: &str, preamble: &str) {
    for main in ["// hush\nint main() {}", "#define hush\nint main() {}"] {
        let ran = run(server, &program(language, &format!("{preamble}{main}")));
        assert_eq!(ran["outcome"], "OK", "{ran}");
    }
    let lines = preamble.replace(' ', "");
    let header = format!("#pragmaGCCpush_options\n{lines}#pragmaGCCpop_options\n");
    within("the preamble is precompiled", WAIT_TIMEOUT, || {
        assert!(!server.log().contains("was not precompiled"));
        let all = stored(server);
        let mut texts = all
            .iter()
            .flat_map(|it| std::fs::read_to_string(it.join("header.h")));
        texts.any(|text| text.replace(' ', "") == header)
            && metric(server, "gavel_preambles") == all.len()
    });
}

/// The directories of the precompiled preambles.
fn stored(server: &Server) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(server.data().join("prepared/preambles"));
    entries
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path())
        .collect()
}

fn wait_for_spare(server: &Server, language: &str) {
    let gauge = format!("gavel_spare_compilers{{language=\"{language}\"");
    within("a spare compiler is ready", WAIT_TIMEOUT, || {
        assert!(!server.log().contains("failed to start a spare"));
        metric(server, &gauge) > 0
    });
}
