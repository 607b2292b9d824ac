//! Tests of building, updating, freezing, resuming and rebuilding scoreboards with a real store.

mod public_seq;

use std::sync::Arc;
use std::time::Duration;

use actix::prelude::*;
use contests::ContestFile;
use futures_util::{FutureExt, StreamExt};
use judging::events::Event;
use judging::ids::{ContestId, Timestamp};
use judging::verdicts::Verdict;
use store::samples::{judged_event, judging_started_event, submission};
use store::{Store, StoreConfig};
use supervision::clock::ManualClock;
use supervision::{Faults, PanicPlace, Ping, Supervision};

use super::*;
use crate::contests::{LoadedContestFiles, Registry};
use crate::problems::ProblemLibrary;
use crate::sessions::{Delivery, FrameContent, Hub, HubFeeder, Inbox, Topic};

const START: i64 = 1_700_000_000_000;
const MINUTE: i64 = 60_000;

fn files() -> LoadedContestFiles {
    let text = "id: final\nname: Final\nstart_time: now\nduration: 5:00:00\nscoreboard_freeze_duration: 1:00:00\n\
                scoreboard_thaw_time: 2023-11-15T10:00:00Z\nproblems:\n  - {id: hello, label: A}\n  - {id: bells, label: B}\n\
                teams:\n  - {id: \"1\", name: One}\n  - {id: \"2\", name: Two}\n";
    let beside = ContestFile::parse(text.replace("id: final", "id: beside"), Timestamp(START))
        .expect("it parses");
    let file = ContestFile::parse(text.to_owned(), Timestamp(START)).expect("it parses");
    LoadedContestFiles {
        valid: [(id(), file), ("beside".into(), beside)].into(),
        ..LoadedContestFiles::default()
    }
}

fn by_team(n: u64, team: &str, minute: i64) -> Event {
    let mut one = submission(n, "user");
    one.contest = Some("final".into());
    one.team = Some(team.into());
    one.received_at = Timestamp(START + minute * MINUTE);
    Event::SubmissionAccepted(Box::new(one))
}

struct Fixture {
    _dir: tempfile::TempDir,
    clock: Arc<ManualClock>,
    store: Store,
    boards: Arc<Boards>,
    hub: Arc<Hub>,
    addr: Addr<ScoreboardActor>,
    tree: Supervision,
}

async fn fixture(before: Vec<Event>) -> Fixture {
    let dir = tempfile::tempdir().expect("a directory");
    let tree = Supervision::new(Faults::on(), |_| {});
    let clock = Arc::new(ManualClock::new(Timestamp(START)));
    let store = Store::open(StoreConfig::new(dir.path()), &tree, Arc::clone(&clock) as _)
        .expect("it opens");
    store.event_log().append(before).await.expect("it appends");
    let log: Arc<dyn EventLog> = Arc::new(store.event_log());
    let registry = Registry::open(&store, files()).expect("it reads");
    let problems = ProblemLibrary::load(Vec::new(), dir.path());
    let boards = Boards::new(Arc::clone(&clock) as _, registry, &store, problems);
    let hub = Hub::new(Arc::clone(&log), &store, Arc::clone(&boards));
    let actor = ScoreboardActor::new(Arc::clone(&boards), log);
    boards.ensure_ready(&id()).await;
    let addr = tree.supervise("scoreboard", 16, |_| actor);
    Fixture {
        _dir: dir,
        clock,
        store,
        boards,
        hub,
        addr,
        tree,
    }
}

fn id() -> ContestId {
    "final".into()
}

impl Fixture {
    async fn append(&self, events: Vec<Event>) {
        let seq = self
            .store
            .event_log()
            .append(events)
            .await
            .expect("it appends");
        while self.boards.applied_seq() < seq {
            self.addr.send(Ping).await.ok();
        }
    }

    fn snapshot(&self, view: View) -> BoardSnapshot {
        self.boards.snapshot(&id(), view).expect("there is a board")
    }

    /// Solved problems and penalty of each team, best first.
    fn standings(&self, view: View) -> Vec<(String, u32, u64)> {
        let table = self.snapshot(view).table;
        let rows = table.rows();
        rows.map(|it| row(&it.team_id.0, it.num_solved, it.total_time))
            .collect()
    }
}

/// Reads all queued deliveries, each as `s` (the start of an epoch) or `d` (a later version) and
/// its sequence number.
fn drain(inbox: &mut Inbox) -> Vec<String> {
    let name = |delivery| match delivery {
        Delivery::Frame(frame) => match &frame.content {
            FrameContent::Board(table) if table.version == 0 => format!("s{}", frame.seq),
            FrameContent::Board(_) => format!("d{}", frame.seq),
            _ => format!("e{}", frame.seq),
        },
        Delivery::Resync { last_seq } => format!("resync {last_seq}"),
    };
    std::iter::from_fn(|| inbox.next().now_or_never().flatten())
        .map(name)
        .collect()
}

fn row(team: &str, solved: u32, time: u64) -> (String, u32, u64) {
    (team.to_owned(), solved, time)
}

#[actix::test]
async fn a_reader_gets_the_events_that_the_actor_has_not_applied() {
    let fixture = fixture(vec![]).await;
    let registry = Registry::open(&fixture.store, files()).expect("it reads");
    let dir = tempfile::tempdir().expect("a directory");
    let problems = ProblemLibrary::load(Vec::new(), dir.path());
    let without_actor = Boards::new(
        Arc::clone(&fixture.clock) as _,
        registry,
        &fixture.store,
        problems,
    );
    without_actor.reload_all();
    let mut events = Vec::from_iter((1..=300).map(|n| by_team(n, "1", n as i64 / 2)));
    events.push(judged_event(1, Verdict::Ac));
    fixture.append(events).await;
    assert!(!without_actor.is_ready(&id()));
    let board = without_actor
        .snapshot(&id(), View::Jury)
        .expect("there is a board");
    let best = board.table.rows().next().expect("there is a row");
    assert_eq!((board.seq, best.num_solved), (301, 1));
    assert!(without_actor.is_ready(&id()));
}

#[actix::test]
async fn board_is_built_from_the_store_and_updated_from_the_event_log() {
    let fixture = fixture(vec![by_team(1, "1", 10), judged_event(1, Verdict::Ac)]).await;
    assert_eq!(
        fixture.standings(View::Public),
        [row("1", 1, 10), row("2", 0, 0)]
    );
    fixture
        .append(vec![by_team(2, "2", 5), judged_event(2, Verdict::Ac)])
        .await;
    assert_eq!(
        fixture.standings(View::Public),
        [row("2", 1, 5), row("1", 1, 10)]
    );
    assert!(
        fixture
            .boards
            .snapshot(&"other".into(), View::Public)
            .is_none()
    );
}

#[actix::test]
async fn a_watcher_gets_the_current_table_and_then_each_change() {
    let fixture = fixture(vec![by_team(1, "1", 10)]).await;
    let (mut session, mut inbox) = fixture.hub.open_session();
    session
        .subscribe(Topic::Board(id(), View::Public), None)
        .expect("it watches");
    assert_eq!(drain(&mut inbox), ["s1"]);
    fixture
        .append(vec![judged_event(1, Verdict::Ac), by_team(2, "2", 11)])
        .await;
    assert_eq!(drain(&mut inbox), ["d2", "d3"]);
    let table = fixture.snapshot(View::Public).table;
    let tried = |version| {
        table
            .standings_of(version)
            .unwrap()
            .problem_totals()
            .next()
            .map(|it| (it.solved, it.tried))
    };
    assert_eq!(
        [0, 1, 2].map(tried),
        [(0, 1), (1, 1), (1, 2)].map(Some),
        "earlier versions are kept"
    );
    drop(session);
    fixture.append(vec![judged_event(2, Verdict::Wa)]).await;
    assert_eq!(drain(&mut inbox), [] as [&str; 0]);
}

#[actix::test]
async fn a_board_that_is_ahead_of_the_hub_waits_for_the_events_of_a_submission() {
    let fixture = fixture(vec![by_team(1, "1", 10)]).await;
    let (mut session, mut inbox) = fixture.hub.open_session();
    for topic in [
        Topic::Board(id(), View::Public),
        Topic::Submission(submission(1, "user").id),
    ] {
        session.subscribe(topic, None).expect("it watches");
    }
    assert_eq!(drain(&mut inbox), ["s1"]);
    let events = vec![judging_started_event(1, 1), judged_event(1, Verdict::Ac)];
    fixture.append(events).await;
    assert_eq!(drain(&mut inbox), [] as [&str; 0]);
    let feeder = HubFeeder::new(
        Arc::clone(&fixture.hub),
        Arc::new(fixture.store.event_log()),
    );
    let feeder = fixture.tree.supervise("sessions", 16, |_| feeder);
    while fixture.hub.last_published_seq() < 3 {
        feeder.send(Ping).await.ok();
    }
    assert_eq!(drain(&mut inbox), ["e2", "e3", "d3"]);
}

#[actix::test]
async fn freeze_hides_results_from_the_public_until_the_thaw() {
    let fixture = fixture(vec![]).await;
    let (mut session, mut inbox) = fixture.hub.open_session();
    session
        .subscribe(Topic::Board(id(), View::Public), None)
        .expect("it watches");
    fixture
        .append(vec![by_team(1, "1", 250), judged_event(1, Verdict::Ac)])
        .await;
    assert_eq!(fixture.standings(View::Jury)[0], row("1", 1, 250));
    assert_eq!(fixture.standings(View::Public)[0].1, 0);
    assert_eq!(drain(&mut inbox), ["s0", "d1"], "the verdict shows nothing");
    assert_eq!(fixture.snapshot(View::Public).table.public_seq, 1);
    fixture.boards.keep_time();
    assert_eq!(drain(&mut inbox), [] as [&str; 0]);
    fixture.clock.advance(Duration::from_mins(250));
    fixture.boards.keep_time();
    fixture.boards.keep_time();
    assert_eq!(drain(&mut inbox), ["s2"], "it is told once that it froze");
    fixture.clock.advance(Duration::from_hours(24));
    fixture.boards.keep_time();
    assert_eq!(fixture.standings(View::Public)[0], row("1", 1, 250));
    assert_eq!(drain(&mut inbox), ["s2"]);
}

#[actix::test]
async fn board_recovers_from_a_panic_and_watchers_get_a_snapshot() {
    let fixture = fixture(vec![by_team(1, "1", 10)]).await;
    let (mut session, mut inbox) = fixture.hub.open_session();
    session
        .subscribe(Topic::Board(id(), View::Jury), None)
        .expect("it watches");
    assert!(fixture.tree.inject_panic("scoreboard", PanicPlace::Handler));
    fixture.append(vec![judged_event(1, Verdict::Ac)]).await;
    fixture.addr.send(Ping).await.expect("it is back");
    assert_eq!(fixture.standings(View::Jury)[0], row("1", 1, 10));
    assert_eq!(
        fixture
            .tree
            .registry()
            .get("scoreboard")
            .map(|status| status.restarts),
        Some(1)
    );
    let got = drain(&mut inbox);
    assert_eq!(got.first().map(String::as_str), Some("s1"));
    // The verdict may have arrived as a delta before the panic. A snapshot always follows the
    // panic.
    assert!(got[1..].iter().any(|one| one.starts_with('s')), "{got:?}");
}

#[actix::test]
async fn the_board_of_a_past_contest_is_in_memory_only_while_it_is_used() {
    let fixture = fixture(vec![by_team(1, "1", 10), by_team(2, "2", 5)]).await;
    let is_loaded_after = |hours: u64| {
        fixture.clock.advance(Duration::from_secs(hours * 3600));
        fixture.boards.keep_time();
        fixture.boards.is_loaded(&id())
    };
    assert!(is_loaded_after(6));
    assert!(!is_loaded_after(48));
    fixture
        .store
        .event_log()
        .append(vec![judged_event(1, Verdict::Ac)])
        .await
        .expect("it appends");
    fixture.boards.reload_all();
    assert!(!is_loaded_after(0), "a start does not build it");
    assert_eq!(fixture.standings(View::Public)[0], row("1", 1, 10));
    assert!(is_loaded_after(0));
    let (mut session, _inbox) = fixture.hub.open_session();
    session
        .subscribe(Topic::Board(id(), View::Public), None)
        .expect("it watches");
    assert!(is_loaded_after(1));
    fixture.append(vec![judged_event(2, Verdict::Ac)]).await;
    assert_eq!(fixture.standings(View::Public)[0], row("2", 1, 5));
    drop(session);
    assert!(!is_loaded_after(1));
}

#[actix::test]
async fn a_busy_board_does_not_hold_up_another() {
    let fixture = fixture(vec![]).await;
    let boards = Arc::clone(&fixture.boards);
    let barrier = Arc::new(std::sync::Barrier::new(2));
    let inside = Arc::clone(&barrier);
    let holder = std::thread::spawn(move || {
        boards.with_scoreboard(&"beside".into(), |_| [inside.wait(), inside.wait()])
    });
    barrier.wait();
    assert!(!fixture.boards.is_ready(&"beside".into()));
    fixture.boards.keep_time();
    let (mut session, mut inbox) = fixture.hub.open_session();
    session
        .subscribe(Topic::Board(id(), View::Public), None)
        .expect("it watches");
    fixture
        .append(vec![by_team(1, "1", 10), judged_event(1, Verdict::Ac)])
        .await;
    assert_eq!(drain(&mut inbox), ["s0", "d1", "d2"]);
    assert_eq!(fixture.standings(View::Public)[0], row("1", 1, 10));
    barrier.wait();
    holder.join().unwrap();
}

#[actix::test]
async fn many_watchers_get_merged_updates_and_then_the_last_one() {
    let fixture = fixture(vec![]).await;
    let mut all = Vec::from_iter((0..2000).map(|_| fixture.hub.open_session()));
    for (session, _) in &mut all {
        session
            .subscribe(Topic::Board(id(), View::Public), None)
            .expect("it watches");
    }
    fixture
        .append((1..=100).map(|n| by_team(n, "1", 10)).collect())
        .await;
    let mut count = 0;
    while let Some(Delivery::Frame(frame)) = all[0].1.next().await
        && frame.seq < 100
    {
        count += 1;
    }
    assert!(count < 50, "{count}");
}
