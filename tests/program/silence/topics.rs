//! Subscribes to every topic of the WebSocket API. The topics come from the AsyncAPI document, so
//! a new one is covered without a change here.

use serde_json::{Map, Value, json};

use super::marks::{Inventory, Sightings};
use crate::common::feed::Feed;
use crate::common::http::get;
use crate::common::people::Caller;

const SUBSCRIPTION: &str = "/channels/ws/messages/subscribe/payload/properties/payload/properties";
const MAX_SUBSCRIPTIONS: usize = 64;

/// The connections of one caller.
pub(super) struct Listener(Vec<Feed>);

impl Listener {
    /// Subscribes to every target, with each option.
    pub(super) fn subscribe(url: &str, who: &Caller, inventory: &Inventory) -> Self {
        let document = get(url, "/api/asyncapi.json").json();
        let fields = document.pointer(SUBSCRIPTION).unwrap().as_object().unwrap();
        let topics = topics(fields, inventory);
        let mut feeds = Vec::new();
        // Each option has its own connections, because a second subscription replaces the first.
        for option in options(fields) {
            for chunk in topics.chunks(MAX_SUBSCRIPTIONS) {
                let mut feed = who.feed(url).unwrap();
                for (field, id) in chunk {
                    let mut payload = option.clone();
                    payload[field] = json!(id);
                    feed.send(&json!({"type": "subscribe", "payload": payload}));
                }
                feeds.push(feed);
            }
        }
        Self(feeds)
    }

    /// Searches all that has arrived, and closes the connections.
    pub(super) fn finish(self, inventory: &Inventory, sightings: &mut Sightings) {
        for mut feed in self.0 {
            feed.send(&json!({"type": "ping"}));
            for message in feed.until("pong") {
                assert_ne!(message["payload"]["code"], "rate_limited", "{message}");
                let request = format!("{} {}", message["type"], message["payload"]["subscription"]);
                inventory.search(&message.to_string(), &request, sightings);
            }
        }
    }
}

/// Pairs each field that names a topic with the id of each target that it could mean.
fn topics<'a>(fields: &'a Map<String, Value>, inventory: &'a Inventory) -> Vec<(&'a str, &'a str)> {
    let mut topics = Vec::new();
    for field in fields.keys().filter(|it| it.ends_with("Id")) {
        let kinds: &[&str] = match field.as_str() {
            "contestId" => &["contests"],
            "submissionId" | "runId" => &["submissions", "runs"],
            "workspaceId" | "jobId" => &["workspaces"],
            _ => panic!("say which targets {field} can name"),
        };
        let targets = inventory.targets.iter();
        let targets = targets.filter(|it| kinds.contains(&it.kind));
        topics.extend(targets.map(|it| (field.as_str(), it.id.as_str())));
    }
    topics
}

/// Returns the plain subscription, that of the jury, and one for each switch.
fn options(fields: &Map<String, Value>) -> Vec<Value> {
    let is_switch = |schema: &Value| schema["type"].to_string().contains("boolean");
    let switches = fields.iter().filter(|(_, schema)| is_switch(schema));
    let switches = switches.map(|(name, _)| json!({name: true}));
    let others = [json!({"since": 0}), json!({"view": "jury"})];
    others.into_iter().chain(switches).collect()
}
