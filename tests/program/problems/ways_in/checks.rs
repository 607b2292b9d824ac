//! A random problem with a checker, a solution and a time limit, each of which may be faulty or
//! missing, enters by each way while the server is busy. Each way gives what an upload gives: the
//! same refusal, or the same tests and verdicts. A restart changes none of that.
//!
//! The one intended difference is that every account sees a configured directory.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value, json};

use super::problem::pick;
use super::{seeds, testcases_of};
use crate::common::http::{Response, get, post};
use crate::common::imports::write;
use crate::common::packages::{sum, zipped};
use crate::common::people::{Caller, gavel};
use crate::common::random::Random;
use crate::common::server::{Options, Server};
use crate::problems::versions::read;

const COUNTS_BYTES: &str = "wc -c";
const COUNTS_LETTERS: &str = "tr -cd a-z | wc -c";
const WRONG: &str = "echo 99";
const COMPARES: &str =
    r#"read -r got; read -r want <"$2"; [ "$got" = "$want" ] && exit 42; exit 43"#;
const ACCEPTS_ALL: &str = "exit 42";
const REJECTS_ALL: &str = "exit 43";
/// More than the server has slots, so a submission always waits for one.
const BUSY_CLIENTS: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    Directory,
    Upload,
    ContestImport,
    Sync,
    Json,
}

#[derive(Debug)]
struct Problem {
    seed: u64,
    input: &'static str,
    checker: Option<&'static str>,
    solution: Option<&'static str>,
    has_time_limit: bool,
}

/// What a user sees of a problem.
#[derive(Clone, Debug, PartialEq)]
enum Seen {
    Refused,
    Served { testcases: Value, verdicts: Value },
}

impl Problem {
    fn new(seed: u64) -> Self {
        let random = &mut Random::new(seed);
        let any_solution = [None, Some(COUNTS_BYTES), Some(COUNTS_LETTERS)];
        let any = Self {
            seed,
            input: pick(random, &["ab\n", "ab", "ab\r\n"]),
            checker: pick(random, &[None, Some(COMPARES)]),
            solution: pick(random, &any_solution),
            has_time_limit: true,
        };
        let untimed = |solution| Self {
            solution,
            has_time_limit: false,
            ..any
        };
        let checked = |checker, solution| Self {
            checker: Some(checker),
            solution,
            ..any
        };
        match seed % 12 {
            0 => checked(ACCEPTS_ALL, any.solution),
            1 => checked(REJECTS_ALL, Some(COUNTS_LETTERS)),
            2 => checked(COMPARES, any.solution),
            3 => untimed(None),
            4 => untimed(Some(WRONG)),
            5 => untimed(Some(COUNTS_BYTES)),
            6 => Self {
                input: pick(random, &["ab", "ab\r\n"]),
                solution: Some(COUNTS_BYTES),
                ..any
            },
            _ => any,
        }
    }

    fn is_sound(&self) -> bool {
        let has_sound_checker = self.checker.is_none_or(|checker| checker == COMPARES);
        let can_be_measured = self.solution.is_some_and(|solution| solution != WRONG);
        has_sound_checker && (self.has_time_limit || can_be_measured)
    }

    fn answer(&self) -> String {
        match self.solution {
            Some(COUNTS_BYTES) => format!("{}\n", self.input.len()),
            _ => "2\n".to_owned(),
        }
    }

    /// Returns its ways in. A problem in JSON always has a time limit.
    fn ways(&self) -> Vec<Way> {
        let mut all = vec![Way::Directory, Way::Upload, Way::ContestImport, Way::Sync];
        all.extend(self.has_time_limit.then_some(Way::Json));
        all
    }

    fn id(&self, way: Way) -> String {
        format!("{way:?}{}", self.seed).to_lowercase()
    }

    fn write_to(&self, root: &Path) {
        let mut settings = "name: Count\n".to_owned();
        if let Some(checker) = self.checker {
            settings += "validation: custom\n";
            write(root, "output_validators/check.sh", checker);
        }
        write(root, "problem.yaml", &settings);
        if self.has_time_limit {
            write(root, ".timelimit", "5\n");
        }
        if let Some(solution) = self.solution {
            write(root, "submissions/accepted/count.sh", solution);
        }
        write(root, "data/secret/1.in", self.input);
        write(root, "data/secret/1.ans", &self.answer());
    }

    fn to_json(&self) -> Value {
        let program = |source| json!({"language": "bash", "source": source});
        let mut body = json!({"id": self.id(Way::Json), "timeLimitMs": 5000,
            "testcases": [{"input": self.input, "output": self.answer()}],
            "solutions": Vec::from_iter(self.solution.map(program))});
        if let Some(source) = self.checker {
            body["checker"] = json!({"language": "bash", "convention": "kattis", "source": source});
        }
        body
    }

    /// Sends it, unless it is in the server's directory.
    fn enter(&self, url: &str, way: Way) {
        let id = self.id(way);
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().join("problems").join(&id);
        self.write_to(&root);
        let send_zip = |path: &str, dir| Caller::default().post_zip(url, path, &zipped(dir, ""));
        let is_accepted = |response: Response| {
            let statuses = [200, 201, 400, 422];
            assert!(statuses.contains(&response.status), "{id}: {response:?}");
            response.status < 300
        };
        let is_accepted = match way {
            Way::Directory => return,
            Way::Upload => is_accepted(send_zip(&format!("problems?id={id}"), &root)),
            Way::ContestImport => {
                // Its problems take submissions, because it has ended.
                let contest = format!(
                    "id: c{id}\nname: C\nstart_time: 2020-01-01T09:00:00Z\nduration: 1:00:00\n\
                     problems: [{{id: {id}}}]\n"
                );
                write(dir.path(), "contest.yaml", &contest);
                is_accepted(send_zip("contest-imports", dir.path()))
            }
            Way::Sync => {
                let mut command = gavel(&format!("problem sync --url {url}"));
                let output = command.arg(dir.path().join("problems")).output().unwrap();
                output.status.success()
            }
            Way::Json => is_accepted(post(url, "/api/v1/problems", &self.to_json(), &[])),
        };
        assert_eq!(is_accepted, self.is_sound(), "{way:?} of {self:?}");
    }

    /// Submits first, so that the verdicts of a directory are asked for before its trial.
    fn see(&self, url: &str, way: Way) -> Seen {
        let id = self.id(way);
        let programs = [WRONG, COUNTS_BYTES, COUNTS_LETTERS];
        let verdicts = programs.map(|source| verdict(url, &id, source));
        let shown = read(url, &format!("/{id}"));
        if shown.status == 404 {
            let is_unjudged = |verdict: &Value| verdict.is_null() || verdict == "JE";
            assert!(verdicts.iter().all(is_unjudged), "{id}: {verdicts:?}");
            return Seen::Refused;
        }
        let visibility = match way {
            Way::Directory => "public",
            _ => "private",
        };
        assert_eq!(shown.json()["visibility"], visibility, "{id}");
        if let Some(own) = programs.iter().position(|it| Some(*it) == self.solution) {
            assert_eq!(verdicts[own], "AC", "the solution of {id}, {self:?}");
        }
        Seen::Served {
            testcases: json!(testcases_of(url, &id)),
            verdicts: json!(verdicts),
        }
    }
}

/// Returns null if the submission is refused.
fn verdict(url: &str, id: &str, source: &str) -> Value {
    let body = json!({"problem": id, "language": "bash", "source": source});
    let response = post(url, "/api/v1/submissions?wait=25", &body, &[]);
    assert!([200, 422].contains(&response.status), "{id}: {response:?}");
    response.json()["verdict"].take()
}

/// Ends the load when it is dropped, which a failed assertion does too.
struct Load<'a>(&'a AtomicBool);

impl Drop for Load<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

fn under_load<T>(url: &str, work: impl FnOnce() -> T) -> T {
    let has_ended = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let _load = Load(&has_ended);
        for _ in 0..BUSY_CLIENTS {
            scope.spawn(|| {
                while !has_ended.load(Ordering::Relaxed) {
                    assert_eq!(verdict(url, "sum", "sleep 0.05"), "WA");
                }
            });
        }
        work()
    })
}

fn see_all(url: &str, problems: &[Problem]) -> Vec<Seen> {
    let see_each_way = |problem: &Problem| {
        let ways = problem.ways();
        let seen = Vec::from_iter(ways.iter().map(|way| problem.see(url, *way)));
        let is_served = seen[0] != Seen::Refused;
        assert_eq!(is_served, problem.is_sound(), "{problem:?}");
        let are_equal = seen.iter().all(|other| *other == seen[0]);
        assert!(are_equal, "{problem:?} by {ways:?}: {seen:#?}");
        seen[0].clone()
    };
    problems.iter().map(see_each_way).collect()
}

#[test]
fn every_way_in_has_the_checks_of_an_upload_under_load_and_after_a_restart() {
    let problems = Vec::from_iter(seeds().map(Problem::new));
    let dir = tempfile::tempdir().unwrap();
    sum(dir.path());
    for problem in &problems {
        problem.write_to(&dir.path().join(problem.id(Way::Directory)));
    }
    let options = Options {
        problems: vec![dir.path().to_owned()],
        ..Options::default()
    };
    let options = options.with("admission.user_bucket.burst=1000000");
    let options = options.with("pools.container.max_concurrent=2");
    let mut server = Server::start(options.with("languages.only=bash"));
    let url = server.url();
    let before = under_load(url, || {
        for problem in &problems {
            problem
                .ways()
                .iter()
                .for_each(|way| problem.enter(url, *way));
        }
        see_all(url, &problems)
    });
    let broken = |server: &Server| {
        let list = get(server.url(), "/api/v1/problems").json();
        let mut all = list["broken"].as_array().unwrap().clone();
        all.sort_by_key(Value::to_string);
        all
    };
    let broken_before = broken(&server);
    let faulty = problems.iter().filter(|problem| !problem.is_sound());
    assert_eq!(broken_before.len(), faulty.count(), "{broken_before:?}");

    assert!(server.terminate().success());
    let logged_before = server.log().len();
    server.start_again();
    assert_eq!(broken(&server), broken_before);
    assert_eq!(see_all(server.url(), &problems), before);
    let log = server.log();
    let trials = log[logged_before..].lines();
    let mut trials = trials.filter(|line| line.contains("tried a directory"));
    let is_of_sound_problem = |line: &str| {
        let mut sound = problems.iter().filter(|problem| problem.is_sound());
        sound.any(|problem| line.contains(&format!("\"{}\"", problem.id(Way::Directory))))
    };
    assert!(
        log[..logged_before]
            .lines()
            .any(|line| { line.contains("tried a directory") && is_of_sound_problem(line) })
    );
    assert_eq!(trials.find(|line| is_of_sound_problem(line)), None);
}
