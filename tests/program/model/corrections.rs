//! Corrections of an olympiad, through the service layer and with a clock that skips ahead. Every
//! correction is previewed first, and must then do what its preview has said.

mod clocks;

use std::time::Duration;

use actors::scoreboard::View;
use contests::ScheduleAction;
use gavel_service::contests::scoreboards::RowSelection;
use gavel_service::contests::views::ContestForm;
use gavel_service::problems::VersionSource;
use gavel_service::views::times;
use gavel_service::{Caller, Draft, Refusal};
use judging::drafts::{Interface, JsonFieldReader};
use judging::ids::{ContestId, Timestamp};
use judging::times::parse_human_duration;
use serde_json::{Value, json};

use super::state::{TEAMS, those};
use super::world::{World, body, items, text};

const WHOLE: ContestForm = ContestForm::WITH_TEAMS;

struct Olympiad {
    world: World,
    id: ContestId,
}

/// Runs a test with a contest of five hours that starts now.
fn play(settings: &Value, test: impl FnOnce(&mut Olympiad) + Send) {
    let run = || {
        let mut world = World::new(1);
        world.load(&World::origin());
        let mut game = Olympiad {
            world,
            id: "o".into(),
        };
        game.upload([20, 30, 50], "");
        let mut request = json!({"id": "o", "name": "O", "tenant": "acme", "scoring": "ioi",
            "startTime": game.in_minutes(0), "duration": "5h", "problems": [{"id": "p"}],
            "teams": TEAMS.map(|id| json!({"id": id}))});
        request
            .as_object_mut()
            .unwrap()
            .extend(settings.as_object().unwrap().clone());
        let world = &game.world;
        world.must(
            world
                .service()
                .create_contest(&world.operator(), body(&request)),
        );
        test(&mut game);
    };
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().stack_size(super::STACK_BYTES);
        thread.spawn_scoped(scope, run).unwrap();
    });
}

impl Olympiad {
    /// A program passes the subtask whose name it prints.
    fn upload(&self, points: [u8; 3], input: &str) {
        let names = ["a", "b", "c"];
        let groups = [0, 1, 2].map(|it| json!({"name": names[it], "points": points[it]}));
        let tests = names.map(|it| json!({"input": input, "output": it, "group": it}));
        let problem = json!({"id": "p", "timeLimitMs": 1000, "groups": groups, "testcases": tests});
        self.world
            .store("upload", "", "acme", VersionSource::Json(body(&problem)))
            .unwrap();
    }

    fn in_minutes(&self, minutes: i64) -> String {
        times::iso(Timestamp(self.world.service().now().0 + minutes * 60_000))
    }

    fn skip(&self, minutes: u64) {
        self.world.site.skip(Duration::from_secs(minutes * 60));
    }

    /// Returns the member of a team.
    fn caller(&self, who: usize) -> Caller {
        let name = ["ada", "bob"][who];
        self.world.caller(
            those(&self.world.state.people, |it| {
                (it.tenant, it.name) == ("acme", name)
            })[0],
        )
    }

    fn send(&self, who: usize, team: &str, source: &str) -> Result<String, Refusal> {
        let request = json!({"problem": "p", "language": "echo", "source": source, "contest": "o",
            "team": team, "metadata": {"seat": "7"}});
        let draft =
            Draft::new(JsonFieldReader::of(request, Interface::RabbitMq)?.read_submission()?);
        let sent = self
            .world
            .site
            .wait(self.world.service().submit(&self.caller(who), draft));
        self.world.await_verdicts();
        Ok(sent?.receipt.submission.to_string())
    }

    fn submit(&self, team: usize, source: &str) -> String {
        self.send(team, TEAMS[team], source).unwrap()
    }

    /// Returns the rank and totals of each team, by its id.
    fn results(&self) -> Value {
        let caller = self.world.operator();
        let all = RowSelection::default();
        let call = self
            .world
            .service()
            .scoreboard(&caller, (&self.id, View::Jury), &all, None);
        let board: Value =
            serde_json::from_str(&self.world.site.wait(call).unwrap().json()).unwrap();
        let totals = |row: &Value| {
            let mut fields = row.as_object().unwrap().clone();
            fields
                .retain(|it, _| ["rank", "numSolved", "totalTime", "score"].contains(&it.as_str()));
            (text(&row["teamId"]).to_owned(), fields)
        };
        items(&board["rows"]).iter().map(totals).collect()
    }

    fn score(&self) -> Value {
        self.results()[TEAMS[0]]["score"].take()
    }

    /// Returns `solved` and `bestScore` in the progress of the first team's member.
    fn progress(&self) -> Value {
        let caller = self.caller(0);
        let query = body(&json!({}));
        let all = self
            .world
            .must(self.world.service().user_progress(&caller, "ada", &query));
        json!(["solved", "bestScore"].map(|field| &all["problems"][0][field]))
    }

    async fn apply(&self, by: &Caller, correction: &Value) -> Result<Value, Refusal> {
        let service = self.world.service();
        let id = &self.id;
        let (kind, it) = correction
            .as_object()
            .unwrap()
            .iter()
            .find(|it| it.0 != "by")
            .unwrap();
        Ok(match kind.as_str() {
            "contest" => json!(service.edit_contest(by, id, WHOLE, body(it)).await?),
            "team" => json!(
                service
                    .edit_team(by, (id, &body(&it["id"])), WHOLE, body(it))
                    .await?
            ),
            "addTeam" => json!(service.add_team(by, id, WHOLE, body(it)).await?),
            "removeTeam" => json!(service.remove_team(by, (id, &body(it)), WHOLE).await?),
            "decision" => json!(service.create_decision(by, body(it), None).await?),
            "undo" => json!(
                service
                    .undo_decision(by, text(it), body(&json!({"reason": "r"})))
                    .await?
            ),
            _ => {
                let action = ScheduleAction::from_name(
                    text(it),
                    correction["by"].as_str().and_then(parse_human_duration),
                );
                json!(
                    service
                        .apply_schedule_action(by, id, WHOLE, action.unwrap())
                        .await?
                )
            }
        })
    }

    /// Returns the response to a correction, or the code of its refusal.
    fn correct(&self, correction: &Value) -> Result<Value, &'static str> {
        let site = &self.world.site;
        let by = self.world.operator();
        let before = self.results();
        let preview = site
            .wait(
                self.world
                    .service()
                    .preview_correction(&by, &self.id, body(correction)),
            )
            .map_err(|it| it.code());
        assert_eq!(self.results(), before, "{correction}");
        let response = site
            .wait(self.apply(&by, correction))
            .map_err(|it| it.code());
        assert_eq!(
            preview.as_ref().err(),
            response.as_ref().err(),
            "{correction}"
        );
        let preview = preview?;
        let response = response?;
        let mut expected = before.clone();
        for it in preview.ranks {
            assert_eq!(before[&it.team], json!(it.before));
            let is_told = response["warnings"].to_string().contains(&it.team);
            assert!(is_told || it.before.score == it.after.score, "{correction}");
            expected[it.team] = json!(it.after);
        }
        for it in preview.added {
            expected[it.team] = json!(it.result);
        }
        for it in preview.removed {
            expected.as_object_mut().unwrap().remove(&it.team);
        }
        assert_eq!(self.results(), expected, "{correction}");
        assert_eq!(
            body::<Option<Vec<String>>>(&response["warnings"]).unwrap_or_default(),
            preview.warnings
        );
        Ok(response)
    }

    fn set(&self, submission: &str, field: &str, value: &Value) -> Result<Value, &'static str> {
        self.correct(
            &json!({"decision": {"type": "override", "submission": submission,
            "verdict": "AC", "reason": "Appeal", field: value}}),
        )
    }
}

#[test]
fn a_score_override_keeps_or_sets_subtasks_even_after_the_submission_expires() {
    play(&json!({}), |game| {
        let [first, second] = ["a", "c"].map(|it| game.submit(0, it));
        for (score, total) in [(50, 70.0), (80, 80.0), (10, 50.0)] {
            game.set(&first, "score", &json!(score)).unwrap();
            assert_eq!(game.score(), total);
        }
        for invalid in [json!({"b": 31}), json!({"d": 1}), json!({"b": 1, "2": 1})] {
            assert_eq!(
                game.set(&first, "subtasks", &invalid),
                Err("invalid_request")
            );
        }
        assert_eq!(
            game.set(&first, "subtasks", &json!({"b": 30})).unwrap()["score"],
            50.0
        );
        game.set(&first, "score", &json!(60)).unwrap();
        game.world.restart_with(true);
        assert_eq!(game.results()[TEAMS[0]]["numSolved"], 1);

        game.skip(301);
        game.world.expire_all_of("acme");
        assert!(
            !game
                .world
                .site
                .store()
                .has_submission(first.parse().unwrap())
                .unwrap()
        );
        game.world.restart_with(true);
        assert_eq!(game.score(), 100.0);
        game.set(&second, "score", &json!(55)).unwrap();
        assert_eq!(game.score(), 100.0);
        let lowered = game.set(&first, "subtasks", &json!({"1": 5})).unwrap();
        assert_eq!(game.score(), 85.0);
        assert_eq!(game.progress(), json!([false, 85.0]));
        game.correct(&json!({"undo": lowered["id"]})).unwrap();
        assert_eq!(game.score(), 100.0);
        assert_eq!(game.progress(), json!([true, 100.0]));
    });
}

#[test]
fn subtask_scores_combine_only_across_problem_versions_with_the_same_points() {
    play(&json!({}), |game| {
        game.submit(0, "c");
        game.upload([50, 30, 20], "");
        game.submit(0, "a");
        assert_eq!(game.score(), 50.0);
        game.upload([50, 30, 20], "corrected");
        game.submit(0, "b");
        assert_eq!(game.score(), 80.0);
        game.correct(&json!({"contest": {"scoring": "icpc"}}))
            .unwrap();
        assert_eq!(game.results()[TEAMS[0]]["numSolved"], 0);
    });
}

#[test]
fn random_corrections_equal_their_previews() {
    play(&json!({"window": "1h"}), |game| {
        let world = &game.world;
        let mut submissions = Vec::new();
        let mut decisions = Vec::new();
        for (team, id) in TEAMS.into_iter().enumerate() {
            game.correct(&json!({"team": {"id": id, "startedAt": game.in_minutes(0)}}))
                .unwrap();
            for source in ["a", "x", "c", "b"] {
                game.skip(10);
                submissions.push(game.submit(team, source));
            }
        }
        let mut changes = 0;
        for _ in 0..150 {
            let team = world.pick(&TEAMS);
            let one = world.pick(&submissions);
            let number = world.pick(&[5, 25, 45, 75]).unwrap();
            let length = format!("{number}m");
            let rules = ["icpc", "ioi", "ioi-best", "ioi-last", "atcoder"];
            let decision = |mut fields: Value| {
                fields["reason"] = json!("Appeal");
                json!({"decision": fields})
            };
            let all = [
                json!({"contest": {"scoring": world.pick(&rules), "window": length}}),
                json!({"contest": {"problems": [{"id": "p", "points": number}]}}),
                json!({"team": {"id": team, "startedAt": game.in_minutes(-number)}}),
                json!({"team": {"id": team, "extraTime": length}}),
                json!({"action": "extend", "by": length}),
                world
                    .pick(&[
                        json!({"removeTeam": team}),
                        json!({"contest": {"problems": []}}),
                    ])
                    .unwrap(),
                json!({"addTeam": {"id": team}}),
                decision(
                    json!({"type": "override", "submission": one, "verdict": "AC", "score": 25 + number}),
                ),
                decision(json!({"type": "ignore", "submission": one})),
                decision(
                    json!({"type": "penalty", "contest": "o", "team": team, "minutes": number}),
                ),
                json!({"undo": world.pick(&decisions).unwrap_or(json!("none"))}),
            ];
            let before = game.results();
            let response = game.correct(&world.pick(&all).unwrap());
            decisions.extend(
                response
                    .ok()
                    .filter(|it| it["type"].is_string())
                    .map(|it| it["id"].clone()),
            );
            changes += usize::from(game.results() != before);
        }
        assert!(changes >= 25, "{changes}");
    });
}
