//! Neither a program nor a slow file keeps other submissions waiting.

use std::fs;
use std::io::Write;
use std::process::Command;

use serde_json::json;

use super::{options, problems, result};
use crate::common::http::post;
use crate::common::server::Server;

/// Computes in children that samples hardly see, while another process waits for the CPU.
const SHORT_CHILDREN: &str = "#include <csignal>
#include <ctime>
#include <unistd.h>
int main() {
    signal(SIGCHLD, SIG_IGN);
    for (int i = 0; i < 24; i++) if (!fork()) pause();
    if (!fork()) for (nice(19);;) clock();
    for (;;) if (!vfork()) { while (clock() < 1000); _exit(0); }
}";

fn submit(server: &Server, problem: &str, language: &str, source: &str) -> String {
    let body = json!({"problem": problem, "language": language, "source": source});
    let accepted = post(server.url(), "/api/v1/submissions", &body, &[]).json();
    format!("/api/v1/submissions/{}", accepted["id"].as_str().unwrap())
}

#[test]
fn a_checker_that_is_slow_to_read_delays_no_other_problem() {
    let dir = problems::write();
    let server = Server::start(options("restricted", false, dir.path()));
    let files = fs::read_dir(dir.path().join("checked/output_validator"));
    let checker = files.unwrap().next().unwrap().unwrap().path();
    let saved = dir.path().join("saved");
    // A FIFO blocks its reader as a stalled disk does.
    fs::rename(&checker, &saved).unwrap();
    assert!(
        Command::new("mkfifo")
            .arg(&checker)
            .status()
            .unwrap()
            .success()
    );
    let slow = submit(&server, "checked", "python3", "print(3)");
    let mut fifo = fs::File::create(&checker).unwrap();
    let other = submit(&server, "sum", "python3", "print(3)");
    assert_eq!(result(&server, &other)["verdict"], "AC");
    fs::rename(&saved, &checker).unwrap();
    fifo.write_all(&fs::read(&checker).unwrap()).unwrap();
    drop(fifo);
    assert_eq!(result(&server, &slow)["verdict"], "AC");
}

#[test]
fn short_children_do_not_pass_for_a_busy_host() {
    let dir = problems::write();
    let server = Server::start(options("restricted", false, dir.path()));
    let judged = result(&server, &submit(&server, "sum", "cpp", SHORT_CHILDREN));
    assert_eq!(judged["verdict"], "TLE", "{judged}");
    let withheld = judged["runs"][0]["withheldMs"].as_u64().unwrap_or(0);
    assert!(withheld < 4000, "{judged}");
}
