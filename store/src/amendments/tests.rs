//! Amendments in the store: folding, reading, discarding and retention.

use judging::amendments::{Action, OriginalSubmission, rejudging_copy_id};
use judging::events::Event;
use judging::ids::{ContentHash, Timestamp};
use judging::records::RecordSet;

use super::*;
use crate::event_log::EventLog;
use crate::samples::{
    first_judgement_id, judged_event, nth_submission_id, report, submission,
    submission_accepted_event,
};
use crate::tests::temporary;

fn rejudging(name: &str, n: u64) -> Event {
    Event::Amended(Box::new(Amendment {
        id: name.to_owned(),
        submission: nth_submission_id(n),
        action: Action::Rejudging,
        at: Timestamp(3_000_000),
        by: "jury".into(),
        reason: None,
    }))
}

/// Returns the events of an accepted copy, which is older than its original.
fn copy(name: &str, n: u64) -> Vec<Event> {
    let mut copy = submission(n, "user");
    copy.id = rejudging_copy_id(name, nth_submission_id(n));
    (copy.tenant, copy.received_at) = (copy.tenant.for_reruns(), Timestamp(0));
    copy.extras.original = Some(Box::new(OriginalSubmission {
        submission: nth_submission_id(n),
        version: ContentHash::of(b"package"),
        in_contest: false,
    }));
    let mut verdict = report(n, Verdict::Ac);
    verdict.judgement = JudgementId::first(copy.id);
    vec![
        Event::SubmissionAccepted(Box::new(copy)),
        Event::Judged(Box::new(verdict)),
    ]
}

fn current(store: &Store) -> (u32, Verdict, Verdict) {
    let report = store
        .latest_judgement(nth_submission_id(1))
        .unwrap()
        .unwrap();
    (
        report.judgement.generation,
        report.verdict,
        report.runs[1].verdict,
    )
}

#[tokio::test]
async fn an_amendment_counts_once_unless_it_is_early_or_discarded() {
    let (_dir, store) = temporary();
    let log = store.event_log();
    let events = vec![
        submission_accepted_event(1),
        judged_event(1, Verdict::Wa),
        rejudging("a", 1),
    ];
    log.append([events, copy("a", 1), copy("b", 1)].concat())
        .await
        .unwrap();
    let discarded = RecordSet {
        kind: REJUDGING.to_owned(),
        key: discarded_rejudging_key("b"),
        value: "{}".to_owned(),
        revision: 1,
    };
    store.write_local_records(vec![discarded]).await.unwrap();
    log.append(vec![rejudging("b", 1)]).await.unwrap();
    assert_eq!(current(&store), (1, Verdict::Wa, Verdict::Wa));

    log.append(vec![rejudging("a", 1); 2]).await.unwrap();
    assert_eq!(current(&store), (2, Verdict::Ac, Verdict::Ac));
    assert_eq!(
        store.judgement(first_judgement_id(1)).unwrap(),
        Some(report(1, Verdict::Wa))
    );
    let applied = ["a", "b", "c"].map(|name| store.was_amendment_applied(name).unwrap());
    assert_eq!(applied, [Some(true), Some(false), None]);
    let events = store.events_of(nth_submission_id(1), 0, 10).unwrap();
    assert_eq!((events.len(), &events[2].event), (3, &rejudging("a", 1)));
}

#[tokio::test]
async fn a_copy_is_kept_as_long_as_its_original() {
    let (_dir, store) = temporary();
    let events = [
        vec![submission_accepted_event(1), judged_event(1, Verdict::Wa)],
        copy("a", 1),
        vec![rejudging("a", 1)],
    ];
    store.event_log().append(events.concat()).await.unwrap();
    let retire = async |before| store.delete_before(Timestamp(before), 10).await;
    assert_eq!(retire(500).await, 0);
    assert_eq!(current(&store), (2, Verdict::Ac, Verdict::Ac));
    assert_eq!(retire(2_000_000).await, 2);
    for table in [Table::Amendments, Table::Events, Table::Judgements] {
        let left = store.shared.with(|db| Ok(db.prefix(table, &[]).count()));
        assert_eq!(left.unwrap(), 0, "{table:?}");
    }
}
