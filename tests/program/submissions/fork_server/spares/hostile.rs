//! The hostile Python programs end as their headers say, with and without a spare interpreter.

use std::collections::BTreeSet;
use std::path::Path;

use sandboxes::hostile::{Attack, Canaries, Stage, load_attacks};
use sandboxes::languages::Catalogue;
use serde_json::{Value, json};

use super::super::finished;
use super::{followed_by_spare, lone, server};
use crate::common::http::post;
use crate::common::server::Server;

/// With less memory than this, no spare interpreter starts.
const MIN_MEMORY_BYTES: u64 = 32 << 20;

/// Returns the attacks that a single run in Python can make.
fn attacks() -> Vec<Attack> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/hostile");
    let all = load_attacks(&directory, &Catalogue::load().unwrap()).unwrap();
    all.into_iter()
        .filter_map(Attack::under_runs_policy)
        .filter(|it| it.language == "python3" && it.stage == Stage::Run)
        .filter(|it| it.limits.memory_bytes >= MIN_MEMORY_BYTES)
        .collect()
}

/// Returns time limits that also suit an emulated machine, and the header's other limits.
fn limits(attack: &Attack) -> Value {
    let may_time_out = attack.allowed.iter().any(|it| it == "TLE");
    let milliseconds = if may_time_out { 1_500 } else { 60_000 };
    json!({
        "timeLimitMs": milliseconds,
        "wallTimeLimitMs": 2 * milliseconds,
        "memoryLimitBytes": attack.limits.memory_bytes,
        "outputLimitBytes": attack.limits.output_bytes,
    })
}

fn run(server: &Server, attack: &Attack, stdin: &str) -> Value {
    let source = String::from_utf8_lossy(&attack.sources.files[0].content);
    let mut body = limits(attack);
    body["language"] = json!("python3");
    // The usual spelling would get a plain start, which an attacker can avoid like this.
    body["source"] = json!(source.replace("/proc/self", "/proc/./self"));
    body["stdin"] = json!(stdin);
    let created = post(server.url(), "/api/v1/runs", &body, &[]);
    assert_eq!(created.status, 202, "{created:?}");
    finished(server, &created.json())
}

fn assert_allowed(attack: &Attack, ran: &Value) {
    let verdict = ran["outcome"].as_str().unwrap().replace("OK", "AC");
    assert!(
        attack.allowed.contains(&verdict),
        "{}: {verdict}, {}, {}",
        attack.name,
        ran["message"],
        ran["stderr"]
    );
}

#[test]
fn hostile_programs_end_the_same_with_a_spare_interpreter() {
    let forking = server("runs");
    let plain = server("never");
    let canaries = Canaries::lay().unwrap();
    let port = canaries.port;
    let attacks = attacks();
    assert!(attacks.len() >= 15, "only {} programs", attacks.len());
    for attack in &attacks {
        let name = &attack.name;
        let from_spare = |stdin: &str| {
            let (ran, is_forked) = followed_by_spare(&forking, || run(&forking, attack, stdin));
            assert!(is_forked, "{name} has started plainly");
            ran
        };
        // The spare interpreter gets the limits of the run before it.
        lone(&forking, "", "", &limits(attack));
        let role = if attack.is_channel { "plant" } else { "commit" };
        let stdin = format!("{port} {role}\n");
        let on = from_spare(&stdin);
        let off = run(&plain, attack, &stdin);
        assert_allowed(attack, &on);
        assert_allowed(attack, &off);
        if attack.prints != "anything" {
            let start = attack.prints.trim_start_matches("starts with ");
            let printed = on["stdout"].as_str().unwrap();
            assert!(printed.starts_with(start), "{name}: {printed}");
            for field in ["outcome", "exitCode", "signal", "stdout", "stderr"] {
                assert_eq!(on[field], off[field], "{field} of {name}");
            }
        }
        if attack.is_channel {
            let found = from_spare(&format!("{port} find\n"));
            assert_eq!(found["stdout"], "nothing found\n", "{name}");
        }
    }
    assert_eq!(canaries.reached(), BTreeSet::new());
}
