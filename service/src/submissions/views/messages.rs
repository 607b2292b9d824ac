//! The results that replies and feeds carry over RabbitMQ.

use actors::problems::ProblemLibrary;
use cluster::intake::ResultPayload;
use cluster::outbound::OutputInclusion;
use judging::audiences::Audience;
use judging::judgements::VerdictReport;
use serde_json::{Map, Value};
use store::SubmissionView as Stored;

use super::achieved;
use crate::RunState;
use crate::runs::views::standalone::SnippetView;

/// The maximum size of a run's standard output in a message, and of its standard error. Even with
/// every byte escaped, both fit into the 16 MiB that RabbitMQ 4 allows.
const MAX_OUTPUT_BYTES: usize = 1 << 20;
/// A message that would be larger loses the contents of its files and its lists of unit tests.
const MAX_MESSAGE_BYTES: usize = 14 << 20;

/// Describes a finished submission or run, without anything that only staff may see.
pub fn build_result_payload(
    library: &ProblemLibrary,
    found: Stored,
    report: VerdictReport,
    outputs: OutputInclusion,
) -> ResultPayload {
    if !found.submission.is_standalone_run() {
        let achieved = achieved::of_report(library, &found.submission, &report);
        return ResultPayload::of_submission(&found.submission, &report, &achieved);
    }
    let run = found.submission.clone();
    let judgement = report.judgement;
    let mut view = SnippetView::from(&RunState::of(found, Some(report), Audience::Owner));
    let share = MAX_OUTPUT_BYTES / view.contents().count();
    for (streams, artifacts) in view.contents() {
        match outputs {
            OutputInclusion::Included => streams.truncate(share),
            OutputInclusion::Omitted => (*streams, *artifacts) = Default::default(),
        }
    }
    if serde_json::to_vec(&view).is_ok_and(|json| json.len() > MAX_MESSAGE_BYTES) {
        view.contents()
            .for_each(|(_, artifacts)| artifacts.omit_contents());
    }
    let fields = match serde_json::to_value(view) {
        Ok(Value::Object(fields)) => fields,
        _ => Map::new(),
    };
    ResultPayload::of_run(&run, judgement, fields)
}
