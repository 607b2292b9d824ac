//! The bundled jury solutions get the same verdicts with and without warm compilers.
//! `GAVEL_TEST_PACKAGES` restricts the test to the packages that it names.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use judging::text::to_compiler_encoding;
use serde_json::{Value, json};

use super::{Compiled, Pair, finish, observe, only, precompile, program, run, wait_for_spare};
use crate::common::server::Options;

/// The entries of a directory, or else the path itself.
pub(crate) fn entries(path: &Path) -> Vec<PathBuf> {
    let Ok(all) = std::fs::read_dir(path) else {
        return vec![path.to_owned()];
    };
    let mut all = Vec::from_iter(all.map(|entry| entry.unwrap().path()));
    all.sort();
    all
}

pub(crate) fn name(path: &Path) -> &str {
    path.file_name().unwrap().to_str().unwrap()
}

/// The language and the files of a solution, if a technique applies to that language.
fn solution(path: &Path) -> Option<(&'static str, Vec<Value>)> {
    let paths = entries(path);
    let language = paths
        .iter()
        .find_map(|it| match it.extension()?.to_str()? {
            "cpp" | "cc" => Some("cpp"),
            "java" => Some("java"),
            "kt" => Some("kotlin"),
            _ => None,
        })?;
    let files = paths.iter().map(|path| {
        let content = to_compiler_encoding(std::fs::read(path).unwrap());
        json!({"name": name(path), "content": String::from_utf8_lossy(&content)})
    });
    Some((language, files.collect()))
}

/// The system headers with which a source begins, unless they are always precompiled.
fn preamble(source: &str) -> Option<String> {
    let code = source
        .lines()
        .filter(|it| !it.is_empty() && !it.starts_with("//"));
    let lines = Vec::from_iter(code.take_while(|line| line.starts_with("#include <")));
    match lines[..] {
        [] | ["#include <iostream>" | "#include <bits/stdc++.h>"] => None,
        _ => Some(lines.join("\n") + "\n"),
    }
}

/// Compares the solutions of one package, and returns how many were compiled warm.
fn compare(package: &Path) -> usize {
    let dir = tempfile::tempdir().unwrap();
    let mut copy = Command::new("cp");
    copy.arg("-rL").arg(package).arg(dir.path());
    assert!(copy.status().unwrap().success());
    let pair = Pair::start(Options {
        problems: vec![dir.path().to_owned()],
        ..only("c,cpp,python3,pypy3,bash,java,kotlin")
    });
    let mut seen = HashSet::new();
    let mut warm = 0;
    for path in entries(&package.join("submissions"))
        .iter()
        .flat_map(|it| entries(it))
    {
        let Some((language, mut files)) = solution(&path) else {
            continue;
        };
        // The server may have compiled the solution already, to measure the time limit.
        let source = format!("{}\n", files[0]["content"].as_str().unwrap());
        files[0]["content"] = json!(source);
        if language != "cpp" {
            run(&pair.on, &program(language, "class Unused {}"));
            wait_for_spare(&pair.on, language);
        } else if let Some(lines) = preamble(&source).filter(|it| seen.insert(it.clone())) {
            precompile(&pair.on, language, &lines);
        }
        let body = json!({"problem": name(package), "language": language, "files": files});
        let judge = |server| finish(server, "/api/v1/submissions", &body);
        let (with, compiled) = observe(&pair.on, || judge(&pair.on));
        let without = judge(&pair.off);
        println!("{}: {} {compiled:?}", path.display(), with["verdict"]);
        assert!(with["verdict"].is_string(), "{with}");
        for field in ["/verdict", "/score", "/compile/message"] {
            assert_eq!(with.pointer(field), without.pointer(field), "{with}");
        }
        warm += usize::from(compiled == Compiled::Warm);
    }
    warm
}

#[test]
fn jury_solutions_keep_their_verdicts() {
    let testdata = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata");
    let generated = Command::new(testdata.join("generate")).status();
    assert!(generated.unwrap().success());
    let chosen = std::env::var("GAVEL_TEST_PACKAGES").ok();
    let mut packages = entries(&testdata.join("problems"));
    packages.retain(|it| chosen.as_ref().is_none_or(|names| names.contains(name(it))));
    let warm: usize = packages.iter().map(|package| compare(package)).sum();
    assert!(
        warm >= packages.len().max(1),
        "only {warm} were compiled warm"
    );
}
