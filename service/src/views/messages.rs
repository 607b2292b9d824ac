//! The results that replies and feeds carry over RabbitMQ.

use actors::store::SubmissionView as Stored;
use cluster::intake::Outcome;
use cluster::outbound::Outputs;
use judging::audiences::Audience;
use judging::judgements::VerdictReport;
use serde_json::{Map, Value};

use super::snippets::{self, SnippetView};
use crate::RunState;

/// The maximum size of a run's standard output in a message, and of its standard error. Even with
/// every byte escaped, both fit into the 16 MiB that RabbitMQ 4 allows.
const MAX_OUTPUT_BYTES: usize = 1 << 20;

/// Describes a finished submission or run, without anything that only staff may see.
pub fn outcome(found: Stored, report: VerdictReport, outputs: Outputs) -> Outcome {
    if !found.submission.is_snippet() {
        return Outcome::of_submission(&found.submission, &report);
    }
    let (run, judgement) = (found.submission.clone(), report.judgement);
    let mut view = SnippetView::from(&RunState::of(found, Some(report), Audience::Owner));
    match outputs {
        Outputs::Included => view.outputs.truncate(MAX_OUTPUT_BYTES),
        Outputs::Omitted => view.outputs = snippets::Outputs::default(),
    }
    let fields = match serde_json::to_value(view) {
        Ok(Value::Object(fields)) => fields,
        _ => Map::new(),
    };
    Outcome::of_run(&run, judgement, fields)
}
