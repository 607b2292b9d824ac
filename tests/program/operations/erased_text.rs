//! What an erasure says, and how erased and deleted text leaves the data directory.

use std::time::Duration;

use judging::times::parse_time;
use serde_json::{Value, json};

use super::deleting::has_text;
use crate::access::{NO_CONTESTS, Site};
use crate::common::dated::DatedServer;
use crate::common::people::{Caller, gavel};
use crate::common::rejudging::{Jury, expect, text};
use crate::common::waiting::{until, within};

/// Returns a text that no other file has.
pub(crate) fn new_mark() -> String {
    uuid::Uuid::new_v4().simple().to_string()
}

/// Creates a run of the Judge0 API whose source, input and output have a mark. Returns its path.
pub(crate) fn marked_judge0_run(url: &str, who: &Caller, mark: &str) -> String {
    let source = format!("cat; seq 5000; echo {mark}");
    let body = json!({"language_id": 46, "source_code": source, "stdin": mark});
    let created = expect(
        201,
        who.send(url, "POST /judge0/submissions?wait=true", &body),
    );
    assert!(text(&created["stdout"]).starts_with(mark));
    format!("/judge0/submissions/{}", text(&created["token"]))
}

fn erase(url: &str, who: &Caller, user: &str) -> Value {
    expect(
        200,
        who.send(
            url,
            &format!("POST /api/v1/users/{user}/erase"),
            &Value::Null,
        ),
    )
}

#[test]
fn an_erasure_refuses_an_unknown_user_and_can_be_repeated() {
    let site = Site::open(&[NO_CONTESTS]).closed();
    let key = site.admin("key add --role operator");
    let admin = site.who("key add --tenant a --role admin");
    site.judged_for(&admin.with("x-gavel-user", "ada"), &json!({}));
    let command = |name: &str| {
        let mut command = gavel(&format!("user erase {name} --yes --url {}", site.url()));
        let output = command
            .env("GAVEL_KEY", text(&key["token"]))
            .output()
            .unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (output.status.success(), printed)
    };
    for (name, tenant) in [("ada", "operator"), ("b/ada", "b"), ("a/adda", "a")] {
        let (has_erased, printed) = command(name);
        assert!(
            !has_erased && printed.contains(&format!("the tenant {tenant} has no")),
            "{printed}"
        );
    }
    let audit = admin.get(site.url(), "admin/audit");
    assert!(audit.status == 200 && !audit.text.contains("user.erase"));

    let (has_erased, printed) = command("a/ada");
    assert!(
        has_erased && printed.contains("submissions and runs: 1"),
        "{printed}"
    );
    let again = erase(site.url(), &admin, "ada");
    assert_eq!(
        json!([again["erasedBefore"], again["submissions"]]),
        json!([true, 0])
    );

    site.admin("user add a/left");
    site.admin("user remove a/left");
    assert_eq!(erase(site.url(), &admin, "left")["erasedBefore"], false);
}

#[test]
fn erased_text_leaves_all_files_within_thirty_days_without_a_restart() {
    let site = DatedServer::start(&["store.auto_compact=false"]);
    let url = site.url();
    let data = site.server.data();
    let jury = Jury::new(site.who("key add --tenant a --role admin"), url);
    let ada = site.who("user add a/ada --team otters");
    let [source, large, question, input, kept] = [(); 5].map(|()| new_mark());
    for code in [
        format!("echo {source}"),
        format!("echo {}", large.repeat(200)),
    ] {
        let entry =
            json!({"problem": "own", "source": code, "contest": jury.contest, "team": "otters"});
        ada.follow(url, &ada.submit(url, &entry));
    }
    let ask = format!("POST /api/v1/contests/{}/clarifications", jury.contest);
    expect(201, ada.send(url, &ask, &json!({"text": question})));
    let run = json!({"language": "bash", "source": "cat", "stdin": input});
    expect(200, ada.send(url, "POST /api/v1/runs?wait=60", &run));
    let other = jury.judged(url, "newts", &format!("echo {kept}"));
    let found = || [&source, &large, &question, &input].map(|mark| has_text(&data, mark));
    assert_eq!(found(), [true; 4]);

    let erased = erase(url, &jury.who, "ada");
    assert_eq!(
        json!([erased["submissions"], erased["questions"]]),
        json!([3, 1])
    );
    let promised = parse_time(&text(&erased["leavesFilesBy"])).unwrap();
    let days_left = (promised.0 - supervision::clock::wall_now().0) / 86_400_000;
    assert!((29..=30).contains(&days_left), "{erased}");
    until("it is finished", || {
        site.admin("retention show")["unfinishedErasures"] == json!([])
    });
    assert!(found().contains(&true), "the search finds deleted rows");
    assert_eq!(site.compactions(), 0);

    site.set_day(29);
    until("the store is compacted", || site.compactions() == 1);
    assert_eq!(found(), [false; 4]);
    assert!(
        jury.who
            .get(url, &format!("submissions/{other}/source"))
            .text
            .contains(&kept)
    );

    // Only the next erasure causes another compaction.
    site.set_day(100);
    site.admin("user add a/bob");
    erase(url, &jury.who, "bob");
    assert_eq!(site.compactions(), 1);
    site.set_day(129);
    until("the store is compacted again", || site.compactions() == 2);
}

#[test]
fn judge0_deletes_the_source_input_and_output_of_a_run() {
    let mut site = DatedServer::start(&["judge0.settings=ENABLE_SUBMISSION_DELETE=true"]);
    let data = site.server.data();
    let token = text(&site.admin("key add --tenant a --role admin")["token"]);
    let who = Caller::default()
        .with("x-auth-token", &token)
        .with("x-auth-user", &token);
    let mark = new_mark();
    let kept = marked_judge0_run(site.url(), &who, &new_mark());
    let deleted = marked_judge0_run(site.url(), &who, &mark);
    // Only a program that needs compiling is cached.
    let source = format!("#include <stdio.h>\nint main() {{ puts(\"{mark}\"); }}");
    let body = json!({"language_id": 50, "source_code": source});
    let created = who.send(site.url(), "POST /judge0/submissions?wait=true", &body);
    let compiled = format!(
        "/judge0/submissions/{}",
        text(&expect(201, created)["token"])
    );
    let in_files = || ["artifacts", "compiled"].map(|dir| has_text(&data.join(dir), &mark));
    until("both files exist", || in_files() == [true; 2]);
    let status = |line: String| who.send(site.url(), &line, &Value::Null).status;
    for path in [&compiled, &deleted] {
        assert_eq!(status(format!("DELETE {path}")), 200);
    }
    assert_eq!(
        [&deleted, &kept].map(|path| status(format!("GET {path}"))),
        [404, 200]
    );
    within("its files are deleted", Duration::from_secs(60), || {
        in_files() == [false; 2]
    });
    site.set_day(29);
    until("the store is compacted", || site.compactions() == 1);
    assert!(!has_text(&data, &mark));
    assert!(site.server.terminate().success());
    assert_eq!(site.admin("check")["submissions"], 1);
}
