//! One contest with personal clocks, under random pauses, freezes, edits and restarts. After each
//! step, everybody must see and be able to submit exactly what the model says.
//!
//! The contest began three hours ago and has had a pause of 20 minutes. No clock is near its end,
//! so only a step changes what is allowed.

use std::collections::BTreeSet;
use std::time::Duration;

use actors::scoreboard::View;
use contests::ScheduleAction;
use gavel_service::contests::scoreboards::RowSelection;
use gavel_service::contests::views::ContestForm;
use gavel_service::paging::PageQuery;
use gavel_service::problems::VersionSource;
use gavel_service::views::times;
use gavel_service::{Caller, Draft};
use judging::drafts::{Interface, JsonFieldReader};
use judging::ids::{ContestId, Timestamp};
use judging::verdicts::Verdict;
use serde_json::{Value, json};
use store::SubmissionFilter;

use super::state::{JUDGE, TEAMS, those};
use super::world::{World, body, items};

const SEEDS: u64 = 8;
const STEPS: usize = 45;
const MAX_TRIES: usize = 3;
/// The members of the two teams, and a spectator.
const PEOPLE: [&str; 3] = ["ada", "bob", JUDGE];

#[derive(Clone, Copy, Debug)]
struct Try {
    needs_extra: bool,
    is_frozen: bool,
}

#[derive(Debug, Default)]
struct Entrant {
    /// The minutes on its clock, once that has started.
    used: Option<u64>,
    has_extra: bool,
    tries: Vec<Try>,
}

#[derive(Debug, Default)]
struct Model {
    has_window: bool,
    visibility: &'static str,
    is_paused: bool,
    is_frozen: bool,
    /// How often the contest was ended.
    ends: u8,
    teams: [Entrant; 2],
}

struct Game {
    world: World,
    id: ContestId,
    model: Model,
}

fn ago(minutes: i64) -> String {
    times::iso(Timestamp(times::now().0 - minutes * 60_000))
}

impl Model {
    fn is_over(&self) -> bool {
        self.ends > u8::from(self.teams.iter().any(|it| it.has_extra))
    }

    fn needs_extra(&self, team: usize) -> bool {
        self.ends > 0 || self.has_window && self.teams[team].used > Some(60)
    }

    fn counted(&self, team: usize) -> Vec<Try> {
        let Entrant {
            tries, has_extra, ..
        } = &self.teams[team];
        tries
            .iter()
            .copied()
            .filter(|it| *has_extra || !it.needs_extra)
            .collect()
    }

    fn answer_to_submission(&self, team: usize) -> &'static str {
        match self.teams[team].used {
            _ if self.is_over() => "contest_over",
            None => "contest_not_started",
            _ if self.needs_extra(team) && !self.teams[team].has_extra => "contest_over",
            _ if self.is_paused => "contest_paused",
            _ if self.counted(team).len() >= MAX_TRIES => "no_tries_left",
            _ => "accepted",
        }
    }
}

impl Game {
    fn new(world: World, has_window: bool) -> Self {
        let problem = json!({"id": "p", "visibility": "tenant", "timeLimitMs": 1000,
            "testcases": [{"input": "", "output": "1"}]});
        world
            .store(
                "create problem",
                "",
                "acme",
                VersionSource::Json(body(&problem)),
            )
            .unwrap();
        let request = json!({
            "id": "exam", "name": "Exam", "tenant": "acme", "scoring": "ioi-best", "public": true,
            "startTime": ago(180), "duration": "8h", "window": has_window.then_some("1h"),
            "pauses": [{"from": ago(120), "until": ago(100)}], "maxTries": MAX_TRIES,
            "problems": [{"id": "p"}], "teams": TEAMS.map(|id| json!({"id": id})),
        });
        world.must(
            world
                .service()
                .create_contest(&world.operator(), body(&request)),
        );
        let teams = TEAMS.map(|_| Entrant {
            used: (!has_window).then_some(160),
            ..Entrant::default()
        });
        Self {
            world,
            id: "exam".into(),
            model: Model {
                has_window,
                visibility: "everyone",
                teams,
                ..Model::default()
            },
        }
    }

    fn caller(&self, who: usize) -> Caller {
        self.world.caller(
            those(&self.world.state.people, |it| {
                (it.tenant, it.name) == ("acme", PEOPLE[who])
            })[0],
        )
    }

    fn edit(&self, request: &Value) {
        let world = &self.world;
        world.must(world.service().edit_contest(
            &world.operator(),
            &self.id,
            ContestForm::WITH_TEAMS,
            body(request),
        ));
    }

    fn edit_team(&self, team: usize, field: &str, value: &str) {
        let mut teams = TEAMS.map(|id| json!({"id": id}));
        teams[team][field] = json!(value);
        self.edit(&json!({"teams": teams}));
    }

    fn act(&self, action: ScheduleAction) {
        let world = &self.world;
        world.must(world.service().apply_schedule_action(
            &world.operator(),
            &self.id,
            ContestForm::WITH_TEAMS,
            action,
        ));
        world.count(action.name());
    }

    fn send(&self, who: usize, mut request: Value) -> &'static str {
        for (field, value) in [("problem", "p"), ("language", "echo"), ("source", "1")] {
            request[field] = json!(value);
        }
        let draft = Draft::new(
            JsonFieldReader::of(request, Interface::RabbitMq)
                .unwrap()
                .read_submission()
                .unwrap(),
        );
        let result = self
            .world
            .site
            .wait(self.world.service().submit(&self.caller(who), draft));
        result.map_or_else(|it| it.code(), |_| "accepted")
    }

    fn submit(&mut self, team: usize) {
        let answer = self.send(team, json!({"contest": self.id, "team": TEAMS[team]}));
        assert_eq!(answer, self.model.answer_to_submission(team));
        self.world.count(answer);
        let new = Try {
            needs_extra: self.model.needs_extra(team),
            is_frozen: self.model.is_frozen,
        };
        self.model.teams[team]
            .tries
            .extend((answer == "accepted").then_some(new));
    }

    fn start(&mut self, team: usize) {
        if self.world.one_in(2) {
            // With extra time, this clock still runs only because of the pause.
            self.edit_team(team, "startedAt", &ago(150));
            self.model.teams[team].used = Some(130);
            return;
        }
        let caller = self.caller(team);
        let model = &mut self.model;
        let call = self
            .world
            .service()
            .start_clock(&caller, &self.id, body(&json!({})));
        let may = !model.is_paused && model.ends == 0;
        assert_eq!(self.world.attempt("start clock", "", call).is_some(), may);
        model.teams[team].used = may.then_some(0);
    }

    /// Random steps rarely get here before the tries are used up.
    fn begin_in_frozen_extra_time(&mut self) {
        self.edit_team(0, "extraTime", "80m");
        self.edit_team(0, "startedAt", &ago(150));
        self.act(ScheduleAction::Freeze);
        (self.model.teams[0].has_extra, self.model.teams[0].used) = (true, Some(130));
        self.model.is_frozen = true;
        self.submit(0);
        self.world.await_verdicts();
        self.check();
    }

    fn step(&mut self, may_end: bool) {
        let team = usize::from(self.world.one_in(2));
        let model = &mut self.model;
        match self.world.pick(&Vec::from_iter(0..14)).unwrap() {
            0..=2 if model.is_paused => {
                model.is_paused = false;
                self.act(ScheduleAction::Resume);
            }
            0 if !model.is_over() => {
                model.is_paused = true;
                self.act(ScheduleAction::Pause);
            }
            3 if !model.is_frozen && model.ends == 0 => {
                model.is_frozen = true;
                self.act(ScheduleAction::Freeze);
            }
            1..=3 if model.is_frozen && model.is_over() => {
                model.is_frozen = false;
                self.act(ScheduleAction::Thaw);
            }
            4 | 5 if may_end && !model.is_over() => {
                (model.ends, model.is_paused) = (model.ends + 1, false);
                self.act(ScheduleAction::End);
            }
            6 | 7 if model.ends == 0 => {
                model.teams[team].has_extra ^= true;
                let length = if model.teams[team].has_extra {
                    "80m"
                } else {
                    ""
                };
                self.edit_team(team, "extraTime", length);
            }
            8 | 9
                if model.teams[team].used.is_none()
                    && (model.ends == 0 || !model.teams[team].has_extra) =>
            {
                self.start(team)
            }
            10 => {
                model.visibility = self.world.pick(&["everyone", "teams", "staff"]).unwrap();
                self.edit(&json!({"scoreboardVisibility": self.model.visibility}));
            }
            11 if self.world.one_in(3) => self.world.restart_with(true),
            12 => assert_eq!(
                self.send(team, json!({})) == "accepted",
                self.model.is_over()
            ),
            _ => self.submit(team),
        }
        self.world.await_verdicts();
        // The order of two steps in one millisecond is not defined.
        self.world.site.skip(Duration::from_millis(1));
    }

    fn check(&self) {
        let world = &self.world;
        let model = &self.model;
        assert!(self.check_board(&world.operator(), View::Jury));
        for who in 0..PEOPLE.len() {
            let caller = self.caller(who);
            let team = model.teams.get(who);
            let is_told =
                !model.has_window || model.is_over() || team.is_some_and(|it| it.used.is_some());
            assert_eq!(
                world
                    .site
                    .wait(world.service().problem(&caller, &"p".into()))
                    .is_ok(),
                is_told
            );
            let is_allowed =
                model.visibility == "everyone" || model.visibility == "teams" && team.is_some();
            assert_eq!(
                self.check_board(&caller, View::Public),
                is_told && is_allowed
            );
            self.check_lists(who, is_told && is_allowed);
        }
    }

    /// Neither a line nor its presence in a filtered list may tell a frozen verdict.
    fn check_lists(&self, who: usize, sees_others: bool) {
        let caller = self.caller(who);
        let page = PageQuery::default();
        for (verdict, phase) in [
            (None, None),
            (Some(Verdict::Ac), None),
            (None, Some(store::SubmissionPhase::Judged)),
        ] {
            let filter = SubmissionFilter {
                contest: Some(self.id.clone()),
                verdict,
                phase,
                ..SubmissionFilter::default()
            };
            let list = self.world.must(
                self.world
                    .service()
                    .list_submissions(&caller, filter, &page),
            );
            for (team, id) in TEAMS.into_iter().enumerate() {
                let mut tries = self.model.teams[team].tries.clone();
                tries.retain(|_| sees_others || team == who);
                let hidden = those(&tries, |it| {
                    team != who && self.model.is_frozen && it.is_frozen
                })
                .len();
                let lines = Vec::from_iter(
                    items(&list["submissions"])
                        .iter()
                        .filter(|it| it["team"] == id),
                );
                let judged = lines.iter().filter(|it| it["verdict"] == "AC").count();
                assert_eq!(judged, tries.len() - hidden, "{list}");
                let is_filtered = verdict.is_some() || phase.is_some();
                assert_eq!(
                    lines.len(),
                    if is_filtered { judged } else { tries.len() },
                    "{list}"
                );
                if hidden > 0 {
                    self.world.count("frozen list");
                }
            }
        }
    }

    /// Returns whether the caller gets the board.
    fn check_board(&self, caller: &Caller, view: View) -> bool {
        let all = RowSelection::default();
        let call = self
            .world
            .service()
            .scoreboard(caller, (&self.id, view), &all, None);
        let Ok(document) = self.world.site.wait(call) else {
            return false;
        };
        let board: Value = serde_json::from_str(&document.json()).unwrap();
        for (team, id) in TEAMS.into_iter().enumerate() {
            let row = items(&board["rows"])
                .iter()
                .find(|it| it["teamId"] == id)
                .unwrap();
            let cell = &row["problems"][0];
            let tries = self.model.counted(team);
            let hides = view == View::Public && self.model.is_frozen;
            let pending = those(&tries, |it| hides && it.is_frozen).len();
            assert_eq!(cell["numPending"], pending);
            assert_eq!(cell["numJudged"], tries.len() - pending);
            let minute = self.model.teams[team]
                .used
                .filter(|_| tries.len() > pending);
            // The test itself takes less than five minutes.
            assert_eq!(cell["time"].as_u64().map(|it| (it + 5) / 10 * 10), minute);
            if tries.iter().any(|it| it.needs_extra && it.is_frozen) {
                self.world.count("frozen extra time");
            }
        }
        true
    }
}

#[test]
fn personal_clocks_follow_the_model_through_pauses_and_freezes() {
    let play = || {
        let origin = World::origin();
        let mut seen = BTreeSet::new();
        for seed in 0..SEEDS {
            let mut world = World::new(seed);
            world.load(&origin);
            let mut game = Game::new(world, seed % 4 != 0);
            if seed % 4 == 1 {
                game.begin_in_frozen_extra_time();
            }
            for step in 0..STEPS {
                game.step(step > STEPS / 2);
                eprintln!("seed {seed}, step {step}: {:?}", game.model);
                game.check();
            }
            seen.extend(game.world.successes.take());
        }
        seen
    };
    let thread = std::thread::Builder::new().stack_size(super::STACK_BYTES);
    let seen = thread.spawn(play).unwrap().join().unwrap();
    let required = "accepted, contest_over, contest_paused, contest_not_started, no_tries_left, \
        start clock, resume, thaw, restart, frozen extra time, frozen list";
    for what in required.split(", ") {
        assert!(seen.contains(what), "{what} never happened");
    }
}
