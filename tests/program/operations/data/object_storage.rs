//! Sources, outputs and backups in a real object store.

use std::fs;
use std::path::Path;
use std::process::Output;
use std::time::Duration;

use serde_json::{Value, json};

use super::{Site, files, says};
use crate::common::feed::Feed;
use crate::common::http::{get, post};
use crate::common::people::{Caller, gavel, try_admin};
use crate::common::rejudging::{Jury, RIGHT, expect, text};
use crate::common::seaweed::{SECRET_KEY, Seaweed, local_artifacts};
use crate::common::server::{Options, Server};
use crate::common::tasks::{fail_and_recover, panic_after_start};
use crate::common::waiting::within;

const WAIT_TIMEOUT: Duration = Duration::from_secs(60);

const OUTAGE: &str = "object_store_unavailable";

fn options(s3: &Seaweed) -> Options {
    let options = Options {
        env: s3.env(),
        ..Options::default()
    };
    options
        .with("languages.only=bash")
        .with("http.quotas=false")
}

fn admin(s3: &Seaweed, data: &Path, line: &str) -> Output {
    let mut command = gavel(&format!("admin {line} --data"));
    command.arg(data).envs(s3.env()).output().unwrap()
}

fn metric(server: &Server, name: &str) -> f64 {
    let all = get(server.url(), "/metrics").text;
    let name = format!("gavel_object_store_{name} ");
    all.lines()
        .find_map(|it| it.strip_prefix(&name))
        .unwrap()
        .parse()
        .unwrap()
}

fn wait_for_eviction(server: &Server) {
    within("all files are moved", WAIT_TIMEOUT, || {
        local_artifacts(&server.data()) == 0
    });
}

fn large_source(n: usize) -> String {
    format!("# {n}\n").repeat(2000) + RIGHT
}

/// Runs a program whose source and output are too large for the database.
fn run(url: &str) -> (String, Value) {
    let body = json!({"language": "bash", "source": "#\n".repeat(3000) + "seq 5000"});
    let ran = post(url, "/api/v1/runs?wait=20", &body, &[]).json();
    assert!(text(&ran["stdout"]).ends_with("\n5000\n"));
    (text(&ran["id"]), ran["stdout"].clone())
}

fn replay(url: &str, run: &str, kind: &str) -> Value {
    let mut feed = Feed::connect(url);
    feed.send(&json!({"type": "subscribe", "payload": {"runId": run}}));
    feed.until(kind).pop().unwrap()["payload"].take()
}

fn assert_outage(url: &str, submission: &str, run: &str) {
    for path in [
        format!("submissions/{submission}/source"),
        format!("runs/{run}"),
    ] {
        let response = Caller::default().get(url, &path);
        response.refused(503, OUTAGE);
        assert!(response.header("retry-after").is_some());
    }
    assert!(
        get(url, &format!("/api/v1/runs/batch?ids={run}"))
            .text
            .contains(OUTAGE)
    );
    for path in [run, &format!("batch?tokens={run}")] {
        assert_eq!(get(url, &format!("/judge0/submissions/{path}")).status, 503);
    }
    let error = replay(url, run, "error");
    assert_eq!(
        [&error["code"], &error["subscription"]["runId"]],
        [OUTAGE, run]
    );
}

#[test]
fn killing_the_object_store_stops_no_judging_and_loses_nothing() {
    let mut s3 = Seaweed::start();
    let mut server = Server::start(options(&s3));
    let jury = Jury::new(Caller::default(), server.url());
    let judge = |server: &Server, n| (n, jury.judged(server.url(), "otters", &large_source(n)));
    let (run, stdout) = run(server.url());
    let mut judged = vec![judge(&server, 0), judge(&server, 1)];
    wait_for_eviction(&server);

    // The object store hangs while files are being moved, and then dies.
    let before = metric(&server, "uploads_total");
    while metric(&server, "uploads_total") == before {
        judged.push(judge(&server, judged.len()));
    }
    s3.freeze();
    judged.extend([1, 1000].map(|n| judge(&server, n)));
    s3.kill();
    within("the outage and the backlog show", WAIT_TIMEOUT, || {
        metric(&server, "failing") == 1.0 && metric(&server, "backlog_seconds") > 0.0
    });
    let evicted = judged[0].1.clone();
    assert_outage(server.url(), &evicted, &run);
    let row = jury.row(server.url(), "otters");
    server.kill();
    for line in ["check", "recover", "backup -"] {
        says(
            &admin(&s3, &server.data(), line),
            2,
            "the object store is unavailable",
        );
    }

    server.start_again();
    let url = server.url();
    assert_eq!(jury.row(url, "otters"), row);
    judged.push(judge(&server, 1001));
    assert_eq!(get(url, "/readyz").status, 200);
    jury.get(url, "submissions");
    jury.get(url, &format!("submissions/{evicted}"));
    jury.who.follow(url, &evicted);
    says(&admin(&s3, &server.data(), "check"), 2, "is unavailable");
    jury.correct(url);
    let rejudging = jury.start(url);
    assert_outage(url, &evicted, &run);

    s3.start_again();
    jury.awaits(url, &rejudging, "ready");
    expect(200, jury.act(url, &rejudging, "apply"));
    wait_for_eviction(&server);
    for (n, id) in &judged {
        assert_eq!(jury.get(url, &format!("submissions/{id}"))["verdict"], "AC");
        let source = jury.get(url, &format!("submissions/{id}/source"));
        assert_eq!(source["files"][0]["content"], large_source(*n));
    }
    assert_eq!(jury.get(url, &format!("runs/{run}"))["stdout"], stdout);
    assert_eq!(replay(url, &run, "verdict")["runs"][0]["stdout"], stdout);
    within("the gauges recover", WAIT_TIMEOUT, || {
        metric(&server, "failing") + metric(&server, "backlog_seconds") == 0.0
    });
    assert!(!server.log().contains(SECRET_KEY));
}

#[test]
fn a_waiting_source_stays_on_disk_and_expired_outputs_leave_the_bucket() {
    panic_after_start("object-store");
    let s3 = Seaweed::start();
    let mut first = Server::start(options(&s3).with("object_store.keep_local=1d"));
    fail_and_recover(&first, "object-store");
    let jury = Jury::new(Caller::default(), first.url());
    jury.judged(first.url(), "otters", &large_source(0));
    let (run, _) = run(first.url());
    first.kill();
    let again = |setting| {
        let options = Options {
            data: Some(first.data()),
            ..options(&s3)
        };
        Server::start(options.with("pools.judging=false").with(setting))
    };
    jury.submit(
        again("object_store.keep_local=1d").url(),
        "newts",
        &large_source(0),
    );
    assert_eq!(
        (local_artifacts(&first.data()), s3.keys("site").len()),
        (3, 0)
    );

    let server = again("object_store.keep_local=1s");
    within("the run's files are moved", WAIT_TIMEOUT, || {
        local_artifacts(&server.data()) == 1
    });
    assert_eq!(s3.keys("site").len(), 2);
    drop(server);

    for setting in [
        "object_store.prefix=other",
        "object_store.bucket=",
        "object_store.access_key_id=x",
    ] {
        let server = again(setting);
        within(setting, WAIT_TIMEOUT, || metric(&server, "failing") == 1.0);
        get(server.url(), &format!("/api/v1/runs/{run}")).refused(503, OUTAGE);
    }

    let server = again("retention.keep_output_seconds=1");
    within("the output is deleted", WAIT_TIMEOUT, || {
        s3.keys("site").len() == 1
    });
    assert_eq!(
        jury.get(server.url(), &format!("runs/{run}"))["outputExpired"],
        true
    );
    jury.get(server.url(), &format!("submissions/{run}/source"));
}

#[test]
fn an_old_directory_moves_to_a_bucket_and_is_restored_from_a_backup_there() {
    let s3 = Seaweed::start();
    let mut site = Site::new();
    let expected = site.responses(&site.server);
    let data = site.server.data();
    site.server.kill();
    let artifacts = data.join("artifacts");
    let restored = site.dir.path().join("new");
    // Older versions had no shards.
    for file in files(&artifacts) {
        fs::rename(
            artifacts.join(&file),
            artifacts.join(file.file_name().unwrap()),
        )
        .unwrap();
    }
    assert_eq!(
        site.responses(&Server::start(site.options_for(&data))),
        expected
    );
    let mut server = Server::start(Options {
        env: s3.env(),
        ..site.options_for(&data)
    });
    within("the source is moved", WAIT_TIMEOUT, || {
        files(&artifacts) == [Path::new("object-store-id")]
    });
    assert_eq!(site.responses(&server), expected);

    // The archive is read in two parts.
    fs::write(site.options.problems[0].join("large"), vec![7; 17 << 20]).unwrap();
    let others =
        ["20200101T000000Z", "20210101T000000Z", "mine"].map(|it| format!("b/gavel-{it}.tar"));
    others.iter().for_each(|key| s3.put(key, "not an archive"));
    says(
        &admin(&s3, &data, "backup s3://gavel/b/ --keep 2"),
        0,
        "Wrote s3://gavel/b/gavel-",
    );
    let kept = s3.keys("b/");
    assert_eq!([&kept[0], &kept[2]], [&others[1], &others[2]]);
    says(
        &admin(&s3, &restored, "restore s3://gavel/b/"),
        0,
        "Restored",
    );
    assert_eq!(local_artifacts(&restored), 1);
    assert_eq!(
        site.responses(&Server::start(site.options_for(&restored))),
        expected
    );

    server.kill();
    check_commands_without_a_server(&s3, &data);
    s3.put(&s3.keys("site")[0], "changed");
    says(&admin(&s3, &data, "check"), 1, &site.ids[3]);
    says(
        &admin(&s3, &data, "backup s3://gavel/b/ --keep 1"),
        2,
        "was changed",
    );
    assert_eq!(s3.keys("b/"), kept);
}

fn check_commands_without_a_server(s3: &Seaweed, data: &Path) {
    for (line, code, message) in [
        ("check", 0, "The store is intact"),
        ("backup s3://gavel/stopped.tar --data-only", 0, "Wrote"),
        ("check s3://gavel/stopped.tar", 0, "is intact"),
        ("check s3://gavel/b/gavel-mine.tar", 1, "is not a backup"),
        ("check s3://gavel/absent.tar", 2, "not found"),
        ("check s3://gavel/absent/", 2, "has no backups"),
        ("backup s3://gavel/b --keep 1", 2, "ends with /"),
        ("backup s3://gavel/../x", 2, "expected s3://"),
    ] {
        says(&admin(s3, data, line), code, message);
    }
    says(
        &try_admin(data, "check"),
        2,
        "object_store.bucket is not set",
    );
    says(
        &try_admin(data, "backup s3://gavel/"),
        2,
        "object_store.endpoint is not set",
    );
}

#[test]
fn an_export_reads_the_bucket_and_an_erasure_during_an_outage_empties_it_later() {
    let s3 = Seaweed::start();
    let mut server = Server::start(options(&s3));
    let ada = Caller::default().with("x-gavel-user", "ada");
    let body = json!({"language": "bash", "source": "#\n".repeat(3000) + "seq 5000"});
    ada.send(server.url(), "POST /api/v1/runs?wait=20", &body);
    wait_for_eviction(&server);
    assert!(
        ada.get(server.url(), "users/ada/export")
            .text
            .contains("seq 5000")
    );
    server.kill();
    let same_data = Options {
        data: Some(server.data()),
        ..options(&s3)
    };
    let refused = Server::start(same_data.with("object_store.access_key_id=x"));
    ada.get(refused.url(), "users/ada/export")
        .refused(503, OUTAGE);
    let erased = expect(
        200,
        post(refused.url(), "/api/v1/users/ada/erase", &json!({}), &[]),
    );
    assert_eq!(erased["finished"], false);
    drop(refused);
    assert_eq!(s3.keys("site").len(), 2);
    // A crash can lose this queue.
    fs::remove_dir_all(server.data().join("artifact-queues")).unwrap();
    server.start_again();
    within("the erasure is finished", WAIT_TIMEOUT, || {
        ada.get(server.url(), "admin/retention").json()["unfinishedErasures"] == json!([])
    });
    assert!(s3.keys("site").is_empty());
}

#[test]
fn the_metrics_exist_without_an_object_store() {
    let server = Server::start(Options::default().with("pools.judging=false"));
    assert_eq!(
        ["failing", "backlog_seconds"].map(|it| metric(&server, it)),
        [0.0; 2]
    );
}

#[test]
fn an_object_is_written_in_several_parts() {
    let s3 = Seaweed::start();
    let bucket = s3.tier().bucket;
    let content = b"seventeen letters".repeat(1 << 20);
    let mut writer = bucket.writer("large", content.len() as u64).unwrap();
    std::io::copy(&mut content.as_slice(), &mut writer).unwrap();
    writer.finish().unwrap();
    let is_same = bucket.get_all(vec!["large".to_owned()]).unwrap() == [Some(content)];
    assert!(is_same);
}

#[test]
fn a_copy_of_a_data_directory_deletes_nothing_until_the_original_is_given_up() {
    let s3 = Seaweed::start();
    let dir = tempfile::tempdir().unwrap();
    let mut original = Server::start(options(&s3));
    let data = dir.path().join("copy");
    run(original.url());
    wait_for_eviction(&original);
    original.terminate();
    let copied = std::process::Command::new("cp")
        .arg("-a")
        .args([&original.data(), &data])
        .status();
    assert!(copied.unwrap().success());
    let copy = Server::start(Options {
        data: Some(data),
        ..options(&s3).with("retention.keep_output_seconds=1")
    });
    let advice = "gone for good, delete s3://gavel/";
    within("it is reported", WAIT_TIMEOUT, || {
        copy.log().contains(advice)
    });
    assert_eq!(s3.keys("site").len(), 2);
    let log = copy.log();
    let (_, rest) = log.split_once(advice).unwrap();
    s3.delete(rest.split(['"', ' ', '\n']).next().unwrap());
    within("the output is deleted", WAIT_TIMEOUT, || {
        s3.keys("site").len() == 1
    });
}
