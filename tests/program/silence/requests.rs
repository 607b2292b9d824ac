//! Sends every route of every API for every target. The routes come from the source of the APIs,
//! and their parameters from the OpenAPI document, so a new one is covered without a change here.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::marks::{Class, Inventory, PREFIX, Sightings, Target};
use crate::common::http::{Client, Response, get};
use crate::common::people::Caller;
use crate::common::routes;
use crate::contests::contest_api::COLLECTIONS;

/// The id of no object. It has a valid form for every kind.
const ABSENT: &str = "01900000-0000-7000-8000-000000000000";

/// The collections in which the owners have nothing, because only a cluster, a failure or the
/// server itself fills them.
const WITHOUT_TARGETS: [&str; 6] = [
    "members",
    "gateways",
    "feeds",
    "dead-letters",
    "languages",
    "assets",
];

/// The values of query parameters that name no target.
const OPTIONS: [(&str, &str); 7] = [
    ("search", PREFIX),
    ("view", "jury"),
    ("kind", "group"),
    ("tenant", "school"),
    ("tenant", "operator"),
    ("owner", "school"),
    ("owner", "operator"),
];

struct Request {
    line: String,
    body: Value,
    /// The request with `{}` in place of its target. Such requests should get equal responses.
    form: String,
    target: Option<Target>,
}

/// All requests about the present targets.
pub(super) struct Walk<'a> {
    client: Client,
    inventory: &'a Inventory,
    requests: Vec<Request>,
}

impl<'a> Walk<'a> {
    pub(super) fn new(url: &str, inventory: &'a Inventory) -> Self {
        let mut walk = Self {
            client: Client::new(url),
            inventory,
            requests: Vec::new(),
        };
        let document = get(url, "/api/openapi.json").json();
        for route in routes::of_all_apis() {
            let (method, path) = route.split_once(' ').unwrap();
            let described = &document["paths"][path][method.to_lowercase()];
            if path != "/ws" {
                walk.add_route(&route, &described["parameters"]);
            }
        }
        walk.add_bodies();
        walk
    }

    /// Sends every request. Returns those whose response shows that a hidden target exists.
    pub(super) fn send_all(&self, who: &Caller, sightings: &mut Sightings) -> Vec<String> {
        let mut of_absent = BTreeMap::new();
        let mut differences = BTreeMap::new();
        for request in &self.requests {
            let response = self.send(who, request, sightings);
            let Some(target) = &request.target else {
                continue;
            };
            let outcome = outcome(&response, target);
            if target.id.ends_with(ABSENT) {
                of_absent.insert(&request.form, outcome);
            } else if self.is_hidden(target, who) && of_absent[&request.form] != outcome {
                let Request { line, body, .. } = request;
                let expected = &of_absent[&request.form];
                let difference = format!("{line} {body} gives {outcome}, and not {expected}");
                differences.insert(&request.form, difference);
            }
        }
        differences.into_values().collect()
    }

    /// Sends the requests that change nothing.
    pub(super) fn send_reads(&self, who: &Caller, sightings: &mut Sightings) {
        for request in &self.requests {
            if request.line.starts_with("GET ") {
                self.send(who, request, sightings);
            }
        }
    }

    fn send(&self, who: &Caller, request: &Request, sightings: &mut Sightings) -> Response {
        let Request { line, body, .. } = request;
        let response = self.client.ask(line, &who.headers(), body);
        let response = response.unwrap_or_else(|error| panic!("{line}: {error}"));
        assert!(
            ![429, 500].contains(&response.status),
            "{line}: {response:?}"
        );
        let whole = format!("{:?} {}", response.headers, response.text);
        self.inventory
            .search(&whole, &format!("{line} {body}"), sightings);
        response
    }

    fn is_hidden(&self, target: &Target, who: &Caller) -> bool {
        // Some outsiders belong to the owners' tenants.
        target.kind != "tenants" && !self.inventory.may_show(target.class, who)
    }

    /// Returns the targets that the id after a collection or in a parameter can mean. The first
    /// does not exist.
    fn targets(&self, collection: &str) -> Vec<Target> {
        let kinds: &[&str] = match collection {
            "submissions" | "submission" | "runs" => &["submissions", "runs"],
            "workspaces" | "status" | "jobs" => &["workspaces"],
            _ => &[collection],
        };
        let absent = Target {
            kind: "",
            id: match collection {
                "accounts" => format!("school/{ABSENT}"),
                _ => ABSENT.to_owned(),
            },
            class: Class::Secret,
            parts: BTreeMap::new(),
        };
        let existing = self.inventory.targets.iter();
        let existing = existing.filter(|it| kinds.contains(&it.kind)).cloned();
        [absent].into_iter().chain(existing).collect()
    }

    fn add_route(&mut self, route: &str, parameters: &Value) {
        let route = route.replace("users/{tenant}/{name}", "users/{account}");
        let parameters = parameters.as_array().map_or(&[][..], Vec::as_slice);
        let takes = |name: &str| parameters.iter().any(|it| it["name"] == name);
        let options = OPTIONS.iter().filter(|(name, _)| takes(name));
        let mut forms = Vec::from_iter(options.map(|(name, it)| format!("{route}?{name}={it}")));
        forms.push(route.replace("/event-feed", "/event-feed?stream=false"));
        let body = body_of(&route);
        let Some((above, rest)) = route.split_once("/{") else {
            self.add_filters(&route, takes);
            self.requests.extend(forms.into_iter().map(|line| Request {
                form: line.clone(),
                line,
                body: body.clone(),
                target: None,
            }));
            return;
        };
        let placeholder = rest.split_once('}').unwrap().0;
        let collection = match placeholder {
            "account" => "accounts",
            _ => above.rsplit('/').next().unwrap(),
        };
        let is_covered = self.targets(collection).len() > 1 || comes_later(collection);
        assert!(
            is_covered || WITHOUT_TARGETS.contains(&collection),
            "let the owners create something for {route}"
        );
        for form in forms {
            let form = form.replacen(&format!("{{{placeholder}}}"), "{}", 1);
            for form in with_fixed_parts(&form, parameters) {
                self.add(collection, &form, &body);
            }
        }
    }

    /// Adds a request for each target that a list can be asked for.
    fn add_filters(&mut self, route: &str, takes: impl Fn(&str) -> bool) {
        for (name, collection) in [
            ("contest", "contests"),
            ("problem", "problems"),
            ("submission", "submissions"),
            ("ids", "submissions"),
            ("user", "users"),
        ] {
            if takes(name) {
                self.add(collection, &format!("{route}?{name}={{}}"), &body_of(route));
            }
        }
        if route == "GET /judge0/submissions/batch" {
            self.add("runs", &format!("{route}?tokens={{}}"), &Value::Null);
        }
    }

    /// Adds the requests that name their target in the body.
    fn add_bodies(&mut self) {
        let attempt = json!({"language": "bash", "source": "", "problem": "{}"});
        let entry = json!({"language": "bash", "source": "", "problem": "{problem}",
            "contest": "{}", "team": "{team}"});
        let listing = json!({"name": "Copy", "startTime": "2999-01-09T09:00:00Z", "duration": "1h",
            "problems": [{"id": "{}"}]});
        let file = json!({"name": "Copy", "start_time": "2999-01-09T09:00:00Z", "duration": "1h",
            "problems": [{"id": "{}"}]});
        let penalty = json!({"type": "penalty", "contest": "{}", "team": "{team}", "minutes": 1, "reason": "r"});
        let ignore = json!({"type": "ignore", "submission": "{}", "reason": "r"});
        for (collection, path, body) in [
            ("problems", "submissions/batch", json!({"items": [attempt]})),
            ("problems", "submissions", attempt),
            ("problems", "contests", listing),
            ("problems", "contest-imports?dryRun=true", file),
            ("problems", "rejudgings", json!({"problem": "{}"})),
            ("contests", "submissions/batch", json!({"items": [entry]})),
            ("contests", "submissions", entry),
            ("contests", "rejudgings", json!({"contest": "{}"})),
            ("contests", "decisions", penalty),
            ("submissions", "decisions", ignore),
        ] {
            self.add(collection, &format!("POST /api/v1/{path}"), &body);
        }
    }

    /// Adds a request for each target of a collection, whose id replaces `{}`.
    fn add(&mut self, collection: &str, form: &str, body: &Value) {
        for target in self.targets(collection) {
            let named_in_body = |text: &str| text.replace("\"{}\"", &json!(target.id).to_string());
            let filled = with_parts(&named_in_body(&body.to_string()), &target);
            self.requests.push(Request {
                line: with_parts(&form.replace("{}", &target.id), &target),
                body: serde_json::from_str(&filled).unwrap(),
                form: format!("{form} {body}"),
                target: Some(target),
            });
        }
    }
}

/// Whether the targets of a collection arise only once a contest runs.
fn comes_later(collection: &str) -> bool {
    ["rejudgings", "decisions"].contains(&collection)
}

/// Returns a body that is valid for the route, if an empty one would be refused too early.
fn body_of(route: &str) -> Value {
    if !route.starts_with('P') {
        return Value::Null;
    }
    match route.rsplit('/').next().unwrap() {
        "clone" => json!({"name": "Copy", "startTime": "2999-01-09T09:00:00Z"}),
        "preview" => json!({"contest": {}}),
        // An empty body would start a workspace.
        "workspaces" => json!({"profile": ""}),
        "clarifications" | "announcements" | "answer" => json!({"text": "Hello"}),
        "undo" | "admit" => json!({"reason": "r"}),
        _ => json!({}),
    }
}

/// Fills the placeholders whose values are the same for all targets.
fn with_fixed_parts(form: &str, parameters: &[Value]) -> Vec<String> {
    let others = ["access", "account", "state", "scoreboard"];
    let file = parameters.iter().find(|it| it["name"] == "file");
    let files = file.and_then(|it| it["schema"]["enum"].as_array());
    let files = files.map_or(vec!["1.in"], |all| {
        Vec::from_iter(all.iter().filter_map(Value::as_str))
    });
    let hash = "0".repeat(64);
    let mut forms = vec![form.replace("{endpoint}/{object}", "{collection}")];
    for (placeholder, values) in [
        ("{endpoint}", [&COLLECTIONS[..], &others].concat()),
        ("{endpoint:problems}", vec!["problems"]),
        (
            "{collection}",
            vec![
                "teams/{team}",
                "problems/{problem}",
                "clarifications/{clarification}",
            ],
        ),
        ("{file}", files),
        ("{number}", vec!["1", "2"]),
        ("{ordinal}", vec!["2"]),
        ("{generation}", vec!["1"]),
        ("{object}", vec![ABSENT]),
        ("{submission}", vec![ABSENT]),
        ("{hash}", vec![hash.as_str()]),
    ] {
        let filled = forms.iter().flat_map(|form| {
            let values = values.iter();
            values.map(move |value| form.replace(placeholder, value))
        });
        forms = filled.collect();
        forms.dedup();
    }
    forms
}

/// Fills the placeholders for the parts of a target.
fn with_parts(text: &str, target: &Target) -> String {
    let mut text = text.to_owned();
    for (placeholder, collection) in [
        ("{team}", "teams"),
        ("{problem}", "problems"),
        ("{name}", "members"),
        ("{clarification}", "clarifications"),
    ] {
        let id = target.parts.get(collection).map_or(ABSENT, String::as_str);
        text = text.replace(placeholder, id);
    }
    text
}

/// Returns the status and the error of a response, without the ids that it repeats.
fn outcome(response: &Response, target: &Target) -> String {
    let body: Value = serde_json::from_str(&response.text).unwrap_or_default();
    let error = body.pointer("/items/0/error").unwrap_or(&body);
    let mut outcome = format!("{} {} {}", response.status, error["code"], error["message"]);
    for id in [&target.id].into_iter().chain(target.parts.values()) {
        outcome = outcome.replace(id, ABSENT);
    }
    outcome
}
