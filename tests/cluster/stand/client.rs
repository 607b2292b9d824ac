//! Well-behaved clients, which retry at other gateways with the same idempotency key until they get
//! a 202.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::member::Directory;

/// An HTTP response.
#[derive(Clone, Debug)]
pub(crate) struct Reply {
    pub(crate) status: u16,
    pub(crate) retry_after: Option<String>,
    pub(crate) text: String,
}

impl Reply {
    /// The body as JSON.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Returns the id of the accepted submission.
    pub(crate) fn id(&self) -> String {
        assert_eq!(self.status, 202, "{self:?}");
        self.json()["id"].as_str().unwrap().to_owned()
    }
}

fn agent() -> &'static ureq::Agent {
    static AGENT: OnceLock<ureq::Agent> = OnceLock::new();
    AGENT.get_or_init(|| impatient(Duration::from_secs(20)))
}

/// Returns an HTTP client with the given timeout.
pub(crate) fn impatient(after: Duration) -> ureq::Agent {
    ureq::Agent::config_builder()
        .http_status_as_error(false)
        .timeout_global(Some(after))
        .proxy(None)
        .build()
        .new_agent()
}

fn reply(response: Result<ureq::http::Response<ureq::Body>, ureq::Error>) -> Option<Reply> {
    let mut response = response.ok()?;
    let retry_after = response.headers().get("retry-after");
    Some(Reply {
        status: response.status().as_u16(),
        retry_after: retry_after.map(|value| value.to_str().unwrap().to_owned()),
        text: response.body_mut().read_to_string().ok()?,
    })
}

/// Sends a GET for `path`. Returns `None` if there is no response.
pub(crate) fn get(base: &str, path: &str) -> Option<Reply> {
    reply(agent().get(format!("{base}{path}")).call())
}

/// A program to submit.
#[derive(Clone, Debug)]
pub(crate) struct Program {
    pub(crate) problem: &'static str,
    pub(crate) language: &'static str,
    pub(crate) source: String,
    /// `high`, `normal` or `low`.
    pub(crate) priority: &'static str,
    /// The expected verdict.
    pub(crate) verdict: &'static str,
}

impl Program {
    /// Returns a correct program that adds two numbers. `mark` becomes a comment that makes the
    /// source unique.
    pub(crate) fn right(mark: &str) -> Self {
        Self {
            problem: "sum",
            language: "bash",
            source: format!("# {mark}\nread -r a b\necho $((a + b))\n"),
            priority: "normal",
            verdict: "AC",
        }
    }

    /// Returns a program that prints a wrong sum.
    pub(crate) fn wrong(mark: &str) -> Self {
        Self {
            source: format!("# {mark}\nread -r a b\necho $((a - b))\n"),
            verdict: "WA",
            ..Self::right(mark)
        }
    }

    /// Returns a correct program that sleeps for `seconds` on each testcase of the problem with the
    /// long time limit.
    pub(crate) fn asleep(mark: &str, seconds: f64) -> Self {
        Self {
            problem: "patience",
            source: format!("# {mark}\nread -r a\nsleep {seconds}\necho \"$a\"\n"),
            ..Self::right(mark)
        }
    }

    /// Sets the priority.
    pub(crate) fn of_priority(mut self, priority: &'static str) -> Self {
        self.priority = priority;
        self
    }
}

/// Submits once. Returns `None` if there is no response.
pub(crate) fn submit(base: &str, program: &Program, key: Option<&str>) -> Option<Reply> {
    submit_by(agent(), base, program, key)
}

/// Submits once with the timeout of `agent`.
pub(crate) fn submit_by(
    agent: &ureq::Agent,
    base: &str,
    program: &Program,
    key: Option<&str>,
) -> Option<Reply> {
    let body = json!({
        "problem": program.problem, "language": program.language, "source": program.source,
        "priority": program.priority,
    });
    let mut request = agent
        .post(format!("{base}/api/v1/submissions"))
        .content_type("application/json");
    if let Some(key) = key {
        request = request.header("idempotency-key", key);
    }
    // Each submission has its own user, so that per-user rate limits do not apply.
    let user = key.map_or_else(random, str::to_owned);
    request = request.header("x-gavel-user", &user);
    reply(request.send(body.to_string().as_bytes()))
}

/// A submission that a gateway has acknowledged.
#[derive(Clone, Debug)]
pub(crate) struct Acknowledged {
    pub(crate) id: String,
    pub(crate) verdict: &'static str,
    /// The number of earlier requests that did not get a 202.
    pub(crate) refused: u32,
}

/// Submits to the gateways of `directory` in turn, starting with `first`, until one accepts.
/// Returns `None` on timeout.
pub(crate) fn submit_until_taken(
    directory: &Directory,
    first: usize,
    program: &Program,
    patience: Duration,
) -> Option<Acknowledged> {
    let deadline = Instant::now() + patience;
    let key = random();
    let mut refused = 0;
    while Instant::now() < deadline {
        let gateways: Vec<String> = directory.lock().values().cloned().collect();
        let at = first + refused as usize;
        let gateway = gateways.get(at % gateways.len().max(1));
        let reply = gateway.and_then(|gateway| submit(gateway, program, Some(&key)));
        match reply {
            Some(reply) if reply.status == 202 => {
                return Some(Acknowledged {
                    id: reply.id(),
                    verdict: program.verdict,
                    refused,
                });
            }
            // A permanent error is a bug in the test.
            Some(reply) => assert!(
                matches!(reply.status, 429 | 500 | 502 | 503),
                "{reply:?} to {program:?}"
            ),
            None => {}
        }
        refused += 1;
        std::thread::sleep(Duration::from_millis(100));
    }
    None
}

/// Returns a unique word.
pub(crate) fn random() -> String {
    uuid::Uuid::now_v7().simple().to_string()
}
