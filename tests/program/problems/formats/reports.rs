//! An upload and the commands give the same report, and refuse the same leftovers.

use std::fs;
use std::path::Path;

use serde_json::json;

use super::gavel;
use crate::common::http::{post, post_bytes};
use crate::common::packages::zipped;
use crate::common::server::{Options, Server};

fn write(root: &Path, files: &[(&str, &str)]) {
    for (name, text) in files {
        fs::create_dir_all(root.join(name).parent().unwrap()).unwrap();
        fs::write(root.join(name), text).unwrap();
    }
}

#[test]
fn every_import_gives_the_same_report() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("echo");
    write(
        &root,
        &[
            ("config.yml", "time: 3s\nmemory: 64m\ntypo: 1"),
            ("1.in", "1"),
            ("1.out", "1"),
            ("2.in", "2"),
            ("2.out", "2"),
            ("std/a.py", "print(input())"),
            ("spj.py", "print(1)"),
        ],
    );
    let normalised = ["1.ans", "1.in", "2.ans", "2.in"].map(
        |name| json!({"path": format!("data/secret/{name}"), "changes": "no last line break"}),
    );
    let expected = json!({
        "format": "hydro", "scored": false, "testcases": 2, "samples": 0, "timeLimitsMs": [3000],
        "memoryLimitsBytes": [64 << 20], "comparisons": ["hydro"], "joinedFolders": [],
        "unused": [{"path": "spj.py", "looksLike": "checker"},
            {"path": "config.yml", "key": "typo"}],
        "unusedCount": 2, "normalised": normalised, "normalisedCount": 4, "missingTools": [],
    });
    let half_right = root.join("spj.py");
    for (command, argument, codes, place) in [
        ("lint", "--report", [1, 0], "/report"),
        ("judge", half_right.to_str().unwrap(), [2, 1], "/report"),
        ("verify", "--all-testcases", [2, 0], "/margins/0/report"),
    ] {
        let (code, _, output) = gavel(command, &root, &[argument]);
        assert!(
            code == codes[0] && output.contains("spj.py (looks like"),
            "{output}"
        );
        let (code, lines, output) = gavel(
            command,
            &root,
            &[argument, "--ignore-leftovers", "--pass-fail"],
        );
        assert_eq!(code, codes[1], "{output}");
        assert_eq!(lines.last().unwrap().pointer(place), Some(&expected));
    }
    fs::remove_dir_all(root.join("std")).unwrap();
    let server = Server::start(Options::default());
    let archive = zipped(&root, "");
    let upload = |query: &str| {
        let path = format!("/api/v1/problems?id=echo&passFail=true{query}");
        post_bytes(server.url(), &path, &archive, "application/zip", &[])
    };
    upload("").refused(422, "package_rule");
    assert_eq!(upload("&ignoreLeftovers=true").json()["report"], expected);
    let send = |route: &str, body| {
        post(
            server.url(),
            &format!("/api/v1/problems/echo/{route}"),
            &body,
            &[],
        )
        .json()
    };
    let added = send("testcases", json!({"input": "3", "output": "3"}));
    assert_eq!(added["testcases"], 3, "{added}");
    assert_eq!(send("verify", json!({}))["ok"], false, "nothing was judged");
}

#[test]
fn missing_modules_and_judge_errors_are_no_success() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("echo");
    write(
        &root,
        &[
            ("task.yaml.orig", "name: echo"),
            ("gen/GEN", "1"),
            ("testo/echo.txt", "7"),
            ("output/output0.txt", "7"),
            (
                "gen/generator.py",
                "import random, math, absent_a\nfrom absent_b import c",
            ),
            ("sol/other.py", "print(input())"),
            ("check/checker.py", "exit(3)"),
        ],
    );
    for (command, expected) in [("lint", 1), ("verify", 2)] {
        let (code, _, output) = gavel(command, &root, &[]);
        let missing = "not installed: absent_a for python3, absent_b for python3\"";
        assert!(code == expected && output.contains(missing), "{output}");
    }
    // The generator takes the name of its directory for that of the task.
    let generator = "import os\nprint(open('testo/%s.txt' % os.path.basename(os.getcwd())).read())";
    write(&root, &[("gen/generator.py", generator)]);
    let (code, lines, output) = gavel("verify", &root, &[]);
    assert!(
        code == 1 && lines[0]["verdict"] == "JE" && lines[0]["ok"] == false,
        "{output}"
    );
}

#[test]
fn every_command_accepts_a_bare_package_once_its_suspicious_file_is_waived() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("bare");
    let solution = dir.path().join("near.py");
    fs::write(&solution, "print(1.01)").unwrap();
    for name in ["1.in", "1.ans", "big 2.in", "big 2.ans"] {
        write(&root.join("data/secret"), &[(name, "1")]);
    }
    let solution = solution.to_str().unwrap();
    let waiver = ["--waive", "data/secret/big 2.in"];
    for (command, own) in [
        ("lint", &[][..]),
        ("judge", &[solution]),
        ("verify", &["--solution", solution]),
    ] {
        let args = [own, &["--tolerance", "0.1", "--time-limit", "20s"]].concat();
        let (code, _, output) = gavel(command, &root, &args);
        assert!(
            code != 0 && output.contains("big 2.in (looks like"),
            "{output}"
        );
        let (code, _, output) = gavel(command, &root, &[&args[..], &waiver].concat());
        assert_eq!(code, 0, "{output}");
    }
    let server = Server::start(Options::default());
    let archive = zipped(&root, "");
    let upload = |waived: &str| {
        let path = format!("/api/v1/problems?id=bare&tolerance=0.1&waive={waived}");
        post_bytes(server.url(), &path, &archive, "application/zip", &[])
    };
    upload("data/secret/big").refused(422, "package_rule");
    let stored = upload("other,bare/data/secret/big%202.in").json();
    assert_eq!(stored["report"]["timeLimitsMs"], json!([1000]), "{stored}");
    assert!(
        stored["report"]["comparisons"]
            .to_string()
            .contains("float_tolerance 1e-1"),
        "{stored}"
    );
}
