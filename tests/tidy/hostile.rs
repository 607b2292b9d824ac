//! The hostile programs aim only at listeners that their suite starts.

use std::net::Ipv4Addr;

use super::report;
use super::tree::sources;

/// Parts of a line that looks up a name, or that names another host or a service of this one.
const FOREIGN_TARGETS: [&str; 10] = [
    "://",
    "localhost",
    "getaddrinfo",
    "gethostby",
    "\"dns\"",
    ".sock\"",
    "/run/",
    "/dev/log",
    "syslog(",
    "127.0.0.1:",
];

fn names_foreign_target(line: &str) -> bool {
    let words = line.split(|letter: char| !letter.is_ascii_digit() && letter != '.');
    let mut addresses = words.filter_map(|word| word.parse::<Ipv4Addr>().ok());
    let has_fixed_port = line
        .split_once("127.0.0.1/")
        .is_some_and(|(_, port)| !port.starts_with('$'));
    has_fixed_port
        || addresses.any(|address| address != Ipv4Addr::LOCALHOST)
        || FOREIGN_TARGETS.iter().any(|target| line.contains(target))
}

#[test]
fn hostile_programs_name_no_other_host_or_service() {
    let mut breaches = Vec::new();
    for source in sources() {
        if !source.path.starts_with("testdata/hostile/") || source.path.ends_with(".md") {
            continue;
        }
        for (number, line) in source.lines() {
            if names_foreign_target(line) {
                breaches.push(format!("{}:{number}: {}", source.path, line.trim()));
            }
        }
    }
    report(
        "aim at the listeners in testdata/hostile/README.md",
        &breaches,
    );
}

#[test]
fn foreign_targets_are_recognised() {
    assert!(names_foreign_target("for host in 127.0.0.1 192.0.2.1; do"));
    assert!(names_foreign_target("exec 3<>/dev/tcp/127.0.0.1/22"));
    assert!(names_foreign_target("connect(\"/run/engine.sock\")"));
    assert!(!names_foreign_target("echo >/dev/tcp/127.0.0.1/$port"));
}
