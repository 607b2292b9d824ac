//! Communication problems, made of the programs in `testdata/communication`.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::common::feed::Feed;
use crate::common::http::{get, post};
use crate::common::server::{Options, Server};
use crate::problems::formats::gavel;

fn file(name: &str) -> PathBuf {
    let all = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/communication");
    all.join(name)
}

/// Creates a scored problem with a testcase for each word, and a time limit of 0.3 s.
fn problem(settings: &str, validators: &[&str], words: &[&str]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = dir.path().join("p").join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };
    let yaml = format!(
        "problem_format_version: 2025-09-gavel.1\nname: P\ntype: scoring\n\
         limits: {{time_limit: 0.3, memory: 16}}\ncommunication: {{{settings}}}\n"
    );
    write("problem.yaml", &yaml);
    for source in validators {
        let name = source.rsplit('/').next().unwrap();
        let stem = name.split('.').next().unwrap();
        let text = fs::read_to_string(file(source)).unwrap();
        write(&format!("output_validator/{stem}/{name}"), &text);
    }
    for (index, word) in words.iter().enumerate() {
        write(&format!("data/secret/{index:02}.in"), word);
        write(&format!("data/secret/{index:02}.ans"), word);
    }
    dir
}

fn judge(problem: &TempDir, solution: &str, backend: &str) -> Value {
    let solution = file(solution);
    let args = [solution.to_str().unwrap(), "--backend", backend];
    let (_, mut lines, output) = gavel("judge", &problem.path().join("p"), &args);
    lines.pop().expect(&output)
}

fn of_runs<'a>(judged: &'a Value, field: &str) -> Vec<&'a str> {
    let runs = judged["runs"].as_array().into_iter().flatten();
    runs.map(|run| run[field].as_str().unwrap_or("")).collect()
}

/// Asserts the verdict for each behaviour of two processes, and returns the judgement.
#[track_caller]
fn check(settings: &str, backend: &str, expected: &[(&str, &str)]) -> Value {
    let words = Vec::from_iter(expected.iter().map(|it| it.0));
    let settings = format!("processes: 2, {settings}");
    let problem = problem(&settings, &["endings/manager.c"], &words);
    let judged = judge(&problem, "endings/solution.c", backend);
    let found = Vec::from_iter(words.into_iter().zip(of_runs(&judged, "verdict")));
    assert_eq!(found, expected, "{judged:#}");
    judged
}

const ENDINGS: [(&str, &str); 10] = [
    ("wrong", "WA"),
    ("flood", "WA"),
    ("early-exit", "WA"),
    ("crash", "RTE"),
    ("late-failure", "RTE"),
    ("slow", "TLE"),
    ("too-large", "MLE"),
    ("large", "AC"),
    ("until-end", "AC"),
    ("half", "AC"),
];

#[test]
fn each_kind_of_exit_gets_its_listed_verdict_with_fifos_as_arguments() {
    let judged = check("io: fifos", "native", &ENDINGS);
    assert_eq!(judged["score"], 25.0);
    assert_eq!(of_runs(&judged, "judgeMessage")[0], "wrong index");
}

#[test]
fn each_kind_of_exit_gets_its_listed_verdict_over_standard_streams() {
    assert_eq!(check("io: stdio", "native", &ENDINGS)["score"], 25.0);
}

#[test]
fn a_deadlock_is_the_fault_of_the_submission_and_a_broken_manager_is_not() {
    let expected = [
        ("until-end", "AC"),
        ("deadlock", "TLE"),
        ("broken-manager", "JE"),
    ];
    check("io: fifos", "trusted", &expected);
    check("io: fifos", "restricted", &expected[..1]);
}

#[test]
fn a_process_that_never_opens_its_fifos_is_rejected() {
    let problem = problem("processes: 2, io: fifos", &["endings/manager.c"], &["ok"]);
    let judged = judge(&problem, "endings/silent.c", "native");
    assert_eq!(of_runs(&judged, "verdict"), ["WA"], "{judged:#}");
}

#[test]
fn options_limit_time_per_process_and_turn_a_manager_failure_into_wa() {
    let settings = "io: stdio, time_per_process: true, manager_may_fail: true";
    check(
        settings,
        "native",
        &[("slow", "AC"), ("broken-manager", "WA")],
    );
}

#[test]
fn a_checker_judges_what_the_manager_prints() {
    let validators = ["endings/manager.c", "endings/checker.py"];
    let problem = problem("processes: 2, io: fifos", &validators, &["ok", "half"]);
    let judged = judge(&problem, "endings/solution.c", "native");
    assert_eq!(judged["score"], 37.5, "{judged:#}");
}

#[test]
fn processes_reach_neither_each_other_nor_the_test_nor_the_next_testcase() {
    let words = ["hidden-1", "hidden-2"];
    let problem = problem("processes: 3, io: fifos", &["isolation/manager.c"], &words);
    let judged = judge(&problem, "isolation/solution.c", "native");
    let found = ["others:; own: fifo /tmp/mark /dev/shm/other process socket"; 3].join("\n");
    assert_eq!(
        of_runs(&judged, "judgeMessage"),
        [found.as_str(); 2],
        "{judged:#}"
    );
}

#[test]
fn verify_measures_a_problem_that_uses_the_fifos_in_the_opposite_direction() {
    let (code, lines, output) = gavel("verify", &file("relay"), &[]);
    let mut verdicts = Vec::from_iter(lines.iter().filter_map(|it| it["verdict"].as_str()));
    verdicts.sort_unstable();
    assert_eq!((code, verdicts), (0, vec!["AC", "RTE", "WA"]), "{output}");
}

#[test]
fn a_server_keeps_evidence_and_divides_its_memory_among_the_processes() {
    let [crashing, large] = ["crash", "too-large"]
        .map(|word| problem("processes: 2, io: stdio", &["endings/manager.c"], &[word]));
    fs::rename(large.path().join("p"), crashing.path().join("large")).unwrap();
    let options = Options {
        problems: vec![crashing.path().to_owned()],
        ..Options::default()
    };
    let server = Server::start(options.with("pools.container.memory_budget=30MiB"));
    let source = fs::read_to_string(file("endings/solution.c")).unwrap();
    let [fits, too_large] = ["p", "large"].map(|problem| {
        let body = json!({"problem": problem, "language": "c", "source": source});
        let accepted = post(server.url(), "/api/v1/submissions", &body, &[]).json();
        let id = accepted["id"].as_str().unwrap();
        let mut feed = Feed::connect(server.url());
        feed.follow_submission(id, 0);
        feed.until("verdict");
        format!("/api/v1/submissions/{id}")
    });
    let shows = |path: &str, text: &str| {
        let shown = get(server.url(), path).json().to_string();
        assert!(shown.contains(text), "{text} is not in {shown}");
    };
    shows(&too_large, "each of 2 processes only 15 MiB");
    shows(&fits, "processes.txt");
    let errors = r"--- process 0\nI am 0\n--- process 1\nI am 1";
    shows(&format!("{fits}/runs/1"), errors);
}

#[test]
fn invalid_settings_are_refused() {
    let manager = &["endings/manager.c"][..];
    for (settings, validators, reason) in [
        ("processes: 17, io: fifos", manager, "from 1 to 16"),
        ("processes: 0, io: fifos", manager, "from 1 to 16"),
        ("processes: 1.5, io: fifos", manager, "from 1 to 16"),
        ("processes: 2", manager, "fifos or stdio"),
        ("io: fifos", &[], "output_validator"),
        (
            "io: fifos",
            &["endings/silent.c", "endings/checker.py"],
            "named manager",
        ),
    ] {
        let problem = problem(settings, validators, &["ok"]);
        let error = judging::packages::load(&problem.path().join("p")).unwrap_err();
        assert!(error.to_string().contains(reason), "{settings}: {error}");
    }
}

#[test]
fn c_is_judged_in_the_container_pool_without_a_fallback() {
    let problem = problem("processes: 2, io: fifos", &["endings/manager.c"], &["ok"]);
    let output = crate::common::people::gavel("judge --json --cache cache p")
        .arg(file("endings/solution.c"))
        .env("GAVEL_POOLS_FALLBACK", "")
        .current_dir(&problem)
        .output()
        .unwrap();
    let judged: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    assert_eq!(judged["verdict"], "AC", "{output:?}");
}
