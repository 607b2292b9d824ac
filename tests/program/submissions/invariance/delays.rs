//! Neither a program nor a slow file keeps other submissions waiting.

use std::fs;
use std::io::Write;
use std::process::Command;

use super::disturbances::{BusyProcesses, Quota};
use super::{options, problems, result, submit_source};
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
    let slow = submit_source(&server, "checked", "python3", "print(3)");
    let mut fifo = fs::File::create(&checker).unwrap();
    let other = submit_source(&server, "sum", "python3", "print(3)");
    assert_eq!(result(&server, &other)["verdict"], "AC");
    fs::rename(&saved, &checker).unwrap();
    fifo.write_all(&fs::read(&checker).unwrap()).unwrap();
    drop(fifo);
    assert_eq!(result(&server, &slow)["verdict"], "AC");
}

#[test]
fn short_lived_child_processes_are_not_mistaken_for_host_load() {
    let dir = problems::write();
    let server = Server::start(options("restricted", false, dir.path()));
    let judged = result(
        &server,
        &submit_source(&server, "sum", "cpp", SHORT_CHILDREN),
    );
    assert_eq!(judged["verdict"], "TLE", "{judged}");
    let withheld = judged["runs"][0]["withheldMs"].as_u64().unwrap_or(0);
    assert!(withheld < 4000, "{judged}");
}

/// Two threads hand a counter to each other until it reaches `LAST`, and wait by yielding.
const YIELDING_THREADS: &str = "#include <atomic>
#include <cstdio>
#include <thread>
std::atomic<int> turn;
void play(int own) {
    for (; own < LAST; own += 2, turn++) while (turn != own) std::this_thread::yield();
}
int main() { std::thread other(play, FIRST); play(0); other.join(); puts(\"3\"); }";

/// Other work in the program's own scheduling group gets the CPU whenever the program yields.
#[test]
fn yielding_to_other_work_earns_no_time_but_threads_can_take_turns() {
    let dir = problems::write();
    let threads = |first: &str| {
        YIELDING_THREADS
            .replace("LAST", "2000")
            .replace("FIRST", first)
    };
    let lonely = "#include <sched.h>\nint main() { for (;;) sched_yield(); }";
    for backend in ["native", "restricted"] {
        let quota = Quota::of_half_a_cpu();
        let server = Server::start(quota.enclose(options(backend, false, dir.path())));
        let busy = BusyProcesses::start(2);
        quota.add(&busy);
        // The last column is the most time that may count as withheld, in seconds.
        for (source, verdict, max_withheld) in [
            (lonely.to_owned(), "TLE", 15.0),
            (threads("1"), "AC", 60.0),
            // Nobody takes the second turn.
            (threads("3"), "TLE", 60.0),
        ] {
            let judged = result(&server, &submit_source(&server, "sum", "cpp", &source));
            assert_eq!(judged["verdict"], verdict, "{backend}: {judged}");
            let withheld_ms = judged["runs"][0]["withheldMs"].as_f64().unwrap_or(0.0);
            assert!(withheld_ms < max_withheld * 1000.0, "{backend}: {judged}");
        }
        assert!(!server.log().contains("the sandbox failed"));
    }
}
