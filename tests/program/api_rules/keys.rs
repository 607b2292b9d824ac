//! Idempotency keys with concurrent retries, other callers, a restart and an erasure.

use std::process::Command;
use std::time::Duration;

use super::{keyed, ok, send};
use crate::access::Site;
use crate::common::http::Response;
use crate::common::imports::write;
use crate::common::packages::zipped;
use crate::common::people::Caller;

const ADD_KEY: &str = r#"POST admin/keys {"name": "new"}"#;

fn at_once(request: impl Fn(usize) -> Response + Sync) -> Vec<Response> {
    std::thread::scope(|scope| {
        let request = &request;
        let all = Vec::from_iter((0..6).map(|n| scope.spawn(move || request(n))));
        all.into_iter().map(|it| it.join().unwrap()).collect()
    })
}

/// Sends concurrent retries, of which exactly one must create something.
fn creates_once(request: impl Fn() -> Response + Sync) {
    let all = at_once(|_| {
        // A retry may have to wait for the first request, or for a place to upload.
        let mut attempts = (0..20).map(|n| {
            std::thread::sleep(Duration::from_millis(100 * n));
            request()
        });
        attempts.find(|it| !matches!(it.status, 429 | 503)).unwrap()
    });
    let is_same = |it: &Response| it.status == 201 && it.json()["id"] == all[0].json()["id"];
    assert!(all.iter().all(is_same), "{all:?}");
    let executed = all
        .iter()
        .filter(|it| it.header("idempotent-replayed").is_none());
    assert_eq!(executed.count(), 1, "{all:?}");
}

fn check_foreign_import(site: &Site, admin: &Caller) {
    let dir = tempfile::tempdir().unwrap();
    let who = keyed(admin, "import");
    write(dir.path(), "problem.yaml", "title: Sum\npid: P1\n");
    write(dir.path(), "testdata/a1.in", "1 2\n");
    write(dir.path(), "testdata/a1.out", "3\n");
    let [invalid, valid] = ["type: objective\n", "time: 1s\n"].map(|config| {
        write(dir.path(), "testdata/config.yaml", config);
        zipped(dir.path(), "")
    });
    let upload = |archive: &[u8]| who.post_zip(site.url(), "problems?id=hydro", archive);
    assert_eq!(upload(&invalid).status, 422);
    creates_once(|| upload(&valid));
}

fn check_contest_api(site: &Site, admin: &Caller) {
    let create =
        r#"POST contests {"name": "C", "startTime": "2047-01-09T09:00:00Z", "duration": "5h"}"#;
    let contest = ok(site, admin, create);
    let id = contest["id"].as_str().unwrap();
    let announce = format!(r#"POST /api/contests/{id}/clarifications {{"text": "Hello"}}"#);
    let who = keyed(admin, "announce");
    creates_once(|| send(site, &who, &announce));
    let other = send(site, &who, &announce.replace("Hello", "Bye"));
    assert_eq!(other.json()["code"], 409);

    // A late retry does not undo a newer change.
    for year in ["2048", "2049", "2048"] {
        let body = format!(r#"{{"id": "{id}", "start_time": "{year}-01-09T09:00:00Z"}}"#);
        ok(
            site,
            &keyed(admin, year),
            &format!("PATCH /api/contests/{id} {body}"),
        );
    }
    let read = ok(site, admin, &format!("GET /api/contests/{id}"));
    assert!(read["start_time"].as_str().unwrap().starts_with("2049"));
}

#[test]
fn idempotency_key_executes_once_and_replays_only_to_its_caller() {
    let mut site = Site::open(&["pools.judging=false", "languages.only=bash"]).closed();
    let [admin, stranger] =
        ["a", "b"].map(|it| site.who(&format!("key add boss --tenant {it} --role admin")));
    let service = site
        .who("key add --tenant a")
        .with("x-gavel-user", "key:boss");
    let once = keyed(&admin, "once");
    // A refused request does not use up its key.
    send(&site, &once, r#"POST admin/keys {"role": "none"}"#).refused(400, "invalid_request");
    let all = at_once(|_| send(&site, &once, ADD_KEY));
    assert!(
        all.iter()
            .all(|it| it.status == 201 && it.text == all[0].text),
        "{all:?}"
    );
    assert_eq!(
        all.iter()
            .filter(|it| it.header("idempotent-replayed").is_none())
            .count(),
        1
    );
    let made = all[0].json();
    assert_eq!(ok(&site, &keyed(&stranger, "once"), ADD_KEY)["tenant"], "b");
    send(&site, &keyed(&service, "once"), ADD_KEY).refused(409, "idempotency_conflict");
    send(&site, &once, &ADD_KEY.replace("new", "old")).refused(409, "idempotency_conflict");

    assert!(site.server.terminate().success());
    for (field, is_stored) in [("id", true), ("token", false)] {
        let found = Command::new("grep")
            .args(["-rqF", "--", made[field].as_str().unwrap()])
            .arg(site.server.data())
            .status();
        assert_eq!(found.unwrap().success(), is_stored, "{field}");
    }
    site.server.start_again();
    assert_eq!(ok(&site, &once, ADD_KEY), made);

    site.admin("user add a/somebody");
    ok(&site, &admin, "POST users/somebody/erase");
    send(&site, &once, ADD_KEY).refused(409, "already_executed");
    assert_eq!(
        ok(&site, &admin, "GET admin/keys")["keys"]
            .as_array()
            .unwrap()
            .len(),
        3
    );
    assert_eq!(ok(&site, &keyed(&stranger, "once"), ADD_KEY)["tenant"], "b");

    // One of several edits with the same tag wins, and its retry is not refused for that tag.
    site.admin("user add a/ada");
    let read = send(&site, &admin, "GET admin/users/a/ada");
    let careful = admin.with("if-match", read.header("etag").unwrap());
    let edit = |n: usize| {
        send(
            &site,
            &keyed(&careful, &n.to_string()),
            &format!(r#"PATCH admin/users/a/ada {{"team": "t{n}"}}"#),
        )
    };
    let [mut first, second] =
        [(); 2].map(|()| Vec::from_iter(at_once(edit).iter().map(|it| it.status)));
    assert_eq!(first, second);
    first.sort_unstable();
    assert_eq!(first, [200, 412, 412, 412, 412, 412]);
    check_foreign_import(&site, &admin);
    check_contest_api(&site, &admin);
}
