//! Every remedy for a full disk works on a full disk, and the server then recovers by itself.

use std::fs;

use serde_json::{Value, json};

use super::WAIT_TIMEOUT;
use crate::common::disk::Disk;
use crate::common::packages::Package;
use crate::common::people::{Caller, admin, try_admin};
use crate::common::random::Random;
use crate::common::server::{Options, Server};
use crate::common::waiting::{until, within};

/// Its reserve is 4.8 MiB.
const DISK_MIB: u32 = 96;
const BELOW_RESERVE_BYTES: u64 = 4600 << 10;
/// A copy of these submissions needs about 3.3 MiB: more than a full disk has for it, and less than
/// the reserve.
const BATCHES: usize = 7;
const BATCH_SIZE: usize = 50;

/// Returns a source that is stored in the database, and that compression hardly shrinks.
fn source() -> String {
    let mut random = Random::new(1);
    let noise = (0..3200).map(|_| char::from(b'!' + random.below(90) as u8));
    format!("echo 1 # {}", String::from_iter(noise))
}

#[test]
fn deleting_ends_the_refusals_of_a_full_disk() {
    let disk = Disk::new(DISK_MIB);
    let data = disk.path().join("data");
    let other_disk = tempfile::tempdir().unwrap();
    let problems = other_disk.path().join("problems");
    Package::new(&problems, "sum", 64).testcase("secret/1", "1", "1");
    let options = Options {
        problems: vec![problems],
        data: Some(data.clone()),
        ..Options::default()
    };
    let settings = [
        "languages.only=bash",
        "admission.user_bucket.burst=10000",
        "retention.every_seconds=1",
    ];
    let mut server = Server::start(settings.into_iter().fold(options, Options::with));
    let account = admin(&data, "init");
    let operator = Caller::of(&admin(&data, "key add --role operator"));
    let send = |server: &Server, line: &str, body: &Value| {
        let response = operator.send(server.url(), &line.replace(' ', " /api/v1/"), body);
        assert!(response.status < 300, "{line}: {response:?}");
        response
    };
    let offer = |server: &Server| operator.offer(server.url(), &json!({}));
    let attempts = |server: &Server| {
        let progress = send(server, "GET users/ada/progress", &Value::Null);
        progress.json()["attempts"].take()
    };
    for output in ["1", "2"] {
        let testcases = json!([{"input": "1", "output": output}]);
        let problem = json!({"id": "old", "timeLimitMs": 1000, "testcases": testcases});
        send(&server, "POST problems", &problem);
    }
    let item = json!({"problem": "sum", "language": "bash", "source": source()});
    let batch = json!({"items": vec![item; BATCH_SIZE]});
    let ada = operator.with("x-gavel-user", "ada");
    for _ in 0..BATCHES {
        let response = ada.send(server.url(), "POST /api/v1/submissions/batch", &batch);
        assert!(response.status < 300, "{response:?}");
    }
    operator
        .with("x-gavel-user", "bob")
        .submit(server.url(), &json!({}));
    within("all are judged", 3 * WAIT_TIMEOUT, || {
        attempts(&server) == BATCHES * BATCH_SIZE
    });

    disk.fill(0);
    let refused = try_admin(&data, "compact");
    let message = String::from_utf8_lossy(&refused.stderr);
    assert!(
        message.contains("a copy of the rows in use needs about"),
        "{refused:?}"
    );
    assert!(!data.join("store.compacting").exists());
    assert_eq!(attempts(&server), BATCHES * BATCH_SIZE);

    // The redo entries must take their space before the compaction. The store's timer may have
    // tried to move them while the disk was full, and then only the next start does.
    fs::remove_file(disk.filler()).unwrap();
    assert!(server.terminate().success());
    server.start_again();
    assert!(server.terminate().success());
    disk.fill(BELOW_RESERVE_BYTES);
    admin(&data, "compact");
    disk.fill(BELOW_RESERVE_BYTES);
    server.start_again();
    // A start may have freed a little.
    disk.fill(BELOW_RESERVE_BYTES);
    until("submissions are refused", || offer(&server).status == 503);

    Caller::signed_in(server.url(), &account);
    let backup = other_disk.path().join("backup.tar");
    admin(&data, &format!("backup {}", backup.display()));
    send(&server, "DELETE problems/old", &Value::Null);
    send(&server, "POST users/bob/erase", &Value::Null);
    disk.fill(BELOW_RESERVE_BYTES);
    until("they are still refused", || offer(&server).status == 503);
    offer(&server).refused(503, "store_full");
    admin(&data, "retention set operator --practice 1s");
    within("submissions are accepted", WAIT_TIMEOUT, || {
        offer(&server).status == 202
    });
    assert_eq!(attempts(&server), BATCHES * BATCH_SIZE);
}
