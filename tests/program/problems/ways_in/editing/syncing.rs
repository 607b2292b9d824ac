//! After random edits of a folder and of a server, a sync that succeeds leaves what an upload of
//! the folder gives on a server that lacks the problem. One that must be refused changes nothing.
//!
//! Intended differences, which these edits do not touch: a sync keeps the visibility and
//! `showFailedTestcase`, which are no part of a version, and the version of JavaScript's priority
//! queues, on which accepted solutions depend.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Output;

use serde_json::{Value, json};

use super::super::formats::{Format, as_json};
use super::super::problem::{Mistake, PROGRAMS, Problem, pick};
use super::super::{describe, judge, seeds};
use crate::common::http::{ask, delete, post};
use crate::common::people::gavel;
use crate::common::random::Random;
use crate::common::server::{Options, Server};
use crate::contests::in_minutes;
use crate::problems::versions::read;

const STEPS: usize = 6;
// Both sides choose from few values, so that a folder often gets the edit of its server.
const TIME_LIMITS_MS: [u32; 2] = [2000, 3500];
const MEMORY_LIMITS_MIB: [u32; 2] = [64, 100];
const TEXTS: [&str; 2] = ["<first>\n", "<second>\n"];
/// The fields of a definition that only `--force` drops, with their names in the refusal.
const PROTECTED: [(&str, &str); 4] = [
    ("tolerance", "the comparison"),
    ("statement", "the statement"),
    ("timeLimitMs", "the time limit"),
    ("memoryLimitBytes", "the memory limit"),
];

/// What a sync must do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    Succeeds,
    /// It succeeds, and warns that it has replaced an edit.
    ReplacesEdit,
    BrokenFolder,
    UnchangedFolder,
    DropsPart,
    UndoesCorrection,
}

/// A version, as the API shows it.
#[derive(Clone, Debug, PartialEq)]
struct Version {
    hash: Value,
    definition: Value,
    warnings: Value,
}

/// One problem, with its folder.
struct Subject {
    id: String,
    problem: Problem,
    /// `None` for JSON.
    format: Option<Format>,
    folder: tempfile::TempDir,
    random: Random,
    is_in_contest: bool,
    /// What the last successful sync left.
    synced: Option<Version>,
}

#[test]
fn sync_leaves_what_a_new_upload_gives_or_changes_nothing() {
    let start = || {
        let options = Options::default().with("admission.user_bucket.burst=1000000");
        Server::start(options.with("languages.only=bash"))
    };
    let mut server = start();
    let fresh = start();
    let problems = seeds().map(Problem::new);
    let problems = problems.filter(|problem| problem.mistake.is_none() && !problem.keeps_bytes());
    let mut subjects = Vec::from_iter(problems.map(Subject::new));
    let mut seen = BTreeSet::new();
    for subject in &mut subjects {
        subject.check_sync(server.url(), fresh.url(), 0);
        subject.start_contest(server.url());
    }
    for step in 1..=STEPS {
        for subject in &mut subjects {
            subject.edit_server(server.url());
        }
        if step == STEPS / 2 {
            server.kill();
            server.start_again();
        }
        for subject in &mut subjects {
            subject.edit_folder(step);
            seen.insert(subject.check_sync(server.url(), fresh.url(), step));
        }
    }
    if seeds() == (0..Problem::KINDS) {
        assert_eq!(seen.len(), 6, "the default seeds give only {seen:?}");
    }
}

impl Subject {
    fn new(problem: Problem) -> Self {
        let mut subject = Self {
            id: format!("p{}", problem.seed),
            format: None,
            folder: tempfile::tempdir().unwrap(),
            random: Random::new(problem.seed.rotate_left(32) ^ 1),
            is_in_contest: problem.seed.is_multiple_of(2),
            synced: None,
            problem,
        };
        subject.choose_format();
        subject
    }

    fn choose_format(&mut self) {
        let mut formats = Vec::from_iter(Format::ALL.map(Some));
        formats.retain(|format| format.is_some_and(|own| own.can_express(&self.problem)));
        formats.push(None);
        self.format = pick(&mut self.random, &formats);
    }

    fn start_contest(&self, url: &str) {
        if self.is_in_contest {
            let contest = json!({"name": self.id, "startTime": in_minutes(-1), "duration": "5h",
                "problems": [{"id": self.id}]});
            let made = post(url, "/api/v1/contests", &contest, &[]);
            assert_eq!(made.status, 201, "{made:?}");
        }
    }

    fn edit_server(&mut self, url: &str) {
        let definition = describe(url, &self.id);
        let last = definition["testcases"].as_array().unwrap().len();
        let is_legacy = read(url, &format!("/{}", self.id)).json()["format"] == "legacy";
        let random = &mut self.random;
        let mut path = String::new();
        let body = match random.below(10) {
            0 => json!({"timeLimitMs": pick(random, &TIME_LIMITS_MS)}),
            1 => json!({"memoryLimitBytes": pick(random, &MEMORY_LIMITS_MIB) << 20}),
            2 => json!({"statement": pick(random, &TEXTS)}),
            3 if !is_legacy => json!({"comparison": "tolerance", "tolerance": 0.5}),
            3 | 4 => json!({"name": "Edited"}),
            5..=7 => {
                path = format!("/testcases/{last}");
                json!({"output": pick(random, &TEXTS)})
            }
            _ => return,
        };
        let line = format!("PATCH /api/v1/problems/{}{path}", self.id);
        let edited = ask(url, &line, &[], &body);
        assert_eq!(edited.status, 200, "{}, {body}: {edited:?}", self.id);
    }

    fn edit_folder(&mut self, step: usize) {
        let random = &mut self.random;
        let problem = &mut self.problem;
        problem.mistake = None;
        let has_groups = problem.has_groups();
        match random.below(10) {
            0 => problem.time_limit_ms = pick(random, &TIME_LIMITS_MS),
            1 => problem.memory_mib = pick(random, &MEMORY_LIMITS_MIB),
            2 => pick(random, &TEXTS).clone_into(&mut problem.statement),
            3 => pick(random, &TEXTS).clone_into(&mut problem.tests.last_mut().unwrap().answer),
            4 if problem.tests[0].is_sample => drop(problem.tests.remove(0)),
            4..=6 => {
                let mut test = problem.tests[0].clone();
                test.input = format!("step{step}\n");
                test.answer = format!("<step{step}>\n");
                test.is_sample |= !has_groups && random.below(2) == 0;
                problem.tests.insert(0, test);
            }
            7 => self.choose_format(),
            8 => problem.mistake = Some(Mistake::MissingAnswer),
            _ => {}
        }
    }

    /// Writes the folder anew, and returns the output of uploading its problem.
    fn save_and_upload(&self, url: &str) -> Output {
        let folder = self.folder.path();
        fs::remove_dir_all(folder).unwrap();
        fs::create_dir(folder).unwrap();
        let mut path = folder.join(&self.id);
        if let Some(format) = self.format {
            format.save(&self.problem).write_to(&path);
        } else {
            path.set_extension("json");
            fs::write(&path, as_json(&self.problem).to_string()).unwrap();
        }
        run("upload", url, &path)
    }

    /// Synchronises the folder, and compares the result with that of an upload to `fresh`.
    fn check_sync(&mut self, url: &str, fresh: &str, step: usize) -> Outcome {
        let id = self.id.clone();
        let context = format!("{id}, step {step}, {:?}", self.format);
        let upload = self.save_and_upload(fresh);
        let new = Version::read(fresh, &id);
        assert_eq!(new.is_some(), upload.status.success(), "{upload:?}");
        let before = Version::read(url, &id);
        let (expected, phrases) = self.expected(before.as_ref(), new.as_ref());
        let context = format!("{context}, {expected:?}");

        let preview = self.sync(url, "sync --dry-run");
        assert_eq!(Version::read(url, &id), before, "dry run: {context}");
        let mut result = self.sync(url, "sync");
        assert_eq!(preview["status"], result["status"], "{context}: {result}");
        let succeeds = matches!(expected, Outcome::Succeeds | Outcome::ReplacesEdit);
        assert_eq!(
            result["status"] != "failed",
            succeeds,
            "{context}: {result}"
        );
        for phrase in phrases {
            assert!(result.to_string().contains(phrase), "{context}: {result}");
        }
        if !succeeds {
            assert_eq!(Version::read(url, &id), before, "refused: {context}");
        }
        let Some(new) = new else {
            let refusal = String::from_utf8_lossy(&upload.stderr);
            let error = result["error"].as_str().unwrap();
            assert!(refusal.contains(error), "{context}: {error}, {refusal}");
            return expected;
        };
        let forces = !succeeds && self.random.below(3) > 0;
        if forces {
            result = self.sync(url, "sync --force");
        }
        if succeeds || forces {
            assert_eq!(Version::read(url, &id).unwrap(), new, "{context}");
            if result["sent"] == true {
                let uploaded: Value = serde_json::from_slice(&upload.stdout).unwrap();
                assert_eq!(result["version"]["report"], uploaded["report"], "{context}");
                let source = PROGRAMS[step % PROGRAMS.len()];
                let is_scored = self.problem.has_groups();
                let verdicts = [url, fresh].map(|base| judge(base, &id, source, is_scored));
                assert_eq!(verdicts[0], verdicts[1], "{context}");
            }
            self.synced = Some(new);
        }
        let deleted = delete(fresh, &format!("/api/v1/problems/{id}?force=true"));
        assert_eq!(deleted.status, 204, "{deleted:?}");
        expected
    }

    /// Returns the problem's line of the report.
    fn sync(&self, url: &str, command: &str) -> Value {
        let output = run(command, url, self.folder.path());
        let report = serde_json::from_slice::<Value>(&output.stdout);
        let mut report = report.unwrap_or_else(|_| panic!("{output:?}"));
        let own = report["problems"][0].take();
        let code = i32::from(own["status"] == "failed");
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        own
    }

    /// Returns what a sync must do, and what it must say.
    fn expected(
        &self,
        current: Option<&Version>,
        new: Option<&Version>,
    ) -> (Outcome, Vec<&'static str>) {
        let Some(new) = new else {
            return (Outcome::BrokenFolder, Vec::new());
        };
        let (Some(base), Some(current)) = (&self.synced, current) else {
            return (Outcome::Succeeds, Vec::new());
        };
        if current.hash != base.hash && new.hash == base.hash {
            return (Outcome::UnchangedFolder, vec!["files are unchanged"]);
        }
        let is_undone = |field: &str| {
            let [old, edited, wanted] = [base, current, new].map(|version| version.field(field));
            edited != old && edited != wanted
        };
        let dropped = PROTECTED.iter().filter(|(field, _)| is_undone(field));
        let dropped = Vec::from_iter(dropped.map(|(_, name)| *name));
        let mut undone = dropped.clone();
        undone.extend(is_undone("name").then_some("the name"));
        let [old, edited, wanted] = [base, current, new].map(Version::tests);
        let loses_test = !(&edited - &old).is_subset(&wanted);
        let restores_test = !(&old - &edited).is_disjoint(&wanted);
        undone.extend((loses_test || restores_test).then_some("the testcases"));
        if undone.is_empty() {
            (Outcome::Succeeds, undone)
        } else if self.is_in_contest {
            (Outcome::UndoesCorrection, undone)
        } else if dropped.is_empty() {
            (Outcome::ReplacesEdit, undone)
        } else {
            (Outcome::DropsPart, dropped)
        }
    }
}

impl Version {
    fn read(url: &str, id: &str) -> Option<Self> {
        let response = read(url, &format!("/{id}"));
        let mut problem = (response.status == 200).then(|| response.json())?;
        Some(Self {
            hash: problem["package"].take(),
            definition: describe(url, id),
            warnings: problem["warnings"].take(),
        })
    }

    /// Returns a field of the definition. How an editor has saved a text does not count.
    fn field(&self, name: &str) -> Value {
        match &self.definition[name] {
            Value::String(text) => json!(Vec::from_iter(text.lines())),
            other => other.clone(),
        }
    }

    fn tests(&self) -> BTreeSet<String> {
        let all = self.definition["testcases"].as_array().unwrap();
        all.iter().map(Value::to_string).collect()
    }
}

fn run(command: &str, url: &str, path: &Path) -> Output {
    let mut command = gavel(&format!("problem {command} --json --url {url}"));
    command.arg(path).output().unwrap()
}
