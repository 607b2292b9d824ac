//! A process fits itself to its limits, or names the one that prevents judging.

use super::disturbances::Quota;
use crate::common::http::get;
use crate::common::server::{GAVEL, Options, Server};
use crate::common::{packages, process};

#[test]
fn slots_follow_the_cpu_quota() {
    let quota = Quota::of_half_a_cpu();
    let server = Server::start(quota.enclose(Options::default()));
    assert_eq!(
        get(server.url(), "/api/v1/system").json()["pools"][0]["slots"],
        1
    );
    assert!(
        server
            .log()
            .contains("the CPU quota of this process is 0.5")
    );
}

#[test]
fn a_command_names_a_hard_limit_that_is_too_low() {
    let dir = tempfile::tempdir().unwrap();
    packages::sum(dir.path());
    for (limit, backend, named) in [
        ("--stack=10485760", "restricted", "stack limit"),
        ("--stack=10485760", "native", "stack limit"),
        ("--nofile=512", "restricted", "limit of open files"),
    ] {
        let mut command = std::process::Command::new("prlimit");
        command.args([
            limit,
            "setpriv",
            "--bounding-set=-sys_resource",
            GAVEL,
            "judge",
        ]);
        command.args([
            "--backend",
            backend,
            "--cache",
            "cache",
            "sum",
            "sum/submissions/accepted/sum.py",
        ]);
        process::remove_gavel_variables(&mut command);
        let output = command.current_dir(&dir).output().unwrap();
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && message.contains(named),
            "{message}"
        );
    }
}
