//! Seeded damage to the files of a store, followed by a start, a check and a recovery.

use std::fs;
use std::path::{Path, PathBuf};

use judging::ids::Timestamp;
use judging::records::KEY;
use judging::verdicts::Verdict;

use super::fixture::{Fixture, Random, SUBMISSIONS, WAITING, listing, open, submission, try_open};
use crate::event_log::EventLog;
use crate::samples::{nth_submission_id, report};
use crate::{Losses, StoppedStore, StoreError, SubmissionFilter};

/// The starts of the paths of each kind of file. Most trials hit sled's log.
const KINDS: [&str; 10] = [
    "store/db",
    "store/redo",
    "store/db",
    "store/snap",
    "store/db",
    "store/conf",
    "store/db",
    "store.checkpoint",
    "store/db",
    "artifacts",
];

/// Damages one file, and describes how.
fn damage(data: &Path, kind: &str, random: &mut Random) -> String {
    let prefix = data.join(kind).to_string_lossy().into_owned();
    let mut files = Vec::from_iter(listing(data));
    files.retain(|(path, _)| path.to_string_lossy().starts_with(&prefix));
    let (path, mut bytes) = files.swap_remove(random.below(files.len()));
    let at = random.below(bytes.len());
    let length = bytes.len();
    let mut zero =
        |size: usize| bytes[at / size * size..length.min(at / size * size + size)].fill(0);
    let how = [
        "flip", "flip", "flip", "block", "block", "segment", "cut", "align", "delete",
    ];
    let how = how[random.below(how.len())];
    match how {
        "block" => zero(4096),
        "segment" => zero(512 << 10),
        "flip" => bytes[at] ^= 1 << random.below(8),
        "cut" => bytes.truncate(at),
        _ => bytes.truncate(at >> 19 << 19),
    }
    fs::write(&path, bytes).unwrap();
    if how == "delete" {
        fs::remove_file(&path).unwrap();
    }
    format!("{how} at {at} of {}", path.display())
}

fn artifacts(data: &Path) -> Vec<PathBuf> {
    listing(&data.join("artifacts")).into_keys().collect()
}

/// Whether a start shows all data. Panics if it shows less without an error.
fn starts_complete(fixture: &Fixture, data: &Path, context: &str) -> bool {
    let before = listing(data);
    let store = match try_open(data) {
        Err(StoreError::Damaged { .. }) => {
            let is_kept =
                |name| listing(data).get(&data.join(name)) == before.get(&data.join(name));
            let was_read = data.join("store/damaged").exists();
            assert!(
                was_read || is_kept("store/db"),
                "{context}: a refused store was changed"
            );
            return false;
        }
        store => store.unwrap_or_else(|error| panic!("{context}: {error}")),
    };
    let is_complete = fixture.is_complete(&store);
    let events = store.event_log().read(0, 100_000);
    store.close();
    assert!(!matches!(is_complete, Ok(false)), "{context}: silent loss");
    let is_readable = is_complete.is_ok() && events.is_ok();
    assert!(
        !is_readable || events.unwrap() == fixture.events,
        "{context}: lost events"
    );
    is_readable
}

/// Everything is either unchanged or listed as lost, and the revoked key does not work.
fn assert_accounted_for(data: &Path, lost: &Losses, context: &str) {
    let store = open(data);
    let revoked = store.record(KEY, "revoked").unwrap();
    assert!(
        revoked.is_none_or(|record| record.value.is_empty()),
        "{context}: revived key"
    );
    let valid = store.record(KEY, "valid").unwrap();
    assert!(
        lost.records || valid.is_some_and(|record| !record.value.is_empty()),
        "{context}"
    );
    let pending = store.pending_judgements().unwrap();
    let mut present = 0;
    for n in 0..SUBMISSIONS {
        let lacks_file = lost
            .files
            .iter()
            .any(|(lost_id, _)| *lost_id == nth_submission_id(n));
        match store.submission(nth_submission_id(n)) {
            Ok(Some(found)) => assert!(found == submission(n), "{context}: {n} was changed"),
            Err(_) => assert!(lacks_file, "{context}: the source of {n} is not listed"),
            Ok(None) => {
                let is_listed =
                    lost.submissions.contains(&nth_submission_id(n)) || lost.has_unnamed;
                assert!(is_listed, "{context}: {n} is not listed");
                continue;
            }
        }
        present += 1;
        let waits = pending
            .iter()
            .any(|job| job.judgement.submission == nth_submission_id(n));
        match store.latest_judgement(nth_submission_id(n)).unwrap() {
            None => assert!(waits, "{context}: {n} is stranded"),
            Some(found) if lost.runs.contains(&nth_submission_id(n)) => {
                assert_eq!(found.verdict, Verdict::Wa)
            }
            Some(found) => assert!(found == report(n, Verdict::Wa) && !waits, "{context}: {n}"),
        }
        let is_listed = lost.verdicts.contains(&nth_submission_id(n)) || lost.has_unnamed;
        assert!(
            !waits || n == WAITING || is_listed,
            "{context}: the verdict of {n}"
        );
    }
    let listed = store
        .list_submissions(&SubmissionFilter::default(), None, 1000)
        .unwrap()
        .items
        .len();
    assert_eq!(listed, present, "{context}");
    store.close();
}

/// `GAVEL_TEST_DAMAGE_TRIALS` sets the number of trials. Each is seeded with its number.
#[tokio::test]
async fn random_damage_never_loses_data_without_reporting_it() {
    let trials =
        std::env::var("GAVEL_TEST_DAMAGE_TRIALS").map_or(20, |value| value.parse().unwrap());
    let fixture = Fixture::new().await;
    for (seed, kind) in (0..trials).zip(KINDS.into_iter().cycle()) {
        let mut random = Random(seed);
        let is_killed = random.below(2) == 0;
        let data = if is_killed {
            fixture.killed()
        } else {
            fixture.stopped()
        };
        let context = format!(
            "seed {seed}, killed {is_killed}: {}",
            damage(&data, kind, &mut random)
        );
        let files = artifacts(&data);
        let found = StoppedStore::lock(&data).unwrap().check(&()).unwrap();
        let is_complete = starts_complete(&fixture, &data, &context);
        assert!(
            is_complete || !found.damage.is_empty(),
            "{context}: the check found nothing"
        );

        let stopped = StoppedStore::lock(&data).unwrap();
        let recovered = stopped.recover(Timestamp(1), |_| Some(String::new()), &());
        let (report, _) = recovered.unwrap_or_else(|error| panic!("{context}: {error}"));
        assert_eq!(
            stopped.check(&()).unwrap().damage,
            Vec::<String>::new(),
            "{context}"
        );
        drop(stopped);
        let is_one_bit = context.contains("flip") && kind == "store/db";
        assert!(
            !is_one_bit || report.lost == Losses::default(),
            "{context}: {report:?}"
        );
        assert_accounted_for(&data, &report.lost, &context);
        assert_eq!(artifacts(&data), files, "{context}");
        fs::remove_dir_all(data).unwrap();
    }
}
