//! Packages move between members by content, and judgehosts try what is uploaded to a gateway.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::time::{Duration, Instant};

use cluster::transfer::{Secret, TransferClient, TransferConfig, TrustedListeners};
use judging::ids::ContentHash;
use rustix::process::Signal;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::tls::announced_listener;
use crate::cluster::fixture::client::{self, Program};
use crate::cluster::fixture::member::Member;
use crate::cluster::fixture::{Fixture, WAIT_TIMEOUT, verdict};
use crate::common::http::Response;
use crate::common::packages::{Package, zipped};
use crate::common::people::Caller;
use crate::common::waiting::within;

const FETCHED: &str = "gavel_package_fetched_bytes_total";
/// The size of the testcase that no edit changes.
const LARGE: usize = 1_000_000;

/// Returns the settings of a transfer client with its own cache.
pub(super) fn client_config(fixture: &Fixture, name: &str, gateways: &[&Member]) -> TransferConfig {
    let listeners = TrustedListeners::default();
    let url = |gateway: &&Member| announced_listener(gateway, &Caller::default(), &listeners);
    let urls = watch::channel(gateways.iter().map(url).collect()).1;
    let secret = Secret::from_file(&fixture.dir.join("secret")).unwrap();
    TransferConfig::new(urls, secret.trusting(listeners), fixture.dir.join(name))
}

/// Writes the problem `big` below `dir`. Its first testcase has a wrong answer.
fn big(fixture: &Fixture, dir: &str) -> std::path::PathBuf {
    let dir = fixture.dir.join(dir);
    let package = Package::new(&dir, "big", 64);
    package.testcase("secret/1", "20 22\n", "0\n");
    package.testcase("secret/2", &format!("0 0{}\n", " ".repeat(LARGE)), "0\n");
    fs::remove_dir_all(dir.join("big/problem_statement")).unwrap();
    dir.join("big")
}

fn set_answer(gateway: &Member, answer: &str) -> ContentHash {
    let line = "PATCH /api/v1/problems/big/testcases/1";
    let edited = Caller::default().send(gateway.url(), line, &json!({"output": answer}));
    assert_eq!(edited.status, 200, "{edited:?}");
    edited.json()["hash"].as_str().unwrap().parse().unwrap()
}

#[test]
fn an_edit_moves_only_its_testcase_to_gateways_and_judgehosts() {
    let fixture = Fixture::new();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let host = fixture.judgehost("j1");
    let judge = |gateway: &Member| {
        let program = Program {
            problem: "big",
            ..Program::right(&gateway.start.name)
        };
        let id = client::submit(gateway.url(), &program, None).unwrap().id();
        verdict(gateway, &id, WAIT_TIMEOUT)
    };
    let archive = zipped(&big(&fixture, "uploads"), "");
    let made = Caller::default()
        .post_zip(first.url(), "problems?id=big", &archive)
        .json();
    let old = made["hash"].as_str().unwrap();
    super::uploads::all_have(&[&second], "big", &[old]);
    assert_eq!(judge(&second), "WA");
    let before = [&first, &second, &host].map(|it| it.metric(FETCHED) as usize);
    assert!(
        before[0] == 0 && before[1] > LARGE && before[2] > LARGE,
        "{before:?}"
    );

    let new = set_answer(&second, "42\n").to_string();
    super::uploads::all_have(&[&first], "big", &[&new, old]);
    assert_eq!(judge(&first), "AC");
    for (member, before) in [(&first, before[0]), (&host, before[2])] {
        let moved = member.metric(FETCHED) as usize - before;
        assert!((1..4000).contains(&moved), "{}: {moved}", member.start.name);
    }
    let cached = host.metric("gavel_package_cache_bytes") as usize;
    assert!((LARGE..LARGE * 6 / 5).contains(&cached), "{cached}");
}

#[test]
fn a_download_skips_a_paused_gateway_and_hard_links_only_intact_files() {
    let fixture = Fixture::new();
    let root = big(&fixture, "problems");
    fs::set_permissions(
        root.join("data/secret/2.ans"),
        fs::Permissions::from_mode(0o755),
    )
    .unwrap();
    let first = fixture.gateway("g1");
    let second = fixture.gateway("g2");
    let configured = judging::packages::content_hash(&root).unwrap();
    let edits = ["41\n", "42\n"].map(|answer| set_answer(&first, answer));
    let mut config = client_config(&fixture, "cache", &[&first, &second]);
    // All three versions fit only if they share the large file.
    config.cache_bytes = LARGE as u64 * 3 / 2;
    let timeout = config.stalled;
    let transfer = TransferClient::new(config).unwrap();
    let runtime = actix_web::rt::Runtime::new().unwrap();
    let fetch = |hash| {
        runtime
            .block_on(transfer.package(&"big".into(), hash))
            .unwrap()
    };
    second.signal(Signal::STOP);
    let began = Instant::now();
    let original = fetch(configured);
    fs::write(original.path().join("data/secret/1.in"), "99 99\n").unwrap();
    let edited = edits.map(fetch);
    assert!(began.elapsed() < timeout / 2, "{:?}", began.elapsed());
    let data = edited[1].path().join("data/secret");
    assert_eq!(fs::read(data.join("1.in")).unwrap(), b"20 22\n");
    let file = |name| fs::metadata(original.path().join("data/secret").join(name)).unwrap();
    assert_eq!(file("2.in").nlink(), 3);
    assert_eq!(
        ["1.ans", "2.ans"].map(|it| file(it).mode() & 0o777),
        [0o644, 0o755]
    );
}

#[test]
fn an_upload_is_tried_on_a_judgehost_that_has_its_language() {
    let fixture = Fixture::new();
    let anyone = Caller::default();
    let gateway = fixture.gateway("g1");
    let create_as = |who: &Caller, id: &str, checker: Option<&str>| {
        let testcases = json!([{"input": "1\n", "output": "1\n"}]);
        let mut body = json!({"id": id, "name": id, "timeLimitMs": 1000, "testcases": testcases});
        if let Some(source) = checker {
            body["checker"] = json!({"language": "c", "source": source});
        }
        who.send(gateway.url(), "POST /api/v1/problems", &body)
    };
    let create = |id, checker| create_as(&anyone, id, checker);
    let hurried = anyone.with("prefer", "respond-async");
    let job_of = |response: Response| {
        assert_eq!(response.status, 202, "{response:?}");
        response.header("location").unwrap().replace("/api/v1/", "")
    };
    let await_step = |job: &str, text: &str| {
        within(text, WAIT_TIMEOUT, || {
            anyone.get(gateway.url(), job).text.contains(text)
        });
    };
    let warnings = |id, checker| -> Value {
        let made = create(id, checker);
        assert_eq!(made.status, 201, "{made:?}");
        made.json()["warnings"].clone()
    };
    let start_host = |name: &str, languages: &str| {
        let start = fixture.member("judgehost", name);
        let host = fixture.start(start.set(&format!("languages.only={languages}")));
        host.ready();
        within("the gateway knows the judgehost", WAIT_TIMEOUT, || {
            anyone.get(gateway.url(), "system").text.contains(name)
        });
        host
    };
    let broken = Some("int main(");
    let good = Some(
        "#include <stdio.h>\nint main(int n, char **v) {\n\
        return fgetc(fopen(v[2], \"r\")) != '1' || fputs(\"ok\", stderr) < 0; }",
    );
    let began = Instant::now();
    assert_eq!(warnings("plain", None), json!([]));
    let failing = job_of(create_as(&hurried, "failing", broken));
    let passing = job_of(create_as(&hurried, "passing", good));
    assert!(began.elapsed() < Duration::from_secs(15));
    await_step(&passing, "no judgehost can try them");

    // A later edit would cancel the one that waits.
    let second = fixture.gateway("g2");
    let checker = json!({"checker": {"language": "c", "source": good}});
    let edit = job_of(hurried.send(gateway.url(), "PATCH /api/v1/problems/plain", &checker));
    let rename = || {
        anyone.send(
            second.url(),
            "PATCH /api/v1/problems/plain",
            &json!({"name": "New"}),
        )
    };
    within("the other gateway knows the job", WAIT_TIMEOUT, || {
        anyone.get(second.url(), &edit).status == 200
    });
    rename().refused(503, "busy");

    let _without = start_host("without-c", "python3");
    await_step(&passing, "to try the programs: its program");
    assert_eq!(anyone.get(gateway.url(), "problems/passing").status, 404);

    let _with = start_host("with-c", "c");
    let failed = anyone.await_import(gateway.url(), &failing, "status", "failed");
    assert_eq!(failed["error"]["code"], "package_program");
    for job in [&passing, &edit] {
        anyone.await_import(second.url(), job, "status", "succeeded");
    }
    assert_eq!(anyone.get(gateway.url(), "problems/passing").status, 200);
    within("the other gateway takes edits", WAIT_TIMEOUT, || {
        rename().status == 200
    });

    let refused = create("broken", broken);
    refused.refused(422, "package_program");
    assert!(refused.text.contains("does not compile"), "{refused:?}");
    assert_eq!(anyone.get(gateway.url(), "problems/broken").status, 404);
    assert_eq!(warnings("good", good), json!([]));
    let strict = create("strict", Some("int main() { return 1; }"));
    strict.refused(422, "package_rule");
    assert!(
        strict.text.contains("rejects the jury's answer"),
        "{strict:?}"
    );

    // The accepted submission fails, so no time limit can be measured.
    let root = big(&fixture, "uploads");
    fs::remove_file(root.join(".timelimit")).unwrap();
    let unmeasured = anyone.post_zip(gateway.url(), "problems?id=big", &zipped(&root, ""));
    unmeasured.refused(422, "package_no_time_limit");
}

#[test]
fn a_full_package_cache_makes_room_for_the_next_problem() {
    let fixture = Fixture::new();
    let gateway = fixture.gateway("g1");
    let start = fixture.member("judgehost", "j1");
    let host = fixture.start(start.set("cluster.package_cache=2560KiB"));
    host.ready();
    for (index, problem) in ["one", "two", "three", "four"].into_iter().enumerate() {
        let input = format!("20 22\n{}", " ".repeat(LARGE + index));
        let body = json!({"id": problem, "timeLimitMs": 5000,
            "testcases": [{"input": input, "output": "42\n"}]});
        let made = Caller::default().send(gateway.url(), "POST /api/v1/problems", &body);
        assert_eq!(made.status, 201, "{made:?}");
        let program = Program {
            problem,
            ..Program::right(problem)
        };
        let id = client::submit(gateway.url(), &program, None).unwrap().id();
        assert_eq!(verdict(&gateway, &id, WAIT_TIMEOUT), "AC", "{problem}");
    }
    assert!(host.metric("gavel_package_cache_evictions_total") >= 2.0);
}
