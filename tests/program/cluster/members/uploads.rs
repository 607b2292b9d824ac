//! Problems are uploaded to one gateway and deleted at another. All gateways learn of it soon,
//! including one that was down.

use std::time::{Duration, Instant};

use super::looks::get;
use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::functions::identity;
use crate::common::http::{delete, post_bytes};
use crate::common::packages::{Package, zipped};
use crate::common::people::gavel;
use crate::common::tasks::panic_after_start;
use crate::common::waiting::within;

const PROBLEMS: &str = "/api/v1/problems";

/// Uploads a package whose only testcase expects `answer` for 20 + 22, and returns its hash.
pub(super) fn upload(fixture: &Fixture, gateway: &Member, problem: &str, answer: &str) -> String {
    let dir = fixture
        .dir
        .join("uploads")
        .join(&gateway.start.name)
        .join(answer);
    let package = Package::new(&dir, problem, 64);
    // A conversion would need a judgehost for its trial.
    let answer = format!("{}\n", answer.trim_end());
    package.testcase("secret/01", "20 22\n", &answer);
    let archive = zipped(&dir.join(problem), "");
    let path = format!("{PROBLEMS}?id={problem}");
    let made = post_bytes(gateway.url(), &path, &archive, "application/zip", &[]);
    assert!(matches!(made.status, 200 | 201), "{made:?}");
    made.json()["hash"].as_str().unwrap().to_owned()
}

/// The versions of a problem as a gateway lists them, the active one marked.
pub(super) fn versions(gateway: &Member, problem: &str) -> Vec<(String, bool)> {
    let reply = get(gateway, &format!("{PROBLEMS}/{problem}/versions"));
    if reply.status == 404 {
        return Vec::new();
    }
    let all = reply.json()["versions"].as_array().unwrap().clone();
    let version = |version: &serde_json::Value| {
        let hash = version["hash"].as_str().unwrap().to_owned();
        (hash, version["active"] == true)
    };
    all.iter().map(version).collect()
}

/// Waits until all list these versions, the first one active.
pub(super) fn all_have(gateways: &[&Member], problem: &str, expected: &[&str]) {
    let began = Instant::now();
    let expected: Vec<_> = expected
        .iter()
        .enumerate()
        .map(|(at, hash)| ((*hash).to_owned(), at == 0))
        .collect();
    for gateway in gateways {
        let what = format!("{} has {expected:?} of {problem}", gateway.start.name);
        within(&what, Duration::from_secs(20), || {
            versions(gateway, problem) == expected
        });
    }
    let took = began.elapsed();
    let count = expected.len();
    eprintln!("{count} versions of {problem} at all after {took:?}");
}

/// Submits a program that adds, and waits for its verdict.
fn judged(gateway: &Member, problem: &'static str, mark: &str) -> String {
    let program = Program {
        problem,
        ..Program::right(mark)
    };
    let id = client::submit(gateway.url(), &program, None).unwrap().id();
    verdict(gateway, &id, WAIT_TIMEOUT)
}

#[test]
fn upload_to_one_gateway_is_visible_judged_and_deleted_at_all_gateways() {
    panic_after_start("packages");
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let both = [&first, &second];
    let _host = fixture.judgehost("j1");
    let old = upload(&fixture, &first, "adding", "42\n");
    all_have(&both, "adding", &[&old]);
    assert_eq!(judged(&second, "adding", "the first version"), "AC");
    let new = upload(&fixture, &second, "adding", "43\n");
    all_have(&both, "adding", &[&new, &old]);
    assert_eq!(judged(&first, "adding", "the second version"), "WA");
    // A known version becomes the newest again.
    assert_eq!(upload(&fixture, &first, "adding", "42\n"), old);
    all_have(&both, "adding", &[&old, &new]);
    assert_eq!(judged(&second, "adding", "the first one again"), "AC");
    let path = format!("{PROBLEMS}/adding/versions/{old}?force=true");
    assert_eq!(delete(second.url(), &path).status, 204);
    all_have(&both, "adding", &[&new]);
    let path = format!("{PROBLEMS}/adding?force=true");
    assert_eq!(delete(first.url(), &path).status, 204);
    all_have(&both, "adding", &[]);
    let program = Program {
        problem: "adding",
        ..Program::right("too late")
    };
    let refused = client::submit(second.url(), &program, None).unwrap();
    assert_eq!(refused.status, 422, "{refused:?}");
    // A deleted version can be uploaded again.
    assert_eq!(upload(&fixture, &second, "adding", "42\n"), old);
    all_have(&both, "adding", &[&old]);
}

#[test]
fn changed_directory_of_one_gateway_replaces_an_upload_at_all() {
    let fixture = Fixture::new();
    let directory = Package::new(&fixture.dir.join("problems"), "adding", 64);
    directory.testcase("secret/01", "20 22\n", "41\n");
    let mut first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let uploaded = upload(&fixture, &second, "adding", "43\n");
    all_have(&[&first, &second], "adding", &[&uploaded]);

    directory.testcase("secret/01", "20 22\n", "42\n");
    let root = fixture.dir.join("problems/adding");
    let corrected = judging::packages::content_hash(&root).unwrap().to_string();
    first.terminate(WAIT_TIMEOUT);
    first.start_again();
    first.ready();
    all_have(&[&first, &second], "adding", &[&corrected, &uploaded]);
    let testcase = get(&second, &format!("{PROBLEMS}/adding/testcases/1"));
    assert_eq!(testcase.json()["output"], "42\n");
}

#[test]
fn uploaded_function_problem_is_judged_in_a_cluster() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let _host = fixture.judgehost("j1");
    let dir = fixture.dir.join("uploads");
    identity(&dir, "same", "long[]", &["[9007199254740993]"]);
    let path = format!("{PROBLEMS}?id=same");
    let archive = zipped(&dir.join("same"), "");
    let made = post_bytes(gateway.url(), &path, &archive, "application/zip", &[]);
    assert_eq!(made.status, 201, "{made:?}");
    for (returned, expected) in [("value", "AC"), ("[value[0] - 1]", "WA")] {
        let program = Program {
            problem: "same",
            language: "python3",
            source: format!("class Solution:\n def sameValue(_, value): return {returned}"),
            ..Program::right("")
        };
        let id = client::submit(gateway.url(), &program, None).unwrap().id();
        assert_eq!(verdict(&gateway, &id, WAIT_TIMEOUT), expected);
    }
}

#[test]
fn a_gateway_that_was_away_or_lost_its_disk_catches_up() {
    let fixture = Fixture::new();
    let mut first = fixture.gateway("g1");
    let mut away = fixture.gateway("g2");
    let mut wiped = fixture.gateway("g3");
    let _host = fixture.judgehost("j1");
    let gone = upload(&fixture, &first, "gone", "42\n");
    let wrong = upload(&fixture, &away, "adding", "43\n");
    let all = [&first, &away, &wiped];
    all_have(&all, "gone", &[&gone]);
    all_have(&all, "adding", &[&wrong]);
    away.kill();
    wiped.kill();
    assert_eq!(
        delete(first.url(), &format!("{PROBLEMS}/gone?force=true")).status,
        204
    );
    let right = upload(&fixture, &first, "adding", "42\n");
    std::fs::remove_dir_all(&wiped.start.data).unwrap();
    for member in [&mut away, &mut wiped] {
        member.start_again();
        member.ready();
    }
    let all = [&first, &away, &wiped];
    all_have(&all, "adding", &[&right, &wrong]);
    all_have(&all, "gone", &[]);
    // The gateways no longer depend on the one that received the upload.
    first.kill();
    assert_eq!(judged(&wiped, "adding", "the first one is gone"), "AC");
    assert_eq!(judged(&away, "adding", "the first one is still gone"), "AC");
}

#[test]
fn a_sync_at_one_gateway_sends_nothing_that_another_has_received() {
    let fixture = Fixture::new();
    let gateways = ["g1", "g2"].map(|name| fixture.start(fixture.member("gateway", name)));
    for gateway in &gateways {
        gateway.ready();
    }
    let dir = fixture.dir.join("synchronised");
    let package = Package::new(&dir, "twin", 64);
    // A solution would be tried on the converted tests, and this cluster has no judgehost.
    std::fs::remove_dir_all(dir.join("twin/submissions")).unwrap();
    let sync = |gateway: &Member| {
        let line = format!("problem sync --json --url {}", gateway.url());
        let output = gavel(&line).arg(&dir).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let report: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        report["problems"][0]["sent"] == true
    };
    // The server converts these line breaks, so only the source hash can match.
    for (answer, [first, second]) in [("41\r\n", [0, 1]), ("42\r\n", [1, 0])] {
        package.testcase("secret/01", "20 22\r\n", answer);
        assert!(sync(&gateways[first]));
        assert!(!sync(&gateways[second]));
    }
}
