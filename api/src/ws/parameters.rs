//! Describes a client's message for the `error` and `warning` that respond to it: the subscription
//! that it names, and the parameters that have no effect.

use serde::Serialize;
use serde_json::{Map, Value};
use utoipa::ToSchema;

/// The most parameters that one warning lists.
const LISTED: usize = 16;
/// The most characters of a name or an id that a response repeats.
const REPEATED: usize = 256;

/// The fields of a client's message that identify a subscription, as the client wrote them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SubscriptionName {
    #[serde(skip_serializing_if = "Option::is_none")]
    submission_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    run_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    job_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    workspace_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    contest_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    view: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    submissions: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    updates: Option<bool>,
}

impl SubscriptionName {
    /// Names a run in both ways in which a client may have subscribed to it.
    pub(crate) fn of_run(id: String) -> Self {
        Self {
            submission_id: Some(id.clone()),
            run_id: Some(id),
            ..Self::default()
        }
    }

    /// Reads the name from a payload, which may be invalid. Returns `None` if it names nothing.
    pub(super) fn of(payload: &Map<String, Value>) -> Option<Self> {
        let text = |name: &str| Some(format!("{:.REPEATED$}", payload.get(name)?.as_str()?));
        let name = Self {
            submission_id: text("submissionId"),
            run_id: text("runId"),
            job_id: text("jobId"),
            workspace_id: text("workspaceId"),
            contest_id: text("contestId"),
            view: text("view"),
            submissions: payload.get("submissions").and_then(Value::as_bool),
            updates: payload.get("updates").and_then(Value::as_bool),
        };
        (name != Self::default()).then_some(name)
    }
}

/// The kinds of subscription, which differ in their parameters.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    Submission,
    Board,
    Submissions,
    Contest,
    Workspace,
}

impl Kind {
    const ALL: [Self; 5] = [
        Self::Submission,
        Self::Board,
        Self::Submissions,
        Self::Contest,
        Self::Workspace,
    ];

    /// The fields that can hold the id. The first that a payload has is used.
    fn ids(self) -> &'static [&'static str] {
        match self {
            Self::Submission => &["submissionId", "runId"],
            Self::Board | Self::Submissions | Self::Contest => &["contestId"],
            Self::Workspace => &["workspaceId", "jobId"],
        }
    }

    fn options(self) -> &'static [&'static str] {
        match self {
            Self::Submission => &["since", "queue"],
            Self::Board => &[
                "view",
                "since",
                "cursor",
                "from",
                "to",
                "team",
                "group",
                "organization",
                "search",
                "compact",
                "pieceBytes",
            ],
            Self::Submissions => &["submissions"],
            Self::Contest => &["updates"],
            Self::Workspace => &["binary", "terminals"],
        }
    }

    fn has(self, name: &str) -> bool {
        self.ids().contains(&name) || self.options().contains(&name)
    }
}

/// Lists the parameters of a payload that have no effect. Without a `kind`, only unknown ones are
/// listed.
pub(super) fn ignored(payload: &Map<String, Value>, kind: Option<Kind>) -> Vec<String> {
    let is_used = |name: &str, value: &Value| {
        if !Kind::ALL.iter().any(|kind| kind.has(name)) {
            return false;
        }
        let Some(kind) = kind else { return true };
        let is_set = |id: &&&str| payload.get(**id).is_some_and(|it| !it.is_null());
        // Null and false ask for nothing, and generated clients send them for unset fields.
        matches!(value, Value::Null | Value::Bool(false))
            || kind.options().contains(&name)
            || kind.ids().iter().find(is_set) == Some(&name)
    };
    let ignored = payload.iter().filter(|(name, value)| !is_used(name, value));
    listed(ignored.map(|(name, _)| name))
}

/// Limits the number and the length of names.
pub(super) fn listed<'a>(names: impl Iterator<Item = &'a String>) -> Vec<String> {
    let short = names.map(|name| format!("{name:.REPEATED$}"));
    short.take(LISTED).collect()
}
