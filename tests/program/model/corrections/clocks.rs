//! Personal clocks together with the other features of a contest.

use contests::feed_replay::Feed;
use gavel_service::paging::PageQuery;
use serde_json::{Value, json};
use store::SubmissionFilter;

use super::{Olympiad, TEAMS, WHOLE, body, items, play, text};

impl Olympiad {
    fn start(&self, who: usize) -> Option<Value> {
        let world = &self.world;
        let caller = self.caller(who);
        world.attempt(
            "start",
            "",
            world
                .service()
                .start_clock(&caller, &self.id, body(&json!({}))),
        )
    }
}

#[test]
fn windows_follow_a_postponement_and_an_extension() {
    play(&json!({"window": "1h"}), |game| {
        game.correct(&json!({"team": {"id": TEAMS[0], "startedAt": game.in_minutes(30)}}))
            .unwrap();
        game.correct(&json!({"contest": {"startTime": game.in_minutes(120), "duration": "5h"}}))
            .unwrap();
        game.skip(140);
        assert_eq!(
            game.send(0, TEAMS[0], "a").unwrap_err().code(),
            "contest_not_started"
        );
        game.skip(60);
        game.correct(&json!({"action": "extend", "by": "30m"}))
            .unwrap();
        game.skip(30);
        game.submit(0, "c");
        let cleared = game
            .correct(&json!({"team": {"id": TEAMS[0], "startedAt": ""}}))
            .unwrap();
        assert!(
            text(&cleared["warnings"][0]).contains("from 50 points"),
            "{cleared}"
        );
    });
}

#[test]
fn a_submission_after_a_window_is_held_for_the_jury_without_feedback() {
    play(&json!({"window": "1h"}), |game| {
        game.start(0).unwrap();
        game.skip(61);
        for (number, source) in ["1", "1", "2", "3", "4", "c", "a"].into_iter().enumerate() {
            let refusal = game.send(0, TEAMS[0], source).unwrap_err();
            assert_eq!(
                (refusal.code(), refusal.to_string().contains("jury")),
                ("contest_over", number < 6)
            );
        }
        game.world.restart_with(true);
        let world = &game.world;
        let service = game.world.service();
        let page = PageQuery::default();
        let own = || {
            world.must(service.list_submissions(
                &game.caller(0),
                SubmissionFilter::default(),
                &page,
            ))["submissions"]
                .take()
        };
        assert_eq!(own(), json!([]));
        let late = world.must(
            service
                .clone()
                .late_submissions(&world.operator(), &game.id, &page),
        );
        assert_eq!(items(&late["submissions"]).len(), 5);
        let which = (&game.id, body(&late["submissions"][0]["id"]));
        let admitted = world.must(service.admit_late_submission(
            &world.operator(),
            which,
            body(&json!({"reason": "r"})),
        ));
        world.await_verdicts();
        assert_eq!(
            (game.score(), &own()[0]["id"]),
            (json!(50.0), &admitted["admittedAs"])
        );
        let copy = world
            .site
            .store()
            .submission(body(&admitted["admittedAs"]))
            .unwrap();
        assert!(copy.unwrap().extras.metadata.is_some());
    });
}

#[test]
fn an_announcement_reaches_waiting_teams_or_says_that_it_does_not() {
    play(&json!({"window": "1h"}), |game| {
        let world = &game.world;
        let service = game.world.service();
        for is_early in [false, true] {
            let request = body(&json!({"text": "Fire drill", "beforeStart": is_early}));
            let sent = world.must(service.announce(&world.operator(), &game.id, request));
            assert_eq!(sent["warnings"].is_null(), is_early);
            let list = world.must(service.clarifications(&game.caller(0), &game.id));
            let feed = world.must(service.whole_event_feed(&game.caller(0), &game.id));
            assert_eq!(
                [list, feed].map(|it| it.to_string().contains("Fire drill")),
                [is_early; 2]
            );
        }
    });
}

#[test]
fn hidden_final_results_are_published_with_the_points_of_extra_time() {
    play(&json!({"scoreboardVisibility": "staff"}), |game| {
        let world = &game.world;
        let service = game.world.service();
        let replayed = |caller| {
            let feed = world.must(service.whole_event_feed(&caller, &game.id));
            Feed::read(text(&feed).as_bytes(), false)
                .unwrap()
                .standings(None)
                .unwrap()
                .rows[0]
                .score
        };
        game.correct(&json!({"team": {"id": TEAMS[0], "extraTime": "30m"}}))
            .unwrap();
        assert_eq!(replayed(world.operator()), Some(0.0));
        game.skip(310);
        game.submit(0, "c");
        assert_eq!(replayed(world.operator()), Some(50.0));
        game.skip(21);
        game.correct(&json!({"action": "finalise"})).unwrap();
        let both = json!({"contest": {"scoreboardVisibility": "everyone", "scoring": "icpc"}});
        assert_eq!(game.correct(&both), Err("conflict"));
        let published = game.correct(&json!({"contest": {"scoreboardVisibility": "everyone"}}));
        assert!(published.unwrap()["finalisedAt"].is_string());
        assert_eq!(replayed(game.caller(1)), Some(50.0));
    });
}

#[test]
fn after_cloning_only_running_virtual_teams_can_read_the_problems() {
    play(
        &json!({"virtualParticipation": true, "teams": []}),
        |game| {
            let world = &game.world;
            let service = game.world.service();
            game.skip(301);
            game.start(0).unwrap();
            let request = body(&json!({"name": "Again", "startTime": game.in_minutes(600)}));
            let clone =
                world.must(service.clone_contest(&world.operator(), (&game.id, false), request));
            assert!(
                clone["warnings"].to_string().contains("virtually"),
                "{clone}"
            );
            game.submit(0, "a");
            assert!(
                !service
                    .contest(&game.caller(1), &game.id, WHOLE)
                    .unwrap()
                    .own
                    .may_start_clock
            );
            assert_eq!(game.start(1), None);
            let reads = |who| {
                world
                    .site
                    .wait(service.problem(&game.caller(who), &"p".into()))
                    .is_ok()
            };
            assert_eq!([0, 1].map(reads), [true, false]);
            game.skip(301);
            assert!(!reads(0));
        },
    );
}
