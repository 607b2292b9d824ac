//! `gavel demo`: creates a contest and simulates its teams, by sending jury submissions through the
//! public API.

mod history;

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, ensure};
use contests::Phase;
use gavel_api::Identity;
use gavel_config::units::{TimeSpan, parse_span};
use gavel_service::contests::standings::StandingsView;
use gavel_service::contests::views::ContestList;
use gavel_service::views::times;
use gavel_service::{Role, Scope};
use judging::ids::{ProblemId, Timestamp};
use judging::times::format_time;
use serde_json::{Value, json};
use uuid::Uuid;

use super::built_in;
use super::submit::{ServerArgs, read};
use super::table::plain;
use crate::client::api::{Api, NewSubmission};

/// Maximum number of attempts per team and problem.
const TRIES: u32 = 4;
/// The contest whose problems are used.
const DEMO: &str = "demo";
const CONTESTS: &str = "/api/v1/contests";
const SUBMISSIONS: &str = "/api/v1/submissions";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// An existing contest to play [default: a new one, with 30 teams and two hours of history]
    #[arg(long)]
    contest: Option<String>,
    /// The team that is not simulated, so that you can play as it
    #[arg(long, default_value = "otters")]
    team: String,
    /// Directory with the contest's problem packages, in addition to the built-in ones
    #[arg(long, value_name = "DIR", default_value = "testdata/problems")]
    problems: PathBuf,
    /// Time between two submissions
    #[arg(long, default_value = "4s", value_parser = parse_span)]
    every: TimeSpan,
    #[command(flatten)]
    server: ServerArgs,
}

/// A source file, its language, and whether it is a correct solution.
type Program = (PathBuf, String, bool);

/// The simulation of one contest.
struct Demo<'a> {
    args: &'a Args,
    api: Api,
    contest: String,
    /// Whether this command created the contest, now or earlier.
    is_own: bool,
    programs: HashMap<ProblemId, Vec<Program>>,
}

/// Submits until every team has solved or given up on every problem.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let scratch = tempfile::tempdir()?;
    let mut demo = Demo {
        args,
        api: args.server.api()?,
        contest: args.contest.clone().unwrap_or_else(|| DEMO.to_owned()),
        is_own: false,
        programs: HashMap::new(),
    };
    let board = demo.board()?;
    for problem in &board.problems {
        let path = format!("/api/v1/problems/{}", problem.id);
        // A contest may list a problem whose package is broken or missing.
        if args.contest.is_none() && demo.api.get::<Value>(&path)?.is_none() {
            continue;
        }
        let root = Some(args.problems.join(problem.id.as_str())).filter(|it| it.is_dir());
        let root = root.map_or_else(
            || built_in::resolve(Path::new(problem.id.as_str()), scratch.path()),
            Ok,
        )?;
        demo.programs
            .insert(problem.id.clone(), programs_of(&root, &demo.api)?);
    }
    demo.programs.retain(|_, all| !all.is_empty());
    ensure!(
        !demo.programs.is_empty(),
        "{} has no submissions to this contest's problems in C, C++ or Python that the server could judge",
        args.problems.display()
    );
    let start = match args.contest {
        None => demo.find_or_create(&board)?,
        Some(_) => None,
    };
    anstream::println!(
        "Open {}/contests/{} and play as {}; Ctrl-C stops the simulated teams.",
        args.server.url.trim_end_matches('/'),
        demo.contest,
        args.team
    );
    if let Some(start) = start {
        demo.replay(start)?;
    }
    demo.play()?;
    anstream::println!("The teams have nothing left to try.");
    Ok(ExitCode::SUCCESS)
}

impl Demo<'_> {
    fn board(&self) -> anyhow::Result<StandingsView> {
        let found = self
            .api
            .get(&format!("{CONTESTS}/{}/scoreboard", self.contest));
        found
            .context("the demo needs a server: deploy/run, or gavel serve")?
            .with_context(|| format!("the server has no contest {}", self.contest))
    }

    /// Switches to the contest of an earlier run, or to a new one, whose start is returned. Only an
    /// operator can create its history, so others play `demo`.
    fn find_or_create(&mut self, demo: &StandingsView) -> anyhow::Result<Option<Timestamp>> {
        let caller: Option<Identity> = self.api.get("/api/v1/whoami")?;
        let may_create =
            |it: &Identity| it.rights.role == Role::Operator && it.scopes.contains(&Scope::Judge);
        let Some(caller) = caller.filter(may_create) else {
            anstream::eprintln!("note: the larger contest needs an operator, so this plays {DEMO}");
            return Ok(None);
        };
        let list: Option<ContestList> = self.api.get(CONTESTS)?;
        let mut all = list.iter().flat_map(|it| &it.contests);
        let tenant = caller
            .tenant
            .as_deref()
            .unwrap_or(judging::tenants::OPERATOR_TENANT);
        let earlier = all.find(|it| {
            it.name == history::NAME && it.tenant == tenant && it.phase == Phase::Running
        });
        let start = times::now() - history::ELAPSED;
        let contest = match earlier {
            Some(contest) => contest.clone(),
            None => {
                let problems = demo
                    .problems
                    .iter()
                    .filter(|it| self.programs.contains_key(&it.id));
                let problems = Vec::from_iter(problems.map(|it| json!(it)));
                let body = history::contest(start, &problems, &self.args.team);
                let made = self.api.ask("POST", CONTESTS, Some(&body), &[])?.read();
                made.context("failed to create a contest; --contest demo plays the existing one")?
            }
        };
        (self.contest, self.is_own) = (contest.id, true);
        Ok(earlier.is_none().then_some(start))
    }

    /// Submits the history. It uses two programs for each problem, so that few are compiled.
    fn replay(&self, start: Timestamp) -> anyhow::Result<()> {
        let problems = self.board()?.problems;
        let attempts = history::attempts(problems.len(), &self.args.team);
        for attempt in &attempts {
            let problem = &problems[attempt.problem].id;
            let all = self.programs.get(problem).into_iter().flatten();
            let fitting = all.filter(|it| it.2 == attempt.is_right);
            // C compiles and runs fastest, and its name sorts first.
            if let Some(program) = fitting.min_by_key(|it| (&it.1, &it.0)) {
                let at = format_time(start + attempt.at);
                let path = format!("{CONTESTS}/{}/past-submissions?at={at}", self.contest);
                self.submit(&path, (attempt.team, problem), program, Some("normal"))?;
            }
        }
        anstream::println!("The first two hours are submitted, and the server is judging them.");
        Ok(())
    }

    fn play(&self) -> anyhow::Result<()> {
        let mut tries = HashMap::new();
        loop {
            let rows = self.board()?.rows.into_iter();
            let rows = rows.filter(|row| row.team_id.as_str() != self.args.team);
            let cells = rows.flat_map(|row| {
                let count = row.problems.len();
                let team = row.team_id;
                let cells = row.problems.into_iter().enumerate();
                let open =
                    cells.filter(|(_, it)| !(it.solved || self.is_own && it.num_pending > 0));
                open.map(move |(index, cell)| {
                    let can_solve = !self.is_own || history::can_solve(team.as_str(), index, count);
                    ((team.clone(), cell.problem_id), can_solve)
                })
            });
            let left = cells.filter(|(cell, can_solve)| {
                let max = if *can_solve { TRIES } else { 1 };
                self.programs.contains_key(&cell.1) && tries.get(cell).is_none_or(|it| *it < max)
            });
            let Some(((team, problem), can_solve)) = any(left) else {
                return Ok(());
            };
            *tries.entry((team.clone(), problem.clone())).or_insert(0) += 1;
            let is_right = can_solve && any([true, true, false]) == Some(true);
            let all = &self.programs[&problem];
            let program = any(all.iter().filter(|it| it.2 == is_right)).unwrap_or(&all[0]);
            self.submit(SUBMISSIONS, (team.as_str(), &problem), program, None)?;
            anstream::println!("{} submit {problem} in {}", plain(team.as_str()), program.1);
            std::thread::sleep(self.args.every.0);
        }
    }

    fn submit(
        &self,
        path: &str,
        (team, problem): (&str, &ProblemId),
        (file, language, _): &Program,
        priority: Option<&str>,
    ) -> anyhow::Result<()> {
        let mut body = json!(NewSubmission {
            problem: problem.to_string(),
            language: Some(language.clone()),
            files: vec![read(file)?],
            entry_point: None,
            contest: Some(self.contest.clone()),
            team: Some(team.to_owned()),
            team_name: None,
            samples_only: false,
        });
        // The history has a lower priority than the submissions of whoever plays.
        if let Some(priority) = priority {
            body["priority"] = priority.into();
        }
        let key = Uuid::new_v4().to_string();
        // The history is the work of many users, and each has a rate limit.
        let api = match self.is_own {
            true => &self.api.on_behalf_of(team),
            false => &self.api,
        };
        loop {
            let response = api.ask("POST", path, Some(&body), &[("Idempotency-Key", &key)])?;
            match response.retry_after() {
                Some(wait) => std::thread::sleep(wait),
                None => return super::submit::accepted(response).map(drop),
            }
        }
    }
}

fn any<T>(all: impl IntoIterator<Item = T>) -> Option<T> {
    all.into_iter().min_by_key(|_| Uuid::new_v4())
}

/// Finds the single-file jury submissions in languages that compile quickly and are available on
/// the server.
fn programs_of(root: &Path, api: &Api) -> anyhow::Result<Vec<Program>> {
    let offered: Value = api.get("/api/v1/languages")?.unwrap_or_default();
    let works = |id: &str| {
        offered["languages"]
            .as_array()
            .into_iter()
            .flatten()
            .any(|it| it["id"] == id && it["state"] != "off")
    };
    let mut found = Vec::new();
    for folder in ["accepted", "wrong_answer", "run_time_error"] {
        for entry in root
            .join("submissions")
            .join(folder)
            .read_dir()
            .into_iter()
            .flatten()
        {
            let path = entry?.path();
            let language = [("c", "c"), ("cpp", "cpp"), ("py", "python3")]
                .into_iter()
                .find(|it| path.extension() == Some(it.0.as_ref()) && works(it.1));
            found.extend(language.map(|it| (path, it.1.to_owned(), folder == "accepted")));
        }
    }
    Ok(found)
}
