//! Judge0's fields with their defaults and messages, and its refusals, row by row. Nothing is
//! judged here.

use serde_json::{Value, json};

use super::{RunsFixture, has, merged, rows};

const IDLE: &str = "pools.judging=false";

/// A field, a value, the message.
const MESSAGES: &str = r#"
"source_code" " " "can't be blank"
"language_id" 150000 "language with id 150000 doesn't exist"
"language_id" 1 "language with id 1 is archived and cannot be used anymore"
"language_id" "83" "language with id 83 is archived and cannot be used anymore"
"compiler_options" "-O2" "setting compiler options is only allowed for compiled languages"
"cpu_time_limit" -1 "must be greater than or equal to 0"         "cpu_time_limit" 15.5 "must be less than or equal to 15.0"
"cpu_time_limit" "soon" "is not a number"                        "cpu_time_limit" "NaN" "is not a number"
"cpu_extra_time" -1 "must be greater than or equal to 0"         "cpu_extra_time" 6 "must be less than or equal to 5.0"
"wall_time_limit" 0.5 "must be greater than or equal to 1"       "wall_time_limit" 1e300 "must be less than or equal to 20.0"
"memory_limit" 2047 "must be greater than or equal to 2048"      "memory_limit" 512001 "must be less than or equal to 512000"
"stack_limit" -1 "must be greater than or equal to 0"            "stack_limit" 128001 "must be less than or equal to 128000"
"max_processes_and_or_threads" 0 "must be greater than 0"        "max_processes_and_or_threads" 121 "must be less than or equal to 120"
"max_file_size" -1 "must be greater than or equal to 0"          "max_file_size" 4097 "must be less than or equal to 4096"
"number_of_runs" 0 "must be greater than 0"                      "number_of_runs" "21" "must be less than or equal to 20"
"enable_network" "true" "enabling network is not allowed"        "test_cases" [] "must be 1 to 100"
"#;

/// Like `MESSAGES`, but each row starts with the setting that is disabled.
const SWITCHED_OFF: &str = r#"
"ENABLE_COMPILER_OPTIONS" "compiler_options" "-O2" "setting compiler options is not allowed"
"ENABLE_COMMAND_LINE_ARGUMENTS" "command_line_arguments" "a" "setting command line arguments is not allowed"
"ALLOW_ENABLE_PER_PROCESS_AND_THREAD_TIME_LIMIT" "enable_per_process_and_thread_time_limit" true "this option cannot be enabled"
"ALLOW_ENABLE_PER_PROCESS_AND_THREAD_MEMORY_LIMIT" "enable_per_process_and_thread_memory_limit" 1 "this option cannot be enabled"
"ENABLE_ADDITIONAL_FILES" "additional_files" "AAAA" "setting additional files is not allowed"
"ENABLE_CALLBACKS" "callback_url" "x" "setting callback is not allowed"
"#;

const DEFAULTS: &str = r#"{
"source_code": ":", "language_id": 46, "language": {"id": 46, "name": "~Bash"}, "stdin": null, "expected_output": null, "token": "~-4",
"status_id": 1, "status": {"id": 1, "description": "In Queue"}, "created_at": "~Z", "finished_at": null, "stdout": null, "stderr": null,
"time": null, "wall_time": null, "memory": null, "compile_output": null, "exit_code": null, "exit_signal": null, "message": null,
"number_of_runs": 1, "cpu_time_limit": "5.0", "cpu_extra_time": "1.0", "wall_time_limit": "10.0", "memory_limit": 128000,
"stack_limit": 64000, "max_processes_and_or_threads": 60, "max_file_size": 1024, "enable_per_process_and_thread_time_limit": false,
"enable_per_process_and_thread_memory_limit": false, "compiler_options": null, "command_line_arguments": null,
"redirect_stderr_to_stdout": false, "callback_url": null, "additional_files": null, "enable_network": false}"#;

/// A request, its status, its `error`.
const REFUSALS: &str = r#"
"GET /judge0/submissions/x" 404 "Not Found"
"GET /judge0/languages/7000" 404 "Not Found"
"GET /judge0/submissions/x?fields=a,time,b" 400 "invalid fields: [a, b]"
"GET /judge0/submissions?page=-4" 400 "invalid page: -4"
"GET /judge0/submissions?per_page=-2" 400 "invalid per_page: -2"
"DELETE /judge0/submissions/x" 400 "delete not allowed"
"GET /judge0/submissions/batch" 400 "there should be at least one submission in a batch"
"POST /judge0/submissions/batch" 400 "there should be at least one submission in a batch"
"GET /judge0/submissions/batch?tokens=,,,,,,,,,,,,,,,,,,,,x" 400 "number of submissions in a batch should be less than or equal to 20"
"#;

fn sound() -> Value {
    json!({"language_id": 46, "source_code": ":"})
}

#[track_caller]
fn is_invalid(open: &RunsFixture, more: &Value, errors: &Value) {
    let response = open.post("/judge0/submissions", &merged(sound(), more));
    assert_eq!((response.status, &response.json()), (422, errors), "{more}");
}

fn says(open: &RunsFixture, [field, value, message]: [Value; 3]) {
    let field = field.as_str().unwrap();
    is_invalid(open, &json!({field: value}), &json!({field: [message]}));
}

#[track_caller]
fn refuses(open: &RunsFixture, line: &str, status: impl Into<Value>, error: impl Into<Value>) {
    let response = open.ask(line);
    assert_eq!(
        (json!(response.status), response.json()["error"].take()),
        (status.into(), error.into())
    );
}

#[test]
fn each_field_has_its_default_and_its_messages() {
    let open = RunsFixture::with(&[
        "languages.only=c,cpp,python3,bash,java,rust",
        IDLE,
        "judge0.settings=ALLOWED_LANGUAGES_FOR_COMPILER_OPTIONS=C C++ Java",
    ]);
    rows(MESSAGES).into_iter().for_each(|row| says(&open, row));
    for field in ["compiler_options", "command_line_arguments"] {
        says(
            &open,
            [
                field,
                &"x".repeat(513),
                "is too long (maximum is 512 characters)",
            ]
            .map(Into::into),
        );
    }
    is_invalid(
        &open,
        &json!({"language_id": null}),
        &json!({"language_id": ["can't be blank", "language with id  doesn't exist"]}),
    );
    is_invalid(
        &open,
        &json!({"language_id": 89}),
        &json!({"source_code": ["must be blank"], "additional_files": ["can't be blank"]}),
    );
    is_invalid(
        &open,
        &json!({"language_id": 73, "compiler_options": "-g"}),
        &json!({"compiler_options": ["setting compiler options is only allowed for C, C++ and Java"]}),
    );
    for [line, status, error] in rows(REFUSALS) {
        refuses(&open, line.as_str().unwrap(), status, error);
    }
    let token = open.post("/judge0/submissions", &sound()).json()["token"].take();
    let all = open.get(&format!(
        "/judge0/submissions/{}?fields=*",
        token.as_str().unwrap()
    ));
    let defaults: Value = serde_json::from_str(DEFAULTS).unwrap();
    has(&all, &defaults);
    assert!(
        all.as_object()
            .unwrap()
            .keys()
            .eq(defaults.as_object().unwrap().keys())
    );
}

#[test]
fn disabled_features_are_refused() {
    let table = rows::<4>(SWITCHED_OFF);
    let names = table.iter().map(|row| row[0].as_str().unwrap()).chain([
        "ENABLE_WAIT_RESULT",
        "ENABLE_BATCHED_SUBMISSIONS",
        "DISABLE_IMPLICIT_BASE64_ENCODING",
    ]);
    let open = RunsFixture::with(&[
        IDLE,
        &format!(
            "judge0.settings={}=false",
            Vec::from_iter(names).join("=false,")
        ),
    ]);
    for [_, field, value, message] in table {
        let field = field.as_str().unwrap();
        is_invalid(
            &open,
            &json!({field: value, "base64_encoded": "false"}),
            &json!({field: [message]}),
        );
    }
    // The value is decoded as base64 but contains no base64 character.
    is_invalid(
        &open,
        &json!({}),
        &json!({"source_code": ["can't be blank"]}),
    );
    refuses(
        &open,
        "POST /judge0/submissions?wait=true",
        400,
        "wait not allowed",
    );
    refuses(
        &open,
        "POST /judge0/submissions/batch",
        400,
        "batched submissions are not allowed",
    );
    refuses(
        &RunsFixture::with(&[IDLE, "judge0.settings=MAINTENANCE_MODE=true"]),
        "POST /judge0/submissions",
        503,
        "Judge0 is currently in maintenance.",
    );
}

#[test]
fn batches_lists_and_queue_limits_behave_as_in_judge0() {
    let open = RunsFixture::with(&[
        IDLE,
        "judge0.settings=MAX_QUEUE_SIZE=4,ENABLE_SUBMISSION_DELETE=true",
    ]);
    let batch = |all: &[Value]| {
        let response = open.post("/judge0/submissions/batch", &json!({"submissions": all}));
        (response.status, response.json())
    };
    assert_eq!(
        batch(&[json!({"language_id": 46})]),
        (422, json!([{"source_code": ["can't be blank"]}]))
    );
    let (status, taken) = batch(&[sound(), json!({}), sound(), sound()]);
    assert_eq!((status, taken[1].get("token")), (201, None));
    assert_eq!(
        batch(&[sound(), sound()]),
        (503, json!({"error": "queue is full"}))
    );
    let token = taken[0]["token"].as_str().unwrap();
    assert_eq!(
        open.get(&format!(
            "/judge0/submissions/batch?tokens=x,{token}&fields=token"
        )),
        json!({"submissions": [null, taken[0]]})
    );
    let meta = json!({"current_page": 2, "next_page": null, "prev_page": 1, "total_pages": 2, "total_count": 3});
    assert_eq!(
        open.get("/judge0/submissions?page=2&per_page=2&fields=token"),
        json!({"submissions": [taken[0]], "meta": meta})
    );
    has(
        &open.get("/judge0/statistics"),
        &json!({"submissions": {"total": 3}, "languages": [{"language": {"id": 46}, "count": 3}]}),
    );
    let delete = format!("DELETE /judge0/submissions/{token}?fields=source_code,status");
    refuses(
        &open,
        &delete,
        400,
        "submission cannot be deleted because its status is 1 (In Queue)",
    );
    open.ask(&format!("POST /api/v1/submissions/{token}/cancel"));
    assert_eq!(
        open.ask(&delete).json(),
        json!({"source_code": "Og==\n", "status": {"id": 13, "description": "Internal Error"}})
    );
    refuses(&open, &delete, 404, "Not Found");
}
