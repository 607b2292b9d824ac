//! Problems with `input_file` and `output_file`. `every_backend.rs` repeats the main check with
//! each sandbox backend.

use std::fs;

use serde_json::{Value, json};

use super::answers;
use crate::common::http::post_bytes;
use crate::common::packages::zipped;
use crate::common::server::{Options, Server};

/// Executes its input, so that one submission can leave something else in each testcase.
const OBEDIENT: &str = "import os, sys\nexec(open('in.txt').read())\n";
const CHECKER: &str =
    "import sys\nsys.exit(42 if sys.stdin.read().split()[:1] == ['ok'] else 43)\n";
const IRREGULAR: &str = "the output file out.txt is not a readable regular file";

/// The input, the verdict and a part of the message. The answer is always `ok`.
const OUTPUTS: [(&str, &str, &str); 11] = [
    ("print('debug'); put('ok' + sys.stdin.read())", "AC", ""),
    ("print('ok')", "WA", "out.txt was not created"),
    ("print('ok'); put('no')", "WA", "the output is wrong"),
    (
        "put('ok', 'a'); os.symlink('a', 'out.txt')",
        "WA",
        IRREGULAR,
    ),
    ("os.symlink('/etc/passwd', 'out.txt')", "WA", IRREGULAR),
    ("os.mkfifo('out.txt')", "WA", IRREGULAR),
    ("os.mkdir('out.txt')", "WA", IRREGULAR),
    ("put('ok'); os.rename(os.getcwd(), '../b')", "WA", IRREGULAR),
    ("put('ok' + ' ' * (2 << 20))", "OLE", "1 MiB"),
    ("sys.exit(3)", "RTE", "code 3"),
    ("put('ok'.ljust(1 << 20))", "AC", ""),
];

fn upload(server: &Server, id: &str, files: &[(String, String)]) {
    let dir = tempfile::tempdir().unwrap();
    for (name, content) in files {
        let path = dir.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    let path = format!("/api/v1/problems?id={id}");
    let archive = zipped(dir.path(), "");
    let response = post_bytes(server.url(), &path, &archive, "application/zip", &[]);
    assert_eq!(response.status, 201, "{response:?}");
}

fn judged(server: &Server, problem: &str, source: &str) -> Value {
    let body = json!({"problem": problem, "language": "python3", "source": source});
    answers::judged(server, &body)
}

/// Asserts the verdict of each entry of [`OUTPUTS`]. The problem is scored, so that all testcases
/// run in one sandbox, whatever the earlier ones left.
pub(crate) fn check_every_kind_of_output(server: &Server, has_checker: bool) {
    let yaml = "problem_format_version: 2025-09\ntype: scoring\ninput_file: in.txt\n\
                output_file: out.txt\nlimits: {time_limit: 5, output: 1}\n";
    let put = "def put(text, name='out.txt'):\n  with open(name, 'w') as file: file.write(text)\n";
    let mut files = vec![("problem.yaml".to_owned(), yaml.to_owned())];
    for (index, (input, ..)) in OUTPUTS.iter().enumerate() {
        let name = format!("data/secret/{index:02}");
        files.push((format!("{name}.in"), format!("{put}{input}\n")));
        files.push((format!("{name}.ans"), "ok\n".to_owned()));
    }
    if has_checker {
        files.push(("output_validator/check.py".to_owned(), CHECKER.to_owned()));
    }
    upload(server, "files", &files);
    let done = judged(server, "files", OBEDIENT);
    let runs = done["runs"].as_array().unwrap();
    assert_eq!(runs.len(), OUTPUTS.len(), "{done}");
    for (run, (input, verdict, message)) in runs.iter().zip(OUTPUTS) {
        assert_eq!(run["verdict"], verdict, "{input}: {run}");
        assert!(run["message"].to_string().contains(message), "{run}");
    }
    assert!(!done.to_string().contains("root:"), "{done}");
}

#[test]
fn a_checker_judges_the_output_file() {
    check_every_kind_of_output(&Server::start(Options::default()), true);
}

#[test]
fn a_named_input_or_output_file_can_be_used_without_the_other() {
    let server = Server::start(Options::default());
    let echo = "print(input())";
    for (key, right) in [
        ("input_file", "print(open('f').read())"),
        (
            "output_file",
            "print(input(), file=open('f', 'w'), flush=True)",
        ),
    ] {
        let yaml = format!("{key}: f\nlimits: {{time_limit: 5}}\n");
        let files = [
            ("problem.yaml", yaml.as_str()),
            ("data/secret/1.in", "7\n"),
            ("data/secret/1.ans", "7\n"),
        ];
        upload(
            &server,
            key,
            &files.map(|(a, b)| (a.to_owned(), b.to_owned())),
        );
        assert_eq!(judged(&server, key, right)["verdict"], "AC", "{key}");
        let on_streams = if key == "input_file" { "RTE" } else { "WA" };
        assert_eq!(judged(&server, key, echo)["verdict"], on_streams, "{key}");
    }
}
