//! Problems in the formats of other systems, from `testdata/formats`, judged by `gavel verify`.

mod building;
mod cms;
mod dmoj;
mod hydro;
mod polygon;
mod reports;
mod tps;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::common::server::GAVEL;

/// A solution's file name, its verdict, and its score, which only `AC` can have.
pub(crate) type Outcome<'a> = (&'a str, &'a str, Option<f64>);

/// Returns the path of `testdata/formats/NAME`.
pub(crate) fn example(name: &str) -> PathBuf {
    let all = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/formats");
    all.join(name)
}

/// Runs `gavel COMMAND PROBLEM --json ARGS`. Returns the exit code, the JSON lines and all output.
pub(crate) fn gavel(command: &str, problem: &Path, args: &[&str]) -> (i32, Vec<Value>, String) {
    let cache = Path::new(env!("CARGO_TARGET_TMPDIR")).join("formats-cache");
    let mut gavel = Command::new(GAVEL);
    gavel.arg(command).arg(problem).arg("--json").args(args);
    let output = gavel.env("XDG_CACHE_HOME", cache).output().unwrap();
    let [out, err] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    let lines = out.lines().map(|line| serde_json::from_str(line).unwrap());
    let code = output.status.code().unwrap();
    (code, lines.collect(), format!("{out}{err}"))
}

/// Asserts that `gavel verify` succeeds, and that the jury has exactly these solutions with exactly
/// these results. Returns the line of each solution by its file name.
#[track_caller]
pub(crate) fn assert_verified(
    name: &str,
    args: &[&str],
    expected: &[Outcome<'_>],
) -> BTreeMap<String, Value> {
    let (code, lines, output) = gavel("verify", &example(name), args);
    let named = |line: Value| {
        let file = line["submission"].as_str()?.rsplit('/').next()?.to_owned();
        Some((file, line))
    };
    let lines: BTreeMap<_, _> = lines.into_iter().filter_map(named).collect();
    let found: Vec<_> = lines.iter().map(|(file, it)| outcome(file, it)).collect();
    let mut expected = expected.to_vec();
    expected.sort_by_key(|it| it.0);
    assert_eq!(found, expected, "{name}\n{output}");
    assert_eq!(code, 0, "{name}\n{output}");
    lines
}

/// Asserts the results of `gavel judge` for files given by paths relative to the problem. Returns
/// the judgements.
#[track_caller]
pub(crate) fn assert_judged(name: &str, args: &[&str], expected: &[Outcome<'_>]) -> Vec<Value> {
    let problem = example(name);
    let mut judgements = Vec::new();
    for wanted in expected {
        let file = problem.join(wanted.0);
        let args = [&[file.to_str().unwrap()], args].concat();
        let (_, mut lines, output) = gavel("judge", &problem, &args);
        let judged = lines.pop().unwrap_or_default();
        assert_eq!(outcome(wanted.0, &judged), *wanted, "{name}\n{output}");
        judgements.push(judged);
    }
    judgements
}

fn outcome<'a>(file: &'a str, line: &'a Value) -> Outcome<'a> {
    let verdict = line["verdict"].as_str().unwrap_or_default();
    (file, verdict, line["score"].as_f64())
}
