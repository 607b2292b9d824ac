//! A record that cannot be read is not taken for a missing one.

use std::path::Path;

use contests::decisions::PENALTY_RECORDS;
use judging::records::{DECISION, RETENTION};
use judging::submissions::Submission;
use serde_json::json;
use supervision::clock::SystemClock;
use supervision::{Faults, Supervision};

use crate::database::Database;
use crate::database::tables::{Table, Writes};
use crate::records::Records;
use crate::retention::policy::{Period, Policy};
use crate::schema::keys;
use crate::{Store, StoreConfig, samples};

fn open(dir: &Path) -> Store {
    let supervision = Supervision::new(Faults::off(), |_| {});
    Store::open(StoreConfig::new(dir), &supervision, SystemClock::shared()).unwrap()
}

/// Opens a store with one record whose checksum is wrong.
fn open_with_damaged(dir: &Path, kind: &str, key: &str) -> Store {
    open(dir).close();
    let database = Database::open(&dir.join("store"), 1 << 20).unwrap();
    let key = Table::Records.key(&keys::record(kind, key));
    database
        .load(Writes::from([(key, Some(b"damaged".to_vec()))]))
        .unwrap();
    drop(database);
    open(dir)
}

fn submission_to(contest: &str) -> Submission {
    Submission {
        contest: Some(contest.into()),
        ..samples::submission(1, "ada")
    }
}

#[tokio::test]
async fn unreadable_penalty_is_an_error_for_its_contest_only() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_with_damaged(dir.path(), DECISION, "penalty/damaged/1");
    let records = Records::new(&store, store.clone());
    let penalty = json!({
        "effect": {"type": "penalty", "team": "otters", "minutes": 5},
        "made": {"by": "jury", "at": 1, "reason": "late"},
    });
    let any = judging::records::RecordType::new(DECISION, "{key}");
    records
        .set(&any.key([&"penalty/good/1"]), &penalty)
        .await
        .unwrap();
    records.delete(&any.key([&"penalty/good/2"])).await.unwrap();
    records
        .set(&any.key([&"penalty/bad/1"]), &7.into())
        .await
        .unwrap();
    let penalties = |contest: &str| store.contest_decisions(PENALTY_RECORDS, &contest.into());
    assert!(penalties("damaged").unwrap_err().affects_only_one_record());
    assert!(penalties("bad").unwrap_err().affects_only_one_record());
    assert_eq!(penalties("good").unwrap().len(), 1);
    store.close();
}

#[test]
fn unreadable_pause_holds_its_contest_only() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_with_damaged(dir.path(), DECISION, "pause/damaged/1");
    let check = |contest: &str, is_held: bool| {
        let submission = submission_to(contest);
        assert_eq!(store.must_defer_judging(&submission), is_held);
        assert_eq!(
            store.may_resume_judging(&contest.into(), &submission.problem),
            !is_held
        );
    };
    check("damaged", true);
    check("good", false);
    store.close();
    check("good", true);
}

#[test]
fn damaged_retention_period_counts_as_forever() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_with_damaged(dir.path(), RETENTION, "school/practice");
    let policy = Policy::read(&store, [Period::of_seconds(1); 3]).unwrap();
    assert_eq!(
        policy.tenants["school"],
        [Some(Period::Forever), None, None]
    );
    store.close();
}

#[test]
fn is_erased_propagates_a_read_error() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let is_erased = || store.is_erased(&samples::submission(1, "ada"));
    assert!(!is_erased().unwrap());
    store.close();
    assert!(is_erased().is_err());
}
