//! `/api/asyncapi.json`: describes the messages of `/ws`, generated from their Rust types.
//! `deploy/api-check` validates it against a running server.

use std::sync::LazyLock;

use actix_web::{HttpResponse, Responder};
use gavel_service::contests::ClarificationView;
use gavel_service::contests::scoreboards::CompactMessage;
use gavel_service::contests::standings::ScoreboardMessage;
use gavel_service::contests::views::ContestChanged;
use gavel_service::submissions::views::feed::{Queued, Rejudged, Started, Verdict};
use gavel_service::submissions::views::lists::SubmissionLine;
use gavel_service::submissions::views::shapes::{CompileView, PlaceView, RunView};
use gavel_service::workspaces::following::{Build, TerminalOutput};
use gavel_service::workspaces::views::{JobView, WorkspaceView};
use serde_json::{Value, json};
use utoipa::ToSchema;

use super::requests::{Authentication, Payload, Typed};
use super::session::{Complaint, Dropped, Nothing, Warning};
use crate::v1::access::signing_in::Identity;

/// The direction of a message and the common fields that it carries.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Request,
    Notice,
    Progress,
}

/// The document as JSON.
pub(crate) async fn document() -> impl Responder {
    static TEXT: LazyLock<String> = LazyLock::new(|| whole().to_string());
    HttpResponse::Ok()
        .content_type("application/json")
        .body(TEXT.as_str())
}

fn whole() -> Value {
    use Kind::{Notice, Progress, Request};
    let operation =
        |action| json!({"action": action, "channel": {"$ref": "#/channels/ws"}, "messages": []});
    let mut all = Document(json!({
        "asyncapi": "3.0.0",
        "info": {"title": "Gavel's WebSocket", "version": env!("CARGO_PKG_VERSION")},
        "defaultContentType": "application/json",
        "channels": {"ws": {"address": "/ws", "description": "Accepts the same credentials as any HTTP request, or a token in the message authenticate."}},
        "operations": {"receive": operation("receive"), "send": operation("send")},
    }));
    all.add::<Authentication>(Request, "authenticate", "Sets or renews the credentials.");
    all.add::<Identity>(Notice, "authenticated", "The credentials were accepted.");
    all.add::<Payload>(Request, "subscribe", "Subscribes to a topic.");
    all.add::<Payload>(Request, "unsubscribe", "Ends a subscription.");
    all.add::<Nothing>(Request, "ping", "Asks for a pong.");
    all.add::<Queued<'_>>(Notice, "submission_queued", "A submission was queued.");
    all.add::<PlaceView>(Progress, "queue_position", "The queue position changed.");
    all.add::<Started<'_>>(Progress, "judging_started", "A judging attempt started.");
    all.add::<CompileView>(Progress, "compiled", "Compilation finished.");
    all.add::<RunView>(Progress, "run_judged", "A testcase was judged.");
    all.add::<Verdict<'_>>(Progress, "verdict", "The judgement ended.");
    all.add::<Rejudged>(Progress, "rejudged", "A new generation counts.");
    all.add::<ScoreboardMessage>(Notice, "scoreboard", "A scoreboard or its changes.");
    all.add::<CompactMessage>(Notice, "standings", "The same in the compact form.");
    all.add::<SubmissionLine>(
        Notice,
        "submission_changed",
        "A submission list entry changed.",
    );
    all.add::<ContestChanged<'_>>(Notice, "contest_changed", "Parts of a contest changed.");
    all.add::<ClarificationView>(
        Notice,
        "clarification",
        "A question, answer or announcement.",
    );
    all.add::<Typed>(Request, "terminal_input", "Sends input to a terminal.");
    all.add::<Typed>(Request, "terminal_resize", "Resizes a terminal.");
    all.add::<WorkspaceView>(Notice, "workspace", "The state of a workspace.");
    all.add::<TerminalOutput<'_>>(Notice, "terminal_output", "Terminal output.");
    all.add::<Build<'_>>(Notice, "build_bell", "A build's first terminal bell.");
    all.add::<Build<'_>>(Notice, "build_completed", "A build finished.");
    all.add::<JobView>(Notice, "job_completed", "All builds of a race finished.");
    all.add::<Dropped>(Notice, "resync", "Events were dropped: subscribe again.");
    all.add::<Complaint<'_>>(Notice, "error", "A request failed.");
    all.add::<Warning<'_>>(Notice, "warning", "Parameters of a request were ignored.");
    all.add::<Nothing>(Notice, "pong", "The response to a ping.");
    all.0
}

struct Document(Value);

impl Document {
    /// Merges the `allOf` schema of a type with flattened fields into one object schema.
    fn flat(&self, schema: Value) -> Value {
        let Some(parts) = schema["allOf"].as_array() else {
            return schema;
        };
        let mut all = json!({"type": "object"});
        for part in parts {
            let part = part["$ref"]
                .as_str()
                .and_then(|to| self.0.pointer(&to[1..]))
                .unwrap_or(part);
            for (name, field) in part["properties"].as_object().into_iter().flatten() {
                all["properties"][name] = field.clone();
            }
            for name in part["required"].as_array().into_iter().flatten() {
                push(&mut all["required"], name.clone());
            }
        }
        all
    }

    fn add<P: ToSchema>(&mut self, kind: Kind, name: &str, summary: &str) {
        let mut named = Vec::new();
        P::schemas(&mut named);
        for (name, schema) in named {
            self.0["components"]["schemas"][name] = json!(schema);
        }
        let mut payload = self.flat(json!(P::schema()));
        if kind == Kind::Progress {
            require(&mut payload, "submissionId", json!({"type": "string"}));
            require(&mut payload, "generation", json!({"type": "integer"}));
        }
        let mut message = json!({"type": "object"});
        require(&mut message, "type", json!({"const": name}));
        let action = if kind == Kind::Request {
            message["properties"]["payload"] = payload;
            "receive"
        } else {
            let seq = "The position in the event log, or 0 for a message that has none. \
                terminal_output counts the output of its terminal instead.";
            let seq = json!({"type": "integer", "description": seq});
            require(&mut message, "seq", seq);
            require(
                &mut message,
                "at",
                json!({"type": "string", "format": "date-time"}),
            );
            require(&mut message, "payload", payload);
            "send"
        };
        self.0["channels"]["ws"]["messages"][name] =
            json!({"summary": summary, "payload": message});
        let named = json!({"$ref": format!("#/channels/ws/messages/{name}")});
        push(&mut self.0["operations"][action]["messages"], named);
    }
}

fn require(object: &mut Value, name: &str, schema: Value) {
    object["properties"][name] = schema;
    push(&mut object["required"], json!(name));
}

fn push(list: &mut Value, item: Value) {
    match list {
        Value::Array(all) => all.push(item),
        _ => *list = json!([item]),
    }
}
