//! A problem of each kind, with a time limit of one second.

use std::fs;

const WORK: &str = "import sys, time\nwhile time.process_time() < 0.4: sum(range(999))\n";
const CHECKER: &str = "sys.exit(42 if sys.stdin.read().split() == ['3'] else 43)\n";
const INTERACTOR: &str = "for n in range(2000):
    print(n, flush=True)
    if sys.stdin.readline().strip() != str(n): sys.exit(43)
sys.exit(42)
";
const TWO_PASSES: &str = "if sys.stdin.read().split() != ['3']: sys.exit(43)
if open(sys.argv[1]).read() != '0 3': print(0, 3, end='', file=open(sys.argv[3] + '/nextpass.in', 'w'))
sys.exit(42)
";
const MANAGER: &str =
    include_str!("../../../../testdata/communication/relay/output_validator/manager.py");
const SIGNATURE: &str =
    r#"{"name": "successor", "parameters": [{"name": "n", "type": "int"}], "returns": "int"}"#;

/// Writes the problems into a new directory.
pub(super) fn write() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let put = |path: String, text: &str| {
        let path = dir.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };
    let long = ("1".repeat(999) + "\n").repeat(16_000);
    let default = "memory: 256, output: 1";
    let tight = "memory: 32, output: 48";
    for (id, limits, settings, input, answer, validator) in [
        ("sum", default, "", "1 2\n", "3\n", ""),
        ("scored", default, "type: scoring", "1 2\n", "3\n", ""),
        ("checked", "validation_time: 1", "", "1 2\n", "3\n", CHECKER),
        ("echo", default, "type: interactive", "\n", "\n", INTERACTOR),
        (
            "passes",
            default,
            "type: multi-pass",
            "1 2\n",
            "3\n",
            TWO_PASSES,
        ),
        (
            "relay",
            default,
            "communication: {processes: 2, io: fifos}",
            "37\n",
            "\n",
            MANAGER,
        ),
        ("function", default, "", "[2]\n", "3\n", ""),
        ("long-input", tight, "", &long, "3\n", ""),
        ("long-output", tight, "", "\n", &long, ""),
        ("short-file", tight, "output_file: out.txt", "\n", "3\n", ""),
        ("long-file", tight, "output_file: out.txt", "\n", &long, ""),
    ] {
        let yaml = format!(
            "problem_format_version: 2025-09-gavel.1\nname: {id}\n\
             limits: {{time_limit: 1, {limits}}}\n{settings}\n"
        );
        put(format!("{id}/problem.yaml"), &yaml);
        // A fork server starts from three testcases on.
        for number in 0..if id == "scored" { 3 } else { 1 } {
            put(format!("{id}/data/secret/{number}.in"), input);
            put(format!("{id}/data/secret/{number}.ans"), answer);
        }
        if !validator.is_empty() {
            put(
                format!("{id}/output_validator/main.py"),
                &[WORK, validator].concat(),
            );
        }
    }
    put("function/function.json".to_owned(), SIGNATURE);
    dir
}
