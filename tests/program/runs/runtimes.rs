//! Runtimes collect their garbage before the memory limit, and find the place for temporary files.

use std::path::Path;

use serde_json::json;

use super::{RunsFixture, has};
use crate::common::server::Server;

/// A language, the extension of its `garbage` program, a limit in MiB, and inputs that must fit.
/// An input whose last two numbers are equal has only live data.
type Row = (&'static str, &'static str, u64, &'static [&'static str]);

const GARBAGE: [Row; 11] = [
    ("javascript", "js", 128, &["arrays 8 2 60", "typed 8 2 40"]),
    (
        "javascript",
        "js",
        256,
        &["arrays 8 14 50", "objects 1 80 240", "typed 56 2 10"],
    ),
    ("pypy3", "py", 256, &["arrays 8 18 60", "objects 1 140 400"]),
    (
        "csharp",
        "cs",
        256,
        &["arrays 40 4 12", "objects 1 170 350"],
    ),
    ("ruby", "rb", 256, &["arrays 8 18 60"]),
    ("lua", "lua", 128, &["arrays 4 16 60", "objects 1 70 200"]),
    ("java", "java", 256, &["arrays 8 17 50"]),
    ("go", "go", 256, &["arrays 8 17 50"]),
    ("php", "php", 256, &["arrays 8 17 50"]),
    ("haskell", "hs", 256, &["arrays 8 8 50"]),
    ("lisp", "lisp", 256, &["arrays 8 4 50"]),
];

const LIVE: [Row; 5] = [
    (
        "javascript",
        "js",
        128,
        &["arrays 8 14 14", "typed 8 14 14"],
    ),
    ("pypy3", "py", 128, &["arrays 8 12 12"]),
    ("csharp", "cs", 128, &["arrays 8 14 14"]),
    ("ruby", "rb", 128, &["arrays 8 14 14"]),
    ("lua", "lua", 128, &["arrays 8 15 15"]),
];

fn server<'a>(backend: &str, languages: impl Iterator<Item = &'a str>) -> RunsFixture {
    let mut languages = Vec::from_iter(languages);
    languages.dedup();
    let only = format!("languages.only={}", languages.join(","));
    RunsFixture::with(&[&only, &format!("pools.container.backend={backend}")])
}

fn check_memory(backend: &str, rows: &[Row]) {
    check_rows(&server(backend, rows.iter().map(|it| it.0)), rows);
}

/// Runs the rows of one language on a server that has another version of its runtime.
pub(crate) fn check_memory_of(server: Server, language: &str) {
    let mut rows = [&GARBAGE[..], &LIVE].concat();
    rows.retain(|row| row.0 == language);
    assert!(!rows.is_empty(), "{language} has no rows");
    let dir = tempfile::tempdir().unwrap();
    let keys = None;
    check_rows(&RunsFixture { server, dir, keys }, &rows);
}

fn check_rows(open: &RunsFixture, rows: &[Row]) {
    let programs = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/languages");
    let mut failures = Vec::new();
    for (language, extension, limit_mib, inputs) in rows {
        let path = programs.join(format!("{language}/garbage.{extension}"));
        let source = std::fs::read_to_string(path).unwrap();
        for input in *inputs {
            let body = json!({"language": language, "source": source, "stdin": input,
                "memoryLimitBytes": limit_mib << 20, "timeLimitMs": 30_000});
            let run = open.ended(&open.batch("runs", [body])[0]);
            let kept = format!("{}\n", input.split(' ').nth(2).unwrap());
            if run["outcome"] != "OK" || run["stdout"] != kept || run["stderr"] != "" {
                failures.push(format!("{language}, {input}: {run}"));
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn garbage_is_collected_and_live_data_fits_on_native() {
    check_memory("native", &[&GARBAGE[..], &LIVE].concat());
}

#[test]
fn garbage_is_collected_on_restricted() {
    check_memory("restricted", &GARBAGE);
}

/// Each program fails unless it can create a temporary file.
fn check_temporary_files(programs: &[(&str, &str)]) {
    let open = server("restricted", programs.iter().map(|it| it.0));
    for (language, source) in programs {
        let body = json!({"language": language, "source": source, "timeLimitMs": 30_000});
        let run = open.ended(&open.batch("runs", [body])[0]);
        has(
            &run,
            &json!({"language": language, "outcome": "OK", "stderr": ""}),
        );
    }
}

#[test]
fn temporary_files_work_on_restricted() {
    check_temporary_files(&[
        (
            "java",
            "class Main { public static void main(String[] a) throws Exception {
            java.io.File.createTempFile(\"abc\", null);
            java.nio.file.Files.createTempDirectory(null); } }",
        ),
        (
            "python3",
            "import tempfile as t; t.TemporaryFile(); t.mkdtemp()",
        ),
        (
            "pypy3",
            "import tempfile as t; t.TemporaryFile(); t.mkdtemp()",
        ),
        (
            "javascript",
            "require('fs').mkdtempSync(require('os').tmpdir() + '/a')",
        ),
        (
            "csharp",
            "class P { static void Main() { System.IO.Path.GetTempFileName(); } }",
        ),
        ("ruby", "require 'tempfile'; Tempfile.new"),
        ("php", "<?php fwrite(tmpfile(), 'a');"),
        (
            "perl",
            "use File::Temp 'tempfile'; tempfile(); open(my $f, '+>', undef) or die;",
        ),
        ("bash", "mktemp"),
    ]);
}

mod rare_languages {
    #[test]
    fn temporary_files_work_on_restricted_in_jvm_languages() {
        super::check_temporary_files(&[
            (
                "kotlin",
                "fun main() { java.io.File.createTempFile(\"abc\", null) }",
            ),
            (
                "scala",
                "object Main extends App { java.io.File.createTempFile(\"abc\", null) }",
            ),
            ("groovy", "File.createTempFile('abc', null)"),
            ("clojure", "(java.io.File/createTempFile \"abc\" nil)"),
        ]);
    }
}
