//! Spare compilers for Java and Kotlin.

use std::process::Command;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use super::Compiled::{Plainly, Repeated, Warm};
use super::{
    Pair, WAIT_TIMEOUT, enabled, metric, observe, only, program, run, start, wait_for_spare,
};
use crate::common::http::get;
use crate::common::server::Server;
use crate::common::waiting::within;

fn java(statements: &str) -> Value {
    let main = format!("public static void main(String[] args) {{ {statements} }}");
    program("java", &format!("public class Main {{ {main} }}"))
}

/// Whether the process `pid` descends from the server.
fn belongs_to(server: &Server, pid: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let parent = status
        .lines()
        .find_map(|it| it.strip_prefix("PPid:\t")?.parse().ok());
    parent.is_some_and(|parent| parent == server.pid() || belongs_to(server, parent))
}

/// The server's spare compiler, whether or not it is ready.
fn process(server: &Server) -> Option<Pid> {
    let mut all = std::fs::read_dir("/proc").unwrap().flatten();
    all.find_map(|entry| {
        let pid: u32 = entry.file_name().to_str()?.parse().ok()?;
        let line = std::fs::read_to_string(entry.path().join("cmdline")).ok()?;
        let is_spare = line.contains("SpareCompiler") && belongs_to(server, pid);
        Pid::from_raw(pid.cast_signed()).filter(|_| is_spare)
    })
}

#[test]
fn a_spare_compiler_changes_no_result_and_serves_one_submission() {
    let pair = Pair::start(only("java"));
    assert_eq!(process(&pair.on), None, "Java has not been used");
    pair.check(&java(""), Plainly);
    wait_for_spare(&pair.on, "java");
    let first = process(&pair.on).unwrap();

    // Options bypass the spare, so this program runs beside it.
    let mut neighbour = java(
        r#"System.out.print(ProcessHandle.allProcesses()
            .filter(it -> it.info().toString().contains("SpareCompiler")).count());"#,
    );
    neighbour["compilerOptions"] = json!(["-g"]);
    assert_eq!(run(&pair.on, &neighbour)["stdout"], "0");
    assert_eq!(process(&pair.on), Some(first));

    let mut secret = java(
        r#"new java.util.ArrayList().add(1); new Error(own.Secret.TEXT).printStackTrace();
        System.out.print(new java.util.TreeSet<>(java.util.List.of(new java.io.File("/box").list())));"#,
    );
    let class = "package own; public class Secret { public static String TEXT = \"é\"; }";
    secret["files"] = json!([{"name": "own/Secret.java", "content": class}]);
    let ran = pair.check(&secret, Warm);
    assert_eq!(ran["outcome"], "OK", "{ran}");
    assert!(ran["compile"].to_string().contains("Note: Main.java uses"));

    for unknown in ["own.Secret earlier;", "Practice sample;"] {
        wait_for_spare(&pair.on, "java");
        assert_ne!(process(&pair.on), Some(first));
        assert_eq!(pair.check(&java(unknown), Warm)["outcome"], "CE");
    }
}

#[test]
fn a_crashed_or_stuck_compiler_is_replaced_by_the_ordinary_command() {
    let mut server = start(enabled(only("java")));
    run(&server, &java(""));
    for (signal, text) in [(Signal::KILL, "1"), (Signal::STOP, "2")] {
        wait_for_spare(&server, "java");
        kill_process(process(&server).unwrap(), signal).unwrap();
        let body = java(&format!("System.out.print({text});"));
        let (ran, compiled) = observe(&server, || run(&server, &body));
        assert_eq!((&ran["stdout"], compiled), (&json!(text), Repeated));
    }
    assert!(server.terminate().success());
    assert!(!server.has_logged_an_error(), "{}", server.log());
}

#[test]
fn a_warm_up_is_preempted_by_a_run_and_an_idle_compiler_is_released() {
    let server = start(enabled(only("java")).with("warm.idle_timeout=15s"));
    run(&server, &java(""));
    // A stopped warm-up would keep the only slot until its timeout.
    within("the warm-up has begun", WAIT_TIMEOUT, || {
        process(&server).is_some_and(|pid| kill_process(pid, Signal::STOP).is_ok())
    });
    assert_eq!(run(&server, &java(";"))["outcome"], "OK");
    assert!(!server.log().contains("failed to start a spare"));
    within("the next warm-up has begun", WAIT_TIMEOUT, || {
        process(&server).is_some()
    });
    within(
        "the compiler and its memory are released",
        WAIT_TIMEOUT,
        || {
            let system = get(server.url(), "/api/v1/system").text;
            process(&server).is_none() && system.contains("\"memoryUsedBytes\":0")
        },
    );
    assert_eq!(metric(&server, "gavel_spare_compilers"), 0);
}

#[test]
fn a_spare_compiler_is_released_when_a_run_needs_its_memory() {
    let options = enabled(only("java"))
        .with("pools.container.memory_budget=2GiB")
        .with("pools.container.max_run_memory=2GiB")
        .with("pools.container.max_compile_memory=1GiB");
    let server = start(options);
    let mut body = java("");
    run(&server, &body);
    wait_for_spare(&server, "java");
    body["memoryLimitBytes"] = json!(2_u64 << 30);
    assert_eq!(run(&server, &body)["outcome"], "OK");
    assert_eq!(metric(&server, "gavel_spare_compilers"), 0);
}

#[test]
fn the_driver_passes_the_lints_of_javac() {
    let out = tempfile::tempdir().unwrap();
    let mut javac = Command::new("javac");
    javac.args(["-Xlint:all", "-Werror", "-d"]).arg(out.path());
    javac.arg("sandboxes/src/languages/SpareCompiler.java");
    javac.current_dir(env!("CARGO_MANIFEST_DIR"));
    assert!(javac.status().unwrap().success());
}

mod rare_languages {
    use super::*;

    #[test]
    fn a_spare_kotlin_compiler_changes_no_result() {
        let pair = Pair::start(only("kotlin"));
        run(&pair.on, &program("kotlin", "fun main() {}"));
        // The sample has a class `Edge` and a class `Square`.
        let own = r#"data class Edge(val name: String)
fun main() {
    println(listOf("é").map { Edge(it) })
    Error().printStackTrace()
    val files = java.io.File("/box").walk().filter { it.isFile }.sorted()
    files.forEach { println("$it ${it.readBytes().contentHashCode()}") }
}"#;
        for (source, compiled, outcome) in [
            (own, Warm, "OK"),
            ("fun main() { Square(2) }", Repeated, "CE"),
        ] {
            wait_for_spare(&pair.on, "kotlin");
            let ran = pair.check(&program("kotlin", source), compiled);
            assert_eq!(ran["outcome"], outcome, "{ran}");
        }
    }
}
