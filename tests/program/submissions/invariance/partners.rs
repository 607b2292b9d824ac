//! Each way in which a submission and its partner can fail gives one verdict, however the two are
//! scheduled. The partner is an interactive validator or the manager of a communication problem.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::disturbances::BusyProcesses;
use super::{result, submit_source};
use crate::common::backends;
use crate::common::server::Server;

const REPETITIONS: usize = 20;

/// Asks three questions. It answers a wrong reply with -1, and rejects a missing one too.
const PARTNER: &str = r#"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
int main(int argc, char **argv) {
    signal(SIGPIPE, SIG_IGN);
    FILE *to = IS_MANAGER ? fopen(argv[2], "w") : stdout;
    FILE *from = IS_MANAGER ? fopen(argv[1], "r") : stdin;
    for (int i = 0, reply; i < 3; i++) {
        fprintf(to, "%d\n", i), fflush(to);
        if (fscanf(from, "%d", &reply) == 1 && reply == i + 1) continue;
        BEFORE_REJECTING;
        fputs("-1\n", to), fflush(to);
        return IS_MANAGER ? puts("0") < 0 : 43;
    }
    return IS_MANAGER ? puts("1") < 0 : 42;
}
"#;

/// Replies to the first question, and has read the second when `BODY` begins.
const SUBMISSION: &str = r#"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
int x;
void say(int reply) { printf("%d\n", reply), fflush(stdout); }
int hear(void) { return scanf("%d", &x) == 1 ? x : -2; }
void fill(void) { for (;;) { char *volatile more = malloc(1 << 20); memset(more, 1, 1 << 20); } }
int main(void) { say(hear() + 1); hear(); BODY; }
"#;

/// What each partner does between a wrong reply and its rejection.
const PARTNERS: [(&str, &str); 4] = [
    ("prompt", ""),
    ("slow", "for (volatile int n = 0; n < 20000000; n++)"),
    ("sleepy", "usleep(80000)"),
    ("broken", "abort()"),
];

/// A partner, the body of a submission and their verdict.
const ENDINGS: [(&str, &str, &str); 14] = [
    ("prompt", "say(0); if (hear() < 0) abort()", "WA"),
    ("prompt", "say(0); abort()", "WA"),
    ("prompt", "say(0); return 3", "WA"),
    ("prompt", "say(0); fill()", "WA"),
    ("prompt", "say(0); for (;;) say(0)", "WA"),
    ("prompt", "say(0); for (;;) {}", "WA"),
    ("slow", "say(0); abort()", "WA"),
    ("sleepy", "say(0); abort()", "WA"),
    ("prompt", "return 0", "WA"),
    ("prompt", "abort()", "RTE"),
    ("prompt", "close(1); usleep(1000); abort()", "RTE"),
    ("prompt", "fill()", "MLE"),
    ("prompt", "say(2); say(hear() + 1); abort()", "RTE"),
    ("broken", "say(0); return 0", "JE"),
];

fn write_problems(dir: &Path, settings: &str) {
    let is_manager = u8::from(settings.starts_with("communication"));
    for (name, action) in PARTNERS {
        let yaml = format!(
            "problem_format_version: 2025-09-gavel.1\nname: {name}\n\
             limits: {{time_limit: 0.2, memory: 16}}\n{settings}\n"
        );
        let partner = PARTNER.replace("BEFORE_REJECTING", action);
        let partner = partner.replace("IS_MANAGER", &is_manager.to_string());
        for (path, text) in [
            ("problem.yaml", yaml.as_str()),
            ("output_validator/partner.c", &partner),
            ("data/secret/1.in", "\n"),
            ("data/secret/1.ans", "\n"),
        ] {
            let path = dir.join(name).join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
    }
}

fn check(settings: &str, is_busy: bool) {
    let dir = tempfile::tempdir().unwrap();
    write_problems(dir.path(), settings);
    let options = backends::only("native", &[dir.path().to_owned()])
        .with("languages.only=c")
        .with("judging.transcripts=off")
        .with("admission.user_bucket.burst=1000");
    let server = Server::start(options);
    let _busy = is_busy.then(|| BusyProcesses::start(4));
    let mut mistakes = Vec::new();
    for (partner, body, expected) in ENDINGS {
        let source = SUBMISSION.replace("BODY", body);
        let submit = |_| submit_source(&server, partner, "c", &source);
        let mut verdicts = BTreeMap::<String, usize>::new();
        for path in Vec::from_iter((0..REPETITIONS).map(submit)) {
            let verdict = result(&server, &path)["verdict"]
                .as_str()
                .unwrap()
                .to_owned();
            *verdicts.entry(verdict).or_default() += 1;
        }
        if verdicts.get(expected) != Some(&REPETITIONS) {
            mistakes.push(format!(
                "{partner}, `{body}`: {verdicts:?} instead of {expected}"
            ));
        }
    }
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

const INTERACTIVE: &str = "type: interactive";
const COMMUNICATION: &str = "communication: {processes: 1, io: stdio}";

#[test]
fn interactive_verdicts_repeat_on_an_idle_host() {
    check(INTERACTIVE, false);
}

#[test]
fn interactive_verdicts_repeat_on_a_busy_host() {
    check(INTERACTIVE, true);
}

#[test]
fn communication_verdicts_repeat_on_an_idle_host() {
    check(COMMUNICATION, false);
}

#[test]
fn communication_verdicts_repeat_on_a_busy_host() {
    check(COMMUNICATION, true);
}
