//! Damage to each kind of file in a data directory.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::{Site, files, says};
use crate::common::people::{Caller, admin, gavel, try_admin};
use crate::common::random::Random;
use crate::common::server::Server;

/// A part of the path of each kind of file. The caches are not among them.
const KINDS: [&str; 13] = [
    "store/db",
    "store/redo",
    "store/snap",
    "artifacts/",
    "webhooks.key",
    "contests-first-seen.json",
    "version.json",
    "/own/data/",
    "/own/problem.yaml",
    "store.checkpoint",
    "store/conf",
    "has-accounts",
    "excused.json",
];

fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-a").args([from, to]).status();
    assert!(copied.unwrap().success());
}

/// Damages one file of a kind, and describes how.
fn damage(data: &Path, kind: &str, random: &mut Random) -> String {
    let mut candidates = files(data);
    candidates.retain(|path| path.to_string_lossy().contains(kind));
    let path = data.join(&candidates[random.below(candidates.len())]);
    let mut bytes = fs::read(&path).unwrap();
    // sled fills the rest of its last segment with zeros.
    let used = bytes
        .iter()
        .rposition(|byte| *byte != 0)
        .map_or(0, |last| last + 1);
    let at = random.below(used.max(1));
    let how = ["flip", "flip", "cut", "delete"][random.below(4)];
    match bytes.get_mut(at) {
        Some(byte) if how == "flip" => *byte ^= 1 << random.below(8),
        _ => bytes.truncate(at),
    }
    fs::write(&path, bytes).unwrap();
    if how == "delete" {
        fs::remove_file(&path).unwrap();
    }
    format!("{how} at {at} of {}", path.display())
}

/// `GAVEL_TEST_DAMAGE_TRIALS` sets the number of trials. Each is seeded with its number.
#[test]
fn damage_to_any_file_ends_in_complete_data_or_a_reported_error() {
    let trials = std::env::var("GAVEL_TEST_DAMAGE_TRIALS").map_or(13, |it| it.parse().unwrap());
    let mut site = Site::new();
    site.server.terminate();
    site.server.start_again();
    let expected = site.responses(&site.server);
    assert!(
        expected.values().all(|(status, _)| *status == 200),
        "{expected:#?}"
    );
    // The revocation is in sled after a clean stop, and usually only in a redo file after a kill.
    let [killed, stopped] = ["killed", "stopped"].map(|name| site.dir.path().join(name));
    let key = admin(&site.server.data(), "key add late --role operator");
    admin(
        &site.server.data(),
        &format!("key revoke {}", key["id"].as_str().unwrap()),
    );
    site.server.kill();
    copy(&site.server.data(), &killed);
    site.server.start_again();
    site.server.terminate();
    copy(&site.server.data(), &stopped);

    for (seed, kind) in (0..trials).zip(KINDS.into_iter().cycle()) {
        let data = site.dir.path().join("trial");
        let mut random = Random::new(seed);
        copy([&killed, &stopped][random.below(2)], &data);
        let context = format!("seed {seed}: {}", damage(&data, kind, &mut random));
        let sources = files(&data.join("artifacts"));
        let is_found = try_admin(&data, "check").status.code() == Some(1);
        let started = Server::try_start(site.options_for(&data));
        let was_refused = started.is_err();
        let mut server = started.unwrap_or_else(|(status, log)| {
            assert_eq!(status.code(), Some(65), "{context}: {log}");
            assert!(
                is_found && log.contains("gavel admin recover"),
                "{context}: {log}"
            );
            says(&try_admin(&data, "recover"), 0, "The new store is ready");
            Server::start(site.options_for(&data))
        });
        for revoked in [&site.revoked, &Caller::of(&key)] {
            assert_eq!(revoked.role(server.url()), "unauthorized", "{context}");
        }
        assert_eq!(Caller::default().role(server.url()), "public", "{context}");
        let is_complete = site.responses(&server) == expected;
        server.terminate();
        let log = server.log();
        let is_reported = was_refused || log.contains("ERROR");
        assert!(
            is_complete || (is_reported && is_found),
            "{context}: silent loss\n{log}"
        );
        assert!(log.matches("panic:").count() <= 1, "{context}: {log}");
        assert_eq!(files(&data.join("artifacts")), sources, "{context}");
        fs::remove_dir_all(data).unwrap();
    }
}

#[test]
fn a_recovery_that_may_have_lost_a_revocation_invalidates_all_credentials() {
    let mut site = Site::new();
    let data = site.server.data();
    let account = Caller::of(&admin(&data, "password admin"));
    says(&try_admin(&data, "check"), 0, "matches its checksums");
    says(&try_admin(&data, "recover"), 2, "stop the server first");
    site.server.terminate();
    says(
        &try_admin(&data, "check"),
        0,
        "The store is intact. Submissions: 4.",
    );
    says(&try_admin(&data, "recover"), 0, "was not changed");

    let older = site.dir.path().join("older");
    copy(&data.join("store"), &older);
    admin(&data, "user add ada");
    fs::remove_dir_all(data.join("store")).unwrap();
    copy(&older, &data.join("store"));
    says(&try_admin(&data, "key list"), 65, "gavel admin recover");
    says(
        &try_admin(&data, "check"),
        1,
        "accounts, keys, webhooks or other records",
    );
    says(&try_admin(&data, "recover"), 0, "passwords are now invalid");
    says(
        &try_admin(&data, "check"),
        0,
        "The store is intact. Submissions: 4.",
    );

    site.server.start_again();
    let url = site.server.url();
    for old in [&site.operator, &account] {
        assert_eq!(old.role(url), "unauthorized");
    }
    let renewed = Caller::of(&admin(&data, "password admin"));
    let submission = renewed.get(url, &format!("submissions/{}", site.ids[0]));
    assert_eq!(submission.json()["verdict"], "AC");
    assert!(
        site.server
            .log()
            .contains("until you remove this damaged database")
    );
}

#[test]
fn a_directory_without_a_store_is_refused_and_left_alone() {
    let dir = tempfile::tempdir().unwrap();
    for command in ["check", "recover", "backup archive.tar"] {
        let mut command = gavel(&format!("admin {command} --data missing"));
        says(
            &command.current_dir(&dir).output().unwrap(),
            2,
            "missing has no store",
        );
    }
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 0);
    fs::create_dir(dir.path().join("store")).unwrap();
    for content in ["", "not a database"] {
        fs::write(dir.path().join("store/db"), content).unwrap();
        let checked = gavel("admin check --data .").current_dir(&dir).output();
        says(&checked.unwrap(), 2, "has no store");
    }
}
