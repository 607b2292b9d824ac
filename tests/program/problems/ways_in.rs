//! A random small problem, saved as Linux and Windows tools save it, enters by each way that can
//! express it. It gives the same tests, limits and verdicts, or the same refusal.
//!
//! `GAVEL_WAYS_SEEDS` sets the number of problems, and `GAVEL_WAYS_SEED` the first seed.

mod checks;
mod editing;
mod formats;
mod problem;

use std::ops::Range;
use std::path::Path;

use serde_json::{Value, json};

use self::formats::{Format, Saved, as_json};
use self::problem::{Mistake, PROGRAMS, Problem, Test};
use super::versions::read;
use crate::common::http::{Response, ask, get, post};
use crate::common::imports::write;
use crate::common::packages::zipped;
use crate::common::people::{Caller, gavel};
use crate::common::server::{Options, Server};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    Directory,
    Upload(Format),
    /// A plain folder for a problem that has the settings already.
    NewTests,
    ContestImport,
    Json,
    /// One request for each field and each testcase.
    Edits,
}

/// The id of the problem, or the message of the refusal.
type Entered = Result<String, String>;

impl Way {
    fn all_for(problem: &Problem) -> Vec<Self> {
        let mut all = vec![Self::Directory, Self::NewTests, Self::ContestImport];
        all.extend(Format::ALL.map(Self::Upload));
        all.extend([Self::Json, Self::Edits]);
        all.retain(|way| match way.format() {
            Some(format) => format.can_express(problem),
            None => problem.mistake.is_none(),
        });
        all
    }

    /// Returns the format of its files. The others type their testcases.
    fn format(self) -> Option<Format> {
        match self {
            Self::Directory | Self::ContestImport => Some(Format::Package),
            Self::Upload(format) => Some(format),
            Self::NewTests => Some(Format::Plain),
            Self::Json | Self::Edits => None,
        }
    }

    fn id(self, problem: &Problem) -> String {
        let name = format!("{self:?}").replace(['(', ')'], "").to_lowercase();
        format!("{name}{}", problem.seed)
    }
}

fn seeds() -> Range<u64> {
    let number = |name| Some(std::env::var(name).ok()?.parse::<u64>().unwrap());
    let first = number("GAVEL_WAYS_SEED").unwrap_or(0);
    first..first + number("GAVEL_WAYS_SEEDS").unwrap_or(Problem::KINDS)
}

/// Starts a server that has each problem in a directory.
fn serve(dir: &Path, problems: &[Problem]) -> Server {
    for problem in problems {
        let root = dir.join(Way::Directory.id(problem));
        Format::Package.save(problem).write_to(&root);
    }
    let options = Options {
        problems: vec![dir.to_owned()],
        ..Options::default()
    };
    let options = options.with("admission.user_bucket.burst=1000000");
    Server::start(options.with("languages.only=bash"))
}

#[test]
fn every_way_in_gives_the_same_problem_or_the_same_refusal() {
    let problems = Vec::from_iter(seeds().map(Problem::new));
    let dir = tempfile::tempdir().unwrap();
    let mut server = serve(dir.path(), &problems);
    let mut faults = Vec::new();
    let mut ids = Vec::new();
    for problem in &problems {
        for way in Way::all_for(problem) {
            let entered = enter(server.url(), way, problem);
            ids.extend(entered.clone());
            let mut found = match &entered {
                Ok(id) => differences(server.url(), id, way, problem),
                Err(message) => Vec::from_iter(fault_of_refusal(message, way, problem)),
            };
            if let Way::Upload(format) = way {
                found.extend(fault_of_lint(format, problem, entered.is_ok()));
            }
            let seed = problem.seed;
            faults.extend(found.iter().map(|it| format!("seed {seed}, {way:?}: {it}")));
        }
        let copy = tempfile::tempdir().unwrap();
        Format::Package.save(problem).write_to(copy.path());
        let served = dir.path().join(Way::Directory.id(problem));
        let hashes = [copy.path(), &served].map(|it| judging::packages::content_hash(it).unwrap());
        assert_eq!(hashes[0], hashes[1], "the server wrote to {served:?}");
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));

    let show = |url: &str, id: &str| (read(url, &format!("/{id}")).json(), describe(url, id));
    let before = Vec::from_iter(ids.iter().map(|id| show(server.url(), id)));
    assert!(server.terminate().success());
    server.start_again();
    for (id, before) in ids.iter().zip(before) {
        assert_eq!(show(server.url(), id), before, "{id} after a restart");
    }
}

fn enter(url: &str, way: Way, problem: &Problem) -> Entered {
    let id = way.id(problem);
    let dir = tempfile::tempdir().unwrap();
    let send_zip = |path: &str| Caller::default().post_zip(url, path, &zipped(dir.path(), ""));
    let mut body = as_json(problem);
    body["id"] = json!(id);
    let response = match way {
        Way::Directory => return served_directory(url, id),
        Way::Upload(format) => {
            let saved = format.save(problem);
            saved.write_to(dir.path());
            let options = saved.options.iter();
            let query = String::from_iter(options.map(|(name, value)| format!("&{name}={value}")));
            send_zip(&format!("problems?id={id}{query}"))
        }
        Way::NewTests => {
            body["testcases"] = json!([{"input": "old\n", "output": "old\n"}]);
            accepted(post(url, "/api/v1/problems", &body, &[]))?;
            Format::Plain.save(problem).write_to(dir.path());
            send_zip(&format!("problems?id={id}"))
        }
        Way::ContestImport => {
            let root = dir.path().join("problems").join(&id);
            Format::Package.save(problem).write_to(&root);
            // Its problems take submissions, because it has ended.
            let contest = format!(
                "id: c{id}\nname: C\nstart_time: 2020-01-01T09:00:00Z\nduration: 1:00:00\n\
                 problems: [{{id: {id}}}]\n"
            );
            write(dir.path(), "contest.yaml", &contest);
            send_zip("contest-imports")
        }
        Way::Json => post(url, "/api/v1/problems", &body, &[]),
        Way::Edits => return build_by_edits(url, body).map(|()| id),
    };
    accepted(response).map(|()| id)
}

fn accepted(response: Response) -> Result<(), String> {
    assert!(response.status < 500, "{response:?}");
    match response.status {
        200 | 201 => Ok(()),
        _ => Err(response.json()["message"].to_string()),
    }
}

fn served_directory(url: &str, id: String) -> Entered {
    if read(url, &format!("/{id}")).status == 200 {
        return Ok(id);
    }
    let list = get(url, "/api/v1/problems").json();
    let mut broken = list["broken"].as_array().unwrap().iter();
    let own = broken.find(|it| it["package"] == id);
    Err(own
        .unwrap_or_else(|| panic!("{id} is not listed as broken: {list}"))
        .to_string())
}

/// Creates a problem with a placeholder in each group, and turns it into `body` step by step.
fn build_by_edits(url: &str, mut body: Value) -> Result<(), String> {
    let id = body["id"].take();
    let path = format!("/api/v1/problems/{}", id.as_str().unwrap());
    let edit = |line: String, body: &Value| accepted(ask(url, &line, &[], body));
    let testcases = body["testcases"].take();
    let groups = body["groups"].take();
    let names = groups
        .as_array()
        .map(|all| Vec::from_iter(all.iter().map(|it| &it["name"])));
    let names = names.unwrap_or(vec![&Value::Null]);
    let placeholder = |group| json!({"input": "old\n", "output": "old\n", "group": group});
    let placeholders = Vec::from_iter(names.into_iter().map(placeholder));
    let first = json!({"id": id, "groups": groups, "testcases": placeholders});
    edit("POST /api/v1/problems".to_owned(), &first)?;
    for (field, value) in body.as_object().unwrap() {
        edit(format!("PATCH {path}"), &json!({field: value}))?;
    }
    for testcase in testcases.as_array().unwrap() {
        edit(format!("POST {path}/testcases"), testcase)?;
    }
    let all = testcases_of(url, id.as_str().unwrap());
    for index in (0..all.len())
        .rev()
        .filter(|it| all[*it]["input"] == "old\n")
    {
        edit(
            format!("DELETE {path}/testcases/{}", index + 1),
            &Value::Null,
        )?;
    }
    Ok(())
}

fn testcases_of(url: &str, id: &str) -> Vec<Value> {
    let responses = (1..).map(|number| read(url, &format!("/{id}/testcases/{number}")));
    let content = |it: Value| {
        json!({"input": it["input"], "output": it["output"], "sample": it["sample"],
            "group": it["group"]})
    };
    let found = responses.take_while(|it| it.status == 200);
    found.map(|it| content(it.json())).collect()
}

/// Returns everything that a problem's definition shows, with the content of its testcases.
fn describe(url: &str, id: &str) -> Value {
    let mut definition = read(url, &format!("/{id}/definition")).json();
    definition["hash"].take();
    definition["testcases"] = json!(testcases_of(url, id));
    definition
}

/// Compares a problem that has entered with its model. A mistake must have had no effect.
fn differences(url: &str, id: &str, way: Way, problem: &Problem) -> Vec<String> {
    let found = describe(url, id);
    let is_foreign = way.format().is_some_and(Format::is_foreign);
    let keeps_bytes = problem.keeps_bytes() && way.format().is_some();
    let expected_test = |test: &Test| {
        let mut expected = test.expected();
        expected["sample"] = json!(test.is_sample && !is_foreign);
        if keeps_bytes {
            let text = |bytes| json!(String::from_utf8(bytes).ok());
            expected["input"] = text(test.input_editor.saved(&test.input));
            expected["output"] = text(test.answer_editor.saved(&test.answer));
        }
        expected
    };
    let tests = json!(Vec::from_iter(problem.tests.iter().map(expected_test)));
    let part = |name: &'static str, expected: Value| (name, found[name].clone(), expected);
    let mut parts = vec![
        part("testcases", tests),
        part("timeLimitMs", json!(problem.time_limit_ms)),
        part("memoryLimitBytes", json!(problem.memory_mib << 20)),
    ];
    if !is_foreign {
        let lines = |text: &str| json!(Vec::from_iter(text.lines()));
        let statement = lines(found["statement"].as_str().unwrap_or_default());
        parts.push(("statement", statement, lines(&problem.statement)));
        parts.push(part("comparison", json!(problem.comparison)));
    }
    if !keeps_bytes {
        let verdicts = PROGRAMS.map(|source| judge(url, id, source, problem.has_groups()));
        parts.push(("verdicts", json!(verdicts), problem.expected_verdicts()));
    }
    parts.retain(|(_, found, expected)| found != expected);
    let describe = |(name, found, expected)| format!("{name}: got {found}, expected {expected}");
    parts.into_iter().map(describe).collect()
}

/// Returns the score of a program, or its verdict.
fn judge(url: &str, id: &str, source: &str, is_scored: bool) -> Value {
    let body = json!({"problem": id, "language": "bash", "source": source});
    let response = post(url, "/api/v1/submissions?wait=25", &body, &[]);
    assert_eq!(response.status, 200, "{id}: {response:?}");
    match is_scored {
        true => json!(response.json()["score"].as_f64().unwrap_or(0.0)),
        false => response.json()["verdict"].take(),
    }
}

/// A refusal needs a mistake. It names the file, and for a code page the line and the remedy.
fn fault_of_refusal(message: &str, way: Way, problem: &Problem) -> Option<String> {
    let culprits = way.format().map(|it| it.save(problem).culprits);
    let names_file = culprits.iter().flatten().any(|it| message.contains(it));
    let is_code_page = matches!(
        problem.mistake,
        Some(Mistake::AnswerInCodePage | Mistake::StatementInCodePage)
    );
    let explains = !is_code_page || message.contains("line 2") && message.contains("UTF-8");
    (!names_file || !explains).then(|| format!("{:?} is refused with {message}", problem.mistake))
}

/// `gavel lint` must give the answer of the upload, and report the same tests and limits.
fn fault_of_lint(format: Format, problem: &Problem, is_accepted: bool) -> Option<String> {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path().join("p");
    let saved = format.save(problem);
    saved.write_to(&root);
    let mut command = gavel("lint --json --report");
    command.args(lint_options(&saved, format)).arg(&root);
    let output = command
        .env("XDG_CACHE_HOME", dir.path().join("cache"))
        .output()
        .unwrap();
    let text = [&output.stdout, &output.stderr]
        .map(|it| String::from_utf8_lossy(it))
        .concat();
    let is_right = match is_accepted {
        true => {
            let lines = text
                .lines()
                .filter_map(|line| serde_json::from_str::<Value>(line).ok());
            let mut reports = lines.map(|mut line| line["report"].take());
            let has_problem = reports.any(|report| {
                report["testcases"] == problem.tests.len()
                    && report["timeLimitsMs"] == json!([problem.time_limit_ms])
                    && report["memoryLimitsBytes"] == json!([problem.memory_mib << 20])
            });
            output.status.success() && has_problem
        }
        false => {
            let way = Way::Upload(format);
            !output.status.success() && fault_of_refusal(&text, way, problem).is_none()
        }
    };
    let upload = if is_accepted { "accepts" } else { "refuses" };
    (!is_right).then(|| {
        format!(
            "an upload {upload} it, and lint gives {}: {text}",
            output.status
        )
    })
}

fn lint_options(saved: &Saved<'_>, format: Format) -> Vec<String> {
    let options = saved
        .options
        .iter()
        .filter_map(|(name, value)| match *name {
            "timeLimitMs" => Some(format!("--time-limit={value}ms")),
            "memoryLimitBytes" => Some(format!(
                "--memory-limit={}MiB",
                value.parse::<u32>().ok()? >> 20
            )),
            "passFail" => Some("--pass-fail".to_owned()),
            _ => (!format.is_foreign()).then(|| format!("--compare={value}")),
        });
    options.collect()
}
