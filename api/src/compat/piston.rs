//! The Piston 3.1.1 API: `/execute` and `/runtimes`, under each prefix that its clients use.

mod packages;
mod request;
mod runtimes;

use std::time::Duration;

use actix_web::{HttpRequest, HttpResponse, ResponseError, web};
use judging::evidence::{Exit, Stop};
use judging::judgements::{CompileReport, RunReport};
use judging::verdicts::Verdict;
use serde_json::{Value, json};

use self::runtimes::Runtime;
use super::{ApiError, CompatApi, CompatResult, Failure, Foreign, Routes, results};
use gavel_service::{RunDeadline, RunDraft};

/// Piston has no queue timeout, but no client waits longer than this.
const DEADLINE: RunDeadline = RunDeadline::Start(Duration::from_mins(10));

pub(super) fn routes(all: &mut Routes) {
    for line in [
        "POST /execute",
        "POST /api/v2/execute",
        "POST /api/v2/piston/execute",
    ] {
        all.add(line, execute);
    }
    for line in [
        "GET /runtimes",
        "GET /api/v2/runtimes",
        "GET /api/v2/piston/runtimes",
    ] {
        all.add(line, list);
    }
}

pub(super) fn failure(error: &ApiError) -> Failure {
    match (error.status_code().as_u16(), error.code()) {
        (_, "malformed_json" | "body_too_large") => {
            Failure::new(400, json!({"stack": error.message()}))
        }
        (500, _) => Failure::new(500, Value::Null),
        (413 | 422, _) => invalid(error.message()),
        (415, _) => Failure::new(
            415,
            json!({"message": "requests must be of type application/json"}),
        ),
        (status, _) => Failure::new(status, json!({"message": error.message()})),
    }
}

fn invalid(message: impl Into<String>) -> Failure {
    Failure::new(400, json!({"message": message.into()}))
}

async fn list(foreign: web::Data<Foreign>, request: HttpRequest) -> CompatResult {
    foreign.admit_reader(CompatApi::Piston, &request).await?;
    Ok(HttpResponse::Ok().json(Runtime::all(foreign.service())))
}

async fn execute(
    foreign: web::Data<Foreign>,
    request: HttpRequest,
    payload: web::Payload,
) -> CompatResult {
    let (caller, json, reservation) = foreign
        .authenticate_and_read(CompatApi::Piston, &request, payload)
        .await?;
    let (runtime, mut body) = request::read(&foreign, &json)?;
    drop(json);
    super::launching::adapt(CompatApi::Piston, foreign.service(), &mut body);
    let draft = RunDraft {
        awaited: true,
        ..RunDraft::new(body)
    };
    let ran = foreign
        .run_held(&request, &caller, draft, reservation, DEADLINE)
        .await
        .map_err(|it| CompatApi::Piston.failure(it))?;
    let ran =
        ran.ok_or_else(|| Failure::new(503, json!({"message": "timed out waiting in the queue"})))?;
    let run = ran.deciding_run().map(run_stage).or_else(|| {
        ran.compile_report()
            .filter(|it| !it.success)
            .map(compile_stage)
    });
    let run = run.ok_or_else(|| Failure::new(500, Value::Null))?;
    let mut response =
        json!({"language": runtime.language, "version": runtime.version, "run": run});
    if let Some(compile) = ran.compile_report() {
        response["compile"] = compile_stage(compile);
    }
    Ok(HttpResponse::Ok().json(response))
}

/// The exit code (`None` if the program was killed), and the status and message of a failure.
type End = (Option<i32>, Option<(&'static str, String)>);

fn exited(code: i32) -> End {
    (
        Some(code),
        (code != 0).then(|| ("RE", format!("Exited with error status {code}"))),
    )
}

fn killed(status: &'static str, message: &str) -> End {
    (None, Some((status, message.to_owned())))
}

fn compile_stage(report: &CompileReport) -> Value {
    let (code, message) = results::compiler(report);
    stage(
        code.map_or_else(|| killed("TO", "Time limit exceeded"), exited),
        [String::new(), message.to_owned()],
        (report.cpu, report.wall, 0),
    )
}

fn run_stage(run: &RunReport) -> Value {
    let used = run.evidence;
    let is_flood = run
        .output(judging::outputs::STDERR)
        .is_some_and(|it| it.kept == judging::outputs::OutputCompleteness::Cut);
    let end = match (run.verdict, used.exit) {
        _ if is_flood => killed("EL", "stderr length exceeded"),
        (Verdict::Tle, _) if used.stop == Some(Stop::WallLimit) => {
            killed("TO", "Time limit exceeded (wall clock)")
        }
        (Verdict::Tle, _) => killed("TO", "Time limit exceeded"),
        (Verdict::Ole, _) => killed("OL", "stdout length exceeded"),
        (Verdict::Mle, _) => (
            Some(137),
            Some((
                "RE",
                "Exited with error status 137 (memory limit exceeded)".to_owned(),
            )),
        ),
        (_, Exit::Code(code)) => exited(code),
        // Piston runs the program in a shell, which reports 128 plus the signal.
        (_, Exit::Signal(signal)) => exited(128 + signal),
    };
    stage(
        end,
        results::texts(run),
        (used.cpu, used.wall, used.memory_bytes),
    )
}

fn stage(
    (code, failed): End,
    texts: [String; 2],
    (cpu, wall, memory_bytes): (Duration, Duration, u64),
) -> Value {
    let (status, message) = failed.unzip();
    json!({
        "stdout": texts[0], "stderr": texts[1], "output": texts.concat(), "code": code, "signal": code.is_none().then_some("SIGKILL"),
        "message": message, "status": status, "cpu_time": cpu.as_millis(), "wall_time": wall.as_millis(), "memory": memory_bytes,
    })
}
