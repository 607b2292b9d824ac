//! A random edit changes what it names, and leaves every other part equal.

mod syncing;

use serde_json::{Value, json};

use super::formats::Format;
use super::problem::{Problem, Test, pick};
use super::{Way, describe, enter, seeds, serve};
use crate::common::http::ask;
use crate::common::random::Random;

const EDITS_PER_PROBLEM: usize = 12;
/// `%PDF` and `<svg/>`.
const PDF_BASE64: &str = "JVBERg==";
const SVG_BASE64: &str = "PHN2Zy8+";

/// A request, and whether repeating it must change nothing.
#[derive(Debug)]
struct Edit {
    /// The method and the path below the problem.
    line: (&'static str, String),
    body: Value,
    is_idempotent: bool,
}

#[test]
fn random_edit_leaves_every_other_part_equal() {
    let problems = seeds().map(Problem::new);
    let problems = Vec::from_iter(problems.filter(|it| it.mistake.is_none() && !it.keeps_bytes()));
    let dir = tempfile::tempdir().unwrap();
    let server = serve(dir.path(), &problems);
    let url = server.url();
    for problem in &problems {
        let random = &mut Random::new(!problem.seed);
        let ways = Way::all_for(problem);
        let way = pick(random, &ways);
        let id = enter(url, way, problem).unwrap();
        let send = |edit: &Edit| {
            let (method, path) = &edit.line;
            let line = format!("{method} /api/v1/problems/{id}{path}");
            let response = ask(url, &line, &[], &edit.body);
            assert_eq!(
                response.status, 200,
                "seed {}, {way:?}, {edit:?}: {response:?}",
                problem.seed
            );
            response.json()
        };
        let parts = json!({"statement": "![](a.svg)", "statementPdf": PDF_BASE64,
            "statementImages": [{"name": "a.svg", "contentBase64": SVG_BASE64}],
            "translations": {"de": "Hallo", "sv": "Hej"}, "languages": ["bash"]});
        send(&fields(parts));
        let mut expected = describe(url, &id);
        for step in 0..EDITS_PER_PROBLEM {
            let edit = random_edit(random, way, step, &mut expected);
            send(&edit);
            let context = format!("seed {}, {way:?}, {edit:?}", problem.seed);
            assert_eq!(describe(url, &id), expected, "{context}");
            if edit.is_idempotent {
                assert_eq!(send(&edit)["changed"], false, "repeated: {context}");
            }
        }
    }
}

fn fields(body: Value) -> Edit {
    Edit {
        line: ("PATCH", String::new()),
        body,
        is_idempotent: true,
    }
}

/// Returns an edit, and applies it to the description of the problem.
fn random_edit(random: &mut Random, way: Way, step: usize, problem: &mut Value) -> Edit {
    let text = format!("Größe {step}");
    let mut set = |field: &str, value: Value| {
        problem[field] = value.clone();
        fields(json!({field: value}))
    };
    match random.below(12) {
        0 => set("name", json!(text)),
        1 => set("timeLimitMs", json!(2000 + 250 * step)),
        2 => set("memoryLimitBytes", json!((70 + step) << 20)),
        3 => set("statement", json!(text)),
        4 => set("languages", json!([])),
        5 if way != Way::Upload(Format::Legacy) => {
            set("comparison", json!(pick(random, &["tokens", "lines"])))
        }
        5 | 6 => {
            let language = pick(random, &["de", "sv", "pt-BR"]);
            problem["translations"][language] = json!(text);
            fields(json!({"translations": {language: text}}))
        }
        7 => {
            let has_pdf = problem["hasStatementPdf"] == false;
            problem["hasStatementPdf"] = json!(has_pdf);
            fields(json!({"statementPdf": if has_pdf { PDF_BASE64 } else { "" }}))
        }
        8 => {
            let names = ["a.svg".to_owned(), format!("b{step}.svg")];
            problem["statementImages"] = json!(names);
            let added = json!({"name": names[1], "contentBase64": SVG_BASE64});
            fields(json!({"statementImages": [{"name": names[0]}, added]}))
        }
        _ => edit_of_tests(random, &text, problem["testcases"].as_array_mut().unwrap()),
    }
}

/// Adds, changes or removes a test. The last group keeps its first test.
fn edit_of_tests(random: &mut Random, word: &str, tests: &mut Vec<Value>) -> Edit {
    let test = Test::new(random, &[word]);
    let count = tests.len();
    let group = tests[count - 1]["group"].clone();
    let has_spare = tests[count - 2]["group"] == group && count > 3;
    match random.below(3) {
        0 => {
            let mut body = test.to_json();
            let mut added = test.expected();
            (body["group"], added["group"]) = (group.clone(), group);
            tests.push(added);
            Edit {
                line: ("POST", "/testcases".to_owned()),
                body,
                is_idempotent: false,
            }
        }
        1 if has_spare => {
            tests.pop();
            Edit {
                line: ("DELETE", format!("/testcases/{count}")),
                body: Value::Null,
                is_idempotent: false,
            }
        }
        _ => {
            let index = random.below(count);
            let field = pick(random, &["input", "output"]);
            tests[index][field] = test.expected()[field].take();
            Edit {
                line: ("PATCH", format!("/testcases/{}", index + 1)),
                body: json!({field: test.to_json()[field]}),
                is_idempotent: true,
            }
        }
    }
}
