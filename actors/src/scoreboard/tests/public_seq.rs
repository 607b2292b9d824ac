//! A board that has followed the log shows the same sequence number as one that is built from the
//! store, as after a restart or a snapshot.

use judging::amendments::{Action, Amendment};
use store::samples::{deletion, nth_submission_id};

use super::*;

impl Fixture {
    /// Asserts the public sequence number of the live board and of a new one.
    #[track_caller]
    fn shows_seq(&self, expected: u64) {
        let registry = Registry::open(&self.store, files()).expect("it reads");
        let dir = tempfile::tempdir().expect("a directory");
        let problems = ProblemLibrary::load(Vec::new(), dir.path());
        let rebuilt = Boards::new(
            Arc::clone(&self.clock) as _,
            registry,
            &self.store,
            problems,
        );
        rebuilt.reload_all();
        for (name, boards) in [("live", &self.boards), ("rebuilt", &rebuilt)] {
            let snapshot = boards.snapshot(&id(), View::Public);
            let table = snapshot.expect("there is a board").table;
            assert_eq!(table.public_seq, expected, "{name}");
        }
    }
}

fn amended(n: u64, name: &str, action: Action) -> Event {
    Event::Amended(Box::new(Amendment {
        id: name.to_owned(),
        submission: nth_submission_id(n),
        action,
        at: Timestamp(START),
        by: "jury".into(),
        reason: None,
    }))
}

fn undo(n: u64, name: &str) -> Event {
    let of = name.to_owned();
    amended(n, "undo", Action::Undo { of })
}

#[actix::test]
async fn events_outside_the_board_do_not_count() {
    let fixture = fixture(vec![]).await;
    fixture.shows_seq(0);
    let elsewhere = Event::SubmissionAccepted(Box::new(submission(2, "user")));
    let events = vec![by_team(1, "1", 10), judged_event(1, Verdict::Ac), elsewhere];
    fixture.append(events).await;
    fixture.shows_seq(2);
    fixture.append(vec![by_team(3, "stranger", 11)]).await;
    fixture.shows_seq(2);
    // This one changes no row, because the problem is solved.
    fixture.append(vec![by_team(4, "1", 12)]).await;
    fixture.shows_seq(5);
}

#[actix::test]
async fn amendments_count_while_their_submission_does() {
    let fixture = fixture(vec![by_team(1, "1", 10), judged_event(1, Verdict::Wa)]).await;
    let accepted = Action::Override {
        verdict: Verdict::Ac,
        score: None,
        subtasks: None,
    };
    fixture.append(vec![amended(1, "fix", accepted)]).await;
    fixture.shows_seq(3);
    let ignored = amended(1, "ignore", Action::Ignore);
    fixture.append(vec![ignored]).await;
    fixture.shows_seq(0);
    fixture.append(vec![undo(1, "ignore")]).await;
    fixture.shows_seq(5);
}

#[actix::test]
async fn frozen_verdicts_count_from_the_thaw() {
    let fixture = fixture(vec![]).await;
    let events = vec![by_team(1, "1", 250), judged_event(1, Verdict::Ac)];
    fixture.append(events).await;
    fixture.shows_seq(1);
    let ignored = amended(1, "ignore", Action::Ignore);
    fixture.append(vec![ignored]).await;
    fixture.shows_seq(0);
    fixture.append(vec![undo(1, "ignore")]).await;
    fixture.shows_seq(1);
    fixture.clock.advance(Duration::from_hours(24));
    fixture.shows_seq(4);
}

#[actix::test]
async fn deleted_submissions_do_not_count() {
    let fixture = fixture(vec![]).await;
    let events = vec![
        by_team(1, "1", 10),
        judged_event(1, Verdict::Ac),
        by_team(2, "2", 11),
        judged_event(2, Verdict::Ac),
    ];
    fixture.append(events).await;
    fixture.shows_seq(4);
    let stored = fixture.store.submission(nth_submission_id(2));
    let stored = stored.expect("it reads").expect("it is stored");
    let deleted = fixture.store.apply_cleanup(vec![deletion(stored, 1)]).await;
    assert_eq!(deleted.expect("it deletes"), 1);
    fixture.shows_seq(2);
}
