//! Lists agree with a scan of all submissions, and read little more than they return.

use judging::events::Event;
use judging::ids::{ContentHash, TenantId, Timestamp};
use judging::verdicts::Verdict;

use super::*;
use crate::database::tables::Writes;
use crate::event_log::EventLog;
use crate::samples::{judged_event, judging_started_event, nth_submission_id, submission};
use crate::tests::{open, temporary};
use crate::{Store, SubmissionFilter, SubmissionPhase};

const COUNT: u64 = 900;

/// Adds submissions, and judges most of them in reverse order.
async fn fill(store: &Store, numbers: std::ops::Range<u64>) {
    let accepted = |n: &u64| {
        let mut one = submission(*n, ["ada", "bob", "eve"][*n as usize % 3]);
        one.tenant = TenantId::named(if n % 400 == 7 { "small" } else { "large" });
        one.problem = ["hello", "bells"][*n as usize % 2].into();
        one.contest = (n % 50 == 1 || n % 300 == 5).then(|| "final".into());
        one.team = (n % 100 == 1).then(|| "otters".into());
        Event::SubmissionAccepted(Box::new(one))
    };
    let verdict = |n: &u64| match n % 90 {
        0 => None,
        1 => Some(judging_started_event(*n, 1)),
        2 | 3 => Some(judged_event(*n, Verdict::Wa)),
        _ => Some(judged_event(*n, Verdict::Ac)),
    };
    let numbers = Vec::from_iter(numbers);
    for group in numbers.chunks(30) {
        store
            .event_log()
            .append(group.iter().map(accepted).collect())
            .await
            .unwrap();
    }
    for group in numbers.rchunks(70) {
        store
            .event_log()
            .append(group.iter().filter_map(verdict).collect())
            .await
            .unwrap();
    }
    let overridden = Amendment {
        id: format!("decision{}", numbers[5]),
        submission: nth_submission_id(numbers[5]),
        action: Action::Override {
            verdict: Verdict::Mle,
            score: None,
            subtasks: None,
        },
        at: Timestamp(3_000_000 + i64::try_from(numbers[5]).unwrap()),
        by: "jury".into(),
        reason: None,
    };
    store
        .event_log()
        .append(vec![Event::Amended(Box::new(overridden))])
        .await
        .unwrap();
}

fn check_verdicts(store: &Store) {
    let all = store.verdicts_after(0, usize::MAX).unwrap();
    let tenants = ["small", "large"].map(TenantId::named);
    for tenants in [&tenants[..1], &tenants[1..], &tenants[..]] {
        let mut found: Vec<u64> = Vec::new();
        loop {
            let since = found.last().copied().unwrap_or(0);
            let page = store.verdicts_of_tenants(tenants, since, 64).unwrap();
            found.extend(page.iter().map(|verdict| verdict.seq));
            if page.len() < 64 {
                break;
            }
        }
        let own = all.iter().filter(|verdict| {
            let view = store.submission_view(verdict.judgement.submission).unwrap();
            view.is_some_and(|view| tenants.contains(&view.submission.tenant))
        });
        assert_eq!(found, Vec::from_iter(own.map(|verdict| verdict.seq)));
    }
    for (until, numbers) in [
        (i64::MAX, vec![305]),
        (3_000_305, vec![5, 305]),
        (3_000_304, vec![5]),
    ] {
        let found = store.submissions_with_jury_decisions(
            &"final".into(),
            &SubmissionFilter::default(),
            Timestamp(until),
            1,
        );
        let ids = numbers.into_iter().map(nth_submission_id);
        let stored = ids.filter(|id| store.submission_view(*id).unwrap().is_some());
        assert_eq!(Vec::from_iter(found.unwrap()), Vec::from_iter(stored));
    }
}

fn check(store: &Store) {
    check_verdicts(store);
    let filters: [fn(&mut SubmissionFilter); 11] = [
        |_| {},
        |filter| filter.tenant = Some(TenantId::named("small")),
        |filter| filter.problem = Some("bells".into()),
        |filter| filter.language = Some("cobol".into()),
        |filter| filter.verdict = Some(Verdict::Tle),
        |filter| filter.verdict = Some(Verdict::Mle),
        |filter| (filter.verdict, filter.problem) = (Some(Verdict::Wa), Some("hello".into())),
        |filter| (filter.contest, filter.team) = (Some("final".into()), Some("otters".into())),
        |filter| {
            (filter.contest, filter.phase) = (Some("final".into()), Some(SubmissionPhase::Judged))
        },
        |filter| (filter.user, filter.verdict) = (Some("eve".into()), Some(Verdict::Mle)),
        |filter| filter.phase = Some(SubmissionPhase::Queued),
    ];
    let stored = |n| {
        let view = store.submission_view(nth_submission_id(n)).unwrap()?;
        let key = keys::submission(nth_submission_id(n));
        let record = store
            .shared
            .with(|db| crate::database::read(db, Table::Submissions, &key));
        Some((view, record.unwrap()?))
    };
    let all: Vec<(_, SubmissionRecord)> = (0..COUNT).rev().filter_map(stored).collect();
    for narrow in filters {
        let mut filter = SubmissionFilter::default();
        let mut found = Vec::new();
        let mut before = None;
        let mut scanned = 0;
        narrow(&mut filter);
        loop {
            let page = store.list_submissions(&filter, before, 100).unwrap();
            found.extend(page.items.iter().map(|view| view.seq));
            (before, scanned) = (page.next, scanned + page.scanned);
            if before.is_none() {
                break;
            }
        }
        let expected = all
            .iter()
            .filter(|entry| filter.fits_record(&entry.1) && filter.fits_state(&entry.0.state));
        assert_eq!(
            found,
            Vec::from_iter(expected.map(|entry| entry.0.seq)),
            "{filter:?}"
        );
        assert!(scanned < found.len() + 50, "{scanned} rows for {filter:?}");
    }
}

fn index_rows(store: &Store) -> Writes {
    let rows = store.shared.with(|db| {
        let own = |table: Table, prefix| {
            let rows = db.prefix(table, prefix).map(Result::unwrap);
            rows.map(move |(key, value)| (table.key(&key), Some(value.to_vec())))
        };
        Ok(own(Table::Index, &[][..])
            .chain(own(Table::Meta, keys::INDEXED))
            .collect())
    });
    rows.unwrap()
}

#[tokio::test]
async fn index_serves_lists_after_an_upgrade_and_after_retention() {
    let (dir, mut store) = temporary();
    fill(&store, 0..300).await;
    let outdated = index_rows(&store);
    fill(&store, 300..COUNT).await;
    check(&store);
    let mut without_verdicts = index_rows(&store);
    let later_terms = Table::Index.key(&[11])..Table::Index.key(&[13]);
    without_verdicts.retain(|key, _| !later_terms.contains(key));
    without_verdicts.remove(&Table::Meta.key(keys::INDEXED_VERDICTS));
    // An older version has continued the store, or has written all of it.
    for left in [outdated, Writes::new(), without_verdicts] {
        let removed = index_rows(&store).into_keys().map(|key| (key, None));
        store.close();
        let database = Database::open(&dir.path().join("store"), 1 << 20).unwrap();
        database.commit(removed.chain(left).collect()).unwrap();
        database.sync().unwrap();
        drop(database);
        store = open(dir.path());
        check(&store);
    }
    while store.delete_before(Timestamp(1_000_500), 200).await > 0 {}
    check(&store);
    let version = ContentHash::of(b"package");
    assert!(store.has_submission_judged_with(version).unwrap());
    assert_eq!(store.was_amendment_applied("decision5").unwrap(), None);

    let unjudged = (0..COUNT)
        .filter(|n| n % 90 < 2)
        .map(|n| judged_event(n, Verdict::Ce));
    store.event_log().append(unjudged.collect()).await.unwrap();
    while store.delete_before(Timestamp(i64::MAX), 200).await > 0 {}
    assert!(!store.has_submission_judged_with(version).unwrap());
    assert_eq!(index_rows(&store).len(), 2, "only the meta rows remain");
    let counts = store.shared.with(IndexedRecord::read).unwrap();
    assert_eq!((counts.submissions, counts.peak), (0, COUNT));
}
