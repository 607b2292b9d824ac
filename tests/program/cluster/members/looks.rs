//! Helpers that inspect the state of members.

use serde_json::{Value, json};

use crate::cluster::fixture::client::{self, Program, Reply, random};
use crate::cluster::fixture::member::{Member, Start};

impl Start {
    /// Sets a configuration key.
    pub(crate) fn set(mut self, key_and_value: &str) -> Self {
        self.arguments
            .extend(["--set".to_owned(), key_and_value.to_owned()]);
        self
    }
}

/// Returns a member's status as this gateway knows it, or `None` if there is no recent report.
fn says(gateway: &Member, role: &str, name: &str) -> Option<Value> {
    let system = system(gateway);
    let members = system["cluster"]["members"].as_array().unwrap();
    let is_it = |member: &&Value| member["role"] == role && member["name"] == name;
    members.iter().find(is_it).cloned()
}

/// Returns the number of running judgements that a judgehost reports.
pub(super) fn running(gateway: &Member, host: &str) -> usize {
    let message = says(gateway, "judgehost", host);
    message
        .and_then(|message| Some(message["running"].as_array()?.len()))
        .unwrap_or(0)
}

/// `/api/v1/system`.
pub(crate) fn system(gateway: &Member) -> Value {
    get(gateway, "/api/v1/system").json()
}

/// Sends a GET to a gateway that must respond.
pub(super) fn get(gateway: &Member, path: &str) -> Reply {
    let name = &gateway.start.name;
    client::get(gateway.url(), path).unwrap_or_else(|| panic!("{name} does not answer"))
}

/// A submission as a gateway shows it.
pub(crate) fn view(gateway: &Member, id: &str) -> Value {
    let reply = get(gateway, &format!("/api/v1/submissions/{id}"));
    assert_eq!(reply.status, 200, "{reply:?}");
    reply.json()
}

/// Returns the name of the judgehost that produced the verdict.
pub(crate) fn judged_by(gateway: &Member, id: &str) -> String {
    let view = view(gateway, id);
    let host = view["provenance"]["judgehost"].as_str();
    host.unwrap_or_else(|| panic!("{view}")).to_owned()
}

/// Returns a gateway's count of duplicate verdicts.
pub(super) fn duplicates(gateway: &Member) -> f64 {
    gateway.metric("gavel_duplicate_verdicts_total")
}

/// Submits as the given user and returns the response, whatever its status.
pub(super) fn submit_as(gateway: &Member, user: &str, program: &Program) -> Reply {
    let body = json!({
        "problem": program.problem, "language": program.language, "source": program.source,
        "priority": program.priority,
    });
    let request = ureq::Agent::config_builder()
        .http_status_as_error(false)
        .timeout_global(Some(std::time::Duration::from_secs(20)))
        .proxy(None)
        .build()
        .new_agent()
        .post(format!("{}/api/v1/submissions", gateway.url()))
        .content_type("application/json")
        .header("x-gavel-user", user)
        .header("idempotency-key", random());
    let mut response = request.send(body.to_string().as_bytes()).unwrap();
    let retry_after = response.headers().get("retry-after");
    Reply {
        status: response.status().as_u16(),
        retry_after: retry_after.map(|value| value.to_str().unwrap().to_owned()),
        text: response.body_mut().read_to_string().unwrap(),
    }
}
