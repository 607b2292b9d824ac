//! What a sync does about changes that were made on the server.

use std::fs;

use serde_json::{Value, json};

use super::{Site, json_problem};
use crate::common::imports::{polygon, write};
use crate::common::packages::{sum, zipped};
use crate::common::people::Caller;
use crate::contests::in_minutes;
use crate::runs::has;

impl Site {
    fn definition(&self, id: &str) -> Value {
        self.send(&format!("GET problems/{id}/definition"), &Value::Null)
    }

    #[track_caller]
    fn edit(&self, path: &str, body: &Value) {
        let edited = self.send(&format!("PATCH problems/{path}"), body);
        assert_eq!(edited["changed"], true, "{edited}");
    }

    fn write_plain(&self, id: &str, answer: &str) {
        write(&self.dir(), &format!("{id}/1.in"), "1 2\n");
        write(&self.dir(), &format!("{id}/1.out"), answer);
    }

    /// Checks that a dry run and a sync refuse one problem for a reason, and change nothing.
    #[track_caller]
    fn assert_refused(&self, id: &str, reason: &str) {
        let versions = || self.send(&format!("GET problems/{id}/versions"), &Value::Null);
        let before = versions();
        for flags in ["--dry-run", ""] {
            let report = self.sync(flags, &format!("{id}:failed"));
            let mut all = report["problems"].as_array().unwrap().iter();
            let error = &all.find(|problem| problem["id"] == id).unwrap()["error"];
            has(error, &json!(format!("~{reason}")));
            has(error, &json!("~--force"));
        }
        assert_eq!(versions(), before);
    }

    /// Uploads a directory as 0.6.0 synchronised it, which kept the parts that it lacks.
    fn sync_keeping_parts(&self, id: &str) {
        let dir = self.dir().join(id);
        let elsewhere = tempfile::tempdir().unwrap();
        std::os::unix::fs::symlink(&dir, elsewhere.path().join("twin")).unwrap();
        self.run("sync", elsewhere.path(), 0);
        let twin = self.send("GET problems/twin", &Value::Null);
        let caller = Caller::bearer(&self.token);
        let url = self.server.url();
        let deleted = caller.send(url, "DELETE /api/v1/problems/twin", &Value::Null);
        assert_eq!(deleted.status, 204, "{deleted:?}");
        let hash = twin["sourceHash"].as_str().unwrap();
        let path = format!("problems?id={id}&sourceHash={hash}");
        let stored = caller.post_zip(url, &path, &zipped(&dir, ""));
        assert!(stored.status < 300, "{stored:?}");
    }
}

#[test]
fn changed_folder_drops_no_checker_statement_or_limit_unless_forced() {
    let mut site = Site::start();
    site.write_plain("p", "3\n");
    site.sync("", "p:new*");
    let checker = json!({"language": "bash", "convention": "kattis",
        "source": "cmp -s - $2 && exit 42; exit 43"});
    let parts = json!({"checker": checker, "statement": "Add.", "timeLimitMs": 3000, "name": "P"});
    site.edit("p", &parts);
    site.server.kill();
    site.server.start_again();
    site.assert_refused("p", "its files are unchanged");
    site.write_plain("p", "4\n");
    site.assert_refused("p", ": the checker, the statement, the time limit;");

    let edited = site.definition("p");
    let preview = site.sync("--force --dry-run", "p:changed*");
    assert_eq!(site.definition("p"), edited);
    let report = site.sync("--force", "p:changed*");
    let [previewed, stored] = [&preview, &report].map(|run| &run["problems"][0]["version"]);
    assert_eq!(previewed["hash"], stored["hash"]);
    has(&stored["warnings"][0], &json!("~the time limit, the name"));
    let bare = json!({"checkerFiles": [], "statement": null, "timeLimitMs": 1000});
    has(&site.definition("p"), &bare);
    assert_eq!(site.send("GET problems/p", &Value::Null)["name"], "p");
    site.sync("", "");
}

#[test]
fn correction_in_a_running_contest_stays_until_the_folder_has_it() {
    let site = Site::start();
    sum(&site.dir());
    site.sync("", "sum:new*");
    let contest = json!({"name": "C", "startTime": in_minutes(-1), "duration": "2h",
        "problems": [{"id": "sum"}]});
    assert!(site.send("POST contests", &contest)["id"].is_string());
    site.edit("sum/testcases/2", &json!({"output": "43\n"}));
    site.assert_refused("sum", "its files are unchanged");
    write(&site.dir(), "sum/data/secret/00.in", "2 2\n");
    write(&site.dir(), "sum/data/secret/00.ans", "4\n");
    site.assert_refused("sum", "would undo a correction of the testcases");
    write(&site.dir(), "sum/data/secret/01.ans", "43\r\n");
    site.sync("", "sum:changed*");
    has(
        &site.send("GET problems/sum/testcases/3", &Value::Null),
        &json!({"input": "20 22\n", "output": "43\n"}),
    );
}

#[test]
fn import_job_decides_like_an_upload_and_keeps_no_statement() {
    let site = Site::start();
    let dir = site.dir().join("built");
    polygon(&dir, &["0"]);
    site.sync("", "built:new*");
    site.edit("built", &json!({"statement": "Add."}));
    polygon(&dir, &["0", "0"]);
    site.assert_refused("built", "set on the server: the statement;");
    site.sync("--force", "built:changed*");
    let expected = json!({"statement": null, "testcases": [{}, {}]});
    has(&site.definition("built"), &expected);
}

#[test]
fn edit_during_the_job_of_a_sync_is_not_replaced() {
    let site = Site::start();
    let dir = site.dir().join("slow");
    polygon(&dir, &["600"]);
    site.send("POST problems", &json_problem("slow"));
    let url = site.server.url();
    let caller = Caller::bearer(&site.token).with("prefer", "respond-async");
    let start = |query: &str| {
        let path = format!("problems?id=slow&replace=checked{query}");
        let job = caller.post_zip(url, &path, &zipped(&dir, "")).json();
        format!("problem-imports/{}", job["id"].as_str().unwrap())
    };
    let real = start("");
    let dry = start("&dryRun=true");
    assert_ne!(dry, real);
    assert_eq!(caller.cancel_import(url, &dry).status, 200);
    caller.await_import(url, &real, "status", "running");
    site.edit("slow", &json!({"name": "Edited"}));
    let ended = caller.await_import(url, &real, "status", "cancelled");
    has(&ended["error"]["message"], &json!("~changed or deleted"));
    assert_eq!(site.definition("slow")["name"], "Edited");
}

#[test]
fn first_sync_leaves_a_later_edit_of_the_same_files_alone() {
    let site = Site::start();
    sum(&site.dir());
    site.run("upload", &site.dir().join("sum"), 0);
    site.edit("sum/testcases/2", &json!({"output": "43\n"}));
    site.assert_refused("sum", "its files are unchanged");
}

#[test]
fn parts_that_an_earlier_sync_kept_are_removed_or_named() {
    let site = Site::start();
    site.write_plain("p", "3\n");
    write(&site.dir(), "p/sample1.in", "2 2\n");
    write(&site.dir(), "p/sample1.out", "5\n");
    site.sync_keeping_parts("p");
    for name in ["p/sample1.in", "p/sample1.out"] {
        fs::remove_file(site.dir().join(name)).unwrap();
    }
    site.sync_keeping_parts("p");
    has(&site.definition("p"), &json!({"testcases": [{}, {}]}));
    site.sync("", "p:changed*");
    has(&site.definition("p"), &json!({"testcases": [{}]}));

    site.edit("p", &json!({"tolerance": 0.9}));
    site.sync_keeping_parts("p");
    site.assert_refused("p", "set on the server: the comparison;");
    site.write_plain("p", "4\n");
    site.assert_refused("p", "set on the server: the comparison;");
}

#[test]
fn package_that_an_earlier_sync_sent_may_change_its_own_limit() {
    let site = Site::start();
    sum(&site.dir());
    site.sync_keeping_parts("sum");
    write(&site.dir(), "sum/.timelimit", "3\n");
    site.sync("", "sum:changed*");
    assert_eq!(site.definition("sum")["timeLimitMs"], 3000);
}
