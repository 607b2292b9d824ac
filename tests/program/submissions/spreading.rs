//! Spreading testcases and forking checkers change no result.

mod jury;

use std::fs;
use std::time::Duration;

use serde_json::{Value, json};

use super::warm::finish;
use crate::common::http::get;
use crate::common::packages::Package;
use crate::common::server::{Options, Server};
use crate::common::waiting::within;

fn start(options: Options, spreads: bool) -> Server {
    let server = Server::start(
        options
            .with(&format!("judging.spread={spreads}"))
            .with("judging.calibration_seconds=0")
            .with("canary.interval=0s")
            .with("admission.user_bucket.burst=10000"),
    );
    within(
        "the toolchains are prepared",
        Duration::from_mins(10),
        || {
            let text = get(server.url(), "/api/v1/languages").text;
            !text.contains("\"testing\"") && !text.contains("\"preparing\":true")
        },
    );
    server
}

/// Counts the idle slots that have helped.
fn helpers(server: &Server) -> u32 {
    let text = get(server.url(), "/metrics").text;
    let mut lines = text.lines();
    lines
        .find_map(|it| it.strip_prefix("gavel_spread_slots_total ")?.parse().ok())
        .unwrap_or(0)
}

fn column(rows: &Value, field: &str) -> Value {
    Value::from_iter(
        rows.as_array()
            .into_iter()
            .flatten()
            .map(|it| it[field].clone()),
    )
}

#[test]
fn the_inputs_of_a_run_are_spread_unless_that_is_turned_off() {
    for spreads in [true, false] {
        let server = start(Options::default().with("languages.only=bash"), spreads);
        let inputs = ["0.6", "0", "none", "0.1"];
        let body = json!({
            "language": "bash", "source": "read -r time; printf $time; sleep $time",
            "inputs": inputs.map(|it| json!({"stdin": it})),
        });
        // Background work may hold the other slot at first.
        within("an idle slot helps", Duration::from_secs(60), || {
            let run = finish(&server, "/api/v1/runs", &body);
            assert_eq!(column(&run["results"], "stdout"), json!(inputs), "{run}");
            assert_eq!(
                column(&run["results"], "outcome"),
                json!(["OK", "OK", "RTE", "OK"])
            );
            !spreads || helpers(&server) > 0
        });
        assert_eq!(helpers(&server) > 0, spreads);
    }
}

/// It leaves its message unflushed, and changes a module. Only a fork has frozen objects.
const CHECKER: &str = r"#!/usr/bin/env python3
import math, sys
from gc import get_freeze_count
math.calls = getattr(math, 'calls', 0) + 1
answer = open(sys.argv[2]).read().strip()
message = open(sys.argv[3] + '/teammessage.txt', 'w')
message.write(f'{answer} {math.calls} {get_freeze_count() > 1000}')
sys.exit(42 if input() == answer else 43)
";

#[test]
fn a_forked_checker_sees_only_its_own_testcase() {
    let dir = tempfile::tempdir().unwrap();
    let package = Package::new(dir.path(), "echo", 64);
    let root = dir.path().join("echo");
    for number in 1..=6 {
        // Large files are mounted, and small ones are copied.
        let text = format!("{number}\n{}", " ".repeat(number % 2 * 1_500_000));
        package.testcase(&format!("secret/{number}"), &text, &text);
    }
    fs::create_dir(root.join("output_validators")).unwrap();
    fs::write(root.join("output_validators/check.py"), CHECKER).unwrap();
    fs::write(
        root.join("problem.yaml"),
        "name: Echo\nvalidation: custom\n",
    )
    .unwrap();
    for (policy, is_forked) in [("runs", "True"), ("never", "False")] {
        let options = Options {
            problems: vec![dir.path().to_owned()],
            ..Options::default()
        };
        let options = options
            .with("languages.only=bash,python3")
            .with(&format!("judging.fork_server={policy}"));
        let body =
            json!({"problem": "echo", "language": "bash", "source": "read n; echo $((n % 5))"});
        let judged = finish(&start(options, true), "/api/v1/submissions", &body);
        let expected = (1..=5).map(|number| {
            let result = if number < 5 {
                "accepted"
            } else {
                "the output is wrong"
            };
            format!("{result}: {number} 1 {is_forked}")
        });
        assert_eq!(
            column(&judged["runs"], "message"),
            Value::from_iter(expected),
            "{judged}"
        );
    }
}
