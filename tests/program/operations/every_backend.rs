//! Jury submissions get the same verdict on every testcase with every sandbox backend. This needs
//! root and the files that `deploy/test` builds for the stages `docker` and `microvm`.
//! `deploy/test --full` covers more packages.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::common::backends;
use crate::common::http::{get, post};
use crate::common::server::{Options, Server};

/// A pass-fail problem, an interactive one, and a two-pass one with a multi-file Python validator.
/// The short run uses one submission for each verdict and language.
const SHORT: [(&str, &[&str]); 3] = [
    (
        "hello",
        &[
            "accepted/hello.cpp",
            "accepted/hello.py",
            "wrong_answer/first_word.c",
            "compile_error/undeclared.cpp",
            "run_time_error/last_name.cpp",
            "time_limit_exceeded/endless.c",
            "memory_limit_exceeded/guest_book.cpp",
            "output_limit_exceeded/chatty.c",
        ],
    ),
    (
        "guess",
        &[
            "accepted/binary.cpp",
            "wrong_answer/one_by_one.py",
            "time_limit_exceeded/unflushed.c",
        ],
    ),
    (
        "pebbles",
        &["accepted/bits.py", "wrong_answer/one_each.cpp"],
    ),
];

/// Extra problems for the full run: interactive and scored, several validators, large input, deep
/// recursion.
const FULL: [&str; 4] = ["coins", "aquarium", "luggage", "caves"];

fn is_full() -> bool {
    std::env::var("TEST_FORM").is_ok_and(|form| form == "full")
}

fn problems() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/problems")
}

fn language(path: &Path) -> Option<&'static str> {
    match path.extension()?.to_str()? {
        "c" => Some("c"),
        "cpp" => Some("cpp"),
        "py" => Some("python3"),
        _ => None,
    }
}

/// Returns the problem and file of each submission.
fn submissions() -> Vec<(String, PathBuf)> {
    let of = |problem: &str| problems().join(problem).join("submissions");
    if !is_full() {
        let files = SHORT.iter().flat_map(|(problem, files)| {
            files
                .iter()
                .map(|file| ((*problem).to_owned(), of(problem).join(file)))
        });
        return files.collect();
    }
    let mut found = Vec::new();
    for problem in SHORT.iter().map(|(problem, _)| *problem).chain(FULL) {
        for group in std::fs::read_dir(of(problem)).unwrap().flatten() {
            for file in std::fs::read_dir(group.path())
                .into_iter()
                .flatten()
                .flatten()
            {
                if language(&file.path()).is_some() {
                    found.push((problem.to_owned(), file.path()));
                }
            }
        }
    }
    found.sort();
    found
}

fn submit(server: &Server, problem: &str, path: &Path) -> String {
    let body = json!({"problem": problem, "language": language(path).unwrap(),
        "files": [{"name": path.file_name().unwrap().to_str().unwrap(), "content": std::fs::read_to_string(path).unwrap()}]});
    let response = post(server.url(), "/api/v1/submissions", &body, &[]);
    assert_eq!(response.status, 202, "{response:?}");
    response.json()["id"].as_str().unwrap().to_owned()
}

/// Returns the verdict, score and testcase verdicts, and the submission that they were taken from.
fn judged(server: &Server, id: &str) -> (Value, Value) {
    let deadline = Instant::now() + Duration::from_secs(400);
    loop {
        let read = get(server.url(), &format!("/api/v1/submissions/{id}")).json();
        if read["status"] == "done" {
            let runs = read["runs"].as_array().cloned().unwrap_or_default();
            let runs: Vec<Value> = runs
                .iter()
                .map(|run| json!([run["testcase"], run["verdict"]]))
                .collect();
            let seen = json!({"verdict": read["verdict"], "score": read["score"], "runs": runs});
            return (seen, read);
        }
        assert!(Instant::now() < deadline, "no verdict: {read}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Returns every submission's verdicts on one server, and asserts that the intended backend judged
/// it.
fn verdicts(
    options: Options,
    backend: &str,
    submissions: &[(String, PathBuf)],
) -> BTreeMap<String, (Value, Value)> {
    let mut server = Server::start(options);
    let submitted: Vec<(String, String)> = submissions
        .iter()
        .map(|(problem, path)| {
            let name = path.strip_prefix(problems()).unwrap();
            (name.display().to_string(), submit(&server, problem, path))
        })
        .collect();
    let mut found = BTreeMap::new();
    for (name, id) in submitted {
        let (seen, read) = judged(&server, &id);
        assert_eq!(read["provenance"]["wall"], backend, "{name}: {read}");
        found.insert(name, (seen, read));
    }
    runs_without_a_problem(&server);
    crate::submissions::named_files::check_every_kind_of_output(&server, false);
    assert!(server.terminate().success());
    found
}

/// Checks that a run receives input and files, and returns both streams and a file.
fn runs_without_a_problem(server: &Server) {
    let code = "open('b', 'w').write(open('d/a').read()); print(input()); exit('why')";
    let body = json!({"language": "python", "code": code, "stdin": "x", "run_timeout": 60,
        "files": {"d/a": "YQ=="}, "fetch_files": ["b"]});
    let response = post(server.url(), "/sandboxfusion/run_code", &body, &[]).json();
    let run = &response["run_result"];
    assert_eq!(
        json!([run["stdout"], run["stderr"], response["files"]]),
        json!(["x\n", "why\n", {"b": "YQ=="}]),
        "{response}"
    );
}

/// Asserts that a server with `options` judges like the native backend.
fn same_as_native(options: Options, backend: &str, submissions: &[(String, PathBuf)]) {
    let native = verdicts(
        backends::only("native", &[problems()]),
        "native",
        submissions,
    );
    let other = verdicts(options, backend, submissions);
    assert!(!native.is_empty() && native.len() == submissions.len());
    let different: Vec<String> = native
        .iter()
        .filter(|(name, (seen, _))| other[*name].0 != *seen)
        .map(|(name, (seen, read))| {
            let (theirs, all) = &other[name];
            format!(
                "{name}\n  native: {seen}\n  {backend}: {theirs}\n  native: {read}\n  {backend}: {all}"
            )
        })
        .collect();
    assert!(different.is_empty(), "{}", different.join("\n"));
    let judge_errors: Vec<&String> = native
        .iter()
        .filter(|(_, (seen, _))| seen["verdict"] == "JE")
        .map(|(name, _)| name)
        .collect();
    assert!(judge_errors.is_empty(), "{judge_errors:?}");
}

#[test]
fn the_trusted_backend_judges_as_the_native_one() {
    same_as_native(
        backends::only("trusted", &[problems()]),
        "trusted",
        &submissions(),
    );
}

#[test]
fn the_restricted_backend_judges_as_the_native_one() {
    same_as_native(
        backends::only("restricted", &[problems()]),
        "restricted",
        &submissions(),
    );
}

mod on_docker {
    use super::*;

    #[test]
    fn docker_runc_judges_as_the_native_backend() {
        same_as_native(
            backends::only("docker/runc", &[problems()]),
            "docker/runc",
            &submissions(),
        );
    }

    #[test]
    fn docker_runsc_judges_as_the_native_backend() {
        same_as_native(
            backends::only("docker/runsc", &[problems()]),
            "docker/runsc",
            &submissions(),
        );
    }
}

mod on_microvm {
    use super::*;

    #[test]
    fn microvm_judges_as_the_native_backend() {
        // Compiling in an emulated machine is slow, so the short run uses the Python submissions
        // and one in C.
        let mut chosen = submissions();
        chosen.retain(|(_, path)| {
            is_full() || language(path) == Some("python3") || path.ends_with("accepted/hello.c")
        });
        same_as_native(backends::only("microvm", &[problems()]), "microvm", &chosen);
    }

    #[test]
    fn microvm_judges_what_was_compiled_outside() {
        same_as_native(
            backends::compiled_outside(&[problems()]),
            "microvm",
            &submissions(),
        );
    }
}
