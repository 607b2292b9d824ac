//! Renders a run as a Judge0 submission. The SDK rejects unknown fields, so `test_cases` appears
//! only if the request had it.

use std::time::Duration;

use judging::evidence::Exit;
use judging::judgements::RunReport;
use judging::outputs::{STDERR, STDOUT};
use judging::run_spec::RunSpec;
use serde_json::{Map, Value, json};

use super::languages::Language;
use super::params::encode;
use super::statuses::{Status, exit, message};
use super::{Call, Failure, error, refused};
use crate::compat::results;
use gavel_service::RunState;
use gavel_service::views::times;

const DEFAULT_FIELDS: &str =
    "stdout time memory stderr token compile_output message status test_cases";
const OF_RESULT: &str = "status_id created_at finished_at exit_code exit_signal wall_time";
/// Fields that require loading the original request.
const OF_REQUEST: &str = "source_code language_id language stdin expected_output number_of_runs cpu_time_limit cpu_extra_time wall_time_limit \
    memory_limit stack_limit max_processes_and_or_threads enable_per_process_and_thread_time_limit enable_per_process_and_thread_memory_limit \
    max_file_size compiler_options command_line_arguments redirect_stderr_to_stdout callback_url additional_files enable_network";
const OF_TEST_CASE: &str =
    "stdout stderr time wall_time memory exit_code exit_signal message status";

/// The maximum number of unknown fields named in an error.
const MAX_REPORTED_FIELDS: usize = 64;

/// The fields and the encoding that a request asks for.
pub(super) struct Wanted {
    names: Vec<&'static str>,
    pub(super) is_base64: bool,
}

impl Wanted {
    pub(super) fn by(call: &Call) -> Result<Self, Failure> {
        let all = || {
            [DEFAULT_FIELDS, OF_RESULT, OF_REQUEST]
                .into_iter()
                .flat_map(|it| it.split(' '))
        };
        let asked = call
            .params
            .present("fields")
            .unwrap_or_else(|| DEFAULT_FIELDS.replace(' ', ","));
        let asked = || asked.split_terminator(',');
        let unknown: Vec<_> = asked()
            .filter(|name| *name != "*" && !all().any(|it| it == *name))
            .take(MAX_REPORTED_FIELDS)
            .map(|name| format!("{name:.80}"))
            .collect();
        if !unknown.is_empty() {
            return Err(error(
                400,
                format!("invalid fields: [{}]", unknown.join(", ")),
            ));
        }
        Ok(Self {
            names: all()
                .filter(|it| asked().any(|name| name == *it || name == "*"))
                .collect(),
            is_base64: call.is_base64(),
        })
    }

    /// Returns `None` if a field is not UTF-8 and base64 is off.
    pub(super) async fn of(&self, call: &Call, ran: &RunState) -> Result<Option<Value>, Failure> {
        let service = call.foreign.service();
        let mut shown = Shown::new(ran, self.is_base64);
        if OF_REQUEST.split(' ').any(|it| self.names.contains(&it)) {
            shown.spec = service
                .runs()
                .run_spec(&call.caller, ran.id)
                .await
                .map_err(refused)?;
            let id = shown.spec.notes.get("language_id").and_then(Value::as_u64);
            shown.language = id.map_or_else(
                || Language::of_ours(service, ran.language.as_str()),
                |id| Language::find(service, id),
            );
        }
        Ok(shown.object(self.names.iter().copied(), ran.deciding_run()))
    }
}

pub(super) fn no_text(of: &str) -> String {
    format!(
        "some attributes for {of} cannot be converted to UTF-8, use base64_encoded=true query parameter"
    )
}

/// The body of a callback.
pub fn callback_body(ran: &RunState) -> Value {
    Shown::new(ran, true)
        .object(DEFAULT_FIELDS.split(' '), ran.deciding_run())
        .unwrap_or_default()
}

struct Shown<'a> {
    ran: &'a RunState,
    is_base64: bool,
    spec: RunSpec,
    language: Option<Language>,
}

impl<'a> Shown<'a> {
    fn new(ran: &'a RunState, is_base64: bool) -> Self {
        Self {
            ran,
            is_base64,
            spec: RunSpec::default(),
            language: None,
        }
    }

    fn object(
        &self,
        names: impl Iterator<Item = &'static str>,
        run: Option<&RunReport>,
    ) -> Option<Value> {
        let names = names.filter(|it| *it != "test_cases" || self.ran.head.lists_inputs);
        names
            .map(|name| Some((name.to_owned(), self.field(name, run)?)))
            .collect::<Option<Map<_, _>>>()
            .map(Into::into)
    }

    fn field(&self, name: &str, run: Option<&RunReport>) -> Option<Value> {
        let Self { ran, spec, .. } = self;
        let used = run.map(|it| it.evidence);
        let input = spec.inputs.first();
        let seconds = |time: Duration| format!("{:?}", time.as_millis() as f64 / 1e3);
        let ended = run.map(|it| match exit(it) {
            Exit::Code(code) => (code, None),
            Exit::Signal(signal) => (0, it.evidence.stop.is_none().then_some(signal)),
        });
        Some(match name {
            STDOUT | STDERR => {
                self.text(run.and_then(|it| it.output(name)).map(|it| it.content))?
            }
            "compile_output" => self.text(
                ran.compile_report()
                    .map(results::compiler)
                    .map(|(code, text)| code.map_or("Compilation time limit exceeded.", |_| text)),
            )?,
            "message" => self.text(message(ran, run))?,
            "source_code" => self.text(spec.files.first().map(|it| &it.content))?,
            "stdin" => self.text(input.map(|it| &it.stdin))?,
            "expected_output" => self.text(input.and_then(|it| it.expected.as_ref()))?,
            "additional_files" => {
                json!((!spec.archive.is_empty()).then(|| encode(&spec.archive)))
            }
            "token" => json!(ran.id),
            "status" => Status::of(ran, run).view(),
            "status_id" => json!(Status::of(ran, run).0),
            "language" => json!(self.language.as_ref().map(Language::brief)),
            "language_id" => json!(self.language.as_ref().map(|it| it.id)),
            "created_at" => json!(times::iso(ran.received_at)),
            "finished_at" => json!(ran.report.as_ref().map(|it| times::iso(it.ended_at))),
            "time" => json!(used.map(|it| seconds(it.cpu))),
            "wall_time" => json!(used.map(|it| seconds(it.wall))),
            "memory" => json!(used.map(|it| it.memory_bytes / 1024)),
            "exit_code" => json!(ended.map(|(code, _)| code)),
            "exit_signal" => json!(ended.map(|(_, signal)| signal)),
            "test_cases" => ran
                .report
                .iter()
                .flat_map(|it| &it.runs)
                .map(|run| self.object(OF_TEST_CASE.split(' '), Some(run)))
                .collect::<Option<_>>()?,
            setting => json!(spec.notes.get(setting)),
        })
    }

    fn text(&self, bytes: Option<impl AsRef<[u8]>>) -> Option<Value> {
        match bytes.as_ref().map(AsRef::as_ref) {
            None | Some([]) => Some(Value::Null),
            Some(bytes) if self.is_base64 => Some(encode(bytes).into()),
            Some(bytes) => str::from_utf8(bytes).ok().map(Into::into),
        }
    }
}
