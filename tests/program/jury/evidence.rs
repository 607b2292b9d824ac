//! What the jury sees of a judgement, and that nobody else does.

use serde_json::{Value, json};

use crate::access::Site;
use crate::common::packages::Package;
use crate::common::people::{Caller, gavel};
use crate::common::waiting::until;

/// Passes the sample of `sum` and fails its first secret testcase.
const WRONG: &str =
    "read a b; [ $a = 1 ] && echo 3 && exit; echo \"OUT$((a + b))\"; echo ERR$a >&2";

/// Submits and returns the id once there is a verdict.
pub(crate) fn judged(site: &Site, who: &Caller, body: &Value) -> String {
    let id = who.submit(site.url(), body);
    who.follow(site.url(), &id);
    id
}

/// Runs the remaining testcases and returns the results.
fn run_remaining(site: &Site, jury: &Caller, id: &str) -> Value {
    let path = format!("submissions/{id}/run-remaining");
    let started = jury.send(site.url(), &format!("POST /api/v1/{path}"), &Value::Null);
    assert_eq!(started.status, 202, "{started:?}");
    let read = || jury.get(site.url(), &path).json();
    until("the rerun ends", || read()["status"] == "done");
    read()
}

#[test]
fn the_jury_sees_a_failed_testcase() {
    let site = Site::open(&[]).closed();
    let team = site.who("user add a/ada --team otters");
    let jury = site.who("user add a/judge --judge-of open");
    let url = site.url();
    let id = judged(
        &site,
        &team,
        &json!({"source": WRONG, "contest": "open", "team": "otters"}),
    );
    let testcase = |rest: &str| jury.get(url, &format!("submissions/{id}/runs/{rest}"));
    let failed = testcase("2?generation=1").json();
    let texts = ["input", "answer", "output", "stderr"].map(|it| failed[it]["text"].clone());
    assert_eq!(texts, ["20 22\n", "42\n", "OUT42\n", "ERR20\n"]);
    let line = json!({"line": 1, "column": 1, "expected": "42", "actual": "OUT42"});
    assert_eq!(failed["diff"], json!({"lines": [line], "complete": true}));
    assert_eq!(testcase("1").json()["output"]["text"], "3\n");
    assert_eq!(
        [testcase("3/input").text, testcase("3/answer").text],
        ["-5 5\n", "0\n"]
    );
    let skipped = testcase("3").json();
    assert!(
        skipped["run"].is_null() && skipped["notes"][0].is_string(),
        "{skipped}"
    );
    for missing in ["0", "4", "4/input", "2?generation=2"] {
        testcase(missing).refused(404, "not_found");
    }
    testcase("x").refused(400, "invalid_request");
}

#[test]
fn the_jury_runs_the_remaining_testcases_unnoticed() {
    let site = Site::open(&[]).closed();
    let team = site.who("user add a/ada --team otters");
    let jury = site.who("user add a/judge --judge-of open");
    let url = site.url();
    let admin = site.who("user add a/boss --role admin");
    let id = judged(
        &site,
        &team,
        &json!({"source": WRONG, "contest": "open", "team": "otters"}),
    );
    let seen_by_others = || {
        let paths = [
            &format!("submissions/{id}"),
            "submissions",
            "submissions?contest=open",
        ];
        let mut texts = Vec::from_iter(
            [&team, &admin]
                .iter()
                .flat_map(|who| paths.map(|it| who.get(url, it).text)),
        );
        texts.push(admin.get(url, "contests/open/scoreboard?view=jury").json()["rows"].to_string());
        texts.push(json!(team.follow(url, &id)).to_string());
        texts
    };
    let line = jury.get(url, "submissions?contest=open").json()["submissions"][0].take();
    let strip = ["testcaseVerdicts", "testcaseCount", "timeLimitMs"].map(|it| line[it].clone());
    assert_eq!(json!(strip), json!(["AW-", 3, 1000.0]));
    until("the scoreboard has the verdict", || {
        seen_by_others()[6].contains("\"numJudged\":1")
    });
    let before = seen_by_others();
    assert!(before.iter().all(|it| !it.contains("ERR20")), "{before:?}");
    assert!(
        before[..3]
            .iter()
            .all(|it| !it.contains("OUT42") && !it.contains("AW-"))
    );
    let rerun = run_remaining(&site, &jury, &id);
    let verdicts = rerun["runs"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| &it["verdict"]);
    assert_eq!(Vec::from_iter(verdicts), ["AC", "WA", "WA"]);
    assert_eq!(run_remaining(&site, &jury, &id), rerun, "it is run once");
    let last = jury.get(url, &format!("submissions/{id}/runs/3")).json();
    assert_eq!(
        (&last["rerun"], &last["output"]["text"]),
        (&json!(true), &json!("OUT0\n"))
    );
    assert_eq!(seen_by_others(), before);

    let times = jury.get(url, "contests/open/problems/sum/run-times").json();
    assert_eq!(times["submissions"].as_array().unwrap().len(), 1);
    assert_eq!(
        (&times["timeLimitMs"], &times["submissions"][0]["cpuMs"]),
        (&json!(1000.0), &line["cpuMs"])
    );
    jury.get(url, "contests/open/problems/exam/run-times")
        .refused(404, "problem_not_found");
}

#[test]
fn evidence_uses_the_version_that_was_judged_and_says_when_it_is_gone() {
    let site = Site::open(&[]).closed();
    let url = site.url();
    let owner = site.who("user add b/boss --role admin");
    let upload = |last: &str| {
        let testcases =
            json!([{"input": "1 2\n", "output": "4\n"}, {"input": last, "output": "0\n"}]);
        let body = json!({"id": "own", "name": "Own", "timeLimitMs": 1000, "testcases": testcases});
        let made = owner.send(url, "POST /api/v1/problems", &body);
        assert_eq!(made.status, 201, "{made:?}");
    };
    upload(&"old ".repeat(20_000));
    let id = judged(&site, &owner, &json!({"problem": "own", "source": "cat"}));
    upload("new");
    run_remaining(&site, &owner, &id);
    let testcase = |rest: &str| owner.get(url, &format!("submissions/{id}/runs/{rest}"));
    let long = testcase("2").json();
    let start = json!("old ".repeat(16 << 10));
    assert_eq!(
        long["input"],
        json!({"text": start, "bytes": 80_001, "truncated": true})
    );
    assert_eq!(long["output"], json!({"text": start, "truncated": true}));
    assert_eq!(testcase("2/input").text.len(), 80_001);

    let version = long["package"].as_str().unwrap();
    let deleted = owner.send(
        url,
        &format!("DELETE /api/v1/problems/own/versions/{version}"),
        &Value::Null,
    );
    assert!(deleted.status < 300, "{deleted:?}");
    let first = testcase("1").json();
    assert_eq!(
        (&first["packageAvailable"], &first["input"]),
        (&json!(false), &Value::Null)
    );
    assert_eq!(first["output"]["text"], "1 2\n");
    assert!(first["notes"][0].as_str().unwrap().contains(version));
    testcase("1/answer").refused(409, "conflict");
}

#[test]
fn the_owner_of_a_problem_sees_all_that_its_validator_wrote() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("problems/checked");
    Package::new(&dir.path().join("problems"), "checked", 64).testcase("secret/1", "1", "1");
    let validator = "import sys\nprint('said')\nprint('not sorted\\x1b', file=sys.stderr)\n\
        open(sys.argv[3] + 'debug.log', 'w').write('logged')\nsys.exit(43)\n";
    std::fs::write(
        root.join("problem.yaml"),
        "name: Checked\nvalidation: custom\n",
    )
    .unwrap();
    std::fs::create_dir(root.join("output_validators")).unwrap();
    std::fs::write(root.join("output_validators/check.py"), validator).unwrap();
    std::fs::write(root.join("gavel.yaml"), "waive: [output_validators]\n").unwrap();
    let site = Site::of(dir, &[]).closed();
    let operator = site.admin("key add --role operator");
    let tenant = site.who("key add --tenant b");
    let id = judged(&site, &tenant, &json!({"problem": "checked"}));
    let path = format!("submissions/{id}/runs/1");
    // The problem is shared with this tenant, but its data is not.
    tenant.get(site.url(), &path).refused(403, "forbidden");
    let evidence = Caller::of(&operator).get(site.url(), &path).json();
    assert_eq!(evidence["run"]["judgeMessage"], "not sorted\x1b");
    let files = [
        ("stdout", "said\n"),
        ("stderr", "not sorted\x1b\n"),
        ("feedback/debug.log", "logged"),
    ];
    let files = files.map(|(name, text)| json!({"name": name, "text": text, "truncated": false}));
    assert_eq!(evidence["validator"], json!(files));

    let mut command = gavel(&format!(
        "evidence {id} 1 --run-remaining --url {}",
        site.url()
    ));
    let printed = command
        .env("GAVEL_KEY", operator["token"].as_str().unwrap())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&printed.stdout);
    assert!(
        text.contains("--- validator: feedback/debug.log\nlogged\n"),
        "{printed:?}"
    );
    assert!(
        text.contains("answer: 1\noutput: 0\n") && !text.contains('\x1b'),
        "{text}"
    );
}

#[test]
fn a_narrow_miss_is_measured_twice_and_the_machine_is_calibrated() {
    let site = Site::open(&["judging.repeat_margin=0.5"]).closed();
    let user = site.who("user add b/ada");
    let operator = site.who("key add --role operator");
    let problem = json!({"id": "tight", "name": "Tight", "visibility": "public", "timeLimitMs": 400,
        "testcases": [{"input": "", "output": ""}]});
    assert_eq!(
        operator
            .send(site.url(), "POST /api/v1/problems", &problem)
            .status,
        201
    );
    let source = "import time\nwhile time.process_time() < 0.48: pass";
    let id = judged(
        &site,
        &user,
        &json!({"problem": "tight", "language": "python3", "source": source}),
    );
    let run =
        |who: &Caller| who.get(site.url(), &format!("submissions/{id}")).json()["runs"][0].take();
    let staff = run(&operator);
    assert_eq!(staff["verdict"], "TLE");
    for times in [&staff, &staff["firstMeasurement"]] {
        let [cpu, wall] = ["cpuMs", "wallMs"].map(|it| times[it].as_f64().unwrap());
        // On an overloaded machine, the wall-clock limit stops a run first.
        assert!((480.0..600.0).contains(&cpu) || wall >= 1400.0, "{staff}");
    }
    assert!(staff["attachments"].is_null() && run(&user)["firstMeasurement"].is_null());

    let host = || operator.get(site.url(), "system").json()["calibration"][0].clone();
    until("it is calibrated", || host().is_object());
    let host = host();
    assert!(
        (5.0..1000.0).contains(&host["cpuMs"].as_f64().unwrap()),
        "{host}"
    );
    assert_eq!([&host["drifted"], &host["differs"]], [false, false]);
    let metrics = operator.send(site.url(), "GET /metrics", &Value::Null).text;
    assert!(metrics.contains("gavel_calibration_drifted 0"));
}
