//! Starts test frameworks as SandboxFusion does.

use judging::drafts::RunRequestBody;
use judging::run_spec::File;

/// The name of the code for pytest. No client is likely to send a file of this name.
const PYTEST_FILE: &str = "test_submitted_code.py";

/// Adapts a request if its language is a test framework. `pytest_args` is its field `args`.
pub(super) fn adapt(body: &mut RunRequestBody, pytest_args: Vec<String>) {
    let spec = &mut body.spec;
    match body.language.as_str() {
        // Only the tests in the code run, not those in other files.
        "pytest" => {
            let code = body.source.take().unwrap_or_default();
            spec.files.insert(0, File::source(PYTEST_FILE, code));
            spec.args = [vec![PYTEST_FILE.to_owned()], pytest_args].concat();
        }
        "jest" => spec.args.push("--outputFile=jest-report.json".to_owned()),
        // Clients allow for compiling in `run_timeout`.
        "go_test" => spec.limits.compile = spec.limits.compile.max(spec.limits.wall),
        "junit" => {}
        _ => return,
    }
    spec.ignores_test_report = true;
}
