//! `/api/asyncapi.json`: the messages of `/ws`, described by the types that are sent. `deploy/api-check` holds it against a running server.

use std::sync::LazyLock;

use actix_web::{HttpResponse, Responder};
use serde_json::{Value, json};
use utoipa::ToSchema;

use super::requests::{Payload, Typed};
use super::session::{Complaint, Dropped, Nothing};
use crate::service::views::feed::{Queued, Started, Verdict};
use crate::service::views::lists::SubmissionLine;
use crate::service::views::shapes::{CompileView, PlaceView, RunView};
use crate::service::views::standings::ScoreboardMessage;
use crate::service::views::workspaces::{JobView, WorkspaceView};
use crate::service::workspaces::following::{Build, TerminalOutput};

/// Who sends a message, and what it has beside its own fields.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Request,
    Notice,
    Progress,
}

/// The document as JSON.
pub(super) async fn document() -> impl Responder {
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
        "channels": {"ws": {"address": "/ws", "description": "Opened with the same proofs as any request."}},
        "operations": {"receive": operation("receive"), "send": operation("send")},
    }));
    all.add::<Payload>(Request, "subscribe", "Follows a submission or a board.");
    all.add::<Payload>(Request, "unsubscribe", "Follows it no more.");
    all.add::<Nothing>(Request, "ping", "Asks for a pong.");
    all.add::<Queued<'_>>(Notice, "submission_queued", "It was accepted.");
    all.add::<PlaceView>(Progress, "queue_position", "It moved in the queue.");
    all.add::<Started<'_>>(Progress, "judging_started", "An attempt began.");
    all.add::<CompileView>(Progress, "compiled", "Compiling ended.");
    all.add::<RunView>(Progress, "run_judged", "A testcase was judged.");
    all.add::<Verdict<'_>>(Progress, "verdict", "The judgement ended.");
    all.add::<ScoreboardMessage>(Notice, "scoreboard", "A board, or its changes.");
    all.add::<SubmissionLine>(Notice, "submission_changed", "A line of a list.");
    all.add::<Typed>(Request, "terminal_input", "Types into a terminal.");
    all.add::<Typed>(Request, "terminal_resize", "Gives it another size.");
    all.add::<WorkspaceView>(Notice, "workspace", "How a workspace stands.");
    all.add::<TerminalOutput<'_>>(Notice, "terminal_output", "What it wrote.");
    all.add::<Build<'_>>(Notice, "build_bell", "Its first bell.");
    all.add::<Build<'_>>(Notice, "build_completed", "It has ended.");
    all.add::<JobView>(Notice, "job_completed", "All of a race have ended.");
    all.add::<Dropped>(Notice, "resync", "Events were dropped: subscribe again.");
    all.add::<Complaint<'_>>(Notice, "error", "Something was refused.");
    all.add::<Nothing>(Notice, "pong", "The answer to a ping.");
    all.0
}

struct Document(Value);

impl Document {
    /// One object for a type that has the fields of another among its own.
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
            require(&mut message, "seq", json!({"type": "integer"}));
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
