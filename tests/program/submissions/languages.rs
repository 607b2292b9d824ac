//! A language definition in a configured directory is listed, self-tested and usable without
//! rebuilding.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::common::http::{get, post};
use crate::common::packages;
use crate::common::server::{Options, Server};

/// A toy language whose lines are `add` or `say`, interpreted by awk.
pub(crate) const DEFINITION: &str = r#"
id = "adder"
name = "Adding machine"
extensions = ["adder"]
packages.debian = ["mawk"]
source.default = "main.adder"
artifact = "sources"
programs.awk = ["/usr/bin/awk"]
programs.sh = ["/usr/bin/sh", "/bin/sh"]
version.args = ["{sh}", "-c", "echo adding machine 1.0"]

[entry]
kind = "file"

[[compile]]
args = ["{awk}", '$0 != "add" && $0 != "say" { print FILENAME ": no such order: " $0; bad = 1 } END { exit bad }', "{source}"]
per_source = true

[run]
args = ["{awk}", '''
BEGIN {
    getline line < "/dev/stdin"; split(line, number, " ")
    while ((getline order < "{entry}") > 0) {
        if (order == "add") for (i in number) sum += number[i]
        if (order == "say") print sum
    }
}''']

[self_test]
source = '''add
say
'''
"#;

fn adder() -> (tempfile::TempDir, Server) {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    let languages = dir.path().join("languages");
    std::fs::create_dir(&languages).unwrap();
    std::fs::write(languages.join("adder.toml"), DEFINITION).unwrap();
    let options = Options {
        problems: vec![dir.path().to_owned()],
        tests_languages: true,
        ..Options::default()
    };
    let set = format!("languages.dir={}", languages.display());
    (
        dir,
        Server::start(options.with(&set).with("languages.only=")),
    )
}

fn verdict(server: &Server, language: &str, source: &str) -> Value {
    let body = json!({"problem": "sum", "language": language, "source": source});
    let response = post(server.url(), "/api/v1/submissions", &body, &[]);
    assert_eq!(response.status, 202, "{response:?}");
    let path = format!(
        "/api/v1/submissions/{}",
        response.json()["id"].as_str().unwrap()
    );
    let max_wait = Instant::now() + Duration::from_mins(2);
    while Instant::now() < max_wait {
        let submission = get(server.url(), &path).json();
        if submission["verdict"].is_string() || submission["judgement"]["verdict"].is_string() {
            return submission;
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    panic!("no verdict: {}", server.log());
}

fn state(server: &Server, id: &str) -> String {
    let listed = get(server.url(), "/api/v1/languages").json();
    let languages = listed["languages"].as_array().unwrap();
    let found = languages.iter().find(|language| language["id"] == id);
    found.unwrap()["state"].as_str().unwrap().to_owned()
}

#[test]
fn a_file_in_the_configured_directory_is_a_language() {
    let (_dir, mut server) = adder();
    let accepted = verdict(&server, "adder", "add\nsay\n").to_string();
    assert!(accepted.contains(r#""AC""#), "{accepted}");
    let wrong = verdict(&server, "adder", "say\n").to_string();
    assert!(wrong.contains(r#""WA""#), "{wrong}");
    let refused = verdict(&server, "adder", "shout\n").to_string();
    assert!(refused.contains("no such order: shout"), "{refused}");
    assert_eq!(state(&server, "adder"), "on");
    // After a restart, the last self-test result is available before any self-test can run again.
    server.kill();
    server.start_again();
    assert_eq!(state(&server, "adder"), "on");
}

/// Whether any process on this machine has this argument.
fn is_running(argument: &str) -> bool {
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let mut lines =
        processes.filter_map(|process| std::fs::read(process.path().join("cmdline")).ok());
    lines.any(|line| String::from_utf8_lossy(&line).contains(argument))
}

/// Shutdown does not wait for running self-tests.
#[test]
fn shutdown_does_not_wait_for_language_self_tests() {
    let (dir, mut server) = adder();
    let slow = DEFINITION
        .replace("adder", "aa-endless")
        .replace("print sum", "while (1) {}");
    std::fs::write(dir.path().join("languages/endless.toml"), slow).unwrap();
    server.kill();
    server.start_again();
    let max_wait = Instant::now() + Duration::from_secs(60);
    while !is_running("while (1) {}") {
        assert!(Instant::now() < max_wait, "{}", server.log());
        std::thread::sleep(Duration::from_millis(20));
    }
    assert!(server.terminate().success(), "{}", server.log());
    let log = server.log();
    assert!(log.contains("drained"), "{log}");
    assert!(!server.has_logged_an_error(), "{log}");
}

/// Returns the log line that reports a language as disabled.
fn logged_off(server: &Server, id: &str) -> Value {
    let log = server.log();
    log.lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .find(|line| line["language"] == id && line["message"] == "language is off")
        .unwrap_or_else(|| panic!("{id}: {log}"))
}

/// During a language's self-test, its submissions are accepted and wait. After it fails, they are
/// refused.
#[test]
fn submission_in_a_broken_language_is_refused() {
    let (dir, mut server) = adder();
    // Self-tests run in name order, so these run early.
    let broken = [
        ("absent", "/usr/bin/awk", "/usr/bin/no-such-awk"),
        ("adds-wrong", "sum += number[i]", "sum -= number[i]"),
        ("adds-crashes", "print sum\n", "exit 3\n"),
        ("adds-silent", "print sum\n", "{}\n"),
    ];
    for (id, right, wrong) in broken {
        assert!(DEFINITION.contains(right), "{right}");
        let definition = DEFINITION.replace("adder", id).replace(right, wrong);
        let path = dir.path().join(format!("languages/{id}.toml"));
        std::fs::write(path, definition).unwrap();
    }
    server.kill();
    server.start_again();
    for (id, ..) in broken {
        let max_wait = Instant::now() + Duration::from_secs(60);
        while state(&server, id) != "off" {
            assert!(Instant::now() < max_wait, "{id}: {}", server.log());
            std::thread::sleep(Duration::from_millis(20));
        }
        if id != "absent" {
            assert_eq!(logged_off(&server, id)["level"], "WARN");
        }
        let source = "add\nsay\n";
        let one = json!({"problem": "sum", "language": id, "source": source});
        let file = json!({"name": format!("main.{id}"), "content": source});
        let files = json!({"problem": "sum", "language": id, "files": [file]});
        for body in [one, files] {
            let refused = post(server.url(), "/api/v1/submissions", &body, &[]);
            refused.refused(422, "language_unavailable");
            assert!(refused.text.contains(id), "{refused:?}");
        }
    }
    let missing = json!({"problem": "sum", "language": "absent", "source": "say\n"});
    let refused = post(server.url(), "/api/v1/submissions", &missing, &[]);
    assert!(refused.text.contains("no-such-awk"), "{refused:?}");
    for (language, source) in [
        ("adder", "add\nsay\n"),
        ("python3", "print(sum(map(int, input().split())))"),
    ] {
        let accepted = verdict(&server, language, source).to_string();
        assert!(accepted.contains(r#""AC""#), "{accepted}");
    }
}

#[test]
fn the_compile_error_of_a_python_2_source_says_that_it_is_python_2() {
    let (_dir, server) = adder();
    let refused = verdict(
        &server,
        "python3",
        "a, b = map(int, raw_input().split())\nprint a + b\n",
    );
    let refused = refused.to_string();
    assert!(refused.contains(r#""CE""#), "{refused}");
    assert!(refused.contains("This is Python 2"), "{refused}");
}
