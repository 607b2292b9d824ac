//! Tests with a real store that sessions miss no events, get no duplicates and use bounded memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use actix::prelude::*;
use futures_util::{FutureExt, StreamExt};
use judging::events::Event;
use judging::ids::Timestamp;
use judging::verdicts::Verdict;
use store::samples::{
    first_judgement_id, judged_event, judging_started_event, nth_submission_id, run,
    submission_accepted_event,
};
use store::{Store, StoreConfig};
use supervision::clock::ManualClock;
use supervision::{Faults, PanicPlace, Ping, Supervision};

use super::outbox::QUEUE_FRAMES;
use super::*;
use crate::scoreboard::Boards;

struct Fixture {
    _dir: tempfile::TempDir,
    store: Store,
    hub: Arc<Hub>,
    addr: Addr<HubFeeder>,
    tree: Supervision,
}

fn fixture() -> Fixture {
    let dir = tempfile::tempdir().expect("a directory");
    let tree = Supervision::new(Faults::on(), |_| {});
    let clock = Arc::new(ManualClock::new(Timestamp(9_000_000)));
    let store = Store::open(StoreConfig::new(dir.path()), &tree, Arc::clone(&clock) as _)
        .expect("it opens");
    let log: Arc<dyn EventLog> = Arc::new(store.event_log());
    let registry = crate::contests::Registry::open(&store, Default::default()).expect("it reads");
    let problems = crate::problems::ProblemLibrary::load(Vec::new(), dir.path());
    let boards = Boards::new(clock, registry, &store, problems);
    let hub = Hub::new(Arc::clone(&log), &store, boards);
    let feeder = HubFeeder::new(Arc::clone(&hub), log);
    let addr = tree.supervise("sessions", 16, |_| feeder);
    Fixture {
        _dir: dir,
        store,
        hub,
        addr,
        tree,
    }
}

impl Fixture {
    async fn append(&self, events: Vec<Event>) -> u64 {
        let seq = self
            .store
            .event_log()
            .append(events)
            .await
            .expect("it appends");
        while self.hub.last_published_seq() < seq {
            self.addr.send(Ping).await.ok();
        }
        seq
    }
}

fn runs(n: u64, count: u32) -> Vec<Event> {
    let run = |ordinal| Event::RunJudged {
        judgement: first_judgement_id(n),
        run: Box::new(run(ordinal, Verdict::Ac)),
    };
    (1..=count).map(run).collect()
}

/// Reads the sequence numbers of all queued deliveries. A resync is negative.
fn drain(inbox: &mut Inbox) -> Vec<i64> {
    let number = |delivery| match delivery {
        Delivery::Frame(frame) => i64::try_from(frame.seq).expect("small"),
        Delivery::Resync { last_seq } => -i64::try_from(last_seq).expect("small"),
    };
    std::iter::from_fn(|| inbox.next().now_or_never().flatten())
        .map(number)
        .collect()
}

#[actix::test]
async fn session_receives_only_subscribed_topics() {
    let fixture = fixture();
    let (mut session, mut inbox) = fixture.hub.open_session();
    session
        .subscribe(Topic::Submission(nth_submission_id(1)), None)
        .expect("it listens");
    fixture
        .append(vec![
            submission_accepted_event(1),
            submission_accepted_event(2),
            judging_started_event(2, 1),
            judging_started_event(1, 1),
        ])
        .await;
    assert_eq!(drain(&mut inbox), [1, 4]);
    session.unsubscribe(&Topic::Submission(nth_submission_id(1)));
    fixture.append(vec![judged_event(1, Verdict::Ac)]).await;
    assert_eq!(drain(&mut inbox), [] as [i64; 0]);
}

#[actix::test]
async fn subscription_replays_from_its_cursor_without_gaps_or_duplicates() {
    let fixture = fixture();
    let mut events = vec![
        submission_accepted_event(1),
        submission_accepted_event(2),
        judging_started_event(1, 1),
    ];
    events.extend(runs(1, 200));
    fixture.append(events).await;
    let (mut session, mut inbox) = fixture.hub.open_session();
    session
        .subscribe(Topic::Submission(nth_submission_id(1)), Some(0))
        .expect("it listens");
    // Read a part, let more happen, read on: the replay takes several pieces.
    let mut seen = Vec::new();
    for _ in 0..50 {
        let Some(Delivery::Frame(frame)) = inbox.next().await else {
            panic!("a frame")
        };
        seen.push(i64::try_from(frame.seq).expect("small"));
    }
    fixture
        .append(vec![
            judged_event(1, Verdict::Ac),
            judged_event(2, Verdict::Ac),
        ])
        .await;
    seen.extend(drain(&mut inbox));
    let expected: Vec<i64> = (1..=204).filter(|seq| *seq != 2).collect();
    assert_eq!(seen, expected);
    let (mut late, mut inbox) = fixture.hub.open_session();
    late.subscribe(Topic::Submission(nth_submission_id(1)), Some(202))
        .expect("it listens");
    assert_eq!(drain(&mut inbox), [203, 204]);
}

#[actix::test]
async fn whenever_a_session_subscribes_it_sees_every_event_once() {
    let fixture = fixture();
    let total = 60;
    fixture.append(vec![submission_accepted_event(1)]).await;
    let mut sessions: Vec<(Session, Inbox, Vec<i64>)> = Vec::new();
    for event in runs(1, total) {
        let (mut session, inbox) = fixture.hub.open_session();
        let since = u64::try_from(sessions.len()).expect("small") / 2;
        // The append is on its way while the session subscribes and reads.
        let appended = fixture.store.event_log().append(vec![event]);
        session
            .subscribe(Topic::Submission(nth_submission_id(1)), Some(since))
            .expect("it listens");
        sessions.push((session, inbox, Vec::new()));
        for (_, inbox, seen) in &mut sessions {
            seen.extend(drain(inbox));
        }
        appended.await.expect("it appends");
    }
    fixture.append(vec![judged_event(1, Verdict::Ac)]).await;
    for (n, (_, inbox, seen)) in sessions.iter_mut().enumerate() {
        seen.extend(drain(inbox));
        let since = i64::try_from(n / 2).expect("small");
        assert_eq!(
            *seen,
            (since + 1..=i64::from(total) + 2).collect::<Vec<_>>(),
            "session {n}"
        );
    }
}

/// Otherwise a client that resumes with the highest number would miss events.
#[actix::test]
async fn replays_and_live_events_of_several_submissions_arrive_in_log_order() {
    let fixture = fixture();
    let mut events = vec![
        submission_accepted_event(1),
        submission_accepted_event(2),
        submission_accepted_event(3),
    ];
    let pairs = runs(1, 100).into_iter().zip(runs(2, 100));
    events.extend(pairs.flat_map(<[Event; 2]>::from));
    fixture.append(events).await;
    let (mut session, mut inbox) = fixture.hub.open_session();
    for (n, since) in [(3, None), (2, Some(0)), (1, Some(0))] {
        let topic = Topic::Submission(nth_submission_id(n));
        session.subscribe(topic, since).expect("it listens");
    }
    fixture.append(vec![judged_event(3, Verdict::Ac)]).await;
    let expected: Vec<i64> = (1..=204).filter(|seq| *seq != 3).collect();
    assert_eq!(drain(&mut inbox), expected);
}

/// A client may come from a gateway that counts differently, as replicas of a repaired log do.
#[actix::test]
async fn client_with_a_cursor_from_another_gateway_gets_its_verdict() {
    let fixture = fixture();
    fixture
        .append(vec![
            submission_accepted_event(1),
            submission_accepted_event(2),
            judged_event(1, Verdict::Ac),
        ])
        .await;
    let follow = |n, since| {
        let (mut session, inbox) = fixture.hub.open_session();
        let topic = Topic::Submission(nth_submission_id(n));
        session.subscribe(topic, Some(since)).expect("it listens");
        (session, inbox)
    };
    let (_judged, mut inbox) = follow(1, 3);
    assert_eq!(drain(&mut inbox), [3], "its verdict may be news to him");
    let (_judged, mut inbox) = follow(1, 900);
    assert_eq!(drain(&mut inbox), [3]);
    let (_pending, mut inbox) = follow(2, 900);
    assert_eq!(drain(&mut inbox), [] as [i64; 0]);
    fixture.append(vec![judged_event(2, Verdict::Ac)]).await;
    assert_eq!(drain(&mut inbox), [4]);
}

#[actix::test]
async fn a_slow_session_is_told_to_resync_and_goes_on() {
    let fixture = fixture();
    let (mut session, mut inbox) = fixture.hub.open_session();
    session
        .subscribe(Topic::Submission(nth_submission_id(1)), None)
        .expect("it listens");
    let mut events = vec![submission_accepted_event(1)];
    events.extend(runs(1, u32::try_from(QUEUE_FRAMES).expect("small") + 9));
    fixture.append(events).await;
    let dropped = i64::try_from(QUEUE_FRAMES).expect("small") + 1;
    let expected: Vec<i64> = std::iter::once(-dropped)
        .chain(dropped + 1..=dropped + 9)
        .collect();
    assert_eq!(drain(&mut inbox), expected);
    fixture.append(vec![judged_event(1, Verdict::Ac)]).await;
    assert_eq!(drain(&mut inbox), [dropped + 10]);
}

#[actix::test]
async fn sessions_survive_a_panic_of_the_feeder() {
    let fixture = fixture();
    let (mut session, mut inbox) = fixture.hub.open_session();
    session
        .subscribe(Topic::Submission(nth_submission_id(1)), None)
        .expect("it listens");
    fixture.append(vec![submission_accepted_event(1)]).await;
    assert!(fixture.tree.inject_panic("sessions", PanicPlace::Spawned));
    fixture
        .append(vec![
            judging_started_event(1, 1),
            judged_event(1, Verdict::Ac),
        ])
        .await;
    assert_eq!(drain(&mut inbox), [1, 2, 3]);
    assert_eq!(
        fixture
            .tree
            .registry()
            .get("sessions")
            .map(|status| status.restarts),
        Some(1)
    );
}

#[actix::test]
async fn one_event_is_encoded_once_for_all_sessions() {
    let fixture = fixture();
    let mut sessions: Vec<(Session, Inbox)> =
        (0..100).map(|_| fixture.hub.open_session()).collect();
    for (session, _) in &mut sessions {
        session
            .subscribe(Topic::Submission(nth_submission_id(1)), None)
            .expect("it listens");
    }
    fixture.append(vec![submission_accepted_event(1)]).await;
    let encoded = AtomicUsize::new(0);
    for (_, inbox) in &mut sessions {
        let Some(Delivery::Frame(frame)) = inbox.next().await else {
            panic!("a frame")
        };
        let text: Arc<str> =
            frame.encoded_for_audience(judging::audiences::Audience::Staff, |frame| {
                encoded.fetch_add(1, Ordering::Relaxed);
                format!("event {}", frame.seq).into()
            });
        assert_eq!(&*text, "event 1");
    }
    assert_eq!(encoded.load(Ordering::Relaxed), 1);
}

#[actix::test]
async fn topics_are_bounded_and_freed() {
    let fixture = fixture();
    let (mut session, _inbox) = fixture.hub.open_session();
    for n in 0..MAX_TOPICS {
        session
            .subscribe(Topic::Submission(nth_submission_id(n as u64)), None)
            .expect("it listens");
    }
    let refused = session.subscribe(Topic::Submission(nth_submission_id(9999)), None);
    assert_eq!(refused, Err(SubscribeError::TooManyTopics));
    session
        .subscribe(Topic::Submission(nth_submission_id(0)), Some(0))
        .expect("a topic it has already");
    session.unsubscribe(&Topic::Submission(nth_submission_id(0)));
    let unknown = session.subscribe(
        Topic::Board("none".into(), crate::scoreboard::View::Public),
        None,
    );
    assert_eq!(unknown, Err(SubscribeError::UnknownContest));
    drop(session);
    assert!(fixture.hub.is_idle());
}
