//! `gavel judge` and `gavel verify` on plain folders of testcases and on their archives.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use crate::common::packages::{self, zipped};
use crate::common::server::GAVEL;

/// A directory with the folder `echo`, its archive, the package `sum` and some programs.
fn workshop() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("echo")).unwrap();
    for (name, content) in [
        ("echo/10.in", "c 1.0\r\n"),
        ("echo/10.out", "c\r\n1.0\r\n"),
        ("echo/2.in", "b 2.0\n"),
        ("echo/2.ans", "b\n2.0\n"),
        ("echo/sample1.in", "a 3.0\n"),
        ("echo/sample1.out", "a\n3.0\n"),
        ("echo/.DS_Store", ""),
        ("one_line.py", "print(input())\n"),
        ("upper.py", "print(input().upper() + '01')\n"),
        (
            "files.py",
            "with open('o', 'w') as o: print(*open('i').read().split(), sep='\\n', file=o)\n",
        ),
    ] {
        fs::write(dir.path().join(name), content).unwrap();
    }
    let archive = zipped(&dir.path().join("echo"), "wrapped/");
    fs::write(dir.path().join("echo.zip"), archive).unwrap();
    packages::sum(dir.path());
    dir
}

/// Asserts the exit code and a part of the output, and returns standard output.
fn check(dir: &Path, line: &str, code: i32, expected: &str) -> String {
    let mut command = Command::new(GAVEL);
    command.args(line.split(' ')).current_dir(dir);
    let output = command.env("XDG_CACHE_HOME", dir.join("cache")).output();
    let output = output.unwrap();
    let [out, err] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert_eq!(output.status.code(), Some(code), "{line}\n{out}{err}");
    let is_there = out.contains(expected) || err.contains(expected);
    assert!(is_there, "{line}: no {expected:?} in {out}{err}");
    out.into_owned()
}

#[test]
fn a_folder_and_its_archive_are_judged_in_natural_order() {
    let dir = workshop();
    for problem in ["echo", "echo.zip"] {
        let line = format!("judge {problem} one_line.py --json --memory-limit 100MiB");
        let done: Value = serde_json::from_str(&check(dir.path(), &line, 0, "AC")).unwrap();
        let runs = done["runs"].as_array().unwrap().iter();
        assert_eq!(
            json!(runs.map(|run| &run["testcase"]).collect::<Vec<_>>()),
            json!(["sample/1-sample1", "secret/02", "secret/10"])
        );
        assert_eq!(done["memoryLimitBytes"], 100 << 20);
    }
    let folder = dir.path().join("echo");
    assert_eq!(fs::read(folder.join("10.in")).unwrap(), b"c 1.0\r\n");
    assert_eq!(fs::read_dir(folder).unwrap().count(), 7);
}

#[test]
fn options_supply_what_the_folder_lacks() {
    let dir = workshop();
    let check = |line, code, expected| check(dir.path(), line, code, expected);
    check("judge echo one_line.py --compare lines", 1, "WA");
    check("judge echo upper.py --tolerance 0.01", 1, "WA");
    check(
        "judge echo upper.py --tolerance 0.01 --ignore-case",
        0,
        "AC",
    );
    check(
        "verify echo.zip --solution files.py --input-file i --output-file o --compare lines \
         --time-limit 3s",
        0,
        "accepted/files.py",
    );
    // A comparison of bytes keeps the CRLF of the answer.
    check(
        "verify echo.zip --solution files.py --input-file i --output-file o --compare exact",
        1,
        "got WA on secret/10",
    );
}

#[test]
fn mistakes_are_explained() {
    let dir = workshop();
    let refused = |line, expected| check(dir.path(), line, 2, expected);
    refused("verify echo", "pass --solution FILE");
    refused("judge sum upper.py --ignore-case", "its own settings");
    refused("verify sum --time-limit 1s", "its own settings");
    refused("judge echo upper.py --input-file ../x", "a file name");
    refused("judge echo upper.py --memory-limit 256", "such as 256MiB");
    fs::remove_file(dir.path().join("echo/2.ans")).unwrap();
    refused("judge echo upper.py", "echo/2.in has no matching answer");
}
