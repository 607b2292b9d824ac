//! With the default periods, a server keeps everything that can be fetched.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::common::dated::DatedServer;
use crate::common::people::{Caller, gavel};
use crate::common::rejudging::{Jury, LUCKY, RIGHT, expect, text};
use crate::common::waiting::until;
use crate::contests::results::unzipped;

const TEN_YEARS: i64 = 3653;
/// Its output is too large for the database, and so is stored as a file.
const LOUD: &str = "seq 5000";
/// More than the newest ten, which every period keeps.
const VERSIONS: usize = 13;

fn run(url: &str, who: &Caller, source: &str) -> String {
    let body = json!({"language": "bash", "source": source});
    let ran = expect(200, who.send(url, "POST /api/v1/runs?wait=60", &body));
    format!("runs/{}", text(&ran["id"]))
}

/// Creates one of each thing, and returns the paths that read them with a text that each must have.
fn create_everything(url: &str, jury: &Jury) -> Vec<(String, String)> {
    let who = &jury.who;
    let mut paths = Vec::new();
    let mut expects = |path: String, text: &str| paths.push((path, text.to_owned()));
    let large_source = format!("{LUCKY} # {}", "large ".repeat(2000));
    let mut submissions = vec![
        (jury.judged(url, "otters", LUCKY), LUCKY, "AC"),
        (jury.judged(url, "newts", RIGHT), RIGHT, "WA"),
    ];
    jury.end(url);
    expect(
        200,
        jury.act(url, &format!("contests/{}", jury.contest), "finalise"),
    );
    for (source, verdict) in [(&*large_source, "AC"), (LOUD, "WA")] {
        let id = who.submit(url, &json!({"problem": "own", "source": source}));
        who.follow(url, &id);
        submissions.push((id, source, verdict));
    }
    for (id, source, verdict) in submissions {
        expects(
            format!("/api/v1/submissions/{id}"),
            &format!(r#""verdict":"{verdict}""#),
        );
        expects(format!("/api/v1/submissions/{id}/source"), source);
        if source == LOUD {
            expects(format!("/api/v1/submissions/{id}/runs/1"), r"4999\n5000\n");
        }
    }
    for (source, output) in [("echo short", r"short\n"), (LOUD, r"4999\n5000\n")] {
        expects(format!("/api/v1/{}", run(url, who, source)), output);
    }
    let body = json!({"language_id": 46, "source_code": "cat; seq 5000", "stdin": "own input"});
    let judge0 = who.send(url, "POST /judge0/submissions?wait=true", &body);
    let token = text(&expect(201, judge0)["token"]);
    for (field, value) in [
        ("source_code", "cat; seq"),
        ("stdin", "own input"),
        ("stdout", r"4999\n5000\n"),
    ] {
        expects(format!("/judge0/submissions/{token}?fields={field}"), value);
    }
    for number in 0..VERSIONS {
        let testcases = json!([{"input": "1\n", "output": format!("{number}\n")}]);
        let problem = json!({"id": "edited", "timeLimitMs": 1000, "testcases": testcases});
        expect(201, jury.post(url, "problems", &problem));
        let hash = text(&jury.get(url, "problems/edited/versions")["versions"][0]["hash"]);
        expects("/api/v1/problems/edited/versions".to_owned(), &hash);
    }
    paths
}

/// Returns the files in a contest's `sources.zip`.
fn exported_sources(url: &str, key: &Value, contest: &str) -> BTreeMap<String, Vec<u8>> {
    let mut command = gavel(&format!(
        "contest export {contest} sources.zip -o - --url {url}"
    ));
    let output = command
        .env("GAVEL_KEY", text(&key["token"]))
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    unzipped(&output.stdout)
}

#[test]
fn every_source_verdict_and_output_is_found_after_ten_years() {
    let mut site = DatedServer::start(&["http.quotas=false", "admission.user_bucket.burst=1000"]);
    let key = site.admin("key add --tenant a --role admin");
    let jury = Jury::new(Caller::of(&key), site.url());
    let paths = create_everything(site.url(), &jury);
    let missing = |url: &str| {
        let lacks = |(path, text): &&(String, String)| {
            let response = jury.who.send(url, &format!("GET {path}"), &Value::Null);
            response.status != 200 || !response.text.contains(text)
        };
        Vec::from_iter(paths.iter().filter(lacks).map(|(path, _)| path.as_str()))
    };
    assert_eq!(missing(site.url()), [""; 0]);
    let sources = exported_sources(site.url(), &key, &jury.contest);
    assert!(
        [LUCKY, RIGHT]
            .iter()
            .all(|source| sources.values().any(|it| it == source.as_bytes()))
    );

    // What happens to the other tenant shows that the cleanup and the maintenance have run. Each
    // does it as its last step.
    let other = site.who("key add --tenant b --role admin");
    site.admin("retention set b --outputs 1d");
    let expiring = run(site.url(), &other, &format!("{LOUD}; echo other"));
    site.admin("user add b/ada");
    expect(
        200,
        other.send(site.url(), "POST /api/v1/users/ada/erase", &Value::Null),
    );
    assert!(site.server.terminate().success());
    site.set_day(TEN_YEARS);
    site.server.start_again();
    until("a chosen period has applied", || {
        other.get(site.url(), &expiring).json()["outputExpired"] == true
    });
    until("the maintenance has run", || site.compactions() > 0);

    assert_eq!(missing(site.url()), [""; 0]);
    assert_eq!(exported_sources(site.url(), &key, &jury.contest), sources);
}
