//! The memory limit in native sandboxes: three quarters of it are usable in every language, and
//! running out of memory is MLE however the runtime reports it.

use std::path::Path;

use judging::judgements::VerdictReport;
use judging::verdicts::Verdict::{self, Ac, Mle, Rte, Wa};

use crate::testing::{Package, World};

/// A problem with 256 MiB and one testcase. Time is not under test.
fn package(id: &'static str, input: &str, answer: &str) -> Package {
    Package {
        yaml: "name: Memory\nlimits:\n  memory: 256\n",
        testcases: vec![(input.to_owned(), answer.to_owned())],
        time_limit: Some("30"),
        ..Package::echo(id, 0)
    }
}

#[track_caller]
fn check(report: &VerdictReport, what: &str, expected: Verdict) {
    let message = &report.message;
    let compile = &report.compile;
    assert_eq!(report.verdict, expected, "{what}: {message} {compile:?}");
}

/// Judges `testdata/languages/LANGUAGE/FILE`, which keeps COUNT arrays of MIB MiB each.
async fn check_arrays(language: &str, file: &str) {
    let cases = [
        ("three", "3 64", "3", Ac),
        ("one", "1 192", "1", Ac),
        ("above_the_limit", "3 400", "3", Mle),
        ("above_the_machine", "1 4000000", "1", Mle),
    ];
    let world = World::real(&cases.map(|(id, input, answer, _)| package(id, input, answer)));
    let programs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../testdata/languages");
    let source = std::fs::read_to_string(programs.join(language).join(file)).unwrap();
    for (id, _, _, expected) in cases {
        let report = world.judge_file(id, language, file, &source).await;
        check(&report, id, expected);
    }
}

macro_rules! arrays {
    ($($language:ident $file:literal),* $(,)?) => {
        mod three_quarters_of_the_limit_fit {
            $(#[actix::test]
            async fn $language() {
                super::check_arrays(stringify!($language), $file).await;
            })*
        }
    };
}

arrays! {
    c "arrays.c",
    cpp "arrays.cpp",
    csharp "arrays.cs",
    go "arrays.go",
    java "arrays.java",
    javascript "arrays.js",
    pypy3 "arrays.py",
    python3 "arrays.py",
    rust "arrays.rs",
}

mod rare_languages {
    use super::check_arrays;

    arrays! { kotlin "arrays.kt" }
}

/// A program whose input selects how it fails. The correct output is always 42.
const JAVA: &str = r#"
import java.util.*;
public class Main {
    static void allocate() { System.out.println(new long[1 << 29].length); }
    static void chatter() { for (int i = 0; i < 5000; i++) System.err.println("looking at row " + i); }
    public static void main(String[] args) throws Exception {
        switch (new Scanner(System.in).next()) {
            case "thread": new Thread(null, Main::allocate, "solver", 1 << 26).start(); break;
            case "chatter":
                chatter();
                try { allocate(); } finally { chatter(); }
                break;
            case "handler": try { allocate(); } catch (Throwable silent) { System.exit(239); } break;
            case "fallback": try { allocate(); } catch (OutOfMemoryError e) { e.printStackTrace(); System.out.println(42); } break;
            case "wrong": System.out.println(41); break;
            case "threads":
                for (int i = 0; i < 200; i++) {
                    Thread thread = new Thread(() -> { while (true) java.util.concurrent.locks.LockSupport.park(); });
                    thread.setDaemon(true);
                    thread.start();
                }
        }
    }
}
"#;

#[actix::test]
async fn a_full_java_heap_is_mle_unless_the_program_succeeds() {
    let cases = [
        ("thread", Mle),
        ("chatter", Mle),
        ("handler", Mle),
        ("fallback", Ac),
        ("wrong", Wa),
        ("threads", Rte),
    ];
    let world = World::real(&cases.map(|(id, _)| package(id, id, "42")));
    for (id, expected) in cases {
        let report = world.judge_file(id, "java", "Main.java", JAVA).await;
        check(&report, id, expected);
        let names_threads = report
            .message
            .contains("the limit is 128 processes and threads");
        assert_eq!(names_threads, id == "threads", "{}", report.message);
    }
}

#[actix::test]
async fn a_refused_allocation_counts_only_against_a_program_that_fails() {
    let world = World::real(&[package("answer", "", "42")]);
    let c = "#include <stdio.h>\n#include <stdlib.h>\nchar *volatile p;\nint main() {";
    let thread = "import threading\nthreading.Thread(target=lambda: [0] * 10**13).start()";
    for (language, source, expected) in [
        ("python3", thread, Mle),
        ("python3", &format!("{thread}\nprint(42)"), Ac),
        ("python3", "raise ValueError('no MemoryError')", Rte),
        (
            "c",
            &format!("{c} p = calloc(1L << 42, 8); *p = 1; }}"),
            Mle,
        ),
        (
            "c",
            &format!("{c} p = malloc(1L << 45); puts(p ? \"0\" : \"42\"); }}"),
            Ac,
        ),
        ("c", &format!("{c} p = malloc(-8); *p = 1; }}"), Rte),
        ("javascript", "new Int32Array(-1)", Rte),
    ] {
        let report = world.judge_file("answer", language, "main", source).await;
        check(&report, source, expected);
    }
}
